apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: >-
          ConfigurationState reports whether the operator or a speaker has applied the
          configuration.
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
            description: The state that the component reports.
            type: object
            properties:
              result:
                description: The result of validating the configuration.
                type: string
                enum: [Valid, Invalid, Unknown]
              errorSummary:
                description: The validation errors, if the configuration is invalid.
                type: string
              errors:
                description: Experimental. The errors of errorSummary, except for unavailableFeatures, with their objects.
                type: array
                items:
                  description: One error.
                  type: object
                  properties:
                    kind:
                      description: The kind of the invalid object, if the error concerns one.
                      type: string
                    name:
                      description: The name of that object.
                      type: string
                    message:
                      description: The error in readable form.
                      type: string
                    previousVersionInUse:
                      description: Whether the component still uses the object's previous version, which it forgets when it restarts.
                      type: boolean
              unavailableFeatures:
                description: Experimental. The enabled data plane features that do not work on a speaker's node.
                type: array
                items:
                  description: One feature and one cause.
                  type: object
                  properties:
                    feature:
                      description: DataPlane, KeepConnections, SpreadConnections, ReturnGateway or DefaultBypass, which is not a fault.
                      type: string
                    pool:
                      description: The IPAddressPool, if the cause concerns only one.
                      type: string
                    ipFamily:
                      description: IPv4 or IPv6, if the cause concerns only one IP family.
                      type: string
                    message:
                      description: The cause in readable form.
                      type: string
              health:
                description: >-
                  Experimental. A speaker's view of its own node and of its peers. An unreachable node cannot
                  update its report; kubectl metallb status combines the reports of all speakers.
                  Later versions may add states, types, results and reasons.
                type: object
                properties:
                  node:
                    description: The node of the reporting speaker.
                    type: string
                  state:
                    description: Starting, Up or Degraded.
                    type: string
                  lastTransitionTime:
                    description: When the state or the set of faults last changed.
                    type: string
                    format: date-time
                  faults:
                    description: Conditions that keep the node from delivering traffic.
                    type: array
                    items:
                      description: One fault.
                      type: object
                      properties:
                        type:
                          description: >-
                            NodeIPLost, Isolated, LinkDown, APIUnreachable, NotVerified,
                            DataPathFailed, PodNetworkUnreachable or Unknown.
                          type: string
                        reason:
                          description: NoLinkLocalAddress for a link that is down only for IPv6 VIPs.
                          type: string
                        message:
                          description: The cause in readable form.
                          type: string
                  checks:
                    description: The peers' checks of this node against the canary.
                    type: object
                    properties:
                      result:
                        description: Passing, Failing, Unknown (a check gives no result) or Disabled.
                        type: string
                      message:
                        description: >-
                          The name, port and reason of each check that is not passing. With the
                          result Passing, the checks that do not apply to this cluster.
                        type: string
                  peers:
                    description: The nodes that this speaker watches.
                    type: array
                    items:
                      description: One node as this speaker sees it.
                      type: object
                      properties:
                        node:
                          description: The name of the node.
                          type: string
                        address:
                          description: The node IP.
                          type: string
                        state:
                          description: >-
                            Unknown, Starting, Up, Degraded, Suspect, Restarting, Stopped, Down or
                            GossipOnly.
                          type: string
                        message:
                          description: Why the node entered the state, in readable form.
                          type: string
                        lastTransitionTime:
                          description: When the state or the set of faults last changed.
                          type: string
                          format: date-time
                        faults:
                          description: Conditions that keep the node from delivering traffic.
                          type: array
                          items:
                            description: One fault.
                            type: object
                            properties:
                              type:
                                description: >-
                                  NodeIPLost, Isolated, LinkDown, APIUnreachable, NotVerified,
                                  DataPathFailed, PodNetworkUnreachable or Unknown.
                                type: string
                              reason:
                                description: NoLinkLocalAddress for a link that is down only for IPv6 VIPs.
                                type: string
                              message:
                                description: The cause in readable form.
                                type: string
                        heartbeatPortBlocked:
                          description: UDP heartbeats from the node do not arrive.
                          type: boolean
                        gossipPortBlocked:
                          description: Gossip from the node does not arrive.
                          type: boolean
                        longestPauseMilliseconds:
                          description: >-
                            The longest pause in which the node lost its VIPs and their
                            connections. It is removed 24 hours after the last pause.
                          type: integer
                          format: int64
                  subnets:
                    description: The subnets of the node's layer 2 interfaces.
                    type: array
                    items:
                      type: string
                  defaultGateways:
                    description: The node's default gateways, except link-local ones.
                    type: array
                    items:
                      type: string
                  announcedVIPs:
                    description: Provisional or declined IPs that the node has found usable, for the operator to confirm.
                    type: array
                    items:
                      type: string
                  declinedVIPs:
                    description: IPs that another host or a program on a node uses, for the operator to avoid or replace.
                    type: array
                    items:
                      type: string
                  keptIPs:
                    description: IPs of the pools that another program keeps on the node, which automatic allocation skips.
                    type: array
                    items:
                      type: string
                  rpFilter:
                    description: Interfaces on which reverse path filtering drops VIP traffic.
                    type: array
                    items:
                      description: One interface.
                      type: object
                      properties:
                        interface:
                          description: The name of the interface.
                          type: string
                        pool:
                          description: An affected IPAddressPool.
                          type: string
                        value:
                          description: The effective rp_filter value.
                          type: integer
                        reason:
                          description: >-
                            AsymmetricRoute (the route to the clients uses another interface),
                            NoAddress (the interface has no IPv4 address) or NoRoute (the node has
                            no route to the clients).
                          type: string
                        drops:
                          description: AllClients or RoutedClients.
                          type: string
                  addressesInPools:
                    description: >-
                      IPs of layer 2 pools that are configured on the node, so that its kernel
                      replies to ARP or NDP for them. At most 64 are listed, and only one of
                      the interface kube-ipvs0.
                    type: array
                    items:
                      description: One IP on one interface.
                      type: object
                      properties:
                        address:
                          description: The IP.
                          type: string
                        prefixLength:
                          description: The prefix length with which the IP is configured.
                          type: integer
                        interface:
                          description: The name of the interface.
                          type: string
                  linkDownRoutes:
                    description: >-
                      Destinations that the kernel routes through an interface without carrier,
                      although another interface leads to them.
                    type: array
                    items:
                      description: One destination on one interface.
                      type: object
                      properties:
                        destination:
                          description: A subnet, or 0.0.0.0/0 or ::/0 for the default route.
                          type: string
                        interface:
                          description: The interface without carrier.
                          type: string
                        alternative:
                          description: An interface with carrier that leads to the destination.
                          type: string
                  imbalance:
                    description: Present while the node owns far more layer 2 VIPs than its share.
                    type: object
                    properties:
                      vips:
                        description: The number of VIPs that the node owns.
                        type: integer
                      fairShare:
                        description: The number that it would own if they were evenly distributed, rounded.
                        type: integer
                  vipFaults:
                    description: >-
                      The current faults of the layer 2 VIPs for which this node is elected. At
                      most 100 are listed.
                    type: array
                    items:
                      description: One fault of one VIP.
                      type: object
                      properties:
                        ip:
                          description: The VIP.
                          type: string
                        reason:
                          description: >-
                            NoInterface (the node has none of the selected interfaces),
                            InterfaceDown (the interface cannot carry the VIP), AddressConflict
                            (another host uses the VIP too) or AddressInUse (the node yields the
                            VIP to another host).
                          type: string
                        message:
                          description: The cause in readable form.
                          type: string
                        interface:
                          description: The interface, if the fault concerns one.
                          type: string
                        macAddress:
                          description: The MAC address of the other host, if there is one.
                          type: string
                  vipFaultsOmitted:
                    description: The number of faults that vipFaults does not list.
                    type: integer
              conditions:
                description: The conditions of the component.
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [type]
                items:
                  description: A standard Kubernetes condition.
                  type: object
                  required: [lastTransitionTime, message, reason, status, type]
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      type: string
                      format: date-time
                    message:
                      description: A human-readable explanation.
                      type: string
                      maxLength: 32768
                    observedGeneration:
                      description: The metadata.generation that the condition is based on.
                      type: integer
                      format: int64
                      minimum: 0
                    reason:
                      description: A machine-readable reason for the status, in CamelCase.
                      type: string
                      minLength: 1
                      maxLength: 1024
                      pattern: "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$"
                    status:
                      description: The status of the condition.
                      type: string
                      enum: ["True", "False", Unknown]
                    type:
                      description: The type of the condition, in CamelCase.
                      type: string
                      maxLength: 316
                      pattern: "^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$"
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Result
      type: string
      jsonPath: .status.result
    - name: ErrorSummary
      type: string
      jsonPath: .status.errorSummary
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
