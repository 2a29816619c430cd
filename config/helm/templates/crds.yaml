{{- /*
The CRDs are templates so that Helm upgrades them, and are kept on uninstall so that pools and peers survive.
Helm would reject a CRD that another release left behind. Such a CRD is skipped, and the operator upgrades it.
*/ -}}
{{- include "metallb.defaults" . }}
{{- range $path, $_ := .Files.Glob "files/crds/metallb.io_*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $name := $crd.metadata.name }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $name }}
{{- $scope := dict "root" $ "live" $live }}
{{- if and $.Values.crds.enabled (or (not $live) (include "metallb.isOwned" $scope)) }}
{{- $_ := set $crd.metadata "labels" (include "metallb.labels" $ | fromYaml) }}
{{- $_ := set $crd.metadata "annotations" (set ($crd.metadata.annotations | default dict) "helm.sh/resource-policy" "keep") }}
{{- /* The operator removes MetalLB's conversion webhook. Dropping only the fields of MetalLB's chart would leave an invalid CRD. */}}
{{- with dig "spec" "conversion" dict $live }}
{{- if .webhook }}
{{- $_ := unset .webhook.clientConfig "caBundle" }}
{{- $_ := set $crd.spec "conversion" . }}
{{- end }}
{{- end }}
---
{{ toYaml $crd }}
{{- else if include "metallb.isPruned" $scope }}
{{- fail (printf "crds.enabled is false, and Helm would delete the CRD %s with all its resources. First: kubectl annotate crd %s helm.sh/resource-policy=keep" $name $name) }}
{{- end }}
{{- end }}
