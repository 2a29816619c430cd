# Patches config/operator: changes the labels, and disables the webhooks and speaker management.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb-c
spec:
  selector:
    matchLabels:
      app: metallb-c
  template:
    metadata:
      labels:
        app: metallb-c
    spec:
      containers:
        - name: controller
          args:
            - --port=9120
            - --log-level=info
            - --webhook-mode=disabled
            - --manage-speakers=false
          env:
            # This temporary Deployment must not own any objects.
            - name: METALLB_DEPLOYMENT
              value: ""
