# SPDX-License-Identifier: Apache-2.0
"""Attackers that have the gossip key. They send heartbeats in the wire format of docs/design/heartbeats.md."""

import base64
import hashlib
import os
import socket
import struct
import types

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tests.cluster import traffic
from tests.e2e.lab import SYSTEM

PORT = 7947
MAGIC = b"MLCH\1"
PREAMBLE = struct.Struct("!5sQI")  # magic and version, association, key generation
HEADER = struct.Struct("!B9Q")  # flags, association, counter, challenge, response, ack_association, ack, base, last, head
REPLY_REQUESTED, REACHES_PEER = 1, 4
SENDER, RECIPIENT, SENDER_IP, RECIPIENT_IP, RECORD = 1, 2, 3, 4, 6
STATUS, LINK, SUBNET, CLAIM, BGP, VOTE, CANARY, CHECK = range(1, 9)
READY, OWNER, DOWN, FAILED = struct.pack("!BHH", 1, 0, 0), b"\3", b"\2", b"\1"


def _tlv(kind, value):
    return struct.pack("!BH", kind, len(value)) + value


def _record(kind, key, value):
    return _tlv(RECORD, _tlv(kind, key.encode()) + value)


def gossip_key(cluster):
    """Returns the speakers' key, which is derived from the Secret as in MetalLB."""
    secret = base64.b64decode(cluster.get("Secret", "memberlist", SYSTEM)["data"]["secretkey"])
    return (secret + hashlib.sha256().digest())[:32]


def _cipher(key, preamble):
    return AESGCM(hashlib.sha256(struct.pack("!I", 1) + key + preamble).digest())


def decode(key, message):
    """Returns the header fields of a heartbeat, and its TLVs as [(type, value)]."""
    preamble, envelope = message[: PREAMBLE.size], message[PREAMBLE.size :]
    plain, tlvs = _cipher(key, preamble).decrypt(envelope[1:13], envelope[13:], preamble), []
    at = HEADER.size
    while at < len(plain):
        kind, length = struct.unpack_from("!BH", plain, at)
        tlvs.append((kind, plain[at + 3 : at + 3 + length]))
        at += 3 + length
    return HEADER.unpack_from(plain), tlvs


def hostile_records(nodes, vips):
    """Returns the records of a healthy BGP speaker that owns all `vips` and sees all `nodes` fail."""
    records = [_record(STATUS, "", READY), _record(BGP, "bgp", b"\1")]
    records += [_record(CLAIM, vip, OWNER + struct.pack("!QB", 1 << 40, 0)) for vip in vips]
    return records + [_record(kind, node.name, value) for node in nodes for kind, value in ((VOTE, DOWN), (CHECK, FAILED))]


def random_record(rng, names, vips):
    """Returns a record that is plausible, truncated or of any type, about the nodes `names` and the IPs `vips`."""
    node, vip, link = rng.choice(names), rng.choice(vips), rng.choice(["eth0", "eth0", "x" * 15, "y" * 300, "", "a b"])
    subject = rng.choice([*names, "", "n" * 253, "\xff\n"]).encode("latin-1")
    epoch = rng.choice([0, 1, 1 << 62, (1 << 62) + rng.randrange(1 << 18), (1 << 64) - 1])
    status = struct.pack("!BHH", rng.choice([1, 1, 1, 1, 0, 2, 9]), rng.choice([0, 0, rng.getrandbits(16)]), rng.getrandbits(4))
    size = rng.choice([4, 16])
    kind, key, value = rng.choice([
        (STATUS, "", status), (STATUS, "link", link.encode()), (BGP, "bgp", b"\1"), (VOTE, node, rng.choice([b"\1", DOWN])),
        (LINK, link, rng.randbytes(6) + bytes([rng.choice([1, rng.getrandbits(8)])])),
        (SUBNET, f"{link} x{rng.randrange(3)}", bytes([rng.choice([0, 8, 16, 33, 128])]) + rng.randbytes(size)),
        *[(CLAIM, vip, struct.pack("!BQB", rng.randrange(7), epoch, len(subject)) + subject + rng.randbytes(1))] * 4,
        # No check can connect to these multicast and broadcast IPs.
        (CANARY, rng.choice("46"), rng.randbytes(6) + (b"\xe0" if size == 4 else b"\xff") * 2 * size),
        (CHECK, node, rng.randbytes(5)),
        (rng.randrange(CHECK + 1, rng.choice([16, 256])), rng.choice([node, vip, f"{vip} {node}", ""]),
         rng.choice([b"\1", rng.randbytes(rng.randrange(40))])),
    ])
    return _record(kind, key, rng.choice([value] * 6 + [b"", b"", value[: rng.randrange(len(value) + 1)]])[: 400 - len(key)])


