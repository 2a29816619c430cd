# SPDX-License-Identifier: Apache-2.0
"""The router configurations in docs/how-to/bgp.md, loaded verbatim into FRR and BIRD, work with the BGP and BFD engines."""

import contextlib
import re
import time

import pytest
import yaml

from tests.cluster.netns import Netns
from tests.e2e.docs.documented_routers import PAGE, DocumentedBird, DocumentedFrr
from tests.kubeadm import docs
from tests.support.bfd.wire import BfdProbe
from tests.support.bgp.matrix import add_link
from tests.support.bgp.probe import Probe, wait_for

NODE = "192.0.2.11"
VIP = "203.0.113.1/32"


class Addresses:
    """The IP addresses for the example in bgp.md, in the form that add_link() expects."""

    family = "both"
    local4, local6, remote4, remote6 = NODE, "fd88::1", "192.0.2.1", "fd88::2"


def objects():
    """Returns the objects of the first YAML example in bgp.md, by kind."""
    return {obj["kind"]: obj for obj in yaml.safe_load_all(re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1])}


@pytest.fixture
def router(request):
    with contextlib.ExitStack() as stack:
        node_ns, router_ns = (stack.enter_context(contextlib.closing(Netns.create(f"docs-{name}"))) for name in ("node", "router"))
        for ns in (node_ns, router_ns):
            ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
        add_link(node_ns, router_ns, "w", Addresses)
        daemon = stack.enter_context(contextlib.closing(getattr(request, "param", DocumentedFrr)(router_ns, [{}], bfd=" ")))
        daemon.node_ns = node_ns
        daemon.start()
        yield daemon


@contextlib.contextmanager
def speaker(router, backend="frr", **settings):
    """Runs the engines with the example's settings. Yields the BGP engine once the router has the route and BFD is up.

    The engines stop in the same order as in the speaker: BGP first, which waits for the router, and then BFD.
    """
    example = objects()
    peer, profile = example["BGPPeer"]["spec"], example["BFDProfile"]["spec"]
    with contextlib.closing(BfdProbe(router.node_ns)) as bfd, contextlib.closing(Probe(router.node_ns)) as bgp:
        bgp.peers({
            "name": "tor", "my_asn": peer["myASN"], "peer_asn": peer["peerASN"], "address": peer["peerAddress"],
            "port": 179, "hold": "90s", "keepalive": "30s", "connect": "1s", "router_id": NODE,
            "password": example["Secret"]["stringData"]["password"], "graceful_restart": peer["enableGracefulRestart"],
            **settings,
        }, backend=backend)
        bgp.routes("tor", {"prefix": VIP}, {"prefix": "198.51.100.1/32"})
        bgp.wait_state("tor")
        wait_for("a current route", lambda: (route := router.route(VIP)) and not route.get("stale"))
        bfd.sessions({"remote": peer["peerAddress"], "tx_ms": profile["transmitInterval"], "rx_ms": profile["receiveInterval"]})
        wait_for("BFD is up", lambda: router.bfd_session(NODE).get("status") == "up")
        yield bgp


both_routers = pytest.mark.parametrize("router", [DocumentedFrr, DocumentedBird], indirect=True)


@both_routers
def test_router_accepts_only_the_pool(router):
    with speaker(router):
        wait_for("the kernel's route", lambda: NODE in router.ns.run(["ip", "route", "show", VIP]).stdout)
        assert not router.route("198.51.100.1/32")


@both_routers
def test_route_returns_after_a_link_failure(router):
    """BIRD's default error wait time would reject the node for a minute."""
    with speaker(router):
        router.node_ns.ip(f"route add blackhole {Addresses.remote4}/32")
        router.wait_no_route(VIP)
        router.ns.ip("link set w down")
        router.node_ns.ip(f"route delete blackhole {Addresses.remote4}/32")
        time.sleep(2)
        router.ns.ip("link set w up")
        router.wait_route(VIP, 20)


def test_route_survives_a_restart(router):
    for _ in range(2):
        with speaker(router) as bgp:
            bgp.request("shutdown")
        wait_for("BFD is down", lambda: router.bfd_session(NODE).get("status") != "up")
        time.sleep(1)  # lets bfdd notify bgpd
        route = router.route(VIP)
        assert route and route["stale"]


@both_routers
def test_route_of_a_dead_node_is_removed(router):
    with speaker(router):
        router.node_ns.ip("address flush dev w")
        # Without BFD, the route would stay for the hold time and then for the restart time.
        wait_for("removal of the route", lambda: not router.route(VIP), timeout=30)


def test_router_survives_the_restart_time_of_a_node_without_routes(router):
    """With `bgp listen range` instead of a list of neighbors, bgpd 8.4.4 crashes."""
    with speaker(router, restart=2) as bgp:
        bgp.routes("tor")
        router.wait_no_route(VIP)
        bgp.request("shutdown")
    time.sleep(5)
    assert router.process("bgpd").poll() is None
    with speaker(router):
        assert router.route(VIP)["valid"]


@pytest.mark.parametrize("backend", ["native", "frr"])
def test_missing_import_policy_is_added(router, backend):
    """Follows docs/how-to/troubleshooting.md."""
    section = docs.section("how-to/troubleshooting", "The BGP session is up, but the VIP is unreachable")
    (policy,) = re.findall(r"neighbor .* in$", PAGE, re.MULTILINE)
    family = "configure terminal", "router bgp 64513", "address-family ipv4 unicast"
    with speaker(router, backend) as bgp:
        router.vtysh(*family, f"no {policy}")
        bgp.routes("tor", {"prefix": "203.0.113.2/32"})
        router.wait_no_route(VIP)
        assert re.search(r"`(\(\w+\))` in the summary", section)[1] in router.vtysh("show bgp summary")
        assert not router.route("203.0.113.2/32")
        router.vtysh(*family, policy)
        router.vtysh(re.search(r"`(clear .*?)`", section)[1])
        assert router.wait_route("203.0.113.2/32")["valid"]
