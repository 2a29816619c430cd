# SPDX-License-Identifier: Apache-2.0
"""BFD configured with a BFDProfile and a BGPPeer, as the router sees it."""

import os
import subprocess
import time

import pytest

from tests.e2e.bgp.bfd_lab import FRR_PROFILE, PROFILE, router_fixture  # noqa: F401
from tests.e2e.bgp.bgp_lab import (
    MY_ASN, POOL4, RouteWatch, check_metric, host_prefix, kernel_hops, paths, peer, serve, speakers, state,
)
from tests.e2e.lab import SYSTEM, pod_ready
from tests.support.bgp.routers import ASN, Bird, Frr

SOAK = bool(os.environ.get("METALLB_SOAK"))


def establish(lab, router, neighbor=None, **spec):
    """Advertises a Service to FRR from all nodes and waits until BGP and BFD are up. Returns the router and the VIP."""
    frr = router(**(neighbor or {}))
    lab.custom("BFDProfile", "fast", PROFILE)
    peer(lab, frr.machine.ip4, bfdProfile="fast", connectTime="1s", **spec)
    (address,) = serve(lab, [POOL4], "SingleStack")
    wait_all(lab, frr)
    lab.wait(lambda: len(paths(frr, host_prefix(address))) == 3, 10, "three paths")
    return frr, address


def bfd_status(frr, node):
    return frr.bfd_session(node.plan.ip4).get("status")


def wait_all(lab, frr):
    for node in lab.cluster.nodes:
        lab.wait(lambda: state(frr, node) == "Established", 20, f"session: {frr.logs()}")
        lab.wait(lambda: bfd_status(frr, node) == "up", 10, f"BFD: {frr.bfd_session(node.plan.ip4)}")


def established(frr, node):
    return frr.neighbor(node.plan.ip4)["connectionsEstablished"]


def log_entries(lab, event, peer_name="tor"):
    """Returns the speakers' log entries for this event and peer."""
    lines = [line for _, line in lab.log_lines("speaker-") if isinstance(line, dict)]
    return [line for line in lines if line.get("event") == event and line.get("peer") == peer_name]


def other_session_downs(lab):
    """Counts BGP sessions that went down for any reason other than a Cease/BFD Down from the router."""
    cease = "the peer sent NOTIFICATION Cease/BFD Down"
    return sum(line["error"] != cease for line in log_entries(lab, "sessionDown"))


def drop_packets(ns, rule):
    table = "table inet lossy { chain in { type filter hook input priority 0; %s drop; }; }"
    ns.run(["nft", "-f", "-"], input=table % rule)
    return lambda: ns.run(["nft", "delete", "table", "inet", "lossy"])


def test_path_failure_removes_routes_immediately(lab, router):
    """BFD packets to one node are dropped. Only that node loses its session and routes."""
    frr, address = establish(lab, router)
    node, other = lab.cluster.nodes[0], lab.cluster.nodes[1]
    before, others = established(frr, node), established(frr, other)
    restore = drop_packets(node.ns, f"ip saddr {frr.machine.ip4} udp dport 3784")
    try:
        # The timeout is far below the BGP hold time of 90 s. The session may be reestablished between two polls.
        lab.wait(lambda: len(paths(frr, host_prefix(address))) == 2 or established(frr, node) > before, 10, "removal of the path")
        line = lab.wait(lambda: log_entries(lab, "bfdDown"), 5, "the reason in the log")[-1]
        assert line["reason"] == "detection time expired"
        assert "control detection time expired" in line["diagnostic"]
        lab.wait(
            lambda: [
                e
                for e in lab.api.list("Event", SYSTEM)
                if e["reason"] == "BFDSessionDown" and frr.machine.ip4 in e["message"] and node.name in e["message"]
            ],
            10,
            "an event on the BGPPeer",
        )
        status = lab.speaker_status(node)
        (bfd,), (bgp,) = status["bfd"], status["bgp"]
        assert bfd["address"] == bgp["address"] == frr.machine.ip4 and bfd["timesDown"] >= 1
        assert bfd["state"] != "up" and bfd["lastDiagnostic"] == line["diagnostic"]
        # Check the log and not the status, because the router reconnects within a second.
        assert bgp["peer"] == "tor" and any("BFD" in entry["error"] for entry in log_entries(lab, "sessionDown"))
        # FRR 8.4 ignores the speaker's Down packets, whose Your Discriminator is 0, and reports "up" until its own timeout.
        lab.wait(lambda: bfd_status(frr, node) != "up", 10, "BFD down on the router")
    finally:
        restore()
    wait_all(lab, frr)
    lab.wait(lambda: len(paths(frr, host_prefix(address))) == 3, 10, "three paths again")
    assert established(frr, node) > before
    assert established(frr, other) == others
    status = lab.speaker_status(node)
    assert (status["bfd"][0]["state"], status["bfd"][0]["remoteState"]) == ("up", "up")
    assert (status["bgp"][0]["state"], status["bgp"][0]["announcedPrefixes"]) == ("Established", 1)
    check_metric(lab, f'metallb_bfd_session_up{{peer="{frr.machine.ip4}",vrf="default"}} 1')


