# Optional, for Kubernetes 1.21 or later: kubectl apply -k config/disruption-budgets
#
# These budgets would block the drain of the only node that can run the operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - budgets.yaml
