# SPDX-License-Identifier: Apache-2.0
"""spec.dataPlane.keepConnections: open connections survive when their VIP moves to another node.

Also covers spreadConnections of the L2Advertisement, which requires keepConnections.
"""

import collections
import contextlib
import errno
import json
import os
import re
import socket
import struct
import subprocess
import time

import pytest

from tests.cluster import traffic
from tests.e2e.bgp.bgp_lab import replace_speaker, router_fixture  # noqa: F401
from tests.e2e.bgp.bgp_traffic import advertise_service, client_behind, hops, set_label
from tests.e2e.data_plane.dataplane import (
    CONNECTIONS, counters, move, peers, streams, tables, wait_owner, wait_rules, wait_vip_in_rules,
)
from tests.e2e.data_plane.raw_frames import SEND_IP, checksum, frame, keep_connections_fixture  # noqa: F401
from tests.e2e.data_plane.spread import Downloads, UdpFlows, pod_nodes, serve_spread, udp_backends, wait_spread
from tests.e2e.install.metallb_resource import conditions
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.layer2.flood import FLOOD, mac_bytes

MOVES = 20 if os.environ.get("METALLB_SOAK") else 4
CONDITIONS = {"DataPlaneUnavailable", "KeepConnectionsUnavailable", "SpreadConnectionsUnavailable"}
RESET_TIMEOUT_S = 6
RESETS = "ConnectionResetError", "BrokenPipeError"


