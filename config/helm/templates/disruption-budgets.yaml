{{- include "metallb.defaults" . }}
{{- $c := .Values.controller }}
{{- if and $c.enabled $c.podDisruptionBudget.enabled }}
{{- range $component := eq $c.webhookMode "enabled" | ternary (list "controller" "webhook-server") (list "controller") }}
{{- $pod := dict "root" $ "component" $component "values" $c }}
---
apiVersion: policy/{{ semverCompare ">=1.21.0-0" $.Capabilities.KubeVersion.Version | ternary "v1" "v1beta1" }}
kind: PodDisruptionBudget
metadata:
  name: {{ include "metallb.fullname" $ }}-{{ $component }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "metallb.podSelector" $pod | nindent 6 }}
{{- end }}
{{- end }}
