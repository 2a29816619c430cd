apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:pod-readiness
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # Find the pods that back a Service, and the Service's other endpoints.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # Read a node's Lease. A Role in kube-node-lease would be moved by the "namespace" of an overlay.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list, watch]
  # Read the speakers' reports, and check that they are authenticated.
  - apiGroups: [metallb.io]
    resources: [configurationstates]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicybindings]
    resourceNames: [metallb-down-reports]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:pod-readiness
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:pod-readiness
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
