# SPDX-License-Identifier: Apache-2.0
"""The cluster and the checks that the tests of all kernels share."""

import contextlib
import socket
import subprocess
import sys
import time

import pytest

from tests.cluster import Cluster, traffic
from tests.cluster.images import PROJECT
from tests.e2e.bgp.bgp_lab import MY_ASN, peer
from tests.e2e.data_plane.dataplane import backends, peers, set_keep_connections
from tests.e2e.data_plane.spread import UdpFlows, udp_pods
from tests.e2e.lab import SYSTEM, Lab, install
from tests.support.bgp.routers import Frr

VLAN_VIP, BGP_VIP, VRF_VIP = "192.0.2.100", "198.51.100.1", "203.0.113.100"
PORTS = [{"name": name.lower(), "protocol": name, "port": 80, "targetPort": 8080} for name in ("TCP", "UDP")]
LISTEN_PORT = 1179


@contextlib.contextmanager
def started_lab(heartbeat_timeout, keep_connections):
    """Starts the cluster and creates all Services up front, because GuestNode.join() stops the EndpointSlice controller."""
    with Cluster(nodes=1, faults=False) as cluster:
        install(cluster)
        # An emulated node can stall for longer than the default heartbeatTimeout.
        settings = {"heartbeatTimeout": heartbeat_timeout, "bgpListenPort": LISTEN_PORT}
        cluster.api.patch("MetalLB", "metallb", {"spec": {"speakerConfig": settings}}, SYSTEM)
        set_keep_connections(cluster, keep_connections)
        lab = Lab(cluster)
        lab.backend("web", replicas=1)
        for name, addresses in (("lan", None), ("vlan", [f"{VLAN_VIP}/32"]), ("bgp", [f"{BGP_VIP}/32"]), ("vrf", [f"{VRF_VIP}/32"])):
            lab.pool(name, addresses)
            policy = "SingleStack" if addresses else "RequireDualStack"
            lab.service(name, {"metallb.io/address-pool": name}, selector={"app": "web"}, ipFamilyPolicy=policy, ports=PORTS)
            lab.wait_addresses(name, 1 if addresses else 2)
        lab.l2("lan", ipAddressPools=["lan"])
        yield lab


@pytest.fixture(name="lab", scope="module")
def lab_fixture():
    with started_lab("10s", keep_connections=True) as lab:
        yield lab


def only(node):
    return [{"matchLabels": {"kubernetes.io/hostname": node.name}}]


def responders(client, address):
    """Returns the MAC addresses in all replies to two seconds of ARP requests or neighbor solicitations."""
    with (traffic.NdpProbe if ":" in address else traffic.ArpProbe)(client, [address], interval=0.2) as probe:
        time.sleep(2)
    return {mac for _, mac in probe.replies[address]}


def wait_served(guest, client, address, node):
    """Waits until `node` is the only responder for the VIP and an HTTP request through that node succeeds."""
    guest.wait(lambda: responders(client, address) == {node.mac}, f"only {node.name} replying for {address}")
    guest.wait(lambda: client.curl(address) and client.neighbor(address) == node.mac, f"an HTTP reply from {address}")


def lan_vips(lab, guest):
    """Returns the VIPs of the LAN in the guest's IP families."""
    return [vip for vip in lab.addresses("lan") if ":" not in vip or guest.plan.ip6 in guest.addresses]


def announce_from(lab, guest, node):
    """Moves the IPv4 and IPv6 VIPs of the LAN to a node."""
    lab.api.patch("L2Advertisement", "lan", {"spec": {"nodeSelectors": only(node)}}, SYSTEM)
    for address in lan_vips(lab, guest):
        wait_served(guest, lab.cluster.client(), address, node)


def streams(lab, guest, count=8):
    targets = [(address, 80) for address in lan_vips(lab, guest)]
    return traffic.Streams(lab.cluster.client(), targets, count=count, timeout=60, interval=0.3, size=4000)


