# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of return gateways: a client behind a stateful firewall, whose link has a small MTU."""

import contextlib
import socket
import types

from tests.cluster import netns

FIREWALL = """table inet firewall { chain forward { type filter hook forward priority 0; policy drop;
    ct state established,related accept
    iifname outside ct state new accept
}; }"""


def client_behind(stack, firewall, number):
    """Makes the namespace `firewall` a stateful firewall. Returns a client behind it, which `stack` closes."""
    ns = stack.enter_context(contextlib.closing(netns.Netns.create(f"remote{number}")))
    ip4, ip6 = f"198.18.{number}", f"2001:db8:f{number}:"
    firewall.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1})
    for side in firewall, ns:
        side.sysctls({"net.ipv6.conf.default.accept_dad": 0})
    firewall.ip(f"link add outside up type veth peer name eth0 netns {ns.path}",
                f"address add {ip4}.1/24 dev outside", f"address add {ip6}:1/64 dev outside")
    ns.ip("link set eth0 up", f"address add {ip4}.9/24 dev eth0", f"address add {ip6}:9/64 dev eth0",
          f"route add default via {ip4}.1", f"route add default via {ip6}:1")
    firewall.ip(*(f"route add {ip} dev outside mtu lock 1280" for ip in (f"{ip4}.9", f"{ip6}:9")))
    firewall.run(["nft", "-f", "-"], input=FIREWALL)
    return types.SimpleNamespace(name=ns.name, ns=ns, ip4=f"{ip4}.9", ip6=f"{ip6}:9")


def add_network(stack, cluster, number, subnet4):
    """Connects eth<number> of each node to a new network with a firewall. `subnet4` is the first three octets."""
    switch = stack.enter_context(contextlib.closing(netns.Bridge(f"dmz{number}", f"02:4d:00:0{number}")))
    firewall = stack.enter_context(contextlib.closing(netns.Netns.create(f"firewall{number}")))
    ports = []
    for ns, name, host in (firewall, "eth0", 254), *((node.ns, f"eth{number}", i) for i, node in enumerate(cluster.nodes, 1)):
        ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
        ports.append(switch.plug(ns, name, [f"{subnet4}.{host}/24", f"2001:db8:{number}::{host}/64"]))
    return types.SimpleNamespace(name=firewall.name, ns=firewall, switch=switch, gateways=[f"{subnet4}.254", f"2001:db8:{number}::254"],
                                 ports={node.name: port for node, port in zip(cluster.nodes, ports[1:])},
                                 client=client_behind(stack, firewall, number))


def entries(node):
    """Returns the node's routing rules and routes that a speaker has created."""
    commands = [["ip", family, *what] for family in ("-4", "-6") for what in (["rule"], ["route", "show", "table", "all"])]
    return sorted(line for argv in commands for line in node.ns.run(argv).stdout.splitlines() if "proto 177" in line)


def replies(machine, address, kind=socket.SOCK_STREAM, count=6, timeout=5):
    """Returns how many of `count` new connections or UDP flows get a reply."""

    def one():
        with contextlib.suppress(OSError), socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind) as sock:
            sock.settimeout(timeout)
            sock.connect((address, 80))
            sock.send(b"GET / HTTP/1.1\r\n\r\n")
            return bool(sock.recv(100))
        return False

    return machine.ns.call(lambda: sum(one() for _ in range(count)))


def download(machine, address, size=10_000_000):
    """Receives `size` bytes over one connection, or raises an exception."""
    with machine.ns.call(lambda: socket.create_connection((address, 80), 30)) as sock, sock.makefile("rb") as reader:
        sock.sendall(b"GET /fill HTTP/1.1\r\n\r\n")
        assert len(reader.read(size)) == size
