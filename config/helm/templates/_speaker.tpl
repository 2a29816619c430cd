{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* The speaker's flag for each key of speaker.settings. */ -}}
{{- define "metallb.settingFlags" -}}
bgpGracefulShutdownTime: bgp-graceful-shutdown-time
bgpListenPort: bgp-listen-port
l2GracefulRestartTime: l2-graceful-restart-time
heartbeatPort: heartbeat-port
heartbeatTimeout: heartbeat-timeout
{{- end }}

{{- /* The values of those flags, and of the settings that MetalLB's chart has directly under speaker, as a YAML map. */ -}}
{{- define "metallb.settings" -}}
{{- $s := .Values.speaker }}
{{- $gossip := int $s.memberlist.mlBindPort }}
{{- $flags := dict "heartbeat-port" (eq $gossip 7947 | ternary "7949" "7947") }}
{{- if $s.ignoreExcludeLB }}{{ $_ := set $flags "ignore-exclude-lb" "true" }}{{ end }}
{{- if $s.wanConfig }}{{ $_ := set $flags "ml-wan-config" "true" }}{{ end }}
{{- range $key, $flag := include "metallb.settingFlags" . | fromYaml }}
{{- $value := index $s.settings $key }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $flags $flag (toString $value) }}{{ end }}
{{- end }}
{{- toYaml $flags }}
{{- end }}

{{- /* The patterns of the interfaces to exclude from layer 2, as a YAML list. */ -}}
{{- define "metallb.excludedInterfaces" -}}
{{- if .Values.speaker.settings.excludeInterfaces }}
{{- toJson .Values.speaker.settings.excludeInterfaces }}
{{- else if .Values.speaker.excludeInterfaces.enabled -}}
["^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*", "^vxlan(-v6)?[.]calico$", "^cilium_.*", "^kube-bridge$", "^kube-dummy-if$", "^antrea-.*", "^ovn-k8s-.*", "^ovn0$", "^(genev|vxlan)_sys_.*", "^weave$"]
{{- else -}}
["^$"]
{{- end }}
{{- end }}

{{- /* The pod-level fields that the canary shares with the speaker, so that both run on the same nodes. */ -}}
{{- define "metallb.speakerPlacement" -}}
{{- $s := .Values.speaker -}}
priorityClassName: {{ $s.priorityClassName | default "system-node-critical" | quote }}
{{- with $s.runtimeClassName }}
runtimeClassName: {{ quote . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
nodeSelector: {{- include "metallb.nodeSelector" (dict "values" $s) | nindent 2 }}
{{- with $s.affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- if or $s.tolerateMaster $s.tolerations }}
tolerations:
  {{- if $s.tolerateMaster }}
  {{- include "metallb.controlPlaneTolerations" . | nindent 2 }}
  {{- end }}
  {{- with $s.tolerations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- end }}
