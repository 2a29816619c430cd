{{- /* The operator fills it in once the webhooks are served. It is here to go with the chart: what is registered without
being served refuses every write. */ -}}
{{- include "metallb.defaults" . }}
{{- if ne .Values.controller.webhookMode "disabled" }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: metallb-webhook-configuration
  labels: {{- include "metallb.labels" . | nindent 4 }}
{{- end }}
