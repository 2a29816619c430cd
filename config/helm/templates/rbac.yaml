{{- /* config/rbac with the names of this release. */ -}}
{{- include "metallb.defaults" . }}
{{- $full := include "metallb.fullname" . }}
{{- $secret := include "metallb.gossipSecret" . }}
{{- $names := dict
  "deployments" (dict "controller" (printf "%s-controller" $full) "webhook-server" (printf "%s-webhook-server" $full))
  "daemonsets" (dict "speaker" (printf "%s-speaker" $full))
  "secrets" (dict "memberlist" $secret "memberlist-keys" (printf "%s-keys" $secret))
  "serviceaccounts" (dict "node-speaker" (include "metallb.account" (dict "root" . "program" "speaker"))) }}
{{- range splitList "\n---\n" (.Files.Get "files/default.yaml") }}
{{- $isAccount := contains "\nkind: ServiceAccount\n" . }}
{{- if or $isAccount (hasPrefix "apiVersion: rbac.authorization.k8s.io/" .) }}
{{- $o := fromYaml . }}
{{- if and (eq $o.kind "Role") (eq $o.metadata.name "controller") }}
{{- /* For the hooks. */}}
{{- $_ := set $o "rules" (concat $o.rules (list
  (dict "apiGroups" (list "apps") "resources" (list "daemonsets") "verbs" (list "list"))
  (dict "apiGroups" (list "") "resources" (list "events") "verbs" (list "list")))) }}
{{- end }}
{{- $program := $o.metadata.name | trimPrefix "node-" }}
{{- $account := dig "serviceAccount" dict (index $.Values $program | default dict) }}
{{- $name := include "metallb.rename" (dict "root" $ "kind" $o.kind "name" $o.metadata.name) }}
{{- $_ := set $o.metadata "name" $name }}
{{- include "metallb.adopt" (dict "root" $ "o" $o) }}
{{- with $o.roleRef }}
{{- $_ := set . "name" (include "metallb.rename" (dict "root" $ "kind" .kind "name" .name)) }}
{{- end }}
{{- range $o.subjects }}
{{- $_ := set . "name" (include "metallb.rename" (dict "root" $ "kind" .kind "name" .name)) }}
{{- $_ := set . "namespace" $.Release.Namespace }}
{{- end }}
{{- range $rule := $o.rules }}
{{- $known := index $names (first ($rule.resources | default (list ""))) | default dict }}
{{- if $rule.resourceNames }}
{{- $list := list }}
{{- range $rule.resourceNames }}
{{- $list = append $list (index $known . | default .) }}
{{- end }}
{{- $_ := set $rule "resourceNames" $list }}
{{- end }}
{{- end }}
{{- if $isAccount }}
{{- with $account.annotations }}
{{- $_ := set $o.metadata "annotations" . }}
{{- end }}
{{- with $.Values.imagePullSecrets }}
{{- $_ := set $o "imagePullSecrets" . }}
{{- end }}
{{- end }}
{{- if ternary (ne (toString $account.create) "false") $.Values.rbac.create $isAccount }}
---
{{ toYaml $o }}
{{- end }}
{{- end }}
{{- end }}
