# The speakers, on every node. Their gossip key is mounted; of the Secrets they read the copy of the
# passwords that BGPPeers name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:node-speaker
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [services, endpoints, nodes]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # Who may read /metrics.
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
  name: metallb-system:node-speaker
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:node-speaker
subjects:
  - kind: ServiceAccount
    name: node-speaker
    namespace: metallb-system
---
# The backends frr-k8s: each speaker writes its node's object, and removes it with another backend.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:speaker-frr-k8s
  labels:
    app: metallb
rules:
  - apiGroups: [frrk8s.metallb.io]
    resources: [frrconfigurations]
    verbs: [create, delete, list, update, watch]
---
# For no account: the operator puts the speakers' in while the backend is frr-k8s.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:speaker-frr-k8s
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:speaker-frr-k8s
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: node-speaker
  namespace: metallb-system
  labels:
    app: metallb
rules:
  # The speakers to gossip with; its own pod owns its ConfigurationState.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [metallb-speaker-passwords]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [bgpextras]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - ipaddresspools
      - l2advertisements
    verbs: [list, watch]
  # Whether the mark to withdraw everything is on its own DaemonSet.
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [speaker]
    verbs: [list, watch]
  # To change its owner some clusters ask for the right to delete.
  - apiGroups: [metallb.io]
    resources: [configurationstates]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates/status]
    verbs: [patch]
  # What this node announces, and its BGP sessions.
  - apiGroups: [metallb.io]
    resources: [bgpsessions, servicebgpstatuses, servicel2statuses]
    verbs: [create, delete, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [servicebgpstatuses/status, servicel2statuses/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: node-speaker
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: node-speaker
subjects:
  - kind: ServiceAccount
    name: node-speaker
    namespace: metallb-system
