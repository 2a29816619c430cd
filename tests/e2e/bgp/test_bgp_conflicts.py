# SPDX-License-Identifier: Apache-2.0
"""BGP sessions that something else claims or limits, and what the BGPSession and the plugin say about them."""

import contextlib
import re
import time

import pytest
import yaml

from tests.e2e.bgp.bfd_lab import FRR_PROFILE, PROFILE
from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    MY_ASN, POOL4, global_hops, host_prefix, label, paths, peer, replace_speaker, router_fixture, serve, set_backend,
)
from tests.e2e.bgp.frrk8s_lab import CRD, crd_apply
from tests.e2e.cli.status_output import wait_output
from tests.e2e.docs.documented_routers import PAGE
from tests.e2e.lab import SYSTEM, repeat_write, wait_installed
from tests.support.bgp.daemon import CONFIRM_S, KEEPALIVE, WAIT_S, NodeDaemon, connection, open_message, routes_kept
from tests.support.bgp.routers import ASN, Frr

EXAMPLE = yaml.safe_load(re.search(r"## Run beside another BGP daemon.*?```yaml\n(.*?)```", PAGE, re.DOTALL)[1])
SOURCE_LABEL = EXAMPLE["spec"]["sourceAddressFrom"]["nodeLabel"]
TIMEOUT = 60


@pytest.fixture
def stack():
    with contextlib.ExitStack() as instance:
        yield instance


def wait_sessions(lab, name="tor", **fields):
    """Waits until the BGPSession of every node has these fields, and returns the statuses."""

    def found():
        statuses = [item["status"] for item in lab.api.list("BGPSession", SYSTEM) if item["status"]["peer"] == name]
        matching = [status for status in statuses if all(status.get(key) == value for key, value in fields.items())]
        return len(matching) == len(lab.cluster.nodes) and matching

    return lab.wait(found, TIMEOUT, f"BGPSessions of {name} with {fields}")


def assert_reported(lab, status, *texts, outage=True):
    """Without an outage, `why` succeeds whatever the exit status of the other commands."""
    for command in (["status"], ["doctor"]):
        wait_output(lab, command, status, *texts)
    wait_output(lab, ["why", f"{lab.namespace}/web"], status if outage else 0, *texts)


def start_frr(stack, machine, addresses, **neighbor):
    neighbors = [{"address": ip, "local": machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90, **neighbor} for ip in addresses]
    frr = stack.enter_context(contextlib.closing(Frr(machine.ns, neighbors, bfd=FRR_PROFILE)))
    frr.start()
    return frr


def test_second_daemon_on_every_node(lab, stack):
    nodes, machine = lab.cluster.nodes, lab.cluster.client("router")
    machine.ns.ip("address add 192.0.2.1/24 dev eth0")
    stack.callback(machine.ns.ip, "address del 192.0.2.1/24 dev eth0")
    first, second = ([f"192.0.2.{tens}{node.plan.index}" for node in nodes] for tens in (1, 2))
    pods = [node.plan.pod_cidr4 for node in nodes]
    frr = start_frr(stack, machine, first + second)
    daemons = []
    for node, ip, prefix in zip(nodes, first, pods):
        node.ns.ip(f"address add {ip}/24 dev eth0")
        stack.callback(node.ns.ip, f"address del {ip}/24 dev eth0")
        daemons.append(stack.enter_context(contextlib.closing(NodeDaemon(node.ns, MY_ASN, "192.0.2.1", prefix, router_id=ip))))
        daemons[-1].start()
    (vip,) = serve(lab, [POOL4], "SingleStack")
    for prefix in pods:
        frr.wait_route(prefix, TIMEOUT)

    with routes_kept(frr, *pods):
        peer(lab, "192.0.2.1", enableGracefulRestart=True)
        wait_sessions(lab, state="Down", reason="ForeignSession")
        replace_speaker(lab.cluster, nodes[0], TIMEOUT)
        assert_reported(lab, 1, "another process", "sourceAddressFrom")
        for daemon in daemons:
            daemon.kill()
        time.sleep(5)
        for daemon in daemons:
            daemon.recover()
        lab.wait(lambda: all(daemon.established() for daemon in daemons), TIMEOUT, "the daemons' sessions")
        assert not frr.route(host_prefix(vip))

        for node, ip in zip(nodes, second):
            node.ns.ip(f"address add {ip}/24 dev eth0")
            stack.callback(node.ns.ip, f"address del {ip}/24 dev eth0")
            stack.callback(label, lab, node, {SOURCE_LABEL: None})
            label(lab, node, {SOURCE_LABEL: ip})
        lab.api.patch("BGPPeer", "tor", {"spec": {"sourceAddressFrom": EXAMPLE["spec"]["sourceAddressFrom"]}}, SYSTEM)
        wait_sessions(lab, state="Established", reason=None)
        lab.wait(lambda: global_hops(paths(frr, host_prefix(vip))) == set(second), TIMEOUT, "the VIP's next hops")
        lab.wait(lambda: machine.ns.run(["curl", "-sfm2", f"http://{vip}/"], check=False).returncode == 0, TIMEOUT, "a response")
        with routes_kept(frr, host_prefix(vip)):
            replace_speaker(lab.cluster, nodes[0])
            daemons[1].kill()
            daemons[1].recover()
            lab.wait(daemons[1].established, TIMEOUT, "the daemon's session")
        wait_sessions(lab, state="Established", reason=None)
    assert [frr.neighbor(ip)["connectionsEstablished"] for ip in first] == [2, 3, 2]
    assert [frr.neighbor(ip)["connectionsEstablished"] for ip in second] == [2, 1, 1]


