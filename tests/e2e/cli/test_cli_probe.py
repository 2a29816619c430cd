# SPDX-License-Identifier: Apache-2.0
"""Breaks a working Service in each way that troubleshooting.md lists, and in others. `kubectl metallb why --probe`, run on a
client outside the cluster, must name the cause or the part of the path in its first lines, whatever the Events say. If metallb-c
itself does not assign or announce the VIP, an alert must notice that, and `kubectl describe` must name the cause.
If the guides give a fix, the fix must make the Service reachable again.
"""

import contextlib
import dataclasses
import re
import socket
import struct
import threading
import time
import typing

import pytest

from tests.cluster.api import path_of
from tests.cluster.cni import rules
from tests.e2e.bgp.bfd_lab import PROFILE, router_fixture  # noqa: F401
from tests.e2e.bgp.bgp_lab import POOL4, peer, set_backend, statuses
from tests.e2e.bgp.frrk8s_lab import CRD, crd_apply, set_external, set_internal
from tests.e2e.cli.outages import EXCLUDE, operator_down, status_head, strict_arp_off, webhook_down
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.data_plane.dataplane import set_data_plane
from tests.e2e.lab import SYSTEM, set_network, wait_installed
from tests.e2e.layer2.firewall import GOSSIP, GOSSIP_TCP, HEARTBEATS, blocked_ports
from tests.e2e.layer2.other_hosts import configured_on
from tests.e2e.monitoring.prometheus import lasting_alerts, query_fixture  # noqa: F401
from tests.support.bgp.routers import ASN

FIRST_LINES = 12
TIMEOUT = 45
NETWORK = "which leaves the network before the node"
NODE = "the fault is on the node or in its pods"
FORGED = ("AllocationFailed", "ChangeReverted", "NotAnnounced", "announceFailed", "AddressConflict", "AnnouncementSuppressed")
LOCAL = {"externalTrafficPolicy": "Local"}
PENDING, UNANNOUNCED = "MetalLBServicePending", "MetalLBServiceNotAnnounced"
NO_SESSION = "no established BGP session"
DUAL = {"ipFamilyPolicy": "RequireDualStack"}


class Scene:
    """A working Service "web" with one pod, and a client. With BGP, the client is the router."""

    def __init__(self, lab, undo, frr, spec):
        self.lab, self.undo, self.frr, self.nodes = lab, undo, frr, lab.cluster.nodes
        self.client = frr.machine if frr else lab.cluster.client()
        self.client.flush_neighbors()
        if frr:
            lab.pool(addresses=[POOL4])
            lab.custom("BGPAdvertisement", "bgp", {})
            lab.custom("BFDProfile", "fast", PROFILE)
            peer(lab, frr.machine.ip4, connectTime="1s")
        else:
            lab.pool()
            lab.l2()
        lab.backend("web", replicas=1)
        lab.service("web", **spec)
        self.vips = lab.wait(lambda: lab.addresses("web"), TIMEOUT, "the VIPs")
        lab.wait(lambda: "reports announcing" in self.why().stdout, TIMEOUT, "the announcement")
        lab.wait(lambda: all(self.client.curl(vip, timeout=1) for vip in self.vips), TIMEOUT, "replies")
        self.vip, self.port = self.vips[-1], 80  # what the client expects to work
        self.owner = None if frr else lab.wait_single_owner(self.vip)

    def why(self, *args, machine=None):
        argv = [PROGRAM, "why", f"{self.lab.namespace}/web", "--kubeconfig", self.lab.cluster.kubeconfig, *args]
        return (machine or self.client).ns.run(argv, check=False)

    def has_reply(self):
        self.client.flush_neighbors()
        return bool(self.client.curl(self.vip, self.port, timeout=1))

    def during(self, context):
        return self.undo.enter_context(context)

    def patch(self, kind, name, **spec):
        self.lab.api.patch(kind, name, {"spec": spec}, self.lab.namespace if kind in ("Service", "Deployment") else SYSTEM)

    def delete(self, kind, name):
        self.lab.api.delete(kind, name, self.lab.namespace if kind == "Service" else SYSTEM)

    def replace(self, kind, name, **spec):
        """Recreates a configuration object with these fields, so that it has no previous version to fall back to."""
        old = self.lab.api.get(kind, name, SYSTEM)
        self.delete(kind, name)
        self.lab.custom(kind, name, {**old["spec"], **spec}, old["apiVersion"].partition("/")[2])

    def recreate(self, change=lambda: None, **service):
        """Deletes the Service, makes the change, and creates the Service again."""
        self.delete("Service", "web")
        self.lab.wait(lambda: not self.lab.api.list("ServiceL2Status", SYSTEM), TIMEOUT, "the withdrawal")
        change()
        self.lab.service("web", **service)

    def move_pool(self, cidr):
        """Gives the layer 2 pool another range, and waits until a node announces the Service's new VIP."""
        self.patch("IPAddressPool", "pool", addresses=[cidr])
        self.vip = cidr.partition("/")[0]
        self.lab.wait(lambda: self.lab.addresses("web") == [self.vip], TIMEOUT, "the new VIP")
        self.lab.wait(lambda: re.search(r"node \S+ reports announcing", self.why().stdout), TIMEOUT, "the announcement")

    def filter(self, machines, hook, rule, family="inet"):
        for machine in machines:
            text = f"table {family} fault {{ chain fault {{ type filter hook {hook} priority -300; {rule}; }}; }}\n"
            machine.ns.run(["nft", "-f", "-"], input=text)
            self.undo.callback(machine.ns.run, ["nft", "delete", "table", family, "fault"], check=False)

    def sysctl(self, node, name, value, normal):
        node.ns.sysctls({name: value})
        self.undo.callback(node.ns.sysctls, {name: normal})

    def route_config(self, *lines):
        self.frr.vtysh("configure terminal", f"router bgp {ASN}", *lines)


