{{- include "metallb.defaults" . }}
{{- $s := .Values.speaker }}
{{- if and $s.enabled .Values.canary.enabled }}
{{- $pod := dict "root" . "component" "canary" "values" (pick $s "labels") }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "metallb.fullname" . }}-canary
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
spec:
  revisionHistoryLimit: 3
  # A node whose canary is being replaced is checked against the other canaries.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 25%
  selector:
    matchLabels: {{- include "metallb.podSelector" $pod | nindent 6 }}
  template:
    metadata:
      labels: {{- include "metallb.podLabels" $pod | nindent 8 }}
    spec:
      {{- include "metallb.speakerPlacement" . | nindent 6 }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 2
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: canary
          image: {{ include "metallb.image" . | quote }}
          imagePullPolicy: {{ $s.image.pullPolicy | default .Values.image.pullPolicy }}
          command: [/metallb-canary]
          resources:
            {{- with .Values.canary.resources }}
            {{- toYaml . | nindent 12 }}
            {{- else }}
            requests:
              cpu: 5m
              memory: 8Mi
            {{- end }}
          ports:
            - name: echo
              containerPort: 7949
              protocol: TCP
          readinessProbe:
            tcpSocket:
              port: echo
            periodSeconds: 2
            timeoutSeconds: 1
            failureThreshold: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
{{- range $name, $policy := dict "metallb-canary" "Local" "metallb-canary-cluster" "Cluster" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
spec:
  type: NodePort
  externalTrafficPolicy: {{ $policy }}
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "metallb.podSelector" $pod | nindent 4 }}
  ports:
    - port: 7949
      protocol: TCP
      targetPort: 7949
{{- end }}
{{- if or .Values.networkpolicies.enabled .Values.networkpolicies.defaultDeny }}
---
# Admits the node checks, even if the namespace denies ingress by default. Their source IPs depend on the CNI plugin.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: canary
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app: metallb
      component: canary
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 7949
          protocol: TCP
{{- end }}
{{- end }}
