# The webhooks run in separate pods with a read-only ServiceAccount.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: webhook-server
  namespace: metallb-system
  labels:
    app: metallb
    component: webhook-server
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app: metallb
      component: webhook-server
  template:
    metadata:
      annotations:
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
      labels:
        app: metallb
        component: webhook-server
    spec:
      serviceAccountName: webhook-server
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
                    component: webhook-server
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: webhook-server
          image: metallb-c:latest
          imagePullPolicy: IfNotPresent
          command: [/operator]
          args:
            - --port=9120
            - --log-level=info
            - --webhook-mode=onlywebhook
          env:
            - name: METALLB_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            # The operator manages the certificate and registers the webhooks.
            - name: METALLB_WEBHOOK_DEPLOYMENT
              value: webhook-server
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          ports:
            - name: metricshttps
              containerPort: 9120
            - name: webhook-server
              containerPort: 9443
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
