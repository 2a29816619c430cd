# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of spreadConnections, which distributes the connections to one VIP over all nodes."""

import contextlib
import select
import socket
import time

from tests.cluster import traffic
from tests.e2e.data_plane.dataplane import wait_owner


def serve_spread(lab, spread=True):
    """Creates a dual-stack TCP and UDP Service with externalTrafficPolicy Local and a pod on each node. Returns its
    VIPs.
    """
    lab.pool()
    lab.l2(spreadConnections=spread)
    lab.backend("web", replicas=3, anti_affinity=True)
    ports = [{"name": name.lower(), "protocol": name, "port": 80, "targetPort": 8080} for name in ("TCP", "UDP")]
    lab.service("web", externalTrafficPolicy="Local", ipFamilyPolicy="RequireDualStack", ports=ports)
    vips = lab.wait_addresses("web", 2)
    for address in vips:
        wait_owner(lab, address)
        lab.wait(lambda: lab.cluster.client().curl(address), 20, f"{address} served")
    return vips


def remote_buckets(node):
    """Returns the number of hash buckets in the node's spreadConnections rules that send traffic to other nodes."""
    text = node.ns.run(["nft", "list", "table", "netdev", "metallb-spread"], check=False).stdout
    return text.count(": goto node-")


def wait_spread(lab):
    """Waits until, on every node and for both families, about two thirds of the 512 buckets point to other nodes."""
    lab.wait(lambda: all(600 < remote_buckets(node) < 760 for node in lab.cluster.nodes), 20, "hash buckets for all three nodes")


def pod_nodes(lab):
    return {item["pod"]: item["node"] for item in lab.cluster.containers(lab.namespace, "web-")}


def udp_backends(client, address, count=30):
    """Sends three datagrams on each of `count` sockets. Returns, per socket, the names of the pods that replied."""
    code = """
import socket, sys
family = socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
for _ in range(int(sys.argv[2])):
    with socket.socket(family, socket.SOCK_DGRAM) as sock:
        sock.settimeout(5)
        sock.connect((sys.argv[1], 80))
        seen = set()
        for _ in range(3):
            sock.send(b"x")
            seen.add(sock.recv(100).split()[0].decode())
        print(*seen)
"""
    result = client.ns.run(["/usr/bin/python3", "-c", code, address, str(count)])
    return result.stdout.split("\n")[:-1]


class UdpFlows:
    """Long-lived UDP flows. pods() returns the pod that currently serves each flow."""

    def __init__(self, client, address, count=30):
        def connect():
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            socks = [socket.socket(family, socket.SOCK_DGRAM) for _ in range(count)]
            for sock in socks:
                sock.settimeout(5)
                sock.connect((address, 80))
            return socks

        self._socks = client.ns.call(connect)

    def pods(self):
        for sock in self._socks:
            sock.send(b"x")
        return [sock.recv(100).split()[0].decode() for sock in self._socks]

    def close(self):
        for sock in self._socks:
            sock.close()


def udp_pods(udp_flows):
    """Returns udp_flows.pods(), or None if a flow gets no reply."""
    with contextlib.suppress(TimeoutError):
        return udp_flows.pods()
    return None


class Downloads(traffic.Worker):
    """Counts the bytes that parallel downloads receive in a fixed time."""

    niceness = 0

    def __init__(self, client, address, seconds, count=30):
        super().__init__(client.ns)
        self._target = address, 80
        self._seconds = seconds
        self._count = count
        self.received = 0

    def body(self):
        socks = [socket.create_connection(self._target, 5) for _ in range(self._count)]
        for sock in socks:
            sock.sendall(b"GET /fill HTTP/1.1\r\n\r\n")
            sock.setblocking(False)
        self.ready()
        time.sleep(1)  # warm-up
        begin = time.monotonic()
        while time.monotonic() < begin + self._seconds:
            for sock in select.select(socks, [], [], 0.1)[0]:
                self.received += len(sock.recv(1 << 20))
        for sock in socks:
            sock.close()
