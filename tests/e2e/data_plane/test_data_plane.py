# SPDX-License-Identifier: Apache-2.0
"""The data plane replies to pings to VIPs, rejects unused ports and steers traffic away from pods on dead nodes (the
bypass).

node1 owns all VIPs and node3 fails. The controller manager is stopped, so endpoints stay ready until a test changes them.
"""

import contextlib
import signal
import socket

import pytest

from tests.cluster import Cluster, traffic
from tests.e2e.data_plane.dataplane import backends, bypasses, pings, set_data_plane
from tests.e2e.data_plane.spread import UdpFlows, pod_nodes, udp_pods
from tests.e2e.lab import Lab, install

TIMEOUT = 60
RESTRICTED = 81  # the port of a second Service on the same VIPs, which has loadBalancerSourceRanges


@pytest.fixture(name="lab", scope="module")
def _lab():
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        set_data_plane(cluster, True)
        lab, client = Lab(cluster), cluster.client()
        lab.pool()
        lab.l2(nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": cluster.nodes[0].name}}])
        lab.backend("web", replicas=3, anti_affinity=True)
        shared, common = {"metallb.io/allow-shared-ip": "web"}, {"selector": {"app": "web"}, "ipFamilyPolicy": "RequireDualStack"}
        ports = [{"name": name.lower(), "protocol": name, "port": 80, "targetPort": 8080} for name in ("TCP", "UDP")]
        lab.service("web", shared, ports=ports, **common)
        lab.vips = lab.wait_addresses("web", 2)
        lab.service("restricted", {**shared, "metallb.io/loadBalancerIPs": ",".join(lab.vips)}, **common,
                    ports=[{"port": RESTRICTED, "targetPort": "http"}],
                    loadBalancerSourceRanges=["192.0.2.0/25", f"{client.ip4}/32", f"{client.ip6}/128"])
        lab.pods = pod_nodes(lab)
        lab.survivors = {pod for pod, node in lab.pods.items() if node != cluster.nodes[2].name}
        for vip in lab.vips:
            lab.wait(lambda vip=vip: client.curl(vip, RESTRICTED, timeout=1), TIMEOUT, f"an HTTP reply from {vip}")
            lab.wait(lambda vip=vip: backends(client, vip) == set(lab.pods), TIMEOUT, "replies from all pods")
            lab.wait(lambda vip=vip: pings(client, vip), TIMEOUT, f"an echo reply from {vip}")
        cluster.control_plane.stop_controllers()
        yield lab


@contextlib.contextmanager
def rules(node, family, hook, text):
    node.ns.run(["nft", "-f", "-"], input=f"table {family} test {{ chain c {{ type filter hook {hook} priority 0; {text}; }}; }}")
    try:
        yield
    finally:
        node.ns.run(["nft", "delete", "table", family, "test"])


@contextlib.contextmanager
def frozen_speaker(lab, node):
    speaker = lab.speaker(node.name)
    lab.cluster.signal_container(speaker, signal.SIGSTOP)
    try:
        yield
    finally:
        lab.cluster.signal_container(speaker, signal.SIGCONT)


def open_socket(lab, vip, kind):
    sock = lab.cluster.client().ns.call(lambda: socket.socket(socket.AF_INET6 if ":" in vip else socket.AF_INET, kind))
    sock.settimeout(20)
    return sock


def targets(lab, port=80):
    return [(vip, port) for vip in lab.vips]


def test_ping(lab):
    for machine in (lab.cluster.client(), *lab.cluster.nodes):
        assert all(pings(machine, vip) for vip in lab.vips), machine.name


@pytest.mark.parametrize("kind, port", [(socket.SOCK_STREAM, 22), (socket.SOCK_DGRAM, RESTRICTED)], ids=("tcp", "udp"))
def test_unused_port_is_rejected(lab, kind, port):
    for vip in lab.vips:
        with open_socket(lab, vip, kind) as sock, pytest.raises(ConnectionRefusedError):
            sock.connect((vip, port))
            # Linux sends a host one ICMP error per second, and earlier traffic may have used up the burst.
            for _ in range(TIMEOUT):
                sock.send(b"x")
                if traffic.readable(sock, 1):
                    sock.recv(1)


def test_path_mtu_discovery(lab):
    """Replies cross a router with a small MTU, whose ICMP errors go to the VIP and must reach the pod."""
    owner, router, client = lab.cluster.nodes[0], lab.cluster.client("router"), lab.cluster.client("remote")
    router.ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1})
    router.ns.sysctls({f"net.ipv4.conf.{name}.send_redirects": 0 for name in ("all", "eth0")})
    for address, gateway in (client.ip4, router.ip4), (client.ip6, router.ip6):
        router.ns.run(["ip", "route", "add", address, "dev", "eth0", "mtu", "lock", "1280"])
        owner.ns.run(["ip", "route", "add", address, "via", gateway])
    with traffic.Streams(client, targets(lab), count=4, size=20000) as streams:
        pass
    assert not streams.broken
    counters = router.run(["nstat", "-as"]).stdout
    assert "IpFragFails" in counters and "Icmp6OutPktTooBigs" in counters