@dataclasses.dataclass
class Fault:
    inject: typing.Callable
    texts: tuple
    bgp: bool
    outage: bool  # the client gets no reply
    status: int
    alert: typing.Optional[str]
    describe: typing.Optional[str]  # part of a Warning's message
    spec: dict


FAULTS = {}


def fault(*texts, bgp=False, outage=True, status=1, alert=None, describe=None, **spec):
    """Registers a fault, with the texts that the first lines must contain and the fields of the working Service.

    The decorated function injects the fault. It can return a function that applies the fix from the guides.
    """

    def register(inject):
        FAULTS[inject.__name__] = Fault(inject, texts, bgp, outage, status, alert, describe, spec)
        return inject

    return register


# ---- the Service stays pending ----


@fault("has no external IP", "1 of 1", "Fix: add addresses to the pool", alert=PENDING, describe="1 of 1")
def pool_exhausted(s):
    def take_the_ip():
        s.patch("IPAddressPool", "pool", addresses=[f"{s.vip}/32"])
        s.lab.service("other")
        s.lab.wait_addresses("other")

    s.recreate(take_the_ip)
    return lambda: s.patch("IPAddressPool", "pool", addresses=[s.lab.cluster.plan.pool4()])


@fault("in spec.externalIPs of", "Fix: remove the IPs from spec.externalIPs", alert=PENDING, describe="in spec.externalIPs of")
def pool_blocked_by_external_ips(s):
    def block():
        s.patch("IPAddressPool", "pool", addresses=[f"{s.vip}/32"])
        s.lab.service("other", type="ClusterIP", externalIPs=[s.vip])

    s.recreate(block)
    return lambda: s.patch("Service", "other", externalIPs=None)


@fault("has no external IP", "namespace not selected", alert=PENDING, describe="namespace not selected")
def pool_for_another_namespace(s):
    s.recreate(lambda: s.patch("IPAddressPool", "pool", serviceAllocation={"namespaces": ["other"]}))


@fault("has no external IP", "labels not selected", alert=PENDING, describe="labels not selected")
def pool_for_other_labels(s):
    selectors = [{"matchLabels": {"tier": "public"}}]
    s.recreate(lambda: s.patch("IPAddressPool", "pool", serviceAllocation={"serviceSelectors": selectors}))


@fault("has no external IP", "autoAssign is false", alert=PENDING, describe="autoAssign is false")
def no_auto_assign(s):
    s.recreate(lambda: s.patch("IPAddressPool", "pool", autoAssign=False))
    return lambda: s.lab.api.patch("Service", "web", {"metadata": {"annotations": {"metallb.io/address-pool": "pool"}}}, s.lab.namespace)


@fault("has no external IP", "Fix: create an IPAddressPool", alert=PENDING, describe="no valid IPAddressPool")
def no_pool(s):
    s.recreate(lambda: s.delete("IPAddressPool", "pool"))
    return s.lab.pool


@fault("has no external IP", "Fix: create an IPAddressPool", alert=PENDING, describe="no valid IPAddressPool")
def pool_deleted(s):
    s.delete("IPAddressPool", "pool")


@fault("is ignored", "Fix: recreate the Service without spec.loadBalancerClass")
def another_class(s):
    s.recreate(loadBalancerClass="example.org/lb")
    return s.recreate


@fault("is ignored", "replace the Gateway's spec.addresses")
def class_of_a_gateway(s):
    s.recreate(loadBalancerClass="gateway.nginx.org/nginx-gateway-controller")


@fault("has no external IP", "the operator has spec.replicas: 0", alert="MetalLBNoLeader")
def no_operator(s):
    def stop():
        s.during(operator_down(s.lab))
        s.lab.wait(lambda: not s.lab.cluster.pods(SYSTEM, component="controller"), TIMEOUT, "deletion of the operator pods")

    s.recreate(stop)


