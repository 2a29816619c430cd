# The complete installation: kubectl apply -k config/default
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# kubectl before 1.21 (kustomize 2.0) accepts directories only under "bases". hack/demo uses Debian 12's kubectl 1.20.
bases:
  - ../../crds
  - ../rbac
  - ../operator
  - ../webhook
resources:
  - namespace.yaml
