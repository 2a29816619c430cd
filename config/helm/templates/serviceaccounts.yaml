{{- include "metallb.defaults" . }}
{{- range $component := list "controller" "webhook-server" "speaker" }}
{{- $account := include "metallb.accountValues" (dict "root" $ "component" $component) | fromYaml }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "metallb.account" (dict "root" $ "component" $component) }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "metallb.labels" $ | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- include "metallb.strings" . | nindent 4 }}
  {{- end }}
{{- with $.Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
