{{- /*
Applies the values that all workloads have in common, and prints the workload.
  o:       a Deployment or DaemonSet from files/
  section: the key of its values, "controller" or "speaker"
  flags:   additional flags by name; empty ones are omitted
  env:     environment variables by name, added or replaced; empty ones are removed
  ports:   container ports by name; 0 removes the port
*/ -}}
{{- define "metallb.workload" -}}
{{- $v := .root.Values }}
{{- $own := index $v .section }}
{{- $component := .o.metadata.name }}
{{- $pod := .o.spec.template.spec }}
{{- $meta := .o.spec.template.metadata }}

{{- /* Selectors are immutable, so they must equal those of MetalLB's chart. */}}
{{- $selector := set (include "metallb.selector" .root | fromYaml) "app.kubernetes.io/component" $component }}
{{- $labels := dict }}
{{- include "metallb.overrideStrings" (dict "in" $labels "by" $own.labels) }}
{{- $labels = merge (dict) $selector $meta.labels $labels }}
{{- $name := printf "%s-%s" (include "metallb.fullname" .root) $component }}
{{- include "metallb.override" (dict "in" .o.metadata "by" (dict "name" $name "namespace" .root.Release.Namespace "labels" $labels)) }}
{{- include "metallb.adopt" . }}
{{- $_ := set .o.spec.selector "matchLabels" $selector }}
{{- $_ := set $meta "labels" $labels }}

{{- $annotations := omit $meta.annotations "prometheus.io/scrape" "prometheus.io/port" }}
{{- if $v.prometheus.scrapeAnnotations }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by"
  (dict "prometheus.io/scrape" true "prometheus.io/scheme" "https" "prometheus.io/port" $v.prometheus.metricsPort)) }}
{{- end }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by" $own.podAnnotations) }}
{{- $_ := unset $meta "annotations" }}
{{- with $annotations }}{{ $_ := set $meta "annotations" . }}{{ end }}

{{- $_ := set $pod "serviceAccountName" (include "metallb.rename" (dict "root" .root "kind" "ServiceAccount" "name" $component)) }}
{{- include "metallb.overrideStrings" (dict "in" $pod.nodeSelector "by" $own.nodeSelector) }}
{{- include "metallb.override" (dict "in" $pod.securityContext "by" $own.securityContext) }}
{{- range $key := list "affinity" "priorityClassName" "runtimeClassName" }}
{{- with index $own $key }}{{ $_ := set $pod $key . }}{{ end }}
{{- end }}
{{- with $own.tolerations }}{{ $_ := set $pod "tolerations" (concat ($pod.tolerations | default list) .) }}{{ end }}
{{- with $v.imagePullSecrets }}{{ $_ := set $pod "imagePullSecrets" . }}{{ end }}
{{- if and $own.extraContainers (ne $component "webhook-server") }}
{{- $_ := set $pod "containers" (concat $pod.containers $own.extraContainers) }}
{{- end }}

{{- $container := first $pod.containers }}
{{- $_ := set $container "image" (include "metallb.image" .root) }}
{{- $_ := set $container "imagePullPolicy" ($own.image.pullPolicy | default $v.image.pullPolicy) }}
{{- with $own.resources }}{{ $_ := set $container "resources" . }}{{ end }}
{{- $key := print .section "MetricsTLSSecret" }}
{{- with index $v.tls $key | default (index $v.prometheus $key) }}
{{- $_ := set $pod "volumes" (append ($pod.volumes | default list) (dict "name" "metrics-certs" "secret" (dict "secretName" .))) }}
{{- $mount := dict "name" "metrics-certs" "mountPath" "/etc/metrics" "readOnly" true }}
{{- $_ := set $container "volumeMounts" (append ($container.volumeMounts | default list) $mount) }}
{{- $_ := set $.flags "metrics-cert-dir" $mount.mountPath }}
{{- end }}
{{- $scope := dict "root" .root "own" $own "container" $container "flags" .flags "env" .env "ports" .ports }}
{{- range list "args" "env" "ports" "probes" }}{{ include (print "metallb." .) $scope }}{{ end }}
{{- toYaml .o }}
{{- end }}

{{- define "metallb.args" -}}
{{- $v := .root.Values }}
{{- $args := list (printf "--port=%d" (int $v.prometheus.metricsPort)) (print "--log-level=" .own.logLevel) }}
{{- $common := dict
  "health-probe-port" (int .own.livenessProbe.port)
  "lb-class" $v.loadBalancerClass
  "tls-min-version" ($v.tls.minVersion | default $v.controller.tlsMinVersion)
  "tls-cipher-suites" ($v.tls.cipherSuites | default $v.controller.tlsCipherSuites)
  "tls-curve-preferences" $v.tls.curvePreferences }}
{{- if $v.frrk8s.external }}
{{- $_ := set $common "frrk8s-namespace" (required "frrk8s.namespace is required with frrk8s.external" $v.frrk8s.namespace) }}
{{- end }}
{{- range $flag, $value := merge $common .flags }}
{{- if $value }}{{ $args = append $args (printf "--%s=%v" $flag $value) }}{{ end }}
{{- end }}
{{- $_ := set .container "args" $args }}
{{- end }}

{{- define "metallb.env" -}}
{{- $given := .env }}
{{- $env := list }}
{{- range .container.env }}
{{- if not (hasKey $given .name) }}{{ $env = append $env . }}{{ end }}
{{- end }}
{{- range $name, $value := $given }}
{{- if $value }}{{ $env = append $env (dict "name" $name "value" (toString $value)) }}{{ end }}
{{- end }}
{{- $_ := set .container "env" $env }}
{{- end }}

{{- define "metallb.ports" -}}
{{- $given := set .ports "metricshttps" .root.Values.prometheus.metricsPort }}
{{- $ports := list }}
{{- range $port := .container.ports }}
{{- with int (dig .name .containerPort $given) }}{{ $ports = append $ports (set $port "containerPort" .) }}{{ end }}
{{- end }}
{{- $_ := unset .container "ports" }}
{{- with $ports }}{{ $_ := set $.container "ports" . }}{{ end }}
{{- end }}

{{- define "metallb.probes" -}}
{{- range $name := list "livenessProbe" "readinessProbe" }}
{{- $given := index $.own $name }}
{{- $probe := index $.container $name }}
{{- $_ := set $probe.httpGet "port" (int $.own.livenessProbe.port) }}
{{- range $key := list "initialDelaySeconds" "periodSeconds" "timeoutSeconds" "successThreshold" "failureThreshold" }}
{{- /* The API server drops a 0, which GitOps tools would report as drift. */}}
{{- with int (index $given $key) }}{{ $_ := set $probe $key . }}{{ else }}{{ $_ := unset $probe $key }}{{ end }}
{{- end }}
{{- if not $given.enabled }}{{ $_ := unset $.container $name }}{{ end }}
{{- end }}
{{- end }}
