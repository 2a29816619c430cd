# SPDX-License-Identifier: Apache-2.0
"""Sends client traffic through a cluster of two nodes: a virtual machine with Debian's kernel (the guest), and a node
on the host's kernel. The guest boots once for all tests.
"""

import contextlib
import json
import socket
import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.e2e.bgp.bgp_lab import MY_ASN, global_hops, host_prefix, paths, peer
from tests.e2e.cli import plugin
from tests.e2e.cli.doctor import PROXY
from tests.e2e.data_plane.dataplane import backends, pings
from tests.e2e.data_plane.return_gateway import client_behind, download, replies
from tests.e2e.data_plane.spread import remote_buckets
from tests.e2e.lab import SYSTEM
from tests.kernel import debian, vm
from tests.kernel.checks import (  # noqa: F401
    PORTS, add_endpoint, announce_from, assert_bypasses_dead_node, assert_keeps_connections, check_vlan, check_vrf, guest_pod_fixture,
    lab_fixture, only, responders, streams, wait_backends, wait_flow_rules, wait_served,
)
from tests.kernel.node import NICS, GuestNode
from tests.support.bgp.routers import Frr

pytestmark = [pytest.mark.full, requires(vm.unavailable)]


@pytest.fixture(name="guest", scope="module")
def _guest(lab):
    cluster = lab.cluster
    with vm.boot(cluster.lan.ns, cluster.state, NICS, debian.current_kernel()) as machine:
        print("guest kernel:", machine.run("uname -r"))
        guest = GuestNode(cluster, machine)
        guest.join()
        guest.use_proxy("nftables")
        yield guest


def test_keep_connections(lab, guest):
    guest.use_proxy("nftables")
    assert_keeps_connections(lab, guest)


def test_keep_connections_during_stall(lab, guest):
    """After a VIP move, connections survive if the previous owner, which holds their conntrack entries, stalls for less
    than heartbeatTimeout.
    """
    wait_flow_rules(lab, guest)
    announce_from(lab, guest, guest)
    with streams(lab, guest) as connections:
        announce_from(lab, guest, lab.cluster.nodes[0])
        assert not connections.verify(), "before the stall"
        guest.stall(3)
    assert not connections.broken


def test_bond(lab, guest):
    """Open and new connections work after the bond's active interface fails."""
    announce_from(lab, guest, guest)
    active = guest.run("cat /sys/class/net/bond0/bonding/active_slave").strip()
    with streams(lab, guest) as connections:
        guest.run(f"ip link set {active} down")
        lab.cluster.client().flush_neighbors()
        for address in lab.addresses("lan"):
            wait_served(guest, lab.cluster.client(), address, guest)
    guest.run(f"ip link set {active} up")
    assert not connections.broken


@pytest.mark.parametrize("kind", ["macvlan", "ipvlan"])
def test_no_duplicate_replies(lab, guest, kind):
    client, address = lab.cluster.client(), lab.addresses("lan")[0]
    announce_from(lab, guest, guest)
    guest.run(f"ip link add {kind}0 link bond0 up type {kind} mode {'l2' if kind == 'ipvlan' else 'bridge'}")
    guest.wait(lambda: f"{kind}0" in guest.log(), "the speaker using the device")
    with traffic.ArpProbe(client, [address], interval=3) as probe:
        time.sleep(1)  # long enough for exactly one ARP request
    guest.run(f"ip link delete {kind}0")
    assert [mac for _, mac in probe.replies[address]] == [guest.mac]


def test_vlan(lab, guest):
    check_vlan(lab, guest)


def test_vrf(lab, guest):
    check_vrf(lab, guest)


def proxy_findings(lab, *command):
    """Returns the plugin's findings about kube-proxy."""
    report = json.loads(plugin.run(*command, "-o", "json", "--kubeconfig", lab.cluster.kubeconfig)[1])
    return [item for item in (report if command == ("doctor",) else report["findings"]) if item["check"] == "kube-proxy"]


def test_ipvs_strict_arp(lab, guest):
    """In IPVS mode, kube-proxy assigns every VIP to the guest. The guest replies to ARP for them, and the plugin names it,
    until kube-proxy restarts with strictARP. Editing the ConfigMap is not enough.
    """
    native, client, address = lab.cluster.nodes[0], lab.cluster.client(), lab.addresses("lan")[0]
    announce_from(lab, guest, native)
    guest.run("sysctl net.ipv4.conf.all.arp_ignore=0")  # kube-proxy never restores the default.
    guest.use_proxy("ipvs", strict_arp=False)
    lab.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kube-proxy", "namespace": "kube-system"},
                    "data": {"config.conf": PROXY.replace("strictARP: false", "strictARP: true")}})
    guest.wait(lambda: responders(client, address) == {native.mac, guest.mac}, "two responders without strictARP")
    guest.wait(lambda: proxy_findings(lab, "status")[0]["severity"] == "bad", "the plugin's finding")
    for command in ["status"], ["doctor"], ["why", f"{lab.namespace}/lan"]:
        (found,) = proxy_findings(lab, *command)
        assert f"without strictARP on {guest.name}:" in found["message"] and "restart daemonset kube-proxy" in found["command"]

    guest.use_proxy("ipvs")
    guest.wait(lambda: proxy_findings(lab, "status")[0]["severity"] == "ok", "the end of the finding")
    announce_from(lab, guest, guest)
    assert f"{address}:80" in guest.run("ipvsadm -Lnc"), "the request did not go through IPVS"
    announce_from(lab, guest, native)


def test_ipvs_keep_connections(lab, guest):
    guest.use_proxy("ipvs")
    assert_keeps_connections(lab, guest)


