# RBAC that the operator needs to manage the speakers. Writing workloads in a privileged namespace makes its token
# equivalent to root on the nodes, so the webhooks use a separate ServiceAccount. The Helm chart grants none of this.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:speaker-management
  labels:
    app: metallb
rules:
  # Speakers may write FRRConfigurations while the backend is frr-k8s: see speaker.yaml.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterrolebindings]
    resourceNames: [metallb-system:speaker-frr-k8s]
    verbs: [list, patch, watch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [metallb-system:speaker-frr-k8s]
    verbs: [bind]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:speaker-management
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:speaker-management
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: speaker-management
  namespace: metallb-system
  labels:
    app: metallb
rules:
  # Create the default MetalLB resource, and apply its controller settings.
  - apiGroups: [metallb.io]
    resources: [metallbs]
    verbs: [create]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [controller, webhook-server]
    verbs: [patch]
  # The speakers.
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [speaker]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [node-speaker]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    resourceNames: [controller, metallb-webhook-server]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [metallb-excludel2]
    verbs: [create, delete, list, patch, watch]
  # The canary.
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [canary]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [canary]
    verbs: [create, delete, patch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    resourceNames: [canary]
    verbs: [create, delete, list, patch, watch]
  # Confirm that all announcements are withdrawn before deleting the speakers.
  - apiGroups: [metallb.io]
    resources: [servicebgpstatuses, servicel2statuses]
    verbs: [list]
  # Only with DEPLOY_PODMONITORS or DEPLOY_SERVICEMONITORS.
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors, servicemonitors]
    resourceNames: [controller, speaker, controller-monitor, speaker-monitor]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [controller-monitor-service, speaker-monitor-service, webhook-monitor-service]
    verbs: [create, delete, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: speaker-management
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: speaker-management
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
