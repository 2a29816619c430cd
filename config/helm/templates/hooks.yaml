{{- /*
wait:   fails the release unless all speakers become ready. Helm does not watch the DaemonSet, which is the operator's.
remove: withdraws all announcements and unregisters the webhooks before Helm deletes anything.
The lookup keeps both Jobs out of the output of `helm template`, where kubectl would run them on installation.
*/ -}}
{{- include "metallb.defaults" . }}
{{- if and .Values.controller.enabled (lookup "v1" "Namespace" "" "kube-system") }}
{{- $hooks := dict "remove" "pre-delete" }}
{{- if and .Values.speaker.enabled (ne .Values.controller.webhookMode "onlywebhook")
  (ne (toString .Values.speaker.updateStrategy.type) "OnDelete") }}
{{- $_ := set $hooks "wait" "post-install,post-upgrade,post-rollback" }}
{{- end }}
{{- range $command, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "metallb.fullname" $ }}-{{ $command }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "metallb.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- if eq $command "remove" }}
  backoffLimit: 3
  activeDeadlineSeconds: 120
  {{- else }}
  backoffLimit: 0
  {{- end }}
  template:
    metadata:
      labels: {{- include "metallb.selector" $ | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "metallb.account" (dict "root" $ "program" "controller") }}
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $nodes := dict "kubernetes.io/os" "linux" }}
      {{- include "metallb.overrideStrings" (dict "in" $nodes "by" $.Values.controller.nodeSelector) }}
      nodeSelector: {{- toYaml $nodes | nindent 8 }}
      {{- with $.Values.controller.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: {{ $command }}
          image: {{ include "metallb.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [/kubectl-metallb, {{ $command }}, --namespace={{ $.Release.Namespace }}]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
{{- end }}
{{- end }}
