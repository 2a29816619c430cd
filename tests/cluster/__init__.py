# SPDX-License-Identifier: Apache-2.0
"""A lightweight Kubernetes cluster on one machine, for tests, benchmarks and the demo.

    from tests.cluster import Cluster

    with Cluster(nodes=3) as cluster:
        cluster.kubectl("apply", "-k", "config/default")
        cluster.wait_for(lambda: cluster.get("Service", "web", "default")["status"].get("loadBalancer"), 10,
                         "an address")
        print(cluster.client().curl(address))

Needs root (or a user namespace with network and mount namespaces of its own) and leaves nothing behind.
Closing a cluster raises an error if one of our programs has crashed (tests/support/crashes.py).

Cluster(nodes, images, faults, node_labels, proxy_mode, overlay, pod_link)
  images       image name -> files (images.py); default: metallb-c (see product_image()),
               backend (an HTTP server), machine (this machine's /usr; the Pod names the command)
  faults       Pods reach the API server through the fault proxy: cluster.faults (faults.py)
  proxy_mode   kube-proxy's mode: iptables or nftables; default: $METALLB_PROXY_MODE, or else iptables
  overlay      True: the pod network is a VXLAN overlay with masquerading (cni.py); by default it is routed
  pod_link     the prefix of the names of the pods' interfaces on the nodes

The binaries come from $KUBEBUILDER_ASSETS or hack/kube-assets (real.py).

Methods: kubectl apply get wait_for · api (api.py: request get list create patch delete) · node client ·
  pods containers signal_container log · restart_api · faults.set/clear/cut/state
Addresses: cluster.plan.pool4(first, count) and pool6 give ranges of the LAN for Services (plan.py).
Nodes (node.py): kill start set_not_ready partition heal freeze thaw containers mac ns; ns.run(argv) runs in its namespace.
Clients (client.py): run curl arping ndisc neighbor flush_neighbors; created on demand by name.
Traffic (traffic.py): Load (HTTP requests at a rate), ArpProbe and NdpProbe (a request every 10 ms), Sniffer (frames),
  Streams (long-lived connections), Downloads, RouteMonitor (a router's next hops).
"""

from .cluster import Cluster
from .procs import wait_until

__all__ = ["Cluster", "wait_until"]
