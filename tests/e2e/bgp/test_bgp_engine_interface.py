# SPDX-License-Identifier: Apache-2.0
"""A BGPPeer with `interface` on a link that has a /30 or /31 subnet."""

import pytest

from tests.e2e.bgp.bgp_engine import lab_fixture  # noqa: F401
from tests.support.bgp.matrix import UNNUMBERED
from tests.support.bgp.probe import wait_for

TIMEOUT = 30
NODE, ROUTER = "10.9.0.1", "10.9.0.0"


def number(matrix, cell, node=NODE, router=ROUTER, length=31):
    matrix.remote_ns.ip(f"address add {router}/{length} dev {cell.interface}")
    matrix.local_ns.ip(f"address add {node}/{length} dev {cell.interface}")


def announce(matrix, cell, **settings):
    matrix.probe.peers({**cell.peer(), **settings})
    matrix.probe.routes(cell.name, *cell.routes())


def wait_next_hop(matrix, prefix, next_hop):
    wait_for(f"{prefix} via {next_hop}", lambda: next_hop in (matrix.router.route(prefix) or {}).get("next_hops", ()), TIMEOUT)


@pytest.mark.parametrize("node, router, length", [
    (NODE, ROUTER, 31), (ROUTER, NODE, 31), ("10.9.0.1", "10.9.0.2", 30), ("10.9.0.6", "10.9.0.5", 30), ("169.254.7.1", "169.254.7.0", 31),
])
def test_frr_that_names_the_interface(lab, node, router, length):
    matrix, cell = lab("frr", UNNUMBERED, start=False)
    number(matrix, cell, node, router, length)
    matrix.router.start()
    announce(matrix, cell)
    wait_next_hop(matrix, cell.prefixes[0], node)
    wait_next_hop(matrix, cell.prefixes[1], matrix.local_ns.link_local(cell.interface))


@pytest.mark.parametrize("kind", ["frr", "bird", "gobgp"])
def test_router_that_names_the_node_ip(lab, kind):
    """The link has no IPv6, and gets its subnet only after the speaker has started."""
    matrix, cell = lab(kind, UNNUMBERED, start=False)
    matrix.local_ns.sysctls({f"net.ipv6.conf.{cell.interface}.disable_ipv6": 1})
    matrix.router.neighbors[0].update(address=NODE, local=ROUTER, families="4", enh=False, password="secret")
    announce(matrix, cell, password="secret")
    number(matrix, cell)
    matrix.router.start()
    wait_next_hop(matrix, cell.prefixes[0], NODE)


@pytest.mark.parametrize("ipv4", ["rejected", "dropped"])
@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_router_that_peers_only_over_link_local(lab, kind, ipv4):
    matrix, cell = lab(kind, UNNUMBERED, start=False)
    number(matrix, cell)
    if ipv4 == "dropped":
        matrix.remote_ns.ip(f"route add blackhole {NODE}/32")
    if kind == "frr":
        config = matrix.router.config().replace(" interface ", " interface v6only ")
        matrix.router.config = lambda: config
    matrix.router.start()
    announce(matrix, cell)
    wait_next_hop(matrix, cell.prefixes[0], matrix.local_ns.link_local(cell.interface))


def test_new_subnet_does_not_reset_the_session(lab):
    matrix, cell = lab("bird", UNNUMBERED)
    announce(matrix, cell)
    matrix.router.wait_route(cell.prefixes[0], TIMEOUT)
    number(matrix, cell)
    keepalives = matrix.probe.status(cell.name)["keepalives_received"]
    wait_for("two keepalives", lambda: matrix.probe.status(cell.name)["keepalives_received"] > keepalives + 1)
    status = matrix.probe.status(cell.name)
    assert (status["state"], status["established"]) == ("Established", 1)
