{{- /* config/operator and config/webhook. The values under `controller` apply to both Deployments. */ -}}
{{- include "metallb.defaults" . }}
{{- include "metallb.guard" . }}
{{- $c := .Values.controller }}
{{- $full := include "metallb.fullname" . }}
{{- $hasServer := eq $c.webhookMode "enabled" }}
{{- range splitList "\n---\n" (.Files.Get "files/default.yaml") }}
{{- if and (contains "\nkind: Service\n" .) (ne $c.webhookMode "disabled") }}
{{- $o := fromYaml . }}
{{- include "metallb.adopt" (dict "root" $ "o" $o) }}
---
{{ toYaml $o }}
{{- else if and (contains "\nkind: Deployment\n" .) $c.enabled }}
{{- $o := fromYaml . }}
{{- $isOperator := eq $o.metadata.name "controller" }}
{{- $_ := set $o.spec "replicas" (int $c.replicas) }}
{{- with $c.strategy }}{{ $_ := set $o.spec "strategy" . }}{{ end }}
{{- $flags := dict "webhook-mode" "onlywebhook" }}
{{- $env := dict "METALLB_WEBHOOK_DEPLOYMENT" (ternary (print $full "-webhook-server") "" $hasServer) }}
{{- $_ := set $env "METALLB_BGP_TYPE" (include "metallb.backend" $) }}
{{- if $isOperator }}
{{- $flags = dict "manage-speakers" (toString $.Values.speaker.enabled) "disable-network-policies" true
  "webhook-mode" $c.webhookMode "webhook-failure-policy" $.Values.crds.validationFailurePolicy }}
{{- $_ := set $env "METALLB_DEPLOYMENT" (print $full "-controller") }}
{{- $_ := set $env "METALLB_DAEMONSET" (print $full "-speaker") }}
{{- $_ := set $env "METALLB_ML_SECRET_NAME" (include "metallb.gossipSecret" $) }}
{{- $_ := set $env "METALLB_SPEAKER_SERVICE_ACCOUNT" (include "metallb.account" (dict "root" $ "program" "speaker")) }}
{{- if eq $c.webhookMode "onlywebhook" }}
{{- $container := first $o.spec.template.spec.containers }}
{{- $_ := set $container "ports" (append $container.ports (dict "name" "webhook-server" "containerPort" 9443)) }}
{{- end }}
{{- $live := lookup "apps/v1" "Deployment" $.Release.Namespace $env.METALLB_DEPLOYMENT }}
{{- range dig "spec" "template" "spec" "containers" list $live }}
{{- if and (eq .name "controller") (not (has "/operator" (.command | default list))) }}
{{- /* Stop MetalLB's controller before the operator starts; otherwise both would allocate IPs. */}}
{{- $_ := set $o.spec "strategy" (dict "type" "RollingUpdate" "rollingUpdate" (dict "maxSurge" 0 "maxUnavailable" "100%")) }}
{{- end }}
{{- end }}
{{- else }}
{{- /* Otherwise the operator would share ownership of the image field, and the next upgrade would conflict. */}}
{{- $_ := set $o.metadata "annotations" (dict "metallb.io/unmanaged" "true") }}
{{- end }}
{{- if or $isOperator $hasServer }}
---
{{ include "metallb.workload" (dict "root" $ "o" $o "section" "controller" "flags" $flags "env" $env "ports" dict) }}
{{- end }}
{{- end }}
{{- end }}
