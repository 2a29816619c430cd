apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/audit: privileged
    pod-security.kubernetes.io/enforce: privileged
    pod-security.kubernetes.io/warn: privileged
  name: metallb-system
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bfdprofiles.metallb.io
spec:
  group: metallb.io
  names:
    kind: BFDProfile
    listKind: BFDProfileList
    plural: bfdprofiles
    singular: bfdprofile
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.passiveMode
      name: Passive Mode
      type: boolean
    - jsonPath: .spec.transmitInterval
      name: Transmit Interval
      type: integer
    - jsonPath: .spec.receiveInterval
      name: Receive Interval
      type: integer
    - jsonPath: .spec.detectMultiplier
      name: Multiplier
      type: integer
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: BFDProfile defines the parameters of the BFD sessions that monitor
          BGP peers.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The BFD session parameters.
            properties:
              detectMultiplier:
                description: Number of consecutive missed packets after which the
                  peer declares the session down. Defaults to 3.
                format: int32
                maximum: 255
                minimum: 2
                type: integer
              echoInterval:
                description: Minimum transmit and receive interval for echo packets,
                  in milliseconds. Defaults to 50.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
              echoMode:
                description: Enables the echo function. Not supported for multihop
                  sessions or for peers that receive IPv6 routes.
                type: boolean
              minimumTtl:
                description: Minimum TTL of incoming control packets in a multihop
                  session.
                format: int32
                maximum: 254
                minimum: 1
                type: integer
              passiveMode:
                description: Waits for the peer to initiate the session.
                type: boolean
              receiveInterval:
                description: Required minimum receive interval for control packets,
                  in milliseconds. Defaults to 300.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
              transmitInterval:
                description: Desired minimum transmit interval for control packets,
                  in milliseconds. Defaults to 300.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
            type: object
          status:
            description: Unused.
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
spec:
  group: metallb.io
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.ipAddressPools
      name: IPAddressPools
      type: string
    - jsonPath: .spec.ipAddressPoolSelectors
      name: IPAddressPool Selectors
      type: string
    - jsonPath: .spec.peers
      name: Peers
      type: string
    - jsonPath: .spec.nodeSelectors
      name: Node Selectors
      priority: 10
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: BGPAdvertisement advertises the IPs of the selected pools to
          BGP peers.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The pools, peers, nodes and path attributes of the advertisement.
            properties:
              aggregationLength:
                default: 32
                description: Prefix length of the advertised IPv4 routes. Must be
                  32 if serviceSelectors is set.
                format: int32
                minimum: 1
                type: integer
              aggregationLengthV6:
                default: 128
                description: Prefix length of the advertised IPv6 routes. Must be
                  128 if serviceSelectors is set.
                format: int32
                type: integer
              asPathPrepend:
                description: Number of additional copies of the local AS number in
                  the AS_PATH that eBGP peers receive. If several advertisements produce
                  a route, the highest value applies. The frr-k8s backends do not
                  support it. This field is a metallb-c extension.
                format: int32
                maximum: 10
                minimum: 0
                type: integer
              communities:
                description: 'BGP communities of the routes: a:b, large:a:b:c, or
                  a name defined by a Community.'
                items:
                  type: string
                type: array
              ipAddressPoolSelectors:
                description: Selects pools to advertise, in addition to those in ipAddressPools.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              ipAddressPools:
                description: Names of the pools to advertise. If this list and ipAddressPoolSelectors
                  are both empty, all pools are advertised.
                items:
                  type: string
                type: array
              linkBandwidth:
                description: Attaches the link bandwidth extended community to the
                  routes of Services with externalTrafficPolicy Local, for weighted
                  ECMP. ReadyPods advertises 1 Mbit/s for each ready pod of the Service
                  on the node. This field is a metallb-c extension.
                enum:
                - ReadyPods
                type: string
              localPref:
                description: LOCAL_PREF attribute of the routes. Sent only to iBGP
                  peers.
                format: int32
                type: integer
              nodeSelectors:
                description: Limits the advertisement to nodes that match any selector.
                  Defaults to all nodes.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              peers:
                description: Names of the BGPPeers to advertise to. Defaults to all
                  peers.
                items:
                  type: string
                type: array
              serviceSelectors:
                description: Limits the advertisement to Services that match any selector.
                  Defaults to all Services.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
            type: object
          status:
            description: Unused.
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
spec:
  group: metallb.io
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.peerAddress
      name: Address
      type: string
    - jsonPath: .spec.peerASN
      name: ASN
      type: string
    - jsonPath: .status.sessions
      name: Sessions
      type: string
    - jsonPath: .spec.bfdProfile
      name: BFD Profile
      type: string
    - jsonPath: .spec.ebgpMultiHop
      name: Multi Hops
      type: string
    deprecated: true
    deprecationWarning: metallb.io/v1beta1 BGPPeer is deprecated, use metallb.io/v1beta2
      BGPPeer
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: BGPPeer defines a BGP neighbor. This version is deprecated; use
          v1beta2.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The BGP session parameters.
            properties:
              bfdProfile:
                description: Name of the BFDProfile for the session. If empty, BFD
                  is disabled.
                type: string
              ebgpMultiHop:
                description: Allows an eBGP peer that is more than one hop away.
                type: boolean
              holdTime:
                description: Hold time of the session. A duration such as 90s or 1m30s.
                type: string
              keepaliveTime:
                description: Interval between keepalive messages. A duration such
                  as 90s or 1m30s.
                type: string
              myASN:
                description: Local AS number.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              nodeSelectors:
                description: Limits the session to nodes that match any selector.
                  Defaults to all nodes.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values to compare with.
                            items:
                              type: string
                            minItems: 1
                            type: array
                        required:
                        - key
                        - operator
                        - values
                        type: object
                      type: array
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              password:
                description: Password for TCP MD5 signatures.
                type: string
              peerASN:
                description: AS number of the peer.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              peerAddress:
                description: IP address of the peer.
                type: string
              peerPort:
                description: TCP port of the peer.
                maximum: 16384
                minimum: 0
                type: integer
              routerID:
                description: Local BGP router ID.
                type: string
              sourceAddress:
                description: Source IP address of the session.
                type: string
            required:
            - myASN
            - peerASN
            - peerAddress
            type: object
          status:
            description: A summary of the sessions, written by the operator.
            properties:
              sessions:
                description: Established and total sessions with this peer, such as
                  "2/3". See the BGPSession objects for details.
                type: string
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.peerAddress
      name: Address
      type: string
    - jsonPath: .spec.peerASN
      name: ASN
      type: string
    - jsonPath: .status.sessions
      name: Sessions
      type: string
    - jsonPath: .spec.bfdProfile
      name: BFD Profile
      type: string
    - jsonPath: .spec.ebgpMultiHop
      name: Multi Hops
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: BGPPeer defines a BGP neighbor.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The BGP session parameters.
            properties:
              bfdProfile:
                description: Name of the BFDProfile for the session. If empty, BFD
                  is disabled.
                type: string
              connectTime:
                description: Interval between connection attempts, in whole seconds
                  from 1s to 65535s. A duration such as 90s or 1m30s.
                type: string
              disableMP:
                default: false
                description: Deprecated and ignored.
                type: boolean
              dualStackAddressFamily:
                default: false
                description: Advertises both IPv4 and IPv6 routes, regardless of the
                  IP family of the session.
                type: boolean
              dynamicASN:
                description: Learns the AS number of the peer from its OPEN message.
                  "internal" accepts only the local AS number, and "external" accepts
                  any other.
                enum:
                - internal
                - external
                type: string
              ebgpMultiHop:
                description: Allows an eBGP peer that is more than one hop away.
                type: boolean
              enableGracefulRestart:
                description: Advertises the graceful restart capability (RFC 4724).
                  Immutable.
                type: boolean
              holdTime:
                description: Hold time of the session, 0s or at least 3s. A duration
                  such as 90s or 1m30s.
                type: string
              interface:
                description: Interface on which to discover the peer, for BGP unnumbered.
                type: string
              keepaliveTime:
                description: Interval between keepalive messages, at most the hold
                  time. A duration such as 90s or 1m30s.
                type: string
              localASN:
                description: AS number to present to this peer instead of myASN.
                format: int64
                maximum: 4294967295
                minimum: 1
                type: integer
              myASN:
                description: Local AS number.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              nodeSelectors:
                description: Limits the session to nodes that match any selector.
                  Defaults to all nodes.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              password:
                description: Password for TCP MD5 signatures. Prefer passwordSecret.
                type: string
              passwordSecret:
                description: A Secret of type kubernetes.io/basic-auth in the MetalLB
                  namespace. Its "password" key contains the TCP MD5 password.
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                  namespace:
                    description: Namespace of the Secret.
                    type: string
                type: object
              peerASN:
                description: AS number of the peer. Exactly one of peerASN and dynamicASN
                  is required.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              peerAddress:
                description: IP address of the peer. Exactly one of peerAddress and
                  interface is required.
                type: string
              peerPort:
                default: 179
                description: TCP port of the peer.
                maximum: 16384
                minimum: 1
                type: integer
              routerID:
                description: Local BGP router ID, as an IPv4 address.
                type: string
              sourceAddress:
                description: Source IP address of the session.
                type: string
              ttlSecurityHops:
                description: Enables TTL security (RFC 5082) for a peer at most this
                  many hops away, where 1 means directly connected. The peer must
                  enable it too. The frr-k8s backends do not support it. This field
                  is a metallb-c extension.
                format: int32
                maximum: 254
                minimum: 1
                type: integer
              vrf:
                description: Linux VRF to run the session in.
                type: string
            required:
            - myASN
            type: object
          status:
            description: A summary of the sessions, written by the operator.
            properties:
              sessions:
                description: Established and total sessions with this peer, such as
                  "2/3". See the BGPSession objects for details.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpsessions.metallb.io
