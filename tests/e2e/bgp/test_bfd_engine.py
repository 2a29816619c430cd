# SPDX-License-Identifier: Apache-2.0
"""The BFD engine against FRR's bfdd and BIRD: session establishment, stability and failure detection."""

import time

import pytest

from tests.support.bfd.wire import LOCAL, MULTIHOP_LOCAL, MULTIHOP_REMOTE, REMOTE, BfdLab
from tests.support.bgp.probe import wait_for

FAST = {"tx_ms": 100, "rx_ms": 100}
EXPIRED = "control detection time expired"


@pytest.fixture
def lab():
    instance = BfdLab()
    try:
        yield instance
    finally:
        instance.close()


def frr_peer(address, *lines, interface="w"):
    options = f" interface {interface}" if interface else ""
    text = "".join(f"  {line}\n" for line in lines)
    return f" peer {address}{options}\n  receive-interval 100\n  transmit-interval 100\n{text} !\n"


def frr_multihop_peer(family, *lines):
    text = "".join(f"  {line}\n" for line in lines)
    return (
        f" peer {MULTIHOP_LOCAL[family]} multihop local-address {MULTIHOP_REMOTE[family]}\n"
        f"  receive-interval 100\n  transmit-interval 100\n{text} !\n"
    )


def bird_peer(family, multihop=False):
    local, remote = (MULTIHOP_LOCAL, MULTIHOP_REMOTE) if multihop else (LOCAL, REMOTE)
    options = f"local {remote[family]} multihop" if multihop else f'dev "w" local {remote[family]}'
    return f"neighbor {local[family]} {options};"


BIRD_FAST = 'interface "*" { interval 100 ms; multiplier 3; }; multihop { interval 100 ms; multiplier 3; };'


def single_hop(family="4", **changes):
    return {"remote": REMOTE[family], **FAST, **changes}


def multihop(family="4", **changes):
    return {"remote": MULTIHOP_REMOTE[family], "local": MULTIHOP_LOCAL[family], "multihop": True, **FAST, **changes}


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_sessions_come_up(lab, kind):
    """Covers single-hop and multihop in both families, interval negotiation, and AdminDown on removal."""
    lab.add_multihop()
    if kind == "frr":
        lab.frr("".join(frr_peer(LOCAL[f]) + frr_multihop_peer(f) for f in "46"))
    else:
        lab.bird(BIRD_FAST + "".join(bird_peer(f) + bird_peer(f, multihop=True) for f in "46"))
    hops = {} if kind == "frr" else {"min_ttl": 63}  # BIRD sends multihop packets with TTL 64
    sessions = [single_hop("4"), single_hop("6"), multihop("4", **hops), multihop("6", **hops)]
    local_ips = [LOCAL["4"], LOCAL["6"], MULTIHOP_LOCAL["4"], MULTIHOP_LOCAL["6"]]
    lab.probe.sessions(*sessions)
    for session, local in zip(sessions, local_ips):
        lab.probe.wait_state(session["remote"])
        lab.wait_peer(local)
    wait_for("the negotiated interval", lambda: all(p["tx_us"] == 100000 for p in lab.probe.status()["peers"]))
    assert {p["detection_us"] for p in lab.probe.status()["peers"]} == {300000}
    time.sleep(2)
    assert [p["up"] for p in lab.probe.status()["peers"]] == [1, 1, 1, 1]
    assert [p["down"] for p in lab.probe.status()["peers"]] == [0, 0, 0, 0]
    lab.probe.sessions()
    for local in local_ips:
        lab.wait_peer(local, "down")
    if kind == "frr":
        diagnostic = lab.router.bfd_session(local_ips[0])["remote-diagnostic"]
        assert "administratively" in diagnostic or "admin" in diagnostic, diagnostic


def test_lower_minimum_ttl_for_bird(lab):
    """Follows docs/how-to/troubleshooting.md."""
    lab.add_multihop()
    lab.bird(BIRD_FAST + bird_peer("4", multihop=True))
    lab.probe.sessions(multihop())
    wait_for("a dropped packet", lambda: lab.probe.status()["drops"].get("hop limit below the minimum"))
    assert lab.probe.status(MULTIHOP_REMOTE["4"])["state"] == "down"
    lab.probe.sessions(multihop(min_ttl=63))
    lab.probe.wait_state(MULTIHOP_REMOTE["4"])