@fault("in spec.externalIPs, which is not announced", "metallb.io/loadBalancerIPs")
def wanted_ip_in_external_ips(s):
    s.vip = s.lab.cluster.plan.pool4().split("-")[1]
    s.patch("Service", "web", externalIPs=[s.vip])


# ---- no node announces the VIP ----


@fault("no L2Advertisement or BGPAdvertisement selects pool pool", alert=UNANNOUNCED, describe="selects pool pool")
def no_advertisement(s):
    s.delete("L2Advertisement", "l2")


@fault("selects pool pool6", alert=UNANNOUNCED, describe="selects pool pool6", **DUAL)
def no_advertisement_for_the_ipv6_pool(s):
    ipv4, ipv6 = s.lab.api.get("IPAddressPool", "pool", SYSTEM)["spec"]["addresses"]

    def split_the_pool():
        s.patch("L2Advertisement", "l2", ipAddressPools=["pool"])
        s.patch("IPAddressPool", "pool", addresses=[ipv4])
        s.lab.pool("pool6", addresses=[ipv6])

    s.recreate(split_the_pool, **DUAL)
    s.vip = s.lab.wait_addresses("web", 2)[-1]
    s.lab.wait_single_owner(s.vips[0])


@fault("no advertisement selects both the Service and a node", alert=UNANNOUNCED, describe="no advertisement selects both")
def no_eligible_node(s):
    s.patch("L2Advertisement", "l2", nodeSelectors=[{"matchLabels": {"rack": "9"}}])


@fault("spec.selector matches no running pod")
def no_endpoint(s):
    s.patch("Service", "web", selector={"app": "wep"})


@fault("its nodes have the label", "ignoreExcludeLB", alert=UNANNOUNCED, describe="its nodes have the label")
def all_nodes_excluded(s):
    for node in s.nodes:
        s.lab.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: ""}}})
        s.undo.callback(s.lab.api.patch, "Node", node.name, {"metadata": {"labels": {EXCLUDE: None}}})


@fault("its nodes have the NetworkUnavailable condition", alert=UNANNOUNCED, describe="NetworkUnavailable")
def network_unavailable(s):
    for node in s.nodes:
        set_network(s.lab.cluster, node, False)
        s.undo.callback(set_network, s.lab.cluster, node, True)


@fault("BAD node node", "is Down", "Fix: check the node's power",
       alert="MetalLBNodeUnhealthy", describe="its nodes are unreachable", **LOCAL)
def only_pod_on_a_dead_node(s):
    s.owner.partition()
    s.undo.callback(s.owner.heal)


@fault("has no usable interface named eth9", "Fix: correct spec.interfaces",
       alert=UNANNOUNCED, describe="has no usable interface named eth9")
def no_such_interface(s):
    s.patch("L2Advertisement", "l2", interfaces=["eth9"])
    return lambda: s.patch("L2Advertisement", "l2", interfaces=["eth0"])


@fault("externalTrafficPolicy is Local, and no eligible node has a ready pod",
       alert=UNANNOUNCED, describe="externalTrafficPolicy is Local", **LOCAL)
def no_pod_on_an_eligible_node(s):
    others = {"key": "kubernetes.io/hostname", "operator": "NotIn", "values": [s.owner.name]}
    s.patch("L2Advertisement", "l2", nodeSelectors=[{"matchExpressions": [others]}])


@fault("address in use", "Fix: give the Service another IP", alert=UNANNOUNCED, describe="conflictPolicy: Yield")
def announcement_suppressed(s):
    def occupy():
        s.patch("L2Advertisement", "l2", conflictPolicy="Yield")
        s.during(configured_on(s.lab.cluster.client("outsider"), s.vip))

    s.recreate(occupy)
    return s.undo.close


@fault("no speaker is Ready", alert="MetalLBSpeakersDown")
def no_speaker(s):
    s.undo.callback(wait_installed, s.lab.cluster)
    s.undo.callback(s.patch, "MetalLB", "metallb", nodeSelector=None)
    s.patch("MetalLB", "metallb", nodeSelector={"no-such": "node"})


@fault("no speaker is Ready", "Fix: check the image name and the pull secret", alert="MetalLBSpeakersDown")
def speaker_image_cannot_be_pulled(s):
    def replace_speakers(image, unmanaged):
        template = {"spec": {"containers": [{"name": "speaker", "image": image}]}}
        body = {"metadata": {"annotations": {"metallb.io/unmanaged": unmanaged}}, "spec": {"template": template}}
        s.lab.api.request("PATCH", path_of("DaemonSet", "speaker", SYSTEM), body, content_type="application/strategic-merge-patch+json")
        s.lab.cluster.kubectl("-n", SYSTEM, "delete", "pods", "-l", "component=speaker")

    (speaker, *_) = s.lab.api.get("DaemonSet", "speaker", SYSTEM)["spec"]["template"]["spec"]["containers"]
    s.undo.callback(wait_installed, s.lab.cluster)
    s.undo.callback(replace_speakers, speaker["image"], None)
    replace_speakers("no-such-image:1", "true")


