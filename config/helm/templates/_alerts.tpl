{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
The alerts of config/monitoring (.alerts) with the values of prometheus.prometheusRule applied, as a YAML list. The key
of an alert's values is its name without "MetalLB", ignoring case.
*/ -}}
{{- define "metallb.alerts" -}}
{{- $r := .values.prometheus.prometheusRule }}
{{- $settings := dict }}
{{- range $key, $value := $r }}{{ $_ := set $settings (lower $key) $value }}{{ end }}
{{- /* Values written for MetalLB's chart exempt a pool without naming the alert for its address families. */}}
{{- $inherited := dict "MetalLBAddressFamilyNearlyExhausted" (list $r.addressPoolExhausted.excludePools $r.addressPoolUsage.excludePools) }}
{{- $applies := dict "MetalLBAddressFamilyNearlyExhausted" $r.addressPoolUsage.enabled
  "MetalLBNoLeader" .values.controller.enabled "MetalLBSpeakersDown" .values.speaker.enabled }}
{{- $out := list }}
{{- range $alert := include "metallb.withThresholds" (dict "alerts" .alerts "thresholds" $r.addressPoolUsage.thresholds) | fromYamlArray }}
{{- $own := index $settings (regexReplaceAll "^MetalLB|[0-9.]+Percent$" $alert.alert "" | lower) }}
{{- if and $own.enabled (dig $alert.alert true $applies) }}
{{- include "metallb.overrideStrings" (dict "in" $alert.labels "by" $own.labels) }}
{{- $matchers := list }}
{{- range append (dig $alert.alert list $inherited) $own.excludePools | compact | uniq }}
{{- $matchers = append $matchers (printf "pool!~%q" (toString .)) }}
{{- end }}
{{- with $matchers }}
{{- $_ := set $alert "expr" ($alert.expr | replace "_in_use_total" (printf "_in_use_total{%s}" (join "," .))) }}
{{- end }}
{{- $out = append $out $alert }}
{{- end }}
{{- end }}
{{- toYaml (concat $out $r.extraAlerts | default list) }}
{{- end }}

{{- /* .alerts with one usage alert for each of .thresholds instead of the default ones, as a YAML list. */ -}}
{{- define "metallb.withThresholds" -}}
{{- $out := list }}
{{- range $alert := .alerts }}
{{- if eq $alert.alert "MetalLBAddressPoolUsage75Percent" }}
{{- range $.thresholds }}
{{- $next := toYaml $alert | replace "75" (toString .percent) | fromYaml }}
{{- $_ := set $next.annotations "runbook_url" $alert.annotations.runbook_url }}
{{- include "metallb.overrideStrings" (dict "in" $next.labels "by" .labels) }}
{{- $out = append $out $next }}
{{- end }}
{{- else if not (hasPrefix "MetalLBAddressPoolUsage" $alert.alert) }}
{{- $out = append $out $alert }}
{{- end }}
{{- end }}
{{- toYaml $out }}
{{- end }}
