{{- /* The comments in config/rbac/webhook_server.yaml give the purpose of each rule. */ -}}
{{- include "metallb.defaults" . }}
{{- if .Values.rbac.create }}
{{- $full := include "metallb.fullname" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $full }}:webhook-server
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services, namespaces, nodes]
    verbs: [list, watch]
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
{{ include "metallb.binding" (dict "root" . "kind" "ClusterRole" "name" (print $full ":webhook-server") "component" "webhook-server") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $full }}-webhook-server
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [metallb-webhook-cert]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - configurationstates
      - ipaddresspools
      - l2advertisements
      - metallbs
    verbs: [list, watch]
---
{{ include "metallb.binding" (dict "root" . "kind" "Role" "name" (print $full "-webhook-server") "component" "webhook-server") }}
{{- end }}
