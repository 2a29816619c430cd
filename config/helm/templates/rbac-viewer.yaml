{{- include "metallb.defaults" . }}
{{- if .Values.rbac.create }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "metallb.fullname" . }}:viewer
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules: {{- (.Files.Get "files/viewer.yaml" | fromYaml).rules | toYaml | nindent 2 }}
{{- end }}
