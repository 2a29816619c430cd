{{- /* The DaemonSet belongs to the release, so that Helm waits for it and rolls it back. */ -}}
{{- include "metallb.defaults" . }}
{{- $s := .Values.speaker }}
{{- if $s.enabled }}
{{- $o := .Files.Get "files/speaker.yaml" | fromYaml }}
{{- $pod := $o.spec.template.spec }}
{{- $container := first $pod.containers }}
{{- with $s.updateStrategy }}
{{- $_ := set $o.spec "updateStrategy" (ternary . (merge (deepCopy .) $o.spec.updateStrategy) (eq (toString .type) "OnDelete")) }}
{{- end }}
{{- if not $s.tolerateMaster }}{{ $_ := unset $pod "tolerations" }}{{ end }}
{{- if $s.keepConnections }}
{{- $capabilities := $container.securityContext.capabilities }}
{{- $_ := set $capabilities "add" (append $capabilities.add "NET_ADMIN") }}
{{- $_ := set $o.metadata "annotations" (dict "metallb.io/keep-connections" "true") }}
{{- end }}

{{- $gossip := int $s.memberlist.mlBindPort }}
{{- $flags := dict
  "frrk8s-secret-passthrough" (and .Values.frrk8s.external .Values.frrk8s.secretPassthrough)
  "gratuitous-arp-interval" (int $s.gratuitousARPInterval)
  "ignore-exclude-lb" $s.ignoreExcludeLB
  "keep-connections" $s.keepConnections
  "liveness-port" (ternary 7949 7947 (eq $gossip 7947))
  "ml-wan-config" $s.wanConfig }}
{{- range $field, $flag := .Files.Get "files/flags.yaml" | fromYaml }}
{{- $value := index $s.settings $field }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $flags $flag (toString $value) }}{{ end }}
{{- end }}
{{- $ports := dict "memberlist-tcp" $gossip "memberlist-udp" $gossip "liveness" (int (index $flags "liveness-port")) }}
{{- if eq $ports.liveness $gossip }}
{{- fail (printf "speaker.settings.livenessPort and speaker.memberlist.mlBindPort are both %d; use different ports" $gossip) }}
{{- end }}

{{- /* These labels also select MetalLB's speakers during a migration. */}}
{{- $env := dict
  "METALLB_DAEMONSET" (print (include "metallb.fullname" .) "-speaker")
  "METALLB_ML_LABELS" (printf "app.kubernetes.io/name=%s,app.kubernetes.io/component=speaker" (include "metallb.name" .))
  "METALLB_ML_BIND_PORT" $gossip
  "METALLB_ML_SECRET_KEY_PATH" $s.memberlist.mlSecretKeyPath }}
{{- with $s.memberlist.mlBindAddrOverride }}{{ $_ := set $env "METALLB_ML_BIND_ADDR" . }}{{ end }}
{{- if not $s.memberlist.enabled }}
{{- $_ := set $env "METALLB_ML_BIND_ADDR" "" }}
{{- range keys $ports }}{{ $_ := set $ports . 0 }}{{ end }}
{{- end }}
{{- range $container.volumeMounts }}
{{- if eq .name "memberlist" }}{{ $_ := set . "mountPath" $s.memberlist.mlSecretKeyPath }}{{ end }}
{{- end }}
{{- range $pod.volumes }}
{{- if eq .name "memberlist" }}
{{- /* The kubelet delays the speaker until the operator has created the gossip key. */}}
{{- $secret := include "metallb.gossipSecret" $ }}
{{- $_ := set (first .projected.sources) "secret" (dict "name" $secret "optional" (not $s.memberlist.enabled)) }}
{{- $_ := set (last .projected.sources).secret "name" (print $secret "-keys") }}
{{- end }}
{{- end }}

{{- $exclude := .Files.Get "files/exclude_l2.yaml" | fromYaml }}
{{- $_ := set $exclude.metadata "namespace" .Release.Namespace }}
{{- include "metallb.adopt" (dict "root" . "o" $exclude) }}
{{- if or $s.settings.excludeInterfaces (not $s.excludeInterfaces.enabled) }}
{{- $text := printf "announcedInterfacesToExclude: %s\n" (toJson ($s.settings.excludeInterfaces | default list)) }}
{{- $_ := set $exclude.data "excludel2.yaml" $text }}
{{- /* Speakers read the list only at startup. */}}
{{- $_ := set $o.spec.template.metadata.annotations "metallb.io/exclude-interfaces" (sha256sum $text) }}
{{- end }}
{{ toYaml $exclude }}
---
{{ include "metallb.workload" (dict "root" . "o" $o "section" "speaker" "flags" $flags "env" $env "ports" $ports) }}
{{- end }}
