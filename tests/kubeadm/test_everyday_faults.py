# SPDX-License-Identifier: Apache-2.0
"""Everyday faults and maintenance, on a dual-stack cluster with default timers. See everyday.py."""

import contextlib
import fcntl
import json
import socket
import struct
import time

import pytest

from tests.cluster import netns, traffic
from tests.cluster.markers import requires
from tests.cluster.workloads import ready

from . import everyday, node_loss, release
from .admin import SYSTEM, Admin
from .cluster import KubeadmCluster, unavailable
from .everyday import INGRESS_BGP, INGRESS_L2, failures, layer2_pool, requests, service, surviving_connections

pytestmark = [requires(unavailable), pytest.mark.full]

WEB_VIPS = [f"192.168.1.{number}" for number in range(230, 236)]
WEB, WEB6, WEB_BGP = WEB_VIPS[0], "fd00:1::220", "203.0.113.30"
SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1


def test_single_node_with_its_own_ip_as_the_pool(tmp_path):
    release.build()
    with KubeadmCluster(nodes=1) as cluster:
        admin, ip = Admin(cluster, tmp_path), cluster.node(1).ip4
        admin.follow("how-to/platforms", "Clusters without worker nodes")
        admin.follow("getting-started", "Install with Helm", f"--set 'ipAddressPools.local.addresses={{{ip}/32}}'")
        admin.follow("getting-started", "Create a Service")
        assert cluster.wait_for(lambda: admin.vip("web"), 30, "the VIP") == ip
        assert admin.wait_for_http(ip).startswith("web-")
        # The kernel replies for its own IP before the speaker announces it.
        admin.wait(lambda: cluster.shell("kubectl get servicel2statuses -A -o jsonpath={..status.node}"), "the announcement")
        admin.run("kubectl metallb why web")


@pytest.fixture(scope="module")
def kubeadm():
    release.build()
    with KubeadmCluster(dual_stack=True) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def installation(kubeadm, tmp_path_factory):
    admin = Admin(kubeadm, tmp_path_factory.mktemp("admin"))
    everyday.run_on_workers(kubeadm, "web")
    with everyday.installed(admin) as router:
        kubeadm.apply(*(service(f"web{number}", "web", vip) for number, vip in enumerate([*WEB_VIPS, WEB6, WEB_BGP])))
        yield admin, router


@pytest.fixture
def admin(kubeadm, installation):
    """Waits until both workers serve the web pods."""
    admin, router = installation
    admin.wait(lambda: len(admin.ready_speakers()) == len(kubeadm.nodes), "all speakers")
    node_loss.wait_for_bfd(admin, router)
    admin.wait(lambda: len(node_loss.next_hops(admin, WEB_BGP)) == 2, "routes through both workers")
    for vip in *WEB_VIPS, WEB6:
        admin.wait_for_http(vip)
    return admin


def owner_of(cluster, vip):
    assert cluster.client().curl(vip)
    return cluster.node_of_mac(cluster.client().neighbor(vip))


@pytest.fixture
def set_values(admin):
    """Yields a function that changes Helm values until the test ends."""
    yield lambda values: admin.run(f"helm upgrade metallb metallb-$VERSION.tgz -n {SYSTEM} --reuse-values --wait --set {values}")
    admin.run(f"helm rollback metallb -n {SYSTEM} --wait")


def blip(ns, ifname, seconds=0.1):
    """Sets an interface down and up again. Unlike two runs of ip(8), this takes a predictable time on a busy machine."""
    def body():
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            request = struct.Struct("16sH22x")
            name, flags = request.unpack(fcntl.ioctl(sock, SIOCGIFFLAGS, request.pack(ifname.encode(), 0)))
            fcntl.ioctl(sock, SIOCSIFFLAGS, request.pack(name, flags & ~IFF_UP))
            time.sleep(seconds)
            fcntl.ioctl(sock, SIOCSIFFLAGS, request.pack(name, flags))

    ns.call(body)


def test_short_link_losses_move_nothing(kubeadm, admin):
    """The cluster's link and a second one, which only carries VIPs, each lose carrier and are each set down.

    The BGP VIP is left out because its session has BFD. The kernel flushes its neighbors with the link, and repeats a
    lost ARP request only after 1 s, which exceeds BFD's detection time.
    """
    vip, client = "172.16.0.100", kubeadm.client("second")
    with contextlib.closing(netns.Bridge("second", "02:4b:00:02")) as switch:
        switch.plug(client.ns, "eth1", ["172.16.0.2/24"])
        ports = {node: switch.plug(node.ns, "eth1", [f"172.16.0.{10 + node.index}/24"]) for node in kubeadm.nodes}
        kubeadm.apply(*layer2_pool("second", f"{vip}/32"), service("second", "web", vip))
        admin.wait(lambda: client.curl(vip), "a reply on the second network")
        paths = [(client, [(vip, 80)]), (kubeadm.client(), [(each, 80) for each in (*WEB_VIPS, WEB6)])]
        with requests(paths) as loads, surviving_connections(paths):
            for node in kubeadm.nodes[1:]:
                for link in (switch.ns, ports[node]), (node.ns, "eth1"), (kubeadm.lan.ns, node.port), (node.ns, "eth0"):
                    blip(*link)
                    node.add_routes()
                    time.sleep(1.5)
        kubeadm.kubectl("delete", "service", "second")
    assert [load.failed() for load in loads] == [[], []]


