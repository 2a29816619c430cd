# SPDX-License-Identifier: Apache-2.0
"""Draining BGP routes with the exclude-from-external-load-balancers label on a node, or with the metallb.io/withdraw
annotation on the speaker DaemonSet.
"""

import json
import signal
import subprocess
import time

import pytest

from tests.cluster.traffic import Load
from tests.e2e.bgp.bgp_lab import ESTABLISHED, router_fixture, state, statuses, wait_sessions  # noqa: F401
from tests.e2e.bgp.bgp_traffic import advertise_service, client_behind, hops, set_label, set_withdraw
from tests.e2e.lab import SYSTEM, wait_installed
from tests.support.bgp.capture import capture


def test_exclude_label_drains_the_node(lab, router):
    """GRACEFUL_SHUTDOWN precedes the withdrawal by several seconds. No request fails and the session stays up."""
    frr, address, prefix = advertise_service(lab, router)
    leaving, remaining = lab.cluster.nodes[0], {node.plan.ip4 for node in lab.cluster.nodes[1:]}
    remote = client_behind(lab, frr)
    lab.wait(lambda: leaving.name in statuses(lab), 10, "the node's ServiceBGPStatus")
    try:
        with Load(remote, [(address, 80)], retry_reset=True) as load:
            set_label(lab, leaving, "")
            lab.wait(lambda: hops(frr, prefix, True) == {leaving.plan.ip4}, 4, "GRACEFUL_SHUTDOWN")
            start = time.monotonic()
            assert leaving.name in statuses(lab)  # the route is still advertised
            lab.wait(lambda: hops(frr, prefix) == remaining, 10, "withdrawn")
            assert time.monotonic() - start > 3
            lab.wait(lambda: leaving.name not in statuses(lab), 10, "deletion of the node's ServiceBGPStatus")
            time.sleep(0.5)
        assert state(frr, leaving) == ESTABLISHED
        assert frr.neighbor(leaving.plan.ip4)["connectionsDropped"] == 0
    finally:
        set_label(lab, leaving, None)
    assert len(load.requests) > 100 and load.failed() == []
    lab.wait(lambda: len(hops(frr, prefix)) == 3, 10, "announced again")
    assert hops(frr, prefix, True) == set()


@pytest.fixture
def withdraw_cleanup(lab):
    """Removes the withdraw annotation after the test."""
    yield lab
    set_withdraw(lab, None)
    for node in lab.cluster.nodes:
        assert lab.speaker(node.name)


def closed_by_cease(frr, node):
    return frr.received(node.plan.ip4, "Cease/Administrative Shutdown")


def test_node_shuts_down(lab, router):
    """SIGTERM without pod deletion means node shutdown: routes are withdrawn even with graceful restart enabled."""
    frr, address, prefix = advertise_service(lab, router, enableGracefulRestart=True)
    node = lab.cluster.nodes[0]
    remote = client_behind(lab, frr)
    with Load(remote, [(address, 80)], retry_reset=True) as load:
        lab.cluster.signal_container(lab.speaker(node.name), signal.SIGTERM)
        lab.wait(lambda: node.plan.ip4 not in hops(frr, prefix), 3, "withdrawn")
        lab.wait(lambda: closed_by_cease(frr, node), 3, "Cease")
        time.sleep(0.5)
    assert load.failed() == []
    wait_sessions(lab, frr)


@pytest.mark.parametrize("grace_s", [None, 0], ids=["deleted", "deleted by force"])
def test_pod_is_replaced(lab, router, grace_s):
    """The router keeps the routes until the replacement speaker has connected."""
    frr, _, prefix = advertise_service(lab, router, enableGracefulRestart=True)
    node = lab.cluster.nodes[0]
    before = frr.neighbor(node.plan.ip4)["connectionsEstablished"]
    lab.api.delete("Pod", lab.speaker(node.name)["pod"], SYSTEM, grace_s=grace_s)

    def reconnected():
        assert len(hops(frr, prefix)) == 3
        return frr.neighbor(node.plan.ip4).get("connectionsEstablished", 0) > before

    lab.wait(reconnected, 30, "a new session")
    assert not closed_by_cease(frr, node)
    wait_sessions(lab, frr)


