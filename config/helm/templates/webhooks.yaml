{{- /* The operator adds the webhooks once the server is ready. The chart owns this object so that uninstalling deletes it:
a registered webhook without a server would reject every write. */ -}}
{{- include "metallb.defaults" . }}
{{- if ne .Values.controller.webhookMode "disabled" }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: metallb-webhook-configuration
  labels: {{- include "metallb.labels" . | nindent 4 }}
{{- end }}
