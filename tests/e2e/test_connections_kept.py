"""Open connections live on while their address moves from node to node: spec.dataPlane.keepConnections.

And connections to one address are spread over all nodes, which needs it: spreadConnections of the L2Advertisement.
"""

import collections
import contextlib
import json
import os
import socket
import struct
import subprocess
import time

import pytest

from tests.cluster import traffic
from tests.e2e.keep import CONNECTIONS, counters, move, peers, set_keeping, streams, tables, wait_known, wait_owner, wait_rules
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.spread import Downloads, Talks, pod_nodes, serve_spread, udp_backends, wait_spread
from tests.e2e.test_bgp_drain import announced, behind, hops, set_label
from tests.e2e.test_bgp_speaker import replace_speaker, router  # noqa: F401 (a fixture)
from tests.e2e.test_layer2_flood import FLOOD, own_mac
from tests.e2e.test_lifecycle_resource import conditions

MOVES = 20 if os.environ.get("METALLB_SOAK") else 4
CONDITIONS = {"DataPlaneUnavailable", "KeepConnectionsUnavailable", "SpreadConnectionsUnavailable"}
HANGS_S = 6
RESETS = "ConnectionResetError", "BrokenPipeError"


@pytest.fixture(name="kept", scope="module")
def _kept(cluster):
    """No table is there before, and none afterwards."""
    assert [tables(node) for node in cluster.nodes] == [[]] * len(cluster.nodes)
    set_keeping(cluster, True)
    wait_rules(cluster)
    yield
    set_keeping(cluster, False)
    for node in cluster.nodes:
        assert "metallb" not in node.ns.run(["nft", "list", "tables"]).stdout


