{{- include "metallb.defaults" . }}
{{- if .Values.markPodsNotReady }}
{{- if semverCompare "<1.30.0-0" .Capabilities.KubeVersion.Version }}
{{- fail "markPodsNotReady requires Kubernetes 1.30 or later" }}
{{- end }}
{{- $account := include "metallb.account" (dict "root" . "component" "controller") | trimAll "\"" }}
{{- $policies := .Files.Get "files/pod_readiness_policies.yaml" | replace "metallb-system:controller" (print .Release.Namespace ":" $account) }}
{{- range splitList "\n---\n" $policies }}
{{- $object := fromYaml . }}
{{- $_ := set $object.metadata "labels" (include "metallb.labels" $ | fromYaml) }}
---
{{ toYaml $object }}
{{- end }}
{{- if .Values.rbac.create }}
{{- $name := print (include "metallb.fullname" .) ":pod-readiness" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules: {{- (.Files.Get "files/pod_readiness_rbac.yaml" | splitList "\n---\n" | first | fromYaml).rules | toYaml | nindent 2 }}
---
{{ include "metallb.binding" (dict "root" . "kind" "ClusterRole" "name" $name "component" "controller") }}
{{- end }}
{{- end }}
