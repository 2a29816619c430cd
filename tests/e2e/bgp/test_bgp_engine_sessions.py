# SPDX-License-Identifier: Apache-2.0
"""Session lifecycle in the BGP engine: restarts, drains, misconfiguration and dead peers."""

import json
import signal
import subprocess
import time

import pytest

from tests.e2e.bgp.bgp_engine import lab_fixture  # noqa: F401
from tests.support.bgp.capture import capture
from tests.support.bgp.matrix import PASSWORD
from tests.support.bgp.probe import Probe, wait_for


def establish(matrix, cell, **changes):
    matrix.probe.peers({**cell.peer(), **changes})
    matrix.probe.routes(cell.name, *cell.routes())
    matrix.probe.wait_state(cell.name)


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_graceful_restart_keeps_the_routes(lab, kind):
    """After the engine is killed and restarted, the router keeps the route as stale until End-of-RIB."""
    matrix, cell = lab(kind)
    establish(matrix, cell, graceful_restart=True)
    prefix = cell.prefixes[0]
    matrix.router.wait_route(prefix)
    matrix.probe.kill()
    time.sleep(1)
    assert_retained(matrix, prefix, stale=True)
    matrix.probe = Probe(matrix.local_ns, "--restarted")
    matrix.probe.peers({**cell.peer(), "graceful_restart": True})
    matrix.probe.wait_state(cell.name)
    # No End-of-RIB is sent until the routes are set, so the route stays stale.
    time.sleep(1)
    assert_retained(matrix, prefix, stale=True)
    matrix.probe.routes(cell.name, *cell.routes())
    time.sleep(1)
    assert_retained(matrix, prefix, stale=False)


def assert_retained(matrix, prefix, stale):
    """Asserts that the route exists. Only FRR reports whether it is stale."""
    route = matrix.router.route(prefix)
    assert route
    if matrix.kind == "frr":
        assert route["stale"] == stale


def test_shutdown_with_graceful_restart_is_silent(lab):
    matrix, cell = lab()
    establish(matrix, cell, graceful_restart=True)
    matrix.router.wait_route(cell.prefixes[0])
    matrix.probe.request("shutdown", reason="restart")
    wait_for("stale", lambda: (matrix.router.route(cell.prefixes[0]) or {}).get("stale"))
    assert matrix.probe.status(cell.name)["notifications_sent"] == 0


def test_shutdown_without_graceful_restart_sends_cease(lab):
    matrix, cell = lab()
    establish(matrix, cell)
    matrix.router.wait_route(cell.prefixes[0])
    matrix.probe.request("shutdown", reason="upgrade of the speaker")
    matrix.router.wait_no_route(cell.prefixes[0])
    assert "Administrative Reset" in matrix.probe.status(cell.name)["last_notification"]
    neighbor = matrix.router.neighbor(cell.local)
    assert "Administrative Reset" in json.dumps(neighbor), neighbor


def test_busy_router_receives_cease(lab):
    """FRR discards the messages that it has not processed yet if the connection closes right behind them."""
    matrix, cell = lab()
    establish(matrix, cell)
    matrix.router.wait_route(cell.prefixes[0])
    bgpd = matrix.router.process("bgpd")
    bgpd.send_signal(signal.SIGSTOP)
    # Distinct communities require one UPDATE per route.
    matrix.probe.routes(cell.name, *({"prefix": f"198.51.100.{n}/32", "communities": [f"1:{n}"]} for n in range(200)))
    matrix.probe.request("shutdown", reason="upgrade of the speaker")
    bgpd.send_signal(signal.SIGCONT)
    wait_for("Cease", lambda: matrix.router.received(cell.local, "Cease/Administrative Reset"))


