# The control plane VIP's mirror Pods list IPs that must not be allocated. This Role is optional: if it is deleted, or if
# the "namespace" of an overlay moves it, the operator logs a warning and allocates without that list.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: metallb-system:control-plane-vips
  namespace: kube-system
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: metallb-system:control-plane-vips
  namespace: kube-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: metallb-system:control-plane-vips
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