# ---- a layer 2 VIP is announced, but unreachable ----


@fault("a firewall or another host rejects the connection", "no other host has the VIP")
def another_host_silently_takes_the_vip(s):
    s.during(configured_on(s.lab.cluster.client("outsider"), s.vip))
    macs = ", ".join(node.mac for node in s.nodes)
    s.filter([s.client], "input", f"arp saddr ether {{ {macs} }} arp saddr ip {s.vip} drop", "arp")  # The other host wins the race.


@fault("has an address conflict: another host", "or from the pool's spec.addresses")
def another_host_had_the_vip_first(s):
    s.patch("L2Advertisement", "l2", conflictPolicy="Warn")
    s.recreate(lambda: another_host_silently_takes_the_vip(s))
    return lambda: s.patch("IPAddressPool", "pool", addresses=[s.lab.cluster.plan.pool4(1, 63)])


@fault("has the VIP", "on interface eth0", "Fix: give the Service another IP", **LOCAL)
def vip_left_on_a_node(s):
    s.during(configured_on(next(node for node in s.nodes if node is not s.owner), s.vip))
    s.filter([s.client], "input", f"arp saddr ether {s.owner.mac} arp saddr ip {s.vip} drop", "arp")  # The other node wins the race.


@fault("interface dead0 of", "has no carrier", "ignore_routes_with_linkdown", **LOCAL)
def dead_link_still_routed(s):
    """The client uses a subnet to which the owner has two links."""
    s.owner.ns.ip("link add dead0 type veth peer name dead1", "link set dead0 up", "address add 192.0.2.1/24 dev dead0",
                  "address add 192.0.2.2/24 dev eth0")
    s.undo.callback(s.owner.ns.ip, "link del dead0", "address del 192.0.2.2/24 dev eth0")
    s.client.ns.ip("address add 192.0.2.254/24 dev eth0", f"route add {s.vip} dev eth0 src 192.0.2.254")
    s.undo.callback(s.client.ns.ip, f"route del {s.vip}", "address del 192.0.2.254/24 dev eth0")


@fault("is in no node's subnet", NETWORK)
def pool_in_no_subnet(s):
    s.move_pool("203.0.113.0/28")


@fault("IPVS without strictARP on node1", outage=False, status=0)
def no_strict_arp(s):
    s.during(strict_arp_off(s.lab))


@fault("has no IPv6 link-local address", "Fix: enable IPv6 link-local addressing",
       alert=UNANNOUNCED, describe="has no IPv6 link-local address", **LOCAL, **DUAL)
def no_link_local_address(s):
    s.undo.callback(s.owner.ns.ip, f"address add {s.owner.ns.link_local('eth0')}/64 dev eth0 nodad")
    s.owner.ns.ip("-6 address flush dev eth0 scope link")


@fault("rp_filter=2 on interface dmz0")
def reverse_path_filter(s):
    for node in s.nodes:
        node.ns.ip("link add dmz0 type veth peer name dmz1", "link set dmz0 up", "link set dmz1 up")
        s.undo.callback(node.ns.ip, "link del dmz0")
        node.ns.sysctls({"net.ipv4.conf.dmz0.rp_filter": 2})
    s.patch("L2Advertisement", "l2", interfaces=["dmz0"])
    s.move_pool("203.0.113.0/28")


@fault(NETWORK, "arping")
def network_drops_arp(s):
    s.filter([s.client], "input", f"arp saddr ip {s.vip} drop", "arp")


@fault("connecting to [", NETWORK, **DUAL)
def network_drops_the_ipv6_vip(s):
    s.filter([s.client], "output", f"ip6 daddr {s.vip} drop")


@fault("spec.loadBalancerSourceRanges does not include 10.")
def source_ranges(s):
    s.patch("Service", "web", loadBalancerSourceRanges=["203.0.113.0/24"])


@fault("a firewall or another host rejects the connection")
def firewall_rejects_the_vip(s):
    s.filter([s.client], "output", f"ip daddr {s.vip} tcp dport 80 reject with tcp reset")


@fault("a firewall or another host drops this port", ports=[{"name": f"p{n}", "port": n, "targetPort": 8080} for n in (80, 81)])
def firewall_drops_one_port(s):
    s.port = 81
    s.filter([s.client], "output", f"ip daddr {s.vip} tcp dport 81 drop")


