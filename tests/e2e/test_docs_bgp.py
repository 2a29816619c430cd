"""The router's configuration in docs/bgp.md, given to FRR word for word: our engines get on with it."""

import re
import time

import pytest
import yaml

from tests.bfd.wire import BfdProbe
from tests.bgp.matrix import wire
from tests.bgp.probe import Probe, wait_for
from tests.bgp.routers import Frr
from tests.cluster.images import PROJECT
from tests.cluster.netns import Netns

PAGE = (PROJECT / "docs/bgp.md").read_text()
NODE = "192.0.2.11"


class Ends:
    """The addresses of the page, as wire() wants them."""

    family = "both"
    mine4, mine6, theirs4, theirs6 = NODE, "fd88::1", "192.0.2.1", "fd88::2"


class DocumentedFrr(Frr):
    """Daemons that know nothing, and then what the page says."""

    page = PAGE

    def config(self):
        return "hostname router\n"

    def start(self):
        super().start()
        (self.dir / "page.conf").write_text(re.search(r"```frr\n(.*?)```", self.page, re.DOTALL)[1])
        self.ns.run(["vtysh", "--vty_socket", str(self.dir), "-f", str(self.dir / "page.conf")])


def objects():
    """Of the page's first example, by kind."""
    return {obj["kind"]: obj for obj in yaml.safe_load_all(re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1])}


@pytest.fixture
def ends():
    here, there = Netns.create("docs-node"), Netns.create("docs-router")
    for ns in (here, there):
        ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
    wire(here, there, "w", Ends)
    router, bgp, bfd = DocumentedFrr(there, [{}], bfd=" "), Probe(here), BfdProbe(here)
    try:
        router.start()
        yield router, bgp, bfd
    finally:
        bgp.close()
        bfd.close()
        router.close()
        here.close()
        there.close()


def test_session_routes_and_bfd(ends):
    router, bgp, bfd = ends
    made = objects()
    peer, profile = made["BGPPeer"]["spec"], made["BFDProfile"]["spec"]
    bgp.peers({
        "name": "tor", "my_asn": peer["myASN"], "peer_asn": peer["peerASN"], "address": peer["peerAddress"],
        "port": 179, "hold": "90s", "keepalive": "30s", "connect": "1s", "router_id": NODE,
        "password": made["Secret"]["stringData"]["password"], "graceful_restart": peer["enableGracefulRestart"],
    })
    bgp.routes("tor", {"prefix": "203.0.113.1/32"}, {"prefix": "198.51.100.1/32"})
    bgp.wait_state("tor")
    route = router.wait_route("203.0.113.1/32")
    assert route["next_hops"] == {NODE} and route["valid"]
    assert not router.route("198.51.100.1/32")  # not in the pool, so kept out

    bfd.sessions({"remote": peer["peerAddress"], "tx_ms": profile["transmitInterval"], "rx_ms": profile["receiveInterval"]})
    wait_for("BFD is up", lambda: router.bfd_session(NODE).get("status") == "up")
    # FRR takes the Final bit for the C bit ("control plane independent"), so not straight after the first poll.
    time.sleep(2 * profile["transmitInterval"] / 1000)
    # A speaker that is replaced: BFD ends and takes no session down, and the router keeps its routes.
    bfd.kill()
    wait_for("BFD is down", lambda: router.bfd_session(NODE).get("status") == "down")
    time.sleep(1)
    assert not [event for event in bgp.events if event["event"] == "down"]
    bgp.kill()
    time.sleep(1)
    route = router.route("203.0.113.1/32")
    assert route and route["stale"]