def test_termination_with_slow_api_server(lab, router):
    """With a delay of 3 s, a pod replacement moves no VIP and withdraws no route, and a node shutdown still does both."""
    frr, _, prefix = advertise_service(lab, router, enableGracefulRestart=True)
    lab.pool("lan")
    lab.l2(ipAddressPools=["lan"])
    lab.backend("local")
    lab.service("local", {"metallb.io/address-pool": "lan"})
    (vip,) = lab.wait_addresses("local")
    node = lab.wait_single_owner(vip)
    before = frr.neighbor(node.plan.ip4)["connectionsEstablished"]
    speakers = {"user_agent": "speaker"}
    lab.cluster.faults.set({"match": {**speakers, "path": "/pods", "watch": True}, "delay": 3, "stall_after": 0},
                           {"match": speakers, "delay": 3})  # fmt: skip
    lab.api.delete("Pod", lab.speaker(node.name)["pod"], SYSTEM)

    def reconnected():
        assert len(hops(frr, prefix)) == 3
        return frr.neighbor(node.plan.ip4).get("connectionsEstablished", 0) > before

    lab.wait(reconnected, 60, "a new session")
    assert not closed_by_cease(frr, node)
    wait_installed(lab.cluster)
    assert lab.wait_single_owner(vip) == node  # without preemption, a VIP that had moved would not return

    lab.cluster.signal_container(lab.speaker(node.name), signal.SIGTERM)
    lab.wait(lambda: closed_by_cease(frr, node), 9, "Cease")
    lab.wait(lambda: lab.owner(vip) not in (None, node), 5, "a new owner")
    lab.cluster.faults.clear()
    wait_sessions(lab, frr)


def first_frame(pcap, source, match):
    """Returns the capture time, in seconds, of the first matching frame from `source`."""
    out = subprocess.run(
        ["tshark", "-r", pcap, "-Y", f"ip.src == {source} && {match}", "-T", "fields", "-e", "frame.time_relative"],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    assert out.split(), f"{source} has sent nothing with {match}"
    return float(out.split()[0])


def check_order(lab, pcap):
    for node in lab.cluster.nodes:
        gshut = first_frame(pcap, node.plan.ip4, "tcp.payload contains ff:ff:00:00")  # GRACEFUL_SHUTDOWN (65535:0)
        withdraw = first_frame(pcap, node.plan.ip4, "bgp.update.withdrawn_routes.length > 0")
        cease = first_frame(pcap, node.plan.ip4, "bgp.notify.major_error == 6")
        assert gshut + 4 < withdraw <= cease < withdraw + 5


def test_withdraw_annotation_drains_all_nodes(withdraw_cleanup, router, tmp_path):
    """With the withdraw annotation, speakers send GRACEFUL_SHUTDOWN, withdraw their routes, send Cease, stop layer 2
    announcements, and delete their status objects. Removing the annotation restores everything.
    """
    lab = withdraw_cleanup
    frr, _, prefix = advertise_service(lab, router, enableGracefulRestart=True)
    lab.pool("lan", [lab.cluster.plan.pool4()], autoAssign=False)
    lab.l2("lan", ipAddressPools=["lan"])
    lab.service("near", {"metallb.io/address-pool": "lan"}, selector={"app": "web"})
    (layer2_vip,) = lab.wait_addresses("near")
    lab.wait_single_owner(layer2_vip)
    kinds = "ServiceL2Status", "ServiceBGPStatus"
    lab.wait(lambda: [len(lab.api.list(kind, SYSTEM)) for kind in kinds] == [1, 3], 10, "statuses")
    pcap = str(tmp_path / "mark.pcapng")
    tshark = capture(frr.machine.ns, "eth0", pcap)
    try:
        set_withdraw(lab, "the test wants it")
        lab.wait(lambda: len(hops(frr, prefix, True)) == 3, 4, "GRACEFUL_SHUTDOWN")
        assert lab.api.list("ServiceBGPStatus", SYSTEM)  # deleted only when the drain is complete
        lab.wait(lambda: not any(lab.api.list(kind, SYSTEM) for kind in kinds), 20, "deletion of the status objects")
        assert hops(frr, prefix) == set()
        assert not lab.cluster.client().arping(layer2_vip)
        neighbors = [frr.neighbor(node.plan.ip4) for node in lab.cluster.nodes]
        assert all("Administrative Shutdown" in json.dumps(found) for found in neighbors), neighbors
        time.sleep(0.5)
    finally:
        tshark.terminate()
        tshark.wait(timeout=20)
    check_order(lab, pcap)
    set_withdraw(lab, None)
    wait_sessions(lab, frr)
    lab.wait(lambda: len(hops(frr, prefix)) == 3, 10, "announced again")
    lab.wait_single_owner(layer2_vip)
