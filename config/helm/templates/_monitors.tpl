{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* Metadata with .name, the chart's labels, .labels, and the additionalLabels and annotations of .own. */ -}}
{{- define "metallb.monitorMetadata" -}}
{{- $labels := merge (include "metallb.labels" .root | fromYaml) (.labels | default dict) }}
{{- include "metallb.overrideStrings" (dict "in" $labels "by" .own.additionalLabels) }}
{{- $metadata := dict "name" .name "namespace" .root.Release.Namespace "labels" $labels }}
{{- with .own.annotations }}{{ $_ := set $metadata "annotations" (include "metallb.strings" . | fromYaml) }}{{ end }}
{{- toYaml $metadata }}
{{- end }}

{{- /* The scrape endpoints of a monitor. honorLabels preserves the `service` label of the speaker's metrics. */ -}}
{{- define "metallb.endpoints" -}}
{{- $endpoint := dict "port" "metricshttps" "path" "/metrics" "scheme" "https" "honorLabels" true
  "tlsConfig" (dict "insecureSkipVerify" true) "bearerTokenSecret" (dict "name" "metrics-token" "key" "token") }}
{{- include "metallb.override" (dict "in" $endpoint.tlsConfig "by" .own.tlsConfig) }}
{{- with .monitor.interval }}{{ $_ := set $endpoint "interval" (kindIs "string" . | ternary . (printf "%vs" .)) }}{{ end }}
{{- with .monitor.relabelings }}{{ $_ := set $endpoint "relabelings" . }}{{ end }}
{{- with .monitor.metricRelabelings }}{{ $_ := set $endpoint "metricRelabelings" . }}{{ end }}
{{- toYaml (list $endpoint) }}
{{- end }}
