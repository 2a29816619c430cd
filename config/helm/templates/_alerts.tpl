{{- /* The alerts of config/monitoring with the prometheus.prometheusRule values applied, as a YAML list. */ -}}
{{- define "metallb.alerts" -}}
{{- $r := .rule }}
{{- $configured := dict "MetalLBStaleConfig" $r.staleConfig "MetalLBConfigNotLoaded" $r.configNotLoaded
  "MetalLBBGPSessionDown" $r.bgpSessionDown "MetalLBAddressPoolExhausted" $r.addressPoolExhausted
  "MetalLBNoLeader" (pick .values.controller "enabled") "MetalLBSpeakersDown" (pick .values.speaker "enabled") }}
{{- $out := list }}
{{- range $alert := .alerts }}
{{- $own := index $configured $alert.alert | default dict }}
{{- if eq $alert.alert "MetalLBAddressPoolUsage75Percent" }}
{{- range ternary list $r.addressPoolUsage.thresholds (not $r.addressPoolUsage.enabled) }}
{{- $next := toYaml $alert | replace "75" (toString .percent) | fromYaml }}
{{- $_ := set $next.annotations "runbook_url" $alert.annotations.runbook_url }}
{{- $_ := set $next "labels" (.labels | default $next.labels) }}
{{- $out = append $out (include "metallb.withoutPools" (dict "alert" $next "pools" $r.addressPoolUsage.excludePools) | fromYaml) }}
{{- end }}
{{- else if and (not (hasPrefix "MetalLBAddressPoolUsage" $alert.alert)) (ne (toString $own.enabled) "false") }}
{{- with $own.labels }}{{ include "metallb.overrideStrings" (dict "in" $alert.labels "by" .) }}{{ end }}
{{- $out = append $out (include "metallb.withoutPools" (dict "alert" $alert "pools" $own.excludePools) | fromYaml) }}
{{- end }}
{{- end }}
{{- toYaml (concat $out ($r.extraAlerts | default list)) }}
{{- end }}

{{- define "metallb.withoutPools" -}}
{{- with .pools }}
{{- $_ := set $.alert "expr" ($.alert.expr | replace "_in_use_total" (printf "_in_use_total{pool!~%q}" .)) }}
{{- end }}
{{- toYaml .alert }}
{{- end }}
