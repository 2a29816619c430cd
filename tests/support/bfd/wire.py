# SPDX-License-Identifier: Apache-2.0
"""A testbed that links bfd_probe to a router and injects faults on the link."""

import json
import socket
import struct

from tests.cluster.netns import Netns
from tests.support.bgp.matrix import add_link
from tests.support.bgp.probe import Probe, wait_for
from tests.support.bgp.routers import Bird, Frr

LOCAL = {"4": "10.88.0.1", "6": "fd88::1"}
REMOTE = {"4": "10.88.0.2", "6": "fd88::2"}
MULTIHOP_LOCAL = {"4": "10.90.0.1", "6": "fd90::1"}
MULTIHOP_REMOTE = {"4": "10.91.0.2", "6": "fd91::2"}


class BfdProbe(Probe):
    program = "bfd/bfd_probe"

    def sessions(self, *sessions):
        return self.request("sessions", sessions=list(sessions))

    def wait_state(self, name, state="up", timeout=15):
        super().wait_state(name, state, timeout)


class _LinkAddresses:
    """Link addresses in the form that tests.support.bgp.matrix.add_link() expects."""

    family = "both"
    local4, local6, remote4, remote6 = LOCAL["4"], LOCAL["6"], REMOTE["4"], REMOTE["6"]


class BfdLab:
    """A testbed: bfd_probe and the router in two namespaces on the link `w`, and a transit namespace for multihop."""

    def __init__(self):
        self.local_ns, self.transit_ns, self.remote_ns = (Netns.create(f"bfd-{n}") for n in ("probe", "middle", "router"))
        for ns in (self.local_ns, self.transit_ns, self.remote_ns):
            ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
        add_link(self.local_ns, self.remote_ns, "w", _LinkAddresses)
        self.probe = BfdProbe(self.local_ns)
        self.router = None

    def add_multihop(self):
        """Gives bfd_probe and the router IP addresses that are two hops apart, routed through the transit namespace."""
        self.transit_ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1})
        for ns, name, ip4, ip6 in (
            (self.local_ns, "left", MULTIHOP_LOCAL["4"], MULTIHOP_LOCAL["6"]),
            (self.remote_ns, "right", MULTIHOP_REMOTE["4"], MULTIHOP_REMOTE["6"]),
        ):
            add_link(ns, self.transit_ns, name)
            gateway4, gateway6 = ip4.rsplit(".", 1)[0] + ".254", ip6.rsplit("::", 1)[0] + "::fe"
            for where, end4, end6 in ((ns, ip4, ip6), (self.transit_ns, gateway4, gateway6)):
                where.ip(f"address add {end4}/24 dev {name}", f"address add {end6}/64 dev {name} nodad")
            ns.ip(f"route add default via {gateway4}", f"-6 route add default via {gateway6}")

    def add_spoofer(self):
        """Simulates a malicious pod: attaches a host with the router's IP addresses to a second interface of bfd_probe.

        Returns a function that sends a spoofed BFD Down packet from that host.
        """
        ns, name = self.transit_ns, "pod"
        self.local_ns.ip(f"link add {name} type veth peer name {name} netns {ns.path}", f"link set {name} up")
        self.local_ns.sysctls({"net.ipv4.conf.all.rp_filter": 0, f"net.ipv4.conf.{name}.rp_filter": 0})
        mac = json.loads(self.local_ns.run(["ip", "-json", "link", "show", name]).stdout)[0]["address"]
        ns.ip(f"link set {name} up", f"address add {REMOTE['4']}/24 dev {name}", f"address add {REMOTE['6']}/64 dev {name} nodad")
        ns.ip(f"neigh replace {LOCAL['4']} lladdr {mac} dev {name}", f"neigh replace {LOCAL['6']} lladdr {mac} dev {name}")

        def send(family="4"):
            down = struct.pack("!BBBBIIIII", 0x20, 0x40, 3, 24, 0xBAD, 0, 1000000, 1000000, 0)
            kind, level, option = {
                "4": (socket.AF_INET, socket.IPPROTO_IP, socket.IP_TTL),
                "6": (socket.AF_INET6, socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS),
            }[family]
            with socket.socket(kind, socket.SOCK_DGRAM) as sock:
                sock.setsockopt(level, option, 255)
                sock.bind((REMOTE[family], 50000))
                sock.sendto(down, (LOCAL[family], 3784))

        return lambda family="4": ns.call(lambda: send(family))

    def frr(self, text):
        """Starts FRR with this bfdd configuration."""
        self.router = Frr(self.remote_ns, [], bfd=text)
        self.router.start()
        return self.router

    def bird(self, text):
        self.router = Bird(self.remote_ns, [], bfd=text)
        self.router.start()
        return self.router

    def wait_peer(self, address, status="up"):
        wait_for(f"{address} {status}", lambda: self.router.bfd_session(address).get("status") == status)

    def drop(self, ns, rule):
        """Drops the packets arriving in `ns` that match the nftables `rule`. Returns a function that removes the rule."""
        table = "table inet lossy { chain in { type filter hook prerouting priority 0; %s drop; }; }"
        ns.run(["nft", "-f", "-"], input=table % rule)
        return lambda: ns.run(["nft", "delete", "table", "inet", "lossy"])

    def close(self):
        try:
            self.probe.close()
        finally:
            if self.router:
                self.router.close()
            for ns in (self.local_ns, self.transit_ns, self.remote_ns):
                ns.close()