def test_bird(lab):
    """Path failure and recovery with BIRD."""
    node, machine = lab.cluster.nodes[1], lab.cluster.client("bfd-bird")
    neighbor = {"address": node.plan.ip4, "local": machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90, "bfd": ""}
    bird = Bird(machine.ns, [neighbor], bfd='interface "*" { interval 300 ms; multiplier 3; };')
    bird.start()
    try:
        lab.custom("BFDProfile", "fast", PROFILE)
        selector = [{"matchLabels": {"kubernetes.io/hostname": node.name}}]
        peer(lab, machine.ip4, name="bird", bfdProfile="fast", connectTime="1s", nodeSelectors=selector)
        (address,) = serve(lab, [POOL4], "SingleStack")
        bird.wait_route(host_prefix(address))
        lab.wait(lambda: bird.bfd_session(node.plan.ip4).get("status") == "up", 10, "BFD")
        restore = drop_packets(machine.ns, f"ip saddr {node.plan.ip4} udp dport 3784")
        try:
            bird.wait_no_route(host_prefix(address))
            lab.wait(lambda: log_entries(lab, "bfdDown", "bird"), 5, "the reason in the log")
        finally:
            restore()
        bird.wait_route(host_prefix(address))
        lab.wait(lambda: bird.bfd_session(node.plan.ip4).get("status") == "up", 10, "BFD again")
    finally:
        bird.close()


def test_unnumbered(lab):
    """With an unnumbered peer, BFD runs between the link-local addresses, detects a failure and recovers."""
    node, machine = lab.cluster.nodes[2], lab.cluster.client("bfd-unnumbered")
    neighbor = {"address": "", "interface": "eth0", "asn": MY_ASN, "families": "46", "hold": 90, "bfd": "fast"}
    frr = Frr(machine.ns, [neighbor], asn=ASN, bfd=FRR_PROFILE)
    frr.start()
    local, remote = node.ns.link_local("eth0"), machine.ns.link_local("eth0")
    try:
        lab.custom("BFDProfile", "fast", PROFILE)
        spec = {"myASN": MY_ASN, "peerASN": ASN, "interface": "eth0", "bfdProfile": "fast", "connectTime": "1s"}
        selector = [{"matchLabels": {"kubernetes.io/hostname": node.name}}]
        lab.custom("BGPPeer", "link", {**spec, "nodeSelectors": selector}, "v1beta2")
        (address,) = serve(lab, [POOL4], "SingleStack")
        frr.wait_route(host_prefix(address), 30)
        lab.wait(lambda: frr.bfd_session(local).get("status") == "up", 10, "BFD")
        before = frr.neighbor("eth0")["connectionsEstablished"]
        restore = drop_packets(machine.ns, f"ip6 saddr {local} udp dport 3784")
        try:
            line = lab.wait(lambda: log_entries(lab, "bfdDown", "link"), 5, "the reason in the log")[-1]
            assert line["address"] == remote
            # TCP is not blocked, so the BGP session is reestablished.
            lab.wait(lambda: frr.neighbor("eth0")["connectionsEstablished"] > before, 10, "another session")
        finally:
            restore()
        frr.wait_route(host_prefix(address), 30)
        lab.wait(lambda: frr.bfd_session(local).get("status") == "up", 10, "BFD again")
    finally:
        frr.close()


