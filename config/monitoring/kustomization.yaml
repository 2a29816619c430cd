# For the Prometheus operator and Grafana: kubectl apply -k config/monitoring
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: metallb-system
resources:
  - reader.yaml
  - pod_monitor.yaml
  - prometheus_rule.yaml
configMapGenerator:
  - name: metallb-dashboard
    files:
      - metallb-c.json=dashboard.json # Grafana's sidecar writes the keys of all ConfigMaps to one directory.
generatorOptions:
  disableNameSuffixHash: true
  labels:
    app: metallb
    grafana_dashboard: "1"
