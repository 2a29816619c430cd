# SPDX-License-Identifier: Apache-2.0
"""HTTP traffic through a router during configuration changes: no request fails and no session is reset.

A few requests that find no route at all are tolerated. The changes are Service churn (50 Services;
500 with METALLB_SOAK), attribute and prefix changes, adding and removing a second router, and a graceful restart of
each speaker.
"""

import os
import time

from tests.cluster.traffic import Load, unserved
from tests.e2e.bgp.bgp_lab import ESTABLISHED, paths, peer, replace_speaker, router_fixture, state, wait_sessions  # noqa: F401
from tests.e2e.bgp.bgp_traffic import advertise_service, client_behind
from tests.e2e.lab import SYSTEM
from tests.support.bgp.routers import ignore_transient_unreachable

SOAK = bool(os.environ.get("METALLB_SOAK"))
SERVICES = 500 if SOAK else 50
CHANGES = 100 if SOAK else 10
RATE = 200
# The pool for Service churn, outside the main pool's /24.
CHURN_POOL = "203.0.112.0/22"


def learned(frr, node):
    """Returns the number of prefixes that the router has accepted from a node."""
    return frr.neighbor(node.plan.ip4)["addressFamilyInfo"]["ipv4Unicast"]["acceptedPrefixCounter"]


def churn_services(lab, frr):
    lab.pool("others", [CHURN_POOL], autoAssign=False)
    lab.custom("BGPAdvertisement", "others", {"ipAddressPools": ["others"]})
    names = [f"other-{i}" for i in range(SERVICES)]
    for name in names:
        lab.service(name, {"metallb.io/address-pool": "others"}, selector={"app": "web"})
    nodes = lab.cluster.nodes
    lab.wait(lambda: all(learned(frr, n) == SERVICES + 1 for n in nodes), 30 + SERVICES / 5, "all others announced")
    for name in names:
        lab.api.delete("Service", name, lab.namespace)
    lab.wait(lambda: all(learned(frr, n) == 1 for n in nodes), 30 + SERVICES / 5, "all others withdrawn")


def change_attributes(lab, frr, prefix):
    def patch(**spec):
        lab.api.patch("BGPAdvertisement", "routed", {"spec": spec}, SYSTEM)

    for i in range(CHANGES):
        patch(communities=[f"65000:{i}"], localPref=100 + i)
        time.sleep(0.1)
    last = f"65000:{CHANGES - 1}"
    lab.wait(lambda: {p.get("community", {}).get("string") for p in paths(frr, prefix)} == {last}, 10, last)
    # The communities of two advertisements are merged.
    more = {"ipAddressPools": ["routed"], "communities": ["65000:999"], "localPref": 100 + CHANGES - 1}
    lab.custom("BGPAdvertisement", "more", more)
    both = f"{last} 65000:999"
    lab.wait(lambda: {p.get("community", {}).get("string") for p in paths(frr, prefix)} == {both}, 10, both)
    lab.api.delete("BGPAdvertisement", "more", SYSTEM)
    lab.wait(lambda: {p.get("community", {}).get("string") for p in paths(frr, prefix)} == {last}, 10, last)


def toggle_aggregation(lab, frr, prefix):
    """Changes aggregationLength from 32 to 24 and back."""
    aggregate = f"{prefix.rsplit('.', 1)[0]}.0/24"
    lab.api.patch("BGPAdvertisement", "routed", {"spec": {"aggregationLength": 24}}, SYSTEM)
    lab.wait(lambda: len(paths(frr, aggregate)) == 3 and not paths(frr, prefix), 10, "only the aggregate")
    lab.api.patch("BGPAdvertisement", "routed", {"spec": {"aggregationLength": 32}}, SYSTEM)
    lab.wait(lambda: len(paths(frr, prefix)) == 3 and not paths(frr, aggregate), 10, "only the host route")


def add_and_remove_router(lab, router, prefix):
    other = router(families="4", machine="second-router")
    peer(lab, other.machine.ip4, "second", connectTime="1s")
    lab.wait(lambda: len(paths(other, prefix)) == 3, 20, "three paths at the second router")
    lab.api.delete("BGPPeer", "second", SYSTEM)
    lab.wait(lambda: not paths(other, prefix), 10, "no paths after deletion of the peer")


def replace_speakers(lab, frr, prefix):
    for node in lab.cluster.nodes:
        before = frr.neighbor(node.plan.ip4)["connectionsEstablished"]
        replace_speaker(lab.cluster, node)
        lab.wait(lambda: frr.neighbor(node.plan.ip4)["connectionsEstablished"] > before, 10, "a new session")
        wait_sessions(lab, frr)
        lab.wait(lambda: not any(path.get("stale") for path in paths(frr, prefix)), 10, "no stale path")


def resets(frr):
    """Returns the router's log lines about neighbors that went down."""
    lines = (frr.dir / "bgpd.log").read_text().splitlines()
    return [line for line in lines if "%ADJCHANGE" in line and " Down" in line]


def check(load, phase, since):
    """Asserts that all requests completed after `since` succeeded. Returns the end of the checked interval."""
    until = time.monotonic()
    seen = [r for r in list(load.requests) if since <= r.at + r.seconds < until]
    assert len(seen) > 20, f"too few requests: {phase}"
    assert ignore_transient_unreachable(unserved(seen)) == [], phase
    return until


def test_changes_are_hitless(lab, router):
    frr, address, prefix = advertise_service(lab, router, enableGracefulRestart=True)
    remote = client_behind(lab, frr)
    assert remote.curl(address)
    at = time.monotonic()
    with Load(remote, [(address, 80)], rate=RATE) as load:
        churn_services(lab, frr)
        at = check(load, "other Services", at)
        change_attributes(lab, frr, prefix)
        at = check(load, "attributes", at)
        add_and_remove_router(lab, router, prefix)
        at = check(load, "a second router", at)
        assert resets(frr) == []
        assert all(state(frr, node) == ESTABLISHED for node in lab.cluster.nodes)
        assert [frr.neighbor(n.plan.ip4)["connectionsEstablished"] for n in lab.cluster.nodes] == [1, 1, 1]
        replace_speakers(lab, frr, prefix)
        time.sleep(1)
        at = check(load, "restarts", at)
        # Speakers advertise the new prefix before they withdraw the old one, but the router may update its kernel table
        # in the opposite order, a few milliseconds apart.
        toggle_aggregation(lab, frr, prefix)
        time.sleep(0.5)
    assert len(resets(frr)) == 3  # proves that the log records resets
    assert ignore_transient_unreachable(unserved([r for r in load.requests if r.at + r.seconds >= at])) == []
    assert len(load.requests) > 1000
