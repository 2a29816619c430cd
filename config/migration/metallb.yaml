# The last migration step: runs the operator-managed speakers only on the labeled nodes.
apiVersion: metallb.io/v1beta1
kind: MetalLB
metadata:
  name: metallb
  namespace: metallb-system
spec:
  nodeSelector:
    metallb.io/operator-managed: "true"
