# Installs metallb-c alongside MetalLB for a node-by-node migration; see docs/how-to/migration.md.
#
# Names and labels differ from MetalLB's. Speakers run on nodes labeled metallb.io/migrated=true and join MetalLB's
# gossip cluster. The operator stays on standby while MetalLB's controller exists. MetalLB's CRDs, webhooks and gossip
# Secret remain in use.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namePrefix: metallb-c-
bases:
  - ../rbac
  - ../operator
resources:
  - speaker.yaml
patchesStrategicMerge:
  - operator.yaml
  - frr_k8s.yaml