class Outsider(traffic.Worker):
    """Sends `records` from `host` to all nodes, under the node name `name`. `accepted_by` has the nodes that acknowledged any."""

    def __init__(self, cluster, host, name, records):
        super().__init__(host.ns)
        self._key, self._ip, self._name, self._records = gossip_key(cluster), host.ip4, name, records
        self._nodes = {node.plan.ip4: node.name for node in cluster.nodes if node.name != name}
        self._association, self._counter = int.from_bytes(os.urandom(8), "big") | 1, 0
        self._challenges, self._acked = dict.fromkeys(self._nodes, 0), dict.fromkeys(self._nodes, 0)
        self._base = 0  # the number of records that precede self._records
        self.accepted_by = set()

    def body(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.bind((self._ip, PORT))
            self.ready()
            while not self.stopping.wait(0.1):
                for ip in self._nodes:
                    sock.sendto(self._encode(ip), (ip, PORT))
                while traffic.readable(sock, 0):
                    self._receive(*sock.recvfrom(2000))

    def _encode(self, ip):
        self._counter += 1
        nonce = os.urandom(12)
        plain = HEADER.pack(REPLY_REQUESTED | REACHES_PEER, self._association, self._counter, 1, self._challenges[ip], 0, 0,
                            self._base, self._base + len(self._records), self._base + len(self._records))
        plain += _tlv(SENDER, self._name.encode()) + _tlv(RECIPIENT, self._nodes[ip].encode())
        plain += _tlv(SENDER_IP, socket.inet_aton(self._ip)) + _tlv(RECIPIENT_IP, socket.inet_aton(ip))
        preamble = PREAMBLE.pack(MAGIC, self._association, 0)
        return preamble + b"\1" + nonce + _cipher(self._key, preamble).encrypt(nonce, plain + b"".join(self._records), preamble)

    def _receive(self, message, source):
        (_, _, _, challenge, _, ack_association, ack, *_), _ = decode(self._key, message)
        self._challenges[source[0]] = challenge
        if ack_association == self._association and ack:
            self.accepted_by.add(self._nodes[source[0]])
            self._acked[source[0]] = ack


class CompromisedNode(Outsider):
    """Replaces the stopped speaker of `node`, and publishes the records that `generate` returns, one after another.

    `applied` counts the records that all other speakers have acknowledged.
    """

    def __init__(self, cluster, node, generate):
        host = types.SimpleNamespace(ns=node.ns, ip4=node.plan.ip4)
        super().__init__(cluster, host, node.name, [_record(STATUS, "", READY)])
        self._generate = generate

    @property
    def applied(self):
        return self._base

    def body(self):
        # The stopped speaker still has the port. A raw socket receives a copy of each datagram.
        with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as sock:
            sock.bind((self._ip, 0))
            self.ready()
            while not self.stopping.wait(0.02):
                for ip in self._nodes:
                    message = self._encode(ip)
                    sock.sendto(struct.pack("!4H", PORT, PORT, 8 + len(message), 0) + message, (ip, 0))
                while traffic.readable(sock, 0):
                    packet, source = sock.recvfrom(2000)
                    if packet[22:24] == struct.pack("!H", PORT) and source[0] in self._nodes:
                        self._receive(packet[28:], source)
                if min(self._acked.values()) >= self._base + len(self._records):
                    self._advance()

    def _advance(self):
        self._base += len(self._records)
        self._records = []
        while sum(map(len, self._records)) < 500:
            self._records.append(self._generate())
