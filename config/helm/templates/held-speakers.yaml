{{- /*
While the update strategy OnDelete keeps MetalLB's speaker pods running, this file keeps the RBAC permissions and the ConfigMap that
they need and that the upgrade would remove. Without those permissions, a MetalLB speaker that restarts joins the gossip cluster
and wins VIPs, but never announces them. The first upgrade without OnDelete deletes these objects.
*/ -}}
{{- include "metallb.defaults" . }}
{{- $full := include "metallb.fullname" . }}
{{- $held := false }}
{{- if and .Values.speaker.enabled (eq (toString .Values.speaker.updateStrategy.type) "OnDelete") }}
{{- $selector := include "metallb.podSelector" (dict "root" . "component" "speaker") | fromYaml }}
{{- range $pod := dig "items" list (lookup "v1" "Pod" .Release.Namespace "") }}
{{- $isSpeaker := true }}
{{- range $key, $value := $selector }}{{ $isSpeaker = and $isSpeaker (eq (dig "metadata" "labels" $key "" $pod) $value) }}{{ end }}
{{- /* An image can have any name, so recognize MetalLB's pods by the absence of METALLB_DAEMONSET, which only this chart sets. */}}
{{- if and $isSpeaker (not (contains "\"METALLB_DAEMONSET\"" (toJson $pod.spec.containers))) }}{{ $held = true }}{{ end }}
{{- end }}
{{- end }}
{{- if and $held .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $full }}:held-speaker
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [endpoints, namespaces, nodes, services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get]
  - apiGroups: [metallb.io]
    resources: [configurationstates, configurationstates/status, servicel2statuses, servicel2statuses/status]
    verbs: [create, delete, get, list, patch, update, watch]
---
{{ include "metallb.binding" (dict "root" . "kind" "ClusterRole" "name" (print $full ":held-speaker") "component" "speaker") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $full }}-held-speaker
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps, secrets]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [servicebgpstatuses, servicebgpstatuses/status]
    verbs: [get, update]
---
{{ include "metallb.binding" (dict "root" . "kind" "Role" "name" (print $full "-held-speaker") "component" "speaker") }}
{{- end }}
{{- /* After a reboot, a pod with the FRR sidecar cannot start without this ConfigMap. */}}
{{- if $held }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (print $full "-frr-startup") }}
{{- if include "metallb.isOwned" (dict "root" $ "live" .) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .metadata.name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "metallb.labels" $ | nindent 4 }}
data: {{ toJson .data }}
{{- end }}
{{- end }}
{{- end }}
