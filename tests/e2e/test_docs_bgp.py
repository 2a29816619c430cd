"""The router configuration in docs/how-to/bgp.md, loaded verbatim into FRR, works with the BGP and BFD engines."""

import re
import time

import pytest
import yaml

from tests.bfd.wire import BfdProbe
from tests.bgp.matrix import add_link
from tests.bgp.probe import Probe, wait_for
from tests.bgp.routers import Frr
from tests.cluster.images import PROJECT
from tests.cluster.netns import Netns

PAGE = (PROJECT / "docs/how-to/bgp.md").read_text()
NODE = "192.0.2.11"


class Addresses:
    """The IP addresses for the example in bgp.md, in the form that add_link() expects."""

    family = "both"
    local4, local6, remote4, remote6 = NODE, "fd88::1", "192.0.2.1", "fd88::2"


class DocumentedFrr(Frr):
    """FRR that starts unconfigured and then loads the router configuration from the documentation text in `page`."""

    page = PAGE

    def config(self):
        return "hostname router\n"

    def start(self):
        super().start()
        (self.dir / "page.conf").write_text(re.search(r"```frr\n(.*?)```", self.page, re.DOTALL)[1])
        self.ns.run(["vtysh", "--vty_socket", str(self.dir), "-f", str(self.dir / "page.conf")])


def objects():
    """Returns the objects of the first YAML example in bgp.md, by kind."""
    return {obj["kind"]: obj for obj in yaml.safe_load_all(re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1])}


@pytest.fixture
def daemons():
    node_ns, router_ns = Netns.create("docs-node"), Netns.create("docs-router")
    for ns in (node_ns, router_ns):
        ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
    add_link(node_ns, router_ns, "w", Addresses)
    router, bgp, bfd = DocumentedFrr(router_ns, [{}], bfd=" "), Probe(node_ns), BfdProbe(node_ns)
    try:
        router.start()
        yield router, bgp, bfd
    finally:
        bgp.close()
        bfd.close()
        router.close()
        node_ns.close()
        router_ns.close()


def test_session_routes_and_bfd(daemons):
    router, bgp, bfd = daemons
    example = objects()
    peer, profile = example["BGPPeer"]["spec"], example["BFDProfile"]["spec"]
    bgp.peers({
        "name": "tor", "my_asn": peer["myASN"], "peer_asn": peer["peerASN"], "address": peer["peerAddress"],
        "port": 179, "hold": "90s", "keepalive": "30s", "connect": "1s", "router_id": NODE,
        "password": example["Secret"]["stringData"]["password"], "graceful_restart": peer["enableGracefulRestart"],
    })
    bgp.routes("tor", {"prefix": "203.0.113.1/32"}, {"prefix": "198.51.100.1/32"})
    bgp.wait_state("tor")
    route = router.wait_route("203.0.113.1/32")
    assert route["next_hops"] == {NODE} and route["valid"]
    assert not router.route("198.51.100.1/32")  # outside the pool, so the router filters it

    bfd.sessions({"remote": peer["peerAddress"], "tx_ms": profile["transmitInterval"], "rx_ms": profile["receiveInterval"]})
    wait_for("BFD is up", lambda: router.bfd_session(NODE).get("status") == "up")
    # FRR mistakes the Final bit for the C bit (control plane independent), so wait until the first poll sequence is
    # over.
    time.sleep(2 * profile["transmitInterval"] / 1000)
    # Simulates a speaker restart: BFD stops without taking BGP down, and the router keeps the routes.
    bfd.kill()
    wait_for("BFD is down", lambda: router.bfd_session(NODE).get("status") == "down")
    time.sleep(1)
    assert not [event for event in bgp.events if event["event"] == "down"]
    bgp.kill()
    time.sleep(1)
    route = router.route("203.0.113.1/32")
    assert route and route["stale"]
