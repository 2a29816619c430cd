# SPDX-License-Identifier: Apache-2.0
"""ARP behavior: exactly one node replies for a VIP, and another node takes over when the owner fails."""

import socket
import struct
import time

import pytest

from tests.cluster import traffic
from tests.e2e.layer2.timing import FIRST_ANNOUNCEMENT_S


@pytest.fixture(name="web")
def _web(lab):
    """Creates a Service with backends. Returns its VIP once it serves HTTP."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    lab.wait_single_owner(address)
    lab.wait(lambda: lab.cluster.client().curl(address), 10, "an HTTP response")
    return address


def test_exactly_one_node_replies(lab, web):
    with traffic.ArpProbe(lab.cluster.client(), [web]) as probe:
        time.sleep(1)
    macs = {mac for _, mac in probe.replies[web]}
    assert len(macs) == 1
    assert lab.cluster.node_of_mac(macs.pop())
    assert len(probe.replies[web]) > 80


def test_no_reply_without_an_advertisement(lab):
    lab.pool()
    lab.backend("web", replicas=1)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    time.sleep(FIRST_ANNOUNCEMENT_S)
    assert lab.cluster.client().arping(address, timeout=0.5) == []
    lab.l2()
    lab.wait_single_owner(address, 5)
    lab.api.delete("L2Advertisement", "l2", "metallb-system")
    lab.wait(lambda: not lab.cluster.client().arping(address, timeout=0.3), 5, "ARP replies to stop")


def test_no_reply_without_a_ready_backend(lab):
    lab.pool()
    lab.l2()
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    time.sleep(FIRST_ANNOUNCEMENT_S)
    assert lab.cluster.client().arping(address, timeout=0.5) == []
    lab.backend("web", replicas=1)
    lab.wait_single_owner(address, 5)


def test_node_killed_moves_the_address_with_gratuitous_arp(lab, web):
    owner = lab.owner(web)
    client = lab.cluster.client()
    with traffic.Sniffer(client.ns, protocol=traffic.ETH_P_ARP) as sniffer:
        killed = time.monotonic()
        owner.kill()
        lab.wait(lambda: lab.owner(web) not in (None, owner), 15, "another node replying")
        lab.wait(lambda: client.curl(web, timeout=1), 15, "HTTP through the new owner")
    successor = lab.owner(web)
    announced = [frame for frame in sniffer.arp(web) if frame.gratuitous and frame.at > killed]
    assert announced, "the new owner sent no gratuitous ARP"
    assert {frame.sender_mac for frame in announced} == {successor.mac}
    assert {frame.destination for frame in announced} == {"ff:ff:ff:ff:ff:ff"}
    assert {frame.operation for frame in announced} == {1, 2}
    assert client.neighbor(web) == successor.mac


def test_gratuitous_arp_updates_the_client_cache(lab, web):
    """The client's ARP cache changes without an ARP request."""
    owner = lab.owner(web)
    client = lab.cluster.client()
    client.curl(web)
    assert client.neighbor(web) == owner.mac
    owner.kill()
    lab.wait(lambda: client.neighbor(web) not in (owner.mac, None), 15, "an updated ARP cache")


def raw_arp(operation=1, hardware=1, protocol=0x0800, lengths=(6, 4), target=None, destination=None, truncate=None):
    """Returns a function that builds a possibly malformed ARP frame from a source MAC address and IP."""

    def build(source_mac, source_ip):
        head = (destination or traffic.BROADCAST) + source_mac + struct.pack("!H", traffic.ETH_P_ARP)
        body = struct.pack("!HHBBH", hardware, protocol, *lengths, operation)
        body += source_mac + socket.inet_aton(source_ip) + bytes(6) + socket.inet_aton(target)
        return (head + body)[:truncate]

    return build


def replies_to(client, address, build):
    """Sends one raw frame and returns the ARP replies received within 0.5 s."""

    def exchange():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(traffic.ETH_P_ARP)) as sock:
            sock.bind(("eth0", traffic.ETH_P_ARP))
            sock.settimeout(0.05)
            sock.send(build(sock.getsockname()[4], client.ip4))
            until, seen = time.monotonic() + 0.5, []
            while time.monotonic() < until:
                try:
                    frame = traffic.parse_arp(sock.recv(2048), time.monotonic())
                except TimeoutError:
                    continue
                if frame and frame.operation == 2 and frame.sender_ip == address and not frame.gratuitous:
                    seen.append(frame)
            return seen

    return client.ns.call(exchange)


def test_invalid_arp_frames_are_ignored(lab, web):
    """Covers truncated frames, wrong types and lengths, replies, and requests sent to another MAC address."""
    client = lab.cluster.client()
    assert len(replies_to(client, web, raw_arp(target=web))) == 1
    invalid = [
        raw_arp(target=web, operation=2),
        raw_arp(target=web, operation=0),
        raw_arp(target=web, hardware=6),
        raw_arp(target=web, protocol=0x86DD),
        raw_arp(target=web, lengths=(8, 4)),
        raw_arp(target=web, lengths=(6, 16)),
        raw_arp(target=web, truncate=30),
        raw_arp(target=web, destination=bytes.fromhex("02deadbeef00")),
    ]
    for number, build in enumerate(invalid):
        assert replies_to(client, web, build) == [], f"invalid frame {number} got a reply"
    (reply,) = replies_to(client, web, raw_arp(target=web))
    owner = lab.owner(web)
    assert (reply.sender_mac, reply.source) == (owner.mac, owner.mac)
    assert (reply.target_ip, reply.target_mac) == (client.ip4, reply.destination)


def test_foreign_gratuitous_arp(lab, web):
    """The speaker keeps running and replying when another host claims the VIP."""
    other_host = lab.cluster.client("outsider")
    owner = lab.owner(web)

    def claim():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(traffic.ETH_P_ARP)) as sock:
            sock.bind(("eth0", traffic.ETH_P_ARP))
            for _ in range(5):
                sock.send(traffic.arp_frame(sock.getsockname()[4], web, web))

    pid = lab.speaker(owner.name)["pid"]
    other_host.ns.call(claim)
    time.sleep(0.5)
    assert lab.speaker(owner.name)["pid"] == pid
    assert lab.owner(web) is not None


def test_each_speaker_reports_its_configuration_state(lab):
    names = {f"speaker-{node.name}" for node in lab.cluster.nodes}

    def states():
        found = lab.api.list("ConfigurationState", "metallb-system")
        return {obj["metadata"]["name"]: obj for obj in found if obj["metadata"]["name"] in names}

    def all_are(result, text=""):
        found = states()
        return set(found) == names and all(
            obj.get("status", {}).get("result") == result and text in (obj["status"].get("errorSummary") or "")
            for obj in found.values()
        )

    lab.wait(lambda: all_are("Valid"), 15, "Valid from all speakers")
    for name, obj in states().items():
        assert obj["metadata"]["labels"]["metallb.io/component-type"] == "speaker"
        assert obj["metadata"]["labels"]["metallb.io/node-name"] == name.removeprefix("speaker-")
        (owner,) = obj["metadata"]["ownerReferences"]
        assert (owner["kind"], owner["name"][:8]) == ("Pod", "speaker-")
    peer = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "bfdProfile": "absent"}
    lab.custom("BGPPeer", "strange", peer, "v1beta2")
    lab.wait(lambda: all_are("Invalid", "BGPPeer strange"), 15, "Invalid from all speakers")
    lab.api.delete("BGPPeer", "strange", "metallb-system")
    lab.wait(lambda: all_are("Valid"), 15, "Valid from all speakers again")
