# The default speaker DaemonSet. The operator adds the namespace, image and arguments, and applies the
# overrides from the MetalLB resource.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: speaker
  labels:
    app: metallb
    component: speaker
spec:
  revisionHistoryLimit: 3
  # Update one node at a time, and continue only after the new speaker is Ready (/readyz).
  minReadySeconds: 1
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
  selector:
    matchLabels:
      app: metallb
      component: speaker
  template:
    metadata:
      annotations:
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
      labels:
        app: metallb
        component: speaker
    spec:
      # The node's VIPs depend on the speaker, so it must be evicted or OOM-killed last.
      priorityClassName: system-node-critical
      hostNetwork: true
      terminationGracePeriodSeconds: 30
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      containers:
        - name: speaker
          imagePullPolicy: IfNotPresent
          command: [/speaker]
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
            - name: METALLB_ML_BIND_ADDR
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: METALLB_ML_LABELS
              value: app=metallb,component=speaker
            - name: METALLB_ML_SECRET_KEY_PATH
              value: /etc/ml_secret_key
            - name: METALLB_PASSWORDS_SECRET
              value: metallb-speaker-passwords
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          ports:
            - name: metricshttps
              containerPort: 9120
              protocol: TCP
            - name: memberlist-tcp
              containerPort: 7946
              protocol: TCP
            - name: memberlist-udp
              containerPort: 7946
              protocol: UDP
            - name: heartbeat
              containerPort: 7947
              protocol: UDP
          livenessProbe:
            httpGet:
              path: /healthz
              port: 17472
              host: 127.0.0.1
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 1
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: 17472
              host: 127.0.0.1
            periodSeconds: 2
            timeoutSeconds: 1
            failureThreshold: 3
          securityContext:
            # Added capabilities are not effective for a non-root user.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_RAW]
          volumeMounts:
            - name: memberlist
              mountPath: /etc/ml_secret_key
              readOnly: true
            - name: metallb-excludel2
              mountPath: /etc/metallb
              readOnly: true
            - name: memberlist-config
              mountPath: /etc/metallb/memberlist
              readOnly: true
      volumes:
        # The current gossip key, and previous keys that other speakers may still use.
        - name: memberlist
          projected:
            defaultMode: 420
            sources:
              - secret:
                  name: memberlist
                  optional: true
              - secret:
                  name: memberlist-keys
                  optional: true
        - name: metallb-excludel2
          configMap:
            name: metallb-excludel2
            defaultMode: 256
        - name: memberlist-config
          configMap:
            name: metallb-memberlist-config
            optional: true