def serve_layer2(lab):
    """Creates a dual-stack Service with a pod on each node. Returns its VIPs."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web", selector={"app": "web"}, ipFamilyPolicy="RequireDualStack")
    found = lab.wait_addresses("web", 2)
    for address in found:
        wait_owner(lab, address)
        lab.wait_served(address)
    return found


@pytest.fixture(name="addresses")
def _addresses(lab, keep_connections):
    found = serve_layer2(lab)
    wait_vip_in_rules(lab, found[0])
    return found


def assert_survived(what, connections):
    print(f"{what}: {len(connections.broken)} of {CONNECTIONS} connections broken")
    assert not connections.broken, connections.broken


def withdraw_route(lab, router):
    """Holds connections open through a three-way ECMP route while one node withdraws and readvertises its path."""
    frr, address, prefix = advertise_service(lab, router)
    leaving = lab.cluster.nodes[0]
    remote = client_behind(lab, frr)
    wait_vip_in_rules(lab, address)
    try:
        with streams(remote, [address]) as connections:
            set_label(lab, leaving, "")
            lab.wait(lambda: leaving.plan.ip4 not in hops(frr, prefix), 15, "withdrawn")
            connections.verify()
            set_label(lab, leaving, None)
            lab.wait(lambda: leaving.plan.ip4 in hops(frr, prefix), 15, "announced again")
    finally:
        set_label(lab, leaving, None)
    return connections


def bulk_streams(client, addresses):
    """Returns connections that carry full-size packets in both directions."""
    return traffic.Streams(client, [(address, 80) for address in addresses], 12, interval=0.5, size=40000)


def test_connections_survive_moves(lab, addresses):
    """Open connections survive when their VIP is moved repeatedly by excluding its owner from load balancing."""
    before = sum(counters(node)["forwarded"] for node in lab.cluster.nodes)
    client = lab.cluster.client()
    with bulk_streams(client, addresses) as bulk, streams(client, addresses) as connections:
        for _ in range(MOVES):
            node = move(lab, addresses[0])
            time.sleep(0.3)
            set_label(lab, node, None)  # may cause an additional move
            time.sleep(0.3)
    assert sum(counters(node)["forwarded"] for node in lab.cluster.nodes) > before
    assert_survived(f"{MOVES} moves", connections)
    assert not bulk.broken


@pytest.mark.parametrize("spread", (False, True), ids=("moved", "spread"))
@pytest.mark.full
def test_urgent_data(lab, keep_connections, spread):
    """TCP urgent data still works, although flow forwarding marks packets in the urgent pointer field. The pod must
    echo everything except the out-of-band byte.
    """
    address = next(found for found in serve_spread(lab, spread) if ":" not in found)
    wait_vip_in_rules(lab, address)
    if spread:
        wait_spread(lab)
    with contextlib.ExitStack() as stack:
        connections = []
        for _ in range(12):
            sock = stack.enter_context(lab.cluster.client().ns.call(lambda: socket.create_connection((address, 80), 30)))
            sock.sendall(b"GET /echo HTTP/1.1\r\n\r\n")
            reader = stack.enter_context(sock.makefile("rb"))
            reader.readline()
            connections.append((sock, reader))
        if not spread:
            stack.callback(set_label, lab, move(lab, address), None)
        # After a move, an urgent pointer of over 16 KiB looks like a mark, and its segment is dropped.
        for size in (10, 20000, 40000) if spread else (10, 16000):
            for sock, reader in connections:
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 17)  # each partial send would add an urgent byte
                sock.sendall(bytes(size) + b"!", socket.MSG_OOB)
                sock.sendall(b"\n")
                assert reader.readline() == bytes(size) + b"\n"


@pytest.mark.full
def test_connections_survive_speaker_restarts_after_a_move(lab, addresses):
    """The flow forwarding rules keep working without a speaker, and the next speaker adopts them."""
    with streams(lab.cluster.client(), addresses) as connections:
        node = move(lab, addresses[0])
        for other in lab.cluster.nodes:
            replace_speaker(lab.cluster, other)
            wait_installed(lab.cluster)
            lab.cluster.signal_container(lab.speaker(other.name))
            time.sleep(1)
            wait_installed(lab.cluster)
        wait_rules(lab.cluster)
        connections.verify()
        set_label(lab, node, None)
    assert_survived("moved, then all speakers replaced and killed", connections)


class Senders(traffic.Worker):
    """Opens connections and sends on each once `start_time` is set. Records when and how each one fails."""

    def __init__(self, client, address, count=20):
        super().__init__(client.ns)
        self._target = address, 80
        self._count = count
        self.start_time = None
        self.outcomes = []

    def body(self):
        connections = [socket.create_connection(self._target, 5) for _ in range(self._count)]
        self.ready()
        while self.start_time is None:
            time.sleep(0.01)
        for sock in connections:
            sock.sendall(b"GET /")
        for sock in connections:
            sock.settimeout(RESET_TIMEOUT_S)
            try:
                sock.recv(1)
                outcome = "closed"
            except OSError as error:
                outcome = type(error).__name__
            self.outcomes.append((time.monotonic() - self.start_time, outcome))


@pytest.mark.full
def test_lost_conntrack_entries_are_picked_up(lab, keep_connections):
    """Under policy Local with one pod, kube-proxy recreates the same translation, as it does without the feature."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web", externalTrafficPolicy="Local")
    (address,) = lab.wait_addresses("web")
    wait_vip_in_rules(lab, address)
    lab.wait_served(address)
    with contextlib.ExitStack() as stack:
        sock = stack.enter_context(lab.cluster.client().ns.call(lambda: socket.create_connection((address, 80), 30)))
        reader = stack.enter_context(sock.makefile("rb"))
        sock.sendall(b"GET /echo HTTP/1.1\r\n\r\n")
        reader.readline()
        wait_owner(lab, address).ns.run(["conntrack", "-D", "-d", address])
        sock.sendall(b"again\n")
        assert reader.readline() == b"again\n"


@pytest.mark.full
def test_nodes_are_watched_in_table_format(lab, keep_connections):
    """A speaker does not receive the large parts of a Node's status."""
    node, other, _ = lab.cluster.nodes

    def received():
        sockets = node.ns.run(["ss", "-HtinpO"]).stdout.splitlines()
        return sum(int(size) for line in sockets if '"speaker"' in line for size in re.findall(r"bytes_received:(\d+)", line))

    path, before = f"/api/v1/nodes/{other.name}/status", received()
    for images in [{"names": [os.urandom(200).hex()]} for _ in range(500)], None:
        lab.api.request("PATCH", path, {"status": {"images": images}}, content_type="application/merge-patch+json")
    lab.wait(lambda: received() > before, 10, "the Node updates")
    time.sleep(1)
    assert received() - before < 50000