@pytest.mark.parametrize("vip", [WEB, WEB6])
def test_one_of_two_nics_fails(kubeadm, admin, vip):
    """The client has learned the MAC address of the owner's second NIC, which then loses carrier."""
    client, owner = kubeadm.client(), owner_of(kubeadm, vip)
    port = kubeadm.lan.plug(owner.ns, "wlan0")
    try:
        owner.ns.sysctl(net__ipv4__conf__wlan0__arp_ignore=1, net__ipv4__conf__wlan0__rp_filter=0)
        owner.ns.ip("address add 192.168.1.99/24 dev wlan0 metric 600", "address add fd00:1::99/64 dev wlan0 metric 600 nodad")
        mac = json.loads(owner.ns.run(["ip", "-json", "link", "show", "wlan0"]).stdout)[0]["address"]
        time.sleep(8)  # The announcements on the new NIC must be over.
        client.ns.ip(f"neighbor replace {vip} lladdr {mac} dev eth0 nud reachable")
        assert client.curl(vip) and client.neighbor(vip) == mac
        kubeadm.lan.port_set(port, False)
        deadline = time.monotonic() + 2
        with traffic.Load(client, [(vip, 80)], rate=10, timeout=1) as load:
            everyday.sleep_until(deadline + 1)
    finally:
        kubeadm.lan.unplug(port)
    assert max(request.at for request in load.requests) > deadline and failures(load, deadline) == []


def test_power_cut(kubeadm, admin):
    """All kernels return together, but one worker's kubelet starts at least 20 s after the others."""
    client, late = kubeadm.client(), owner_of(kubeadm, WEB)
    (early,) = [node for node in kubeadm.nodes[1:] if node is not late]
    specs = [kubeadm.get("Service", f"web{number}", "default")["spec"] for number in range(len(WEB_VIPS) + 1)]

    def pod_is_reachable():
        """The pod has a new IP, which kube-proxy learns only when the controller manager is back."""
        return all(client.curl(early.ip6 if spec["ipFamilies"] == ["IPv6"] else early.ip4, spec["ports"][0]["nodePort"], timeout=1)
                   for spec in specs)

    def speaker_is_ready():
        return any(pod["spec"]["nodeName"] == early.name and pod["status"]["containerStatuses"][0]["restartCount"]
                   for pod in admin.ready_speakers())

    for node in kubeadm.nodes:
        node.power_off()
    for node in kubeadm.nodes:
        node.boot_kernel()
    try:
        with traffic.ArpProbe(client, WEB_VIPS, interval=0.2) as probe:
            kubeadm.node(1).power_on()
            early.power_on()
            admin.wait(pod_is_reachable, "the first worker's node ports")
            admin.wait(speaker_is_ready, "the first worker's speaker")
            deadline = time.monotonic() + 10
            with traffic.Load(client, [(vip, 80) for vip in (*WEB_VIPS, WEB6)], rate=14, timeout=2) as load:
                everyday.sleep_until(deadline + 10)
    finally:
        late.power_on()
    assert {mac for replies in probe.replies.values() for _, mac in replies} == {early.mac}
    assert max(request.at for request in load.requests) > deadline and failures(load, deadline) == []


def test_rolling_update_keeps_draining_connections(kubeadm, admin, set_values):
    old, new = kubeadm.nodes[1:]
    everyday.deploy_ingress(kubeadm, everyday.pinned_to(old), drain=10)
    set_values("dataPlane.enabled=true,dataPlane.keepConnections=true")
    everyday.wait_for_ingress(admin, old)
    admin.wait(lambda: all("metallb-flows" in node.shell("nft list tables") for node in (old, new)), "flow forwarding")
    paths = everyday.ingress_paths(kubeadm)
    with requests(paths) as loads:
        with surviving_connections(paths):
            everyday.deploy_ingress(kubeadm, everyday.pinned_to(new))
            admin.wait(lambda: kubeadm.client().neighbor(INGRESS_L2) == new.mac
                       and node_loss.next_hops(admin, INGRESS_BGP) == {new.bgp_ip4}, "both VIPs to move")
        everyday.wait_for_ingress(admin, new)
    assert [load.failed() for load in loads] == [[], []]