def serve_layer2(lab):
    """An address of each family, with a pod on each node."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, apart=True)
    lab.service("web", selector={"app": "web"}, ipFamilyPolicy="RequireDualStack")
    found = lab.wait_addresses("web", 2)
    for address in found:
        wait_owner(lab, address)
        lab.wait_served(address)
    return found


@pytest.fixture(name="addresses")
def _addresses(lab, kept):
    found = serve_layer2(lab)
    wait_known(lab, found[0])
    return found


def check(what, open_ones):
    print(f"{what}: {len(open_ones.broken)} of {CONNECTIONS} connections broken")
    assert not open_ones.broken, open_ones.broken


def withdraw_route(lab, router, until_ready):  # noqa: F811
    """Connections through a router over three nodes, while the route of one is withdrawn and comes back."""
    frr, address, prefix = announced(lab, router)
    leaving = lab.cluster.nodes[0]
    remote = behind(lab, frr)
    until_ready(address)
    try:
        with streams(remote, [address]) as open_ones:
            set_label(lab, leaving, "")
            lab.wait(lambda: leaving.plan.ip4 not in hops(frr, prefix), 15, "withdrawn")
            open_ones.verify()
            set_label(lab, leaving, None)
            lab.wait(lambda: leaving.plan.ip4 in hops(frr, prefix), 15, "announced again")
    finally:
        set_label(lab, leaving, None)
    return open_ones


def test_without_keeping(lab):
    """What there is to keep: without the field a move ends connections. Before all tests with it."""
    address = serve_layer2(lab)[0]
    with streams(lab.cluster.client(), [address]) as open_ones:
        node = move(lab, address)
        open_ones.verify()
        set_label(lab, node, None)
    print(f"1 move without keeping: {len(open_ones.broken)} of {CONNECTIONS} connections broken")
    assert len(open_ones.broken) > CONNECTIONS / 2


@pytest.mark.full
def test_spread_without_keeping(lab):
    """The field has no effect then, and a condition says so."""
    lab.l2(spreadConnections=True)
    told = lab.wait(lambda: conditions(lab.cluster).get("SpreadConnectionsUnavailable"), 20, "the condition")
    print(told["message"])
    assert "spec.dataPlane.keepConnections of the MetalLB resource is not set" in told["message"]
    lab.api.patch("L2Advertisement", "l2", {"spec": {"spreadConnections": None}}, SYSTEM)
    lab.wait(lambda: "SpreadConnectionsUnavailable" not in conditions(lab.cluster), 20, "the condition gone")


@pytest.mark.full
def test_route_withdrawn_without_keeping(lab, router):  # noqa: F811
    open_ones = withdraw_route(lab, router, lambda address: None)
    print(f"one of three BGP routes withdrawn and back, without keeping: {len(open_ones.broken)} of {CONNECTIONS} broken")
    assert open_ones.broken


def bulk_streams(client, addresses):
    """Connections that carry full-size packets in both directions."""
    return traffic.Streams(client, [(address, 80) for address in addresses], 12, each=0.5, size=40000)


def test_moves(lab, addresses):
    """By the exclude label, set and removed."""
    before = sum(counters(node)["forwarded"] for node in lab.cluster.nodes)
    client = lab.cluster.client()
    with bulk_streams(client, addresses) as bulk, streams(client, addresses) as open_ones:
        for _ in range(MOVES):
            node = move(lab, addresses[0])
            time.sleep(0.3)
            set_label(lab, node, None)  # it may come back, which is one more
            time.sleep(0.3)
    assert sum(counters(node)["forwarded"] for node in lab.cluster.nodes) > before
    check(f"{MOVES} moves", open_ones)
    assert not bulk.broken


@pytest.mark.parametrize("spread", (False, True), ids=("moved", "spread"))
@pytest.mark.full
def test_urgent_data(lab, kept, spread):
    """The mark shares a field with the urgent pointer: the pod must skip exactly the out-of-band byte."""
    address = next(found for found in serve_spread(lab, spread) if ":" not in found)
    wait_known(lab, address)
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
        for size in (10, 20000, 40000):
            for sock, reader in connections:
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 17)  # a partial send has its own urgent byte
                sock.sendall(bytes(size) + b"!", socket.MSG_OOB)
                sock.sendall(b"\n")
                assert reader.readline() == bytes(size) + b"\n"


@pytest.mark.full
def test_speakers_replaced_afterwards(lab, addresses):
    """The rules go on while no speaker is there, and the next one takes them over."""
    with streams(lab.cluster.client(), addresses) as open_ones:
        node = move(lab, addresses[0])
        for other in lab.cluster.nodes:
            replace_speaker(lab.cluster, other)
            wait_installed(lab.cluster)
            lab.cluster.signal_container(lab.speaker(other.name))
            time.sleep(1)
            wait_installed(lab.cluster)
        wait_rules(lab.cluster)
        open_ones.verify()
        set_label(lab, node, None)
    check("moved, then all speakers replaced and killed", open_ones)


class Talkers(traffic.Worker):
    """Connections on which the client sends; how long each did so in vain after `began`, and how it ended."""

    def __init__(self, client, address, count=20):
        super().__init__(client.ns)
        self._target = address, 80
        self._count = count
        self.began = None
        self.ends = []

    def body(self):
        open_ones = [socket.create_connection(self._target, 5) for _ in range(self._count)]
        self.ready()
        while self.began is None:
            time.sleep(0.01)
        for sock in open_ones:
            sock.sendall(b"GET /")
        for sock in open_ones:
            sock.settimeout(HANGS_S)
            try:
                sock.recv(1)
                end = "closed"
            except OSError as caught:
                end = type(caught).__name__
            self.ends.append((time.monotonic() - self.began, end))


def test_known_to_no_node(lab, addresses):
    """Each node forgets all connections: the client is told, and does not hang."""
    for address in addresses:
        with Talkers(lab.cluster.client(), address) as talkers:
            for node in lab.cluster.nodes:
                node.forget_connections()
            talkers.began = time.monotonic()
        print(f"{address}, known to no node: reset after {max(after for after, _ in talkers.ends):.2f} s at most")
        assert {end for _, end in talkers.ends} <= set(RESETS), talkers.ends


@pytest.mark.full
def test_route_withdrawn(lab, router, kept):  # noqa: F811
    """The router spreads connections over three nodes, and anew over the two that are left."""
    open_ones = withdraw_route(lab, router, lambda address: wait_known(lab, address))
    check("one of three BGP routes withdrawn and back", open_ones)


TUNNEL = "metallb-vxlan"


def tunnels(cluster):
    """The nodes that have a device for copies to nodes behind a router."""
    return [node for node in cluster.nodes if node.ns.run(["ip", "link", "show", TUNNEL], check=False).returncode == 0]


@pytest.fixture(name="racks")
def _racks(cluster, kept):
    """Each node in a subnet of its own, with a router between them, and strict about where packets come from."""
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
    """The same where no node reaches another without a router: in layer 2, by BGP, and with packets of full size."""
    addresses = serve_layer2(lab)
    wait_known(lab, addresses[0])
    client = lab.cluster.client()
    with bulk_streams(client, addresses) as bulk, streams(client, addresses) as open_ones:
        node = move(lab, addresses[0])
        bulk.verify()
        set_label(lab, node, None)
    check("nodes behind a router, 1 move", open_ones)
    assert not bulk.broken


@pytest.mark.full
def test_route_withdrawn_behind_a_router(lab, racks, router):  # noqa: F811
    open_ones = withdraw_route(lab, router, lambda address: wait_known(lab, address))
    check("nodes behind a router, one of three BGP routes withdrawn and back", open_ones)


WHOSE, YOURS, MINE = 0xC000, 0x8000, 0x4000  # in the urgent pointer, see speaker/dataplane/mark.h


def ip_packet(source, target, protocol, data):
    ends = socket.inet_aton(source) + socket.inet_aton(target)
    head = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(data), 0, 0, 64, protocol, 0) + ends
    return head[:10] + struct.pack(">H", checksum(head)) + head[12:] + data


def packet(address, port, mark=0):
    """From the middle of a connection that never was."""
    source = f"10.99.{port >> 8}.{port & 255}"
    tcp = struct.pack(">HHIIBBHHH", 1024 + port, 80, 1, 1, 5 << 4, 0x10, 1000, 0, mark)
    ends = socket.inet_aton(source) + socket.inet_aton(address)
    total = checksum(ends + struct.pack(">BBH", 0, 6, len(tcp)) + tcp)
    return ip_packet(source, address, 6, tcp[:16] + struct.pack(">H", total) + tcp[18:])


def frame(to, source_mac, data):
    return bytes.fromhex(to.mac.replace(":", "")) + source_mac + b"\x08\x00" + data


def checksum(data):
    total = sum(struct.unpack(f">{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


@pytest.mark.full
def test_flood(lab, addresses):
    """Forged packets from the middle of no connection: copies are few, and nobody else notices."""
    address = next(found for found in addresses if ":" not in found)
    back = move(lab, address)
    node, client = wait_owner(lab, address), lab.cluster.client("attacker")
    frames = "\n".join(frame(node, own_mac(client), packet(address, port)).hex() for port in range(256))
    before = {name: counters(node)[name] for name in ("flooded", "forwarded", "ratelimited", "reset")}
    try:
        with streams(lab.cluster.client(), addresses) as open_ones:
            with traffic.Load(lab.cluster.client(), [(address, 80)], rate=50) as load:
                done = client.ns.run(["/usr/bin/python3", "-c", FLOOD, "3"], input=frames)
                sent = sum(map(int, done.stdout.split()))
    finally:
        set_label(lab, back, None)
    counted = {name: counters(node)[name] - old for name, old in before.items()}
    print(f"{sent} forged packets: {counted}; {len(load.failed())} of {len(load.requests)} requests failed")
    # Unknown flows are copied for 0.7 s, at 10,000 packets/s after a burst of 10,000.
    assert 0 < counted["flooded"] < 20000
    assert load.failed() == []
    check("flood", open_ones)


SEND_IP = """
import socket, sys
sock = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
for line in sys.stdin:
    data = bytes.fromhex(line)
    sock.sendto(data, (socket.inet_ntoa(data[16:20]), 0))
