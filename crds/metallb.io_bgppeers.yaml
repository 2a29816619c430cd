# Routers to speak BGP with. The operator adds the conversion webhook between the two versions.
# Checks that one field cannot express are made by the admission webhook and when the configuration
# is built.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
  annotations:
    # Raised with every change of the schema: the operator upgrades an older one, never a newer one.
    metallb.io/schema-version: "2"
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
  versions:
  - name: v1beta1
    served: true
    storage: false
    deprecated: true
    deprecationWarning: metallb.io/v1beta1 BGPPeer is deprecated, use metallb.io/v1beta2 BGPPeer
    schema:
      openAPIV3Schema:
        description: A BGP router to peer with. Superseded by v1beta2.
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
          spec:
            description: The session with the router.
            type: object
            required: [myASN, peerASN, peerAddress]
            properties:
              myASN:
                description: Autonomous system number of our side.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerASN:
                description: Autonomous system number of the router.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerAddress:
                description: Address of the router.
                type: string
              sourceAddress:
                description: Address to connect from.
                type: string
              peerPort:
                description: TCP port of the router.
                type: integer
                minimum: 0
                maximum: 16384
              holdTime:
                description: Hold time of the session. A duration such as 90s or 1m30s.
                type: string
              keepaliveTime:
                description: Interval between keepalive messages. A duration such as 90s or 1m30s.
                type: string
              routerID:
                description: BGP identifier of our side.
                type: string
              nodeSelectors:
                description: "Nodes that run the session; one match is enough. Empty: all nodes."
                type: array
                items:
                  description: >-
                    A Kubernetes label selector. All its requirements must hold; an empty one
                    selects everything.
                  type: object
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      type: array
                      items:
                        description: One requirement on the value of a label.
                        type: object
                        required: [key, operator, values]
                        properties:
                          key:
                            description: The label the requirement is about.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values to compare with.
                            type: array
                            minItems: 1
                            items:
                              type: string
                    matchLabels:
                      description: Labels that must be there with exactly these values.
                      type: object
                      additionalProperties:
                        type: string
              password:
                description: Password for TCP MD5 signatures.
                type: string
              bfdProfile:
                description: Name of the BFDProfile that watches the session.
                type: string
              ebgpMultiHop:
                description: The router is more than one hop away.
                type: boolean
          status:
            description: What the nodes report. Written by the operator.
            type: object
            properties:
              sessions:
                description: >-
                  How many of the nodes' sessions with this peer are up, such as "2/3". The BGPSessions tell which
                  and why.
                type: string
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Address
      type: string
      jsonPath: .spec.peerAddress
    - name: ASN
      type: string
      jsonPath: .spec.peerASN
    - name: Sessions
      type: string
      jsonPath: .status.sessions
    - name: BFD Profile
      type: string
      jsonPath: .spec.bfdProfile
    - name: Multi Hops
      type: string
      jsonPath: .spec.ebgpMultiHop
  - name: v1beta2
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: A BGP router to peer with.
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
          spec:
            description: The session with the router.
            type: object
            required: [myASN]
            properties:
              myASN:
                description: Autonomous system number of our side.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              peerASN:
                description: >-
                  Autonomous system number of the router. Either this or dynamicASN is needed.
                type: integer
                format: int64
                minimum: 0
                maximum: 4294967295
              localASN:
                description: Autonomous system number to show to this router in place of myASN.
                type: integer
                format: int64
                minimum: 1
                maximum: 4294967295
              dynamicASN:
                description: >-
                  Accept the number that the router tells: internal, our own; external, any other.
                type: string
                enum: [internal, external]
              peerAddress:
                description: Address of the router. Either this or interface is needed.
                type: string
              interface:
                description: >-
                  Interface to find the router on, for a session without configured addresses.
                type: string
              sourceAddress:
                description: Address to connect from.
                type: string
              peerPort:
                description: TCP port of the router.
                type: integer
                minimum: 1
                maximum: 16384
                default: 179
              holdTime:
                description: >-
                  Hold time of the session, 0s or at least 3s. A duration such as 90s or 1m30s.
                type: string
              keepaliveTime:
                description: >-
                  Interval between keepalive messages, at most the hold time. A duration such as
                  90s or 1m30s.
                type: string
              connectTime:
                description: >-
                  How long to wait between attempts to connect, whole seconds from 1s to 65535s. A
                  duration such as 90s or 1m30s.
                type: string
              routerID:
                description: BGP identifier of our side, written as an IPv4 address.
                type: string
              nodeSelectors:
                description: "Nodes that run the session; one match is enough. Empty: all nodes."
                type: array
                items:
                  description: >-
                    A Kubernetes label selector. All its requirements must hold; an empty one
                    selects everything.
                  type: object
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      type: array
                      x-kubernetes-list-type: atomic
                      items:
                        description: One requirement on the value of a label.
                        type: object
                        required: [key, operator]
                        properties:
                          key:
                            description: The label the requirement is about.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: >-
                              The values of In and NotIn; must be empty for the other operators.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              type: string
                    matchLabels:
                      description: Labels that must be there with exactly these values.
                      type: object
                      additionalProperties:
                        type: string
              password:
                description: Password for TCP MD5 signatures. Rather use passwordSecret.
                type: string
              passwordSecret:
                description: >-
                  Secret of type kubernetes.io/basic-auth in the namespace of this system whose
                  key password is the password for TCP MD5 signatures.
                type: object
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                  namespace:
                    description: Namespace of the Secret.
                    type: string
              bfdProfile:
                description: Name of the BFDProfile that watches the session.
                type: string
              enableGracefulRestart:
                description: Announce graceful restart (RFC 4724). Cannot be changed once set.
                type: boolean
              ebgpMultiHop:
                description: The router is more than one hop away.
                type: boolean
              vrf:
                description: Linux VRF to run the session in.
                type: string
              disableMP:
                description: Without effect; kept for manifests that have it.
                type: boolean
                default: false
              dualStackAddressFamily:
                description: >-
                  Announce both IPv4 and IPv6 over this session, whatever family its addresses
                  have.
                type: boolean
                default: false
          status:
            description: What the nodes report. Written by the operator.
            type: object
            properties:
              sessions:
                description: >-
                  How many of the nodes' sessions with this peer are up, such as "2/3". The BGPSessions tell which
                  and why.
                type: string
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Address
      type: string
      jsonPath: .spec.peerAddress
    - name: ASN
      type: string
      jsonPath: .spec.peerASN
    - name: Sessions
      type: string
      jsonPath: .status.sessions
    - name: BFD Profile
      type: string
      jsonPath: .spec.bfdProfile
    - name: Multi Hops
      type: string
      jsonPath: .spec.ebgpMultiHop