@fault("this machine cannot reach the announcing nodes either", "routes to these nodes and back")
def no_path_to_the_nodes(s):
    s.filter([s.client], "output", f"ip daddr {{ {s.vip}, {', '.join(node.plan.ip4 for node in s.nodes)} }} drop")


@fault("the port has no NodePort", allocateLoadBalancerNodePorts=False)
def silence_without_node_ports(s):
    s.filter([s.client], "output", f"ip daddr {s.vip} drop")


@fault("the router's ARP cache has it", "a macvlan container", "disabled IP forwarding")
def stale_arp_entry(s):
    """The client acts as a router that ignores gratuitous ARP."""
    s.client.ns.ip(f"neighbor replace {s.vip} lladdr 02:00:00:00:00:99 dev eth0 nud permanent")
    s.undo.callback(s.client.ns.run, ["ip", "neighbor", "delete", s.vip, "dev", "eth0"], check=False)
    return lambda: s.client.ns.ip(f"neighbor delete {s.vip} dev eth0")


@fault("fails between", "Fix: allow TCP and UDP port 7946", outage=False, status=0)
def ports_between_nodes_blocked(s):
    s.during(blocked_ports([s.owner], [HEARTBEATS, GOSSIP, GOSSIP_TCP], ["input"]))


@fault("split brain", outage=False, status=0, **LOCAL)
def all_frames_between_nodes_blocked(s):
    others = [node for node in s.nodes if node is not s.owner]
    s.filter(others, "ingress device eth0", f"ether saddr {s.owner.mac} drop", "netdev")
    s.filter([s.owner], "ingress device eth0", f"ether saddr {{ {', '.join(node.mac for node in others)} }} drop", "netdev")


@fault("the webhook server has spec.replicas: 0", outage=False, status=0)
def no_webhook_server(s):
    s.during(webhook_down(s.lab))


# ---- the node or the pods fail ----


@fault("the node's rules for this VIP", "stalled service proxy")
def proxy_lacks_the_vip(s):
    for node in s.nodes:
        node.proxy.stop()
        s.undo.callback(node.proxy.start)
    s.vip = s.lab.cluster.plan.pool4().split("-")[1]
    s.patch("Service", "web", loadBalancerIP=s.vip)
    s.lab.wait_single_owner(s.vip)


@fault("no pod has a port with the name in its targetPort")
def named_target_port(s):
    s.patch("Service", "web", ports=[{"port": 80, "targetPort": "https"}])


@fault("fails (refused)", NODE, "listen on the targetPort", **LOCAL)
def wrong_target_port(s):
    s.patch("Service", "web", ports=[{"port": 80, "targetPort": 9}])


@fault("fails (refused)", "probably on the node or in its pods", allocateLoadBalancerNodePorts=False)
def wrong_target_port_without_node_ports(s):
    s.patch("Service", "web", ports=[{"port": 80, "targetPort": 9}])


@fault("fails (no reply)", NODE, "NetworkPolicies")
def pod_traffic_dropped(s):
    s.filter(s.nodes, "forward", "tcp dport 8080 drop")


@fault(NODE, "IP forwarding", **LOCAL)
def no_forwarding(s):
    s.sysctl(s.owner, "net.ipv4.ip_forward", 0, 1)


@fault(NODE, "service proxy")
def no_proxy_rules(s):
    s.filter([s.owner], "prerouting", f"ip saddr {s.client.ip4} notrack")


@fault("cannot use the return gateway", "is not on-link", outage=False)
def unusable_return_gateway(s):
    s.patch("IPAddressPool", "pool", returnGateways=["203.0.113.254"])


@fault("Cilium's eBPF proxy", outage=False, status=0)
def ebpf_proxy_beside_leftover_rules(s):
    s.undo.callback(set_data_plane, s.lab.cluster, False)
    set_data_plane(s.lab.cluster, True)
    owner = s.lab.wait_single_owner(s.vip)
    owner.ns.ip("link add cilium_host type bridge")
    s.undo.callback(owner.ns.ip, "link delete cilium_host")
    owner.proxy.stop()
    s.undo.callback(owner.proxy.start)


# ---- BGP ----


@fault("session down on node1, node2, node3", "connection refused", bgp=True, alert=UNANNOUNCED, describe="connection refused")
def router_refuses_sessions(s):
    s.filter([s.client], "input", "tcp dport 179 reject with tcp reset")


@fault("there is no valid BGPPeer", "Fix: create a BGPPeer", bgp=True, alert=UNANNOUNCED, describe="there is no valid BGPPeer")
def peer_deleted(s):
    s.delete("BGPPeer", "tor")


@fault("BGPPeer tor: session down", "password", bgp=True, alert=UNANNOUNCED, describe=NO_SESSION)
def wrong_password(s):
    s.patch("BGPPeer", "tor", password="sesame")


@fault("AS mismatch", bgp=True, alert=UNANNOUNCED, describe="AS mismatch")
def wrong_peer_asn(s):
    s.patch("BGPPeer", "tor", peerASN=64999)


