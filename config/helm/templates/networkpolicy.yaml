{{- include "metallb.defaults" . }}
{{- if .Values.networkpolicies.enabled }}
# Restricts ingress to the operator and webhook pods to the metrics and webhook ports.
# NetworkPolicies do not apply to speakers, which use the host network.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
    component: controller
spec:
  podSelector:
    matchLabels:
      app: metallb
    matchExpressions:
      - {key: component, operator: In, values: [controller, webhook-server]}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: metricshttps
          protocol: TCP
        - port: webhook-server
          protocol: TCP
{{- end }}
{{- if .Values.networkpolicies.defaultDeny }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Ingress]
{{- end }}