def wait_flow_rules(lab, guest):
    native = lab.cluster.nodes[0]
    family = "ip6" if guest.plan.ip6 in guest.addresses else "ip"
    guest.wait(lambda: peers(native, family) and "dup to" in guest.run("nft list chain ip metallb-flows flood || true"),
               "rules on both nodes")


def assert_keeps_connections(lab, guest):
    """Asserts that connections survive a VIP move to the guest and back, which tests flow forwarding on both kernels."""
    native = lab.cluster.nodes[0]
    wait_flow_rules(lab, guest)
    announce_from(lab, guest, native)
    for successor in (guest, native):
        with streams(lab, guest) as connections:
            announce_from(lab, guest, successor)
        assert not connections.broken, f"after the move to {successor.name}"


def gratuitous(sniffer, address):
    return [frame for frame in sniffer.arp(address) if frame.gratuitous]


def check_vlan(lab, guest):
    """A VIP advertised on a VLAN interface is reachable in that VLAN only, and is announced after a bond failover."""
    client = guest.attach(3, "192.0.2.2")
    guest.run(
        "ip link add bond0.100 link bond0 up type vlan id 100",
        "ip address add 192.0.2.1/24 dev bond0.100",
        # The host may lack VLAN support, so the client's switch is in the guest: eth2 is the trunk, eth3 the access port.
        "ip netns add switch",
        "ip link set eth2 netns switch up",
        "ip link set eth3 netns switch up",
        "ip -n switch link add br0 up type bridge",
        "ip -n switch link add eth2.100 link eth2 master br0 up type vlan id 100",
        "ip -n switch link set eth3 master br0",
    )
    lab.l2("vlan", ipAddressPools=["vlan"], interfaces=["bond0.100"], nodeSelectors=only(guest))
    wait_served(guest, client, VLAN_VIP, guest)
    assert responders(lab.cluster.client(), VLAN_VIP) == set()

    def quiet():
        with traffic.Sniffer(client.ns) as sniffer:
            time.sleep(3)
        return not gratuitous(sniffer, VLAN_VIP)

    guest.wait(quiet, "the end of the initial announcements")
    (backup,) = {"eth0", "eth1"} - {guest.run("cat /sys/class/net/bond0/bonding/active_slave").strip()}
    with traffic.Sniffer(client.ns) as sniffer:
        guest.run(f"ip link set bond0 type bond active_slave {backup}")
        lab.wait(lambda: gratuitous(sniffer, VLAN_VIP), 30, "gratuitous ARP on the VLAN")


@contextlib.contextmanager
def bfd_router(lab, guest, machine, node_ip, **spec):
    """Yields an FRR router once its BFD session with the guest is up."""
    neighbor = {"address": node_ip, "local": machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90, "bfd": ""}
    with contextlib.closing(Frr(machine.ns, [neighbor], bfd="!")) as frr:
        frr.start()
        peer(lab, machine.ip4, machine.name, bfdProfile="slow", nodeSelectors=only(guest), **spec)
        guest.wait(lambda: frr.bfd_session(node_ip).get("status") == "up", f"BFD with {machine.name}")
        yield frr


