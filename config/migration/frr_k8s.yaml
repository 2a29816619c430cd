# The operator does not manage the migration speakers, so grant their access to FRRConfigurations here.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:speaker-frr-k8s
subjects:
  - kind: ServiceAccount
    name: node-speaker
    namespace: metallb-system
