# SPDX-License-Identifier: Apache-2.0
"""Flow forwarding is never worse than off: the real rules in plain namespaces, under conditions that a seed draws.

METALLB_FLOWS_SEEDS=FIRST-LAST selects other seeds.
"""

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import random
import re
import select
import socket
import struct
import time

from tests.cluster.netns import Bridge, Netns
from tests.e2e.data_plane.raw_frames import checksum
from tests.support.bgp.probe import Probe

FIRST, LAST = map(int, os.environ.get("METALLB_FLOWS_SEEDS", "0-55").split("-"))
EVENTS = "move", "lost entry", "lost entry and move", "owner dies", "owner pauses", "owner's link fails", "owner's filter drops"
NODES, FRONT, PODS = 0, 1, 10  # numbers of subnets
CLIENT, VIP = 99, 100  # numbers of hosts
HANG_S = 15


@dataclasses.dataclass
class Conditions:
    event: str
    nodes: int
    ipv6: bool
    second_interface: bool  # The client and the VIP are on eth1.
    strict: bool  # reverse path check
    host_network: bool  # The pods listen on the node IPs.
    down_peer: bool  # A further node has just gone Down.
    unpublished: list  # the nodes that send copies from another MAC address
    on_demand: bool = False  # the default: only node 1 asks, and only node 0 has rules for its copies
    cleared_mark: bool = False  # The switch clears the urgent pointer.
    over_limit: bool = False  # Other segments have used up the rate limit.

    @classmethod
    def draw(cls, seed):
        rng = random.Random(seed)
        event, nodes = EVENTS[seed % len(EVENTS)], rng.randint(2, 4)
        ipv6, second, strict, host_network, down_peer, bonds = (rng.random() < 0.5 for _ in range(6))
        unpublished = rng.sample(range(nodes), rng.randint(1, nodes)) if bonds else []
        extra = seed // len(EVENTS) % 8  # Each event meets each combination.
        return cls(event, nodes, ipv6, second or event == "owner's link fails", strict, host_network, down_peer, unpublished,
                   bool(extra & 1), extra >> 1 == 2, extra >> 1 == 3)

    def must_survive(self):
        """Returns whether the feature promises that the connection survives its move from node 0 to node 1."""
        blocked = (self.strict and self.second_interface) or {0, 1} & set(self.unpublished) or self.cleared_mark or self.over_limit
        return self.event in ("move", "owner pauses") and not blocked


class FlowsProbe(Probe):
    program = "flows/flows_probe"


