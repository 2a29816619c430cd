# SPDX-License-Identifier: Apache-2.0
"""Replies leave through a pool's return gateway. The nodes' default route leads to a host that forwards nothing.

The pool "dmz" is the example in docs/how-to/host-networks.md, in layer 2 mode. The pool "routed" has another gateway,
which peers with node2. FRR installs no routes in the kernel, so static routes stand in for them.
"""

import contextlib
import json
import re
import shlex
import socket
import subprocess
import time
import types

import pytest
import yaml

from tests.cluster import Cluster, cni, traffic
from tests.cluster.images import PROJECT
from tests.cluster.real import no_nftables_mode
from tests.e2e.admission.webhook import policies
from tests.e2e.bgp.bgp_lab import MY_ASN, peer
from tests.e2e.cli.status_output import status
from tests.e2e.data_plane.dataplane import backends, bypasses, pings, set_data_plane, wait_rules
from tests.e2e.data_plane.return_gateway import add_network, download, entries, replies
from tests.e2e.data_plane.spread import pod_nodes, remote_buckets
from tests.e2e.install.metallb_resource import conditions
from tests.e2e.lab import SYSTEM, Lab, install, wait_installed
from tests.support import crashes
from tests.support.bgp.routers import Frr

PORTS = [{"name": name.lower(), "protocol": name, "port": 80, "targetPort": 8080} for name in ("TCP", "UDP")]
ROUTED = ["203.0.113.0/28", "2001:db8:113::/124"]
TIMEOUT = 60


def example():
    blocks = re.findall(r"```yaml\n(.*?)```", (PROJECT / "docs/how-to/host-networks.md").read_text(), re.DOTALL)
    return next(yaml.safe_load(block) for block in blocks if "returnGateways" in block)


def announce_from(lab, *nodes, **spec):
    names = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node.name for node in nodes]}
    lab.api.patch("L2Advertisement", "l2", {"spec": {"nodeSelectors": [{"matchExpressions": [names]}], **spec}}, SYSTEM)


def set_gateways(lab, pool, gateways):
    lab.api.patch("IPAddressPool", pool, {"spec": {"returnGateways": gateways}}, SYSTEM)


def wait_replies(lab, targets):
    for machine, vip in targets:
        lab.wait(lambda: replies(machine, vip, count=3, timeout=1) == 3, TIMEOUT, f"replies from {vip}")


def targets(lab, pools=("dmz", "routed")):
    return [(lab.networks[pool].client, vip) for pool in pools for vip in lab.vips[pool]]


def streams(lab):
    return traffic.Streams(lab.networks["dmz"].client, [(vip, 80) for vip in lab.vips["dmz"]], 12, timeout=30, size=3000)


def use_gateways(lab):
    set_gateways(lab, "routed", lab.networks["routed"].gateways)
    set_gateways(lab, "dmz", example()["spec"]["returnGateways"])
    lab.wait(lambda: all(len(entries(node)) == 14 for node in lab.cluster.nodes), TIMEOUT, "the entries of both pools")
    wait_replies(lab, targets(lab))


def owner_of(lab, vip):
    """Returns the node to which the firewall sends the VIP's traffic."""
    mac = lab.networks["dmz"].ns.run(["ip", "neighbor", "show", vip]).stdout.partition("lladdr ")[2].split()[0]
    return next(node for node in lab.cluster.nodes if mac in node.ns.run(["ip", "link"]).stdout)


def move_to(lab, node):
    announce_from(lab, node, spreadConnections=False)
    lab.wait(lambda: all(owner_of(lab, vip) is node for vip in lab.vips["dmz"]), TIMEOUT, f"the VIPs on {node.name}")


