{{- include "metallb.defaults" . }}
{{- $s := .Values.speaker }}
{{- if $s.enabled }}
{{- include "metallb.checkSpeaker" . }}
{{- $name := print (include "metallb.fullname" .) "-speaker" }}
{{- $excluded := include "metallb.excludedInterfaces" . }}
{{- /* Speakers read the excluded interfaces only at startup, so a change must replace the pods. */}}
{{- $pod := dict "root" . "component" "speaker" "values" $s "annotations" (dict "metallb.io/exclude-interfaces" (sha256sum $excluded)) }}
{{- $settings := include "metallb.settings" . | fromYaml }}
{{- $anyDataPlane := or .Values.dataPlane.enabled (kindIs "invalid" .Values.dataPlane.enabled) }}
{{- $fullDataPlane := and $anyDataPlane (or .Values.dataPlane.enabled .Values.dataPlane.keepConnections) }}
{{- $metricsPort := int .Values.prometheus.metricsPort }}
{{- $gossipPort := int $s.memberlist.mlBindPort }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
data:
  excludel2.yaml: |
    announcedInterfacesToExclude: {{ $excluded }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.workloadLabels" $pod | nindent 4 }}
  annotations:
    metallb.io/version: {{ quote .Chart.AppVersion }}
    {{- if $fullDataPlane }}
    # A terminating speaker leaves its nftables rules to the next pod.
    metallb.io/data-plane: "true"
    {{- end }}
spec:
  revisionHistoryLimit: 3
  # Update one node at a time, and continue only after the new speaker is Ready.
  minReadySeconds: 1
  {{- $strategy := deepCopy $s.updateStrategy }}
  {{- if ne (toString $strategy.type) "OnDelete" }}
  {{- $strategy = merge $strategy (dict "type" "RollingUpdate" "rollingUpdate" (dict "maxUnavailable" 1)) }}
  {{- end }}
  updateStrategy: {{- toYaml $strategy | nindent 4 }}
  selector:
    matchLabels: {{- include "metallb.podSelector" $pod | nindent 6 }}
  template:
    metadata: {{- include "metallb.podMetadata" $pod | nindent 6 }}
    spec:
      serviceAccountName: {{ include "metallb.account" $pod }}
      {{- include "metallb.speakerPlacement" . | nindent 6 }}
      hostNetwork: true
      terminationGracePeriodSeconds: 30
      {{- $security := dict "seccompProfile" (dict "type" "RuntimeDefault") }}
      {{- include "metallb.override" (dict "in" $security "by" $s.securityContext) }}
      securityContext: {{- toYaml $security | nindent 8 }}
      containers:
        - name: speaker
          command: [/speaker]
          args:
            {{- include "metallb.args" $pod | nindent 12 }}
            # Without this Service, nodes are not checked. Enabling them thus needs no rollout.
            - --canary-service=metallb-canary
            {{- if ne (toString .Values.nodeChecks.timeout) "3s" }}
            - {{ print "--node-check-timeout=" .Values.nodeChecks.timeout | quote }}
            {{- end }}
            {{- range $flag, $value := $settings }}
            - {{ print "--" $flag "=" $value | quote }}
            {{- end }}
            {{- with int (include "metallb.string" $s.gratuitousARPInterval) }}
            - --gratuitous-arp-interval={{ . }}
            {{- end }}
            {{- if $fullDataPlane }}
            - --data-plane=true
            {{- else if $anyDataPlane }}
            - --default-bypass=true
            {{- end }}
            {{- if and $anyDataPlane (kindIs "bool" .Values.dataPlane.keepConnections) }}
            - --keep-connections={{ .Values.dataPlane.keepConnections }}
            {{- end }}
            {{- if .Values.markPodsNotReady }}
            - --mark-pods-not-ready=true
            {{- end }}
            {{- if and .Values.frrk8s.external .Values.frrk8s.secretPassthrough }}
            - --frrk8s-secret-passthrough=true
            {{- end }}
          env:
            - name: METALLB_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: METALLB_NODE_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: spec.nodeName
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: METALLB_HOST
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIPs
            {{- if $s.memberlist.enabled }}
            - name: METALLB_ML_BIND_ADDR
              {{- with $s.memberlist.mlBindAddrOverride }}
              value: {{ quote . }}
              {{- else }}
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
              {{- end }}
            {{- end }}
            # Also selects MetalLB's speakers during a migration.
            - name: METALLB_ML_LABELS
              value: app.kubernetes.io/name={{ include "metallb.name" . }},app.kubernetes.io/component=speaker
            - name: METALLB_ML_SECRET_KEY_PATH
              value: {{ quote $s.memberlist.mlSecretKeyPath }}
            - name: METALLB_PASSWORDS_SECRET
              value: metallb-speaker-passwords
            - name: METALLB_ML_BIND_PORT
              value: {{ quote $gossipPort }}
            - name: METALLB_DAEMONSET
              value: {{ $name }}
            - name: METALLB_BGP_TYPE
              value: {{ include "metallb.backend" . }}
          {{- if or $metricsPort $s.memberlist.enabled }}
          ports:
            {{- with $metricsPort }}
            - name: metricshttps
              containerPort: {{ . }}
              protocol: TCP
            {{- end }}
            {{- if $s.memberlist.enabled }}
            - name: memberlist-tcp
              containerPort: {{ $gossipPort }}
              protocol: TCP
            - name: memberlist-udp
              containerPort: {{ $gossipPort }}
              protocol: UDP
            {{- with int (index $settings "heartbeat-port") }}
            - name: heartbeat
              containerPort: {{ . }}
              protocol: UDP
            {{- end }}
            {{- end }}
          {{- end }}
          {{- include "metallb.container" $pod | nindent 10 }}
          securityContext:
            # Added capabilities are not effective for a non-root user.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add:
                - NET_RAW
                {{- if $anyDataPlane }}
                - NET_ADMIN
                {{- end }}
                {{- if eq (int $s.settings.bgpListenPort) 179 }}
                - NET_BIND_SERVICE
                {{- end }}
          volumeMounts:
            - name: memberlist
              mountPath: {{ quote $s.memberlist.mlSecretKeyPath }}
              readOnly: true
            - name: metallb-excludel2
              mountPath: /etc/metallb
              readOnly: true
            - name: memberlist-config
              mountPath: /etc/metallb/memberlist
              readOnly: true
            {{- if include "metallb.metricsSecret" $pod }}
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
            {{- end }}
        {{- with $s.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        # The kubelet delays the speaker until the operator has created the gossip key.
        - name: memberlist
          projected:
            defaultMode: 420
            sources:
              - secret:
                  name: {{ include "metallb.gossipSecret" . | quote }}
                  optional: {{ not $s.memberlist.enabled }}
              - secret:
                  name: {{ include "metallb.gossipSecret" . }}-keys
                  optional: true
        - name: metallb-excludel2
          configMap:
            name: metallb-excludel2
            defaultMode: 256
        - name: memberlist-config
          configMap:
            name: metallb-memberlist-config
            optional: true
        {{- with include "metallb.metricsSecret" $pod }}
        - name: metrics-certs
          secret:
            secretName: {{ quote . }}
        {{- end }}
{{- end }}
