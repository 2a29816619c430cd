# SPDX-License-Identifier: Apache-2.0
"""The address and port plan of a cluster.

The LAN is a random IPv4 /16 and IPv6 /64, because the host namespace is attached to it and several clusters may run at
once. The pod and Service CIDRs are fixed; they exist only inside the cluster's namespaces.
"""

import dataclasses
import ipaddress
import json
import random
import socket
import subprocess


@dataclasses.dataclass
class NodePlan:
    """One node: its name and addresses; `index` counts from 1."""

    name: str
    index: int
    ip4: str
    ip6: str
    pod_cidr4: str
    pod_cidr6: str


class Plan:
    """The IP addresses and ports of one cluster. The LAN's prefixes derive from `tag`, a random 16-bit value."""

    api_bind_address = "::"
    api_port = 6443
    etcd_port, etcd_peer_port = 2379, 2380
    proxy_port = 6444
    kubelet_port = 10250
    pod_cidr4 = "10.244.0.0/16"
    pod_cidr6 = "fd00:244::/48"
    service_cidr4 = "10.96.0.0/16"
    service_cidr6 = "fd00:96::/112"

    def __init__(self, tag=None):
        self._claim = None
        if tag is None:
            tag, self._claim = _free_tag()
        self.tag = tag
        self.second_byte = 100 + self.tag % 100
        self.lan4 = f"10.{self.second_byte}.0.0/16"
        self.lan6 = f"fd00:{self.tag:x}::/64"
        self.nodes4, self.nodes6 = f"10.{self.second_byte}.1.0/24", f"fd00:{self.tag:x}::1:0/112"
        self.clients4, self.clients6 = self._lan(2, 0)  # start of the client range
        self.host4, self.host6 = self._lan(0, 1)
        self.control4, self.control6 = self._lan(0, 2)
        self.mac_prefix = f"02:4d:{self.tag >> 8:02x}:{self.tag & 255:02x}"
        self._clients = 0

    def _lan(self, third, fourth):
        return f"10.{self.second_byte}.{third}.{fourth}", f"fd00:{self.tag:x}::{third:x}:{fourth:x}"

    def node(self, index):
        ip4, ip6 = self._lan(1, index)
        return NodePlan(f"node{index}", index, ip4, ip6, f"10.244.{index}.0/24", f"fd00:244:0:{index:x}::/64")

    def next_client(self):
        """Allocates the addresses of a client or router."""
        self._clients += 1
        return self._lan(2 + self._clients // 250, 1 + self._clients % 250)

    def pool4(self, first=0, count=64):
        """Returns a range of `count` addresses at offset `first` in the LAN's VIP block."""
        start = ipaddress.ip_address(f"10.{self.second_byte}.64.0") + first
        return f"{start}-{start + count - 1}"

    def pool6(self, first=0, count=64):
        start = ipaddress.ip_address(f"fd00:{self.tag:x}::4d:0") + first
        return f"{start}-{start + count - 1}"

    def control_addresses(self):
        return [self.control4, self.control6]

    def api_service_addresses(self):
        """The ClusterIP of Service kubernetes, in both families."""
        return [str(ipaddress.ip_network(cidr)[1]) for cidr in (self.service_cidr4, self.service_cidr6)]

    def api_url(self):
        return f"https://{self.control4}:{self.api_port}"


def _claim(second_byte):
    """Reserves the network 10.<second_byte>.0.0/16 by binding an abstract Unix socket. Returns the socket, or None if
    another cluster has reserved that network.
    """
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind(f"\0metallb-c test cluster 10.{second_byte}")
    except OSError:
        claim.close()
        return None
    return claim


def _free_tag():
    """Picks a random Plan.tag whose IPv4 network overlaps no route on the host. Returns (tag, lock socket).

    The lock prevents collisions with clusters that start concurrently and have no routes yet.
    """
    routes = subprocess.run(["ip", "-json", "-4", "route"], capture_output=True, text=True, check=True).stdout
    taken = []
    for route in json.loads(routes or "[]"):
        if route["dst"] != "default":
            taken.append(ipaddress.ip_network(route["dst"], strict=False))
    rng = random.SystemRandom()
    for _ in range(1000):
        tag = rng.randrange(1, 0x10000)
        second_byte = 100 + tag % 100
        lan = ipaddress.ip_network(f"10.{second_byte}.0.0/16")
        if any(lan.overlaps(net) for net in taken):
            continue
        claim = _claim(second_byte)
        if claim:
            return tag, claim
    raise RuntimeError("no free 10.100-199.0.0/16 network is left on this machine")
