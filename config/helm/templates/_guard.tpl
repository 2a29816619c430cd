{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* "true" if the live object belongs to this release. */ -}}
{{- define "metallb.isOwned" -}}
{{- if and (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .live) .root.Release.Name)
  (eq (dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" .live) .root.Release.Namespace) }}true{{ end }}
{{- end }}

{{- /* "true" if Helm deletes the live object when the chart no longer renders it. */ -}}
{{- define "metallb.isPruned" -}}
{{- if ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .live) "keep" }}{{ include "metallb.isOwned" . }}{{ end }}
{{- end }}

{{- /* "true" if the live Deployment of this release runs MetalLB's controller. */ -}}
{{- define "metallb.replacesMetalLB" -}}
{{- $live := lookup "apps/v1" "Deployment" .Release.Namespace (print (include "metallb.fullname" .) "-controller") }}
{{- range dig "spec" "template" "spec" "containers" list $live }}
{{- if and (eq .name "controller") (not (has "/operator" (.command | default list))) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* Rejects an installation or upgrade that would lose configuration or run two allocators. */ -}}
{{- define "metallb.guard" -}}
{{- if .Values.configInline }}
{{- fail "configInline is not supported; convert it to custom resources with `kubectl metallb convert`" }}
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
{{- /* Helm 3 writes custom resources before it removes MetalLB's webhooks, whose server it has already replaced. */}}
{{- if and (hasPrefix "v3" .Capabilities.HelmVersion.Version) (include "metallb.replacesMetalLB" .) }}
{{- range $key, $_ := include "metallb.configuration" . | fromJson }}
{{- fail (printf "%s: Helm 3 cannot write these resources while it replaces MetalLB; add them in a second upgrade" $key) }}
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