def test_unknown_flows_are_reset(lab, addresses):
    """After conntrack is flushed on all nodes, clients get a reset instead of hanging."""
    for address in addresses:
        with Senders(lab.cluster.client(), address) as senders:
            for node in lab.cluster.nodes:
                node.flush_conntrack()
            senders.start_time = time.monotonic()
        print(f"{address}, unknown flow: reset after {max(after for after, _ in senders.outcomes):.2f} s at most")
        assert {outcome for _, outcome in senders.outcomes} <= set(RESETS), senders.outcomes


@pytest.mark.full
def test_route_withdrawn(lab, router, keep_connections):
    """The router rehashes the flows from three next hops to the remaining two."""
    connections = withdraw_route(lab, router)
    assert_survived("one of three BGP routes withdrawn and back", connections)


TUNNEL = "metallb-vxlan"


def tunnels(cluster):
    """Returns the nodes that have the VXLAN interface for forwarding flows across subnets."""
    return [node for node in cluster.nodes if node.ns.run(["ip", "link", "show", TUNNEL], check=False).returncode == 0]


@pytest.fixture(name="racks")
def _racks(cluster, keep_connections):
    """Puts each node in its own subnet behind a router, with strict reverse path filtering."""
    gateway = cluster.client("gateway")
    gateway.ns.sysctls({f"net.ipv{key}": 1 for key in ("4.ip_forward", "6.conf.all.forwarding")})
    gateway.ns.sysctls({f"net.ipv4.conf.{key}.send_redirects": 0 for key in ("all", "eth0")})
    cluster.route_pods(gateway.ns, None)
    assert tunnels(cluster) == []
    for node in cluster.nodes:
        node.leave_subnet(gateway)
        node.ns.sysctls({"net.ipv4.conf.all.rp_filter": 1})
    cluster.wait_for(lambda: len(tunnels(cluster)) == len(cluster.nodes), 20, "tunnels on all nodes")
    wait_rules(cluster)
    yield gateway
    for node in cluster.nodes:
        node.return_to_subnet()
        node.ns.sysctls({"net.ipv4.conf.all.rp_filter": 0})
    cluster.wait_for(lambda: tunnels(cluster) == [], 20, "no tunnel left")
    wait_installed(cluster)
    wait_rules(cluster)


@pytest.mark.full
def test_nodes_behind_a_router(lab, racks):
    """Connections survive a layer 2 move between nodes in different subnets, also with full-size packets."""
    addresses = serve_layer2(lab)
    wait_vip_in_rules(lab, addresses[0])
    client = lab.cluster.client()
    with bulk_streams(client, addresses) as bulk, streams(client, addresses) as connections:
        node = move(lab, addresses[0])
        bulk.verify()
        set_label(lab, node, None)
    assert_survived("nodes behind a router, 1 move", connections)
    assert not bulk.broken


@pytest.mark.full
def test_route_withdrawn_behind_a_router(lab, racks, router):
    connections = withdraw_route(lab, router)
    assert_survived("nodes behind a router, one of three BGP routes withdrawn and back", connections)


QUERY, FORWARD, REPLY = 0xC000, 0x8000, 0x4000  # marks in the TCP urgent pointer; see speaker/dataplane/rules/mark.h


def ip_packet(source, target, protocol, data):
    endpoints = socket.inet_aton(source) + socket.inet_aton(target)
    head = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(data), 0, 0, 64, protocol, 0) + endpoints
    return head[:10] + struct.pack(">H", checksum(head)) + head[12:] + data