def session_of(lab, node):
    """Returns the node's BGPSession, or an object with an empty status."""
    return next((item for item in lab.api.list("BGPSession", SYSTEM) if item["status"]["node"] == node.name), {"status": {}})


def wait_session(lab, node, timeout=TIMEOUT, **fields):
    lab.wait(lambda: all(session_of(lab, node)["status"].get(key) == value for key, value in fields.items()), timeout, f"{fields}")


def start_daemon_and_peer(lab, stack, frr, node):
    daemon = stack.enter_context(contextlib.closing(NodeDaemon(node.ns, MY_ASN, frr.machine.ip4, node.plan.pod_cidr4)))
    daemon.start()
    frr.wait_route(node.plan.pod_cidr4, TIMEOUT)
    peer(lab, frr.machine.ip4)
    wait_session(lab, node, reason="ForeignSession")
    return daemon


@pytest.mark.parametrize("shutdown", ["power_loss", "pod_replaced"])
def test_daemon_gets_the_session_after_a_reboot(lab, router, stack, shutdown):
    """After a graceful node shutdown, the DaemonSet replaces the speaker pod."""
    frr, node = router(families="4", hold=90), lab.cluster.nodes[2]
    daemon = start_daemon_and_peer(lab, stack, frr, node)
    with routes_kept(frr, node.plan.pod_cidr4):
        daemon.kill()
        if shutdown == "pod_replaced":
            replace_speaker(lab.cluster, node, TIMEOUT)
        else:
            node.kill()
            try:
                node.set_not_ready()
                wait_session(lab, node, state="Unknown")
            finally:
                node.start()
            wait_installed(lab.cluster)
        wait_session(lab, node, state="Down", reason="ForeignSession")
        time.sleep(5)
        daemon.recover()
        lab.wait(daemon.established, TIMEOUT, "the daemon's session")
    assert frr.neighbor(node.plan.ip4)["connectionsEstablished"] == 2


def test_daemon_that_was_removed_is_forgotten(lab, router, stack):
    frr, node = router(families="4", hold=90), lab.cluster.nodes[2]
    start_daemon_and_peer(lab, stack, frr, node).kill()
    replace_speaker(lab.cluster, node, TIMEOUT)
    wait_session(lab, node, WAIT_S + TIMEOUT, state="Established", reason=None)
    assert [owner["kind"] for owner in session_of(lab, node)["metadata"]["ownerReferences"]] == ["Pod"]


def session_nodes(lab):
    return {item["status"]["node"] for item in lab.api.list("BGPSession", SYSTEM)}


def test_switch_to_frr_k8s_leaves_no_session(lab, router, stack):
    start_daemon_and_peer(lab, stack, router(families="4", hold=90), lab.cluster.nodes[2])
    crd_apply(lab.cluster)
    stack.callback(lab.api.delete, "CustomResourceDefinition", CRD)
    stack.callback(set_backend, lab.cluster, "")
    stack.callback(lab.api.delete, "BGPPeer", "tor", SYSTEM)
    set_backend(lab.cluster, "frr-k8s")
    lab.wait(lambda: not session_nodes(lab), TIMEOUT, "no BGPSession")


def test_removed_speaker_leaves_no_session(lab, router, stack):
    node = lab.cluster.nodes[2]
    start_daemon_and_peer(lab, stack, router(families="4", hold=90), node)
    assert [owner["kind"] for owner in session_of(lab, node)["metadata"]["ownerReferences"]] == ["DaemonSet"]
    stack.callback(wait_installed, lab.cluster)
    stack.callback(lab.api.patch, "Node", node.name, {"spec": {"taints": None}})
    lab.api.patch("Node", node.name, {"spec": {"taints": [{"key": "example.com/no-speaker", "effect": "NoSchedule"}]}})
    lab.cluster.kubectl("delete", "pod", "-n", SYSTEM, "-l", "component=speaker", "--field-selector", f"spec.nodeName={node.name}")
    lab.wait(lambda: node.name not in session_nodes(lab), 30 + TIMEOUT, "the deletion of the node's BGPSession")
    assert len(session_nodes(lab)) == 2


