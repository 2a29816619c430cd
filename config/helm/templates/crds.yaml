{{- /*
The CRDs are templates so that Helm upgrades them, and are kept on uninstall so that pools and peers survive.
Helm would reject a CRD that another release left behind. Such a CRD is skipped, and the operator upgrades it.
*/ -}}
{{- include "metallb.defaults" . }}
{{- range splitList "\n---\n" (.Files.Get "files/default.yaml") }}
{{- if contains "\nkind: CustomResourceDefinition\n" . }}
{{- $name := regexFind "\n  name: .*" . | trimPrefix "\n  name: " }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $name }}
{{- $scope := dict "root" $ "live" $live }}
{{- if and $.Values.crds.enabled (or (not $live) (include "metallb.isOwned" $scope)) }}
{{- $o := fromYaml . }}
{{- include "metallb.adopt" (dict "root" $ "o" $o) }}
{{- $_ := set $o.metadata "annotations" (set ($o.metadata.annotations | default dict) "helm.sh/resource-policy" "keep") }}
{{- /* The operator owns the conversion. Dropping the fields that MetalLB's chart set would leave an invalid CRD. */}}
{{- with dig "spec" "conversion" dict $live }}
{{- if .webhook }}
{{- $_ := unset .webhook.clientConfig "caBundle" }}
{{- $_ := set $o.spec "conversion" . }}
{{- end }}
{{- end }}
---
{{ toYaml $o }}
{{- else if include "metallb.isPruned" $scope }}
{{- fail (printf "crds.enabled is false, and Helm would delete the CRD %s with all its resources. First: kubectl annotate crd %s helm.sh/resource-policy=keep" $name $name) }}
{{- end }}
{{- end }}
{{- end }}