def packet(address, port, mark=0):
    """Returns a TCP ACK that belongs to no connection."""
    source = f"10.99.{port >> 8}.{port & 255}"
    tcp = struct.pack(">HHIIBBHHH", 1024 + port, 80, 1, 1, 5 << 4, 0x10, 1000, 0, mark)
    endpoints = socket.inet_aton(source) + socket.inet_aton(address)
    total = checksum(endpoints + struct.pack(">BBH", 0, 6, len(tcp)) + tcp)
    return ip_packet(source, address, 6, tcp[:16] + struct.pack(">H", total) + tcp[18:])


@pytest.mark.full
def test_flood(lab, addresses):
    """Forged mid-stream packets are duplicated at a limited rate and do not affect other traffic."""
    address = next(found for found in addresses if ":" not in found)
    previous = move(lab, address)
    node, client = wait_owner(lab, address), lab.cluster.client("attacker")
    frames = "\n".join(frame(node, mac_bytes(client), packet(address, port)).hex() for port in range(256))
    before = {name: counters(node)[name] for name in ("flooded", "forwarded", "ratelimited", "reset")}
    try:
        with streams(lab.cluster.client(), addresses) as connections:
            with traffic.Load(lab.cluster.client(), [(address, 80)], rate=50) as load:
                result = client.ns.run(["/usr/bin/python3", "-c", FLOOD, "3"], input=frames)
                sent = sum(map(int, result.stdout.split()))
    finally:
        set_label(lab, previous, None)
    counted = {name: counters(node)[name] - old for name, old in before.items()}
    print(f"{sent} forged packets: {counted}; {len(load.failed())} of {len(load.requests)} requests failed")
    # Packets of unknown flows are copied to peers for 0.7 s, at 10,000 packets/s after a burst of 10,000.
    # A packet that arrives just as its flow's timer expires can restart it, which adds that flow's share of another 0.7 s.
    assert 0 < counted["flooded"] < 20000
    assert load.failed() == []
    assert_survived("flood", connections)


def totals(lab):
    names = "flooded", "forwarded", "accepted", "unknown", "reset", "ratelimited"
    total = sum(map(counters, lab.cluster.nodes), collections.Counter())
    return {name: total[name] for name in names}


def queried_clients(lab):
    """Returns the client IPs of the flows that nodes have recently queried their peers about."""
    found = set()
    for node in lab.cluster.nodes:
        listed = json.loads(node.ns.run(["nft", "-j", "list", "set", "ip", "metallb-flows", "flooded"]).stdout)["nftables"]
        for item in next(entry["set"] for entry in listed if "set" in entry).get("elem", []):
            found.add(item["elem"]["val"]["concat"][0])
    return found


def test_forged_marks_cause_no_loops(lab, addresses):
    """Flow forwarding marks packets in the TCP urgent pointer. Packets with a forged mark, sent from a pod, a client or
    a spoofed node MAC address, are never flooded.
    """
    address = next(found for found in addresses if ":" not in found)
    client, node = lab.cluster.client(), wait_owner(lab, address)
    others = [other for other in lab.cluster.nodes if other is not node]
    pod = next(item for item in lab.cluster.containers(lab.namespace, "web-") if item["node"] == others[0].name)
    marks = QUERY, FORWARD, REPLY
    before = totals(lab)

    data = [packet(address, port, marks[port % 3]) for port in range(60)]
    lines = "\n".join(item.hex() for item in data)
    client.ns.run(["/usr/bin/python3", "-c", SEND_IP], input=lines)
    command = ["nsenter", f"--net=/proc/{pod['pid']}/ns/net", "/usr/bin/python3", "-c", SEND_IP]
    subprocess.run(command, input="\n".join(item.hex() for item in data), text=True, check=True)
    time.sleep(1)
    seen = {name: total - before[name] for name, total in totals(lab).items()}
    print(f"60 marked packets from a client and 60 from a pod: {seen}")
    assert seen.pop("unknown") >= 60 and seen["accepted"] == seen["forwarded"] == 0
    assert not queried_clients(lab) & {f"10.99.0.{port}" for port in range(60)}, "marked packets caused queries"

    before = totals(lab)
    mac = bytes.fromhex(others[0].mac.replace(":", ""))
    frames = "\n".join(frame(node, mac, packet(address, port, marks[port % 3])).hex() for port in range(60, 120))
    sent = int(client.ns.run(["/usr/bin/python3", "-c", FLOOD, "0.01"], input=frames).stdout.split()[0])
    time.sleep(1)
    seen = {name: total - before[name] for name, total in totals(lab).items()}
    queried = queried_clients(lab)
    print(f"{sent} or more marked packets from a spoofed node MAC: {seen}, nodes asked about {queried}")
    # `queried` may also contain flows of an earlier test whose clients are still sending.
    assert not queried & {f"10.99.0.{port}" for port in range(60, 120)}, "spoofed packets caused queries"
    del seen["flooded"]
    assert seen.pop("unknown") > 0 and not any(seen.values()), "spoofed packets must only be dropped"