def events(lab, kind):
    return [e for e in lab.probe.events if e["event"] == kind]


def establish(lab, kind="frr", family="4", **changes):
    """Brings up one session with FRR or BIRD at 100 ms intervals."""
    if kind == "frr":
        lab.frr(frr_peer(LOCAL[family]))
    else:
        lab.bird(BIRD_FAST + bird_peer(family))
    lab.probe.sessions(single_hop(family, **changes))
    lab.probe.wait_state(REMOTE[family])
    lab.wait_peer(LOCAL[family])
    wait_for("the negotiated interval", lambda: lab.probe.status(REMOTE[family])["detection_us"] == 300000)


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_peer_failure_and_recovery(lab, kind):
    """Detects a frozen peer, a link failure and a killed peer, and recovers from the first two."""
    establish(lab, kind)
    name = "bfdd" if kind == "frr" else "bird"

    def wait_down(number):
        wait_for("down", lambda: len(events(lab, "down")) == number)
        down = events(lab, "down")[-1]
        assert down["text"] == "detection time expired" and down["diag"] == EXPIRED

    lab.router.process(name).send_signal(19)  # SIGSTOP: no packets and no ICMP errors
    try:
        wait_down(1)
    finally:
        lab.router.process(name).send_signal(18)
    lab.probe.wait_state(REMOTE["4"])
    lab.wait_peer(LOCAL["4"])
    assert lab.probe.status(REMOTE["4"])["last_diag"] == EXPIRED
    lab.remote_ns.ip("link set w down")
    wait_down(2)
    lab.remote_ns.ip("link set w up")
    lab.probe.wait_state(REMOTE["4"])
    lab.router.kill()
    wait_down(3)


@pytest.mark.parametrize("family", ["4", "6"])
def test_spoofed_packet_on_another_interface_is_dropped(lab, family):
    """A Down packet with the router's source address arrives on another interface, as it would from a pod."""
    establish(lab, family=family)
    send_down = lab.add_spoofer()
    for _ in range(5):
        send_down(family)
    reason = "reverse path check failed"
    wait_for("five drops", lambda: lab.probe.status()["drops"].get(reason) == 5)
    assert lab.probe.status(REMOTE[family])["down"] == 0


def test_the_peer_moves_to_another_interface(lab):
    """The session survives when both ends reroute over another link."""
    lab.local_ns.ip(f"link add x type veth peer name x netns {lab.remote_ns.path}", "link set x up")
    lab.remote_ns.ip("link set x up")
    lab.frr(frr_peer(LOCAL["4"], interface=""))
    lab.probe.sessions(single_hop())
    lab.probe.wait_state(REMOTE["4"])
    wait_for("the negotiated interval", lambda: lab.probe.status(REMOTE["4"])["detection_us"] == 300000)
    lab.local_ns.ip(f"route add {REMOTE['4']}/32 dev x src {LOCAL['4']}")
    lab.remote_ns.ip(f"route add {LOCAL['4']}/32 dev x src {REMOTE['4']}")
    lab.local_ns.ip("link set w down")
    before = lab.probe.status(REMOTE["4"])["received"]
    wait_for("30 more packets", lambda: lab.probe.status(REMOTE["4"])["received"] > before + 30)
    assert lab.probe.status(REMOTE["4"])["state"] == "up"


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_one_way_loss(lab, kind):
    """The peer stops receiving our packets and signals Down, which takes the session down."""
    establish(lab, kind)
    restore = lab.drop(lab.remote_ns, "udp dport 3784")
    down = lab.probe.wait_event("down", REMOTE["4"])
    assert down["text"] == "neighbor signaled session down" and down["diag"] == EXPIRED
    restore()
    lab.probe.wait_state(REMOTE["4"])
    lab.wait_peer(LOCAL["4"])
    restore = lab.drop(lab.local_ns, "udp dport 3784")  # the opposite direction
    wait_for("down", lambda: len(events(lab, "down")) == 2)
    assert events(lab, "down")[1]["text"] == "detection time expired"
    # BIRD still receives our packets, so it quickly moves from Down to Init.
    wait_for("the peer not up", lambda: lab.router.bfd_session(LOCAL["4"]).get("status") != "up")
    restore()
    lab.probe.wait_state(REMOTE["4"])