@fault(NETWORK, "import policy", bgp=True, **LOCAL)
def router_accepts_no_route(s):
    s.route_config("bgp ebgp-requires-policy")
    s.frr.vtysh("clear bgp *")


@fault("Maximum Number of Prefixes Reached", "Fix: raise the router's prefix limit", bgp=True,
       alert=UNANNOUNCED, describe=NO_SESSION)
def prefix_limit(s):
    s.route_config("address-family ipv4 unicast", *(f"neighbor {node.plan.ip4} maximum-prefix 1" for node in s.nodes))
    for name in "second", "third":  # FRR 8.4 accepts one route more than its limit.
        s.lab.service(name, selector={"app": "web"})


@fault("BGP is up, but BFD is not", "Fix: enable BFD", bgp=True, outage=False, status=0)
def router_without_bfd(s):
    s.route_config(*(f"no neighbor {node.plan.ip4} bfd" for node in s.nodes))
    s.patch("BGPPeer", "tor", bfdProfile="fast")


@fault("BFD is not", "allow UDP ports 3784", bgp=True, outage=False, status=0)
def bfd_packets_dropped(s):
    s.filter(s.nodes, "input", "udp dport 3784 drop")
    s.patch("BGPPeer", "tor", bfdProfile="fast")


@fault("BAD speaker-node1", "Secret nosuch not found", bgp=True, alert=UNANNOUNCED, describe="there is no valid BGPPeer")
def missing_password_secret(s):
    s.replace("BGPPeer", "tor", passwordSecret={"name": "nosuch", "namespace": SYSTEM})


@fault("BGPAdvertisement bgp is invalid", "Fix: correct BGPAdvertisement bgp", bgp=True,
       alert=UNANNOUNCED, describe="no valid L2Advertisement or BGPAdvertisement")
def unknown_community(s):
    s.replace("BGPAdvertisement", "bgp", communities=["nosuch"])


def end_graceful_restart(s):
    """The router would otherwise keep the routes for a minute after the rollout that changes the backend."""
    s.lab.api.patch("BGPPeer", "tor", {"spec": {"enableGracefulRestart": False}}, SYSTEM)


@fault("install frr-k8s", bgp=True, alert=UNANNOUNCED, describe="install frr-k8s")
def frr_k8s_is_missing(s):
    end_graceful_restart(s)
    s.undo.callback(set_backend, s.lab.cluster, "")
    set_backend(s.lab.cluster, "frr-k8s")
    return lambda: set_backend(s.lab.cluster, "native")


@fault("cannot write the FRRConfiguration", "no-such-namespace", bgp=True, alert=UNANNOUNCED, describe="no-such-namespace")
def frr_configuration_rejected(s):
    end_graceful_restart(s)
    s.undo.callback(s.lab.api.delete, "CustomResourceDefinition", CRD)
    s.undo.callback(set_backend, s.lab.cluster, "")
    s.undo.callback(set_internal, s.lab.cluster)
    crd_apply(s.lab.cluster)
    set_external(s.lab.cluster, "no-such-namespace")


@pytest.fixture
def scene(lab, router):
    with contextlib.ExitStack() as undo:
        yield lambda bgp=False, **spec: Scene(lab, undo, router(hold=9) if bgp else None, spec)


def words(text):
    return " ".join(text.split())


def check_reports(s, case, query):
    """Checks the columns `alert` and `describe`."""

    def described():
        lines = s.lab.cluster.kubectl("-n", s.lab.namespace, "describe", "service", "web").splitlines()
        return any(line.split()[:2] in (["Warning", "NotAnnounced"], ["Warning", "AllocationFailed"]) and case.describe in line for line in lines)

    if case.describe:
        s.lab.wait(lambda: any(case.describe in event["message"] for event in s.lab.events("web")), TIMEOUT, "the Event")
        s.lab.cluster.wait_for(described, TIMEOUT, "the cause in kubectl describe", interval=1)
        assert len({event["source"]["host"] for event in s.lab.events("web", "NotAnnounced")}) <= 1
    if case.alert:
        s.lab.cluster.wait_for(lambda: case.alert in lasting_alerts(query), TIMEOUT, case.alert, interval=1)
    else:
        s.lab.cluster.wait_for(lambda: not lasting_alerts(query) & {PENDING, UNANNOUNCED}, TIMEOUT, "no alert", interval=1)


