{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The names are those of MetalLB's chart, so that an upgrade from it changes its Deployment in place. */ -}}
{{- define "metallb.name" -}}
{{- default "metallb" .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "metallb.fullname" -}}
{{- $name := include "metallb.name" . }}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" }}
{{- else if contains $name .Release.Name }}
{{- .Release.Name | trunc 63 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "metallb.selector" -}}
app.kubernetes.io/name: {{ include "metallb.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "metallb.labels" -}}
app: metallb
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{ include "metallb.selector" . }}
{{- end }}

{{- /* The release's digest applies only to the release's own repository and tag. */ -}}
{{- define "metallb.image" -}}
{{- $image := .Values.image }}
{{- $name := printf "%s:%v" $image.repository ($image.tag | default .Chart.AppVersion) }}
{{- $released := index .Chart.Annotations "metallb.io/image" }}
{{- if $image.digest }}{{ $image.repository }}@{{ $image.digest }}
{{- else if hasPrefix (print $name "@") $released }}{{ $released }}
{{- else }}{{ $name }}
{{- end }}
{{- end }}

{{- /* The serviceAccount values of .component. The webhook server has none. */ -}}
{{- define "metallb.accountValues" -}}
{{- if eq .component "webhook-server" }}create: true
{{- else }}{{ toYaml (index .root.Values .component).serviceAccount }}
{{- end }}
{{- end }}

{{- /* The name of the ServiceAccount of .component. */ -}}
{{- define "metallb.account" -}}
{{- $account := include "metallb.accountValues" . | fromYaml }}
{{- if $account.name }}{{ quote $account.name }}
{{- else if $account.create }}{{ include "metallb.fullname" .root }}-{{ .component }}
{{- else }}default
{{- end }}
{{- end }}

{{- /* Binds the Role or ClusterRole (.kind) .name to the ServiceAccount of .component. */ -}}
{{- define "metallb.binding" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .kind }}Binding
metadata:
  name: {{ .name }}
  {{- if eq .kind "Role" }}
  namespace: {{ .namespace | default .root.Release.Namespace }}
  {{- end }}
  labels: {{- include "metallb.labels" .root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ .kind }}
  name: {{ .name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "metallb.account" . }}
    namespace: {{ .root.Release.Namespace }}
{{- end }}

{{- define "metallb.gossipSecret" -}}
{{- .Values.speaker.secretName | default (printf "%s-memberlist" (include "metallb.fullname" .)) }}
{{- end }}

{{- /* "true" if networkpolicies.enabled is true or unset. */ -}}
{{- define "metallb.hasNetworkPolicies" -}}
{{- if or .Values.networkpolicies.enabled (kindIs "invalid" .Values.networkpolicies.enabled) }}true{{ end }}
{{- end }}

{{- /* The BGP backend; see frrk8s in values.yaml. */ -}}
{{- define "metallb.backend" -}}
{{- $k8s := .Values.frrk8s | default dict }}
{{- $frr := .Values.speaker.frr | default dict }}
{{- $configured := printf "%v %v" $k8s.enabled $frr.enabled }}
{{- if and $k8s.external (contains "true" $configured) }}
{{- fail "frrk8s.external excludes frrk8s.enabled and speaker.frr.enabled" }}
{{- else if eq $configured "true true" }}
{{- fail "frrk8s.enabled and speaker.frr.enabled exclude each other" }}
{{- else if $k8s.external }}frr-k8s-external
{{- else if contains "true" $configured }}frr
{{- else if contains "false" $configured }}native
{{- else }}frr
{{- end }}
{{- end }}

{{- /*
Restores the defaults that are missing from .Values: a key was set to null, or --reuse-values brought the values of
another chart. A missing boolean is false, as in MetalLB's chart. A number becomes a string if the default is one.
Every template calls this first. Prints nothing.
*/ -}}
{{- define "metallb.defaults" -}}
{{- /* These booleans stay on. MetalLB's values lack one, and Helm enables a subchart whose condition is missing. */}}
{{- range $section, $key := dict "rbac" "controlPlaneVIPs" "crds" "enabled" }}
{{- $values := index $.Values $section }}
{{- if and (kindIs "map" $values) (kindIs "invalid" (index $values $key)) }}{{ $_ := set $values $key true }}{{ end }}
{{- end }}
{{- $defaults := .Files.Get "files/defaults.yaml" | fromYaml }}
{{- if not $defaults.image }}
{{- fail "The chart's symbolic links, such as files/defaults.yaml, are missing; Flux omits them from a GitRepository. Install the packaged chart from an archive or an OCI registry; see \"Install from a Git URL\" in docs/how-to/gitops.md" }}
{{- end }}
{{- /* So does an alert that MetalLB's values lack, if only its labels are set. */}}
{{- range $key, $values := (.Values.prometheus | default dict).prometheusRule | default dict }}
{{- $default := index $defaults.prometheus.prometheusRule $key }}
{{- if and (kindIs "map" $values) (kindIs "map" $default) }}
{{- if and $default.enabled (kindIs "invalid" $values.enabled) }}{{ $_ := set $values "enabled" true }}{{ end }}
{{- end }}
{{- end }}
{{- include "metallb.fill" (dict "values" .Values "defaults" $defaults) }}
{{- end }}

{{- define "metallb.fill" -}}
{{- range $key, $default := .defaults }}
{{- $value := index $.values $key }}
{{- if and (kindIs "map" $default) (kindIs "map" $value) }}
{{- include "metallb.fill" (dict "values" $value "defaults" $default) }}
{{- else if or (kindIs "invalid" $value) (eq (toString $value) "") (and (kindIs "map" $default) (not $value)) }}
{{- $_ := set $.values $key (ternary false $default (kindIs "bool" $default)) }}
{{- else if and (kindIs "string" $default) (has (kindOf $value) (list "float64" "int64")) }}
{{- $_ := set $.values $key (include "metallb.string" $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A scalar as text, and nothing for null. Helm reads the numbers in a values file as floating point, which toString prints as in 2.0240131e+07. */ -}}
{{- define "metallb.string" -}}
{{- if kindIs "invalid" . }}
{{- else if not (kindIs "float64" .) }}{{ toString . }}
{{- else if lt (maxf . (mulf . -1)) 9007199254740992.0 }}{{ toJson . }}
{{- else }}{{ fail (printf "Helm has rounded a number in the values to %v; put the number in quotes" .) }}
{{- end }}
{{- end }}

{{- /* Copies the entries of .by into .in; unlike merge, also false and 0. Prints nothing. */ -}}
{{- define "metallb.override" -}}
{{- range $key, $value := .by }}{{ $_ := set $.in $key $value }}{{ end }}
{{- end }}

{{- /* Like metallb.override, for labels and annotations, whose values must be strings. */ -}}
{{- define "metallb.overrideStrings" -}}
{{- range $key, $value := .by }}{{ $_ := set $.in $key (include "metallb.string" $value) }}{{ end }}
{{- end }}

{{- /* The labels or annotations in the argument, with strings as values, as YAML. */ -}}
{{- define "metallb.strings" -}}
{{- $strings := dict }}
{{- include "metallb.overrideStrings" (dict "in" $strings "by" .) }}
{{- toYaml $strings }}
{{- end }}

{{- /* The names of the FRRConfigurations in the cluster, as a YAML list. */ -}}
{{- define "metallb.frrConfigurations" -}}
{{- if lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "frrconfigurations.frrk8s.metallb.io" }}
{{- range dig "items" list (lookup "frrk8s.metallb.io/v1beta1" "FRRConfiguration" "" "") }}
- {{ quote .metadata.name }}
{{- end }}
{{- end }}
{{- end }}
