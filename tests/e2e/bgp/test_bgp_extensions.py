# SPDX-License-Identifier: Apache-2.0
"""asPathPrepend and ttlSecurityHops, from the resources to the router."""

from tests.e2e.bgp.bgp_lab import POOL4, host_prefix, paths, peer, router_fixture, wait_sessions  # noqa: F401


def test_prepending_over_a_session_with_ttl_security(lab, router):
    frr = router(families="4")
    for neighbor in frr.neighbors:
        frr.vtysh("configure terminal", f"router bgp {frr.asn}", f"neighbor {neighbor['address']} ttl-security hops 1")
    assert "ttl-security hops 1" in frr.vtysh("show running-config")
    peer(lab, frr.machine.ip4, connectTime="1s", ttlSecurityHops=1)
    lab.pool("routed", [POOL4])
    for name, count in ("a", 1), ("b", 4):
        lab.custom("BGPAdvertisement", name, {"asPathPrepend": count})
    lab.backend("web")
    lab.service("web")
    prefix = host_prefix(lab.wait_addresses("web")[0])
    wait_sessions(lab, frr)

    def lengths():
        return [path["aspath"]["length"] for path in paths(frr, prefix)]

    lab.wait(lambda: lengths() == [5, 5, 5], 20, "the highest value")
    lab.cluster.api.patch("BGPAdvertisement", "b", {"spec": {"asPathPrepend": 0}}, "metallb-system")
    lab.wait(lambda: lengths() == [2, 2, 2], 20, "the edit")
