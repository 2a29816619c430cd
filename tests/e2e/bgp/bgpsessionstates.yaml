# The fields of frr-k8s's BGPSessionState, without its status subresource. For tests only; frr-k8s installs the real CRD.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpsessionstates.frrk8s.metallb.io
spec:
  group: frrk8s.metallb.io
  names: {kind: BGPSessionState, plural: bgpsessionstates}
  scope: Namespaced
  versions:
    - name: v1beta1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status: {type: object, additionalProperties: {type: string}}
