# SPDX-License-Identifier: Apache-2.0
"""Flow forwarding, spreadConnections, returnGateways and markPodsNotReady break nothing that works without them.

Each node has its IP and the default route on eth0. eth1 leads to a stateful firewall with a client behind it. The tests
with default settings come first.
"""

import contextlib
import itertools
import re
import socket
import time

import pytest

from tests.cluster import Cluster
from tests.cluster.images import PROJECT
from tests.e2e.bgp.bgp_lab import replace_speaker
from tests.e2e.data_plane.dataplane import backends, set_keep_connections, wait_owner, wait_rules
from tests.e2e.data_plane.defaults import TIMEOUT, replace_speakers, wait_no_rules
from tests.e2e.data_plane.return_gateway import add_network, entries, replies
from tests.e2e.data_plane.spread import remote_buckets
from tests.e2e.lab import SYSTEM, Lab, install, pod_ready, repeat_write, wait_installed
from tests.e2e.layer2.timing import PREEMPTION_S

_numbers = itertools.count(1)


@pytest.fixture(name="site", scope="module")
def _site():
    with Cluster(nodes=3, faults=False) as cluster, contextlib.ExitStack() as stack:
        dmz = add_network(stack, cluster, 1, "192.0.2")
        for node in cluster.nodes:
            node.ns.ip(*(f"route replace default via {ip}" for ip in (cluster.client().ip4, cluster.client().ip6)))
        install(cluster)
        settled_at = time.monotonic() + PREEMPTION_S
        lab = Lab(cluster)
        lab.dmz, lab.keeps = dmz, False
        lab.pool("lan", [cluster.plan.pool4(), cluster.plan.pool6()])
        lab.pool("dmz", ["192.0.2.100-192.0.2.199", "2001:db8:1::1000/120"])
        lab.l2("lan", ipAddressPools=["lan"])
        lab.l2("dmz", ipAddressPools=["dmz"], interfaces=["eth1"])
        lab.backend("web", replicas=3, anti_affinity=True)
        (last,) = [pod for pod in cluster.pods(lab.namespace, app="web") if pod["spec"]["nodeName"] == cluster.nodes[2].name]
        lab.api.patch("Pod", last["metadata"]["name"], {"metadata": {"labels": {"last": "true"}}}, lab.namespace)
        time.sleep(max(0, settled_at - time.monotonic()))  # Until then, node1 would not keep its VIPs.
        yield lab


@pytest.fixture(name="lab")
def _lab(site):
    if not site.keeps:
        set_keep_connections(site.cluster, True)
        site.keeps = True
    wait_rules(site.cluster)
    return site


def announce(lab, pool, *nodes, spread=False):
    selectors = [{"matchLabels": {"kubernetes.io/hostname": node.name}} for node in nodes]
    repeat_write(lambda: lab.api.patch("L2Advertisement", pool, {"spec": {"nodeSelectors": selectors, "spreadConnections": spread}}, SYSTEM))


def use_gateways(lab, enabled):
    repeat_write(lambda: lab.api.patch("IPAddressPool", "dmz", {"spec": {"returnGateways": lab.dmz.gateways if enabled else None}}, SYSTEM))
    lab.wait(lambda: all(bool(entries(node)) == enabled for node in lab.cluster.nodes), TIMEOUT, "the routing rules")


@contextlib.contextmanager
def service(lab, pool, client, **spec):
    """Yields the VIPs of a dual-stack Service that node1 owns and the other nodes can take."""
    name = f"web-{next(_numbers)}"
    announce(lab, pool, lab.cluster.nodes[0])
    lab.service(name, {"metallb.io/address-pool": pool}, ipFamilyPolicy="RequireDualStack", **{"selector": {"app": "web"}, **spec})
    try:
        vips = lab.wait_addresses(name, 2)
        for vip in vips:
            lab.wait(lambda vip=vip: replies(client, vip, count=3, timeout=1) == 3, TIMEOUT, f"replies from {vip}")
        # The replies can come from the node that had the IP in an earlier test.
        wait_next_hop(lab, lab.dmz if pool == "dmz" else client, vips, is_node1=True)
        announce(lab, pool, *lab.cluster.nodes)
        yield vips
    finally:
        lab.api.delete("Service", name, lab.namespace)


def wait_next_hop(lab, neighbor, vips, is_node1):
    """Waits until a machine on the VIPs' network sends to node1, or to another node."""
    own = lab.cluster.nodes[0].ns.run(["ip", "link"]).stdout

    def matches(vip):
        mac = neighbor.ns.run(["ip", "neighbor", "show", vip]).stdout.partition("lladdr ")[2][:17]
        return mac and (mac in own) == is_node1

    lab.wait(lambda: all(map(matches, vips)), TIMEOUT, "node1's announcement" if is_node1 else "the move")


