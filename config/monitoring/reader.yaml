# Prometheus scrapes the metrics with the token of this ServiceAccount.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: metrics-reader
  namespace: metallb-system
  labels:
    app: metallb
---
apiVersion: v1
kind: Secret
metadata:
  name: metrics-token
  namespace: metallb-system
  labels:
    app: metallb
  annotations:
    kubernetes.io/service-account.name: metrics-reader
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:metrics-reader
  labels:
    app: metallb
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:metrics-reader
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:metrics-reader
subjects:
  - kind: ServiceAccount
    name: metrics-reader
    namespace: metallb-system