def test_network_blip_with_mark_pods_not_ready(kubeadm, admin, set_values):
    """Only node2 may announce "edge". The blip lasts until the operator has marked an interchangeable pod, which is longer than a client waits."""
    node, edge = kubeadm.node(2), "192.168.1.210"
    for app in "plain", "db":
        everyday.run_on_workers(kubeadm, app)
    only_node = [{"matchLabels": {"kubernetes.io/hostname": node.name}}]
    kubeadm.apply(*layer2_pool("dmz", f"{edge}/32", nodeSelectors=only_node), service("edge", "web", edge),
                  service("plain", "plain"), service("db", "db", clusterIP="None"))
    set_values("markPodsNotReady=true,dataPlane.enabled=false,dataPlane.keepConnections=false")
    admin.wait_for_http(edge)

    def marked():
        events = kubeadm.api.list("Event", "default", fieldSelector="reason=NodeDown")
        return {event["involvedObject"]["name"].partition("-")[0] for event in events}

    def lease():
        return kubeadm.get("Lease", node.name, "kube-node-lease")

    paths = [(kubeadm.client(), [(edge, 80)])]
    # The blip outlasts TCP's retransmission after 6.2 s, and the next ones follow after 12.6 s and 25.4 s.
    with requests(paths) as (load,), surviving_connections(paths, timeout=30):
        renewed = lease()  # A Lease renewal right after the report would prevent all marking.
        admin.wait(lambda: lease() != renewed, "a Lease renewal")
        kubeadm.lan.port_block(node.port, True)
        try:
            kubeadm.wait_for(marked, 12, "a marked pod", interval=0.05)
        finally:
            kubeadm.lan.port_block(node.port, False)
        ended = time.monotonic()
        admin.wait(lambda: all(map(ready, kubeadm.pods("default"))), "the kubelet to restore readiness")
    assert (marked(), everyday.failures(load, since=ended - 1)) == ({"plain"}, [])


class NameServer(traffic.Worker):
    """Resolves every name to the IPv4 address `ip`. While `down` is set, it only records the clients in `ignored`."""

    def __init__(self, ns, ip):
        super().__init__(ns)
        self._record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 30, 4) + socket.inet_aton(ip)
        self.down, self.ignored = False, set()

    def body(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.bind(("0.0.0.0", 53))
            self.ready()
            while not self.stopping.is_set():
                if not traffic.readable(sock, 0.1):
                    continue
                query, peer = sock.recvfrom(512)
                end = query.index(b"\0", 12) + 5  # of the question
                record = self._record if query[end - 3] == 1 else b""
                if self.down:
                    self.ignored.add(peer[0])
                else:
                    sock.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, bool(record), 0, 0) + query[12:end] + record, peer)


@pytest.mark.spoils_cluster
def test_dns_outage_with_a_named_api_server(kubeadm, admin, installation):
    """The speakers lose their API connections while DNS is silent. The name leads to an IP that the kubelets do not use."""
    control_plane, *workers = kubeadm.nodes
    router = installation[1]
    env = [{"name": "KUBERNETES_SERVICE_HOST", "value": "kubernetes.default.svc"}, {"name": "KUBERNETES_SERVICE_PORT", "value": "6443"}]
    pod = {"containers": [{"name": "speaker", "env": env}], "dnsPolicy": "None",
           "dnsConfig": {"nameservers": [kubeadm.router.ip4, "192.0.2.1"]}}

    def resets():
        return [router.neighbor(node.bgp_ip4)["connectionsDropped"] for node in workers]

    with NameServer(kubeadm.router.ns, control_plane.bgp_ip4) as dns:
        kubeadm.kubectl("-n", SYSTEM, "patch", "daemonset", "metallb-speaker", "-p", json.dumps({"spec": {"template": {"spec": pod}}}))
        admin.run(f"kubectl -n {SYSTEM} rollout status daemonset/metallb-speaker --timeout=3m")
        node_loss.wait_for_bfd(admin, router)
        before, dns.down = resets(), True
        control_plane.shell(f"iptables -I INPUT -d {control_plane.bgp_ip4} -p tcp --dport 6443 -j REJECT --reject-with tcp-reset;"
                            f"ss -K src {control_plane.bgp_ip4} sport 6443")
        paths = [(kubeadm.client(), [(WEB, 80)]), (kubeadm.router, [(WEB_BGP, 80)])]
        with traffic.ArpProbe(kubeadm.client(), WEB_VIPS, interval=0.2) as probe, requests(paths) as loads:
            admin.wait(lambda: dns.ignored >= {node.ip4 for node in workers}, "a DNS query from each worker")
            time.sleep(22)  # The resolver gives up after 20 s.
            ended = time.monotonic()
    assert all(probe.longest_gap(vip) < 1 and probe.replies[vip][-1][0] > ended - 1 for vip in WEB_VIPS)
    assert (resets(), [load.failed() for load in loads]) == (before, [[], []])
