# RBAC for the operator's allocator, webhook registration and Secrets; see also speaker_management.yaml. The operator
# creates objects with server-side apply, so "create" can be restricted by resourceNames.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:controller
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [services, namespaces, nodes]
    verbs: [list, watch]
  # The operator's Namespace is the owner of the ValidatingWebhookConfiguration.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # Addresses and the pool annotation are written through the status subresource.
  - apiGroups: [""]
    resources: [services/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # Check kube-proxy's strictARP setting. A Role in kube-system would be moved by the "namespace" of an overlay.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy]
    verbs: [list, watch]
  # Inject the CA bundle into the admission webhooks, and create or upgrade the CRDs.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [metallb-webhook-configuration]
    verbs: [create, delete, patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - bfdprofiles.metallb.io
      - bgpadvertisements.metallb.io
      - bgppeers.metallb.io
      - bgpsessions.metallb.io
      - communities.metallb.io
      - configurationstates.metallb.io
      - ipaddresspools.metallb.io
      - l2advertisements.metallb.io
      - metallbs.metallb.io
      - servicebgpstatuses.metallb.io
      - servicel2statuses.metallb.io
    verbs: [create, get, patch, update]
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
  name: metallb-system:controller
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:controller
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
rules:
  # Leader election. The Lease is created with POST, which resourceNames cannot restrict.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [metallb-controller]
    verbs: [get, list, update, watch]
  # Read the password Secrets that BGPPeers reference, to copy them for the speakers.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch]
  # Manage the gossip keys, the copied BGP passwords and the webhook certificate.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [memberlist, memberlist-keys, metallb-speaker-passwords, metallb-webhook-cert]
    verbs: [create, get, patch]
  # Watch the speaker pods, and read the operator's pod for its image and for owner references.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  # Check that the webhook Service has endpoints.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # The operator's Deployment owns the gossip Secret. The webhooks are unregistered when their Deployment is deleted.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [controller, webhook-server]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [metallbs]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [metallbs/status, bgppeers/status, ipaddresspools/status]
    verbs: [patch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - configurationstates
      - ipaddresspools
      - l2advertisements
    verbs: [list, watch]
  # Mark the sessions of NotReady nodes as Unknown, and delete those of removed speakers.
  - apiGroups: [metallb.io]
    resources: [bgpsessions]
    verbs: [delete, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates, configurationstates/status]
    resourceNames: [controller]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: controller
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
