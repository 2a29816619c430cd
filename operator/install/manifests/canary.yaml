# The default canary DaemonSet. The operator adds the namespace and image, and the fields that place the speakers.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: canary
  labels:
    app: metallb
    component: canary
spec:
  revisionHistoryLimit: 3
  # A node whose canary is being replaced is not checked, and keeps its traffic.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 25%
  selector:
    matchLabels:
      app: metallb
      component: canary
  template:
    metadata:
      labels:
        app: metallb
        component: canary
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 2
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: canary
          imagePullPolicy: IfNotPresent
          command: [/metallb-canary]
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: spec.nodeName
          resources:
            requests:
              cpu: 5m
              memory: 8Mi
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