@pytest.fixture(name="lab", scope="module", params=["iptables-overlay", "nftables-routed"])
def _lab(request):
    mode, network = request.param.split("-")
    if mode == "nftables" and no_nftables_mode():
        pytest.skip(no_nftables_mode())
    with Cluster(nodes=3, faults=False, proxy_mode=mode, overlay=network == "overlay") as cluster, contextlib.ExitStack() as stack:
        dmz, routed = add_network(stack, cluster, 1, "192.0.2"), add_network(stack, cluster, 2, "198.51.100")
        for node in cluster.nodes:
            node.ns.ip(*(f"route replace default via {ip}" for ip in (cluster.client().ip4, cluster.client().ip6)))
        routed.ns.ip(f"route add {ROUTED[0]} via 198.51.100.2", f"route add {ROUTED[1]} via 2001:db8:2::2")
        install(cluster)
        set_data_plane(cluster, True, keep_connections=True)
        lab = Lab(cluster)
        lab.networks, lab.vips = {"dmz": dmz, "routed": routed}, {"dmz": [], "routed": []}
        lab.pool("dmz", example()["spec"]["addresses"])
        lab.pool("routed", ROUTED)
        lab.l2(ipAddressPools=["dmz"], interfaces=["eth1"])
        announce_from(lab, cluster.nodes[0])
        lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["routed"]})
        neighbor = {"address": "198.51.100.2", "local": routed.gateways[0], "asn": MY_ASN, "families": "4", "hold": 90}
        frr = stack.enter_context(contextlib.closing(Frr(routed.ns, [neighbor])))
        frr.start()
        peer(lab, routed.gateways[0], nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": cluster.nodes[1].name}}])
        lab.backend("web", replicas=3, anti_affinity=True)
        for pool, vips in lab.vips.items():
            for policy in "Cluster", "Local":
                name = f"{pool}-{policy.lower()}"
                lab.service(name, {"metallb.io/address-pool": pool}, selector={"app": "web"}, ports=PORTS,
                            externalTrafficPolicy=policy, ipFamilyPolicy="RequireDualStack")
                vips += lab.wait_addresses(name, 2)
            for vip in vips:
                lab.wait_served(vip)
        lab.wait(lambda: frr.route(f"{lab.vips['routed'][0]}/32"), TIMEOUT, "the BGP route")
        wait_rules(cluster)
        cluster.nodes[0].ns.ip("route add blackhole default table 7900")  # another program's table
        use_gateways(lab)
        yield lab


def test_only_with_the_field(lab):
    for pool in lab.vips:
        set_gateways(lab, pool, None)
    for node in lab.cluster.nodes:
        lab.wait(lambda: not entries(node) and "metallb-return" not in node.ns.run(["nft", "list", "tables"]).stdout,
                 TIMEOUT, "no rules")
    wait_replies(lab, [(lab.networks["dmz"], vip) for vip in lab.vips["dmz"]])
    assert [replies(client, vip, count=2, timeout=0.3) for client, vip in targets(lab)] == [0] * 8
    use_gateways(lab)
    assert lab.cluster.nodes[0].ns.run(["ip", "route", "show", "table", "7900"]).stdout.strip() == "blackhole default"


def test_traffic(lab):
    for client, vip in targets(lab):
        assert (replies(client, vip), replies(client, vip, socket.SOCK_DGRAM), pings(client, vip)) == (6, 6, True), vip
        download(client, vip)
    for client, vip in targets(lab, ["dmz"]):
        with pytest.raises(ConnectionRefusedError):
            client.ns.call(lambda: socket.create_connection((vip, 81), 5))
    for network in lab.networks.values():
        counters = network.ns.run(["nstat", "-as"]).stdout
        assert "IpFragFails" in counters and "Icmp6OutPktTooBigs" in counters


def test_icmp_errors_of_the_node(lab):
    """The node tells the client that its packets are too large for the route to the pods."""
    node, client, vip = lab.cluster.nodes[0], lab.networks["dmz"].client, lab.vips["dmz"][2]
    (pod,) = [pod for pod in lab.cluster.pods(lab.namespace, app="web") if pod["spec"]["nodeName"] == node.name]
    route = f"{pod['status']['podIP']} dev " + node.ns.run(["ip", "route", "get", pod["status"]["podIP"]]).stdout.split()[2]
    node.ns.ip(f"route add {route} table 5 mtu lock 1000", "rule add lookup 5")
    with traffic.Streams(client, [(vip, 80)], 2, size=20000) as connections:
        pass
    node.ns.ip("rule delete lookup 5", "route flush table 5")
    assert not connections.broken and "mtu 1000" in client.ns.run(["ip", "route", "get", vip]).stdout


def test_other_traffic_keeps_its_path(lab):
    """Pods, nodes and neighbors of the gateway get their replies directly, and a node IP does not use the gateway."""
    node, dmz = lab.cluster.nodes[0], lab.networks["dmz"]
    pod = next(item for item in lab.cluster.containers(lab.namespace, "web-") if item["node"] == node.name)
    neighbor = lab.cluster.client("neighbor")
    lab.cluster.lan.unplug(neighbor.port)
    dmz.switch.plug(neighbor.ns, addresses=["192.0.2.50/24", "2001:db8:1::50/64"])
    for vip in lab.vips["dmz"]:
        assert replies(node, vip) == replies(neighbor, vip) == 6
        url = f"http://[{vip}]/" if ":" in vip else f"http://{vip}/"
        node.ns.run(["nsenter", f"--net=/proc/{pod['pid']}/ns/net", "curl", "-gsfm5", *[url] * 6, "--fail-early"])
    assert not pings(dmz.client, "192.0.2.1")


def test_repair(lab):
    node = lab.cluster.nodes[0]
    before = entries(node)
    for family in "-4", "-6":
        node.ns.run(["ip", family, "rule", "flush", "protocol", "177"])
        node.ns.run(["ip", family, "route", "flush", "table", "all", "protocol", "177"])
    node.ns.run(["nft", "delete", "table", "ip", "metallb-return"])
    wait_replies(lab, targets(lab, ["dmz"]))
    assert entries(node) == before


def wait_doctor(lab, *texts):
    lab.wait(lambda: all(text in status(lab.cluster.kubeconfig, "doctor")[1] for text in texts), TIMEOUT, f"doctor naming {texts}")


def wait_failure(lab, service, text):
    def fails():
        code, output = status(lab.cluster.kubeconfig, "why", service, "-n", lab.namespace)[:2]
        return code == 1 and text in " ".join(output.split())

    lab.wait(fails, TIMEOUT, f"why failing with {text!r}")


def test_leftover_kube_proxy_rules(lab):
    """Beside Cilium, kube-proxy's rules count only while kube-proxy runs. The speaker reports that, and keeps its own rules."""
    node = lab.cluster.nodes[0]
    node.ns.ip("link add cilium_host type bridge")
    time.sleep(17)
    assert "DataPlaneUnavailable" not in conditions(lab.cluster)
    node.proxy.stop()
    wait_failure(lab, "dmz-cluster", "cannot use the return gateway: Cilium's eBPF proxy")
    wait_replies(lab, targets(lab, ["dmz"]))
    node.proxy.start()
    lab.wait(lambda: "DataPlaneUnavailable" not in conditions(lab.cluster), TIMEOUT, "the condition to clear")
    node.ns.ip("link delete cilium_host")


def test_strict_rp_filter(lab):
    """doctor's fix is enough, even if the filter uses the packet mark. The pool has no L2Advertisement."""
    node, (client, vip) = lab.cluster.nodes[1], targets(lab, ["routed"])[0]
    node.ns.sysctls({"net.ipv4.conf.all.rp_filter": 1, "net.ipv4.conf.all.src_valid_mark": 1})
    assert replies(client, vip, count=1, timeout=0.5) == 0
    wait_doctor(lab, f"rp_filter=1 on interface eth2 of {node.name}", "sysctl -w net/ipv4/conf/eth2/rp_filter=2")
    node.ns.sysctls({"net.ipv4.conf.eth2.rp_filter": 2})
    assert replies(client, vip, count=20) == 20
    node.ns.sysctls({"net.ipv4.conf.all.rp_filter": 0})


def test_gateway_not_on_link(lab):
    node = lab.cluster.nodes[2]
    node.ns.ip("address delete 198.51.100.3/24 dev eth2")
    wait_doctor(lab, node.name, "198.51.100.254 of pool routed is not on-link")
    path = f"replies: from {lab.vips['routed'][0]} through the return gateway 198.51.100.254"
    assert path in status(lab.cluster.kubeconfig, "plan", "--cluster")[1]
    why = status(lab.cluster.kubeconfig, "why", "routed-cluster", "-n", lab.namespace)[1]
    assert path in why and f"{node.name}: replies do not use the return gateway: 198.51.100.254" in why
    lab.wait(lambda: node.name in conditions(lab.cluster).get("ReturnGatewayUnavailable", {}).get("message", ""), TIMEOUT, "the condition")
    node.ns.ip("address add 198.51.100.3/24 dev eth2")
    lab.wait(lambda: "ReturnGatewayUnavailable" not in conditions(lab.cluster), TIMEOUT, "the condition to clear")


def test_restart_changes_nothing(lab):
    node = lab.cluster.nodes[0]
    old = lab.speaker(node.name)["pod"]
    with subprocess.Popen([*node.ns.prefix(), "ip", "monitor", "rule", "route"], stdout=subprocess.PIPE, text=True) as monitor:
        try:
            lab.api.delete("Pod", old, SYSTEM)
            lab.wait(lambda: (lab.speaker(node.name) or {}).get("pod") not in (None, old), TIMEOUT, "a new speaker")
            wait_installed(lab.cluster)
            node.ns.ip("rule delete priority 901")
            lab.wait(lambda: len(entries(node)) == 14, TIMEOUT, "the new speaker's repair")
        finally:
            monitor.terminate()
        assert len([line for line in monitor.stdout if "Deleted" in line and "proto 177" in line]) == 1


def test_upgrade(lab):
    """Connections survive the replacement of all speakers."""
    old = {lab.speaker(node.name)["pod"] for node in lab.cluster.nodes}
    with streams(lab) as connections:
        lab.api.patch("MetalLB", "metallb", {"spec": {"speakerConfig": {"bgpGracefulShutdownTime": "4s"}}}, SYSTEM)
        lab.wait(lambda: not old & {pod["metadata"]["name"] for pod in lab.api.list("Pod", SYSTEM)}, 180, "new speakers on all nodes")
        wait_installed(lab.cluster)
    assert not connections.broken


def forget_path_mtus(lab):
    """Linux does this after ten minutes, and for IPv6 often after 30 seconds."""
    for pod in lab.cluster.containers(lab.namespace, "web-"):
        for family in "-4", "-6":
            lab.cluster.node(pod["node"]).ns.run(["nsenter", f"--net=/proc/{pod['pid']}/ns/net", "ip", family, "route", "flush", "cache"])


def test_keep_and_spread_connections(lab):
    """The firewall's ICMP errors arrive at the new owner, and must still reach the pods."""
    client, nodes = lab.networks["dmz"].client, lab.cluster.nodes
    wait_rules(lab.cluster)
    with streams(lab) as connections:
        move_to(lab, nodes[1])
        forget_path_mtus(lab)
        assert not connections.verify()
        announce_from(lab, *nodes, spreadConnections=True)
        lab.wait(lambda: all(map(remote_buckets, nodes)), TIMEOUT, "the spreading rules")
        forget_path_mtus(lab)
    assert not connections.broken
    for vip in lab.vips["dmz"][2:]:
        lab.wait(lambda: backends(client, vip, count=40) == set(pod_nodes(lab)), TIMEOUT, "replies from all pods")
    move_to(lab, nodes[0])


def test_owner_loses_the_gateway(lab):
    """The VIPs leave a node without an IP in the gateway's subnet. If no node has one, they stay announced."""
    dmz, nodes, vips = lab.networks["dmz"], lab.cluster.nodes, lab.vips["dmz"][::2]
    announce_from(lab, *nodes)
    with contextlib.ExitStack() as stack:
        for remaining in 2, 1, 0:
            owner = owner_of(lab, vips[0])
            address = f"192.0.2.{nodes.index(owner) + 1}/24 dev eth1"
            stack.callback(owner.ns.ip, f"address add {address}")
            with traffic.Load(dmz.client, [(vips[0], 80)], rate=20, timeout=0.9) as load:
                wait_replies(lab, [(dmz.client, vip) for vip in vips])
                owner.ns.ip(f"address delete {address}")
                if remaining:
                    lab.wait(lambda: owner not in [owner_of(lab, vip) for vip in vips], TIMEOUT, "the move")
                    wait_replies(lab, [(dmz.client, vip) for vip in vips])
                    print(f"longest gap: {load.longest_gap():.2f} s")
        wait_failure(lab, "dmz-cluster", "cannot use the return gateway: 192.0.2.254 of pool dmz is not on-link")
        with traffic.ArpProbe(types.SimpleNamespace(ns=dmz.ns, ip4=dmz.gateways[0]), vips, interval=0.05) as probe:
            lab.wait(lambda: all(probe.replies[vip] for vip in vips), TIMEOUT, "ARP replies")
    wait_replies(lab, targets(lab, ["dmz"]))
    move_to(lab, nodes[0])


def test_routes_follow_the_gateways(lab):
    """All nodes peer with a router on the cluster network, which is not the gateways' network."""
    routed, nodes, router = lab.networks["routed"], lab.cluster.nodes, lab.cluster.client()
    vip = lab.vips["routed"][0]

    def wait_hops(*expected):
        def hops():
            paths = json.loads(frr.vtysh(f"show bgp ipv4 unicast {vip}/32 json") or "{}").get("paths", [])
            return {path["nexthops"][0]["ip"] for path in paths}

        start = time.monotonic()
        lab.wait(lambda: hops() == {node.plan.ip4 for node in expected}, TIMEOUT, f"routes from {[node.name for node in expected]}")
        print(f"{len(expected)} next hops after {time.monotonic() - start:.2f} s")

    def set_carrier(node, up):
        routed.switch.port_set(routed.ports[node.name], up)

    neighbors = [{"address": node.plan.ip4, "local": router.ip4, "asn": MY_ASN, "families": "4", "hold": 90} for node in nodes]
    with contextlib.closing(Frr(router.ns, neighbors)) as frr:
        frr.start()
        peer(lab, router.ip4, "all")
        wait_hops(*nodes)
        for lost in 1, 2:
            set_carrier(nodes[lost - 1], False)
            wait_hops(*nodes[lost:])
        set_carrier(nodes[2], False)
        wait_hops(*nodes)
        for node in nodes:
            set_carrier(node, True)

        # node3 moves to another rack, where the firewall has another IP.
        routed.ns.ip("address add 198.51.101.254/24 dev eth0", f"route add {vip} via 198.51.101.3")
        nodes[2].ns.ip("address delete 198.51.100.3/24 dev eth2", "address add 198.51.101.3/24 dev eth2")
        wait_hops(*nodes[:2])
        set_gateways(lab, "routed", [*routed.gateways, "198.51.101.254"])
        wait_hops(*nodes)
        wait_replies(lab, targets(lab, ["routed"]))
        lab.api.delete("BGPPeer", "all", SYSTEM)
    routed.ns.ip(f"route delete {vip}", "address delete 198.51.101.254/24 dev eth0")
    nodes[2].ns.ip("address delete 198.51.101.3/24 dev eth2", "address add 198.51.100.3/24 dev eth2")
    use_gateways(lab)


def test_undo_without_the_pod_network(lab):
    """Runs the commands of the troubleshooting page while no pod is reachable."""
    page = (PROJECT / "docs/how-to/troubleshooting.md").read_text()
    section = page.partition("## Undo a change without the pod network")[2].partition("\n## ")[0]
    commands = [shlex.split(line)[1:] for line in section.splitlines() if line.startswith("    kubectl")]
    *edit, undo = commands
    lab.api.patch("MetalLB", "metallb", {"spec": {"speakerConfig": {"bgpListenPort": 1790}}}, SYSTEM)

    def listeners():
        return sum(":1790 " in node.ns.run(["ss", "-ltn"]).stdout for node in lab.cluster.nodes)

    lab.wait(lambda: listeners() == 3, 180, "speakers with the setting")
    wait_installed(lab.cluster)
    # The outage also fails the liveness probes. If it lasts for three of them, the kubelet stops these containers.
    for component in "controller", "webhook-server":
        for pod in lab.cluster.pods(SYSTEM, component=component):
            crashes.expect(pod["metadata"]["name"], 0)
    with contextlib.ExitStack() as stack:
        for node in lab.cluster.nodes:
            stack.enter_context(cni.rules(node.ns, "prerouting", 'iifname "pod*" drop', "inet", -400))
        with pytest.raises(Exception, match="failed calling webhook"):
            set_gateways(lab, "dmz", None)
        for command in edit:
            lab.cluster.kubectl(*command)
        lab.wait(lambda: all(len(entries(node)) == 7 for node in lab.cluster.nodes), TIMEOUT, "the entries of one pool")
        lab.api.patch("MetalLB", "metallb", {"spec": {"speakerConfig": {"bgpListenPort": None}}}, SYSTEM)
        lab.cluster.kubectl(*undo)
        lab.wait(lambda: listeners() == 0, 180, "the previous speakers")
    wait_installed(lab.cluster)
    lab.wait(lambda: "Fail" in policies(lab.cluster), 120, "the operator restoring the webhooks")
    use_gateways(lab)


def test_removal(lab):
    """The rules go away with the field and with the data plane, and only then."""
    nodes = lab.cluster.nodes
    kept = [line for line in entries(nodes[0]) if "eth1" in line]
    set_gateways(lab, "routed", None)
    lab.wait(lambda: all(len(entries(node)) == 7 for node in nodes), TIMEOUT, "the entries of one pool")
    assert [line for line in entries(nodes[0]) if "eth1" in line] == kept
    set_data_plane(lab.cluster, False)
    for node in nodes:
        assert not entries(node) and "metallb" not in node.ns.run(["nft", "list", "tables"]).stdout
    assert "blackhole" in nodes[0].ns.run(["ip", "route", "show", "table", "7900"]).stdout
    wait_doctor(lab, "replies do not use the return gateway: dataPlane.enabled")
    set_data_plane(lab.cluster, True, keep_connections=True)
    use_gateways(lab)


@pytest.mark.spoils_cluster
def test_failover(lab):
    """The next owner has its rules before the VIP moves, and bypasses the dead pod."""
    dmz, vips = lab.networks["dmz"], lab.vips["dmz"][:2]
    wait_replies(lab, targets(lab, ["dmz"]))
    owner = owner_of(lab, vips[0])
    announce_from(lab, *lab.cluster.nodes)
    others = [node for node in lab.cluster.nodes if node is not owner]
    assert all(len(entries(node)) == 14 for node in others)
    lab.cluster.control_plane.stop_controllers()
    owner.kill()
    lab.wait(lambda: all(map(bypasses, others)), TIMEOUT, "the bypass")
    assert all(len(backends(dmz.client, vip)) == 2 for vip in vips)
