{{- /* Changes a Deployment of files/default.yaml to what the values say. Prints nothing. */ -}}
{{- define "metallb.deployment" -}}
{{- $c := .root.Values.controller }}
{{- $o := .o }}
{{- $component := $o.metadata.name }}
{{- $pod := $o.spec.template.spec }}
{{- $meta := $o.spec.template.metadata }}
{{- $name := printf "%s-%s" (include "metallb.fullname" .root) $component }}
{{- include "metallb.adopt" . }}

{{- /* names and labels: the selector is that of MetalLB's chart */ -}}
{{- $selector := merge (dict "app.kubernetes.io/component" $component) (include "metallb.selector" .root | fromYaml) }}
{{- $_ := set $o.metadata "name" $name }}
{{- $_ := set $o.metadata "labels" (merge (dict) $selector $o.metadata.labels ($c.labels | default dict)) }}
{{- $_ := set $o.spec.selector "matchLabels" $selector }}
{{- $_ := set $meta "labels" (merge (dict) $selector $meta.labels ($c.labels | default dict)) }}
{{- $_ := set $meta.annotations "prometheus.io/port" (.root.Values.prometheus.metricsPort | int | toString) }}
{{- include "metallb.override" (dict "in" $meta.annotations "by" $c.podAnnotations) }}

{{- /* the Deployment */ -}}
{{- $_ := set $o.spec "replicas" (int $c.replicas) }}
{{- with $c.strategy }}{{ $_ := set $o.spec "strategy" . }}{{ end }}
{{- if .operator }}
{{- if include "metallb.isMetalLBs" (dict "root" .root "name" $name) }}
{{- /* MetalLB's controller has to be gone when ours begins: both would give out addresses. */ -}}
{{- $_ := set $o.spec "strategy" (dict "type" "RollingUpdate" "rollingUpdate" (dict "maxSurge" 0 "maxUnavailable" "100%")) }}
{{- end }}
{{- else }}
{{- /* The operator would copy its own image to it, and the next upgrade would find a conflict. */ -}}
{{- $_ := set $o.metadata "annotations" (dict "metallb.io/unmanaged" "true") }}
{{- end }}

{{- /* the pods */ -}}
{{- $_ := set $pod "serviceAccountName" (include "metallb.rename" (dict "root" .root "kind" "ServiceAccount" "name" $component)) }}
{{- include "metallb.override" (dict "in" $pod.nodeSelector "by" $c.nodeSelector) }}
{{- include "metallb.override" (dict "in" $pod.securityContext "by" $c.securityContext) }}
{{- range $key := list "affinity" "tolerations" "priorityClassName" "runtimeClassName" }}
{{- with index $c $key }}{{ $_ := set $pod $key . }}{{ end }}
{{- end }}
{{- with .root.Values.imagePullSecrets }}{{ $_ := set $pod "imagePullSecrets" . }}{{ end }}

{{- /* the container */ -}}
{{- $box := first $pod.containers }}
{{- $_ := set $box "image" (include "metallb.image" .root) }}
{{- $_ := set $box "imagePullPolicy" (dig "image" "pullPolicy" "" $c | default .root.Values.image.pullPolicy) }}
{{- $_ := set $box "args" (include "metallb.args" . | fromYamlArray) }}
{{- with $c.resources }}{{ $_ := set $box "resources" . }}{{ end }}
{{- $ports := list (dict "name" "metricshttps" "containerPort" (int .root.Values.prometheus.metricsPort)) }}
{{- if or (not .operator) (eq $c.webhookMode "onlywebhook") }}
{{- $ports = append $ports (dict "name" "webhook-server" "containerPort" 9443) }}
{{- end }}
{{- $_ := set $box "ports" $ports }}
{{- range $probe := list "livenessProbe" "readinessProbe" }}
{{- $said := index $c $probe | default dict }}
{{- if eq (toString $said.enabled) "false" }}
{{- $_ := unset $box $probe }}
{{- else }}
{{- include "metallb.override" (dict "in" (index $box $probe) "by" (omit $said "enabled" "port")) }}
{{- $_ := set (index $box $probe) "httpGet" (dict "path" (index $box $probe "httpGet" "path") "port" (int $c.livenessProbe.port)) }}
{{- end }}
{{- end }}

