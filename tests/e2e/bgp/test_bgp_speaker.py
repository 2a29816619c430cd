# SPDX-License-Identifier: Apache-2.0
"""BGP as a router on the LAN sees it: sessions, routes, traffic and error reporting."""

import time

import pytest

from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    ESTABLISHED, MY_ASN, POOL4, POOL6, RouteWatch, check_metric, global_hops, host_prefix, kernel_hops, paths, peer,
    peer_events, replace_speaker, router_fixture, serve, set_backend, state, statuses, wait_sessions,
)
from tests.e2e.cli.status_output import wait_output
from tests.e2e.lab import SYSTEM
from tests.support.bgp.routers import ASN


@pytest.fixture(scope="module")
def frr_backend(cluster):
    set_backend(cluster, "frr")
    yield cluster
    set_backend(cluster, "")


def check_defaults(lab, frr, address, hold_s, local_pref):
    """Checks the hold time and LOCAL_PREF that result from a BGPPeer without optional fields."""
    wait_sessions(lab, frr)
    prefix = host_prefix(address)
    lab.wait(lambda: len(paths(frr, prefix)) == 3, 10, f"three paths for {prefix}")
    assert {path.get("locPrf") for path in paths(frr, prefix)} == {local_pref}
    hold_times = {frr.neighbor(node.plan.ip4)["bgpTimerHoldTimeMsecs"] for node in lab.cluster.nodes}
    assert hold_times == {hold_s * 1000}


def test_native_backend_defaults(lab, router):
    frr = router(my_asn=ASN, families="4", hold=240)
    peer(lab, frr.machine.ip4, myASN=ASN)
    (address,) = serve(lab, [POOL4], "SingleStack")
    check_defaults(lab, frr, address, 90, 0)


def test_frr_backend_defaults(frr_backend, lab, router):
    frr = router(my_asn=ASN, families="4", hold=240)
    peer(lab, frr.machine.ip4, myASN=ASN)
    (address,) = serve(lab, [POOL4], "SingleStack")
    check_defaults(lab, frr, address, 180, 100)


def test_three_speakers_one_router(frr_backend, lab, router):
    """Each speaker advertises IPv4 and IPv6 over one session. Checks path attributes, ECMP, HTTP traffic, status,
    metrics and withdrawal.
    """
    frr = router()
    peer(lab, frr.machine.ip4, dualStackAddressFamily=True, connectTime="1s")
    addresses = serve(lab, communities=["65000:77", "large:65000:1:7"])
    wait_sessions(lab, frr)
    nodes = {node.name for node in lab.cluster.nodes}
    for address, hops in zip(
        addresses,
        ({n.plan.ip4 for n in lab.cluster.nodes}, {n.plan.ip6 for n in lab.cluster.nodes}),
    ):
        prefix = host_prefix(address)
        lab.wait(lambda: len(paths(frr, prefix)) == 3, 10, f"three paths for {prefix}")
        for path in paths(frr, prefix):
            assert path["aspath"]["string"] == str(MY_ASN)
            assert path["community"]["list"] == ["65000:77"]
            assert path["largeCommunity"]["list"] == ["65000:1:7"]
            assert path["origin"] == "IGP"
        assert global_hops(paths(frr, prefix)) == hops
        lab.wait(lambda: len(kernel_hops(frr, address)) == 3, 10, f"ECMP for {prefix} in the kernel")
        lab.wait_forwarded(address)
        assert frr.machine.curl(address) is not None
    check_forwarding(lab, frr.machine, addresses)
    lab.wait(lambda: set(statuses(lab)) == nodes, 10, "a ServiceBGPStatus for each node")
    for item in statuses(lab).values():
        assert item["status"]["peers"] == ["tor"]
        assert item["metadata"]["name"].startswith("bgp-")
    check_metric(lab, f'metallb_bgp_session_up{{peer="{frr.machine.ip4}:179",vrf="default"}} 1')
    lab.api.delete("Service", "web", lab.namespace)
    for address in addresses:
        lab.wait(lambda: not paths(frr, host_prefix(address)), 5, f"{address} withdrawn")
    lab.wait(lambda: not statuses(lab), 5, "no ServiceBGPStatus")
    # Deleting the last Service does not close the sessions.
    assert all(state(frr, node) == ESTABLISHED for node in lab.cluster.nodes)


def check_forwarding(lab, machine, addresses):
    """Sends HTTP requests from a client behind the router."""
    machine.ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1})
    remote = lab.cluster.client("behind-router")
    remote.ns.ip(f"route replace {POOL4} via {machine.ip4}", f"-6 route replace {POOL6} via {machine.ip6}")
    for address in addresses:
        lab.wait_forwarded(address)
        # The first response shows that the router's kernel has converged.
        lab.wait(lambda vip=address: remote.curl(vip), 10, f"a response from {address}")
        responses = [remote.curl(address) for _ in range(10)]
        assert None not in responses


