# SPDX-License-Identifier: Apache-2.0
"""A misbehaving peer must not delay route updates to a healthy peer."""

import os
import resource
import socket
import struct
import time

import pytest

from tests.cluster.netns import Netns
from tests.support.bgp import wire
from tests.support.bgp.probe import Probe, wait_for

SOAK = bool(os.environ.get("METALLB_SOAK"))
ROUTES = 1_000_000 if SOAK else 100_000
FLOOD_S = 20 if SOAK else 2
ROUTE_TIMEOUT_S = 5  # per route, on a loaded machine
GOOD, BAD = "10.66.0.2", "10.67.0.2"
LOCAL = {GOOD: "10.66.0.1", BAD: "10.67.0.1"}


def peer(name, address, **fields):
    return {"name": name, "my_asn": 65001, "peer_asn": wire.ASN, "address": address, "port": 179,
            "hold": "9s", "keepalive": "3s", "connect": "1s", **fields}


class Lab:
    """Three network namespaces: one each for our BGP engine, a well-behaved router and a misbehaving router."""

    def __init__(self):
        self.local_ns, self.good_ns, self.bad_ns = (Netns.create(name) for name in ("probe", "good", "bad"))
        for ns, name, address in ((self.good_ns, "good0", GOOD), (self.bad_ns, "bad0", BAD)):
            self.local_ns.ip(f"link add {name} type veth peer name eth0 netns {ns.path}")
            self.local_ns.ip(f"address add {LOCAL[address]}/24 dev {name}", f"link set {name} up")
            ns.ip(f"address add {address}/24 dev eth0", "link set eth0 up")
        self.probe = Probe(self.local_ns, "--listen", "179")
        self.routes = 0

    def check_good(self, good, count=5):
        """Asserts that new routes reach the good router and that its session has never been reset."""
        for _ in range(count):
            self.routes += 1
            prefix = f"198.18.{self.routes >> 8}.{self.routes & 255}/32"
            self.probe.request("routes", peer="good", first="198.18.0.1", count=self.routes)
            wait_for(prefix, lambda: prefix in good.learned, ROUTE_TIMEOUT_S, every=0.01)
        assert self.probe.status("good")["established"] == 1

    def close(self):
        try:
            self.probe.close()
        finally:
            for ns in (self.local_ns, self.good_ns, self.bad_ns):
                ns.close()


@pytest.fixture
def lab():
    instance = Lab()
    yield instance
    instance.close()


@pytest.fixture
def good(lab):
    with wire.Rogue(lab.good_ns, GOOD, wire.well_behaved) as instance:
        lab.probe.peers(peer("good", GOOD))
        lab.probe.wait_state("good")
        lab.probe.routes("good")
        yield instance


def add_bad_peer(lab, **fields):
    lab.probe.peers(peer("good", GOOD), peer("bad", BAD, **fields))


