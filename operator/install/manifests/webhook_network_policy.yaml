# Complements an administrator's policy `controller`, whose egress rules the operator copies here.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metallb-webhook-server
  labels:
    app: metallb
    component: webhook-server
spec:
  podSelector:
    matchLabels:
      app: metallb
      component: webhook-server
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: metricshttps
          protocol: TCP
        - port: webhook-server
          protocol: TCP
