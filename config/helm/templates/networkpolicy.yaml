{{- include "metallb.defaults" . }}
{{- if .Values.networkpolicies.enabled }}
{{- $o := .Files.Get "files/network_policy.yaml" | fromYaml }}
{{- $_ := set $o.metadata "namespace" .Release.Namespace }}
{{- include "metallb.adopt" (dict "root" . "o" $o) }}
{{ toYaml $o }}
{{- end }}
{{- if .Values.networkpolicies.defaultDeny }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Ingress]
{{- end }}
