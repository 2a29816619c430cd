# Installation settings. On first installation, the operator creates this resource with an empty spec.
apiVersion: metallb.io/v1beta1
kind: MetalLB
metadata:
  name: metallb
  namespace: metallb-system
spec:
  logLevel: info
  speakerConfig:
    priorityClassName: system-node-critical
    resources:
      requests:
        cpu: 10m
        memory: 16Mi
