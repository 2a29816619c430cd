# Announcement of addresses by ARP and NDP. Checks that one field cannot express are made by the
# admission webhook and when the configuration is built.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
  annotations:
    # Raised with every change of the schema: the operator upgrades an older one, never a newer one.
    metallb.io/schema-version: "1"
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
        description: Announces the addresses of pools in the local network by ARP and NDP.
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
            description: >-
              Which pools are announced, for which Services, from which nodes and interfaces.
            type: object
            properties:
              ipAddressPools:
                description: >-
                  Names of the pools to advertise. Without names and selectors all pools are.
                type: array
                items:
                  type: string
              ipAddressPoolSelectors:
                description: >-
                  Pools to advertise by their labels, in addition to those named in
                  ipAddressPools.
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
              nodeSelectors:
                description: "Nodes that may announce; one match is enough. Empty: all nodes."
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
              serviceSelectors:
                description: >-
                  Services this applies to, by their labels; one match is enough. Empty: all.
                  Cannot serve Services that share an address.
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
              interfaces:
                description: "Names of the interfaces to announce on. Empty: all."
                type: array
                items:
                  type: string
              preferredNodeSelectors:
                description: >-
                  Nodes that should rather announce than others. The weights of all terms that
                  match a node add up; the node with the highest sum announces.
                type: array
                items:
                  description: A preference for some nodes.
                  type: object
                  required: [weight, preference]
                  properties:
                    weight:
                      description: How much matching adds, 1 to 100.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                    preference:
                      description: Selects nodes by their labels; an empty selector selects all.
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
                                  The values of In and NotIn; must be empty for the other
                                  operators.
                                type: array
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                        matchLabels:
                          description: Labels that must be there with exactly these values.
                          type: object
                          additionalProperties:
                            type: string
              conflictPolicy:
                description: >-
                  What to do when another machine already uses an address that is to be announced
                  for the first time. Warn (the default) announces it all the same and reports the
                  conflict; Yield leaves it to the other machine. An extension of this
                  implementation.
                type: string
                enum: [Warn, Yield]
              spreadConnections:
                description: >-
                  Spreads the connections to each address over all nodes with ready pods of the
                  Service, for Services with externalTrafficPolicy Local. Needs
                  spec.dataPlane.keepConnections of the MetalLB resource. An extension of this
                  implementation.
                type: boolean
          status:
            description: Nothing is reported here.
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
