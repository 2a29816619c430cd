# SPDX-License-Identifier: Apache-2.0
"""Which events make FRR, BIRD and GoBGP retain the routes of a session with graceful restart, and which do not."""

import time

import pytest

from tests.e2e.bgp.bgp_engine import lab_fixture  # noqa: F401
from tests.support.bgp.probe import Probe, wait_for

pytestmark = pytest.mark.parametrize("kind", ["frr", "bird", "gobgp"])
HOLD_S = 9
TIMEOUT = 30  # far below the restart time of 120 s


@pytest.fixture
def session(lab, kind):
    """Returns the test network, the session's parameters and the peer, once the router has the route."""
    matrix, cell = lab(kind, start=False)
    matrix.router.neighbors[0]["gr"] = True
    matrix.router.start()
    peer = {**cell.peer(), "graceful_restart": True}
    matrix.probe.peers(peer)
    matrix.probe.routes(cell.name, *cell.routes())
    matrix.router.wait_route(cell.prefixes[0], TIMEOUT)
    return matrix, cell, peer


def refresh_without_loss(matrix, cell, community):
    """Requires the router to have the route at every poll, until the next session has replaced it."""
    prefix = cell.prefixes[0]

    def refreshed():
        route = matrix.router.route(prefix)
        assert route, "the router dropped the route"
        return community in route["communities"]

    matrix.probe.routes(cell.name, {"prefix": prefix, "communities": [community]})
    wait_for("the route of the new session", refreshed, TIMEOUT, 0.01)


def test_dead_node_loses_its_route_after_the_hold_time(session):
    """As the BGP guide says, GoBGP is the exception: its hold timer starts a graceful restart even without the N bit."""
    matrix, cell, _ = session
    matrix.local_ns.ip(f"route add blackhole {cell.remote4}/32")
    if matrix.kind == "gobgp":
        wait_for("a stale route", lambda: matrix.router.route(cell.prefixes[0])["stale"], HOLD_S + 6)
    else:
        matrix.router.wait_no_route(cell.prefixes[0], HOLD_S + 6)


def test_restart_loses_no_route(session):
    matrix, cell, peer = session
    matrix.probe.request("shutdown", reason="restart")
    matrix.probe.close()
    time.sleep(HOLD_S + 1)
    matrix.probe = Probe(matrix.local_ns, "--restarted")
    matrix.probe.peers(peer)
    refresh_without_loss(matrix, cell, "1:1")


def test_edits_lose_no_route(session):
    matrix, cell, peer = session
    edits = [{"hold": "12s"}, {"ebgp_multihop": True}, {"source": cell.local4}, {"peer_asn": 0, "dynamic_asn": "external"}]
    for number, edit in enumerate(edits):
        peer.update(edit)
        matrix.probe.peers(peer)
        refresh_without_loss(matrix, cell, f"1:{number}")
    status = matrix.probe.status(cell.name)
    assert (status["established"], status["notifications_sent"]) == (1 + len(edits), 0)


@pytest.mark.parametrize("change", ["deleted", "another_router"])
def test_route_is_removed_immediately(session, change):
    matrix, cell, peer = session
    matrix.probe.peers(*([{**peer, "address": "10.66.1.3"}] if change == "another_router" else []))
    matrix.router.wait_no_route(cell.prefixes[0], HOLD_S / 2)