spec:
  group: metallb.io
  names:
    kind: BGPSession
    listKind: BGPSessionList
    plural: bgpsessions
    singular: bgpsession
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.node
      name: Node
      type: string
    - jsonPath: .status.peer
      name: Peer
      type: string
    - jsonPath: .status.address
      name: Address
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.lastTransitionTime
      name: Since
      type: date
    - jsonPath: .status.lastError
      name: Last Error
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: BGPSession reports the session between one node and one BGPPeer.
          It is written by the speaker, except with the frr-k8s backends.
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
            description: The state of the session.
            properties:
              address:
                description: IP address of the peer, or the interface name until an
                  unnumbered peer is discovered.
                type: string
              ipv4Error:
                description: Why the established session cannot carry IPv4 routes
                  although the BGPPeer enables them.
                type: string
              ipv6Error:
                description: Why the established session cannot carry IPv6 routes
                  although the BGPPeer enables them.
                type: string
              lastError:
                description: Why the session is down or, if it is established, why
                  it last went down.
                type: string
              lastTransitionTime:
                description: When the session entered this state.
                format: date-time
                type: string
              node:
                description: Name of the node.
                type: string
              peer:
                description: Name of the BGPPeer.
                type: string
              state:
                description: The session state. Connecting lasts until the first attempt
                  succeeds or fails. Unknown means that the node is unreachable and
                  cannot report.
                enum:
                - Established
                - Connecting
                - Down
                - Unknown
                type: string
              vrf:
                description: VRF of the session. Empty for the default VRF.
                type: string
            type: object
        type: object
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: communities.metallb.io
spec:
  group: metallb.io
  names:
    kind: Community
    listKind: CommunityList
    plural: communities
    singular: community
  scope: Namespaced
  versions:
  - name: v1beta1
    schema:
      openAPIV3Schema:
        description: Community defines aliases for BGP communities, for use in BGPAdvertisements.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The community aliases.
            properties:
              communities:
                description: The aliases. Each name must be unique across all Community
                  objects.
                items:
                  description: A community alias.
                  properties:
                    name:
                      description: Name of the alias.
                      type: string
                    value:
                      description: A standard community (a:b) or a large community
                        (large:a:b:c).
                      type: string
                  type: object
                type: array
            type: object
          status:
            description: Unused.
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
spec:
  group: metallb.io
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.result
      name: Result
      type: string
    - jsonPath: .status.errorSummary
      name: ErrorSummary
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: ConfigurationState reports whether the operator or a speaker
          has applied the configuration.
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
            description: The state that the component reports.
            properties:
              conditions:
                description: The conditions of the component.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition is based
                        on.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason for the status, in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: The status of the condition.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: The type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              errorSummary:
                description: The validation errors, if the configuration is invalid.
                type: string
              health:
                description: A speaker's view of its own node and of its peers. An
                  unreachable node cannot update its report; kubectl metallb status
                  combines the reports of all speakers.
                properties:
                  election:
                    description: The layer 2 election mode. Sticky (no preemption),
                      or Hash while MetalLB speakers are present.
                    type: string
                  faults:
                    description: Conditions that keep the node from delivering traffic.
                    items:
                      description: One fault.
                      properties:
                        message:
                          description: The cause in readable form.
                          type: string
                        type:
                          description: NodeIPLost, Isolated, LinkDown, StaleCache,
                            KubeProxyNotReady, KubeProxyDown or DataPathFailed.
                          type: string
                      type: object
                    type: array
                  lastTransitionTime:
                    description: When the state or the set of faults last changed.
                    format: date-time
                    type: string
                  node:
                    description: The node of the reporting speaker.
                    type: string
                  peers:
                    description: The nodes that this speaker watches.
                    items:
                      description: One node as this speaker sees it.
                      properties:
                        address:
                          description: The node IP.
                          type: string
                        faults:
                          description: Conditions that keep the node from delivering
                            traffic.
                          items:
                            description: One fault.
                            properties:
                              message:
                                description: The cause in readable form.
                                type: string
                              type:
                                description: NodeIPLost, Isolated, LinkDown, StaleCache,
                                  KubeProxyNotReady, KubeProxyDown or DataPathFailed.
                                type: string
                            type: object
                          type: array
                        gossipPortBlocked:
                          description: Gossip from the node does not arrive.
                          type: boolean
                        heartbeatPortBlocked:
                          description: UDP heartbeats from the node do not arrive.
                          type: boolean
                        lastTransitionTime:
                          description: When the state or the set of faults last changed.
                          format: date-time
                          type: string
                        node:
                          description: The name of the node.
                          type: string
                        reason:
                          description: Why the node entered the state.
                          type: string
                        state:
                          description: Unknown, Starting, Up, Degraded, Suspect, Restarting,
                            Stopped, Down or GossipOnly.
                          type: string
                      type: object
                    type: array
                  probes:
                    description: The results of this speaker's data path probes.
                    items:
                      description: The results for one node.
                      properties:
                        inconclusive:
                          description: VIPs that replied through no node.
                          items:
                            type: string
                          type: array
                        node:
                          description: The node through which the VIPs were probed.
                          type: string
                        reachable:
                          description: VIPs that replied.
                          items:
                            type: string
                          type: array
                        unreachable:
                          description: VIPs that replied only through another node.
                          items:
                            type: string
                          type: array
                      type: object
                    type: array
                  probesOmitted:
                    description: The number of probe results left out to limit the
                      size.
                    type: integer
                  rpFilter:
                    description: Interfaces on which reverse path filtering drops
                      VIP traffic.
                    items:
                      description: One interface.
                      properties:
                        drops:
                          description: AllClients or RoutedClients.
                          type: string
                        interface:
                          description: The name of the interface.
                          type: string
                        pool:
                          description: An affected IPAddressPool.
                          type: string
                        suggestedValue:
                          description: A value that accepts the traffic.
                          type: integer
                        value:
                          description: The effective rp_filter value.
                          type: integer
                      type: object
                    type: array
                  state:
                    description: Starting, Up or Degraded.
                    type: string
                type: object
              result:
                description: The result of validating the configuration.
                enum:
                - Valid
                - Invalid
                - Unknown
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ipaddresspools.metallb.io
spec:
  group: metallb.io
  names:
    kind: IPAddressPool
    listKind: IPAddressPoolList
    plural: ipaddresspools
    singular: ipaddresspool
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.autoAssign
      name: Auto Assign
      type: boolean
    - jsonPath: .spec.avoidBuggyIPs
      name: Avoid Buggy IPs
      type: boolean
    - jsonPath: .spec.addresses
      name: Addresses
      type: string
    - jsonPath: .status.assignedIPv4
      name: Assigned v4
      type: integer
    - jsonPath: .status.availableIPv4
      name: Available v4
      type: integer
    - jsonPath: .status.assignedIPv6
      name: Assigned v6
      priority: 10
      type: integer
    - jsonPath: .status.availableIPv6
      name: Available v6
      priority: 10
      type: integer
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: IPAddressPool defines IPs that can be allocated to LoadBalancer
          Services.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The IP ranges and the allocation policy of the pool.
            properties:
              addresses:
                description: IPv4 or IPv6 CIDRs (192.0.2.0/24) and ranges (192.0.2.10-192.0.2.20).
                items:
                  type: string
                type: array
              autoAssign:
                default: true
                description: Enables automatic allocation. If false, a Service must
                  request the pool or one of its IPs.
                type: boolean
              avoidAddresses:
                description: IPs, CIDRs or ranges that are never allocated, even if
                  a Service requests them. This field is a metallb-c extension.
                items:
                  type: string
                type: array
              avoidBuggyIPs:
                default: false
                description: Excludes IPv4 addresses that end in .0 or .255, which
                  some devices mistake for network or broadcast addresses.
                type: boolean
              serviceAllocation:
                description: Restricts the pool to certain namespaces or Services.
                  By default, any Service can use the pool.
                properties:
                  namespaceSelectors:
                    description: Selects namespaces whose Services may use the pool,
                      in addition to those in namespaces.
                    items:
                      description: A label selector. The requirements are ANDed. An
                        empty selector matches all objects.
                      properties:
                        matchExpressions:
                          description: Label selector requirements, which are ANDed.
                          items:
                            description: A label selector requirement.
                            properties:
                              key:
                                description: The label key that the requirement applies
                                  to.
                                type: string
                              operator:
                                description: In, NotIn, Exists or DoesNotExist.
                                type: string
                              values:
                                description: The values of In and NotIn; must be empty
                                  for the other operators.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: Labels that an object must have, with exactly
                            these values.
                          type: object
                      type: object
                    type: array
                  namespaces:
                    description: Names of namespaces whose Services may use the pool.
                    items:
                      type: string
                    type: array
                  priority:
                    description: Priority among the pools that match a Service. Lower
                      values are preferred, and 0 comes last.
                    type: integer
                  serviceSelectors:
                    description: Limits the pool to Services that match any selector.
                      Namespace restrictions also apply.
                    items:
                      description: A label selector. The requirements are ANDed. An
                        empty selector matches all objects.
                      properties:
                        matchExpressions:
                          description: Label selector requirements, which are ANDed.
                          items:
                            description: A label selector requirement.
                            properties:
                              key:
                                description: The label key that the requirement applies
                                  to.
                                type: string
                              operator:
                                description: In, NotIn, Exists or DoesNotExist.
                                type: string
                              values:
                                description: The values of In and NotIn; must be empty
                                  for the other operators.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: Labels that an object must have, with exactly
                            these values.
                          type: object
                      type: object
                    type: array
                type: object
            required:
            - addresses
            type: object
          status:
            description: The usage of the pool.
            properties:
              assignedIPv4:
                description: Number of allocated IPv4 addresses.
                format: int64
                type: integer
              assignedIPv6:
                description: Number of allocated IPv6 addresses.
                format: int64
                type: integer
              availableIPv4:
                description: Number of available IPv4 addresses.
                format: int64
                type: integer
              availableIPv6:
                description: Number of available IPv6 addresses, capped at the maximum
                  64-bit integer.
                format: int64
                type: integer
            required:
            - assignedIPv4
            - assignedIPv6
            - availableIPv4
            - availableIPv6
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
spec:
  group: metallb.io
  names:
    kind: L2Advertisement
    listKind: L2AdvertisementList
    plural: l2advertisements
    singular: l2advertisement
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.ipAddressPools
      name: IPAddressPools
      type: string
    - jsonPath: .spec.ipAddressPoolSelectors
      name: IPAddressPool Selectors
      type: string
    - jsonPath: .spec.interfaces
      name: Interfaces
      type: string
    - jsonPath: .spec.nodeSelectors
      name: Node Selectors
      priority: 10
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: L2Advertisement announces the IPs of the selected pools with
          ARP and NDP.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The pools, Services, nodes and interfaces of the advertisement.
            properties:
              conflictPolicy:
                description: The action to take if another host already uses a VIP
                  when it is first announced. Warn (the default) announces the VIP
                  and reports the conflict. Yield waits until the other host releases
                  it. This field is a metallb-c extension.
                enum:
                - Warn
                - Yield
                type: string
              interfaces:
                description: Names of the interfaces to announce on. Defaults to all
                  interfaces.
                items:
                  type: string
                type: array
              ipAddressPoolSelectors:
                description: Selects pools to advertise, in addition to those in ipAddressPools.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              ipAddressPools:
                description: Names of the pools to advertise. If this list and ipAddressPoolSelectors
                  are both empty, all pools are advertised.
                items:
                  type: string
                type: array
              nodeSelectors:
                description: Limits the advertisement to nodes that match any selector.
                  Defaults to all nodes.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              preferredNodeSelectors:
                description: Node preferences for the election. The eligible node
                  with the highest sum of matching weights is preferred.
                items:
                  description: A weighted node selector.
                  properties:
                    preference:
                      description: Selects nodes by their labels; an empty selector
                        selects all.
                      properties:
                        matchExpressions:
                          description: Label selector requirements, which are ANDed.
                          items:
                            description: A label selector requirement.
                            properties:
                              key:
                                description: The label key that the requirement applies
                                  to.
                                type: string
                              operator:
                                description: In, NotIn, Exists or DoesNotExist.
                                type: string
                              values:
                                description: The values of In and NotIn; must be empty
                                  for the other operators.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: Labels that an object must have, with exactly
                            these values.
                          type: object
                      type: object
                    weight:
                      description: Weight added to each matching node, from 1 to 100.
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                  required:
                  - weight
                  - preference
                  type: object
                type: array
              serviceSelectors:
                description: Limits the advertisement to Services that match any selector.
                  Defaults to all Services. Services that share an IP should match
                  the same advertisements.
                items:
                  description: A label selector. The requirements are ANDed. An empty
                    selector matches all objects.
                  properties:
                    matchExpressions:
                      description: Label selector requirements, which are ANDed.
                      items:
                        description: A label selector requirement.
                        properties:
                          key:
                            description: The label key that the requirement applies
                              to.
                            type: string
                          operator:
                            description: In, NotIn, Exists or DoesNotExist.
                            type: string
                          values:
                            description: The values of In and NotIn; must be empty
                              for the other operators.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - key
                        - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values.
                      type: object
                  type: object
                type: array
              spreadConnections:
                description: Distributes the connections to each VIP across all nodes
                  with ready endpoints, for Services with externalTrafficPolicy Local.
                  Requires spec.dataPlane.keepConnections in the MetalLB resource.
                  This field is a metallb-c extension.
                type: boolean
            type: object
          status:
            description: Unused.
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: metallbs.metallb.io
spec:
  group: metallb.io
  names:
    kind: MetalLB
    listKind: MetalLBList
    plural: metallbs
    singular: metallb
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=='Available')].status
      name: Available
      type: string
    - jsonPath: .status.conditions[?(@.type=='Degraded')].status
      name: Degraded
      type: string
    - jsonPath: .status.conditions[?(@.type=='Progressing')].status
      name: Progressing
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: MetalLB configures the operator and the speakers.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: The desired state of the installation. The object must be
              named metallb.
            properties:
              bgpBackend:
                description: 'The BGP backend: native, frr, frr-k8s or frr-k8s-external.
                  Both native and frr use the built-in BGP implementation, with different
                  defaults.'
                type: string
              controllerConfig:
                description: Settings of the controller's pods.
                properties:
                  affinity:
                    description: Affinity of the pods. Replaces the default.
                    properties:
                      nodeAffinity:
                        description: Node affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                preference:
                                  description: A node selector term. The requirements
                                    are ANDed.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: Requirements on fields.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            properties:
                              nodeSelectorTerms:
                                description: Node selector terms, which are ORed.
                                items:
                                  description: A node selector term. The requirements
                                    are ANDed.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: Requirements on fields.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        description: Pod affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Label keys whose values must equal
                                        those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Label keys whose values must differ
                                        from those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: The node label that defines the
                                        topology domain.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            items:
                              description: A pod affinity term.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Label keys whose values must equal
                                    those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Label keys whose values must differ
                                    from those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: The node label that defines the topology
                                    domain.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: Pod anti-affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Label keys whose values must equal
                                        those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Label keys whose values must differ
                                        from those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: The node label that defines the
                                        topology domain.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            items:
                              description: A pod affinity term.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Label keys whose values must equal
                                    those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Label keys whose values must differ
                                    from those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: The node label that defines the topology
                                    domain.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                    type: object
                  annotations:
                    additionalProperties:
                      type: string
                    description: Annotations of the pods.
                    type: object
                  priorityClassName:
                    description: Priority class of the pods.
                    type: string
                  resources:
                    description: Resources of the main container.
                    properties:
                      claims:
                        description: Resource claims that the container uses.
                        items:
                          description: A claim.
                          properties:
                            name:
                              description: Name of the claim in the pod.
                              type: string
                            request:
                              description: Request of the claim.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      limits:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: Resource limits.
                        type: object
                      requests:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: Resource requests.
                        type: object
                    type: object
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
                type: object
              controllerNodeSelector:
                additionalProperties:
                  type: string
                description: Node selector of the controller pods.
                type: object
              controllerTolerations:
                description: Tolerations of the controller pods.
                items:
                  description: A toleration.
                  properties:
                    effect:
                      description: NoSchedule, PreferNoSchedule or NoExecute. An empty
                        value matches all effects.
                      type: string
                    key:
                      description: The taint key. An empty key matches all taints.
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      format: int64
                      type: integer
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                  type: object
                type: array
              dataPlane:
                description: Features that the speakers implement with nftables rules.
                  This field is a metallb-c extension.
                properties:
                  enabled:
                    description: Grants the speakers the capability NET_ADMIN. New
                      connections bypass the endpoints on dead nodes, VIPs reply to
                      ping, and traffic to unused ports is rejected.
                    type: boolean
                  keepConnections:
                    description: Open TCP connections survive when a VIP moves between
                      running nodes. Requires enabled.
                    type: boolean
                type: object
              frrk8sConfig:
                description: Settings for frr-k8s.
                properties:
                  alwaysBlock:
                    description: CIDRs that are never accepted from a router.
                    items:
                      type: string
                    type: array
                  namespace:
                    description: Namespace of an existing frr-k8s installation.
                    type: string
                  secretPassthrough:
                    description: Passes Secret references to frr-k8s instead of plaintext
                      passwords.
                    type: boolean
                type: object
              image:
                description: Deprecated and ignored.
                type: string
              loadBalancerClass:
                description: Handles only Services of this class. If empty, handles
                  only Services without a class.
                pattern: ^([a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?/)?[a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?$
                type: string
              logLevel:
                description: Log level of all components. Defaults to info.
                enum:
                - all
                - debug
                - info
                - warn
                - error
                - none
                type: string
              nodeSelector:
                additionalProperties:
                  type: string
                description: Node selector of the speaker pods.
                type: object
              speakerConfig:
                description: Settings of the speaker's pods.
                properties:
                  affinity:
                    description: Affinity of the pods. Replaces the default.
                    properties:
                      nodeAffinity:
                        description: Node affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                preference:
                                  description: A node selector term. The requirements
                                    are ANDed.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: Requirements on fields.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            properties:
                              nodeSelectorTerms:
                                description: Node selector terms, which are ORed.
                                items:
                                  description: A node selector term. The requirements
                                    are ANDed.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: Requirements on fields.
                                      items:
                                        description: A node selector requirement.
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists, DoesNotExist,
                                              Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        description: Pod affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Label keys whose values must equal
                                        those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Label keys whose values must differ
                                        from those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: The node label that defines the
                                        topology domain.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            items:
                              description: A pod affinity term.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Label keys whose values must equal
                                    those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Label keys whose values must differ
                                    from those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: The node label that defines the topology
                                    domain.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: Pod anti-affinity rules.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Label keys whose values must equal
                                        those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Label keys whose values must differ
                                        from those of the incoming pod.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Label selector requirements,
                                            which are ANDed.
                                          items:
                                            description: A label selector requirement.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  requirement applies to.
                                                type: string
                                              operator:
                                                description: In, NotIn, Exists or
                                                  DoesNotExist.
                                                type: string
                                              values:
                                                description: The values of In and
                                                  NotIn; must be empty for the other
                                                  operators.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: Labels that an object must
                                            have, with exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: The node label that defines the
                                        topology domain.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule
                              the pod.
                            items:
                              description: A pod affinity term.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Label keys whose values must equal
                                    those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Label keys whose values must differ
                                    from those of the incoming pod.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which
                                        are ANDed.
                                      items:
                                        description: A label selector requirement.
                                        properties:
                                          key:
                                            description: The label key that the requirement
                                              applies to.
                                            type: string
                                          operator:
                                            description: In, NotIn, Exists or DoesNotExist.
                                            type: string
                                          values:
                                            description: The values of In and NotIn;
                                              must be empty for the other operators.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: Labels that an object must have,
                                        with exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: The node label that defines the topology
                                    domain.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                    type: object
                  annotations:
                    additionalProperties:
                      type: string
                    description: Annotations of the pods.
                    type: object
                  bgpGracefulShutdownTime:
                    description: 'How long routes are advertised with the GRACEFUL_SHUTDOWN
                      community (RFC 8326) before a node withdraws them. Default:
                      5s.'
                    type: string
                  bgpListenPort:
                    description: 'TCP port for incoming BGP connections; 0 disables
                      listening. Default: 0.'
                    type: integer
                  excludeInterfaces:
                    description: Regular expressions for the names of interfaces to
                      exclude from layer 2 announcements. Replaces the default list
                      of container runtime and node-local interfaces.
                    items:
                      type: string
                    type: array
                  heartbeatPort:
                    description: 'UDP port for heartbeats, which must be the same
                      on all nodes; 0 leaves failure detection to gossip. Default:
                      7947.'
                    type: integer
                  heartbeatTimeout:
                    description: 'Time without a heartbeat before a speaker is declared
                      dead. Default: 600ms.'
                    type: string
                  ignoreExcludeLB:
                    description: 'Announce even from nodes with the label node.kubernetes.io/exclude-from-external-load-balancers.
                      Default: false.'
                    type: boolean
                  l2GracefulRestartTime:
                    description: 'Maximum time that a node retains its layer 2 VIPs,
                      by proxy ARP from a peer, while its speaker restarts; 0 fails
                      over immediately. Default: 120s.'
                    type: string
                  memberlistWAN:
                    description: 'Use gossip timers suited to high-latency networks.
                      Default: false.'
                    type: boolean
                  priorityClassName:
                    description: Priority class of the pods.
                    type: string
                  resources:
                    description: Resources of the main container.
                    properties:
                      claims:
                        description: Resource claims that the container uses.
                        items:
                          description: A claim.
                          properties:
                            name:
                              description: Name of the claim in the pod.
                              type: string
                            request:
                              description: Request of the claim.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      limits:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: Resource limits.
                        type: object
                      requests:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: Resource requests.
                        type: object
                    type: object
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
                type: object
              speakerGratuitousARPInterval:
                description: 'Approximate interval between periodic gratuitous ARP
                  and NDP announcements; 0 announces a VIP only when it moves. Default:
                  180s.'
                type: string
              speakerTolerations:
                description: Tolerations of the speaker pods, in addition to those
                  for control plane nodes.
                items:
                  description: A toleration.
                  properties:
                    effect:
                      description: NoSchedule, PreferNoSchedule or NoExecute. An empty
                        value matches all effects.
                      type: string
                    key:
                      description: The taint key. An empty key matches all taints.
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      format: int64
                      type: integer
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                  type: object
                type: array
            type: object
          status:
            description: State of the installation.
            properties:
              conditions:
                description: Available, Upgradeable, Progressing and Degraded. Standby,
                  Layer2Degraded, DataPlaneUnavailable, KeepConnectionsUnavailable
                  and SpreadConnectionsUnavailable are present only while true.
                items:
                  description: A standard Kubernetes condition.
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: A human-readable explanation.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that the condition is based
                        on.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A machine-readable reason for the status, in CamelCase.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: The status of the condition.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: The type of the condition, in CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicebgpstatuses.metallb.io
spec:
  group: metallb.io
  names:
    kind: ServiceBGPStatus
    listKind: ServiceBGPStatusList
    plural: servicebgpstatuses
    singular: servicebgpstatus
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.node
      name: Node
      type: string
    - jsonPath: .status.serviceName
      name: Service Name
      type: string
    - jsonPath: .status.serviceNamespace
      name: Service Namespace
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: ServiceBGPStatus reports the peers to which a node advertises
          a Service. It is written by the speaker.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Unused.
            type: object
          status:
            description: The Service, the advertising node and its peers.
            properties:
              node:
                description: Name of the announcing node. Immutable.
                type: string
              peers:
                description: Names of the BGPPeers that the Service is configured
                  to be advertised to.
                items:
                  type: string
                type: array
              serviceName:
                description: Name of the Service. Immutable.
                type: string
              serviceNamespace:
                description: Namespace of the Service. Immutable.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicel2statuses.metallb.io
spec:
  group: metallb.io
  names:
    kind: ServiceL2Status
    listKind: ServiceL2StatusList
    plural: servicel2statuses
    singular: servicel2status
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.node
      name: Allocated Node
      type: string
    - jsonPath: .status.serviceName
      name: Service Name
      type: string
    - jsonPath: .status.serviceNamespace
      name: Service Namespace
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: ServiceL2Status reports the node that announces a Service with
          ARP and NDP. It is written by the speaker.
        properties:
          apiVersion:
            description: The API version of this object.
            type: string
          kind:
            description: The kind of this object.
            type: string
          metadata:
            type: object
          spec:
            description: Unused.
            type: object
          status:
            description: The Service, the announcing node and its interfaces.
            properties:
              interfaces:
                description: Interfaces on which the VIPs are announced. An empty
                  list means all interfaces.
                items:
                  description: An interface.
                  properties:
                    name:
                      description: Name of the interface.
                      type: string
                  type: object
                type: array
              node:
                description: Name of the announcing node. Immutable.
                type: string
              serviceName:
                description: Name of the Service. Immutable.
                type: string
              serviceNamespace:
                description: Namespace of the Service. Immutable.
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app: metallb
  name: controller
  namespace: metallb-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app: metallb
  name: node-speaker
  namespace: metallb-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app: metallb
  name: webhook-server
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app: metallb
  name: controller
  namespace: metallb-system
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - metallb-controller
  resources:
  - leases
  verbs:
  - get
  - list
  - update
  - watch
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resourceNames:
  - memberlist
  - memberlist-keys
  - metallb-speaker-passwords
  - metallb-webhook-cert
  resources:
  - secrets
  verbs:
  - create
  - get
  - patch
- apiGroups:
  - ""
  resourceNames:
  - metallb-excludel2
  - metallb-settings
  resources:
  - configmaps
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resourceNames:
  - metallb-webhook-service
  resources:
  - endpoints
  verbs:
  - get
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - list
- apiGroups:
  - apps
  resourceNames:
  - controller
  - webhook-server
  resources:
  - deployments
  verbs:
  - get
  - patch
  - watch
- apiGroups:
  - apps
  resourceNames:
  - speaker
  resources:
  - daemonsets
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resourceNames:
  - node-speaker
  resources:
  - serviceaccounts
  verbs:
  - list
  - watch
- apiGroups:
  - networking.k8s.io
  resourceNames:
  - controller
  resources:
  - networkpolicies
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - metallb.io
  resources:
  - metallbs
  verbs:
  - create
  - list
  - watch
- apiGroups:
  - metallb.io
  resourceNames:
  - metallb
  resources:
  - metallbs
  verbs:
  - delete
  - patch
- apiGroups:
  - metallb.io
  resources:
  - metallbs/status
  - bgppeers/status
  - ipaddresspools/status
  verbs:
  - patch
- apiGroups:
  - metallb.io
  resources:
  - bfdprofiles
  - bgpadvertisements
  - bgppeers
  - communities
  - ipaddresspools
  - l2advertisements
  verbs:
  - list
  - watch
- apiGroups:
  - metallb.io
  resources:
  - bgpsessions
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - metallb.io
  resourceNames:
  - controller
  resources:
  - configurationstates
  - configurationstates/status
  verbs:
  - create
  - patch
- apiGroups:
  - metallb.io
  resources:
  - configurationstates
  verbs:
  - list
  - watch
- apiGroups:
  - metallb.io
  resources:
  - servicebgpstatuses
  - servicel2statuses
  verbs:
  - list
- apiGroups:
  - monitoring.coreos.com
  resourceNames:
  - controller
  - speaker
  - controller-monitor
  - speaker-monitor
  resources:
  - podmonitors
  - servicemonitors
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resourceNames:
  - controller-monitor-service
  - speaker-monitor-service
  - webhook-monitor-service
  resources:
  - services
  verbs:
  - create
  - delete
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app: metallb
  name: node-speaker
  namespace: metallb-system
rules:
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resourceNames:
  - metallb-speaker-passwords
  resources:
  - secrets
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resourceNames:
  - bgpextras
  resources:
  - configmaps
  verbs:
  - list
  - watch
- apiGroups:
  - metallb.io
  resources:
  - bfdprofiles
  - bgpadvertisements
  - bgppeers
  - communities
  - ipaddresspools
  - l2advertisements
  verbs:
  - list
  - watch
- apiGroups:
  - apps
  resourceNames:
  - speaker
  resources:
  - daemonsets
  verbs:
  - list
  - watch
- apiGroups:
  - metallb.io
  resources:
  - configurationstates
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - metallb.io
  resources:
  - configurationstates/status
  verbs:
  - patch
- apiGroups:
  - metallb.io
  resources:
  - bgpsessions
  - servicebgpstatuses
  - servicel2statuses
  verbs:
  - create
  - delete
  - list
  - patch
  - watch
- apiGroups:
  - metallb.io
  resources:
  - servicebgpstatuses/status
  - servicel2statuses/status
  verbs:
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app: metallb
  name: webhook-server
  namespace: metallb-system
rules:
- apiGroups:
  - ""
  resourceNames:
  - metallb-webhook-cert
  resources:
  - secrets
  verbs:
  - list
  - watch
- apiGroups:
  - metallb.io
  resources:
  - bfdprofiles
  - bgpadvertisements
  - bgppeers
  - communities
  - ipaddresspools
  - l2advertisements
  - metallbs
  verbs:
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app: metallb
  name: metallb-system:controller
rules:
- apiGroups:
  - ""
  resources:
  - services
  - namespaces
  - nodes
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - services/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - ""
  resourceNames:
  - kube-proxy
  resources:
  - configmaps
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
  - watch
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingwebhookconfigurations
  verbs:
  - list
  - watch
- apiGroups:
  - admissionregistration.k8s.io
  resourceNames:
  - metallb-webhook-configuration
  resources:
  - validatingwebhookconfigurations
  verbs:
  - create
  - delete
  - patch
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - list
  - watch
- apiGroups:
  - apiextensions.k8s.io
  resourceNames:
  - bfdprofiles.metallb.io
  - bgpadvertisements.metallb.io
  - bgppeers.metallb.io
  - bgpsessions.metallb.io
  - communities.metallb.io
  - configurationstates.metallb.io
  - ipaddresspools.metallb.io
  - l2advertisements.metallb.io
  - metallbs.metallb.io
  - servicebgpstatuses.metallb.io
  - servicel2statuses.metallb.io
  resources:
  - customresourcedefinitions
  verbs:
  - create
  - get
  - patch
  - update
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - metallb-system:speaker-frr-k8s
  resources:
  - clusterrolebindings
  verbs:
  - list
  - patch
  - watch
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - metallb-system:speaker-frr-k8s
  resources:
  - clusterroles
  verbs:
  - bind
- apiGroups:
  - authentication.k8s.io
  resources:
  - tokenreviews
  verbs:
  - create
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app: metallb
  name: metallb-system:node-speaker
rules:
- apiGroups:
  - ""
  resources:
  - services
  - endpoints
  - nodes
  verbs:
  - list
  - watch
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - authentication.k8s.io
  resources:
  - tokenreviews
  verbs:
  - create
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app: metallb
  name: metallb-system:speaker-frr-k8s
rules:
- apiGroups:
  - frrk8s.metallb.io
  resources:
  - frrconfigurations
  verbs:
  - create
  - delete
  - list
  - update
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app: metallb
  name: metallb-system:webhook-server
rules:
- apiGroups:
  - ""
  resources:
  - services
  - namespaces
  - nodes
  verbs:
  - list
  - watch
- apiGroups:
  - authentication.k8s.io
  resources:
  - tokenreviews
  verbs:
  - create
- apiGroups:
  - authorization.k8s.io
  resources:
  - subjectaccessreviews
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app: metallb
  name: controller
  namespace: metallb-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: controller
subjects:
- kind: ServiceAccount
  name: controller
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app: metallb
  name: node-speaker
  namespace: metallb-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: node-speaker
subjects:
- kind: ServiceAccount
  name: node-speaker
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app: metallb
  name: webhook-server
  namespace: metallb-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: webhook-server
subjects:
- kind: ServiceAccount
  name: webhook-server
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app: metallb
  name: metallb-system:controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:controller
subjects:
- kind: ServiceAccount
  name: controller
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app: metallb
  name: metallb-system:node-speaker
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:node-speaker
subjects:
- kind: ServiceAccount
  name: node-speaker
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app: metallb
  name: metallb-system:speaker-frr-k8s
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:speaker-frr-k8s
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app: metallb
  name: metallb-system:webhook-server
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:webhook-server
subjects:
- kind: ServiceAccount
  name: webhook-server
  namespace: metallb-system
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app: metallb
  name: metallb-webhook-service
  namespace: metallb-system
spec:
  ports:
  - name: webhook
    port: 443
    protocol: TCP
    targetPort: webhook-server
  selector:
    app: metallb
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app: metallb
    component: controller
  name: controller
  namespace: metallb-system
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app: metallb
      component: controller
  template:
    metadata:
      annotations:
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
      labels:
        app: metallb
        component: controller
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app: metallb
                  component: controller
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
      - args:
        - --port=9120
        - --log-level=info
        command:
        - /operator
        env:
        - name: METALLB_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: METALLB_POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: METALLB_POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: METALLB_DEPLOYMENT
          value: controller
        - name: METALLB_ML_SECRET_NAME
          value: memberlist
        - name: METALLB_SPEAKER_SERVICE_ACCOUNT
          value: node-speaker
        - name: METALLB_WEBHOOK_DEPLOYMENT
          value: webhook-server
        image: metallb-c:latest
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: 17472
          initialDelaySeconds: 10
          periodSeconds: 10
          timeoutSeconds: 1
        name: controller
        ports:
        - containerPort: 9120
          name: metricshttps
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: 17472
          periodSeconds: 2
          timeoutSeconds: 1
        resources:
          requests:
            cpu: 20m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      securityContext:
        fsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: controller
      terminationGracePeriodSeconds: 15
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app: metallb
    component: webhook-server
  name: webhook-server
  namespace: metallb-system
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app: metallb
      component: webhook-server
  template:
    metadata:
      annotations:
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
      labels:
        app: metallb
        component: webhook-server
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app: metallb
                  component: webhook-server
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
      - args:
        - --port=9120
        - --log-level=info
        - --webhook-mode=onlywebhook
        command:
        - /operator
        env:
        - name: METALLB_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: METALLB_WEBHOOK_DEPLOYMENT
          value: webhook-server
        image: metallb-c:latest
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: 17472
          initialDelaySeconds: 10
          periodSeconds: 10
          timeoutSeconds: 1
        name: webhook-server
        ports:
        - containerPort: 9120
          name: metricshttps
        - containerPort: 9443
          name: webhook-server
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: 17472
          periodSeconds: 2
          timeoutSeconds: 1
        resources:
          requests:
            cpu: 20m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-cluster-critical
      securityContext:
        fsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: webhook-server
      terminationGracePeriodSeconds: 15
