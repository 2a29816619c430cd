# SPDX-License-Identifier: Apache-2.0
"""Other processes on a node that connect to the router: a BGP daemon, and programs that are none."""

import concurrent.futures
import contextlib
import socket
import struct
import threading
import time

from tests.support.bgp.probe import wait_for
from tests.support.bgp.routers import ASN, Bird

CONFIRM_S = 15  # BGP_FOREIGN_CONFIRM
WAIT_S = 150  # BGP_FOREIGN_WAIT
MARKER = b"\xff" * 16
KEEPALIVE = MARKER + struct.pack("!HB", 19, 4)
UNFINISHED_OPEN = MARKER + struct.pack("!HB", 1000, 1) + bytes(60)  # The router waits for the rest.


class NodeDaemon(Bird):
    """BIRD, which advertises a pod network with the timers of Calico's template.

    `neighbor` is the router's address, with "%interface" if it is link-local. `options` are further BGP options.
    """

    def __init__(self, ns, asn, neighbor, prefix, options="", port=179, router_id="10.0.0.102"):
        super().__init__(ns, [], asn=asn)
        family = "ipv6" if ":" in prefix else "ipv4"
        (self.dir / "bird.conf").write_text(
            f"router id {router_id};\nprotocol device {{}}\n"
            f"protocol static {{ {family}; route {prefix} blackhole; }}\n"
            f"protocol bgp tor {{ local port {port} as {asn}; neighbor {neighbor} port {port} as {ASN}; graceful restart on;\n"
            "  connect delay time 2; connect retry time 5; error wait time 5, 30;\n"
            f"  {options} {family} {{ import none; export all; }}; }}\n"
        )

    def start(self, *flags):
        (self.dir / "bird.ctl").unlink(missing_ok=True)
        self.spawn(["bird", "-f", "-c", str(self.dir / "bird.conf"), "-s", str(self.dir / "bird.ctl"), *flags], "bird.out.log")
        wait_for("bird.ctl", (self.dir / "bird.ctl").exists)

    def recover(self):
        """Starts the daemon after kill(), as a graceful restart."""
        self.start("-R")

    def established(self):
        return "Established" in self.birdc("show", "protocols", "tor")


def open_message(asn):
    """Returns an OPEN that a router accepts from `asn`, with the capabilities for IPv4, route refresh and 4-octet ASNs."""
    options = bytes.fromhex("0206010400010001" "02020200" "02064104") + struct.pack("!I", asn)
    body = struct.pack("!BHH4sB", 4, 23456 if asn > 65535 else asn, 90, bytes([10, 9, 9, 9]), len(options)) + options
    return MARKER + struct.pack("!HB", 19 + len(body), 1) + body


@contextlib.contextmanager
def connection(ns, router, *segments):
    """Connects to the router's BGP port like nc, and sends the segments. The router may reject the connection."""
    with ns.call(lambda: socket.create_connection((router, 179), 10)) as sock:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            for segment in segments:
                sock.sendall(segment)
                time.sleep(0.2)
        yield


@contextlib.contextmanager
def routes_kept(router, *prefixes):
    """Fails unless the router has all prefixes in every sample that is taken while the block runs."""
    samples, done = [], threading.Event()

    def sample():
        samples.append([prefix for prefix in prefixes if not router.route(prefix)])

    def run():
        while not done.wait(0.2):
            sample()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sampler = pool.submit(run)
        try:
            yield
        finally:
            done.set()
    sampler.result()
    sample()
    assert not any(samples), f"routes were missing in {sum(map(bool, samples))} of {len(samples)} samples"
