# The complete installation: kubectl apply -k config/default
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../crds
  - ../rbac
  - ../operator
  - ../webhook
  - namespace.yaml