"""


def totals(lab):
    names = "flooded", "forwarded", "accepted", "unknown", "reset", "ratelimited"
    total = sum(map(counters, lab.cluster.nodes), collections.Counter())
    return {name: total[name] for name in names}


def asked_about(lab):
    """The clients of the connections that nodes have asked each other about in the last seconds."""
    found = set()
    for node in lab.cluster.nodes:
        listed = json.loads(node.ns.run(["nft", "-j", "list", "set", "ip", "metallb-flows", "flooded"]).stdout)["nftables"]
        for item in next(entry["set"] for entry in listed if "set" in entry).get("elem", []):
            found.add(item["elem"]["val"]["concat"][0])
    return found


def test_strangers_send_copies(lab, addresses):
    """A pod, a client, and one with a node's hardware address: nothing is copied twice, and nothing goes round."""
    address = next(found for found in addresses if ":" not in found)
    client, node = lab.cluster.client(), wait_owner(lab, address)
    others = [other for other in lab.cluster.nodes if other is not node]
    pod = next(item for item in lab.cluster.containers(lab.namespace, "web-") if item["node"] == others[0].name)
    marks = WHOSE, YOURS, MINE
    before = totals(lab)

    data = [packet(address, port, marks[port % 3]) for port in range(60)]
    lines = "\n".join(item.hex() for item in data)
    client.ns.run(["/usr/bin/python3", "-c", SEND_IP], input=lines)
    command = ["nsenter", f"--net=/proc/{pod['pid']}/ns/net", "/usr/bin/python3", "-c", SEND_IP]
    subprocess.run(command, input="\n".join(item.hex() for item in data), text=True, check=True)
    time.sleep(1)
    seen = {name: total - before[name] for name, total in totals(lab).items()}
    print(f"60 copies from a client and 60 from a pod: {seen}")
    assert 60 <= seen["flooded"] <= 120, "as any other packet from the middle of nothing"
    assert seen["unknown"] <= 2 * seen["flooded"] and seen["accepted"] == seen["forwarded"] == 0

    before = totals(lab)
    mac = bytes.fromhex(others[0].mac.replace(":", ""))
    frames = "\n".join(frame(node, mac, packet(address, port, marks[port % 3])).hex() for port in range(60, 120))
    sent = int(client.ns.run(["/usr/bin/python3", "-c", FLOOD, "0.01"], input=frames).stdout.split()[0])
    time.sleep(1)
    seen = {name: total - before[name] for name, total in totals(lab).items()}
    asked = asked_about(lab)
    print(f"{sent} copies or more in the name of a node: {seen}, nodes asked about {asked}")
    # Nodes may have asked about others: connections of an earlier test, whose clients still send.
    assert not asked & {f"10.99.0.{port}" for port in range(60, 120)}, "dropped, and nothing else"
    del seen["flooded"]
    assert seen.pop("unknown") > 0 and not any(seen.values()), "dropped, and nothing else"


