# What metallb-c's speaker needs in MetalLB's own DaemonSet; see docs/how-to/speaker-only.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../crds
  - rbac.yaml
# Kustomize can include only the whole directory of CRDs. Keep BGPSession, and leave MetalLB's CRDs as they are.
patches:
  - target:
      kind: CustomResourceDefinition
      name: (bfdprofiles|bgpadvertisements|bgppeers|communities|configurationstates|ipaddresspools|l2advertisements|metallbs|service.*)\.metallb\.io
    patch: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata:
        name: any
      $patch: delete
