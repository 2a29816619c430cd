# The operator. Objects that it makes it creates by server-side apply, so that the right to create them is
# for their names alone. It writes workloads in a namespace that admits privileged pods: anyone who has its
# token is root on the nodes. So nothing that answers to strangers runs under this account.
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
  # Its own one owns the webhooks' configuration.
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
  # Whether kube-proxy's mode lets layer 2 work. It is in kube-system, and a Role there would be moved out by
  # the "namespace" of an overlay.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy]
    verbs: [list, watch]
  # The certificate that it makes goes into the webhooks' configuration and the CRDs' conversion. A newer
  # operator upgrades the CRDs, and makes those that are missing.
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
  # Speakers may write FRRConfigurations while the backend is frr-k8s: see speaker.yaml.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterrolebindings]
    resourceNames: [metallb-system:speaker-frr-k8s]
    verbs: [list, patch, watch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [metallb-system:speaker-frr-k8s]
    verbs: [bind]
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
  # Which of the replicas leads. The first creates the Lease, which cannot be limited to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [metallb-controller]
    verbs: [get, list, update, watch]
  # BGPPeers may name any Secret with a password: that is copied for the speakers.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch]
  # The speakers' gossip keys, the webhooks' certificate, that copy.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [memberlist, memberlist-keys, metallb-speaker-passwords, metallb-webhook-cert]
    verbs: [create, get, patch]
  # The addresses that Services had and may get back; interfaces that layer 2 leaves alone; the last speakers
  # that were all ready; what a Helm chart says of the speakers.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [metallb-allocation-history, metallb-excludel2, metallb-settings, metallb-speaker-history]
    verbs: [create, delete, get, list, patch, watch]
  # The speakers' pods, and its own: who owns what it writes, and which image the speakers get.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  # Whether the webhooks are served.
  - apiGroups: [""]
    resources: [endpoints]
    resourceNames: [metallb-webhook-service]
    verbs: [get]
  # Whether MetalLB's controller is here: then it is in charge.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # Its own Deployment owns the gossip key. Of its fields and those of the webhooks' Deployment the operator
  # sets the ones that the MetalLB resource speaks of.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [controller, webhook-server]
    verbs: [get, patch, watch]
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
    resourceNames: [controller]
    verbs: [create, delete, list, patch, watch]
  # How they are run. The default one is made when there is none; a Helm chart's is kept up to date, and removed
  # before the chart is.
  - apiGroups: [metallb.io]
    resources: [metallbs]
    verbs: [create, list, watch]
  - apiGroups: [metallb.io]
    resources: [metallbs]
    resourceNames: [metallb]
    verbs: [delete, patch]
  - apiGroups: [metallb.io]
    resources: [metallbs/status, bgppeers/status, ipaddresspools/status]
    verbs: [patch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - ipaddresspools
      - l2advertisements
    verbs: [list, watch]
  # Sessions of a node that is not Ready are Unknown.
  - apiGroups: [metallb.io]
    resources: [bgpsessions]
    verbs: [list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates, configurationstates/status]
    resourceNames: [controller]
    verbs: [create, patch]
  # With spec.dataPlane: where that cannot work, and why.
  - apiGroups: [metallb.io]
    resources: [configurationstates]
    verbs: [list, watch]
  # Whether all announcements are withdrawn, before the speakers go.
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
