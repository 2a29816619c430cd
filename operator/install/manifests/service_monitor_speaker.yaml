apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: speaker-monitor
  labels:
    app: metallb
    component: speaker
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
      component: speaker
      monitor: "true"
  endpoints:
    - port: metricshttps
      path: /metrics
      scheme: https
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig:
        insecureSkipVerify: true