def test_ipvs_return_gateway(lab, guest):
    """Replies leave through a second router on the nodes' own network, and not by the default route."""
    guest.use_proxy("ipvs")
    firewall, default, addresses = lab.cluster.client("firewall"), lab.cluster.client(), lab.addresses("lan")
    announce_from(lab, guest, guest)
    with contextlib.ExitStack() as stack:
        client = client_behind(stack, firewall.ns, 1)
        for ip in default.ip4, default.ip6:
            guest.run(f"ip route add default via {ip}")
            stack.callback(guest.run, f"ip route delete default via {ip}")
        assert [replies(client, address, count=1, timeout=2) for address in addresses] == [0, 0]
        lab.api.patch("IPAddressPool", "lan", {"spec": {"returnGateways": [firewall.ip4, firewall.ip6]}}, SYSTEM)
        for address in addresses:
            guest.wait(lambda address=address: replies(client, address, count=1), f"a reply from {address}")
            assert (replies(client, address, timeout=30), replies(client, address, socket.SOCK_DGRAM, timeout=30)) == (6, 6)
            assert pings(client, address)
            download(client, address)
        assert client.ip4 in guest.run("ipvsadm -Lnc"), "the requests did not go through IPVS"
    lab.api.patch("IPAddressPool", "lan", {"spec": {"returnGateways": None}}, SYSTEM)


def test_ipvs_spread_connections(lab, guest, guest_pod):
    """Connections that IPVS tracks survive when spreadConnections hashes them to the other node, and when the VIP moves."""
    guest.use_proxy("ipvs")
    native = lab.cluster.nodes[0]
    announce_from(lab, guest, guest)
    wait_backends(lab, guest, 2)
    lab.api.patch("Service", "lan", {"spec": {"externalTrafficPolicy": "Local"}}, lab.namespace)
    wait_backends(lab, guest, 1)
    with streams(lab, guest, 16) as connections:
        lab.api.patch("L2Advertisement", "lan", {"spec": {"spreadConnections": True, "nodeSelectors": None}}, SYSTEM)
        guest.wait(lambda: remote_buckets(native), "the spreading rules")
        wait_backends(lab, guest, 2)
        connections.verify()
        announce_from(lab, guest, native)
    assert set(connections.backends.values()) == {guest_pod} and not connections.broken


def test_ipvs_bgp(lab, guest, guest_pod):
    """BGP with BFD serves both families and both policies. IPVS assigns each VIP to the node, but none becomes a next hop or the router ID."""
    guest.use_proxy("ipvs")
    router, local_pod = lab.cluster.client(), lab.cluster.client("pod")
    (remote_pod,) = lab.cluster.pods(lab.namespace, app="web")
    lab.pool("routed", ["203.0.113.240/28", "2001:db8:77::10/124"])
    lab.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
    lab.custom("BFDProfile", "routed", {"receiveInterval": 3000, "transmitInterval": 1000, "detectMultiplier": 15})
    vips = {}
    for name, policy in ("elsewhere", "Local"), ("cluster", "Cluster"), ("local", "Local"):
        lab.service(name, {"metallb.io/address-pool": "routed"}, ipFamilyPolicy="RequireDualStack", externalTrafficPolicy=policy, ports=PORTS)
        add_endpoint(lab, name, lab.cluster.nodes[0], [item["ip"] for item in remote_pod["status"]["podIPs"]])
        vips[name] = lab.wait_addresses(name, 2)
    add_endpoint(lab, "local", guest, (local_pod.ip4, local_pod.ip6))
    # kube-proxy updates the health check last, after IPVS and iptables.
    port = lab.get("local")["spec"]["healthCheckNodePort"]
    lab.cluster.wait_for(lambda: all(router.curl(ip, port) for ip in guest.addresses), vm.TIMEOUT_S, "kube-proxy's rules", interval=3)

    sessions = list(zip("46", guest.addresses, (router.ip4, router.ip6)))
    neighbors = [{"address": node_ip, "local": ip, "asn": MY_ASN, "families": family, "hold": 90, "bfd": ""} for family, node_ip, ip in sessions]
    with contextlib.closing(Frr(router.ns, neighbors, bfd="!")) as frr:
        frr.start()
        for i, (family, node_ip, router_ip) in enumerate(sessions):
            peer(lab, router_ip, f"tor{family}", bfdProfile="routed", nodeSelectors=only(guest))
            guest.wait(lambda: frr.bfd_session(node_ip).get("status") == "up", f"BFD over IPv{family}")
            for name, pod in ("cluster", remote_pod["metadata"]["name"]), ("local", guest_pod):
                vip = vips[name][i]
                reply = guest.wait(lambda: router.curl(vip), f"an HTTP reply from {vip}")
                assert (router_ip in reply) == (name == "local"), "only policy Local keeps the client's IP"
                assert backends(router, vip) == {pod}
                assert global_hops(paths(frr, host_prefix(vip))) == {node_ip}
                assert vip in guest.run("ipvsadm -Lnc"), "the requests did not go through IPVS"
            assert not frr.route(host_prefix(vips["elsewhere"][i]))
            assert frr.neighbor(node_ip)["remoteRouterId"] not in guest.run("ip address show kube-ipvs0")


@pytest.mark.spoils_cluster
def test_ipvs_ping_and_bypass(lab, guest, guest_pod):
    """In IPVS mode, the VIPs reply to ping, and traffic bypasses the pod on a dead node."""
    guest.use_proxy("ipvs")
    client, addresses = lab.cluster.client(), lab.addresses("lan")
    lab.api.patch("Service", "lan", {"spec": {"externalTrafficPolicy": "Cluster"}}, lab.namespace)
    announce_from(lab, guest, guest)
    wait_backends(lab, guest, 2)
    guest.wait(lambda: all(pings(client, address) for address in addresses), "echo replies")
    assert_bypasses_dead_node(lab, guest, guest_pod)
