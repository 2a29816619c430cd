apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: controller-monitor
  labels:
    app: metallb
    component: controller
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
      monitor: "true"
    matchExpressions:
      - {key: component, operator: In, values: [controller, webhook-server]}
  endpoints:
    - port: metricshttps
      path: /metrics
      scheme: https
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig:
        insecureSkipVerify: true
