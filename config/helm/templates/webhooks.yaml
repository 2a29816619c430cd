{{- include "metallb.defaults" . }}
{{- $c := .Values.controller }}
{{- if and $c.enabled (ne $c.webhookMode "disabled") }}
# The operator adds the webhooks once the server is ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: metallb-webhook-configuration
  labels: {{- include "metallb.labels" . | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: metallb-webhook-service
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
spec:
  # The named target port selects the pods that serve the webhooks.
  selector:
    app: metallb
  ports:
    - name: webhook
      port: 443
      protocol: TCP
      targetPort: webhook-server
{{- end }}
{{- if and $c.enabled (eq $c.webhookMode "enabled") }}
{{- $name := print (include "metallb.fullname" .) "-webhook-server" }}
{{- $pod := dict "root" . "component" "webhook-server" "values" $c }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
spec:
  replicas: {{ int $c.replicas }}
  revisionHistoryLimit: 3
  {{- with $c.strategy }}
  strategy: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels: {{- include "metallb.podSelector" $pod | nindent 6 }}
  template:
    metadata: {{- include "metallb.podMetadata" $pod | nindent 6 }}
    spec:
      serviceAccountName: {{ include "metallb.account" $pod }}
      {{- include "metallb.deploymentPod" $pod | nindent 6 }}
      containers:
        - name: webhook-server
          command: [/operator]
          args:
            {{- include "metallb.args" $pod | nindent 12 }}
            - --webhook-mode=onlywebhook
            - --manage-speakers=false
          env:
            - name: METALLB_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: METALLB_WEBHOOK_DEPLOYMENT
              value: {{ $name }}
            - name: METALLB_BGP_TYPE
              value: {{ include "metallb.backend" . }}
          ports:
            {{- with int .Values.prometheus.metricsPort }}
            - name: metricshttps
              containerPort: {{ . }}
            {{- end }}
            - name: webhook-server
              containerPort: 9443
          {{- include "metallb.container" $pod | nindent 10 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- if include "metallb.metricsSecret" $pod }}
          volumeMounts:
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
          {{- end }}
{{- end }}
