{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
The parts that the workloads have in common. Each template takes a dictionary:
  root:      the chart's context
  component: controller, webhook-server, speaker or canary
  values:    .Values.controller or .Values.speaker
*/ -}}

{{- /* Selectors are immutable, so they must equal those of MetalLB's chart. */ -}}
{{- define "metallb.podSelector" -}}
{{ include "metallb.selector" .root }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- /* The labels from the values, except those that the chart sets. */ -}}
{{- define "metallb.extraLabels" -}}
{{- range $key, $value := omit .values.labels "app" "component" "helm.sh/chart" "app.kubernetes.io/name"
  "app.kubernetes.io/instance" "app.kubernetes.io/component" "app.kubernetes.io/version" "app.kubernetes.io/managed-by" }}
{{ quote $key }}: {{ include "metallb.string" $value | quote }}
{{- end }}
{{- end }}

{{- define "metallb.workloadLabels" -}}
{{ include "metallb.labels" .root }}
app.kubernetes.io/component: {{ .component }}
component: {{ .component }}
{{- include "metallb.extraLabels" . }}
{{- end }}

{{- define "metallb.podLabels" -}}
{{ include "metallb.podSelector" . }}
app: metallb
component: {{ .component }}
{{- include "metallb.extraLabels" . }}
{{- end }}

{{- /* The labels and annotations of a pod template. .annotations are added to those from the values. */ -}}
{{- define "metallb.podMetadata" -}}
labels: {{- include "metallb.podLabels" . | nindent 2 }}
{{- $annotations := deepCopy (.annotations | default dict) }}
{{- with .root.Values.prometheus }}
{{- if .scrapeAnnotations }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by"
  (dict "prometheus.io/scrape" true "prometheus.io/scheme" "https" "prometheus.io/port" .metricsPort)) }}
{{- end }}
{{- end }}
{{- include "metallb.overrideStrings" (dict "in" $annotations "by" .values.podAnnotations) }}
{{- with $annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "metallb.nodeSelector" -}}
{{- $selector := dict "kubernetes.io/os" "linux" }}
{{- include "metallb.overrideStrings" (dict "in" $selector "by" .values.nodeSelector) }}
{{- toYaml $selector }}
{{- end }}

{{- /* Up to Kubernetes 1.23, kubeadm sets only the first taint. */ -}}
{{- define "metallb.controlPlaneTolerations" -}}
- key: node-role.kubernetes.io/master
  operator: Exists
  effect: NoSchedule
- key: node-role.kubernetes.io/control-plane
  operator: Exists
  effect: NoSchedule
{{- end }}

{{- /* The pod-level fields of both Deployments. */ -}}
{{- define "metallb.deploymentPod" -}}
priorityClassName: {{ .values.priorityClassName | default "system-cluster-critical" | quote }}
{{- with .values.runtimeClassName }}
runtimeClassName: {{ quote . }}
{{- end }}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
terminationGracePeriodSeconds: 15
nodeSelector: {{- include "metallb.nodeSelector" . | nindent 2 }}
tolerations:
  {{- include "metallb.controlPlaneTolerations" . | nindent 2 }}
  {{- with .values.tolerations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
affinity:
  {{- with .values.affinity }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              app: metallb
              component: {{ .component }}
  {{- end }}
{{- $security := dict "runAsNonRoot" true "runAsUser" 65534 "fsGroup" 65534 "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- include "metallb.override" (dict "in" $security "by" .values.securityContext) }}
securityContext: {{- toYaml $security | nindent 2 }}
{{- with include "metallb.metricsSecret" . }}
volumes:
  - name: metrics-certs
    secret:
      secretName: {{ quote . }}
{{- end }}
{{- end }}

{{- /* The name of the Secret with the metrics certificate, or nothing. */ -}}
{{- define "metallb.metricsSecret" -}}
{{- $key := eq .component "speaker" | ternary "speakerMetricsTLSSecret" "controllerMetricsTLSSecret" }}
{{- index .root.Values.tls $key | default (index .root.Values.prometheus $key) }}
{{- end }}

{{- /* The flags that all programs accept. */ -}}
{{- define "metallb.args" -}}
{{- $v := .root.Values }}
{{- $tls := dict "minVersion" ($v.tls.minVersion | default $v.controller.tlsMinVersion)
  "cipherSuites" ($v.tls.cipherSuites | default $v.controller.tlsCipherSuites) "curvePreferences" $v.tls.curvePreferences }}
{{- include "metallb.checkTLS" $tls -}}
- --port={{ int $v.prometheus.metricsPort }}
- --log-level={{ .values.logLevel }}
- --health-probe-port={{ int .values.livenessProbe.port }}
{{- with $v.loadBalancerClass }}
- {{ print "--lb-class=" . | quote }}
{{- end }}
{{- with $tls.minVersion }}
- {{ print "--tls-min-version=" . | quote }}
{{- end }}
{{- with $tls.cipherSuites }}
- {{ print "--tls-cipher-suites=" . | quote }}
{{- end }}
{{- with $tls.curvePreferences }}
- {{ print "--tls-curve-preferences=" . | quote }}
{{- end }}
{{- if include "metallb.metricsSecret" . }}
- --metrics-cert-dir=/etc/metrics
{{- end }}
{{- if $v.frrk8s.external }}
- {{ required "frrk8s.namespace is required with frrk8s.external" $v.frrk8s.namespace | print "--frrk8s-namespace=" | quote }}
{{- end }}
{{- end }}

{{- /* A container's image, resources and probes. */ -}}
{{- define "metallb.container" -}}
image: {{ include "metallb.image" .root | quote }}
imagePullPolicy: {{ .values.image.pullPolicy | default .root.Values.image.pullPolicy }}
resources:
  {{- with .values.resources }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  requests:
    cpu: 20m
    memory: 32Mi
  {{- end }}
{{- range $name, $path := dict "livenessProbe" "/healthz" "readinessProbe" "/readyz" }}
{{- $probe := index $.values $name }}
{{- if $probe.enabled }}
{{ $name }}:
  httpGet:
    path: {{ $path }}
    port: {{ int $.values.livenessProbe.port }}
    {{- if eq $.component "speaker" }}
    host: 127.0.0.1
    {{- end }}
  {{- range $key := list "initialDelaySeconds" "periodSeconds" "timeoutSeconds" "successThreshold" "failureThreshold" }}
  {{- /* The API server drops a 0, which GitOps tools would report as drift. */}}
  {{- with int (index $probe $key) }}
  {{ $key }}: {{ . }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