def wait_moved(lab, neighbor, vips):
    wait_next_hop(lab, neighbor, vips, is_node1=False)


class Listeners(contextlib.ExitStack):
    """Connections whose clients send only on request, like those of server-sent events or a watch."""

    def __init__(self, client, vips):
        super().__init__()
        self.socks = [self.enter_context(client.ns.call(lambda vip=vip: socket.create_connection((vip, 80), 30))) for vip in vips * 5]
        self.exchange(b"GET /echo HTTP/1.1\r\n\r\n")

    def exchange(self, line=b"event\n"):
        for sock in self.socks:
            sock.sendall(line)
            assert sock.recv(1000).endswith(b"\n")

    def assert_reset(self):
        for sock in self.socks:
            with pytest.raises(ConnectionResetError):
                sock.recv(1)


@contextlib.contextmanager
def silent(lab):
    """node1 is without power during the block."""
    node = lab.cluster.nodes[0]
    lab.dmz.switch.port_block(lab.dmz.ports[node.name], True)
    try:
        with node.paused():
            yield
    finally:
        lab.dmz.switch.port_block(lab.dmz.ports[node.name], False)
        wait_installed(lab.cluster)


def pause(lab, vips):
    """Pauses node1 until the VIPs have moved, and waits until the client has the new owner's MAC address for good."""
    with silent(lab):
        wait_moved(lab, lab.cluster.client(), vips)
    for vip in vips:
        assert wait_owner(lab, vip) is not lab.cluster.nodes[0]
    wait_moved(lab, lab.cluster.client(), vips)


def test_held_segment_gets_its_reset(site):
    """By default, the new owner holds a keepalive probe during the pause grace. The client sends no second one."""
    client = site.cluster.client()
    with service(site, "lan", client, selector={"last": "true"}) as vips, Listeners(client, vips) as listeners, silent(site):
        wait_moved(site, client, vips)
        for sock in listeners.socks:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 600)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        listeners.assert_reset()
    wait_no_rules(site)


def test_previous_owner_fails_after_a_pause(site):
    client = site.cluster.client()
    with service(site, "lan", client, selector={"last": "true"}) as vips, Listeners(client, vips) as listeners:
        pause(site, vips)
        listeners.exchange()
        with silent(site):
            listeners.assert_reset()
    wait_no_rules(site)


def test_service_on_a_shared_vip_is_deleted(site):
    """No rule of kube-proxy is left that would cause a reset."""
    def has_port(node):
        services = node.ns.run(["nft", "list", "set", "ip", "metallb-flows", "services"], check=False).stdout
        return re.search(r" \. 80\b", services) or "/deleted" in node.ns.run(["iptables-save"]).stdout

    client, annotations = site.cluster.client(), {"metallb.io/address-pool": "lan", "metallb.io/allow-shared-ip": "key"}
    announce(site, "lan", site.cluster.nodes[0])
    for name, port in ("deleted", 80), ("kept", 81):
        site.service(name, annotations, selector={"last": "true"}, ports=[{"port": port, "targetPort": 8080}])
        vips = site.wait_addresses(name)
        annotations = {**annotations, "metallb.io/loadBalancerIPs": vips[0]}
    site.wait_served(vips[0], TIMEOUT)
    assert wait_owner(site, vips[0]) is site.cluster.nodes[0]
    announce(site, "lan", *site.cluster.nodes)
    with Listeners(client, vips) as listeners:
        pause(site, vips)
        listeners.exchange()
        site.api.delete("Service", "deleted", site.namespace)
        site.wait(lambda: not any(map(has_port, site.cluster.nodes)), TIMEOUT, "no rules for the port")
        for sock in listeners.socks:
            sock.sendall(b"\n")
        listeners.assert_reset()
    site.api.delete("Service", "kept", site.namespace)


@pytest.mark.parametrize("pool", ["lan", "dmz"])
def test_drain_and_power_off(lab, pool):
    """The new owner's speaker is replaced in between, which must not end the connections. The firewall checks sequence numbers."""
    nodes = lab.cluster.nodes
    client, neighbor = (lab.dmz.client, lab.dmz) if pool == "dmz" else (lab.cluster.client(),) * 2
    use_gateways(lab, pool == "dmz")
    with service(lab, pool, client, selector={"last": "true"}) as vips, Listeners(client, vips) as listeners:
        announce(lab, pool, nodes[1])
        wait_moved(lab, neighbor, vips)
        listeners.exchange()
        replace_speaker(lab.cluster, nodes[1])
        wait_installed(lab.cluster)
        if pool == "lan":
            listeners.exchange()
        with silent(lab):
            listeners.assert_reset()


def spread(lab, pool):
    announce(lab, pool, *lab.cluster.nodes, spread=True)
    lab.wait(lambda: remote_buckets(lab.cluster.nodes[0]) > 600, TIMEOUT, "the spreading rules")


