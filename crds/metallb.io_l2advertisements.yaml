# Cross-field validation is in lib/config, which the admission webhook also uses.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: L2Advertisement
    listKind: L2AdvertisementList
    plural: l2advertisements
    singular: l2advertisement
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: L2Advertisement announces the IPs of the selected pools with ARP and NDP.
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
            description: The pools, Services, nodes and interfaces of the advertisement.
            type: object
            properties:
              ipAddressPools:
                description: >-
                  Names of the pools to advertise. If this list and ipAddressPoolSelectors are
                  both empty, all pools are advertised.
                type: array
                items:
                  type: string
              ipAddressPoolSelectors:
                description: Selects pools to advertise, in addition to those in ipAddressPools.
                type: array
                items:
                  description: >-
                    A label selector. The requirements are ANDed. An empty selector matches all
                    objects.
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
                            description: The label key that the requirement applies to.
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
                      description: Labels that an object must have, with exactly these values.
                      type: object
                      additionalProperties:
                        type: string
              nodeSelectors:
                description: >-
                  Limits the advertisement to nodes that match any selector. Defaults to all
                  nodes.
                type: array
                items:
                  description: >-
                    A label selector. The requirements are ANDed. An empty selector matches all
                    objects.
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
                            description: The label key that the requirement applies to.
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
                      description: Labels that an object must have, with exactly these values.
                      type: object
                      additionalProperties:
                        type: string
              serviceSelectors:
                description: >-
                  Limits the advertisement to Services that match any selector. Defaults to all
                  Services. Services that share an IP should match the same advertisements.
                type: array
                items:
                  description: >-
                    A label selector. The requirements are ANDed. An empty selector matches all
                    objects.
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
                            description: The label key that the requirement applies to.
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
                      description: Labels that an object must have, with exactly these values.
                      type: object
                      additionalProperties:
                        type: string
              interfaces:
                description: Names of the interfaces to announce on. Defaults to all interfaces.
                type: array
                items:
                  type: string
              preferredNodeSelectors:
                description: >-
                  Node preferences for the election. The eligible node with the highest sum of
                  matching weights is preferred.
                type: array
                items:
                  description: A weighted node selector.
                  type: object
                  required: [weight, preference]
                  properties:
                    weight:
                      description: Weight added to each matching node, from 1 to 100.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                    preference:
                      description: Selects nodes by their labels; an empty selector selects all.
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
                                description: The label key that the requirement applies to.
                                type: string
                              operator:
                                description: In, NotIn, Exists or DoesNotExist.
                                type: string
                              values:
                                description: >-
                                  The values of In and NotIn; must be empty for the other
                                  operators.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                        matchLabels:
                          description: Labels that an object must have, with exactly these values.
                          type: object
                          additionalProperties:
                            type: string
              conflictPolicy:
                description: >-
                  The action to take if another host already uses a VIP when it is first
                  announced. Warn announces the VIP and reports the conflict. Yield waits until the
                  other host releases it. If unset, a newly allocated IP that the Service did not
                  request yields, and Warn applies to all others. This field is a metallb-c extension.
                type: string
                enum: [Warn, Yield]
              spreadConnections:
                description: >-
                  Experimental. Distributes the connections to each VIP across all nodes with ready endpoints,
                  for Services with externalTrafficPolicy Local. Requires
                  spec.dataPlane.keepConnections in the MetalLB resource. This field is a
                  metallb-c extension.
                type: boolean
          status:
            description: Unused.
            type: object
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: IPAddressPools
      type: string
      jsonPath: .spec.ipAddressPools
    - name: IPAddressPool Selectors
      type: string
      jsonPath: .spec.ipAddressPoolSelectors
    - name: Interfaces
      type: string
      jsonPath: .spec.interfaces
    - name: Node Selectors
      type: string
      jsonPath: .spec.nodeSelectors
      priority: 10
