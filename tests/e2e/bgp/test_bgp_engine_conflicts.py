# SPDX-License-Identifier: Apache-2.0
"""The BGP engine beside BIRD or another program in one namespace, both connecting to the same router."""

import contextlib
import re
import time

import pytest

from tests.support.bgp.daemon import CONFIRM_S, KEEPALIVE, UNFINISHED_OPEN, NodeDaemon, connection, open_message, routes_kept
from tests.support.bgp.matrix import Matrix
from tests.support.bgp.probe import ROOT, Probe, wait_for
from tests.support.bgp.routers import ASN

TIMEOUT = 60


class Node:
    def __init__(self, stack, kind, family, passive):
        self.stack = stack
        self.matrix = stack.enter_context(contextlib.closing(Matrix(kind, [("ebgp", family, "plain")])))
        (self.cell,), self.router, self.ns = self.matrix.cells, self.matrix.router, self.matrix.local_ns
        self.pods = "fd00:244::/64" if self.cell.over_v6 else "10.244.1.0/24"
        self.router.neighbors[0].update(active=passive, hold=90)
        self.router.start()

    @property
    def probe(self):
        return self.matrix.probe

    def daemon(self, options=""):
        neighbor = self.cell.remote
        if self.cell.family == "unnumbered":
            listing = self.matrix.remote_ns.run(["ip", "-6", "-br", "address", "show", self.cell.interface]).stdout
            neighbor = f"{listing.split()[2].partition('/')[0]}%{self.cell.interface}"
        daemon = NodeDaemon(self.ns, self.cell.my_asn, neighbor, self.pods, options)
        self.stack.callback(daemon.close)
        daemon.start()
        return daemon

    def peer(self, **changes):
        self.probe.peers({**self.cell.peer(), "hold": "90s", "keepalive": "30s", **changes})
        self.probe.routes(self.cell.name, *self.cell.routes())

    def status(self):
        return self.probe.status(self.cell.name)

    def assert_no_daemon_was_seen(self):
        assert not [event for event in self.probe.events if "BGP session with" in event["text"]]

    def wait_event(self, kind, text):
        self.probe.wait_event(kind, self.cell.name, text, TIMEOUT)


@pytest.fixture
def node():
    with contextlib.ExitStack() as stack:
        yield lambda kind="frr", family="v4", passive=False: Node(stack, kind, family, passive)


@pytest.mark.parametrize("kind, family, passive", [
    ("frr", "v4", False), ("bird", "v4", False), ("bird", "v4", True), ("frr", "v6", False), ("frr", "unnumbered", False),
])
def test_daemon_keeps_its_session_across_a_restart(node, kind, family, passive):
    node = node(kind, family, passive)
    daemon = node.daemon("passive;" * passive)
    if family == "unnumbered":  # The router learns the node's address from the engine's router advertisements.
        node.peer(port=1)
    node.router.wait_route(node.pods, TIMEOUT)
    with routes_kept(node.router, node.pods):
        node.peer(graceful_restart=True)
        node.wait_event("failed", "another process on the node has a BGP session")
        daemon.kill()
        node.wait_event("failed", "may be restarting")
        time.sleep(3)
        daemon.recover()
        wait_for("the daemon's session", daemon.established, TIMEOUT)
    assert node.status()["opens_sent"] == 0


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_daemon_that_starts_later_changes_nothing(node, kind):
    node = node(kind)
    node.peer()
    node.router.wait_route(node.cell.prefixes[0], TIMEOUT)
    with routes_kept(node.router, node.cell.prefixes[0]):
        daemon = node.daemon()
        time.sleep(20)  # several of the daemon's attempts
    assert not daemon.established() and (node.status()["state"], node.status()["established"]) == ("Established", 1)


