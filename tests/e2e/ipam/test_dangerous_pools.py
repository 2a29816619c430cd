# SPDX-License-Identifier: Apache-2.0
"""Pools that contain the default gateway or node IPs, or that lie outside the nodes' subnets."""

import json
import subprocess
import time

from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.timing import FIRST_ANNOUNCEMENT_S


def warnings(lab, addresses):
    """Returns the warnings that kubectl prints for a dry run of a pool with these addresses."""
    pool = {"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": {"name": "dry", "namespace": SYSTEM},
            "spec": {"addresses": addresses}}
    return subprocess.run([lab.cluster.kubectl_path, "create", "--dry-run=server", "-f", "-"], input=json.dumps(pool),
                          env=lab.cluster.kubectl_env(), capture_output=True, text=True, check=True, timeout=60).stderr


def test_default_gateway_is_not_announced(lab):
    cluster, router = lab.cluster, lab.cluster.client("gateway")
    lab.backend("web", replicas=1)
    try:
        for node in cluster.nodes:
            node.ns.ip(f"route add default via {router.ip4} metric 500")
        lab.wait(lambda: f"default gateway {router.ip4}" in warnings(lab, [f"{router.ip4}/32"]), 20, "an admission warning")
        lab.pool(addresses=[f"{router.ip4}/32"])
        lab.l2()
        lab.service("web")
        assert "spec.avoidAddresses, and recreate the Service" in lab.wait_event("web", "GatewayIPAllocated")["message"]
        time.sleep(FIRST_ANNOUNCEMENT_S)
        macs = set(cluster.client().arping(router.ip4))
        assert len(macs) == 1 and not cluster.node_of_mac(macs.pop())
        assert not lab.events("web", "nodeAssigned")

        spec = {"addresses": [f"{router.ip4}/32", cluster.plan.pool4()], "avoidAddresses": [router.ip4]}
        lab.api.patch("IPAddressPool", "pool", {"spec": spec}, SYSTEM)
        lab.wait(lambda: lab.api.get("IPAddressPool", "pool", SYSTEM)["status"]["availableIPv4"], 20, "the new addresses")
        lab.api.delete("Service", "web", lab.namespace)
        lab.service("web")
        lab.wait_single_owner(*lab.wait_addresses("web"))
    finally:
        lab.api.delete("Service", "web", lab.namespace)
        for node in cluster.nodes:
            node.ns.run(["ip", "route", "del", "default", "metric", "500"], check=False)


def test_node_ip_is_announced_only_by_its_node(lab):
    """Covers the second IP family too, which the speakers do not get from other nodes' Node objects."""
    nodes = lab.cluster.nodes
    owners = {ip: node for node in nodes[1:] for ip in (node.plan.ip4, node.plan.ip6)}
    addresses = [f"{ip}/{128 if ':' in ip else 32}" for ip in owners]
    assert "contains the node IP" in warnings(lab, addresses)
    lab.pool(addresses=addresses)
    lab.l2()
    lab.backend("web", replicas=1)
    for i, (ip, node) in enumerate(owners.items()):
        lab.service(f"web{i}", {"metallb.io/loadBalancerIPs": ip}, selector={"app": "web"},
                    ipFamilies=["IPv6" if ":" in ip else "IPv4"])
        lab.wait_event(f"web{i}", "nodeAssigned")
        time.sleep(FIRST_ANNOUNCEMENT_S)
        assert all(f'"{node.name}"' in event["message"] for event in lab.events(f"web{i}", "nodeAssigned"))
        assert lab.owner(ip) is node


def test_pool_of_one_node_ip_is_served(lab):
    node = lab.cluster.nodes[1]
    lab.pool(addresses=[f"{node.plan.ip4}/32"])
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web")
    assert lab.wait_addresses("web") == [node.plan.ip4]
    lab.wait_served(node.plan.ip4)
    time.sleep(FIRST_ANNOUNCEMENT_S)
    assert lab.owner(node.plan.ip4) is node


def test_layer2_pool_outside_the_subnets(lab):
    elsewhere = ["203.0.113.0/28"]
    assert "Warning" not in warnings(lab, elsewhere)
    lab.l2()
    lab.wait(lambda: "is in no node's subnet" in warnings(lab, elsewhere), 20, "an admission warning")
    assert "Warning" not in warnings(lab, [lab.cluster.plan.pool4(), lab.cluster.plan.pool6()])
