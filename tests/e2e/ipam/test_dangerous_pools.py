# SPDX-License-Identifier: Apache-2.0
"""Pools that contain the default gateway, a broadcast address or node IPs, or that lie outside the nodes' subnets."""

import ipaddress
import json
import subprocess
import time

from tests.e2e.bgp.bgp_lab import replace_speaker
from tests.e2e.cli.plugin import plugin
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
        lab.service("web", loadBalancerIP=router.ip4)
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


def test_unusable_ips_are_not_allocated(lab):
    cluster, gateway, node = lab.cluster, lab.cluster.client("gateway").ip4, lab.cluster.nodes[-1]
    health = lab.wait(lambda: lab.api.get("ConfigurationState", f"speaker-{node.name}", SYSTEM)["status"].get("health"), 20, "a report")
    node_ip = ipaddress.ip_address(node.plan.ip4)
    (broadcast,) = (net.broadcast_address for net in map(ipaddress.ip_network, health["subnets"]) if node_ip in net)
    usable = str(node_ip + 1)
    lab.backend("web", replicas=1)
    node.ns.ip(f"route add default via {gateway} metric 500")
    try:
        lab.wait(lambda: f"default gateway {gateway}" in warnings(lab, [f"{gateway}/32"]), 20, "an admission warning")
        lab.pool(addresses=[f"{gateway}/32", f"{broadcast}/32", f"{node_ip}-{usable}"])
        lab.l2()
        lab.service("web")
        assert lab.wait_addresses("web") == [usable]
        lab.wait_served(usable)

        second = lab.service_object("second")
        predicted = plugin(lab, "plan", "--cluster", "-", "-o", "json", stdin=json.dumps(second)).stdout
        (predicted,) = (item for item in json.loads(predicted)["services"] if item["name"] == "second")
        lab.api.create(second)
        message = lab.wait_event("second", "AllocationFailed")["message"]
        assert f"{gateway} is a default gateway, {broadcast} is a broadcast address, {node_ip} is a node IP" in message
        assert predicted["addresses"] == [] and message.endswith(predicted["reason"])
        replace_speaker(cluster, node)
        with lab.hand_over() as old:
            lab.wait_other_holder(old, 30)
            assert lab.stays_pending("second", 3) and not lab.events("second", "IPAllocated")

        lab.service("asked", loadBalancerIP=str(broadcast), selector={"app": "web"})
        assert lab.wait_addresses("asked") == [str(broadcast)]
        for command in (["status", "--all"], ["why", f"{lab.namespace}/asked"], ["doctor"], ["plan", "--cluster"]):
            done = plugin(lab, *command)
            assert done.returncode == 1 and "its VIP is a broadcast address" in " ".join(done.stdout.split()), done.stdout
    finally:
        node.ns.ip("route del default metric 500")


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
