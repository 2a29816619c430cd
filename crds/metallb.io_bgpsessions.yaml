# The BGP sessions of each node.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpsessions.metallb.io
  annotations:
    # Raised with every change of the schema: the operator upgrades an older one, never a newer one.
    metallb.io/schema-version: "1"
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPSession
    listKind: BGPSessionList
    plural: bgpsessions
    singular: bgpsession
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: >-
          The BGP session of one node with one BGPPeer. Written by the speakers; there is none while frr-k8s has the
          sessions.
        type: object
        properties:
          apiVersion:
            description: Version of the schema that this object is written in.
            type: string
          kind:
            description: The kind of resource.
            type: string
          metadata:
            type: object
          status:
            description: The state of the session.
            type: object
            properties:
              node:
                description: Name of the node.
                type: string
              peer:
                description: Name of the BGPPeer.
                type: string
              address:
                description: >-
                  The router's address. Where it is still to be found, the interface that it is looked for on.
                type: string
              vrf:
                description: The VRF that the session runs in, where it is not the default one.
                type: string
              state:
                description: >-
                  Established; Connecting until the first attempt has ended; Down; Unknown when the node has not been
                  heard of, so that its speaker cannot say.
                type: string
                enum: [Established, Connecting, Down, Unknown]
              since:
                description: Since when it has been in this state.
                type: string
                format: date-time
              ipv4Error:
                description: Why the established session cannot carry IPv4 routes although the BGPPeer enables them.
                type: string
              ipv6Error:
                description: Why the established session cannot carry IPv6 routes although the BGPPeer enables them.
                type: string
              lastError:
                description: Why the session is not up. Of one that is up, why it was last down.
                type: string
    additionalPrinterColumns:
    - name: Node
      type: string
      jsonPath: .status.node
    - name: Peer
      type: string
      jsonPath: .status.peer
    - name: Address
      type: string
      jsonPath: .status.address
    - name: State
      type: string
      jsonPath: .status.state
    - name: Since
      type: date
      jsonPath: .status.since
    - name: Last Error
      type: string
      jsonPath: .status.lastError
