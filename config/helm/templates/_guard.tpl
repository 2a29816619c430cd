{{- /* "true" if the live object belongs to this release. */ -}}
{{- define "metallb.isOwned" -}}
{{- if and (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .live) .root.Release.Name)
  (eq (dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" .live) .root.Release.Namespace) }}true{{ end }}
{{- end }}

{{- /* "true" if Helm deletes the live object when the chart no longer renders it. */ -}}
{{- define "metallb.isPruned" -}}
{{- if ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .live) "keep" }}{{ include "metallb.isOwned" . }}{{ end }}
{{- end }}

{{- /* Rejects an installation or upgrade that would lose configuration or run two allocators. */ -}}
{{- define "metallb.guard" -}}
{{- if .Values.configInline }}
{{- fail "configInline is not supported; convert it to custom resources with `kubectl metallb convert`" }}
{{- end }}
{{- $ns := .Release.Namespace }}
{{- $speaker := print (include "metallb.fullname" .) "-speaker" }}
{{- if include "metallb.isOwned" (dict "root" . "live" (lookup "apps/v1" "DaemonSet" $ns $speaker)) }}
{{- fail (printf "Helm would delete all of MetalLB's speakers at once. To replace them one at a time, first run:\n  kubectl -n %s delete daemonset %s --cascade=orphan\n  kubectl -n %s label pods -l app.kubernetes.io/component=speaker app=metallb component=speaker pod-template-generation-" $ns $speaker $ns) }}
{{- end }}
{{- $current := lookup "v1" "ConfigMap" $ns "metallb-settings" | dig "data" "speaker.json" "{}" | fromJson | dig "metadata" "name" $speaker }}
{{- if ne $current $speaker }}
{{- fail (printf "DaemonSet %s cannot be renamed to %s; uninstall its release first" $current $speaker) }}
{{- end }}
{{- if .Release.IsInstall }}
{{- $own := printf "%s/%s-controller" .Release.Namespace (include "metallb.fullname" .) }}
{{- range dig "items" list (lookup "apps/v1" "Deployment" "" "") }}
{{- $name := printf "%s/%s" .metadata.namespace .metadata.name }}
{{- if and (ne $name $own) (regexMatch "metallb[/-]controller" (first .spec.template.spec.containers).image) }}
{{- fail (printf "Deployment %s runs MetalLB's controller; upgrade its release to this chart, or remove it first" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- $crd := "frrconfigurations.frrk8s.metallb.io" }}
{{- if include "metallb.isPruned" (dict "root" . "live" (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $crd)) }}
{{- range include "metallb.frrConfigurations" . | fromYamlArray }}
{{- if not (hasPrefix "metallb-" .) }}
{{- fail (printf "Helm would delete FRRConfiguration %s with its CRD. First: kubectl annotate crd %s helm.sh/resource-policy=keep" . $crd) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