def test_changes_without_a_flap(lab, router):
    """Profile and Service changes cause no flap. The speaker does not treat removal of the profile as a failure."""
    frr, address = establish(lab, router)
    before, earlier = [established(frr, n) for n in lab.cluster.nodes], len(log_entries(lab, "bfdDown"))
    downs = other_session_downs(lab)
    ups = [frr.bfd_session(n.plan.ip4)["session-up"] for n in lab.cluster.nodes]
    lab.api.patch("BFDProfile", "fast", {"spec": {"transmitInterval": 250, "detectMultiplier": 5}}, SYSTEM)

    def has(key, value):
        return all(frr.bfd_session(n.plan.ip4).get(key) == value for n in lab.cluster.nodes)

    lab.wait(lambda: has("remote-transmit-interval", 250), 10, "the new interval at the router")
    assert has("remote-detect-multiplier", 5)
    lab.service("second")
    lab.wait_addresses("second")
    time.sleep(1)
    assert [frr.bfd_session(n.plan.ip4)["session-up"] for n in lab.cluster.nodes] == ups
    assert has("session-down", 0)
    assert [established(frr, n) for n in lab.cluster.nodes] == before
    lab.api.patch("BGPPeer", "tor", {"spec": {"bfdProfile": None}}, SYSTEM)
    lab.wait(lambda: has("status", "down"), 10, "BFD down")
    # FRR treats AdminDown as a failure, but the speakers must not close any session themselves.
    assert len(log_entries(lab, "bfdDown")) == earlier
    assert other_session_downs(lab) == downs
    lab.api.patch("BGPPeer", "tor", {"spec": {"bfdProfile": "fast"}}, SYSTEM)
    wait_all(lab, frr)


def test_restart_keeps_the_routes(lab, router):
    """The speaker closes BGP before it stops BFD, so the router keeps the routes during a graceful restart."""
    frr, address = establish(lab, router, {"gr": True}, enableGracefulRestart=True)
    node = lab.cluster.nodes[0]
    (old,) = [pod for pod in speakers(lab.cluster) if pod["spec"].get("nodeName") == node.name]

    def replaced():
        pods = [pod for pod in speakers(lab.cluster) if pod["spec"].get("nodeName") == node.name]
        other = [pod for pod in pods if pod["metadata"]["uid"] != old["metadata"]["uid"]]
        return other and pod_ready(other[0])

    before = established(frr, node)
    lab.wait(lambda: len(kernel_hops(frr, address)) == 3, 10, "ECMP")
    with RouteWatch(frr, address) as watch:
        lab.api.delete("Pod", old["metadata"]["name"], SYSTEM)
        lab.wait(replaced, 30, "another speaker")
        wait_all(lab, frr)
        time.sleep(1)
    assert established(frr, node) == before + 1
    assert len(watch.seen) > 20
    assert all(len(hops) == 3 for hops in watch.seen)


@pytest.mark.cpu_hog
def test_no_false_alarm_under_load(lab, router):
    """No session goes down under full CPU load and Service churn (METALLB_SOAK: 1,000 Services in 10 minutes)."""
    frr, _ = establish(lab, router)
    count, seconds = (1000, 600) if SOAK else (12, 3)
    downs = [frr.bfd_session(n.plan.ip4)["session-down"] for n in lab.cluster.nodes]
    earlier = len(log_entries(lab, "bfdDown"))
    cpu_hogs = [subprocess.Popen(["/usr/bin/python3", "-c", "while True: pass"]) for _ in range(os.cpu_count())]
    try:
        start = time.monotonic()
        for number in range(count):
            lab.service(f"churn{number}")
            if number >= 5:
                lab.api.delete("Service", f"churn{number - 5}", lab.namespace)
            time.sleep(max(0, start + seconds * (number + 1) / count - time.monotonic()))
    finally:
        for hog in cpu_hogs:
            hog.kill()
            hog.wait()
    assert [frr.bfd_session(n.plan.ip4)["session-down"] for n in lab.cluster.nodes] == downs
    assert len(log_entries(lab, "bfdDown")) == earlier
