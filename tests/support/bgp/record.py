# SPDX-License-Identifier: Apache-2.0
"""Records routers' BGP messages into tests/vectors/bgp/*.hex: python3 -m tests.support.bgp.record [DIRECTORY]

Each router runs in a namespace, peers with this program and advertises one prefix per family. The first session ends
with a message of an unknown type; the second uses a wrong ASN. Each output line is one message, preceded by a comment
with its type.
"""

import pathlib
import socket
import struct
import sys
import time

from tests.cluster.netns import Netns
from tests.support.bgp.probe import ROOT
from tests.support.bgp.routers import Bird, Exabgp, Frr, Gobgp

MY_ASN, WRONG_ASN = 64512, 64999
LOCAL, REMOTE = "192.0.2.1", "192.0.2.2"
PREFIX4, PREFIX6 = "203.0.113.0/24", "2001:db8:cafe::/48"
NAMES = {1: "OPEN", 2: "UPDATE", 3: "NOTIFICATION", 4: "KEEPALIVE", 5: "ROUTE-REFRESH"}
LISTEN_S = 6


class FrrSource(Frr):
    def config(self):
        text = super().config()
        for family, prefix in (("ipv4", PREFIX4), ("ipv6", PREFIX6)):
            line = f" address-family {family} unicast\n"
            text = text.replace(line, f"{line}  network {prefix}\n")
        return text


class BirdSource(Bird):
    def protocol(self, i, n):
        statics = [
            f"protocol static {{ {family}; route {prefix} blackhole; }}\n"
            for family, prefix in (("ipv4", PREFIX4), ("ipv6", PREFIX6))
        ]
        return "".join(statics) + super().protocol(i, n).replace("export none", "export all")


class GobgpSource(Gobgp):
    def start(self):
        super().start()
        for family, prefix in (("ipv4", PREFIX4), ("ipv6", PREFIX6)):
            result = self.gobgp("global", "rib", "add", prefix, "-a", family)
            if result.returncode != 0:
                raise RuntimeError(f"gobgp: {result.stdout}{result.stderr}")


class ExabgpSource(Exabgp):
    def spawn(self, argv, log, **kwargs):
        config = self.dir / "exabgp.conf"
        statics = f"  static {{ route {PREFIX4} next-hop {REMOTE}; route {PREFIX6} next-hop 2001:db8::2; }}\n"
        config.write_text(config.read_text().replace("  api {", statics + "  api {"))
        return super().spawn(argv, log, **kwargs)


SOURCES = {"frr": FrrSource, "bird": BirdSource, "gobgp": GobgpSource, "exabgp": ExabgpSource}


def message(kind, body=b""):
    return b"\xff" * 16 + struct.pack("!HB", 19 + len(body), kind) + body


def open_message(asn):
    caps = bytes.fromhex("010400010001 010400020001 0200 400a 4078 00010180 00020180".replace(" ", ""))
    caps += struct.pack("!BBI", 65, 4, asn)
    return message(1, struct.pack("!BHH4sBBB", 4, asn, 90, bytes([192, 0, 2, 1]), len(caps) + 2, 2, len(caps)) + caps)


def connect(timeout=20):
    end = time.monotonic() + timeout
    while True:
        try:
            return socket.create_connection((REMOTE, 179), timeout=2, source_address=(LOCAL, 0))
        except OSError:
            if time.monotonic() > end:
                raise
        time.sleep(0.2)


def read_exactly(sock, n):
    data = b""
    while len(data) < n:
        part = sock.recv(n - len(data))
        if not part:
            raise EOFError
        data += part
    return data


def read_messages(sock, seconds):
    """Reads complete messages until the timeout or EOF."""
    found, end = [], time.monotonic() + seconds
    try:
        while (left := end - time.monotonic()) > 0:
            sock.settimeout(left)
            head = read_exactly(sock, 19)
            found.append(head + read_exactly(sock, struct.unpack("!H", head[16:18])[0] - 19))
    except (OSError, EOFError):
        pass  # timeout or connection closed
    return found


def session(asn, seconds):
    """Peers with the router as AS `asn` for `seconds`, then sends a message of the invalid type 9. Returns all messages
    that the router sent.
    """
    with connect() as sock:
        sock.sendall(open_message(asn) + message(4))
        found = read_messages(sock, seconds)
        try:
            sock.sendall(message(9))
            found += read_messages(sock, 2)
        except OSError:
            pass  # the router has already closed the connection
    return found


def with_router(kind, local_ns, remote_ns, neighbor, function):
    """Starts a new router, calls `function` in `local_ns` and returns its result.

    Routers are not reused, because some reject connections for a while after an error.
    """
    router = SOURCES[kind](remote_ns, [neighbor])
    try:
        router.start()
        return local_ns.call(function)
    finally:
        router.close()


def record(kind, directory):
    local_ns, remote_ns = Netns.create("recorder"), Netns.create(kind)
    local_ns.ip(f"link add wire type veth peer name wire netns {remote_ns.path}")
    for ns, address, last in ((local_ns, LOCAL, 1), (remote_ns, REMOTE, 2)):
        ns.ip(f"address add {address}/24 dev wire", f"address add 2001:db8::{last}/64 dev wire nodad", "link set wire up")
    neighbor = {
        "address": LOCAL,
        "interface": "wire",
        "local": REMOTE,
        "asn": MY_ASN,
        "families": "46",
        "gr": True,
        "hold": 90,
    }
    found = []
    try:
        for asn, seconds in ((MY_ASN, LISTEN_S), (WRONG_ASN, 2)):
            found += with_router(kind, local_ns, remote_ns, neighbor, lambda: session(asn, seconds))
    finally:
        local_ns.close()
        remote_ns.close()
    lines = []
    for data in dict.fromkeys(found):
        lines += [f"# {NAMES.get(data[18], data[18])}", data.hex()]
    pathlib.Path(directory, f"{kind}.hex").write_text("\n".join(lines) + "\n", encoding="ascii")


def main():
    directory = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else ROOT / "tests" / "vectors" / "bgp")
    directory.mkdir(parents=True, exist_ok=True)
    for kind in SOURCES:
        record(kind, directory)


if __name__ == "__main__":
    main()
