# RBAC for the webhook server. Any pod can reach its port, so it has read-only access, limited to its certificate and
# the objects needed for validation.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:webhook-server
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [services, namespaces, nodes]
    verbs: [list, watch]
  # Authenticate and authorize requests for /metrics.
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:webhook-server
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:webhook-server
subjects:
  - kind: ServiceAccount
    name: webhook-server
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: webhook-server
  namespace: metallb-system
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [metallb-webhook-cert]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - configurationstates
      - ipaddresspools
      - l2advertisements
      - metallbs
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: webhook-server
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: webhook-server
subjects:
  - kind: ServiceAccount
    name: webhook-server
    namespace: metallb-system
