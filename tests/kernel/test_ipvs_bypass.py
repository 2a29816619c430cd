# SPDX-License-Identifier: Apache-2.0
"""Sends real connections through the bypass rules and the real IPVS, without a cluster.

    clients -- eth0  virtual machine  eth1 -- pods

Each Service has the pod LIVE and one pod on a node that counts as dead, and IPVS alternates between them. That pod is
SILENT for the Service DEAD. For the Service SUSPECT the evidence is wrong, and the pod is WORKING.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import socket
import threading
import time

import pytest

from tests.cluster import procs
from tests.cluster.images import build_directory
from tests.cluster.markers import requires
from tests.cluster.netns import Netns
from tests.kernel import debian, vm

pytestmark = [pytest.mark.full, requires(vm.unavailable)]

# The last digits of the addresses. A pod replies with its own.
NODE = 1
CLIENT, DENIED, OUTSIDER = 2, 3, 9
LIVE, WORKING, SILENT, POD_CLIENT = 2, 3, 4, 5
DEAD, SUSPECT = 1, 2
SERVICES = {DEAD: SILENT, SUSPECT: WORKING}
CLIENTS, PODS, VIPS = 1, 2, 3  # networks

TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
REQUESTS = 6
HALF = REQUESTS // 2
PATIENCE_S = 6  # covers the second retransmission of a SYN, after 3 s
SOURCE_PORTS = itertools.count(10000)  # IPVS remembers the pod of a port that was used before.
both_protocols = pytest.mark.parametrize("kind", [TCP, UDP], ids=["tcp", "udp"])

# kube-proxy masquerades in the same way. Its marking rule comes after those of the bypass.
PROXY = """table inet proxy {
    chain marking { meta l4proto { tcp, udp } th dport 80 meta mark set meta mark | 0x4000; }
    chain prerouting { type nat hook prerouting priority -100; jump marking; }
    chain output { type nat hook output priority -100; jump marking; }
    chain postrouting { type nat hook postrouting priority 100; meta mark & 0x4000 != 0 meta mark set meta mark ^ 0x4000 masquerade fully-random; }
}
"""


class Site:
    """The virtual machine, its clients and its pods, in one IP family."""

    def __init__(self, stack, machine, share, namespaces, version):
        self.run, self.share, self.namespaces, self.version = machine.run, share, namespaces, version
        self.family, self.af = ("ip", socket.AF_INET) if version == 4 else ("ip6", socket.AF_INET6)
        self.received = collections.defaultdict(list)  # the pods that got a datagram, by its content
        self._configure()
        for pod, kind in itertools.product((LIVE, WORKING), (TCP, UDP)):
            server = stack.enter_context(self.bind(PODS, pod, kind, 8080))
            if kind == TCP:
                server.listen()
            threading.Thread(target=self._serve, args=(server, pod), daemon=True).start()

    def ip(self, network, host):
        return f"10.0.{network}.{host}" if self.version == 4 else f"fd00:{network}::{host}"

    def _configure(self):
        def address(network, host):
            return f"address add {self.ip(network, host)}/{'24' if self.version == 4 else '64 nodad'}"

        def endpoint(network, host, port):
            return f"{self.ip(network, host)}:{port}" if self.version == 4 else f"[{self.ip(network, host)}]:{port}"

        for nic, (network, hosts) in enumerate({CLIENTS: (CLIENT, DENIED, OUTSIDER), PODS: (LIVE, WORKING, POD_CLIENT)}.items()):
            self.namespaces[network].ip(*(f"{address(network, host)} dev tap{nic}" for host in hosts), f"route add default via {self.ip(network, NODE)}")
            self.run(f"ip {address(network, NODE)} dev eth{nic}")
        self.run(f"ip neighbor add {self.ip(PODS, SILENT)} lladdr 02:00:00:00:00:01 dev eth1")  # No ICMP error reports the loss.
        lines = []
        for (service, pod), protocol in itertools.product(SERVICES.items(), ("-t", "-u")):
            virtual = f"{protocol} {endpoint(VIPS, service, 80)}"
            lines += [f"-A {virtual} -s rr", *(f"-a {virtual} -r {endpoint(PODS, host, 8080)} -m" for host in (LIVE, pod))]
        self.run(*(f"ip address add {self.ip(VIPS, service)} dev kube-ipvs0" for service in SERVICES), f"ipvsadm -R <{self.write(lines)}")

    def _serve(self, server, pod):
        reply = str(pod).encode()
        with contextlib.suppress(OSError):  # The socket is closed at the end.
            while server.type == TCP:
                with server.accept()[0] as connection:
                    connection.sendall(reply)
            while True:
                data, sender = server.recvfrom(100)
                self.received[data].append(pod)
                if not data.startswith(b"one-way"):
                    threading.Timer(2 if data == b"slow" else 0, server.sendto, (reply, sender)).start()

    def write(self, lines):
        path = self.share / "input"
        path.write_text("".join(f"{line}\n" for line in lines))
        return path

    def nft(self, *lines):
        self.run(f"nft -f {self.write(lines)}")

    def install_bypass(self):
        """Installs the rules with a lease that does not expire. The source ranges exclude only OUTSIDER."""
        def ports(number):
            return [{"name": name.lower(), "protocol": name, "port": number} for name in ("TCP", "UDP")]

        ranges = [f"{self.ip(network, 0)}/{29 if self.version == 4 else 125}" for network in (CLIENTS, PODS, VIPS)]
        items = [{
            "vip": self.ip(VIPS, service),
            "service": {"metadata": {"name": "s"}, "spec": {"ports": ports(80), "loadBalancerSourceRanges": ranges}},
            "slice": {
                "metadata": {"name": "s"}, "addressType": f"IPv{self.version}", "ports": ports(8080),
                "endpoints": [{"addresses": [self.ip(PODS, host)], "nodeName": node} for host, node in ((LIVE, "live"), (pod, "dead"))],
            },
        } for service, pod in SERVICES.items()]
        self.run(f"{build_directory()}/tests/kernel/bypass_probe {self.write([json.dumps(items)])}")
        lease = f"{self.family} metallb-bypass lease"
        self.nft(f"flush set {lease}", f"add element {lease} {{ ipv{self.version} }}")

    def add_firewall(self, hook, rule):
        self.nft(f"table inet firewall {{ chain c {{ type filter hook {hook} priority 0; meta l4proto {{ tcp, udp }} {rule}; }}; }}")

    def bind(self, network, host, kind, port=None):
        result = self.namespaces[network].call(lambda: socket.socket(self.af, kind))
        result.bind((self.ip(network, host), port or next(SOURCE_PORTS)))
        return result

    @contextlib.contextmanager
    def flows(self, service):
        """Yields one UDP socket for each pod of the Service."""
        with self.bind(CLIENTS, CLIENT, UDP) as first, self.bind(CLIENTS, CLIENT, UDP) as second:
            for flow in first, second:
                flow.settimeout(PATIENCE_S)
                flow.connect((self.ip(VIPS, service), 80))
            yield first, second

    def requests(self, service, kind, network=CLIENTS, host=CLIENT):
        """Makes REQUESTS requests at once, and counts the pods that reply; None is a failure. A UDP client retries every second."""
        def request(_):
            with self.bind(network, host, kind) as client, contextlib.suppress(TimeoutError):
                client.settimeout(PATIENCE_S)
                client.connect((self.ip(VIPS, service), 80))
                if kind == TCP:
                    return int(client.recv(1))
                client.settimeout(1)
                for _ in range(PATIENCE_S):
                    client.send(b"request")
                    with contextlib.suppress(TimeoutError):
                        return int(client.recv(1))
            return None

        with concurrent.futures.ThreadPoolExecutor(REQUESTS) as pool:
            return collections.Counter(pool.map(request, range(REQUESTS)))


@pytest.fixture(name="booted", scope="module", params=["ipv4", "ipv6", "ipv4-linux5.10"])
def _booted(request, tmp_path_factory):
    kernel = debian.system("bullseye", "amd64") if "5.10" in request.param else debian.current_kernel()
    share = tmp_path_factory.mktemp("vm")
    with contextlib.ExitStack() as stack:
        namespaces = {network: stack.enter_context(contextlib.closing(Netns.create(f"network{network}"))) for network in (CLIENTS, PODS)}
        machine = stack.enter_context(vm.boot(namespaces[CLIENTS], share, 2, kernel))
        (share / "proxy").write_text(PROXY)
        machine.run(
            "modprobe ip_vs", "sysctl net.ipv4.vs.conntrack=1 net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1",
            *(f"ip link set {name} up" for name in ("lo", "eth0", "eth1")), "ip link add kube-ipvs0 type dummy", f"nft -f {share}/proxy",
        )
        namespaces[CLIENTS].ip("link set tap0 up", f"link set tap1 netns {namespaces[PODS].path}")
        namespaces[PODS].ip("link set tap1 up")
        site = Site(stack, machine, share, namespaces, 6 if request.param == "ipv6" else 4)
        assert site.requests(SUSPECT, TCP) == {LIVE: HALF, WORKING: HALF}
        yield site


@pytest.fixture(name="site")
def _site(booted):
    booted.install_bypass()
    yield booted
    booted.nft("add table inet firewall", "delete table inet firewall")


@both_protocols
def test_dead_pod(site, kind):
    assert site.requests(DEAD, kind) == {LIVE: REQUESTS}
    assert site.requests(DEAD, kind, PODS, POD_CLIENT) == {LIVE: REQUESTS}
    assert "metallb-bypass" in site.run("nft list ruleset")


@pytest.mark.parametrize("protocol", ["tcp", "udp"])
@pytest.mark.parametrize("service", [DEAD, SUSPECT], ids=["dead", "suspect"])
def test_node_as_client(site, service, protocol):
    send = "echo request >&3" if protocol == "udp" else ":"
    request = f"exec 3<>/dev/{protocol}/{site.ip(VIPS, service)}/80; for i in 1 2 3; do {send}; read -N1 -t1 pod <&3 && break; done; echo $pod"
    replies = site.run(f"for i in 1 2; do timeout {PATIENCE_S} bash -c '{request}'; done")
    assert sorted(map(int, replies.split())) == [LIVE, WORKING if (service, protocol) == (SUSPECT, "udp") else LIVE]


@both_protocols
def test_input_firewall(site, kind):
    site.add_firewall("input", f"{site.family} saddr {site.ip(CLIENTS, DENIED)} drop")
    assert site.requests(DEAD, kind) == {LIVE: REQUESTS}
    assert site.requests(DEAD, kind, host=DENIED) == {None: REQUESTS}


@both_protocols
def test_source_ranges(site, kind):
    """The bypass does not serve a client outside the ranges, even while kube-proxy lacks the rule that drops it."""
    assert site.requests(DEAD, kind, host=OUTSIDER) == {LIVE: HALF, None: HALF}


@both_protocols
@pytest.mark.parametrize("verdict", ["drop", "reject"])
def test_forward_firewall(site, kind, verdict):
    """IPVS needs no permission to forward a client's packet. The results are those without the bypass."""
    site.add_firewall("forward", f"ct state new {verdict}")
    assert site.requests(DEAD, kind) == {LIVE: HALF, None: HALF}
    assert site.requests(SUSPECT, kind) == {LIVE: HALF, WORKING: HALF}