def test_ibgp_local_preference(frr_backend, lab, router):
    """LOCAL_PREF comes from the advertisement, or from the backend's default if the field is unset."""
    frr = router(my_asn=ASN)
    peer(lab, frr.machine.ip4, myASN=ASN, connectTime="1s", dualStackAddressFamily=True)
    addresses = serve(lab, localPref=250)
    wait_sessions(lab, frr)
    prefix = host_prefix(addresses[0])
    lab.wait(lambda: {p.get("locPrf") for p in paths(frr, prefix)} == {250}, 10, "LOCAL_PREF 250")
    lab.api.patch("BGPAdvertisement", "routed", {"spec": {"localPref": None}}, SYSTEM)
    lab.wait(lambda: {p.get("locPrf") for p in paths(frr, prefix)} == {100}, 10, "LOCAL_PREF 100")
    flaps = [frr.neighbor(node.plan.ip4).get("connectionsDropped") for node in lab.cluster.nodes]
    assert flaps == [0, 0, 0]


def test_speaker_restart_keeps_routes(frr_backend, lab, router):
    """With graceful restart, the router keeps forwarding to the node while its speaker is replaced."""
    frr = router()
    peer(lab, frr.machine.ip4, dualStackAddressFamily=True, connectTime="1s", enableGracefulRestart=True)
    address = serve(lab)[0]
    wait_sessions(lab, frr)
    lab.wait(lambda: len(kernel_hops(frr, address)) == 3, 10, "ECMP")
    node = lab.cluster.nodes[0]
    before = frr.neighbor(node.plan.ip4)["connectionsEstablished"]
    with RouteWatch(frr, address) as watch:
        replace_speaker(lab.cluster, node)
        wait_sessions(lab, frr)
        lab.wait(lambda: not any(path.get("stale") for path in paths(frr, host_prefix(address))), 10, "no stale path")
        time.sleep(1)
    assert frr.neighbor(node.plan.ip4)["connectionsEstablished"] == before + 1
    assert len(watch.seen) > 20
    assert all(len(hops) == 3 for hops in watch.seen)


@pytest.mark.full
def test_router_without_graceful_restart_is_reported(lab, router):
    frr = router()
    peer(lab, frr.machine.ip4, connectTime="1s", enableGracefulRestart=True)
    wait_sessions(lab, frr)
    node = lab.cluster.nodes[0]
    frr.vtysh("configure", f"router bgp {ASN}", f"neighbor {node.plan.ip4} graceful-restart-disable", "end", f"clear bgp {node.plan.ip4}")
    wait_output(lab, ["doctor"], 0, f"BGPPeer tor: the router does not offer graceful restart to {node.name}: ")


def test_as_mismatch_reports_both_numbers(frr_backend, lab, router):
    """An ASN mismatch appears in the log and in an Event on the BGPPeer. Fixing the peer brings the sessions up."""
    frr = router(my_asn=MY_ASN)
    peer(lab, frr.machine.ip4, peerASN=64999, connectTime="1s")

    def logged():
        lines = [line for _, line in lab.log_lines("speaker-") if isinstance(line, dict)]
        return [line for line in lines if line.get("peer") == "tor" and "64999" in line.get("error", "")]

    line = lab.wait(logged, 15, "the reason in the log")[0]
    assert str(ASN) in line["error"]
    lab.wait(
        lambda: [
            event
            for event in lab.api.list("Event", SYSTEM)
            if event["involvedObject"].get("kind") == "BGPPeer" and "64999" in event["message"]
        ],
        10,
        "an event on the BGPPeer",
    )
    lab.api.patch("BGPPeer", "tor", {"spec": {"peerASN": ASN}}, SYSTEM)
    start = time.monotonic()
    wait_sessions(lab, frr)
    assert time.monotonic() - start < 10


def test_session_failures_are_reported(lab, router):
    """Each node emits an Event for a refused connection, a missing route and a wrong password."""
    frr = router(families="4", password="right", machine="guarded")
    plain_host = lab.cluster.client("nobody")
    peer(lab, plain_host.ip4, "refused", connectTime="1s")
    peer(lab, "203.0.113.77", "no-route", connectTime="1s")
    peer(lab, frr.machine.ip4, "guarded", connectTime="1s", password="wrong")
    for node in lab.cluster.nodes:
        for name, words in (("refused", "connection refused"), ("no-route", "no route"), ("guarded", "MD5 password")):
            lab.wait(lambda: peer_events(lab, name, node.name, words), 40, f"{words} on {node.name}")
    lab.api.patch("BGPPeer", "guarded", {"spec": {"password": "right"}}, SYSTEM)
    wait_sessions(lab, frr)


def test_raw_frr_configuration_is_ignored(lab, router):
    """An Event on each BGPPeer reports that the bgpextras ConfigMap has no effect. Sessions stay up."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_sessions(lab, frr)
    meta = {"name": "bgpextras", "namespace": SYSTEM}
    lab.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"extras": "router bgp 1"}})
    try:
        for node in lab.cluster.nodes:
            lab.wait(lambda: peer_events(lab, "tor", node.name, "bgpextras"), 10, f"an Event from {node.name}")
        assert all(state(frr, node) == ESTABLISHED for node in lab.cluster.nodes)
        assert all(frr.neighbor(node.plan.ip4)["connectionsDropped"] == 0 for node in lab.cluster.nodes)
    finally:
        lab.api.delete("ConfigMap", "bgpextras", SYSTEM)
