# The installation itself.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: metallbs.metallb.io
  annotations:
    # Raised with every change of the schema: the operator upgrades an older one, never a newer one.
    metallb.io/schema-version: "2"
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: MetalLB
    listKind: MetalLBList
    plural: metallbs
    singular: metallb
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: "The installation: how the programs of this system are run."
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
            description: How the programs are run. The object must be called metallb.
            type: object
            properties:
              image:
                description: Ignored; kept for manifests that have it.
                type: string
              nodeSelector:
                description: Nodes that run the speaker, by their labels.
                type: object
                additionalProperties:
                  type: string
              speakerTolerations:
                description: >-
                  Taints that the speaker tolerates, in addition to those of control plane nodes.
                type: array
                items:
                  description: A taint that is tolerated.
                  type: object
                  properties:
                    key:
                      description: "Key of the taint. Empty: any."
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                    effect:
                      description: "NoSchedule, PreferNoSchedule or NoExecute. Empty: all."
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      type: integer
                      format: int64
              controllerNodeSelector:
                description: Nodes that may run the controller, by their labels.
                type: object
                additionalProperties:
                  type: string
              controllerTolerations:
                description: Taints that the controller tolerates.
                type: array
                items:
                  description: A taint that is tolerated.
                  type: object
                  properties:
                    key:
                      description: "Key of the taint. Empty: any."
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                    effect:
                      description: "NoSchedule, PreferNoSchedule or NoExecute. Empty: all."
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      type: integer
                      format: int64
              logLevel:
                description: How much the programs log; info when absent.
                type: string
                enum: [all, debug, info, warn, error, none]
              dataPlane:
                description: Features that the speakers implement with nftables rules. An extension of this project.
                type: object
                properties:
                  enabled:
                    description: >-
                      Grants the speakers the capability NET_ADMIN. New connections bypass the endpoints on
                      dead nodes, VIPs reply to ping, and traffic to unused ports is rejected.
                    type: boolean
                  keepConnections:
                    description: >-
                      Open TCP connections survive when a VIP moves between running nodes. Requires enabled.
                    type: boolean
              loadBalancerClass:
                description: >-
                  Serve only Services of this class; when absent, only those without one.
                type: string
                pattern: "^([a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?/)?[a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?$"
              controllerConfig:
                description: Settings of the controller's pods.
                type: object
                properties:
                  affinity:
                    description: Affinity of the pods, in place of the default.
                    type: object
                    properties:
                      nodeAffinity:
                        description: Nodes to run on.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [preference, weight]
                              properties:
                                preference:
                                  description: Requirements on a node that must all hold.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchFields:
                                      description: Requirements on fields.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: object
                            required: [nodeSelectorTerms]
                            properties:
                              nodeSelectorTerms:
                                description: Terms of which one must hold.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  description: Requirements on a node that must all hold.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchFields:
                                      description: Requirements on fields.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                      podAffinity:
                        description: Pods to be near to.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        be equal.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        differ.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      description: Names of namespaces.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    topologyKey:
                                      description: >-
                                        Label of nodes that tells what counts as the same place.
                                      type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: Pods to be near to, or far from.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must be
                                    equal.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must
                                    differ.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  description: Names of namespaces.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                topologyKey:
                                  description: >-
                                    Label of nodes that tells what counts as the same place.
                                  type: string
                      podAntiAffinity:
                        description: Pods to be far from.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        be equal.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        differ.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      description: Names of namespaces.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    topologyKey:
                                      description: >-
                                        Label of nodes that tells what counts as the same place.
                                      type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: Pods to be near to, or far from.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must be
                                    equal.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must
                                    differ.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  description: Names of namespaces.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                topologyKey:
                                  description: >-
                                    Label of nodes that tells what counts as the same place.
                                  type: string
                  annotations:
                    description: Annotations of the pods.
                    type: object
                    additionalProperties:
                      type: string
                  priorityClassName:
                    description: Priority class of the pods.
                    type: string
                  resources:
                    description: Resources of the main container.
                    type: object
                    properties:
                      claims:
                        description: Resource claims it uses.
                        type: array
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          description: A claim.
                          type: object
                          required: [name]
                          properties:
                            name:
                              description: Name of the claim in the pod.
                              type: string
                            request:
                              description: Request of the claim.
                              type: string
                      limits:
                        description: The most it may use.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                      requests:
                        description: What it is sure to get.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
              speakerGratuitousARPInterval:
                description: >-
                  Approximate interval between periodic gratuitous ARP and NDP announcements; 0
                  announces a VIP only when it moves. Default: 180s.
                type: string
              speakerConfig:
                description: Settings of the speaker's pods.
                type: object
                properties:
                  bgpGracefulShutdownTime:
                    description: >-
                      How long routes are advertised with the GRACEFUL_SHUTDOWN community (RFC
                      8326) before a node withdraws them. Default: 5s.
                    type: string
                  bgpListenPort:
                    description: >-
                      TCP port for incoming BGP connections; 0 disables listening. Default: 0.
                    type: integer
                  ignoreExcludeLB:
                    description: >-
                      Announce even from nodes with the label
                      node.kubernetes.io/exclude-from-external-load-balancers. Default: false.
                    type: boolean
                  l2GracefulRestartTime:
                    description: >-
                      Maximum time that a node retains its layer 2 VIPs, by proxy ARP from a
                      peer, while its speaker restarts; 0 fails over immediately. Default: 120s.
                    type: string
                  l2UplinkTimeout:
                    description: >-
                      Time without a reply from the default gateway before layer 2 VIPs fail
                      over; 0 disables the uplink check. Default: 0.
                    type: string
                  heartbeatPort:
                    description: >-
                      UDP port for heartbeats, which must be the same on all nodes; 0 leaves
                      failure detection to gossip. Default: 7947.
                    type: integer
                  heartbeatTimeout:
                    description: >-
                      Time without a heartbeat before a speaker is declared dead.
                      Default: 600ms.
                    type: string
                  memberlistWAN:
                    description: >-
                      Use gossip timers suited to high-latency networks. Default: false.
                    type: boolean
                  excludeInterfaces:
                    description: >-
                      Interfaces that layer 2 leaves alone, as regular expressions on their names. Takes the place of the
                      default list, which names those of container runtimes and of the node itself.
                    type: array
                    items:
                      type: string
                  affinity:
                    description: Affinity of the pods, in place of the default.
                    type: object
                    properties:
                      nodeAffinity:
                        description: Nodes to run on.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [preference, weight]
                              properties:
                                preference:
                                  description: Requirements on a node that must all hold.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchFields:
                                      description: Requirements on fields.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: object
                            required: [nodeSelectorTerms]
                            properties:
                              nodeSelectorTerms:
                                description: Terms of which one must hold.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  description: Requirements on a node that must all hold.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchFields:
                                      description: Requirements on fields.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: One requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: The label or field.
                                            type: string
                                          operator:
                                            description: >-
                                              In, NotIn, Exists, DoesNotExist, Gt or Lt.
                                            type: string
                                          values:
                                            description: The values to compare with.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                      podAffinity:
                        description: Pods to be near to.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        be equal.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        differ.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      description: Names of namespaces.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    topologyKey:
                                      description: >-
                                        Label of nodes that tells what counts as the same place.
                                      type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: Pods to be near to, or far from.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must be
                                    equal.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must
                                    differ.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  description: Names of namespaces.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                topologyKey:
                                  description: >-
                                    Label of nodes that tells what counts as the same place.
                                  type: string
                      podAntiAffinity:
                        description: Pods to be far from.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler should rather do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: Pods to be near to, or far from.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        be equal.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Keys whose values are taken from the pod itself and must
                                        differ.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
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
                                                  The values of In and NotIn; must be empty for
                                                  the other operators.
                                                type: array
                                                x-kubernetes-list-type: atomic
                                                items:
                                                  type: string
                                        matchLabels:
                                          description: >-
                                            Labels that must be there with exactly these values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      description: Names of namespaces.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    topologyKey:
                                      description: >-
                                        Label of nodes that tells what counts as the same place.
                                      type: string
                                weight:
                                  description: How much a match counts, 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: What the scheduler must do.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: Pods to be near to, or far from.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must be
                                    equal.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Keys whose values are taken from the pod itself and must
                                    differ.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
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
                                              The values of In and NotIn; must be empty for the
                                              other operators.
                                            type: array
                                            x-kubernetes-list-type: atomic
                                            items:
                                              type: string
                                    matchLabels:
                                      description: >-
                                        Labels that must be there with exactly these values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  description: Names of namespaces.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                topologyKey:
                                  description: >-
                                    Label of nodes that tells what counts as the same place.
                                  type: string
                  annotations:
                    description: Annotations of the pods.
                    type: object
                    additionalProperties:
                      type: string
                  priorityClassName:
                    description: Priority class of the pods.
                    type: string
                  resources:
                    description: Resources of the main container.
                    type: object
                    properties:
                      claims:
                        description: Resource claims it uses.
                        type: array
                        x-kubernetes-list-type: map
                        x-kubernetes-list-map-keys: [name]
                        items:
                          description: A claim.
                          type: object
                          required: [name]
                          properties:
                            name:
                              description: Name of the claim in the pod.
                              type: string
                            request:
                              description: Request of the claim.
                              type: string
                      limits:
                        description: The most it may use.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                      requests:
                        description: What it is sure to get.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
              bgpBackend:
                description: >-
                  Whose limits and defaults the BGP speaker keeps: native, frr, frr-k8s or
                  frr-k8s-external.
                type: string
              frrk8sConfig:
                description: Settings for frr-k8s.
                type: object
                properties:
                  alwaysBlock:
                    description: CIDRs that are never accepted from a router.
                    type: array
                    items:
                      type: string
                  namespace:
                    description: Namespace of an frr-k8s that is installed already.
                    type: string
                  secretPassthrough:
                    description: >-
                      Hand references to password Secrets on to frr-k8s in place of the passwords.
                    type: boolean
          status:
            description: State of the installation.
            type: object
            properties:
              conditions:
                description: Available, Upgradeable, Progressing and Degraded.
                type: array
                items:
                  description: One observation of the state.
                  type: object
                  required: [lastTransitionTime, message, reason, status, type]
                  properties:
                    lastTransitionTime:
                      description: When the status last changed.
                      type: string
                      format: date-time
                    message:
                      description: Details for a person to read.
                      type: string
                      maxLength: 32768
                    observedGeneration:
                      description: The metadata.generation that this observation was made of.
                      type: integer
                      format: int64
                      minimum: 0
                    reason:
                      description: >-
                        A word for programs that tells why the condition has this status.
                      type: string
                      minLength: 1
                      maxLength: 1024
                      pattern: "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$"
                    status:
                      description: Whether the condition holds.
                      type: string
                      enum: ["True", "False", Unknown]
                    type:
                      description: What the condition is about.
                      type: string
                      maxLength: 316
                      pattern: "^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$"
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Available
      type: string
      jsonPath: ".status.conditions[?(@.type=='Available')].status"
    - name: Degraded
      type: string
      jsonPath: ".status.conditions[?(@.type=='Degraded')].status"
    - name: Progressing
      type: string
      jsonPath: ".status.conditions[?(@.type=='Progressing')].status"
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
