{{- /* Withdraws all announcements and unregisters the webhooks before Helm deletes anything. The lookup keeps the Job out
of the output of `helm template`, where kubectl would run it on installation. */ -}}
{{- include "metallb.defaults" . }}
{{- if and .Values.controller.enabled (lookup "v1" "Namespace" "" "kube-system") }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "metallb.fullname" . }}-remove
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 120
  template:
    metadata:
      labels: {{- include "metallb.selector" . | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "metallb.account" (dict "root" . "program" "controller") }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $nodes := dict "kubernetes.io/os" "linux" }}
      {{- include "metallb.overrideStrings" (dict "in" $nodes "by" .Values.controller.nodeSelector) }}
      nodeSelector: {{- toYaml $nodes | nindent 8 }}
      {{- with .Values.controller.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: remove
          image: {{ include "metallb.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/kubectl-metallb, remove, --namespace={{ .Release.Namespace }}]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
{{- end }}
