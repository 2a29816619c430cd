# The subset of frr-k8s's CRD that the speaker uses, with the same validation, pruning and defaults.
# For tests only; frr-k8s installs the real CRD.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: frrconfigurations.frrk8s.metallb.io
spec:
  group: frrk8s.metallb.io
  names: {kind: FRRConfiguration, listKind: FRRConfigurationList, plural: frrconfigurations, singular: frrconfiguration}
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            status: {type: object}
            spec:
              type: object
              properties:
                raw:
                  type: object
                  properties:
                    priority: {type: integer}
                    rawConfig: {type: string}
                nodeSelector:
                  type: object
                  properties:
                    matchLabels: {type: object, additionalProperties: {type: string}}
                bgp:
                  type: object
                  properties:
                    bfdProfiles:
                      type: array
                      items:
                        type: object
                        required: [name]
                        properties:
                          name: {type: string}
                          receiveInterval: {type: integer, minimum: 10, maximum: 60000}
                          transmitInterval: {type: integer, minimum: 10, maximum: 60000}
                          detectMultiplier: {type: integer, minimum: 2, maximum: 255}
                          echoInterval: {type: integer, minimum: 10, maximum: 60000}
                          echoMode: {type: boolean}
                          passiveMode: {type: boolean}
                          minimumTtl: {type: integer, minimum: 1, maximum: 254}
                    routers:
                      type: array
                      items:
                        type: object
                        required: [asn]
                        properties:
                          asn: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
                          id: {type: string}
                          vrf: {type: string}
                          prefixes: {type: array, items: {type: string}}
                          neighbors:
                            type: array
                            items:
                              type: object
                              properties:
                                asn: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
                                dynamicASN: {type: string, enum: [internal, external]}
                                localASN: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
                                sourceaddress: {type: string}
                                address: {type: string}
                                interface: {type: string}
                                port: {type: integer, minimum: 0, maximum: 16384}
                                password: {type: string}
                                passwordSecret:
                                  type: object
                                  properties:
                                    name: {type: string}
                                    namespace: {type: string}
                                holdTime: {type: string}
                                keepaliveTime: {type: string}
                                connectTime: {type: string}
                                ebgpMultiHop: {type: boolean}
                                bfdProfile: {type: string}
                                enableGracefulRestart: {type: boolean}
                                disableMP: {type: boolean, default: false}
                                dualStackAddressFamily: {type: boolean, default: false}
                                toReceive:
                                  type: object
                                  properties:
                                    allowed:
                                      type: object
                                      properties:
                                        mode: {type: string, enum: [all, filtered], default: filtered}
                                toAdvertise:
                                  type: object
                                  properties:
                                    allowed:
                                      type: object
                                      properties:
                                        mode: {type: string, enum: [all, filtered], default: filtered}
                                        prefixes: {type: array, items: {type: string}}
                                    withLocalPref:
                                      type: array
                                      items:
                                        type: object
                                        properties:
                                          localPref: {type: integer, format: int64}
                                          prefixes: {type: array, minItems: 1, items: {type: string}}
                                    withAsPathPrepend:
                                      type: array
                                      items:
                                        type: object
                                        properties:
                                          asPathPrepend: {type: integer, minimum: 1, maximum: 10}
                                          prefixes: {type: array, minItems: 1, items: {type: string}}
                                    withCommunity:
                                      type: array
                                      items:
                                        type: object
                                        properties:
                                          community: {type: string}
                                          prefixes: {type: array, minItems: 1, items: {type: string}}