def test_daemon_of_another_router_is_not_awaited(lab, router, stack):
    frr, node = router(families="4", hold=90), lab.cluster.nodes[2]
    other = router(machine="second-router", families="4", hold=90)
    start_daemon_and_peer(lab, stack, frr, node).kill()
    node.kill()
    try:
        node.set_not_ready()
        repeat_write(lambda: lab.api.patch("BGPPeer", "tor", {"spec": {"peerAddress": other.machine.ip4}}, SYSTEM))
    finally:
        node.start()
    wait_session(lab, node, state="Established", reason=None)
    wait_installed(lab.cluster)


def test_other_program_is_not_remembered(lab, router):
    frr, node = router(families="4", hold=90), lab.cluster.nodes[2]
    time.sleep(3)  # FRR rejects connections right after its start.
    with connection(node.ns, frr.machine.ip4, open_message(MY_ASN) + KEEPALIVE):
        peer(lab, frr.machine.ip4)
        time.sleep(CONFIRM_S + 5)
        status = session_of(lab, node)["status"]
        assert "another process" in status["lastError"] and "reason" not in status
    replace_speaker(lab.cluster, node, TIMEOUT)
    wait_session(lab, node, state="Established", reason=None)


def test_duplicate_peer(lab, router, stack):
    """Admission cannot see that a label names the router of another BGPPeer. The younger one sorts first by name."""
    frr, nodes = router(families="4", hold=90), lab.cluster.nodes
    peer(lab, frr.machine.ip4)
    (vip,) = serve(lab, [POOL4], "SingleStack")
    wait_sessions(lab, state="Established")
    for node in nodes:
        stack.callback(label, lab, node, {"example.com/tor": None})
        label(lab, node, {"example.com/tor": frr.machine.ip4})
    spec = {"myASN": MY_ASN, "peerASN": ASN, "peerAddressFrom": {"nodeLabel": "example.com/tor"}}
    time.sleep(1)  # creationTimestamp has a resolution of one second, and the name breaks a tie
    lab.custom("BGPPeer", "racks", spec, "v1beta2")
    wait_sessions(lab, "racks", state="Down", reason="DuplicatePeer", duplicateOf="tor")
    assert_reported(lab, 1, "BGPPeer tor defines the same session", "delete one of the two BGPPeers", outage=False)
    assert [frr.neighbor(node.plan.ip4)["connectionsEstablished"] for node in nodes] == [1, 1, 1]
    lab.api.delete("BGPPeer", "tor", SYSTEM)
    wait_sessions(lab, "racks", state="Established", reason=None, duplicateOf=None)
    frr.wait_route(host_prefix(vip))


def test_bfd_is_missing_on_the_router(lab, stack):
    machine = lab.cluster.client("router")
    addresses = [node.plan.ip4 for node in lab.cluster.nodes]
    frr = start_frr(stack, machine, addresses)
    lab.custom("BFDProfile", "fast", PROFILE)
    peer(lab, machine.ip4, bfdProfile="fast")
    serve(lab, [POOL4], "SingleStack")
    wait_sessions(lab, state="Established", bfdState="Down")
    assert_reported(lab, 0, "BGP is up, but BFD is not")
    frr.vtysh("configure terminal", f"router bgp {ASN}", *(f"neighbor {ip} bfd profile fast" for ip in addresses))
    wait_sessions(lab, state="Established", bfdState="Up")
    assert "BFD is not" not in wait_output(lab, ["status"], 0)


def test_prefix_limit(lab, router):
    frr = router(families="4", hold=90)

    def limit(count):
        lines = (f"neighbor {node.plan.ip4} maximum-prefix {count}" for node in lab.cluster.nodes)
        frr.vtysh("configure terminal", f"router bgp {ASN}", "address-family ipv4 unicast", *lines)

    limit(1)
    peer(lab, frr.machine.ip4, connectTime="1s")
    serve(lab, [POOL4], "SingleStack")
    for name in ("second", "third"):  # FRR 8.4 accepts one route more than its limit.
        lab.service(name, selector={"app": "web"})
    wait_sessions(lab, state="Down", reason="PrefixLimit")
    lab.wait(lambda: all("last attempt" in s["lastError"] for s in wait_sessions(lab, reason="PrefixLimit")), TIMEOUT, "retries")
    assert_reported(lab, 1, "Maximum Number of Prefixes Reached", "prefix limit")
    limit(10)
    frr.vtysh("clear bgp *")
    wait_sessions(lab, state="Established", reason=None)
