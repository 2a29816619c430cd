apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: metallbs.metallb.io
  annotations:
    helm.sh/resource-policy: keep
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
        description: MetalLB configures the operator and the speakers.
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
          spec:
            description: The desired state of the installation. The object must be named metallb.
            type: object
            properties:
              image:
                description: Deprecated and ignored.
                type: string
              nodeSelector:
                description: Node selector of the speaker pods.
                type: object
                additionalProperties:
                  type: string
              speakerTolerations:
                description: >-
                  Tolerations of the speaker pods, in addition to those for control plane nodes.
                type: array
                items:
                  description: A toleration.
                  type: object
                  properties:
                    key:
                      description: The taint key. An empty key matches all taints.
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                    effect:
                      description: >-
                        NoSchedule, PreferNoSchedule or NoExecute. An empty value matches all
                        effects.
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      type: integer
                      format: int64
              controllerNodeSelector:
                description: Node selector of the controller pods.
                type: object
                additionalProperties:
                  type: string
              controllerTolerations:
                description: >-
                  Tolerations of the controller pods, in addition to those for control plane nodes.
                type: array
                items:
                  description: A toleration.
                  type: object
                  properties:
                    key:
                      description: The taint key. An empty key matches all taints.
                      type: string
                    operator:
                      description: Equal (the default) or Exists.
                      type: string
                    value:
                      description: Value of the taint, for Equal.
                      type: string
                    effect:
                      description: >-
                        NoSchedule, PreferNoSchedule or NoExecute. An empty value matches all
                        effects.
                      type: string
                    tolerationSeconds:
                      description: How long a NoExecute taint is tolerated.
                      type: integer
                      format: int64
              logLevel:
                description: Log level of all components. Defaults to info.
                type: string
                enum: [all, debug, info, warn, error, none]
              nodeChecks:
                description: >-
                  Checks that each node can deliver traffic, against an unprivileged echo server (the canary)
                  next to each speaker. This field is a metallb-c extension.
                type: object
                properties:
                  enabled:
                    description: >-
                      Installs the canary. The nodes must reach each other's NodePort and TCP port 7949 of the
                      canary pods, because a node that fails a check loses its traffic.
                    type: boolean
                  nodePort:
                    description: The canary's NodePort. By default, Kubernetes assigns one.
                    type: integer
                    minimum: 1
                    maximum: 65535
                  timeout:
                    description: >-
                      How long a node check must fail before the node loses its traffic. Default: 3s.
                    type: string
              dataPlane:
                description: >-
                  Features that the speakers implement with nftables rules. This field is a
                  metallb-c extension.
                type: object
                properties:
                  enabled:
                    description: >-
                      If unset, new connections bypass the endpoints on dead nodes, where the node supports that.
                      If true, VIPs also reply to ping, traffic to unused ports is rejected, and a node without
                      support is reported as a fault. If false, the speakers install no rules, and only then do they
                      run without the capability NET_ADMIN.
                    type: boolean
                  keepConnections:
                    description: >-
                      If unset, open TCP connections survive a pause of their node and a rollout, where
                      the nodes support that. If true, they survive every move between running nodes, and an unset
                      enabled counts as true. The field has no effect if enabled is false. If false, every move resets them.
                    type: boolean
              loadBalancerClass:
                description: >-
                  Handles only Services of this class. If empty, handles only Services without a
                  class.
                type: string
                pattern: "^([a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?/)?[a-z0-9A-Z]([A-Za-z0-9_.-]*[a-z0-9A-Z])?$"
              controllerConfig:
                description: Settings of the controller's pods.
                type: object
                properties:
                  affinity:
                    description: Affinity of the pods. Replaces the default.
                    type: object
                    properties:
                      nodeAffinity:
                        description: Node affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [preference, weight]
                              properties:
                                preference:
                                  description: A node selector term. The requirements are ANDed.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A node selector requirement.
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
                                        description: A node selector requirement.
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
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: object
                            required: [nodeSelectorTerms]
                            properties:
                              nodeSelectorTerms:
                                description: Node selector terms, which are ORed.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  description: A node selector term. The requirements are ANDed.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A node selector requirement.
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
                                        description: A node selector requirement.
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
                        description: Pod affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Label keys whose values must equal those of the incoming
                                        pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Label keys whose values must differ from those of the
                                        incoming pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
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
                                      description: The node label that defines the topology domain.
                                      type: string
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A pod affinity term.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Label keys whose values must equal those of the incoming pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Label keys whose values must differ from those of the incoming
                                    pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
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
                                  description: The node label that defines the topology domain.
                                  type: string
                      podAntiAffinity:
                        description: Pod anti-affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Label keys whose values must equal those of the incoming
                                        pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Label keys whose values must differ from those of the
                                        incoming pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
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
                                      description: The node label that defines the topology domain.
                                      type: string
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A pod affinity term.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Label keys whose values must equal those of the incoming pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Label keys whose values must differ from those of the incoming
                                    pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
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
                                  description: The node label that defines the topology domain.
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
                        description: Resource claims that the container uses.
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
                        description: Resource limits.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                      requests:
                        description: Resource requests.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                  runtimeClassName:
                    description: Runtime class of the pods.
                    type: string
              markPodsNotReady:
                description: >-
                  Report dead nodes to the operator, which marks their pods as not ready. Default: false.
                type: boolean
              speakerGratuitousARPInterval:
                description: >-
                  Longest interval between periodic gratuitous ARP and NDP announcements; 0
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
                      peer, while its speaker restarts; a crashed speaker must also be running
                      again within 5 s; 0 fails over immediately. Default: 120s.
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
                  wanConfig:
                    description: >-
                      Use gossip timers suited to high-latency networks. Default: false.
                    type: boolean
                  excludeInterfaces:
                    description: >-
                      Regular expressions for the names of interfaces to exclude from layer 2
                      announcements. Replaces the default list of container runtime and node-local
                      interfaces.
                    type: array
                    items:
                      type: string
                  affinity:
                    description: Affinity of the pods. Replaces the default.
                    type: object
                    properties:
                      nodeAffinity:
                        description: Node affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [preference, weight]
                              properties:
                                preference:
                                  description: A node selector term. The requirements are ANDed.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A node selector requirement.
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
                                        description: A node selector requirement.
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
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: object
                            required: [nodeSelectorTerms]
                            properties:
                              nodeSelectorTerms:
                                description: Node selector terms, which are ORed.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  description: A node selector term. The requirements are ANDed.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Requirements on labels.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A node selector requirement.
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
                                        description: A node selector requirement.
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
                        description: Pod affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Label keys whose values must equal those of the incoming
                                        pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Label keys whose values must differ from those of the
                                        incoming pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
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
                                      description: The node label that defines the topology domain.
                                      type: string
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A pod affinity term.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Label keys whose values must equal those of the incoming pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Label keys whose values must differ from those of the incoming
                                    pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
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
                                  description: The node label that defines the topology domain.
                                  type: string
                      podAntiAffinity:
                        description: Pod anti-affinity rules.
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that the scheduler prefers to satisfy.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A weighted term.
                              type: object
                              required: [podAffinityTerm, weight]
                              properties:
                                podAffinityTerm:
                                  description: A pod affinity term.
                                  type: object
                                  required: [topologyKey]
                                  properties:
                                    labelSelector:
                                      description: Selects the pods by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
                                          type: object
                                          additionalProperties:
                                            type: string
                                    matchLabelKeys:
                                      description: >-
                                        Label keys whose values must equal those of the incoming
                                        pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    mismatchLabelKeys:
                                      description: >-
                                        Label keys whose values must differ from those of the
                                        incoming pod.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        type: string
                                    namespaceSelector:
                                      description: Selects namespaces by their labels.
                                      type: object
                                      properties:
                                        matchExpressions:
                                          description: >-
                                            Label selector requirements, which are ANDed.
                                          type: array
                                          x-kubernetes-list-type: atomic
                                          items:
                                            description: A label selector requirement.
                                            type: object
                                            required: [key, operator]
                                            properties:
                                              key:
                                                description: >-
                                                  The label key that the requirement applies to.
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
                                            Labels that an object must have, with exactly these
                                            values.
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
                                      description: The node label that defines the topology domain.
                                      type: string
                                weight:
                                  description: Weight of the term, from 1 to 100.
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: Rules that must be satisfied to schedule the pod.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: A pod affinity term.
                              type: object
                              required: [topologyKey]
                              properties:
                                labelSelector:
                                  description: Selects the pods by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
                                      type: object
                                      additionalProperties:
                                        type: string
                                matchLabelKeys:
                                  description: >-
                                    Label keys whose values must equal those of the incoming pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                mismatchLabelKeys:
                                  description: >-
                                    Label keys whose values must differ from those of the incoming
                                    pod.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                                namespaceSelector:
                                  description: Selects namespaces by their labels.
                                  type: object
                                  properties:
                                    matchExpressions:
                                      description: Label selector requirements, which are ANDed.
                                      type: array
                                      x-kubernetes-list-type: atomic
                                      items:
                                        description: A label selector requirement.
                                        type: object
                                        required: [key, operator]
                                        properties:
                                          key:
                                            description: >-
                                              The label key that the requirement applies to.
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
                                        Labels that an object must have, with exactly these
                                        values.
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
                                  description: The node label that defines the topology domain.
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
                        description: Resource claims that the container uses.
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
                        description: Resource limits.
                        type: object
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          anyOf:
                          - type: integer
                          - type: string
                      requests:
                        description: Resource requests.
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
                  The BGP backend: native, frr, frr-k8s or frr-k8s-external. Both native and frr
                  use the built-in BGP implementation, with different defaults.
                type: string
              frrk8sConfig:
                description: Settings for frr-k8s.
                type: object
                properties:
                  alwaysBlock:
                    description: Ignored, because metallb-c does not install frr-k8s. Set these CIDRs in frr-k8s itself.
                    type: array
                    items:
                      type: string
                  namespace:
                    description: Namespace of an existing frr-k8s installation.
                    type: string
                  secretPassthrough:
                    description: >-
                      Passes Secret references to frr-k8s instead of plaintext passwords.
                    type: boolean
          status:
            description: State of the installation.
            type: object
            properties:
              conditions:
                description: >-
                  Available, Upgradeable, Progressing and Degraded. Layer2Degraded,
                  DataPlaneUnavailable, KeepConnectionsUnavailable, ReturnGatewayUnavailable and
                  SpreadConnectionsUnavailable are present only while true.
                type: array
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
