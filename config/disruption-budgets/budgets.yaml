apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
    component: controller
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: metallb
      component: controller
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: webhook-server
  namespace: metallb-system
  labels:
    app: metallb
    component: webhook-server
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: metallb
      component: webhook-server
