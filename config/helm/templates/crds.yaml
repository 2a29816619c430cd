{{- /* As templates, so that an upgrade brings them up to date, and kept, so that no upgrade or uninstallation
takes pools and peers away. How BGPPeers are converted is written by the operator: what is there is repeated. */ -}}
{{- range splitList "\n---\n" (.Files.Get "files/default.yaml") }}
{{- $o := fromYaml . }}
{{- if eq $o.kind "CustomResourceDefinition" }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $o.metadata.name }}
{{- if $.Values.crds.enabled }}
{{- include "metallb.adopt" (dict "root" $ "o" $o) }}
{{- $_ := set $o.metadata.annotations "helm.sh/resource-policy" "keep" }}
{{- with dig "spec" "conversion" dict $live }}
{{- if .webhook }}
{{- $_ := unset .webhook.clientConfig "caBundle" }}
{{- end }}
{{- $_ := set $o.spec "conversion" . }}
{{- end }}
---
{{ toYaml $o }}
{{- else if include "metallb.isDoomed" (dict "root" $ "live" $live) }}
{{- fail (printf "crds.enabled is false, and Helm would delete the CRD %s with all its resources. First: kubectl annotate crd %s helm.sh/resource-policy=keep" $o.metadata.name $o.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
