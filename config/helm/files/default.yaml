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
  annotations:
    metallb.io/schema-version: "1"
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
        description: Parameters of BFD sessions that watch BGP sessions.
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
            description: The parameters.
            properties:
              detectMultiplier:
                description: Packets that may be lost before the session is down.
                  3 when absent.
                format: int32
                maximum: 255
                minimum: 2
                type: integer
              echoInterval:
                description: Interval of echo packets, sent and received, in milliseconds.
                  50 when absent.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
              echoMode:
                description: Use echo packets. Not for sessions over several hops,
                  nor for IPv6.
                type: boolean
              minimumTtl:
                description: Least TTL of packets accepted from a router that is several
                  hops away.
                format: int32
                maximum: 254
                minimum: 1
                type: integer
              passiveMode:
                description: Wait for the router to start the session.
                type: boolean
              receiveInterval:
                description: Least interval between packets that we can receive, in
                  milliseconds. 300 when absent.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
              transmitInterval:
                description: Least interval between packets that we send, in milliseconds.
                  300 when absent.
                format: int32
                maximum: 60000
                minimum: 10
                type: integer
            type: object
          status:
            description: Nothing is reported here.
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
  annotations:
    metallb.io/schema-version: "1"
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
        description: Announces the addresses of pools to BGP peers.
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
            description: Which pools are announced, to which peers, from which nodes
              and with which attributes.
            properties:
              aggregationLength:
                default: 32
                description: Length of the IPv4 prefixes that are announced. Must
                  be 32 where serviceSelectors are used.
                format: int32
                minimum: 1
                type: integer
              aggregationLengthV6:
                default: 128
                description: Length of the IPv6 prefixes that are announced. Must
                  be 128 where serviceSelectors are used.
                format: int32
                type: integer
              communities:
                description: 'BGP communities of the routes: a:b, large:a:b:c, or
                  a name defined by a Community.'
                items:
                  type: string
                type: array
              ipAddressPoolSelectors:
                description: Pools to advertise by their labels, in addition to those
                  named in ipAddressPools.
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              ipAddressPools:
                description: Names of the pools to advertise. Without names and selectors
                  all pools are.
                items:
                  type: string
                type: array
              linkBandwidth:
                description: Attaches the link-bandwidth community to the routes of
                  Services with externalTrafficPolicy Local, so that routers share
                  traffic out by pods and not by nodes. ReadyPods counts the Service's
                  ready pods on the node, as 1 Mbit/s each. An extension of this implementation.
                enum:
                - ReadyPods
                type: string
              localPref:
                description: LOCAL_PREF of the routes. Only peers of the same autonomous
                  system see it.
                format: int32
                type: integer
              nodeSelectors:
                description: 'Nodes that may announce; one match is enough. Empty:
                  all nodes.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              peers:
                description: 'Names of the BGPPeers to announce to. Empty: all.'
                items:
                  type: string
                type: array
              serviceSelectors:
                description: 'Services this applies to, by their labels; one match
                  is enough. Empty: all.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
            type: object
          status:
            description: Nothing is reported here.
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
  annotations:
    metallb.io/schema-version: "2"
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
        description: A BGP router to peer with. Superseded by v1beta2.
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
            properties:
              bfdProfile:
                description: Name of the BFDProfile that watches the session.
                type: string
              ebgpMultiHop:
                description: The router is more than one hop away.
                type: boolean
              holdTime:
                description: Hold time of the session. A duration such as 90s or 1m30s.
                type: string
              keepaliveTime:
                description: Interval between keepalive messages. A duration such
                  as 90s or 1m30s.
                type: string
              myASN:
                description: Autonomous system number of our side.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              nodeSelectors:
                description: 'Nodes that run the session; one match is enough. Empty:
                  all nodes.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              password:
                description: Password for TCP MD5 signatures.
                type: string
              peerASN:
                description: Autonomous system number of the router.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              peerAddress:
                description: Address of the router.
                type: string
              peerPort:
                description: TCP port of the router.
                maximum: 16384
                minimum: 0
                type: integer
              routerID:
                description: BGP identifier of our side.
                type: string
              sourceAddress:
                description: Address to connect from.
                type: string
            required:
            - myASN
            - peerASN
            - peerAddress
            type: object
          status:
            description: What the nodes report. Written by the operator.
            properties:
              sessions:
                description: How many of the nodes' sessions with this peer are up,
                  such as "2/3". The BGPSessions tell which and why.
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
        description: A BGP router to peer with.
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
            properties:
              bfdProfile:
                description: Name of the BFDProfile that watches the session.
                type: string
              connectTime:
                description: How long to wait between attempts to connect, whole seconds
                  from 1s to 65535s. A duration such as 90s or 1m30s.
                type: string
              disableMP:
                default: false
                description: Without effect; kept for manifests that have it.
                type: boolean
              dualStackAddressFamily:
                default: false
                description: Announce both IPv4 and IPv6 over this session, whatever
                  family its addresses have.
                type: boolean
              dynamicASN:
                description: 'Accept the number that the router tells: internal, our
                  own; external, any other.'
                enum:
                - internal
                - external
                type: string
              ebgpMultiHop:
                description: The router is more than one hop away.
                type: boolean
              enableGracefulRestart:
                description: Announce graceful restart (RFC 4724). Cannot be changed
                  once set.
                type: boolean
              holdTime:
                description: Hold time of the session, 0s or at least 3s. A duration
                  such as 90s or 1m30s.
                type: string
              interface:
                description: Interface to find the router on, for a session without
                  configured addresses.
                type: string
              keepaliveTime:
                description: Interval between keepalive messages, at most the hold
                  time. A duration such as 90s or 1m30s.
                type: string
              localASN:
                description: Autonomous system number to show to this router in place
                  of myASN.
                format: int64
                maximum: 4294967295
                minimum: 1
                type: integer
              myASN:
                description: Autonomous system number of our side.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              nodeSelectors:
                description: 'Nodes that run the session; one match is enough. Empty:
                  all nodes.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              password:
                description: Password for TCP MD5 signatures. Rather use passwordSecret.
                type: string
              passwordSecret:
                description: Secret of type kubernetes.io/basic-auth in the namespace
                  of this system whose key password is the password for TCP MD5 signatures.
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                  namespace:
                    description: Namespace of the Secret.
                    type: string
                type: object
              peerASN:
                description: Autonomous system number of the router. Either this or
                  dynamicASN is needed.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              peerAddress:
                description: Address of the router. Either this or interface is needed.
                type: string
              peerPort:
                default: 179
                description: TCP port of the router.
                maximum: 16384
                minimum: 1
                type: integer
              routerID:
                description: BGP identifier of our side, written as an IPv4 address.
                type: string
              sourceAddress:
                description: Address to connect from.
                type: string
              vrf:
                description: Linux VRF to run the session in.
                type: string
            required:
            - myASN
            type: object
          status:
            description: What the nodes report. Written by the operator.
            properties:
              sessions:
                description: How many of the nodes' sessions with this peer are up,
                  such as "2/3". The BGPSessions tell which and why.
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
  annotations:
    metallb.io/schema-version: "1"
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
    - jsonPath: .status.since
      name: Since
      type: date
    - jsonPath: .status.lastError
      name: Last Error
      type: string
    name: v1beta1
    schema:
      openAPIV3Schema:
        description: The BGP session of one node with one BGPPeer. Written by the
          speakers; there is none while frr-k8s has the sessions.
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
            properties:
              address:
                description: The router's address. Where it is still to be found,
                  the interface that it is looked for on.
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
                description: Why the session is not up. Of one that is up, why it
                  was last down.
                type: string
              node:
                description: Name of the node.
                type: string
              peer:
                description: Name of the BGPPeer.
                type: string
              since:
                description: Since when it has been in this state.
                format: date-time
                type: string
              state:
                description: Established; Connecting until the first attempt has ended;
                  Down; Unknown when the node has not been heard of, so that its speaker
                  cannot say.
                enum:
                - Established
                - Connecting
                - Down
                - Unknown
                type: string
              vrf:
                description: The VRF that the session runs in, where it is not the
                  default one.
                type: string
            type: object
        type: object
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    metallb.io/schema-version: "1"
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
        description: Names for BGP communities, for use in BGPAdvertisements.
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
            description: The names.
            properties:
              communities:
                description: Names and what they stand for. A name may be defined
                  once.
                items:
                  description: One name.
                  properties:
                    name:
                      description: The name.
                      type: string
                    value:
                      description: 'What it stands for: a:b or large:a:b:c.'
                      type: string
                  type: object
                type: array
            type: object
          status:
            description: Nothing is reported here.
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
  annotations:
    metallb.io/schema-version: "2"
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
        description: Tells whether a program of this system could use the configuration.
          Written by that program.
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
            description: The verdict.
            properties:
              conditions:
                description: The verdict as conditions.
                items:
                  description: One observation of the state.
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: Details for a person to read.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this observation was
                        made of.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A word for programs that tells why the condition
                        has this status.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: Whether the condition holds.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What the condition is about.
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
                description: The reasons, where the configuration is not valid.
                type: string
              health:
                description: A speaker's view of its own node and of its peers. An
                  unreachable node cannot update its report; kubectl metallb status
                  combines the reports of all speakers.
                properties:
                  election:
                    description: Sticky, or Hash while MetalLB speakers are present.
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
                            KubeProxyNotReady, KubeProxyDown or DataPath.
                          type: string
                      type: object
                    type: array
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
                                  KubeProxyNotReady, KubeProxyDown or DataPath.
                                type: string
                            type: object
                          type: array
                        gossipPortBlocked:
                          description: Gossip from the node does not arrive.
                          type: boolean
                        heartbeatPortBlocked:
                          description: UDP heartbeats from the node do not arrive.
                          type: boolean
                        node:
                          description: The name of the node.
                          type: string
                        reason:
                          description: Why the node entered the state.
                          type: string
                        since:
                          description: When the state or the set of faults last changed.
                          format: date-time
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
                  since:
                    description: When the state or the set of faults last changed.
                    format: date-time
                    type: string
                  state:
                    description: Starting, Up or Degraded.
                    type: string
                type: object
              result:
                description: The verdict in one word.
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
  annotations:
    metallb.io/schema-version: "1"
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
        description: A set of addresses that may be given to Services of type LoadBalancer.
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
            description: What addresses the pool has and who may get them.
            properties:
              addresses:
                description: The addresses, each entry a CIDR (192.0.2.0/24) or a
                  range (192.0.2.10-192.0.2.20), IPv4 or IPv6.
                items:
                  type: string
                type: array
              autoAssign:
                default: true
                description: Whether addresses are given out without being asked for.
                  When false, a Service must name the pool or an address.
                type: boolean
              avoidAddresses:
                description: Addresses, CIDRs or ranges of the pool that are never
                  given out, neither automatically nor on request. An extension of
                  this implementation.
                items:
                  type: string
                type: array
              avoidBuggyIPs:
                default: false
                description: Never give out IPv4 addresses that end in .0 or .255,
                  which some equipment mistakes for network addresses.
                type: boolean
              serviceAllocation:
                description: Restricts the pool to some Services. Absent, or with
                  only a priority, any Service may use it.
                properties:
                  namespaceSelectors:
                    description: Namespaces whose Services may use the pool, by their
                      labels, in addition to those named.
                    items:
                      description: A Kubernetes label selector. All its requirements
                        must hold; an empty one selects everything.
                      properties:
                        matchExpressions:
                          description: Requirements that must all hold.
                          items:
                            description: One requirement on the value of a label.
                            properties:
                              key:
                                description: The label the requirement is about.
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
                          description: Labels that must be there with exactly these
                            values.
                          type: object
                      type: object
                    type: array
                  namespaces:
                    description: Names of namespaces whose Services may use the pool.
                    items:
                      type: string
                    type: array
                  priority:
                    description: 'Order among the pools that suit a Service: lower
                      numbers first, 0 last.'
                    type: integer
                  serviceSelectors:
                    description: Services that may use the pool, by their labels;
                      one match is enough. Where namespaces are restricted too, both
                      must match.
                    items:
                      description: A Kubernetes label selector. All its requirements
                        must hold; an empty one selects everything.
                      properties:
                        matchExpressions:
                          description: Requirements that must all hold.
                          items:
                            description: One requirement on the value of a label.
                            properties:
                              key:
                                description: The label the requirement is about.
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
                          description: Labels that must be there with exactly these
                            values.
                          type: object
                      type: object
                    type: array
                type: object
            required:
            - addresses
            type: object
          status:
            description: How much of the pool is in use.
            properties:
              assignedIPv4:
                description: IPv4 addresses in use.
                format: int64
                type: integer
              assignedIPv6:
                description: IPv6 addresses in use.
                format: int64
                type: integer
              availableIPv4:
                description: IPv4 addresses left.
                format: int64
                type: integer
              availableIPv6:
                description: IPv6 addresses left, the largest 64-bit number at most.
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
  annotations:
    metallb.io/schema-version: "1"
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
        description: Announces the addresses of pools in the local network by ARP
          and NDP.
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
            description: Which pools are announced, for which Services, from which
              nodes and interfaces.
            properties:
              conflictPolicy:
                description: What to do when another machine already uses an address
                  that is to be announced for the first time. Warn (the default) announces
                  it all the same and reports the conflict; Yield leaves it to the
                  other machine. An extension of this implementation.
                enum:
                - Warn
                - Yield
                type: string
              interfaces:
                description: 'Names of the interfaces to announce on. Empty: all.'
                items:
                  type: string
                type: array
              ipAddressPoolSelectors:
                description: Pools to advertise by their labels, in addition to those
                  named in ipAddressPools.
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              ipAddressPools:
                description: Names of the pools to advertise. Without names and selectors
                  all pools are.
                items:
                  type: string
                type: array
              nodeSelectors:
                description: 'Nodes that may announce; one match is enough. Empty:
                  all nodes.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              preferredNodeSelectors:
                description: Nodes that should rather announce than others. The weights
                  of all terms that match a node add up; the node with the highest
                  sum announces.
                items:
                  description: A preference for some nodes.
                  properties:
                    preference:
                      description: Selects nodes by their labels; an empty selector
                        selects all.
                      properties:
                        matchExpressions:
                          description: Requirements that must all hold.
                          items:
                            description: One requirement on the value of a label.
                            properties:
                              key:
                                description: The label the requirement is about.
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
                          description: Labels that must be there with exactly these
                            values.
                          type: object
                      type: object
                    weight:
                      description: How much matching adds, 1 to 100.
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
                description: 'Services this applies to, by their labels; one match
                  is enough. Empty: all. Cannot serve Services that share an address.'
                items:
                  description: A Kubernetes label selector. All its requirements must
                    hold; an empty one selects everything.
                  properties:
                    matchExpressions:
                      description: Requirements that must all hold.
                      items:
                        description: One requirement on the value of a label.
                        properties:
                          key:
                            description: The label the requirement is about.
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
                      description: Labels that must be there with exactly these values.
                      type: object
                  type: object
                type: array
              spreadConnections:
                description: Spreads the connections to each address over all nodes
                  with ready pods of the Service, for Services with externalTrafficPolicy
                  Local. Needs spec.dataPlane.keepConnections of the MetalLB resource.
                  An extension of this implementation.
                type: boolean
            type: object
          status:
            description: Nothing is reported here.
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
  annotations:
    metallb.io/schema-version: "2"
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
        description: 'The installation: how the programs of this system are run.'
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
            description: How the programs are run. The object must be called metallb.
            properties:
              bgpBackend:
                description: 'Whose limits and defaults the BGP speaker keeps: native,
                  frr, frr-k8s or frr-k8s-external.'
                type: string
              controllerConfig:
                description: Settings of the controller's pods.
                properties:
                  affinity:
                    description: Affinity of the pods, in place of the default.
                    properties:
                      nodeAffinity:
                        description: Nodes to run on.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                preference:
                                  description: Requirements on a node that must all
                                    hold.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: One requirement.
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
                                        description: One requirement.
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
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            properties:
                              nodeSelectorTerms:
                                description: Terms of which one must hold.
                                items:
                                  description: Requirements on a node that must all
                                    hold.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: One requirement.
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
                                        description: One requirement.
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
                        description: Pods to be near to.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must be equal.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must differ.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: Label of nodes that tells what
                                        counts as the same place.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            items:
                              description: Pods to be near to, or far from.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must be equal.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must differ.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: Label of nodes that tells what counts
                                    as the same place.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: Pods to be far from.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must be equal.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must differ.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: Label of nodes that tells what
                                        counts as the same place.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            items:
                              description: Pods to be near to, or far from.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must be equal.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must differ.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: Label of nodes that tells what counts
                                    as the same place.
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
                        description: Resource claims it uses.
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
                        description: The most it may use.
                        type: object
                      requests:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: What it is sure to get.
                        type: object
                    type: object
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
                type: object
              controllerNodeSelector:
                additionalProperties:
                  type: string
                description: Nodes that may run the controller, by their labels.
                type: object
              controllerTolerations:
                description: Taints that the controller tolerates.
                items:
                  description: A taint that is tolerated.
                  properties:
                    effect:
                      description: 'NoSchedule, PreferNoSchedule or NoExecute. Empty:
                        all.'
                      type: string
                    key:
                      description: 'Key of the taint. Empty: any.'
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
                  An extension of this project.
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
                    description: Namespace of an frr-k8s that is installed already.
                    type: string
                  secretPassthrough:
                    description: Hand references to password Secrets on to frr-k8s
                      in place of the passwords.
                    type: boolean
                type: object
              image:
                description: Ignored; kept for manifests that have it.
                type: string
              loadBalancerClass:
                description: Serve only Services of this class; when absent, only
                  those without one.
                pattern: ^([a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?/)?[a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?$
                type: string
              logLevel:
                description: How much the programs log; info when absent.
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
                description: Nodes that run the speaker, by their labels.
                type: object
              speakerConfig:
                description: Settings of the speaker's pods.
                properties:
                  affinity:
                    description: Affinity of the pods, in place of the default.
                    properties:
                      nodeAffinity:
                        description: Nodes to run on.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                preference:
                                  description: Requirements on a node that must all
                                    hold.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: One requirement.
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
                                        description: One requirement.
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
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            properties:
                              nodeSelectorTerms:
                                description: Terms of which one must hold.
                                items:
                                  description: Requirements on a node that must all
                                    hold.
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      items:
                                        description: One requirement.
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
                                        description: One requirement.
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
                        description: Pods to be near to.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must be equal.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must differ.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: Label of nodes that tells what
                                        counts as the same place.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            items:
                              description: Pods to be near to, or far from.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must be equal.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must differ.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: Label of nodes that tells what counts
                                    as the same place.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: Pods to be far from.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            items:
                              description: A weighted term.
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must be equal.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: Keys whose values are taken from
                                        the pod itself and must differ.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      properties:
                                        matchExpressions:
                                          description: Requirements that must all
                                            hold.
                                          items:
                                            description: One requirement on the value
                                              of a label.
                                            properties:
                                              key:
                                                description: The label the requirement
                                                  is about.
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
                                          description: Labels that must be there with
                                            exactly these values.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: Names of namespaces.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: Label of nodes that tells what
                                        counts as the same place.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            items:
                              description: Pods to be near to, or far from.
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must be equal.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: Keys whose values are taken from the
                                    pod itself and must differ.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  properties:
                                    matchExpressions:
                                      description: Requirements that must all hold.
                                      items:
                                        description: One requirement on the value
                                          of a label.
                                        properties:
                                          key:
                                            description: The label the requirement
                                              is about.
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
                                      description: Labels that must be there with
                                        exactly these values.
                                      type: object
                                  type: object
                                namespaces:
                                  description: Names of namespaces.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: Label of nodes that tells what counts
                                    as the same place.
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
                    description: Interfaces that layer 2 leaves alone, as regular
                      expressions on their names. Takes the place of the default list,
                      which names those of container runtimes and of the node itself.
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
                  l2UplinkTimeout:
                    description: 'Time without a reply from the default gateway before
                      layer 2 VIPs fail over; 0 disables the uplink check. Default:
                      0.'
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
                        description: Resource claims it uses.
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
                        description: The most it may use.
                        type: object
                      requests:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          x-kubernetes-int-or-string: true
                        description: What it is sure to get.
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
                description: Taints that the speaker tolerates, in addition to those
                  of control plane nodes.
                items:
                  description: A taint that is tolerated.
                  properties:
                    effect:
                      description: 'NoSchedule, PreferNoSchedule or NoExecute. Empty:
                        all.'
                      type: string
                    key:
                      description: 'Key of the taint. Empty: any.'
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
                description: Available, Upgradeable, Progressing and Degraded.
                items:
                  description: One observation of the state.
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      format: date-time
                      type: string
                    message:
                      description: Details for a person to read.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: The metadata.generation that this observation was
                        made of.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: A word for programs that tells why the condition
                        has this status.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: Whether the condition holds.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: What the condition is about.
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
  annotations:
    metallb.io/schema-version: "1"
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
        description: Tells to which peers a node announces a Service. Written by the
          speakers.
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
            description: There is nothing to set.
            type: object
          status:
            description: Which node announces the Service to which peers.
            properties:
              node:
                description: Name of the node that announces. Does not change.
                type: string
              peers:
                description: Names of the BGPPeers that get routes to the Service.
                items:
                  type: string
                type: array
              serviceName:
                description: Name of the Service. Does not change.
                type: string
              serviceNamespace:
                description: Namespace of the Service. Does not change.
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
  annotations:
    metallb.io/schema-version: "1"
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
        description: Tells which node announces a Service by ARP and NDP. Written
          by the speakers.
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
            description: There is nothing to set.
            type: object
          status:
            description: Who announces.
            properties:
              interfaces:
                description: 'Interfaces the addresses are announced on. Empty: all.'
                items:
                  description: An interface.
                  properties:
                    name:
                      description: Its name.
                      type: string
                  type: object
                type: array
              node:
                description: Name of the node that announces. Does not change.
                type: string
              serviceName:
                description: Name of the Service. Does not change.
                type: string
              serviceNamespace:
                description: Namespace of the Service. Does not change.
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
  - metallb-allocation-history
  - metallb-excludel2
  - metallb-settings
  - metallb-speaker-history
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
      terminationGracePeriodSeconds: 5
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
      terminationGracePeriodSeconds: 5