def test_session_survives_20_percent_loss(lab):
    """With a detect multiplier of 10, the probability of ten consecutive losses is 1e-7."""
    lab.frr(frr_peer(LOCAL["4"], "detect-multiplier 10"))
    lab.probe.sessions(single_hop(mult=10))
    lab.probe.wait_state(REMOTE["4"])
    restores = [lab.drop(ns, "numgen random mod 5 == 0 udp dport 3784") for ns in (lab.local_ns, lab.remote_ns)]
    wait_for("detection", lambda: lab.probe.status(REMOTE["4"])["detection_us"] == 1000000)
    time.sleep(3)
    for restore in restores:
        restore()
    status = lab.probe.status(REMOTE["4"])
    assert (status["state"], status["up"], status["down"]) == ("up", 1, 0)
    assert status["received"] > 20


@pytest.mark.parametrize("kind", ["frr", "bird"])
def test_changed_profile_keeps_the_session(lab, kind):
    """Poll sequences change the intervals and the multiplier without a flap on either side."""
    establish(lab, kind)
    for tx, rx, mult in ((400, 100, 3), (50, 200, 5), (100, 100, 3)):
        lab.probe.sessions(single_hop(tx_ms=tx, rx_ms=rx, mult=mult))
        interval = max(tx, 100) * 1000
        wait_for("the negotiated interval", lambda: lab.probe.status(REMOTE["4"])["tx_us"] == interval)
        detection = 3 * max(rx, 100) * 1000
        wait_for("detection", lambda: lab.probe.status(REMOTE["4"])["detection_us"] == detection)
        if kind == "frr":
            wait_for("FRR", lambda: lab.router.bfd_session(LOCAL["4"])["remote-transmit-interval"] == tx)
            assert lab.router.bfd_session(LOCAL["4"])["remote-detect-multiplier"] == mult
        else:
            wait_for("BIRD", lambda: lab.router.bfd_session(LOCAL["4"])["timeout"] == mult * interval / 1e6)
    status = lab.probe.status(REMOTE["4"])
    assert (status["state"], status["up"], status["down"]) == ("up", 1, 0)
    if kind == "frr":
        assert lab.router.bfd_session(LOCAL["4"])["session-down"] == 0


@pytest.mark.parametrize("side", ["local", "remote"])
def test_passive(lab, side):
    """The passive end sends nothing until it receives a packet."""
    lab.frr(frr_peer(LOCAL["4"], *(["passive-mode"] if side == "remote" else ["shutdown"])))
    if side == "remote":
        # FRR 8.4 stays in Init if a packet arrives before zebra has reported the interface. Only then does bfdd open the session's socket.
        wait_for("bfdd's socket", lambda: lab.remote_ns.run(["ss", "-Hnau", "sport >= 49152"]).stdout)
    lab.probe.sessions(single_hop(passive=side == "local"))
    if side == "local":
        time.sleep(1.5)
        assert lab.probe.status(REMOTE["4"])["sent"] == 0
        lab.router.vtysh("configure terminal", "bfd", f"peer {LOCAL['4']} interface w", "no shutdown")
    lab.probe.wait_state(REMOTE["4"])
    lab.wait_peer(LOCAL["4"])


def test_peer_admin_down(lab):
    """AdminDown is distinguished from a failure, and the session recovers after `no shutdown`."""
    establish(lab)
    lab.router.vtysh("configure terminal", "bfd", f"peer {LOCAL['4']} interface w", "shutdown")
    down = lab.probe.wait_event("down", REMOTE["4"])
    assert down["text"] == "neighbor is administratively down"
    lab.router.vtysh("configure terminal", "bfd", f"peer {LOCAL['4']} interface w", "no shutdown")
    lab.probe.wait_state(REMOTE["4"])


