# Cross-field validation is in lib/config, which the admission webhook also uses.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
  versions:
  - name: v1beta1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: BGPAdvertisement advertises the IPs of the selected pools to BGP peers.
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
            description: The pools, peers, nodes and path attributes of the advertisement.
            type: object
            properties:
              aggregationLength:
                description: >-
                  Prefix length of the advertised IPv4 routes. Must be 32 if serviceSelectors is
                  set.
                type: integer
                format: int32
                minimum: 1
                default: 32
              aggregationLengthV6:
                description: >-
                  Prefix length of the advertised IPv6 routes. Must be 128 if serviceSelectors is
                  set.
                type: integer
                format: int32
                default: 128
              localPref:
                description: LOCAL_PREF attribute of the routes. Sent only to iBGP peers.
                type: integer
                format: int32
              asPathPrepend:
                description: >-
                  Number of additional copies of the local AS number in the AS_PATH that eBGP peers
                  receive. If several advertisements produce a route, the highest value applies.
                  The frr-k8s backends need frr-k8s 0.0.27 or later.
                type: integer
                format: int32
                minimum: 0
                maximum: 10
              linkBandwidth:
                description: >-
                  Attaches the link bandwidth extended community to the routes of Services with
                  externalTrafficPolicy Local, for weighted ECMP. ReadyPods advertises 1 Mbit/s
                  for each ready pod of the Service on the node. This field is a metallb-c
                  extension.
                type: string
                enum: [ReadyPods]
              communities:
                description: >-
                  BGP communities of the routes: a:b, large:a:b:c, or a name defined by a
                  Community.
                type: array
                items:
                  type: string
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
                  Services.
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
              peers:
                description: Names of the BGPPeers to advertise to. Defaults to all peers.
                type: array
                items:
                  type: string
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
    - name: Peers
      type: string
      jsonPath: .spec.peers
    - name: Node Selectors
      type: string
      jsonPath: .spec.nodeSelectors
      priority: 10