@pytest.mark.full
def test_excluded_clients_cause_no_copies(lab, addresses):
    """Of 60 segments from different clients, only the 16 from within loadBalancerSourceRanges are flooded."""
    address = next(found for found in addresses if ":" not in found)
    node = wait_owner(lab, address)
    lab.api.patch("Service", "web", {"spec": {"loadBalancerSourceRanges": ["10.99.1.16/28"]}}, lab.namespace)
    lab.wait(lambda: "10.99.1.31" in node.ns.run(["nft", "list", "table", "ip", "metallb-flows"]).stdout, 10, "the range")
    lab.cluster.client().ns.run(["/usr/bin/python3", "-c", SEND_IP],
                                input="\n".join(packet(address, 256 + host).hex() for host in reversed(range(16, 76))))
    admitted = {f"10.99.1.{host}" for host in range(16, 32)}
    lab.wait(lambda: admitted <= queried_clients(lab), 3, "queries for the admitted clients")
    assert {client for client in queried_clients(lab) if client.startswith("10.99.1.")} == admitted


@pytest.mark.full
def test_masqueraded_pods_cannot_reach_the_tunnel(lab, addresses, racks):
    """Flannel and Calico give a pod's packets to other nodes the source IP of the pod's node."""
    target, home, _ = lab.cluster.nodes
    address = next(found for found in addresses if ":" not in found)
    pid = next(item["pid"] for item in lab.cluster.containers(lab.namespace, "web-") if item["node"] == home.name)
    inner = mac_bytes(target, TUNNEL) + mac_bytes(home, TUNNEL) + b"\x08\x00" + packet(address, 7, FORWARD)
    send = "import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(bytes.fromhex(sys.argv[1]), (sys.argv[2], 7948))"
    rule = ["POSTROUTING", "-s", str(home.plan.pod_cidr4), "-d", target.plan.ip4, "-j", "MASQUERADE"]

    def arrives():
        before = counters(target)["unknown"]
        subprocess.run(["nsenter", f"--net=/proc/{pid}/ns/net", "/usr/bin/python3", "-c", send,
                        (struct.pack(">II", 8 << 24, 7948 << 8) + inner).hex(), target.plan.ip4], check=True)
        time.sleep(0.3)
        return counters(target)["unknown"] > before

    home.ns.run(["iptables", "-t", "nat", "-A", *rule])
    try:
        assert not arrives()
        home.ns.run(["nft", "insert", "rule", "ip", "metallb-flows", "forward", "accept"])
        assert arrives(), "expected the packet with the rule bypassed"
    finally:
        home.ns.run(["iptables", "-t", "nat", "-D", *rule])
        home.ns.run(["nft", "delete", "table", "ip", "metallb-flows"])


def echo_replies(client):
    """Returns the number of ICMP echo replies that the client has received."""
    names, values = (line.split() for line in client.run(["cat", "/proc/net/snmp"]).stdout.splitlines() if line.startswith("Icmp:"))
    return int(values[names.index("InEchoReps")])