def check_vrf(lab, guest):
    """A router that is reachable only in a VRF gets HTTP replies from a BGP VIP and a layer 2 VIP. BFD runs in both VRFs,
    and the speaker listens in the router's.
    """
    local, router = "203.0.113.1", guest.attach(4, "203.0.113.2")
    guest.run("ip link add red up type vrf table 10", "ip link set eth4 master red up", f"ip address add {local}/24 dev eth4")
    lab.custom("BFDProfile", "slow", {"receiveInterval": 2000, "transmitInterval": 1000, "detectMultiplier": 10})
    default_vrf = bfd_router(lab, guest, lab.cluster.client("router"), guest.plan.ip4)
    with default_vrf, bfd_router(lab, guest, router, local, vrf="red") as frr:
        lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["bgp"]})
        assert guest.wait(lambda: frr.route(f"{BGP_VIP}/32"), "the route")["next_hops"] == {local}
        router.ns.call(lambda: socket.create_connection((local, LISTEN_PORT), 10)).close()
        # The pods are in the default VRF. Leak routes between the VRFs only now, to prove that the BGP session came up
        # without leaked routes.
        pods = lab.cluster.nodes[0].plan
        guest.run(f"ip route add {pods.pod_cidr4} via {pods.ip4} dev bond0 vrf red", f"ip route add {router.ip4} dev eth4")
        guest.wait(lambda: router.curl(BGP_VIP), f"an HTTP reply from {BGP_VIP}")
    lab.l2("vrf", ipAddressPools=["vrf"], interfaces=["eth4"], nodeSelectors=only(guest))
    guest.wait(lambda: router.curl(VRF_VIP), f"an HTTP reply from {VRF_VIP}")


def add_endpoint(lab, service, node, ips):
    """Creates the EndpointSlices for a pod with these IPv4 and IPv6 addresses, because their controller has stopped."""
    for kind, ip in zip(("IPv4", "IPv6"), ips):
        lab.api.request("POST", f"/apis/discovery.k8s.io/v1/namespaces/{lab.namespace}/endpointslices", {
            "metadata": {"name": f"{service}-{node.name}-{kind.lower()}", "labels": {"kubernetes.io/service-name": service}},
            "addressType": kind,
            "ports": [{"name": port["name"], "protocol": port["protocol"], "port": 8080} for port in PORTS],
            "endpoints": [{"addresses": [ip], "nodeName": node.name, "conditions": {"ready": True}}],
        })


@pytest.fixture(name="guest_pod", scope="module")
def guest_pod_fixture(lab, guest):
    """Adds an endpoint on the guest to the Service "lan", and yields the hostname that the endpoint replies with. The
    endpoint's HTTP server runs on the host and routes its replies through the guest.
    """
    pod, client = lab.cluster.client("pod"), lab.cluster.client()
    for peer_ip, gateway in zip((client.ip4, client.ip6), guest.addresses):
        pod.run(["ip", "route", "add", peer_ip, "via", gateway])
    add_endpoint(lab, "lan", guest, (pod.ip4, pod.ip6))
    with subprocess.Popen([*pod.prefix, sys.executable, PROJECT / "tests/cluster/images/backend.py"]) as server:
        try:
            yield guest.wait(lambda: pod.curl(pod.ip4, 8080), "the server").split()[0]
        finally:
            server.kill()


def wait_backends(lab, guest, count):
    def reached(address):
        with contextlib.suppress(OSError):  # kube-proxy does not change IPVS and iptables atomically.
            return len(backends(lab.cluster.client(), address)) == count
        return False

    guest.wait(lambda: all(map(reached, lab.addresses("lan"))), f"replies from {count} pod(s)")


def assert_bypasses_dead_node(lab, guest, guest_pod):
    """Powers off the other node, which also runs the operator. The guest must own the VIPs, with replies from both pods."""
    client, addresses = lab.cluster.client(), lab.addresses("lan")
    with contextlib.ExitStack() as stack:
        flows = [stack.enter_context(contextlib.closing(UdpFlows(client, address, 6))) for address in addresses]
        assert all(len(set(udp_flows.pods())) == 2 for udp_flows in flows)
        lab.cluster.nodes[0].kill()
        guest.wait(lambda: "updated the bypass" in guest.log(), "the bypass")
        assert all(backends(client, address) == {guest_pod} for address in addresses)
        # A UDP flow that got replies stays with its pod for 6 s. Only the speaker can move it: no controller removes the endpoint.
        guest.wait(lambda: all(map(udp_pods, flows)), "replies on all UDP sockets")
        assert all(set(udp_flows.pods()) == {guest_pod} for udp_flows in flows)
