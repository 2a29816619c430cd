apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - service_account.yaml
  - controller.yaml
  - control_plane_vips.yaml
  - speaker.yaml
  - speaker_management.yaml
  - webhook_server.yaml
  - viewer.yaml