@pytest.mark.full
def test_forged_vxlan_packets_are_dropped(lab, racks):
    """VXLAN packets from a client are dropped, whether they have its own source IP or a spoofed node IP."""
    client, (node, other, _) = lab.cluster.client(), lab.cluster.nodes
    echo = struct.pack(">BBHHH", 8, 0, checksum(struct.pack(">BBHHH", 8, 0, 0, 7, 7)), 7, 7)
    inner = mac_bytes(node, TUNNEL) + mac_bytes(other, TUNNEL) + b"\x08\x00" + ip_packet(client.ip4, node.plan.ip4, 1, echo)
    vxlan = struct.pack(">II", 8 << 24, 7948 << 8) + inner
    datagram = struct.pack(">HHHH", 7948, 7948, 8 + len(vxlan), 0) + vxlan

    def replies(source):
        before = echo_replies(client)
        client.run(["/usr/bin/python3", "-c", SEND_IP], input=ip_packet(source, node.plan.ip4, 17, datagram).hex())
        time.sleep(0.3)
        return echo_replies(client) - before

    assert replies(client.ip4) == 0
    assert replies(other.plan.ip4) == 0
    node.ns.run(["nft", "insert", "rule", "ip", "metallb-flows", "prerouting", "accept"])
    assert replies(client.ip4) == 0, "only nodes reach the tunnel's socket"
    node.ns.run(["nft", "insert", "rule", "ip", "metallb-flows", "input", "accept"])
    assert replies(client.ip4) == 1, "expected a reply with the rules bypassed"
    node.ns.run(["nft", "delete", "table", "ip", "metallb-flows"])
    wait_rules(lab.cluster)


@pytest.mark.full
def test_service_on_the_tunnel_port(lab, racks):
    """The rule that protects the tunnel's socket does not drop the traffic of a UDP Service."""
    lab.pool()
    lab.l2()
    lab.backend("echo", replicas=3, anti_affinity=True)
    lab.service("echo", ports=[{"port": 7948, "targetPort": 8080, "protocol": "UDP"}], externalTrafficPolicy="Local")
    (address,) = lab.wait_addresses("echo")

    def echoed():
        with lab.cluster.client().ns.call(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as udp:
            udp.settimeout(1)
            udp.sendto(b"ping", (address, 7948))
            try:
                return udp.recv(100)
            except TimeoutError:
                return None

    lab.wait(echoed, 60, "a reply")


@pytest.mark.full
def test_tunnel_port_in_use(lab, racks):
    """If the VXLAN port is in use, the node disables flow forwarding, reports the cause, and recovers when the port is
    free.
    """
    node = lab.cluster.nodes[0]
    with node.ns.call(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as blocker:
        def take_port():
            """Returns False if the speaker has recreated the interface first."""
            node.ns.run(["ip", "link", "delete", TUNNEL], check=False)
            try:
                blocker.bind(("", 7948))
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                return False
            return True

        lab.wait(take_port, 15, "the VXLAN port")
        for family in ("ip", "ip6"):
            # "add" makes the deletion succeed if the speaker has removed the table already.
            node.ns.run(["nft", f"add table {family} metallb-flows; delete table {family} metallb-flows"])
        condition = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 15, "the condition")
        print(condition["message"])
        assert f"{node.name}: failed to create the VXLAN interface {TUNNEL}" in condition["message"]
        assert tables(node) == [] and node not in tunnels(lab.cluster)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 20, "the condition to clear")
    wait_rules(lab.cluster)


@pytest.mark.full
def test_deleted_tunnel_is_recreated(lab, racks):
    """The speaker recreates a deleted VXLAN interface, even if its nftables rules are intact."""
    node = lab.cluster.nodes[0]
    node.ns.run(["ip", "link", "delete", TUNNEL])
    lab.wait(lambda: node in tunnels(lab.cluster), 5, "the interface to be recreated")


