apiVersion: v2
# Keep the name of MetalLB's chart: Flux uninstalls a release whose chart name changes, which deletes MetalLB's CRDs and all pools.
name: metallb
description: metallb-c, a load balancer for bare-metal Kubernetes that is compatible with MetalLB but independent of that project
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.20.0-0"
keywords: [load balancer, metallb, bare metal, bgp, arp]
dependencies:
  - {name: crds, version: 1.0.0, condition: crds.enabled}
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  # repository:tag@digest of the released image; set by hack/release.
  metallb.io/image: ""