def forge_events(lab):
    """Replaces all Events with a Warning of each reason that describes a fault of a Service."""
    for namespace in lab.namespace, SYSTEM:
        lab.cluster.kubectl("delete", "--raw", f"/api/v1/namespaces/{namespace}/events")
    service = {"kind": "Service", "apiVersion": "v1", "namespace": lab.namespace, "name": "web", "uid": lab.get("web")["metadata"]["uid"]}
    for reason in FORGED:
        lab.api.create({"apiVersion": "v1", "kind": "Event", "metadata": {"generateName": "forged-", "namespace": lab.namespace},
                        "involvedObject": service, "type": "Warning", "reason": reason, "message": "forged",
                        "source": {"component": "metallb-speaker"}, "lastTimestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())})


@pytest.mark.parametrize("name", FAULTS)
def test_fault_is_named(scene, query, name):
    case = FAULTS[name]
    s = scene(case.bgp, **case.spec)
    fix = case.inject(s)
    if case.outage:
        s.lab.wait(lambda: not s.has_reply(), TIMEOUT, "the outage")
    result = None

    def named():
        nonlocal result
        result = s.why("--probe")
        head = words(" ".join(result.stdout.splitlines()[:FIRST_LINES]))
        return result.returncode == case.status and all(text in head for text in case.texts)

    with contextlib.suppress(TimeoutError):
        s.lab.wait(named, TIMEOUT, "the diagnosis")
    assert named(), result.stdout + result.stderr
    assert s.has_reply() != case.outage
    print(result.stdout)
    if case.alert == UNANNOUNCED:
        s.lab.wait(lambda: s.why().returncode == 1, TIMEOUT, "the failure without the probe")
    check_reports(s, case, query)
    forge_events(s.lab)
    assert named() and "forged" not in result.stdout, result.stdout + result.stderr
    if fix:
        fix()
        s.lab.cluster.wait_for(lambda: s.why("--probe").returncode == 0, TIMEOUT, "a working Service after the fix", interval=1)
        (s.vip,) = s.lab.addresses("web")
        assert s.has_reply()


def test_healthy_service(scene):
    """A dual-stack Service with 100 TCP ports and a UDP port."""
    ports = [{"name": f"p{n}", "port": n, "targetPort": 8080} for n in range(80, 180)]
    s = scene(ports=[*ports, {"name": "dns", "port": 53, "protocol": "UDP"}], **DUAL)
    s.filter([s.client], "output", f"ip daddr {s.vips[0]} counter")

    def packets():
        return int(words(s.client.run(["nft", "list", "table", "inet", "fault"]).stdout).partition("packets ")[2].split()[0])

    result = s.why()
    assert result.returncode == 0 and "--probe" in result.stdout and packets() == 0, result.stdout
    result = s.why("--probe")
    print(result.stdout)
    assert result.returncode == 0 and "BAD" not in result.stdout and "WARN" not in result.stdout, result.stdout
    assert "and 197 more works in 3 of 3 attempts; tested only from this machine" in words(result.stdout) and "cannot test UDP" in result.stdout
    assert "this machine is a node, so the network was not tested" in words(s.why("--probe", machine=s.owner).stdout)

    # The timeouts of all ports run at the same time; one after another, they would take minutes.
    s.filter(s.nodes, "forward", "tcp dport 8080 drop")
    result = s.why("--probe")
    assert result.returncode == 1 and "and 197 more fails (no reply)" in words(result.stdout) and NODE in words(result.stdout)


@pytest.mark.parametrize("bgp", [False, True], ids=["layer2", "bgp"])
def test_partial_outage(scene, bgp):
    """One of three nodes drops the traffic to its pod."""
    s = scene(bgp, **(LOCAL if bgp else {}))
    if bgp:
        s.client.ns.sysctls({"net.ipv4.fib_multipath_hash_fields": 0x37, "net.ipv4.fib_multipath_hash_policy": 3})  # ECMP by 5-tuple
    s.lab.backend("spread", replicas=3, anti_affinity=True)
    s.patch("Service", "web", selector={"app": "spread"})
    s.lab.wait(lambda: len(set(re.findall(r"spread-\S+", " ".join(s.client.curl(s.vip, timeout=1) or "" for _ in range(15))))) == 3,
               TIMEOUT, "replies from all pods")
    result = s.why("--probe")
    assert result.returncode == 0 and "works in 20 of 20 attempts" in words(result.stdout), result.stdout
    assert ("path MTU discovery" in words(result.stdout)) == bgp, result.stdout
    broken = next(node for node in s.nodes if node is not s.owner)
    s.filter([broken], "forward", "tcp dport 8080 drop")
    result = s.why("--probe")
    failed = re.search(r"fails \(no reply\) in (\d+) of 20 attempts", words(result.stdout))
    assert result.returncode == 1 and failed and int(failed[1]) < 20, result.stdout
    assert (f"the NodePort on {broken.name}" if bgp else "one of several pods") in words(result.stdout)


def test_stateful_router(scene):
    """The client is in the nodes' subnet and reaches the VIPs through a router, which the replies bypass."""
    s = scene(**DUAL)
    router = s.lab.cluster.client("outsider")
    for name in "net.ipv4.ip_forward", "net.ipv6.conf.all.forwarding":
        s.sysctl(router, name, 1, 0)
    s.filter([s.client], "input", "icmp type redirect drop; icmpv6 type nd-redirect drop")
    for vip, gateway in zip(s.vips, (router.ip4, router.ip6)):
        s.client.ns.ip(f"route add {vip} via {gateway}")
        s.undo.callback(s.client.ns.ip, f"route del {vip}")
    s.lab.wait(lambda: all(s.client.curl(vip, timeout=1) for vip in s.vips), TIMEOUT, "replies through the router")
    for action, status, text in (("accept", 0, "works in 20 of 20"),
                                 ("drop", 1, "fails (no reply after the handshake) in 20 of 20 attempts: probably asymmetric"),
                                 ("reject with tcp reset", 0, "are reset after the handshake")):
        with rules(router.ns, "forward", f"meta l4proto tcp ct state invalid {action}"):
            assert [bool(s.client.curl(vip, timeout=1)) for vip in s.vips] == [action == "accept"] * 2
            result = s.why("--probe")
        assert result.returncode == status and f"{s.vips[0]}:80, [{s.vips[1]}]:80 {text}" in words(result.stdout), result.stdout


def test_redirect_to_a_former_node(scene):
    """The client is in the nodes' subnet, so the router redirects it to the node of the pod, which then moves."""
    s = scene(True, **LOCAL)
    router, s.client = s.client, s.lab.cluster.client("redirected")
    s.sysctl(router, "net.ipv4.ip_forward", 1, 0)
    s.client.ns.sysctls({f"net.ipv4.conf.{name}.accept_redirects": 1 for name in ("all", "eth0")})
    s.client.ns.ip(f"route replace {s.vip} via {router.ip4}")
    # Over a veth, the redirect for a TCP segment arrives while the socket is still locked, and is ignored.
    script = f"ping -c1 -W1 {s.vip}; ip route get {s.vip}"
    s.lab.wait(lambda: "redirected" in s.client.run(["sh", "-c", script]).stdout, TIMEOUT, "the redirect")
    old = s.lab.cluster.pods(s.lab.namespace, app="web")[0]["spec"]["nodeName"]
    new = next(node.name for node in s.nodes if node.name != old)
    s.patch("Deployment", "web", template={"spec": {"nodeName": new}})
    s.lab.wait(lambda: list(statuses(s.lab)) == [new] and router.curl(s.vip, timeout=1) and not s.has_reply(), TIMEOUT, "the move")
    assert f"an ICMP redirect sends it to {old}, " in words(s.why("--probe").stdout)
    s.client.ns.ip("route flush cache")
    assert s.why("--probe").returncode == 0


@contextlib.contextmanager
def server(ns, *steps):
    """Listens on port 80, and calls each of `steps` with each connection. Connections stay open unless a step closes them."""

    def serve():
        with contextlib.ExitStack() as connections, contextlib.suppress(OSError):  # raised by the listener's shutdown
            while True:
                connection = connections.enter_context(listener.accept()[0])
                for step in steps:
                    step(connection)

    with ns.call(lambda: socket.create_server(("::", 80), family=socket.AF_INET6, dualstack_ipv6=True)) as listener:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def test_server_behavior_is_not_a_failure(scene):
    def greet(connection):
        connection.send(b"220 ready\r\n")

    def read(connection):
        connection.recv(1)

    def reset(connection):
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()

    s = scene(**DUAL)
    host, close = s.lab.cluster.client("outsider"), socket.socket.close
    redirect = f"ip daddr {s.vips[0]} dnat ip to {host.ip4}; ip6 daddr {s.vips[1]} dnat ip6 to {host.ip6}"
    s.during(rules(s.client.ns, "output", redirect, kind="nat"))
    for steps in (), (close,), (greet,), (greet, close), (greet, reset), (reset,), (read, reset):
        with server(host.ns, *steps):
            result = s.why("--probe")
        assert result.returncode == 0, (steps, result.stdout)
        if greet in steps or reset not in steps:
            assert f"{s.vips[0]}:80, [{s.vips[1]}]:80 works in 20 of 20" in words(result.stdout), (steps, result.stdout)


def test_new_service_is_no_problem(lab):
    """The Service and its first pod are created together, as with `kubectl apply`."""
    lab.pool()
    lab.l2()
    lab.wait(lambda: status_head(lab.cluster.kubeconfig)[1].startswith("speakers"), TIMEOUT, "a healthy cluster")
    lab.service("web")
    lab.backend("web", replicas=1, wait=False)
    deadline = time.monotonic() + TIMEOUT
    while not lab.api.list("ServiceL2Status", SYSTEM):
        code, head = status_head(lab.cluster.kubeconfig)
        assert code == 0 and "WARN" not in head and time.monotonic() < deadline, head