def test_spread(lab, keep_connections):
    """Pods on all nodes serve one VIP. When the owner fails, only the connections to its own pod are lost."""
    addresses = serve_spread(lab)
    wait_spread(lab)
    wait_vip_in_rules(lab, next(address for address in addresses if ":" not in address))
    client, nodes = lab.cluster.client(), pod_nodes(lab)
    for address in addresses:
        responses = [client.curl(address).split() for _ in range(30)]
        assert {response[1].removeprefix("::ffff:") for response in responses} == {client.ip6 if ":" in address else client.ip4}
        assert {nodes[response[0]] for response in responses} == {node.name for node in lab.cluster.nodes}
        datagrams = udp_backends(client, address)
        assert set(datagrams) == set(nodes), "expected all pods in use, and one pod per flow"

    with streams(client, addresses) as connections:
        previous = move(lab, addresses[0])
        connections.verify()
        set_label(lab, previous, None)
        connections.verify()
        assert_survived("exclude label set and removed while connections are spread", connections)
        shares = collections.Counter(nodes[pod] for pod in connections.backends.values())
        udp_flows = UdpFlows(client, addresses[0])
        before = udp_flows.pods()
        owner = lab.owner(addresses[0])
        owner.kill()
        try:
            lab.wait(lambda: lab.owner(addresses[0]) not in (None, owner), 10, "another node replying")
            connections.verify()
            after = udp_flows.pods()
        finally:
            owner.start()
    on_owner = {number for number, pod in connections.backends.items() if nodes[pod] == owner.name}
    print(f"{dict(shares)}; announcing node {owner.name} dead: {len(connections.broken)} of {CONNECTIONS} broken")
    wait_installed(lab.cluster)
    wait_rules(lab.cluster)
    assert set(connections.broken) == on_owner
    udp_flows.close()
    moved = [old for old, new in zip(before, after) if old != new]
    print(f"UDP: {len(moved)} of {len(after)} sockets have another pod")
    assert moved == [pod for pod in before if nodes[pod] == owner.name], "only the flows to the dead node's pod may move"
    assert min(shares.values()) > CONNECTIONS / 3 / 3


@pytest.mark.full
def test_throughput(lab, keep_connections):
    """Responses for one VIP use the links of all nodes."""
    addresses = serve_spread(lab, spread=False)
    address = next(found for found in addresses if ":" not in found)
    rates = []
    for node in lab.cluster.nodes:
        limit = "rate 20mbit burst 32k latency 50ms"
        node.ns.run(["tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", *limit.split()])
    try:
        for spread in (False, True):
            lab.api.patch("L2Advertisement", "l2", {"spec": {"spreadConnections": spread}}, SYSTEM)
            if spread:
                wait_spread(lab)
            with Downloads(lab.cluster.client(), address, 4) as downloads:
                pass
            rates.append(downloads.received * 8 / 4 / 1e6)
    finally:
        for node in lab.cluster.nodes:
            node.ns.run(["tc", "qdisc", "delete", "dev", "eth0", "root"])
    print(f"throughput of one VIP over links of 20 Mbit/s: {rates[0]:.1f} Mbit/s, spread {rates[1]:.1f} Mbit/s")
    assert rates[1] >= 2.5 * rates[0] > 0


@pytest.mark.full
def test_notrack_disables_flow_forwarding(lab, addresses):
    """A node whose VIP traffic bypasses conntrack removes its rules and reports the cause."""
    address = next(found for found in addresses if ":" not in found)
    node = wait_owner(lab, address)
    others = [other for other in lab.cluster.nodes if other is not node]
    rules = f"table ip bypass {{ chain in {{ type filter hook prerouting priority -300; ip daddr {address} notrack; }}; }}"
    node.ns.run(["nft", "-f", "-"], input=rules)
    try:
        lab.cluster.client().ns.run(["curl", "-s", "-m", "1", f"http://{address}/"], check=False)
        condition = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 15, "the condition")
        print(condition["message"])
        assert condition["status"] == "True" and f"{node.name}: " in condition["message"] and "NOTRACK" in condition["message"]
        assert tables(node) == []
        lab.wait(lambda: all(len(peers(other)) == len(others) - 1 for other in others), 10, "removal of the node from its peers' rules")
    finally:
        node.ns.run(["nft", "delete", "table", "ip", "bypass"])
    replace_speaker(lab.cluster, node)
    wait_installed(lab.cluster)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 30, "the condition to clear")
    wait_rules(lab.cluster)