def test_node_wrongly_declared_dead(lab):
    """A node's speaker and kernel stop replying to its peers, but the node still forwards to its pod."""
    owner, other, victim = lab.cluster.nodes
    for node, neighbor in (owner, victim), (victim, owner):
        for ip in neighbor.plan.ip4, neighbor.plan.ip6:
            node.ns.run(["ip", "neighbor", "replace", ip, "lladdr", neighbor.mac, "dev", "eth0", "nud", "permanent"])
    drop_peers = (f"ip daddr {victim.plan.pod_cidr4} accept; ip6 daddr {victim.plan.pod_cidr6} accept; "
            f"ether saddr {{ {owner.mac}, {other.mac} }} drop")
    client = lab.cluster.client()
    assert not any(map(bypasses, lab.cluster.nodes))
    with contextlib.ExitStack() as stack:
        load = stack.enter_context(traffic.Load(client, targets(lab)))
        before = stack.enter_context(traffic.Streams(client, targets(lab), interval=0.5))
        with frozen_speaker(lab, victim), rules(victim, "netdev", "ingress device eth0", drop_peers):
            lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
            during = stack.enter_context(traffic.Streams(client, targets(lab), interval=0.5))
            before.verify()
        lab.wait(lambda: not any(map(bypasses, lab.cluster.nodes)), TIMEOUT, "removal of the bypass")
    assert set(before.backends.values()) == set(lab.pods) and set(during.backends.values()) == lab.survivors
    assert (load.failed(), before.broken, during.broken) == ([], {}, {})


def test_isolated_node_changes_nothing(lab):
    owner, _, victim = lab.cluster.nodes
    victim.isolate()
    try:
        lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
        with traffic.Streams(lab.cluster.client(), targets(lab), count=20) as streams:
            pass
        assert not streams.broken
        lab.wait(lambda: not bypasses(victim), TIMEOUT, "no bypass on the isolated node")
    finally:
        victim.rejoin()
    lab.wait(lambda: not any(map(bypasses, lab.cluster.nodes)), TIMEOUT, "removal of the bypass")


def assert_access_is_unchanged(lab):
    """Asserts that access restrictions still apply. A rule in netfilter's forward hook simulates a NetworkPolicy,
    because CNI plugins enforce policies there.
    """
    owner, client = lab.cluster.nodes[0], lab.cluster.client()
    for vip in lab.vips:
        assert backends(client, vip, RESTRICTED, 40) == lab.survivors
        assert backends(lab.cluster.client("outsider"), vip, count=40) == lab.survivors
        assert backends(owner, vip, count=40) == lab.survivors
    with rules(owner, "inet", "forward", f"ip saddr {client.ip4} reject; ip6 saddr {client.ip6} reject"):
        assert not any(client.curl(vip, timeout=1) for vip in lab.vips)


def assert_expires_without_speaker(lab):
    owner = lab.cluster.nodes[0]
    with frozen_speaker(lab, owner):
        probe = ["curl", "-sfm3", f"http://{lab.vips[0]}/"]
        lab.cluster.wait_for(lambda: owner.ns.run(probe, check=False).returncode, TIMEOUT, "a request to the dead pod", interval=0.3)
    lease = ["nft", "list", "set", "ip6", "metallb-bypass", "lease"]
    lab.wait(lambda: "expires" in owner.ns.run(lease, check=False).stdout, TIMEOUT, "renewal of the lease")


def mark_endpoints_unready(lab, node):
    path = f"/apis/discovery.k8s.io/v1/namespaces/{lab.namespace}/endpointslices"
    for item in lab.api.request("GET", path)["items"]:
        for endpoint in item["endpoints"]:
            if endpoint["nodeName"] == node.name:
                endpoint["conditions"] = {"ready": False, "serving": False}
        lab.api.request("PUT", f"{path}/{item['metadata']['name']}", item)


@pytest.mark.spoils_cluster
def test_power_off(lab):
    """Traffic bypasses the pod on a powered-off node."""
    (owner, _, victim), client = lab.cluster.nodes, lab.cluster.client()
    with contextlib.ExitStack() as stack:
        blocked = stack.enter_context(traffic.Load(lab.cluster.client("outsider"), targets(lab, RESTRICTED), rate=10, timeout=1))
        flows = [stack.enter_context(contextlib.closing(UdpFlows(client, vip, 40))) for vip in lab.vips]
        before = [udp_flows.pods() for udp_flows in flows]
        # Connections opened before the dead endpoint is bypassed succeed when their SYN is retransmitted.
        victim.isolate()
        with traffic.Load(client, targets(lab), timeout=20) as first:
            victim.kill()
            lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
        assert first.requests and not first.failed()
        assert_access_is_unchanged(lab)
        for udp_flows, old in zip(flows, before):
            new = lab.wait(lambda udp_flows=udp_flows: udp_pods(udp_flows), TIMEOUT, "replies on all UDP sockets")
            assert {was for was, now in zip(old, new) if was != now} == set(lab.pods) - lab.survivors
        streams = stack.enter_context(traffic.Streams(client, targets(lab), count=20, interval=0.5, timeout=30))
        assert "metallb-bypass" in owner.ns.run(["nft", "list", "ruleset"]).stdout
        assert_expires_without_speaker(lab)
        last = stack.enter_context(traffic.Load(client, targets(lab), rate=20))
        mark_endpoints_unready(lab, victim)
        lab.wait(lambda: not any(map(bypasses, lab.cluster.nodes)), TIMEOUT, "removal of the bypass")
    assert (last.failed(), streams.broken) == ([], {})
    assert blocked.requests and blocked.failed() == blocked.requests