def test_second_ip_with_a_router_that_connects(node):
    """The daemon listens on every IP of the node, and takes any connection from the router for the router's restart."""
    section = (ROOT / "docs/how-to/bgp.md").read_text().partition("## Run beside another BGP daemon")[2].partition("\n## ")[0]
    options = re.findall(r"`neighbor IP (.*?)`", section)
    node, second = node(passive=True), "10.66.1.21"
    node.daemon()
    node.router.wait_route(node.pods, TIMEOUT)
    with routes_kept(node.router, node.pods):
        # FRR may connect before it has read all options, so the neighbor is configured before its IP exists.
        lines = (f"neighbor {second} {option}" for option in (f"remote-as {node.cell.my_asn}", "timers connect 1", *options))
        node.router.vtysh("configure terminal", f"router bgp {ASN}", *lines, "address-family ipv4 unicast", f"neighbor {second} activate")
        node.ns.ip(f"address add {second}/24 dev {node.cell.interface}")
        time.sleep(5)
        node.peer(source=second)
        assert node.router.wait_route(node.cell.prefixes[0], TIMEOUT)["next_hops"] == {second}
    assert node.router.neighbor(node.cell.local)["connectionsEstablished"] == 1


def payloads(asn):
    """Returns the segments that a port scanner, echo, curl, and programs that replay BGP messages send."""
    request = b"GET / HTTP/1.1\r\nHost: router:179\r\nUser-Agent: curl\r\nAccept: */*\r\n\r\n"
    return [[], [b"\n"], [request], [UNFINISHED_OPEN], [open_message(asn)], [open_message(asn), KEEPALIVE]]


@pytest.mark.parametrize("kind", ["frr", "bird", "gobgp"])
def test_other_programs_close_nothing(node, kind):
    node = node(kind)
    node.peer()
    node.router.wait_route(node.cell.prefixes[0], TIMEOUT)
    with routes_kept(node.router, node.cell.prefixes[0]):
        for segments in payloads(node.cell.my_asn):
            with connection(node.ns, node.cell.remote, *segments):
                time.sleep(1.2)
    assert (node.status()["state"], node.status()["established"]) == ("Established", 1)


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_reconnects_if_the_router_closes_the_session(node, kind):
    """With graceful restart, the router takes a new connection for a restart of the speaker."""
    node = node(kind)
    node.peer(graceful_restart=True)
    for segments in payloads(node.cell.my_asn):
        node.probe.wait_state(node.cell.name, timeout=TIMEOUT)
        with connection(node.ns, node.cell.remote, *segments):
            time.sleep(3)
    node.probe.wait_state(node.cell.name, timeout=TIMEOUT)
    node.router.wait_route(node.cell.prefixes[0], TIMEOUT)
    assert node.status()["established"] > 1
    node.assert_no_daemon_was_seen()


@pytest.mark.parametrize("kind", ["frr", "bird"])
@pytest.mark.parametrize("payload", ["unfinished", "replayed"])
def test_connection_that_is_held_open_causes_no_wait(node, kind, payload):
    node = node(kind)
    segments = [UNFINISHED_OPEN, bytes(8)] if payload == "unfinished" else [open_message(node.cell.my_asn) + KEEPALIVE]
    node.peer()
    node.probe.wait_state(node.cell.name, timeout=TIMEOUT)  # The router is ready for connections.
    node.probe.peers()
    time.sleep(5)
    with connection(node.ns, node.cell.remote, *segments):
        node.peer()
        time.sleep(CONFIRM_S + 3)
    node.probe.wait_state(node.cell.name, timeout=TIMEOUT)
    node.assert_no_daemon_was_seen()


def test_predecessor_that_still_runs_causes_no_wait(node):
    """A pod that is deleted without a grace period, like MetalLB's in FRR mode, outlives the start of its replacement."""
    node = node()
    node.peer(graceful_restart=True)
    node.router.wait_route(node.cell.prefixes[0], TIMEOUT)
    with routes_kept(node.router, node.cell.prefixes[0]), contextlib.closing(node.probe) as old:
        node.matrix.probe = Probe(node.ns, "--restarted")
        node.peer(graceful_restart=True)
        node.wait_event("failed", "another process")
        old.kill()
        node.probe.wait_state(node.cell.name, timeout=TIMEOUT)
    assert not any("may be restarting" in event["text"] for event in node.probe.events)