def during(seconds):
    """Iterates until `seconds` have passed."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield


def test_a_million_routes(lab, good):
    """Received routes are counted and discarded without memory growth. The router sends 100,000 routes, or 1,000,000
    with METALLB_SOAK.
    """
    routes = wire.table(ROUTES)

    def handler(sock, rogue):
        sock.sendall(wire.handshake())
        rogue.receive(sock, 1)
        sock.settimeout(60)
        sock.sendall(routes)
        wire.keep_alive(sock, rogue)

    add_bad_peer(lab)
    before = lab.probe.status()["max_rss_kb"]
    with wire.Rogue(lab.bad_ns, BAD, handler):
        wait_for("bad", lambda: lab.probe.status("bad")["prefixes_received"] > 0)
        lab.check_good(good)
        wait_for("all routes", lambda: lab.probe.status("bad")["prefixes_received"] == ROUTES, 60)
        lab.check_good(good)
        assert lab.probe.status("bad")["state"] == "Established"
    assert lab.probe.status()["max_rss_kb"] - before < 20000


def test_notification_flood(lab, good):
    """The engine backs off from a router that answers every connection with 1,000 NOTIFICATIONs."""
    flood = wire.message(wire.NOTIFICATION, b"\x06\x05") * 1000

    def handler(sock, rogue):
        sock.sendall(flood)
        rogue.receive(sock, 1)

    with wire.Rogue(lab.bad_ns, BAD, handler) as bad:
        add_bad_peer(lab)
        for _ in during(FLOOD_S):
            lab.check_good(good)
        wait_for("attempts", lambda: bad.connections > 1)
        assert bad.connections < 10 + 2 * FLOOD_S
    failures = [e for e in lab.probe.events if e["event"] == "failed" and e["peer"] == "bad"]
    assert len({e["text"] for e in failures}) == len(failures) > 0  # each reason is reported once


def test_notification_flood_on_inbound_connections(lab, good):
    """Inbound connections are rate-limited."""
    lab.bad_ns.ip("route add 10.66.0.0/24 via 10.67.0.1")

    def handler(sock, rogue):
        sock.sendall(wire.message(wire.NOTIFICATION, b"\x06\x05") * 100)
        rogue.receive(sock, 1)

    add_bad_peer(lab)
    with wire.Rogue(lab.bad_ns, BAD, handler, connect=(LOCAL[BAD], 179)) as bad:
        for _ in during(FLOOD_S):
            lab.check_good(good)
        wait_for("rejected connections", lambda: lab.probe.status("bad")["rejected"] > 10)
    status = lab.probe.status("bad")
    assert status["notifications_received"] < 10 + 2 * (FLOOD_S + ROUTE_TIMEOUT_S) < bad.connections


@pytest.mark.cpu_hog
def test_syn_flood(lab):
    """A good router can still connect during a SYN flood from spoofed addresses."""
    add_bad_peer(lab)
    with wire.SynFlood(lab.bad_ns, "10.67.0.0/24", LOCAL[BAD]) as flood:
        wait_for("a flood", lambda: flood.sent > 1000)
        with wire.Rogue(lab.good_ns, GOOD, wire.well_behaved, connect=(LOCAL[GOOD], 179)) as good:
            lab.probe.wait_state("good")
            for _ in during(FLOOD_S):
                lab.check_good(good)
    assert flood.sent > 2000


def test_half_open_sessions(lab, good):
    """Of many connections that send nothing or a partial OPEN, at most two stay open."""
    add_bad_peer(lab)

    def connect_many():
        socks = []
        for i in range(40):
            sock = socket.create_connection((LOCAL[BAD], 179), source_address=(BAD, 0), timeout=5)
            sock.sendall(wire.open_message()[: i % 30])
            socks.append(sock)
        return socks

    socks = lab.bad_ns.call(connect_many)
    try:
        wait_for("rejected connections", lambda: lab.probe.status("bad")["rejected"] >= 38)
        lab.check_good(good)
        assert sum(not is_closed(sock) for sock in socks) <= 2
    finally:
        for sock in socks:
            sock.close()


def is_closed(sock):
    """Discards pending data and returns whether the remote end has closed the socket."""
    sock.settimeout(0.05)
    try:
        while sock.recv(4096):
            pass
        return True
    except socket.timeout:
        return False
    except OSError:
        return True


def test_unconfigured_peer_is_rejected(lab, good):
    lab.bad_ns.ip("address add 10.67.0.77/24 dev eth0")
    add_bad_peer(lab)
    for _ in range(20):
        sock = lab.bad_ns.call(
            lambda: socket.create_connection((LOCAL[BAD], 179), source_address=("10.67.0.77", 0), timeout=5)
        )
        with sock:
            assert is_closed(sock)
    lab.check_good(good)
    assert lab.probe.status("bad")["total_received"] == 0


def test_inbound_connection_with_wrong_password(lab, good):
    """The kernel drops segments with a missing or wrong MD5 signature. The correct password establishes a session."""
    add_bad_peer(lab, password="right")

    def connect(password):
        sock = wire.md5_socket(BAD, LOCAL[BAD], password)
        sock.settimeout(1.5)
        sock.connect((LOCAL[BAD], 179))
        return sock

    with pytest.raises(OSError):
        lab.bad_ns.call(lambda: connect("wrong"))
    with pytest.raises(OSError):
        lab.bad_ns.call(lambda: socket.create_connection((LOCAL[BAD], 179), source_address=(BAD, 0), timeout=1.5))
    lab.check_good(good)
    with lab.bad_ns.call(lambda: connect("right")) as sock:
        sock.sendall(wire.handshake())
        lab.probe.wait_state("bad")
    lab.check_good(good)


def test_md5_key_is_removed_with_its_peer(lab, good):
    """After the peer is removed, the kernel no longer drops unsigned segments from its address."""
    add_bad_peer(lab, password="right")
    lab.probe.peers(peer("good", GOOD))
    with lab.bad_ns.call(
        lambda: socket.create_connection((LOCAL[BAD], 179), source_address=(BAD, 0), timeout=5)
    ) as sock:
        assert is_closed(sock)
    lab.check_good(good)


def test_file_descriptor_exhaustion(lab, good):
    """A pending connection causes no busy loop and is accepted once a descriptor is available."""
    add_bad_peer(lab)
    pid = lab.probe.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")), limits[1]))
    with wire.Rogue(lab.bad_ns, BAD, wire.well_behaved, connect=(LOCAL[BAD], 179)) as bad:
        wait_for("a connection", lambda: bad.connections)
        before = lab.probe.status()["cpu_us"]
        time.sleep(2)
        assert lab.probe.status()["cpu_us"] - before < 100_000
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        lab.probe.wait_state("bad")
    lab.check_good(good)


@pytest.mark.parametrize("as4", [True, False])
def test_octet_by_octet(lab, good, as4):
    """The router sends one octet per segment, with and without four-octet AS numbers."""
    path = struct.pack("!BBI", 2, 1, wire.ASN) if as4 else struct.pack("!BBH", 2, 1, wire.ASN)
    attributes = b"\x40\x01\x01\x00\x40\x02" + bytes([len(path)]) + path + b"\x40\x03\x04" + socket.inet_aton(BAD)
    body = struct.pack("!HH", 0, len(attributes)) + attributes + b"\x20\x14\x00\x00\x01"
    stream = wire.handshake(as4=as4) + wire.message(wire.UPDATE, body) * 3 + wire.message(wire.KEEPALIVE)

    def handler(sock, rogue):
        for at in range(len(stream)):
            sock.sendall(stream[at : at + 1])
            time.sleep(0.001)
        wire.keep_alive(sock, rogue)

    with wire.Rogue(lab.bad_ns, BAD, handler):
        add_bad_peer(lab)
        lab.probe.wait_state("bad")
        wait_for("3 routes", lambda: lab.probe.status("bad")["prefixes_received"] == 3)
        lab.check_good(good)
    assert not [event for event in lab.probe.events if event["event"] == "notice"]