def frames(pcap, match):
    """Returns the capture times of the matching frames, in seconds."""
    out = subprocess.run(
        ["tshark", "-r", pcap, "-Y", match, "-T", "fields", "-e", "frame.time_relative"],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    return [float(line) for line in out.split()]


def test_drain_in_order(lab, tmp_path):
    """A packet capture shows GRACEFUL_SHUTDOWN, then the withdrawal, then Cease."""
    matrix, cell = lab()
    pcap = str(tmp_path / "drain.pcapng")
    tshark = capture(matrix.local_ns, cell.interface, pcap)
    try:
        establish(matrix, cell)
        matrix.router.wait_route(cell.prefixes[0])
        matrix.probe.request("drain", wait_ms=1500, reason="node drain")
        wait_for(
            "GSHUT",
            lambda: {"gracefulShutdown", "graceful-shutdown", "65535:0"}
            & (matrix.router.route(cell.prefixes[0]) or {"communities": set()})["communities"],
        )
        matrix.probe.wait_event("drained", cell.name)
        matrix.router.wait_no_route(cell.prefixes[0])
        time.sleep(0.5)
    finally:
        tshark.terminate()
        tshark.wait(timeout=20)
    order = sorted(
        (at, name)
        for name, match in (
            ("gshut", "tcp.payload contains ff:ff:00:00"),  # GRACEFUL_SHUTDOWN (65535:0)
            ("withdraw", "bgp.update.withdrawn_routes.length > 0"),
            ("cease", "bgp.notify.major_error == 6"),
        )
        for at in frames(pcap, f"ip.src == {cell.local4} && {match}")
    )
    assert [name for _, name in order] == ["gshut", "withdraw", "cease"], order
    assert order[1][0] - order[0][0] >= 1.4


def test_peer_as_mismatch_reports_both_numbers(lab):
    matrix, cell = lab()
    matrix.probe.peers({**cell.peer(), "peer_asn": 64999})
    event = matrix.probe.wait_event("failed", cell.name, "AS mismatch")
    assert "65000" in event["text"] and "64999" in event["text"]


def test_local_as_mismatch(lab):
    matrix, cell = lab()
    matrix.probe.peers({**cell.peer(), "my_asn": 64998})
    assert "64998" in matrix.probe.wait_event("failed", cell.name, "AS mismatch")["text"]


def test_wrong_password_is_diagnosed(lab):
    matrix, cell = lab(cells=[("ebgp", "v4", "md5")])
    matrix.probe.peers({**cell.peer(), "password": PASSWORD + "x"})
    matrix.probe.wait_event("failed", cell.name, "MD5 password", timeout=20)


def test_connection_refused_and_no_route(lab):
    matrix, cell = lab(start=False)
    matrix.probe.peers(cell.peer())
    matrix.probe.wait_event("failed", cell.name, "refused")
    matrix.local_ns.ip(f"address flush dev {cell.interface}")
    matrix.probe.wait_event("failed", cell.name, "no route")


def test_hold_timer_detects_a_dead_router(lab):
    matrix, cell = lab()
    establish(matrix, cell)
    for process in matrix.router.processes:
        process.send_signal(19)  # SIGSTOP: TCP stays up, but keepalives stop
    try:
        matrix.probe.wait_event("down", cell.name, "hold timer expired", timeout=20)
    finally:
        for process in matrix.router.processes:
            process.send_signal(18)
    matrix.probe.wait_state(cell.name)


def test_passive_and_collision(lab):
    """Both sides initiate connections. Collision resolution leaves one stable session."""
    matrix, cell = lab(start=False, listen=179)
    matrix.router.neighbors[0]["active"] = True
    matrix.router.start()
    establish(matrix, cell)
    matrix.router.wait_route(cell.prefixes[0])
    time.sleep(2)
    assert matrix.probe.status(cell.name)["state"] == "Established"
    assert matrix.router.route(cell.prefixes[0])


def test_advertisement_changes_reset_nothing(lab):
    matrix, cell = lab()
    establish(matrix, cell)
    for i in range(30):
        matrix.probe.routes(cell.name, {"prefix": cell.prefixes[0], "communities": [f"65000:{i}"]})
        matrix.probe.peers({**cell.peer(), "connect": f"{i + 1}s"})
    wait_for("the last update", lambda: (matrix.router.route(cell.prefixes[0]) or {}).get("communities") == {"65000:29"})
    status = matrix.probe.status(cell.name)
    assert status["established"] == 1 and status["updates_sent"] < 20
    matrix.probe.peers({**cell.peer(), "hold": "12s"})
    wait_for("a new session", lambda: matrix.probe.status(cell.name)["established"] == 2)
    matrix.router.wait_route(cell.prefixes[0])


def test_ten_thousand_routes(lab):
    matrix, cell = lab()
    matrix.probe.peers(cell.peer())
    matrix.probe.request("routes", peer=cell.name, count=10000, first="10.100.0.0")
    matrix.probe.wait_state(cell.name)
    matrix.router.wait_route("10.100.39.15/32", timeout=30)
    status = matrix.probe.status(cell.name)
    assert status["announced"] == 10000 and status["updates_sent"] < 20


@pytest.mark.parametrize("kind, my_asn", [("frr", 64512), ("exabgp", 4200000001)])
def test_router_without_four_octet_as_numbers(lab, kind, my_asn):
    """A four-octet ASN is sent as AS_TRANS in AS_PATH, with the real number in AS4_PATH."""
    matrix, cell = lab(kind, start=False)
    matrix.router.neighbors[0].update(old=True, asn=my_asn if my_asn < 65536 else 23456)
    matrix.router.start()
    establish(matrix, cell, my_asn=my_asn)
    route = matrix.router.wait_route(cell.prefixes[0])
    assert route["as_path"] == str(my_asn)
    assert route["communities"] == {"65000:1"}


def test_session_bound_to_a_device(lab):
    """A bound session reaches its router although the main table has a wrong route. tests/kernel covers a real VRF."""
    matrix, cell = lab()
    matrix.local_ns.ip(
        "link add detour0 type veth peer name detour1",
        "link set detour0 up",
        "link set detour1 up",
        "address add 10.99.99.1/24 dev detour0",
        f"route add {cell.remote4}/32 dev detour0",
    )
    matrix.probe.peers(cell.peer())
    matrix.probe.wait_event("failed", cell.name, timeout=20)
    establish(matrix, cell, vrf=cell.interface)
    matrix.router.wait_route(cell.prefixes[0])
