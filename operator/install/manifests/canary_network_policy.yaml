# Admits the node checks, even if the namespace denies ingress by default. Their source IPs depend on the CNI plugin.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: canary
  labels:
    app: metallb
    component: canary
spec:
  podSelector:
    matchLabels:
      app: metallb
      component: canary
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 7949
          protocol: TCP