@pytest.mark.parametrize("strict", [[0, 1, 2], [2]], ids=["all", "one"])
def test_spread_with_strict_rp_filter(lab, strict):
    """The client is on eth1, and spread frames arrive on eth0."""
    use_gateways(lab, False)
    with service(lab, "dmz", lab.dmz, externalTrafficPolicy="Local") as vips, contextlib.ExitStack() as stack:
        for node in (lab.cluster.nodes[i] for i in strict):
            node.ns.sysctls({"net.ipv4.conf.all.rp_filter": 1})
            stack.callback(node.ns.sysctls, {"net.ipv4.conf.all.rp_filter": 0})
        spread(lab, "dmz")
        lab.wait(lambda: replies(lab.dmz, vips[0], count=30, timeout=0.3) == 30, 30, "replies to all requests")
        assert [len(backends(lab.dmz, vip, count=60)) for vip in vips] == [1 if len(strict) == 3 else 2, 3]
        stack.close()
        lab.wait(lambda: len(backends(lab.dmz, vips[0])) == 3, TIMEOUT, "replies from all pods")


@pytest.mark.parametrize("spreads", [False, True], ids=["owner", "spread"])
def test_clients_beside_the_return_gateway(lab, spreads):
    """One client has a route through node1's eth0. Another is in a second subnet of eth1."""
    nodes, internal, second = lab.cluster.nodes, lab.cluster.client(), lab.cluster.client(f"second{spreads:d}")
    lab.cluster.lan.unplug(second.port)
    lab.dmz.switch.plug(second.ns, addresses=[f"198.51.100.5{spreads:d}/24", f"2001:db8:2::5{spreads:d}/64"])
    for number, node in enumerate(nodes, 1):
        node.ns.ip(f"address replace 198.51.100.{number}/24 dev eth1", f"address replace 2001:db8:2::{number}/64 dev eth1")
    use_gateways(lab, True)
    with service(lab, "dmz", lab.dmz.client, externalTrafficPolicy="Local" if spreads else "Cluster") as vips:
        internal.ns.ip(f"route replace {vips[0]} via {nodes[0].plan.ip4}", f"route replace {vips[1]} via {nodes[0].plan.ip6}")
        second.ns.ip(*(f"route replace {vip} dev eth0" for vip in vips))
        if spreads:
            spread(lab, "dmz")
        for vip in vips:
            lab.wait(lambda vip=vip: len(backends(lab.dmz.client, vip)) == 3, TIMEOUT, "replies from all pods")
        assert [replies(client, vip, count=8, timeout=2) for client in (internal, second) for vip in vips] == [8] * 4


def test_internal_client_after_a_move(lab):
    """Forwarded segments arrive from a peer, like those of the gateway's clients, but their replies keep their path."""
    nodes, internal = lab.cluster.nodes, lab.cluster.client()

    def route(node):
        internal.ns.ip(f"route replace {vips[0]} via {node.plan.ip4}", f"route replace {vips[1]} via {node.plan.ip6}")

    use_gateways(lab, True)
    with service(lab, "dmz", lab.dmz.client, selector={"last": "true"}) as vips:
        route(nodes[0])
        with Listeners(internal, vips) as listeners:
            route(nodes[1])
            listeners.exchange()
            with silent(lab):
                listeners.assert_reset()


def test_only_endpoints_are_marked(site):
    """Two DaemonSets use the host network, and only one has a Service."""
    def ready(app):
        return sum(map(pod_ready, site.cluster.pods(site.namespace, app=app)))

    for app, port in ("endpoint", 8101), ("bystander", 8102):
        container = {"name": "backend", "image": "backend", "env": [{"name": "PORT", "value": str(port)}]}
        template = {"metadata": {"labels": {"app": app}}, "spec": {"hostNetwork": True, "containers": [container]}}
        site.cluster.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": app, "namespace": site.namespace},
                            "spec": {"selector": {"matchLabels": {"app": app}}, "template": template}})
    site.service("endpoint", type="ClusterIP", ports=[{"port": 8101}])
    site.cluster.kubectl("apply", "-k", PROJECT / "config/mark-pods-not-ready")
    replace_speakers(site, {"markPodsNotReady": True})
    site.wait(lambda: ready("endpoint") == ready("bystander") == 3, TIMEOUT, "the pods")
    operators = {pod["spec"]["nodeName"] for pod in site.cluster.pods(SYSTEM, component="controller")}
    with next(node for node in site.cluster.nodes if node.name not in operators).paused():
        site.wait(lambda: ready("endpoint") == 2, TIMEOUT, "the mark")
        time.sleep(2)  # The operator writes all marks at once.
        assert ready("bystander") == 3
