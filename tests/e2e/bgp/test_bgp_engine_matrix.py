# SPDX-License-Identifier: Apache-2.0
"""Interoperability of the BGP engine with FRR, BIRD, GoBGP and ExaBGP, for all session types at once.

Each router runs in its own network namespace, with one neighbor per cell (a combination of session type, address family
and authentication). The router must show each route with exactly the advertised attributes, and remove the route when
it is withdrawn.
"""

import threading

import pytest

from tests.cluster.markers import requires_root
from tests.support.bgp.matrix import Matrix, cells_of
from tests.support.bgp.probe import wait_for
from tests.support.bgp.routers import ROUTERS

pytestmark = requires_root


@pytest.fixture(scope="module")
def matrices():
    """Starts the four routers in parallel. A router that fails to start fails only its own tests."""
    by_kind = {}

    def start(kind):
        by_kind[kind] = Matrix(kind)
        by_kind[kind].start()

    threads = [threading.Thread(target=start, args=(kind,)) for kind in ROUTERS]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    try:
        yield by_kind
    finally:
        for matrix in by_kind.values():
            matrix.close()


CELLS = [(kind, *cell) for kind in ROUTERS for cell in cells_of(kind)]


@pytest.mark.parametrize("kind,session,family,auth", CELLS, ids=["-".join(c) for c in CELLS])
def test_advertise_and_withdraw(matrices, kind, session, family, auth):
    matrix = matrices[kind]
    cell = matrix.cell(session, family, auth)
    matrix.probe.wait_state(cell.name, timeout=30)
    for prefix in cell.prefixes:
        route = matrix.router.wait_route(prefix)
        assert route["as_path"] == ("" if session == "ibgp" else str(cell.my_asn))
        assert route["communities"] == {f"65000:{cell.id}"}
        assert route["large"] == {f"65000:1:{cell.id}"}
        if session == "ibgp":
            assert route["local_pref"] == 150
        check_next_hop(cell, prefix, route["next_hops"])
    matrix.probe.routes(cell.name)
    for prefix in cell.prefixes:
        matrix.router.wait_no_route(prefix)
    status = matrix.probe.status(cell.name)
    assert (status["announced"], status["pending"], status["established"]) == (0, 0, 1)


def check_next_hop(cell, prefix, hops):
    if cell.family == "unnumbered":
        assert any(hop.startswith("fe80:") for hop in hops), hops
    elif cell.family == "dual" and ":" in prefix and cell.session == "multihop":
        # any address of the session's egress interface
        assert hops and all(hop.startswith(("fd77:", "fd78:")) for hop in hops), hops
    else:
        over_v6 = cell.over_v6 or ":" in prefix
        assert hops == {cell.local6 if over_v6 else cell.local4}


@pytest.mark.parametrize("kind", ROUTERS)
def test_nothing_was_reset(matrices, kind):
    """Runs last: every session was established exactly once."""
    matrix = matrices[kind]
    wait_for("all up", lambda: all(p["state"] == "Established" for p in matrix.probe.status()["peers"]))
    assert {p["established"] for p in matrix.probe.status()["peers"]} == {1}
    assert not [e for e in matrix.probe.events if e["event"] in ("down", "notice")]