def echo_replies(client):
    """How many the client's kernel has seen."""
    names, values = (line.split() for line in client.run(["cat", "/proc/net/snmp"]).stdout.splitlines() if line.startswith("Icmp:"))
    return int(values[names.index("InEchoReps")])


@pytest.mark.full
def test_strangers_in_the_tunnel(lab, racks):
    """A client or a false node sends VXLAN packets: what is in them comes to nothing."""
    client, (node, other, _) = lab.cluster.client(), lab.cluster.nodes
    echo = struct.pack(">BBHHH", 8, 0, checksum(struct.pack(">BBHHH", 8, 0, 0, 7, 7)), 7, 7)
    inner = own_mac(node, TUNNEL) + own_mac(other, TUNNEL) + b"\x08\x00" + ip_packet(client.ip4, node.plan.ip4, 1, echo)
    vxlan = struct.pack(">II", 8 << 24, 7948 << 8) + inner
    datagram = struct.pack(">HHHH", 7948, 7948, 8 + len(vxlan), 0) + vxlan

    def answers(source):
        before = echo_replies(client)
        client.run(["/usr/bin/python3", "-c", SEND_IP], input=ip_packet(source, node.plan.ip4, 17, datagram).hex())
        time.sleep(0.3)
        return echo_replies(client) - before

    assert answers(client.ip4) == 0
    assert answers(other.plan.ip4) == 0
    node.ns.run(["nft", "insert", "rule", "ip", "metallb-flows", "prerouting", "accept"])
    assert answers(client.ip4) == 0, "only nodes reach the tunnel's socket"
    node.ns.run(["nft", "insert", "rule", "ip", "metallb-flows", "input", "accept"])
    assert answers(client.ip4) == 1, "without the rules they are answered"
    node.ns.run(["nft", "delete", "table", "ip", "metallb-flows"])
    wait_rules(lab.cluster)