def test_working_pod_fails_no_connection(site):
    assert site.requests(SUSPECT, TCP) == {LIVE: REQUESTS}


@pytest.mark.parametrize("datagrams", [[b"query"], [b"slow"], [b"slow", b"slow"]], ids=["single", "slow", "pair"])
def test_working_pod_keeps_its_udp_flows(site, datagrams):
    """No datagram is lost, and the flow stays with the pod that has replied."""
    with site.flows(SUSPECT) as flows:
        for flow, data in itertools.product(flows, datagrams):
            flow.send(data)
            time.sleep(0.1)  # Even without the bypass, conntrack mishandles two first datagrams that arrive in one batch.
        first = [{int(flow.recv(1)) for _ in datagrams} for flow in flows]
        assert first in ([{LIVE}, {WORKING}], [{WORKING}, {LIVE}])
        time.sleep(1)
        for flow in flows:
            flow.send(b"query")
        assert [{int(flow.recv(1))} for flow in flows] == first


def test_one_way_flow_moves_only_without_its_conntrack_entry(site):
    """The speaker deletes the entry once the node cannot be merely paused. IPVS's own entry then does not hold the flow."""
    def pods(flows):
        data = f"one-way {next(SOURCE_PORTS)}".encode()
        for flow in flows:
            flow.send(data)
        procs.wait_until(lambda: len(site.received[data]) == len(flows), PATIENCE_S, "the datagrams")
        time.sleep(1)
        return sorted(site.received[data])

    site.nft(f"delete table {site.family} metallb-bypass")
    with site.flows(SUSPECT) as flows:
        assert pods(flows) == [LIVE, WORKING]
        site.install_bypass()
        assert [pods(flows) for _ in range(2)] == [[LIVE, WORKING]] * 2
        site.run(f"conntrack -D -f ipv{site.version} -p udp --reply-src {site.ip(PODS, WORKING)}")
        assert [pods(flows) for _ in range(3)] == [[LIVE, WORKING], [LIVE, LIVE], [LIVE, LIVE]]
