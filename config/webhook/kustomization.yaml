# The webhook server and its Service. The operator registers the webhooks once the server is ready.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - service.yaml
