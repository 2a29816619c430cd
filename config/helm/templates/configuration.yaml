{{- /*
The pools, advertisements and peers in the values. include/metallb/revision.h explains the revision label and its count.
The labels omit the chart's version: a changed label calls the webhook, whose pods an upgrade is replacing.
*/ -}}
{{- include "metallb.defaults" . }}
{{- $kinds := include "metallb.kinds" . | fromYaml }}
{{- $configuration := include "metallb.configuration" . | fromJson }}
{{- $revision := toJson $configuration | sha256sum | trunc 10 }}
{{- $taken := dict "ranges" list }}
{{- if $configuration.ipAddressPools }}
{{- include "metallb.addLiveRanges" (dict "root" . "taken" $taken) }}
{{- end }}
{{- $unprotected := list }}
{{- range $key, $entries := $configuration }}
{{- $kind := get $kinds $key }}
{{- $version := include "metallb.crdVersion" (dict "root" $ "key" $key) | fromJson }}
{{- $live := include "metallb.liveObjects" (dict "root" $ "key" $key) | fromJson }}
{{- range $name, $entry := $entries }}
{{- $spec := omit $entry "labels" "annotations" }}
{{- $schema := $version.schema.openAPIV3Schema.properties.spec }}
{{- include "metallb.checkFields" (dict "value" $spec "schema" $schema "path" (printf "%s %s: spec" $kind $name)) }}
{{- if eq $kind "IPAddressPool" }}
{{- include "metallb.checkRanges" (dict "name" $name "spec" $spec "taken" $taken) }}
{{- with $spec.serviceAllocation }}
{{- $path := printf "IPAddressPool %s: spec.serviceAllocation." $name }}
{{- include "metallb.checkUnique" (dict "path" (print $path "namespaces") "items" .namespaces) }}
{{- include "metallb.checkSelectors" (dict "path" (print $path "namespaceSelectors") "selectors" .namespaceSelectors) }}
{{- include "metallb.checkSelectors" (dict "path" (print $path "serviceSelectors") "selectors" .serviceSelectors) }}
{{- end }}
{{- end }}
{{- $labels := include "metallb.selector" $ | fromYaml }}
{{- include "metallb.overrideStrings" (dict "in" $labels "by" $entry.labels) }}
{{- /* By default, Argo CD would delete a renamed pool before it creates the new one. */}}
{{- $annotations := dict "argocd.argoproj.io/sync-options" "PruneLast=true" }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by" $entry.annotations) }}
{{- $_ := set $annotations "metallb.io/rendered-as" $name }}
{{- /*
A rollback deletes the objects that the previous revision lacks, unless the live object has a resource policy. An uninstall, which
also follows a failed installation, reads the policy from the manifest instead. An adopted object needs both.
Helm's own annotations do not show that Helm created an object: users add them to adopt it, and copy them with it.
*/}}
{{- with get $live $name }}
{{- if eq (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep" }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- else if not (and (include "metallb.isOwned" (dict "root" $ "live" .)) (eq (dig "metadata" "annotations" "metallb.io/rendered-as" "" .) $name)) }}
{{- $unprotected = append $unprotected (printf "%s.metallb.io/%s" (lower $key) $name) }}
{{- end }}
{{- end }}
---
apiVersion: metallb.io/{{ $version.name }}
kind: {{ $kind }}
metadata:
  name: {{ quote $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- set $labels "metallb.io/revision" $revision | toYaml | nindent 4 }}
  annotations: {{- set $annotations "metallb.io/revision-count" (len $entries | toString) | toYaml | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
{{- with $unprotected }}
{{- fail (printf "The values name resources that this release did not create, and a rollback would delete them. First: kubectl -n %s annotate %s helm.sh/resource-policy=keep" $.Release.Namespace (join " " .)) }}
{{- end }}
