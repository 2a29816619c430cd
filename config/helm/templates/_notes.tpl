{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* Advice for unused values, by a regular expression on the path. */ -}}
{{- define "metallb.hints" -}}
'^(controller|speaker)\.image\.': all components share one image, set by image.repository and image.tag
'^(controller|speaker)\.command$': the command is fixed
'^(controller|speaker)\.metrics$': use prometheus.podMonitor or prometheus.serviceMonitor
'^(controller|speaker)\.readinessProbe\.port$': both probes use livenessProbe.port
'^controller\.replicaCount$': use controller.replicas
'^speaker\.(frr|reloader|initContainers|startupProbe|bgpDebounceTimeout)': there are no FRR containers
'^speaker\.settings\.(ignoreExcludeLB|wanConfig)$': set it directly under speaker
'^frr-k8s$': frr-k8s is not bundled; see frrk8s.external
'^prometheus\.(rbacProxy|secureMetricsPort)$': metrics are served over HTTPS on prometheus.metricsPort
'^existingConfigMap$': convert the ConfigMap with kubectl metallb convert
{{- end }}

{{- /* A line for each non-empty key of .values that .known lacks. An empty map in .known accepts any key. */ -}}
{{- define "metallb.unknownKeys" -}}
{{- range $key, $value := .values }}
{{- $path := print $.prefix $key }}
{{- $known := index $.known $key }}
{{- if and $known (kindIs "map" $known) (kindIs "map" $value) }}
{{- include "metallb.unknownKeys" (dict "values" $value "known" $known "prefix" (print $path ".")) }}
{{- else if not (or (hasKey $.known $key) (has (toJson $value) (list "null" "{}" "[]" "\"\""))) }}
  {{ $path }}: unused
{{- range $pattern, $hint := include "metallb.hints" $ | fromYaml }}{{ if regexMatch $pattern $path }} ({{ $hint }}){{ end }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A line for each value that has no effect, or another effect than in MetalLB's chart. */ -}}
{{- define "metallb.warnings" -}}
{{- $v := .Values }}
{{- $known := .Files.Get "files/defaults.yaml" | fromYaml }}
{{- $_ := set $known.speaker "settings" (set (include "metallb.settingFlags" . | fromYaml) "excludeInterfaces" list) }}
{{- /* Helm copies the global values into those of a subchart. */}}
{{- $_ := set $known.crds "global" dict }}
{{- include "metallb.unknownKeys" (dict "values" $v "known" $known "prefix" "") }}
{{- range $path, $enabled := dict "frrk8s.enabled" $v.frrk8s.enabled "speaker.frr.enabled" $v.speaker.frr.enabled }}
{{- if $enabled }}
  {{ $path }}: FRR is not installed; the built-in BGP implementation uses FRR's defaults
{{- end }}
{{- end }}
{{- if and (not $v.networkpolicies.enabled) (ne (toString $v.networkpolicies.apiPort) (toString $known.networkpolicies.apiPort)) }}
  networkpolicies.apiPort: unused unless networkpolicies.enabled is true
{{- end }}
{{- if and $v.networkpolicies.defaultDeny (not $v.networkpolicies.enabled) }}
  networkpolicies.defaultDeny: unused unless networkpolicies.enabled is true
{{- end }}
{{- if and $v.frrk8s.namespace (not $v.frrk8s.external) }}
  frrk8s.namespace: without frrk8s.external, only allows the speakers to delete their FRRConfigurations
{{- end }}
{{- if and $v.frrk8s.secretPassthrough (not $v.frrk8s.external) }}
  frrk8s.secretPassthrough: unused without frrk8s.external
{{- end }}
{{- if and $v.speaker.enabled $v.speaker.memberlist.enabled (or (not $v.controller.enabled) (eq $v.controller.webhookMode "onlywebhook")) }}
  speaker.memberlist.enabled: no operator creates the gossip key, so the speakers wait for Secret {{ include "metallb.gossipSecret" . }}
{{- end }}
{{- range $section := list "controller" "speaker" }}
{{- range $key, $_ := pick (index $v $section).labels "app" "component" }}
  {{ $section }}.labels.{{ $key }}: unused (the chart sets this label)
{{- end }}
{{- end }}
{{- end }}

{{- /* "true" if the namespace has a pool that stays without the values, as it does after a migration. */ -}}
{{- define "metallb.hasPools" -}}
{{- $pools := dict "root" . "key" "ipAddressPools" }}
{{- if gt (include "metallb.liveObjects" $pools | fromJson | len) (include "metallb.prunedNames" $pools | fromJsonArray | len) }}true{{ end }}
{{- end }}