@pytest.mark.full
def test_service_on_the_tunnel_port(lab, racks):
    """The rule that protects the tunnel's socket does not drop the traffic of a UDP Service."""
    lab.pool()
    lab.l2()
    lab.backend("echo", replicas=3, apart=True)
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
def test_tunnel_port_taken(lab, racks):
    """Something else has the port: the node takes no part, says why, and begins once it can."""
    node = lab.cluster.nodes[0]
    with node.ns.call(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as taken:
        node.ns.run(["ip", "link", "delete", TUNNEL])
        taken.bind(("", 7948))
        for family in ("ip", "ip6"):
            node.ns.run(["nft", "delete", "table", family, "metallb-flows"])
        told = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 15, "the condition")
        print(told["message"])
        assert f"{node.name}: failed to create the VXLAN interface {TUNNEL}" in told["message"]
        assert tables(node) == [] and node not in tunnels(lab.cluster)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 20, "the condition gone")
    wait_rules(lab.cluster)


@pytest.mark.full
def test_tunnel_removed_by_others(lab, racks):
    """The device alone; the rules are still there."""
    node = lab.cluster.nodes[0]
    node.ns.run(["ip", "link", "delete", TUNNEL])
    lab.wait(lambda: node in tunnels(lab.cluster), 5, "the device made again")


def test_spread(lab, kept):
    """One address, served by pods of all nodes; the announcing node takes only its own connections along."""
    addresses = serve_spread(lab)
    wait_spread(lab)
    wait_known(lab, next(address for address in addresses if ":" not in address))
    client, nodes = lab.cluster.client(), pod_nodes(lab)
    for address in addresses:
        answers = [client.curl(address).split() for _ in range(30)]
        assert {answer[1].removeprefix("::ffff:") for answer in answers} == {client.ip6 if ":" in address else client.ip4}
        assert {nodes[answer[0]] for answer in answers} == {node.name for node in lab.cluster.nodes}
        datagrams = udp_backends(client, address)
        assert set(datagrams) == set(nodes), "all pods, and one for each socket"

    with streams(client, addresses) as open_ones:
        back = move(lab, addresses[0])
        open_ones.verify()
        set_label(lab, back, None)
        open_ones.verify()
        check("exclude label set and removed while connections are spread", open_ones)
        shares = collections.Counter(nodes[pod] for pod in open_ones.backends.values())
        talks = Talks(client, addresses[0])
        before = talks.pods()
        owner = lab.owner(addresses[0])
        owner.kill()
        try:
            lab.wait(lambda: lab.owner(addresses[0]) not in (None, owner), 10, "another node answering")
            open_ones.verify()
            after = talks.pods()
        finally:
            owner.start()
    there = {number for number, pod in open_ones.backends.items() if nodes[pod] == owner.name}
    print(f"{dict(shares)}; announcing node {owner.name} dead: {len(open_ones.broken)} of {CONNECTIONS} broken")
    wait_installed(lab.cluster)
    wait_rules(lab.cluster)
    assert set(open_ones.broken) == there
    talks.close()
    moved = [old for old, new in zip(before, after) if old != new]
    print(f"UDP: {len(moved)} of {len(after)} sockets have another pod")
    assert moved == [pod for pod in before if nodes[pod] == owner.name], "those of the dead node's pod"
    assert min(shares.values()) > CONNECTIONS / 3 / 3


