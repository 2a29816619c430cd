# SPDX-License-Identifier: Apache-2.0
"""kubectl metallb status in the first minute of an outage."""

import json

import pytest

from tests.cluster.images import build_directory
from tests.e2e.bgp.bgp_lab import peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.cli.status_output import status, wait_status_output
from tests.e2e.lab import SYSTEM, pod_ready, set_node_checks
from tests.kubeadm import docs

EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"


def test_outages_and_their_fixes(lab):
    """Covers a healthy cluster, all nodes excluded, a failed allocation and a Service without pods."""
    cluster = lab.cluster
    lab.pool(addresses=[str(cluster.plan.pool4())])
    lab.l2()
    lab.backend("web")
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address)
    wait_status_output(lab, 0, "speakers 3 of 3 Ready", "leader controller-", "version 0.", "pool pool: 63 IPv4",
               f"{lab.namespace}/web {address} {owner.name} ")
    code, out = status(cluster.kubeconfig, "status", "-o", "json")
    (found,) = json.loads(out)["services"]
    assert (code, found["state"], found["addresses"]) == (0, "announced", [address])
    assert [by["node"] for by in found["announcedBy"]] == [owner.name]

    for node in cluster.nodes:
        cluster.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: ""}}})
    try:
        out = wait_status_output(lab, 1, f"{lab.namespace}/web ({address}) is not announced: its nodes have the label {EXCLUDE}")
        assert out.startswith("BAD ")
    finally:
        fix = f"kubectl label node node1 {EXCLUDE}-"
        assert f"or remove the label Run: {fix} " in status(cluster.kubeconfig)[1]
        cluster.kubectl(*fix.split()[1:])
        wait_status_output(lab, 0, f"{lab.namespace}/web {address} node1 ")
        for node in cluster.nodes:
            cluster.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: None}}})

    lab.service("asks", annotations={"metallb.io/address-pool": "none"})
    wait_status_output(lab, 0, f"WARN {lab.namespace}/asks has no external IP: ")
    cluster.api.delete("Service", "asks", lab.namespace)

    cluster.api.patch("Deployment", "web", {"spec": {"replicas": 0}}, lab.namespace)
    wait_status_output(lab, 0, f"not announced because no pod is ready: {lab.namespace}/web")


def test_node_that_cannot_forward(lab, request):
    """`status` reports a node with IP forwarding disabled in one BAD entry. After the repair, the VIP stays with its
    new owner, and `why` and `plan` name that owner.
    """
    config, service = lab.cluster.kubeconfig, f"{lab.namespace}/web"
    lab.pool(addresses=[str(lab.cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web", externalTrafficPolicy="Local")
    (vip,) = lab.wait_addresses("web")
    first = lab.wait_single_owner(vip)
    request.addfinalizer(lambda: set_node_checks(lab.cluster, False))
    set_node_checks(lab.cluster, True)
    wait_status_output(lab, 0, "nodes 3 Up", "checks passing on 3 nodes", f"{vip} {first.name}")
    first.ns.sysctls({"net.ipv4.ip_forward": 0})
    try:
        out = wait_status_output(lab, 1, f"BAD node {first.name} is ", "Fix: check IP forwarding", "failing on 1 node")
        assert out.count("BAD ") == 1, out
    finally:
        first.ns.sysctls({"net.ipv4.ip_forward": 1})
    wait_status_output(lab, 0, "nodes 3 Up", "checks passing on 3 nodes")
    owner = lab.wait_single_owner(vip)
    assert owner is not first
    for command in (["why", service], ["plan", "--cluster"]):
        code, out = status(config, *command)
        assert code == 0 and f"layer 2: {vip} by {owner.name} " in out, out
        assert f"{first.name} is elected" not in out


@pytest.mark.full
def test_rolling_restart_is_no_failure(lab):
    lab.pool()
    lab.l2()
    lab.backend("web")
    lab.service("web")
    owner = lab.wait_single_owner(lab.wait_addresses("web")[0])
    wait_status_output(lab, 0, "nodes 3 Up")

    def pods():
        return [pod for pod in lab.cluster.pods(SYSTEM, component="speaker") if pod["spec"].get("nodeName") == owner.name]

    def replaced():
        ready = any(pod["metadata"]["name"] != old and pod_ready(pod) for pod in pods())
        code, out = status(lab.cluster.kubeconfig)
        assert code == 0, out
        return ready and "3 of 3 Ready nodes 3 Up" in out

    old = pods()[0]["metadata"]["name"]
    lab.api.delete("Pod", old, SYSTEM)
    lab.wait(replaced, 60, "a new speaker")


@pytest.mark.full
def test_rp_filter_on_an_interface_without_address(lab):
    node = lab.cluster.nodes[0]
    node.ns.run(["ip", "link", "add", "dmz0", "type", "veth", "peer", "name", "dmz1"])
    try:
        for name in ("dmz0", "dmz1"):
            node.ns.run(["ip", "link", "set", name, "up"])
        node.ns.sysctls({"net.ipv4.conf.dmz0.rp_filter": 2})
        lab.pool(addresses=["198.51.100.0/28"])
        lab.l2(interfaces=["dmz0"])
        wait_status_output(lab, 1, f"BAD rp_filter=2 on interface dmz0 of {node.name} ")
        (fix,) = docs.commands("how-to/host-networks", "Route the replies")
        node.ns.run(fix.replace("bond0.100", "dmz0").split())
        wait_status_output(lab, 0)
    finally:
        node.ns.run(["ip", "link", "del", "dmz0"])


def test_bgp_connection_refused(lab, router):
    """The only router refuses connections. A second router then receives the routes."""
    cluster = lab.cluster
    lab.pool("routed", ["198.51.100.0/24"])
    lab.custom("BGPAdvertisement", "routed", {})
    peer(lab, cluster.client("nobody").ip4, "deaf", connectTime="1s")
    lab.backend("web", replicas=3)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    wait_status_output(lab, 1, "BAD BGPPeer deaf: session down on node1, node2, node3: connection refused", "Fix: compare the BGPPeer",
               f"{lab.namespace}/web ({address}) is not announced: only BGPAdvertisements select it, and all sessions are down")
    code, out = status(cluster.kubeconfig, "why", f"{lab.namespace}/web")
    assert code == 1 and "is not announced: only BGPAdvertisements select it, and all sessions are down" in out, out
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_sessions(lab, frr)
    out = wait_status_output(lab, 1, "BAD BGPPeer deaf: session down", f"{lab.namespace}/web {address} 3 nodes to BGP peer tor ")
    assert "not announced" not in out and "(problem)" not in out
    code, out = status(cluster.kubeconfig, "why", f"{lab.namespace}/web")
    assert code == 0 and "is announced, but may have a problem WARN BGPPeer deaf: session down" in out, out
    cluster.api.delete("BGPPeer", "deaf", SYSTEM)
    wait_status_output(lab, 0, f"{lab.namespace}/web {address} 3 nodes to BGP peer tor")


def test_speaker_prints_its_status(lab):
    node = lab.cluster.nodes[0]
    printed = node.ns.run([build_directory() / "speaker/speaker", "--print-status"]).stdout
    assert json.loads(printed)["node"] == node.name
