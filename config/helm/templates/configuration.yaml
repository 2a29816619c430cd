{{- /*
The pools, advertisements and peers in the values. include/metallb/revision.h explains their metadata.
The labels omit the chart's version: a changed label calls the webhook, whose pods an upgrade is replacing.
*/ -}}
{{- include "metallb.defaults" . }}
{{- $kinds := include "metallb.kinds" . | fromYaml }}
{{- $configuration := include "metallb.configuration" . | fromJson }}
{{- $revision := toJson $configuration | sha256sum | trunc 10 }}
{{- $sorted := dict }}
{{- if $configuration.ipAddressPools }}
{{- include "metallb.addLiveRanges" (dict "root" . "sorted" $sorted) }}
{{- end }}
{{- $count := 0 }}
{{- range $configuration }}{{ $count = add $count (len .) }}{{ end }}
{{- $versions := dict }}{{ $stored := dict }}
{{- range $key, $entries := $configuration }}
{{- $kind := get $kinds $key }}
{{- $version := include "metallb.crdVersion" (dict "root" $ "key" $key) | fromJson }}
{{- $live := include "metallb.liveObjects" (dict "root" $ "key" $key) | fromJson }}
{{- $_ := set $versions $key $version.name }}{{ $_ := set $stored $key $live }}
{{- range $name, $entry := $entries }}
{{- $spec := omit $entry "labels" "annotations" }}
{{- $schema := $version.schema.openAPIV3Schema.properties.spec }}
{{- include "metallb.checkFields" (dict "value" $spec "schema" $schema "path" (printf "%s %s: spec" $kind $name)) }}
{{- $_ := set $entries $name (set (pick $entry "labels" "annotations") "spec" $spec) }}
{{- if eq $kind "IPAddressPool" }}
{{- include "metallb.checkRanges" (dict "name" $name "spec" $spec "sorted" $sorted "stored" (dig $name "spec" "addresses" list $live)) }}
{{- with $spec.serviceAllocation }}
{{- $path := printf "IPAddressPool %s: spec.serviceAllocation." $name }}
{{- include "metallb.checkUnique" (dict "path" (print $path "namespaces") "items" .namespaces) }}
{{- include "metallb.checkSelectors" (dict "path" (print $path "namespaceSelectors") "selectors" .namespaceSelectors) }}
{{- include "metallb.checkSelectors" (dict "path" (print $path "serviceSelectors") "selectors" .serviceSelectors) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $moves := include "metallb.checkOverlaps" $sorted }}
{{- $ranges := include "metallb.revisionRanges" $sorted | fromJson }}
{{- $unprotected := list }}
{{- range $key, $entries := $configuration }}
{{- $kind := get $kinds $key }}
{{- $live := get $stored $key }}
{{- range $name, $entry := $entries }}
{{- $labels := include "metallb.selector" $ | fromYaml }}
{{- include "metallb.overrideStrings" (dict "in" $labels "by" $entry.labels) }}
{{- /* Argo CD has no lookups to detect an omission. By default, it would also delete a renamed advertisement before it creates the new one. */}}
{{- $annotations := dict "argocd.argoproj.io/sync-options" "Prune=confirm,PruneLast=true" }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by" $entry.annotations) }}
{{- $_ := set $labels "metallb.io/revision" $revision }}
{{- $_ := set $annotations "metallb.io/revision-count" (toString $count) }}
{{- $_ := set $annotations "metallb.io/revision-pools" (include "metallb.revisionPools" (dict "ranges" $ranges "kind" $kind "name" $name "spec" $entry.spec)) }}
{{- $_ := set $annotations "metallb.io/rendered-as" $name }}
{{- /*
A rollback deletes the objects that the previous revision lacks, unless the live object has a resource policy. An uninstall, which
also follows a failed installation, reads the policy from the manifest instead. An adopted object needs both.
Helm's own annotations do not show that Helm created an object: users add them to adopt it, and copy them with it.
*/}}
{{- with get $live $name }}
{{- if eq (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep" }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- else if not (and (include "metallb.isOwned" (dict "root" $ "live" .)) (include "metallb.isRendered" .)) }}
{{- $unprotected = append $unprotected (printf "%s.metallb.io/%s" (lower $key) $name) }}
{{- end }}
{{- end }}
{{- $metadata := dict "name" $name "namespace" $.Release.Namespace "labels" $labels "annotations" $annotations }}
{{- $object := dict "apiVersion" (print "metallb.io/" (get $versions $key)) "kind" $kind "metadata" $metadata "spec" $entry.spec }}
{{- /*
Helm writes these objects in the alphabetical order of their kinds, and stops if it cannot create one. As a List, an existing
advertisement changes last: after the objects that it refers to, and after the advertisements that take over its pools.
*/}}
{{- if and (hasSuffix "Advertisement" $kind) (hasKey $live $name) }}
{{- $policy := pick $annotations "helm.sh/resource-policy" }}
{{- $object = dict "apiVersion" "v1" "kind" "List" "metadata" (dict "name" $name "annotations" $policy) "items" (list $object) }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- with $unprotected }}
{{- fail (printf "The values name resources that this release did not create, and a rollback would delete them. First: kubectl -n %s annotate %s helm.sh/resource-policy=keep" $.Release.Namespace (join " " .)) }}
{{- end }}
{{- /* These errors come last and together, because their fix interrupts traffic until the next attempt succeeds. */}}
{{- $omissions := and .Release.IsUpgrade (include "metallb.omissionError" .) }}
{{- with list (splitList "\n" $moves | first) $omissions | compact }}{{ fail (join "\n" .) }}{{ end }}
