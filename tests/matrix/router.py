# SPDX-License-Identifier: Apache-2.0
"""An FRR router with default settings, between the cluster's LAN and a client's subnet."""

import types

from tests.cluster import netns
from tests.support.bgp import routers

POOL, SUBNET = "198.51.100.0/24", "198.18.0"


class Gateway:
    """`ip4` is the router's IP on the LAN, `ns` its namespace, and `client` the machine behind it."""

    def __init__(self, cluster, node_asn):
        self._cluster = cluster
        self.ip4, _ = cluster.plan.next_client()
        self._neighbors = [{"address": node.plan.ip4, "local": self.ip4, "asn": node_asn, "families": "4", "stock": True} for node in cluster.nodes]
        self._switch, self.client = netns.Bridge("behind", "02:4d:00:00"), types.SimpleNamespace(ns=netns.Netns.create("remote"))
        self._switch.plug(self.client.ns, addresses=[f"{SUBNET}.2/24"])
        self.client.ns.ip(f"route add default via {SUBNET}.1")
        for node in cluster.nodes:
            node.ns.ip(f"route add {SUBNET}.0/24 via {self.ip4}")
        self.power_on()

    def power_on(self, is_replaced=False):
        """Boots with a new kernel state and, unless `is_replaced`, the same MAC addresses."""
        self.ns = netns.Netns.create("router")
        # Policy 1 would reuse the hash of the client's socket, which crosses a veth pair and changes with each retransmission.
        self.ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv4.fib_multipath_hash_policy": 3, "net.ipv4.fib_multipath_hash_fields": 0x37})
        self._ports = {switch: switch.plug(self.ns, name, [address], f"02:4d:ff:00:0{is_replaced:d}:0{name[-1]}")
                       for switch, name, address in ((self._cluster.lan, "eth0", f"{self.ip4}/16"), (self._switch, "eth1", f"{SUBNET}.1/24"))}
        self.daemon = routers.Frr(self.ns, self._neighbors)
        self.daemon.start()

    def power_off(self):
        for switch, port in self._ports.items():
            switch.unplug(port)
        self._ports = {}
        self.daemon.close()
        self.ns.close()

    def close(self):
        self.power_off()
        self.client.ns.close()
        self._switch.close()
