# The permissions for spec.markPodsNotReady, and the policies that restrict them. Requires Kubernetes 1.30.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Apply the policies before the permissions.
sortOptions:
  order: fifo
resources:
  - policies.yaml
  - rbac.yaml
