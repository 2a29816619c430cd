{{- /* The alerts, the dashboard and the metrics reader of config/monitoring, and monitors with the names of MetalLB's chart. */ -}}
{{- include "metallb.defaults" . }}
{{- $p := .Values.prometheus }}
{{- $full := include "metallb.fullname" . }}
{{- $monitored := or $p.podMonitor.enabled $p.serviceMonitor.enabled }}
{{- if $p.prometheusRule.enabled }}
{{- $group := first (.Files.Get "files/prometheus_rule.yaml" | fromYaml).spec.groups }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "metallb.monitorMetadata" (dict "root" . "name" $full "own" $p.prometheusRule) | nindent 2 }}
spec:
  groups:
    - name: {{ $group.name }}
      rules: {{- include "metallb.alerts" (dict "alerts" $group.rules "values" .Values) | nindent 8 }}
{{- end }}

{{- if $p.grafanaDashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "metallb.monitorMetadata" (dict "root" . "name" (print $full "-dashboard") "labels" (dict "grafana_dashboard" "1") "own" $p.grafanaDashboard) | nindent 2 }}
data:
  {{- /* The sidecar writes the keys of all ConfigMaps to one directory. */}}
  metallb-c.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}

{{- if $monitored }}
---
# Prometheus scrapes the metrics with the token of this ServiceAccount.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: metrics-reader
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
---
apiVersion: v1
kind: Secret
metadata:
  name: metrics-token
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: metrics-reader
type: kubernetes.io/service-account-token
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:metrics-reader
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:metrics-reader
  labels: {{- include "metallb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:metrics-reader
subjects:
  - kind: ServiceAccount
    name: metrics-reader
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}

{{- range $component, $section := dict "controller" "controller" "webhook-server" "controller" "speaker" "speaker" }}
{{- if (index $.Values $section).enabled }}
{{- $name := printf "%s-%s" $full $component }}
{{- $selector := set (include "metallb.selector" $ | fromYaml) "app.kubernetes.io/component" $component }}
{{- if $p.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "metallb.monitorMetadata" (dict "root" $ "name" $name "labels" $selector "own" $p.podMonitor) | nindent 2 }}
spec:
  jobLabel: {{ quote $p.podMonitor.jobLabel }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  podMetricsEndpoints: {{- include "metallb.endpoints" (dict "monitor" $p.podMonitor "own" $p.podMonitor) | nindent 4 }}
{{- end }}
{{- if $p.serviceMonitor.enabled }}
{{- $own := index $p.serviceMonitor $section }}
{{- $service := print $name "-monitor-service" | trunc 63 | trimSuffix "-" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "metallb.monitorMetadata" (dict "root" $ "name" (print $name "-monitor") "labels" $selector "own" $own) | nindent 2 }}
spec:
  jobLabel: {{ quote $p.serviceMonitor.jobLabel }}
  selector:
    matchLabels:
      name: {{ $service }}
  endpoints: {{- include "metallb.endpoints" (dict "monitor" $p.serviceMonitor "own" $own) | nindent 4 }}
---
apiVersion: v1
kind: Service
{{- $labels := merge (dict "name" $service) $selector }}
metadata: {{- include "metallb.monitorMetadata" (dict "root" $ "name" $service "labels" $labels "own" (pick $own "annotations")) | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- toYaml $selector | nindent 4 }}
  {{- with int $p.metricsPort }}
  ports:
    - {name: metricshttps, port: {{ . }}, protocol: TCP, targetPort: metricshttps}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if $p.podMonitor.enabled }}
---
# The static Pods of the control plane VIP, if the cluster has one.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "metallb.monitorMetadata" (dict "root" . "name" (print $full "-control-plane-vip") "own" $p.podMonitor) | nindent 2 }}
spec:
  jobLabel: component
  namespaceSelector:
    matchNames: [kube-system]
  selector:
    matchLabels:
      component: metallb-vip
  podMetricsEndpoints:
    - {port: status, path: /metrics, scheme: http}
{{- end }}

{{- if and $monitored $p.rbacPrometheus $p.serviceAccount }}
{{- $metadata := include "metallb.monitorMetadata" (dict "root" . "name" (print $full "-prometheus") "own" dict) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- nindent 2 $metadata }}
rules:
  - {apiGroups: [""], resources: [endpoints, pods, services], verbs: [get, list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- nindent 2 $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $full }}-prometheus}
subjects:
  - kind: ServiceAccount
    name: {{ quote $p.serviceAccount }}
    namespace: {{ required "prometheus.namespace is required with prometheus.serviceAccount" $p.namespace | quote }}
{{- end }}
