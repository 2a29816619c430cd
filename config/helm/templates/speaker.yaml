{{- /*
The operator creates the MetalLB resource from metallb.json, and the DaemonSet from speaker.json plus the fields of that
resource. The resource cannot be a template, because Helm resolves all kinds before it creates the CRDs.
*/ -}}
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

{{- $gossip := int $s.memberlist.mlBindPort }}
{{- $flags := dict
  "ignore-exclude-lb" $s.ignoreExcludeLB
  "heartbeat-port" (ternary 7949 7947 (eq $gossip 7947))
  "ml-wan-config" $s.wanConfig }}
{{- range $field, $flag := .Files.Get "files/flags.yaml" | fromYaml }}
{{- $value := index $s.settings $field }}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $flags $flag (toString $value) }}{{ end }}
{{- end }}
{{- $ports := dict "memberlist-tcp" $gossip "memberlist-udp" $gossip "heartbeat" (int (index $flags "heartbeat-port")) }}
{{- if eq $ports.heartbeat $gossip }}
{{- fail (printf "speaker.settings.heartbeatPort and speaker.memberlist.mlBindPort are both %d; use different ports" $gossip) }}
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

{{- $spec := dict "bgpBackend" (include "metallb.backend" .) }}
{{- with .Values.loadBalancerClass }}{{ $_ := set $spec "loadBalancerClass" . }}{{ end }}
{{- if or $s.dataPlane.enabled $s.dataPlane.keepConnections }}{{ $_ := set $spec "dataPlane" (pick $s.dataPlane "enabled" "keepConnections") }}{{ end }}
{{- with int $s.gratuitousARPInterval }}{{ $_ := set $spec "speakerGratuitousARPInterval" (printf "%ds" (min . 86400)) }}{{ end }}
{{- if .Values.frrk8s.external }}{{ $_ := set $spec "frrk8sConfig" (pick .Values.frrk8s "namespace" "secretPassthrough") }}{{ end }}
{{- if or $s.settings.excludeInterfaces (not $s.excludeInterfaces.enabled) }}
{{- /* An empty list would select the default list; ^$ matches no interface. */}}
{{- $_ := set $spec "speakerConfig" (dict "excludeInterfaces" ($s.settings.excludeInterfaces | default (list "^$"))) }}
{{- end }}

{{- $text := include "metallb.workload" (dict "root" . "o" $o "section" "speaker" "flags" $flags "env" $env "ports" $ports) }}
{{- $_ := set $o.metadata "annotations" (dict "metallb.io/chart-checksum" (print $text (toJson $spec) | sha256sum)) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-settings
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
  annotations: {{- toYaml $o.metadata.annotations | nindent 4 }}
data:
  metallb.json: {{ toJson $spec | quote }}
  speaker.json: | {{- toPrettyJson $o | nindent 4 }}
{{- end }}