def wait_condition(lab, name):
    """Returns the message of a condition of the MetalLB resource."""
    return lab.wait(lambda: conditions(lab.cluster).get(name), 60, f"condition {name}")["message"]


def wait_recovered(lab):
    lab.wait(lambda: not CONDITIONS & set(conditions(lab.cluster)), 60, "the conditions cleared")
    wait_rules(lab.cluster)


@pytest.mark.parametrize("family", ("ip", pytest.param("ip6", marks=pytest.mark.full)))
def test_self_test_fails(lab, keep_connections, family):
    """A firewall rule clears the TCP urgent pointer, which marks forwarded packets. The node disables flow forwarding
    until its self-test passes.
    """
    node = lab.cluster.nodes[0]
    chain = "chain out { type filter hook postrouting priority 0; tcp urgptr set 0; }"
    node.ns.run(["nft", "-f", "-"], input=f"table {family} scrub {{ {chain}; }}")
    try:
        replace_speaker(lab.cluster, node)
        assert f"{node.name}: the flow forwarding self-test failed" in wait_condition(lab, "KeepConnectionsUnavailable")
        assert tables(node) == []
    finally:
        node.ns.run(["nft", "delete", "table", family, "scrub"])
    wait_recovered(lab)
    assert "metallb-selftest" not in node.ns.run(["nft", "list", "tables"]).stdout


def test_ebpf_proxy_appears(lab, keep_connections):
    """When Calico's eBPF data plane appears on a node, the speaker removes its nftables rules and reports why."""
    serve_spread(lab)
    wait_spread(lab)
    node = lab.cluster.nodes[0]
    node.ns.ip("link add bpfin.cali type bridge")
    try:
        for name in CONDITIONS:
            assert f"{node.name}: Calico's eBPF data plane" in wait_condition(lab, name)
        assert "metallb" not in node.ns.run(["nft", "list", "tables"]).stdout
    finally:
        node.ns.ip("link delete bpfin.cali")
    wait_recovered(lab)
    wait_spread(lab)


@pytest.mark.full
def test_deleted_rules_are_restored(lab, keep_connections):
    """The speaker restores its deleted nftables rules. Many hosts reload their firewall with `nft flush ruleset`."""
    node = lab.cluster.nodes[0]
    for family in ("ip", "ip6"):
        node.ns.run(["nft", "delete", "table", family, "metallb-flows"])
    lab.wait(lambda: len(tables(node)) == 2, 5, "the rules to be restored")


@pytest.mark.full
def test_missing_net_admin_is_reported(lab, keep_connections):
    """Removes the NET_ADMIN capability from the speaker DaemonSet and checks that its absence is reported."""
    name = "metallb.io/unmanaged"
    without = {"name": "speaker", "securityContext": {"capabilities": {"add": ["NET_RAW"], "drop": ["ALL"]}}}
    change = {"spec": {"template": {"spec": {"containers": [without]}}}}
    path = f"/apis/apps/v1/namespaces/{SYSTEM}/daemonsets/speaker"
    lab.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {name: "true"}}}, SYSTEM)
    try:
        lab.api.request("PATCH", path, change, content_type="application/strategic-merge-patch+json")
        condition = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 60, "the condition")
        print(condition["message"])
        assert "the speaker lacks the capability NET_ADMIN" in condition["message"]
    finally:
        lab.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {name: None}}}, SYSTEM)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 90, "the condition to clear")
    wait_installed(lab.cluster)
    wait_rules(lab.cluster)
