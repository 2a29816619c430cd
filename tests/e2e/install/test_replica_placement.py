# SPDX-License-Identifier: Apache-2.0
"""Where the replicas of the operator and of the webhook server run. tests/helm/test_parity.py extends the result to the chart."""

from tests.cluster import Cluster
from tests.cluster.images import product_image
from tests.e2e.lab import SYSTEM, install, wait_installed

# kubeadm sets the first taint up to Kubernetes 1.24, and the second since that version.
TAINTS = [f"node-role.kubernetes.io/{role}:NoSchedule" for role in ("master", "control-plane")]


def test_a_drain_of_one_of_two_workers_leaves_the_replicas_on_two_nodes():
    with Cluster(nodes=3, images={"metallb-c": product_image()}, faults=False) as cluster:
        control_plane, *workers = (node.name for node in cluster.nodes)
        cluster.kubectl("taint", "node", control_plane, *TAINTS)
        install(cluster)
        for worker in workers:
            cluster.kubectl("drain", worker, "--ignore-daemonsets", timeout=150)
            wait_installed(cluster)
            cluster.kubectl("uncordon", worker)
            for component in "controller", "webhook-server":
                nodes = {pod["spec"]["nodeName"] for pod in cluster.pods(SYSTEM, component=component)}
                assert len(nodes) == 2, f"after the drain of {worker}, all replicas of {component} run on {nodes}"