class Site:
    """Nodes that each translate the VIP to their own pod, as kube-proxy does under policy Local, and one client."""

    def __init__(self, stack, conditions, feature):
        self.stack, self.c = stack, conditions
        self.family, self.af = ("ip6", socket.AF_INET6) if conditions.ipv6 else ("ip", socket.AF_INET)
        self.front = FRONT if conditions.second_interface else NODES
        self.vip = self.address(self.front, VIP)
        self.switches = [self.keep(Bridge("switch", f"02:00:00:0{net}")) for net in range(self.front + 1)]
        self.nodes = [self.keep(Netns.create(f"node{i}")) for i in range(conditions.nodes)]
        self.listeners = [self.add_node(i) for i in range(conditions.nodes)]
        self.client = self.keep(Netns.create("client"))
        self.switches[self.front].plug(self.client, addresses=[self.prefix(self.front, CLIENT)])
        self.watch_copies()
        self.probes = [FlowsProbe(node) for node in self.nodes] if feature else []
        for probe in self.probes:
            stack.callback(probe.process.wait)
            stack.callback(probe.process.stdin.close)
        self.update()
        self.announce(0)

    def keep(self, thing):
        return self.stack.enter_context(contextlib.closing(thing))

    def address(self, net, host):
        return f"fd00:{net}::{host}" if self.c.ipv6 else f"10.9.{net}.{host}"

    def prefix(self, net, host):
        return f"{self.address(net, host)}/{64 if self.c.ipv6 else 24}"

    @staticmethod
    def mac(net, node):
        return f"02:00:00:0{net}:00:{node + 1:02x}"

    def add_node(self, i):
        """Returns the listening socket of the node's pod."""
        node, pod, pod_ip = self.nodes[i], self.nodes[i], self.address(NODES, i + 1)
        node.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1, "net.ipv6.conf.default.accept_dad": 0,
                      "net.ipv4.conf.all.rp_filter": int(self.c.strict), "net.ipv4.conf.default.rp_filter": 0})
        for net, switch in enumerate(self.switches):
            switch.plug(node, f"eth{net}", [self.prefix(net, i + 1)])
        if not self.c.host_network:
            pod, pod_ip, nodad = self.keep(Netns.create("pod")), self.address(PODS + i, 2), " nodad" * self.c.ipv6
            node.ip(f"link add pod up type veth peer name eth0 netns {pod.path}", f"address add {self.prefix(PODS + i, 1)} dev pod{nodad}")
            pod.ip("link set eth0 up", f"address add {self.prefix(PODS + i, 2)} dev eth0{nodad}",
                   f"route add default via {self.address(PODS + i, 1)}")
        # IPv6 has no rp_filter, so firewalld adds such a rule.
        check = "meta l4proto tcp fib saddr . iif oif missing drop" if self.c.strict and self.c.ipv6 else ""
        node.run(["nft", "-f", "-"], input=f"""table {self.family} host {{
            chain proxy {{ type nat hook prerouting priority -100
                {self.family} daddr {self.vip} tcp dport 80 dnat to {f"[{pod_ip}]" if self.c.ipv6 else pod_ip}:8080; }}
            chain check {{ type filter hook prerouting priority 10; {check}
            }}
            chain forward {{ type filter hook forward priority 0; ct state invalid drop; }}
            chain input {{ type filter hook input priority 0; }}
        }}""")
        return self.keep(pod.call(lambda: socket.create_server(("", 8080), family=self.af)))

    def watch_copies(self):
        """Makes the switch count the segments that the nodes send to the VIP, and imitate balance-alb bonds and firewalls."""
        chains = (f"""chain port{i + 1} {{ type filter hook ingress device port{i + 1} priority 0
            {self.family} daddr {self.vip} counter name copies {f"ether saddr set 02:aa:00:00:00:0{i}" if i in self.c.unpublished else ""}
            {f"{self.family} daddr {self.vip} tcp urgptr != 0 tcp urgptr set 0" if self.c.cleared_mark else ""}
            }}\n""" for i in range(self.c.nodes))
        self.switches[NODES].ns.run(["nft", "-f", "-"], input=f"table netdev switch {{ counter copies {{}}\n{''.join(chains)}}}")

    def copies(self):
        listed = json.loads(self.switches[NODES].ns.run(["nft", "-j", "list", "counters"]).stdout)["nftables"]
        return next(item["counter"]["packets"] for item in listed if "counter" in item)

    def update(self, dead=(), paused=False, down_link=""):
        """Gives the nodes the view that their speakers would have. `down_link` is an interface of node 0."""
        for i, probe in enumerate(self.probes):
            peers = [{"ip": self.address(NODES, k + 1), "mac": self.mac(NODES, k)} for k in self.peers_of(i) if k not in dead]
            if i not in dead:
                probe.request("view", vip=self.vip, peers=peers, paused=paused and (i == 1 or not self.c.on_demand),
                              down=down_link if i == 0 else "", onDemand=self.c.on_demand, moved=i == 1)
                if self.c.over_limit:
                    self.use_up_limit(self.nodes[i])

    def peers_of(self, i):
        return [k for k in range(self.c.nodes) if k != i and (not self.c.on_demand or {i, k} == {0, 1})]

    def use_up_limit(self, node):
        """Makes the rule with the limit for all VIPs match every segment, as a flood would, but without its CPU time."""
        listed = node.run(["nft", "-a", "list", "chain", self.family, "metallb-flows", "flood"], check=False).stdout
        if found := re.search(r"^\s*limit rate over \S+ burst \d+ packets (.*) # handle (\d+)$", listed, re.MULTILINE):
            node.run(["nft", f"replace rule {self.family} metallb-flows flood handle {found[2]} {found[1]}"])

    def announce(self, node):
        self.client.ip(f"neighbor replace {self.vip} lladdr {self.mac(self.front, node)} dev eth0")

    def block_owner(self, blocked):
        for switch in self.switches:
            switch.port_block("port1", blocked)

    def send_stray(self, flags, port):
        tcp = struct.pack(">HHIIBBHHH", port, 80, 1, 1, 5 << 4, flags, 1000, 0, 0)
        ends = b"".join(socket.inet_pton(self.af, self.address(self.front, host)) for host in (CLIENT, VIP))
        total = checksum(ends + struct.pack(">HH", socket.IPPROTO_TCP, len(tcp)) + tcp)
        with self.client.call(lambda: socket.socket(self.af, socket.SOCK_RAW, socket.IPPROTO_TCP)) as sock:
            sock.sendto(tcp[:16] + struct.pack(">H", total) + tcp[18:], (self.vip, 0))


