# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of the data plane."""

import collections
import json
import os
import random
import socket
import struct
import time

from tests.cluster import traffic
from tests.e2e.bgp.bgp_traffic import set_label
from tests.e2e.lab import SYSTEM, wait_installed

CONNECTIONS, SEND_INTERVAL_S = (1000, 1.0) if os.environ.get("METALLB_SOAK") else (60, 0.1)


def peers(node, family="ip6"):
    """Returns the nftables rules that duplicate packets of unknown flows to other nodes, one per peer."""
    text = node.ns.run(["nft", "list", "chain", family, "metallb-flows", "flood"], check=False).stdout
    return [line for line in text.splitlines() if "dup to" in line]


def tables(node):
    text = node.ns.run(["nft", "list", "tables"]).stdout
    return [line for line in text.splitlines() if line.endswith(" metallb-flows")]


def counters(node):
    """Returns the packet counters of the node's flow forwarding rules by name, summed over IPv4 and IPv6."""
    found = collections.Counter()
    for item in json.loads(node.ns.run(["nft", "-j", "list", "counters"]).stdout)["nftables"]:
        if item.get("counter", {}).get("table") == "metallb-flows":
            found[item["counter"]["name"]] += item["counter"]["packets"]
    return found


def wait_rules(cluster):
    others = len(cluster.nodes) - 1
    cluster.wait_for(lambda: all(len(peers(node)) == others for node in cluster.nodes), 30, "rules on all nodes")


def set_data_plane(cluster, enabled, keep_connections=False):
    """Sets spec.dataPlane of the MetalLB resource and waits until all speakers run with the new settings."""
    spec = {"enabled": True, "keepConnections": keep_connections} if enabled else None
    cluster.api.patch("MetalLB", "metallb", {"spec": {"dataPlane": spec}}, SYSTEM)

    def current(pod):
        args = pod["spec"]["containers"][0]["args"]
        return ("--data-plane=true" in args, "--keep-connections=true" in args) == (enabled, keep_connections)

    cluster.wait_for(lambda: all(map(current, cluster.pods(SYSTEM, component="speaker"))), 120, "speakers replaced")
    wait_installed(cluster)


def set_keep_connections(cluster, enabled):
    set_data_plane(cluster, enabled, keep_connections=enabled)


def bypasses(node):
    return "metallb-bypass" in node.ns.run(["nft", "list", "tables"]).stdout


def pings(machine, address):
    """Returns whether `address` replies to an ICMP echo request from `machine`."""
    v6 = ":" in address
    family, protocol = (socket.AF_INET6, socket.IPPROTO_ICMPV6) if v6 else (socket.AF_INET, socket.IPPROTO_ICMP)
    identifier = random.randrange(0xF000)
    with machine.ns.call(lambda: socket.socket(family, socket.SOCK_RAW, protocol)) as sock:
        sock.sendto(struct.pack("!BBHHH", 128 if v6 else 8, 0, 0xF7FF - identifier, identifier, 0), (address, 0))
        deadline = time.monotonic() + 3
        while traffic.readable(sock, max(0, deadline - time.monotonic())):
            data, sender = sock.recvfrom(2000)
            if (sender[0], data[0 if v6 else 20]) == (address, 129 if v6 else 0):
                return True
    return False


def backends(client, address, port=80, count=20):
    """Returns the pods that reply to `count` requests, all of which must succeed."""

    def request():
        with socket.create_connection((address, port), 20) as sock, sock.makefile() as reader:
            sock.sendall(b"GET /echo HTTP/1.1\r\n\r\n")
            return reader.readline().split()[0]

    return client.ns.call(lambda: {request() for _ in range(count)})


def wait_vip_in_rules(lab, address):
    """Waits until the VIP is in every node's flow forwarding rules."""

    def installed():
        sets = [node.ns.run(["nft", "list", "set", "ip", "metallb-flows", "services"], check=False) for node in lab.cluster.nodes]
        return all(f"{address} . 80" in found.stdout for found in sets)

    lab.wait(installed, 10, f"{address} in all rules")


def streams(client, addresses):
    return traffic.Streams(client, [(address, 80) for address in addresses], CONNECTIONS, interval=SEND_INTERVAL_S)


def wait_owner(lab, address, other_than=None):
    """Returns the only node that replies for a VIP. Faster than Lab.wait_single_owner(), which listens for a second."""

    def owner():
        with (traffic.NdpProbe if ":" in address else traffic.ArpProbe)(lab.cluster.client(), [address], interval=0.05) as probe:
            time.sleep(0.2)
        nodes = {lab.cluster.node_of_mac(mac) for _, mac in probe.replies[address]}
        return nodes.pop() if len(nodes) == 1 and other_than not in nodes else None

    return lab.wait(owner, 45, f"one node replying for {address}")


def move(lab, address):
    """Moves a VIP by setting the exclude-from-external-load-balancers label on its owner. Returns the previous owner;
    the caller removes the label.
    """
    node = wait_owner(lab, address)
    set_label(lab, node, "")
    wait_owner(lab, address, other_than=node)
    lab.wait(lambda: lab.cluster.client().neighbor(address) != node.mac, 30, "the client sending to the new node")
    return node