{{- /* the environment: what the operator looks after has other names here */ -}}
{{- $full := include "metallb.fullname" .root }}
{{- $values := dict "METALLB_DEPLOYMENT" $name "METALLB_ML_SECRET_NAME" (include "metallb.gossipSecret" .root)
  "METALLB_SPEAKER_ACCOUNT" (include "metallb.account" (dict "root" .root "program" "speaker"))
  "METALLB_WEBHOOK_DEPLOYMENT" (ternary (printf "%s-webhook-server" $full) "" (eq $c.webhookMode "enabled")) }}
{{- range $box.env }}
{{- if hasKey $values .name }}{{ $_ := set . "value" (index $values .name) }}{{ end }}
{{- end }}

{{- with include "metallb.metricsSecret" .root }}
{{- $_ := set $pod "volumes" (list (dict "name" "metrics-certs" "secret" (dict "secretName" .))) }}
{{- $_ := set $box "volumeMounts" (list (dict "name" "metrics-certs" "mountPath" "/etc/metrics" "readOnly" true)) }}
{{- end }}
{{- if .operator }}
{{- with $c.extraContainers }}{{ $_ := set $pod "containers" (concat $pod.containers .) }}{{ end }}
{{- end }}
{{- end }}

{{- /* Sets all keys of a map in another; unlike merge also those that are false or 0. Prints nothing. */ -}}
{{- define "metallb.override" -}}
{{- $in := .in }}
{{- range $key, $value := .by }}{{ $_ := set $in $key $value }}{{ end }}
{{- end }}

{{- /* In older values.yaml files it stands in another place. */ -}}
{{- define "metallb.metricsSecret" -}}
{{- .Values.tls.controllerMetricsTLSSecret | default .Values.prometheus.controllerMetricsTLSSecret | default "" }}
{{- end }}

{{- /* "true" while the Deployment of that name runs another program than ours. */ -}}
{{- define "metallb.isMetalLBs" -}}
{{- range dig "spec" "template" "spec" "containers" list (lookup "apps/v1" "Deployment" .root.Release.Namespace .name) }}
{{- if and (eq .name "controller") (not (has "/operator" (.command | default list))) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* The programs' flags, as a YAML list; those with the program's own default are left out. */ -}}
{{- define "metallb.args" -}}
{{- $v := .root.Values }}
{{- $c := $v.controller }}
- --port={{ int $v.prometheus.metricsPort }}
- --log-level={{ $c.logLevel }}
{{- if not .operator }}
- --webhook-mode=onlywebhook
{{- else if ne $c.webhookMode "enabled" }}
- --webhook-mode={{ $c.webhookMode }}
{{- end }}
{{- if ne (int $c.livenessProbe.port) 17472 }}
- --health-probe-port={{ int $c.livenessProbe.port }}
{{- end }}
{{- /* tlsMinVersion and tlsCipherSuites are of older values.yaml files */ -}}
{{- with $v.tls.minVersion | default $c.tlsMinVersion }}
- --tls-min-version={{ . }}
{{- end }}
{{- with $v.tls.cipherSuites | default $c.tlsCipherSuites }}
- --tls-cipher-suites={{ . }}
{{- end }}
{{- with $v.tls.curvePreferences }}
- --tls-curve-preferences={{ . }}
{{- end }}
{{- if include "metallb.metricsSecret" .root }}
- --metrics-cert-dir=/etc/metrics
{{- end }}
{{- if .operator }}
{{- if not $v.speaker.enabled }}
- --manage-speakers=false
{{- end }}
{{- if ne (int $v.prometheus.metricsPort) 9120 }}
- --speaker-port={{ int $v.prometheus.metricsPort }}
{{- end }}
{{- if ne (int $v.speaker.livenessProbe.port) 17472 }}
- --speaker-health-probe-port={{ int $v.speaker.livenessProbe.port }}
{{- end }}
{{- if ne (int $v.speaker.memberlist.mlBindPort) 7946 }}
- --ml-bind-port={{ int $v.speaker.memberlist.mlBindPort }}
{{- end }}
{{- if $v.prometheus.serviceMonitor.enabled }}
- --deploy-servicemonitors
{{- end }}
{{- if eq (toString $v.networkpolicies.enabled) "false" }}
- --disable-network-policies
{{- end }}
{{- end }}
{{- end }}
