{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The values that hold custom resources, and the kind of each. */ -}}
{{- define "metallb.kinds" -}}
bfdProfiles: BFDProfile
bgpAdvertisements: BGPAdvertisement
bgpPeers: BGPPeer
communities: Community
ipAddressPools: IPAddressPool
l2Advertisements: L2Advertisement
{{- end }}

{{- /*
Fails if .value, at the field .path, has a field that the OpenAPI .schema lacks, or has another structure. Helm 3 would
let the API server drop a misspelled field. Removes null fields. Prints nothing.
The error omits a value that could be or contain a password.
*/ -}}
{{- define "metallb.checkFields" -}}
{{- $expected := get (dict "object" "map" "array" "slice" "string" "string" "boolean" "bool" "integer" "float64") (.schema.type | default "") }}
{{- if and $expected (not (kindIs $expected .value)) }}
{{- $value := toJson .value }}
{{- if regexMatch `(?i)^[\[{]|passw` (print $value .path) }}{{ $value = "the value" }}{{ end }}
{{- $isScalar := not (has (kindOf .value) (list "map" "slice")) }}
{{- $fix := and (eq $expected "string") $isScalar | ternary "; put it in quotes, or use --set-string" "" }}
{{- fail (printf "%s: %s must be of type %s%s" .path $value .schema.type $fix) }}
{{- else if eq $expected "slice" }}
{{- range $i, $item := .value }}
{{- include "metallb.checkFields" (dict "value" $item "schema" $.schema.items "path" (printf "%s[%d]" $.path $i)) }}
{{- end }}
{{- else if eq $expected "map" }}
{{- range $key, $field := .value }}
{{- $schema := get ($.schema.properties | default dict) $key | default $.schema.additionalProperties }}
{{- if kindIs "invalid" $field }}{{ $_ := unset $.value $key }}
{{- else if not $schema }}{{ fail (printf "%s.%s: the CRD has no such field" $.path $key) }}
{{- else }}{{ include "metallb.checkFields" (dict "value" $field "schema" $schema "path" (print $.path "." $key)) }}
{{- end }}
{{- end }}
{{- range .schema.required }}
{{- if not (hasKey $.value .) }}{{ fail (printf "%s.%s: is required" $.path .) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The storage version of the CRD for .key, as JSON. The live CRD decides which fields the API server stores. */ -}}
{{- define "metallb.crdVersion" -}}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (print (lower .key) ".metallb.io") }}
{{- if not $crd }}{{ $crd = .root.Files.Get (printf "files/crds/metallb.io_%s.yaml" (lower .key)) | fromYaml }}{{ end }}
{{- range $crd.spec.versions }}{{ if .storage }}{{ toJson . }}{{ end }}{{ end }}
{{- end }}

{{- /* The cluster's resources for .key, such as ipAddressPools, by name, as JSON. */ -}}
{{- define "metallb.liveObjects" -}}
{{- $found := dict }}
{{- if lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (print (lower .key) ".metallb.io") }}
{{- $version := (include "metallb.crdVersion" . | fromJson).name }}
{{- $kind := get (include "metallb.kinds" . | fromYaml) .key }}
{{- range dig "items" list (lookup (print "metallb.io/" $version) $kind .root.Release.Namespace "") }}
{{- $_ := set $found .metadata.name . }}
{{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{- /* The names of the cluster's resources for .key that Helm deletes if the values omit them, as a JSON list. */ -}}
{{- define "metallb.prunedNames" -}}
{{- $names := dict }}
{{- range $name, $live := include "metallb.liveObjects" . | fromJson }}
{{- /* A copy of such a resource, and a resource of a parent chart, also have the annotations of the release. */}}
{{- if and (include "metallb.isPruned" (dict "root" $.root "live" $live)) (include "metallb.isRendered" $live) }}{{ $_ := set $names $name true }}{{ end }}
{{- end }}
{{- keys $names | sortAlpha | toJson }}
{{- end }}

{{- /* "true" if this chart rendered the live object in the argument. */ -}}
{{- define "metallb.isRendered" -}}
{{- if eq (dig "metadata" "annotations" "metallb.io/rendered-as" "" .) .metadata.name }}true{{ end }}
{{- end }}

{{- /* The entries of the values in metallb.kinds, without null entries, as JSON. */ -}}
{{- define "metallb.configuration" -}}
{{- $found := dict }}
{{- range $key, $_ := include "metallb.kinds" . | fromYaml }}
{{- range $name, $entry := index $.Values $key }}
{{- if not (kindIs "invalid" $entry) }}
{{- $_ := set $found $key (set (get $found $key | default dict) $name $entry) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}
