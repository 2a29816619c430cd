{{- /*
Renders the CRDs that are missing or that the release owns. Their resource policy keeps them, and so the pools, on uninstall.
The operator upgrades the others: those that another release left behind, and those that `helm install` has just created
from charts/crds, because Helm cannot create a templated CRD and its objects in one pass.

Without a cluster, all CRDs are rendered. Otherwise, a tool that prunes the output of `helm template` would delete MetalLB's.
`helm upgrade --dry-run` has no lookups, but rejects a CRD that the release does not own. API discovery shows it which CRDs exist.
*/ -}}
{{- include "metallb.defaults" . }}
{{- range $path, $_ := .Files.Glob "files/crds/metallb.io_*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $name := $crd.metadata.name }}
{{- $live := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $name }}
{{- $scope := dict "root" $ "live" $live }}
{{- $isServed := $.Capabilities.APIVersions.Has (printf "metallb.io/%s/%s" (first $crd.spec.versions).name $crd.spec.names.kind) }}
{{- $exists := or $live (and $.Release.IsUpgrade $isServed) }}
{{- if and $.Values.crds.enabled (or (not $exists) (include "metallb.isOwned" $scope)) }}
{{- $_ := set $crd.metadata "labels" (include "metallb.labels" $ | fromYaml) }}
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
