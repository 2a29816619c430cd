{{- include "metallb.defaults" . }}
{{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
# The permission to write this one object would let the operator receive every Secret and token that passes admission.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "metallb.fullname" . }}-webhook-rules
  labels: {{- include "metallb.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  # The defaults are written out, because a GitOps tool compares this field as a whole.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [validatingwebhookconfigurations]
        resourceNames: [metallb-webhook-configuration]
        scope: "*"
  validations:
    - message: the webhooks may only match resources of the API group metallb.io
      reason: Forbidden
      expression: >-
        object.?webhooks.orValue([]).all(webhook,
        webhook.?rules.orValue([]).all(rule, rule.apiGroups == ["metallb.io"]))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "metallb.fullname" . }}-webhook-rules
  labels: {{- include "metallb.labels" . | nindent 4 }}
spec:
  policyName: {{ include "metallb.fullname" . }}-webhook-rules
  validationActions: [Deny]
{{- end }}
