# Production values for a cluster with an eBPF service proxy, such as Cilium's. See docs/how-to/production.md.
# The data plane needs kube-proxy. Without the data plane, the speakers need no NET_ADMIN.
dataPlane:
  enabled: false
# Omit this line before Kubernetes 1.30.
markPodsNotReady: true
# Allow TCP port 30049 between the nodes, and TCP port 7949 from the nodes to the canary pods.
nodeChecks:
  enabled: true
  nodePort: 30049