@pytest.mark.full
def test_throughput(lab, kept):
    """Answers of one address use the links of all nodes."""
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
            rates.append(downloads.octets * 8 / 4 / 1e6)
    finally:
        for node in lab.cluster.nodes:
            node.ns.run(["tc", "qdisc", "delete", "dev", "eth0", "root"])
    print(f"answers of one address over links of 20 Mbit/s: {rates[0]:.1f} Mbit/s, spread {rates[1]:.1f} Mbit/s")
    assert rates[1] >= 2.5 * rates[0]


@pytest.mark.full
def test_not_tracked(lab, addresses):
    """A node whose packets bypass connection tracking takes no part, says why, and has no rule left."""
    address = next(found for found in addresses if ":" not in found)
    node = wait_owner(lab, address)
    others = [other for other in lab.cluster.nodes if other is not node]
    rules = f"table ip bypass {{ chain in {{ type filter hook prerouting priority -300; ip daddr {address} notrack; }}; }}"
    node.ns.run(["nft", "-f", "-"], input=rules)
    try:
        lab.cluster.client().ns.run(["curl", "-s", "-m", "1", f"http://{address}/"], check=False)
        told = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 15, "the condition")
        print(told["message"])
        assert told["status"] == "True" and f"{node.name}: " in told["message"] and "NOTRACK" in told["message"]
        assert tables(node) == []
        lab.wait(lambda: all(len(peers(other)) == len(others) - 1 for other in others), 10, "nobody asks it")
    finally:
        node.ns.run(["nft", "delete", "table", "ip", "bypass"])
    replace_speaker(lab.cluster, node)
    wait_installed(lab.cluster)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 30, "the condition gone")
    wait_rules(lab.cluster)


def wait_condition(lab, name):
    """Returns the message of a condition of the MetalLB resource."""
    return lab.wait(lambda: conditions(lab.cluster).get(name), 60, f"condition {name}")["message"]


def wait_recovered(lab):
    lab.wait(lambda: not CONDITIONS & set(conditions(lab.cluster)), 60, "the conditions cleared")
    wait_rules(lab.cluster)


@pytest.mark.parametrize("family", ("ip", pytest.param("ip6", marks=pytest.mark.full)))
def test_self_test_fails(lab, kept, family):
    """A node on which copies lose their mark disables the feature until the self-test passes."""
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


def test_ebpf_proxy_appears(lab, kept):
    """A running speaker removes all of its rules and reports why."""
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
def test_rules_removed_by_others(lab, kept):
    """nft flush ruleset is how many machines reload their firewall."""
    node = lab.cluster.nodes[0]
    for family in ("ip", "ip6"):
        node.ns.run(["nft", "delete", "table", family, "metallb-flows"])
    lab.wait(lambda: len(tables(node)) == 2, 5, "the rules made again")


@pytest.mark.full
def test_without_the_capability(lab, kept):
    """A speaker that may not write rules says so; here somebody has taken the capability from the DaemonSet."""
    name = "metallb.io/unmanaged"
    without = {"name": "speaker", "securityContext": {"capabilities": {"add": ["NET_RAW"], "drop": ["ALL"]}}}
    change = {"spec": {"template": {"spec": {"containers": [without]}}}}
    path = f"/apis/apps/v1/namespaces/{SYSTEM}/daemonsets/speaker"
    lab.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {name: "true"}}}, SYSTEM)
    try:
        lab.api.request("PATCH", path, change, content_type="application/strategic-merge-patch+json")
        told = lab.wait(lambda: conditions(lab.cluster).get("KeepConnectionsUnavailable"), 60, "the condition")
        print(told["message"])
        assert "the speaker lacks the capability NET_ADMIN" in told["message"]
    finally:
        lab.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {name: None}}}, SYSTEM)
    lab.wait(lambda: "KeepConnectionsUnavailable" not in conditions(lab.cluster), 90, "the condition gone")
    wait_installed(lab.cluster)
    wait_rules(lab.cluster)
