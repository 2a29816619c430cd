# The rules of config/rbac/speaker.yaml that MetalLB does not grant to its speakers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: metallb-c-speaker-only
  namespace: metallb-system
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [watch]
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [speaker]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [bgpsessions]
    verbs: [create, delete, list, patch, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: metallb-c-speaker-only
  namespace: metallb-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: metallb-c-speaker-only
# The ServiceAccounts of MetalLB's manifests, and of its chart in a release named metallb.
subjects:
  - kind: ServiceAccount
    name: speaker
    namespace: metallb-system
  - kind: ServiceAccount
    name: metallb-speaker
    namespace: metallb-system
