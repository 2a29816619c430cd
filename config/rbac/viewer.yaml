# Bind this role to users who run the plugin's status, why and dashboard. It reads no Secret, but a BGPPeer can contain a
# password. It lacks pods/proxy, which would reach the ports of every pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:viewer
  labels:
    app: metallb
rules:
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - bgpsessions
      - communities
      - configurationstates
      - ipaddresspools
      - l2advertisements
      - metallbs
      - servicebgpstatuses
      - servicel2statuses
    verbs: [get, list, watch]
  - apiGroups: [frrk8s.metallb.io]
    resources: [bgpsessionstates]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events, namespaces, nodes, pods, services]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [daemonsets, deployments]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [configurationstates.metallb.io]
    verbs: [get, list, watch]
  # The webhook's registration names the installation's namespace.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [metallb-webhook-configuration]
    verbs: [list]