def test_invalid_packets_do_not_affect_a_session(lab):
    """Invalid packets are dropped and counted by reason."""
    establish(lab)
    script = """
import socket, sys
def send(ttl, data, port=3784):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, ttl)
    s.sendto(data, (sys.argv[1], port))
good = bytes([0x20, 0x40, 3, 24, 0, 0, 0, 9, 0, 0, 0, 5] + [0, 1, 0, 0] * 3)
for i in range(2000):
    send(254, good)
    send(255, good)
    send(255, good[:10])
    send(255, good, 4784)
"""
    lab.remote_ns.run(["/usr/bin/python3", "-c", script, LOCAL["4"]])
    drops = lab.probe.status()["drops"]
    assert drops["hop limit is not 255"] >= 1000 and drops["short packet"] >= 1000
    assert drops["unknown discriminator"] >= 2000
    time.sleep(0.5)
    status = lab.probe.status(REMOTE["4"])
    assert (status["state"], status["down"]) == ("up", 0)


def test_link_local_and_bound_sockets(lab):
    """Link-local peers are scoped by interface. Sockets are bound to a device, as they are in a VRF."""
    local = {"here": lab.local_ns.link_local("w"), "there": lab.remote_ns.link_local("w")}
    lab.frr(frr_peer(LOCAL["4"]) + frr_peer(local["here"]))
    lab.probe.sessions(single_hop(vrf="w"), single_hop(vrf="w", remote=local["there"], interface="w"))
    for remote, local_ip in ((REMOTE["4"], LOCAL["4"]), (local["there"], local["here"])):
        lab.probe.wait_state(remote)
        lab.wait_peer(local_ip)
    lab.local_ns.ip("link delete w")
    for remote in (REMOTE["4"], local["there"]):
        lab.probe.wait_event("down", remote)


FORWARD = {"4": "net.ipv4.ip_forward", "6": "net.ipv6.conf.all.forwarding"}


@pytest.mark.parametrize("family", "46")
def test_local_echo_function(lab, family):
    """The router's kernel loops our echo packets back. The session goes down when the router drops the echo packets."""
    lab.remote_ns.sysctls({FORWARD[family]: 1})
    establish(lab, family=family, mult=4)
    remote = REMOTE[family]
    lab.probe.sessions(single_hop(family, mult=4, echo_ms=50))
    wait_for("echoes", lambda: lab.probe.status(remote)["echo_received"] > 10)
    status = lab.probe.status(remote)
    assert (status["state"], status["down"]) == ("up", 0)
    restore = lab.drop(lab.remote_ns, "udp dport 3785")
    down = lab.probe.wait_event("down", remote)
    assert down["text"] == "echo function failed" and down["diag"] == "echo function failed"
    restore()
    lab.probe.wait_state(remote)
    before = lab.probe.status(remote)["echo_received"]
    wait_for("echoes", lambda: lab.probe.status(remote)["echo_received"] > before + 10)


@pytest.mark.parametrize("family", "46")
def test_echo_never_looped_back(lab, family):
    """FRR advertises echo support, but its kernel does not forward. The session stays up."""
    establish(lab, family=family)
    remote = REMOTE[family]
    lab.probe.sessions(single_hop(family, echo_ms=50))
    wait_for("echoes", lambda: lab.probe.status(remote)["echo_sent"] > 20)
    status = lab.probe.status(remote)
    assert (status["state"], status["down"], status["echo_received"]) == ("up", 0, 0)


def test_peer_echo_function(lab):
    """Our kernel loops FRR's echo packets back. When we drop the echo packets, FRR signals Down with the echo
    diagnostic.
    """
    lab.local_ns.sysctls({"net.ipv4.ip_forward": 1})
    lab.frr(frr_peer(LOCAL["4"], "echo-mode", "echo transmit-interval 50"))
    lab.probe.sessions(single_hop(echo_rx_ms=50))
    lab.probe.wait_state(REMOTE["4"])

    def echoes():
        return lab.router.bfd_session(LOCAL["4"]).get("echo-packet-input", 0)

    wait_for("echoes at FRR", lambda: echoes() > 10)
    assert lab.router.bfd_session(LOCAL["4"])["session-down"] == 0
    restore = lab.drop(lab.local_ns, "udp dport 3785")
    down = lab.probe.wait_event("down", REMOTE["4"])
    assert down["text"] == "neighbor signaled session down" and down["diag"] == "echo function failed"
    restore()
    lab.probe.wait_state(REMOTE["4"])
    lab.wait_peer(LOCAL["4"])