def cause_event(site):
    """Returns the arguments of Site.update() for the time after the pause grace."""
    event, view = site.c.event, {}
    if event.startswith("lost entry"):
        site.nodes[0].run(["conntrack", "-F"])
    elif event in ("owner dies", "owner pauses"):
        site.block_owner(True)
        view = {"dead": [0]}
    elif event == "owner's link fails":
        site.switches[FRONT].port_set("port1", False)
        view = {"down_link": "eth1"}
    elif event == "owner's filter drops":
        site.nodes[0].run(["nft", "; ".join(f"add rule {site.family} host {chain} tcp dport 8080 drop" for chain in ("forward", "input"))])
    site.update(**view, paused=site.c.down_peer or "dead" in view)
    if event != "lost entry":
        site.announce(1)
    return {} if event == "owner pauses" else view


def finish_exchange(client, server):
    """Echoes the byte that the client has sent. Returns "survives", "is reset" or "hangs"."""
    watched, deadline = [client, server], time.monotonic() + HANG_S
    while ready := select.select(watched, [], [], max(0, deadline - time.monotonic()))[0]:
        if client in ready:
            with contextlib.suppress(ConnectionError):
                if client.recv(1):
                    return "survives"
            return "is reset"
        watched.remove(server)
        with contextlib.suppress(ConnectionError):
            server.sendall(server.recv(1))
    return "hangs"


def fate_of_connection(site):
    client = site.keep(site.client.call(lambda: socket.create_connection((site.vip, 80), HANG_S)))
    server = site.keep(site.listeners[0].accept()[0])
    later = cause_event(site)
    client.sendall(b"x")
    time.sleep(1)
    if site.c.event == "owner pauses":
        site.block_owner(False)
    site.update(**later)
    # The later exchanges come after the time that the peers have for a claim.
    for _ in range(2):
        if (fate := finish_exchange(client, server)) != "survives":
            return fate
        time.sleep(0.9)
        try:
            client.sendall(b"x")
        except ConnectionError:
            return "is reset"
    return finish_exchange(client, server)


def copies_of_strays(site, least):
    """Sends node 1 a late RST and an ACK that belong to no connection. Returns how many segments the nodes then send."""
    site.announce(1)
    site.send_stray(0x04, 1001)
    site.send_stray(0x10, 1002)
    deadline = time.monotonic() + HANG_S
    while site.copies() < least and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(0.3)
    site.announce(0)
    return site.copies()


def check(seed):
    """Returns what went wrong, or None."""
    conditions = Conditions.draw(seed)
    with contextlib.ExitStack() as stack:
        site = Site(stack, conditions, feature=True)
        stack.callback(site.switches[NODES].ns.ip, "link set br0 down")  # ends a storm
        # Each stray causes one query for each peer, and the ACK also one reply from each peer.
        peers = 0 if conditions.over_limit else len(site.peers_of(1))
        copies = copies_of_strays(site, 2 * peers)
        if not 2 * peers <= copies <= 3 * peers:
            return f"seed {seed}: two stray segments caused {copies} frames under {conditions}"
        fate = fate_of_connection(site)
    if fate == "is reset" and not conditions.must_survive():
        with contextlib.ExitStack() as stack:
            if fate_of_connection(Site(stack, conditions, feature=False)) != "survives":
                return None
    return None if fate == "survives" else f"seed {seed}: the connection {fate} under {conditions}"


def test_never_worse_than_off():
    """After any event, a connection survives or is reset, and it survives wherever it would without the feature."""
    seeds = range(FIRST, LAST + 1)
    assert seeds
    with concurrent.futures.ThreadPoolExecutor(7) as pool:
        failures = [failure for failure in pool.map(check, seeds) if failure]
    assert not failures, "\n".join(failures)
