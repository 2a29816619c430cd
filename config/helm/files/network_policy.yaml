# Who may call the operator and the webhooks' pods: Prometheus (metrics) and, where they are served, the API
# server (webhooks). Speakers are on the host network, where policies do not reach.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: controller
  labels:
    app: metallb
    component: controller
spec:
  podSelector:
    matchLabels:
      app: metallb
    matchExpressions:
      - {key: component, operator: In, values: [controller, webhook-server]}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: metricshttps
          protocol: TCP
        - port: webhook-server
          protocol: TCP
