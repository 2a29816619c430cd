apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
    component: controller
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
    matchExpressions:
      - {key: component, operator: In, values: [controller, webhook-server]}
  podMetricsEndpoints:
    - port: metricshttps
      path: /metrics
      scheme: https
      # The default certificate is self-signed.
      tlsConfig:
        insecureSkipVerify: true
      bearerTokenSecret:
        name: metrics-token
        key: token
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    app: metallb
    component: speaker
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
      component: speaker
  podMetricsEndpoints:
    - port: metricshttps
      path: /metrics
      scheme: https
      tlsConfig:
        insecureSkipVerify: true
      bearerTokenSecret:
        name: metrics-token
        key: token
---
# The static Pods of the control plane VIP, if the cluster has one.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: control-plane-vip
  namespace: metallb-system
  labels:
    app: metallb
    component: metallb-vip
spec:
  jobLabel: component
  namespaceSelector:
    matchNames: [kube-system]
  selector:
    matchLabels:
      component: metallb-vip
  podMetricsEndpoints:
    - port: status
      path: /metrics
      scheme: http
