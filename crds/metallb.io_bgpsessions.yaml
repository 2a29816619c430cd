apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpsessions.metallb.io
  annotations:
    helm.sh/resource-policy: keep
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
          BGPSession reports the session between one node and one BGPPeer. It is written by the
          speaker, except with the frr-k8s backends.
        type: object
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          status:
            description: Experimental. The state of the session.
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
                  IP address of the peer, or the interface name until an unnumbered peer is
                  discovered. Empty while a per-node value of the BGPPeer is missing or invalid.
                type: string
              vrf:
                description: VRF of the session. Empty for the default VRF.
                type: string
              state:
                description: >-
                  The session state. Connecting lasts until the first attempt succeeds or fails.
                  Unknown means that the node is unreachable and cannot report.
                type: string
                enum: [Established, Connecting, Down, Unknown]
              reason:
                description: >-
                  Why the session is down, if the cause is one of the following. InvalidNodeValue: a
                  per-node value of the BGPPeer is missing or invalid. DuplicatePeer: an older BGPPeer
                  defines the same session. ForeignSession: another BGP daemon on the node peers
                  between the same addresses; a speaker that finds this reason at its start waits for
                  that daemon. PrefixLimit: the router closed the session because it received too
                  many routes. BFDDown: BFD ended the last session. An established session has the
                  reason NoGracefulRestart if the BGPPeer enables graceful restart and the router
                  does not, or Flapping if it has been lost four times in the last 15 minutes. Later
                  versions may add reasons.
                type: string
              duplicateOf:
                description: With the reason DuplicatePeer, the name of the BGPPeer that has the session.
                type: string
              bfdState:
                description: The state of the BFD session, Up or Down. Absent without a BFD profile.
                type: string
              lastTransitionTime:
                description: When the session entered this state.
                type: string
                format: date-time
              ipv4Error:
                description: Why the established session cannot carry IPv4 routes although the BGPPeer enables them.
                type: string
              ipv6Error:
                description: Why the established session cannot carry IPv6 routes although the BGPPeer enables them.
                type: string
              lastError:
                description: >-
                  Why the session is down or, if it is established, why it last went down.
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
      jsonPath: .status.lastTransitionTime
    - name: BFD
      type: string
      jsonPath: .status.bfdState
    - name: Last Error
      type: string
      jsonPath: .status.lastError
