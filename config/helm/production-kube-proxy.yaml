# Production values for a cluster with kube-proxy. See docs/how-to/production.md.
dataPlane:
  enabled: true
  keepConnections: true
# Covers what the data plane cannot: cluster IPs, node ports, and the hop from an ingress controller to its backends.
# Omit this line before Kubernetes 1.30.
markPodsNotReady: true
# Allow TCP port 30049 between the nodes, and TCP port 7949 from the nodes to the canary pods.
nodeChecks:
  enabled: true
  nodePort: 30049
