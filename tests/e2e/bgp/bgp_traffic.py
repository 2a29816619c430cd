# SPDX-License-Identifier: Apache-2.0
"""Sends client traffic to VIPs that are advertised by BGP."""


from tests.e2e.bgp.bgp_lab import POOL4, host_prefix, kernel_hops, paths, peer, serve, wait_sessions
from tests.e2e.lab import SYSTEM

LABEL = "node.kubernetes.io/exclude-from-external-load-balancers"
WITHDRAW = "metallb.io/withdraw"
GSHUT = "graceful-shutdown", "gracefulShutdown", "65535:0"


def hops(frr, prefix, shutting_down=False):
    """Returns the router's next hops for a prefix. With shutting_down, only those with the GRACEFUL_SHUTDOWN community."""
    found = {}
    for path in paths(frr, prefix):
        communities = (path.get("community") or {}).get("list", [])
        found[path["nexthops"][0]["ip"]] = any(name in communities for name in GSHUT)
    return {hop for hop, gshut in found.items() if gshut or not shutting_down}


def advertise_service(lab, router, **spec):
    """Advertises one Service from all three nodes. Returns the router, the VIP and the prefix."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s", **spec)
    (address,) = serve(lab, [POOL4], "SingleStack")
    wait_sessions(lab, frr)
    prefix = host_prefix(address)
    lab.wait(lambda: len(hops(frr, prefix)) == len(kernel_hops(frr, address)) == 3, 10, f"three paths for {prefix}")
    lab.wait_forwarded(address)
    return frr, address, prefix


def set_label(lab, node, value):
    lab.api.patch("Node", node.name, {"metadata": {"labels": {LABEL: value}}})


def set_withdraw(lab, value):
    lab.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {WITHDRAW: value}}}, SYSTEM)


def client_behind(lab, frr):
    """Returns a client that reaches the VIPs through the router's BGP routes."""
    frr.machine.ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv4.fib_multipath_hash_policy": 3, "net.ipv4.fib_multipath_hash_fields": 0x37})
    remote = lab.cluster.client("behind-router")
    remote.ns.ip(f"route replace {POOL4} via {frr.machine.ip4}")
    return remote
