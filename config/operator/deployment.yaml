apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
    component: controller
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app: metallb
      component: controller
  template:
    metadata:
      annotations:
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
      labels:
        app: metallb
        component: controller
    spec:
      serviceAccountName: controller
      priorityClassName: system-cluster-critical
      terminationGracePeriodSeconds: 15
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: metallb
                    component: controller
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: controller
          image: metallb-c:latest
          imagePullPolicy: IfNotPresent
          command: [/operator]
          args:
            - --port=9120
            - --log-level=info
          env:
            - name: METALLB_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: METALLB_POD_UID
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.uid
            - name: METALLB_DEPLOYMENT
              value: controller
            - name: METALLB_ML_SECRET_NAME
              value: memberlist
            - name: METALLB_SPEAKER_SERVICE_ACCOUNT
              value: node-speaker
            - name: METALLB_WEBHOOK_DEPLOYMENT
              value: webhook-server
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          ports:
            - name: metricshttps
              containerPort: 9120
          livenessProbe:
            httpGet:
              path: /healthz
              port: 17472
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 1
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: 17472
            periodSeconds: 2
            timeoutSeconds: 1
            failureThreshold: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
