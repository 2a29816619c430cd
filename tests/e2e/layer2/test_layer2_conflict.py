# SPDX-License-Identifier: Apache-2.0
"""Address conflict detection for VIPs: conflictPolicy, proxy ARP, and no probing on takeover."""

import collections
import contextlib
import ipaddress
import select
import socket
import time

import pytest

from tests.cluster import traffic
from tests.e2e.cli.status_output import wait_output
from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.announcements import label_node, statuses
from tests.e2e.layer2.other_hosts import configured_on, interface_mac
from tests.e2e.layer2.timing import FIRST_ANNOUNCEMENT_S

SUPPRESSED = "AnnouncementSuppressed"


def first_addresses(lab):
    plan = lab.cluster.plan
    return [plan.pool4().split("-")[0], plan.pool6().split("-")[0]]


def create_service(lab, policy, **service):
    """Creates a Service and returns its IPs. Only conflictPolicy Yield leaves it a choice other than first_addresses()."""
    lab.pool(addresses=None if policy == "Yield" else [f"{ip}-{ip}" for ip in first_addresses(lab)])
    lab.l2(**({"conflictPolicy": policy} if policy else {}))
    lab.backend("web", replicas=1)
    lab.service("web", **service)
    return lab.wait_addresses("web", 2 if service.get("ipFamilyPolicy") else 1)


def probes(sniffer, address):
    """Returns the times of the ARP probes for an address, by sender MAC address."""
    seen = collections.defaultdict(list)
    for item in sniffer.arp("0.0.0.0"):
        if item.target_ip == address and item.operation == 1:
            seen[item.sender_mac].append(item.at)
    return seen


@pytest.mark.parametrize("policy", [None, "Yield"])
def test_an_ip_in_use_is_not_announced(lab, policy):
    """By default and with conflictPolicy Yield, a new VIP that another host uses is announced only after that host releases
    the address. IPv4 and IPv6 are handled independently.
    """
    other_host, client = lab.cluster.client("outsider"), lab.cluster.client()
    mac = interface_mac(other_host)
    v4, v6 = first_addresses(lab)
    with configured_on(other_host, v6):
        with configured_on(other_host, v4):
            assert set(create_service(lab, policy, ipFamilyPolicy="RequireDualStack")) == {v4, v6}
            for address in (v4, v6):
                lab.wait(
                    lambda a=address: [e for e in lab.events("web", SUPPRESSED) if f"address {a}," in e["message"]],
                    10,
                    f"event about {address}",
                )
            assert all(mac in e["message"] and "interface eth0" in e["message"] for e in lab.events("web", SUPPRESSED))
            time.sleep(FIRST_ANNOUNCEMENT_S)
            assert set(client.arping(v4)) == {mac}
            assert set(client.ndisc(v6)) == {mac}
            assert statuses(lab) == [] and lab.events("web", "nodeAssigned") == []
        lab.wait_single_owner(v4, 20)
        assert set(client.ndisc(v6)) == {mac}
    lab.wait_single_owner(v6, 20)


def test_new_ip_keeps_yielding_on_another_node_until_warn_is_set(lab):
    other_host, client = lab.cluster.client("outsider"), lab.cluster.client()
    mac = interface_mac(other_host)
    (v4, _) = first_addresses(lab)
    with configured_on(other_host, v4), traffic.Sniffer(client.ns, protocol=traffic.ETH_P_ARP) as sniffer:
        assert create_service(lab, None) == [v4]
        message = lab.wait_event("web", SUPPRESSED)["message"]
        fix = message.split("; ", 1)[1]
        assert "spec.conflictPolicy of the L2Advertisement to Warn" in fix
        for command in (["status"], ["why", f"{lab.namespace}/web"]):
            wait_output(lab, command, 1, mac, fix)
        (first,) = (node.name for node in lab.cluster.nodes if f'"{node.name}"' in message)
        label_node(lab, first, "")
        try:
            lab.wait(lambda: any(f'"{first}"' not in e["message"] for e in lab.events("web", SUPPRESSED)), 20, "another node")
            assert set(client.arping(v4)) == {mac}
            assert {item.sender_mac for item in sniffer.arp(v4)} <= {mac}
        finally:
            label_node(lab, first, None)
        lab.api.patch("L2Advertisement", "l2", {"spec": {"conflictPolicy": "Warn"}}, SYSTEM)
        lab.wait(lambda: set(client.arping(v4)) - {mac}, 10, "an additional ARP reply from a node")
        lab.wait_event("web", "AddressConflict")


@pytest.mark.parametrize("requested", [False, True])
def test_warn_policy_or_a_request_announces_and_emits_an_event(lab, requested):
    other_host, client = lab.cluster.client("outsider"), lab.cluster.client()
    mac = interface_mac(other_host)
    (v4, _) = first_addresses(lab)
    with configured_on(other_host, v4):
        assert (create_service(lab, None, loadBalancerIP=v4) if requested else create_service(lab, "Warn")) == [v4]
        event = lab.wait_event("web", "AddressConflict")
        assert mac in event["message"] and v4 in event["message"] and "interface eth0" in event["message"]
        lab.wait(lambda: set(client.arping(v4)) - {mac}, 5, "an additional ARP reply from a node")
    assert lab.events("web", SUPPRESSED) == []


def vip_faults(lab):
    """Returns the faults that the speakers report, as {(VIP, reason)}."""
    states = lab.api.list("ConfigurationState", "metallb-system")
    return {(f["ip"], f["reason"]) for s in states for f in s.get("status", {}).get("health", {}).get("vipFaults", [])}


@pytest.mark.full
def test_conflict_is_reported_while_it_lasts(lab):
    """A host takes both VIPs later, and announces each once. The new owner also reports the conflict after a move."""
    other_host = lab.cluster.client("outsider")
    v4, v6 = first_addresses(lab)
    assert set(create_service(lab, None, ipFamilyPolicy="RequireDualStack")) == {v4, v6}
    lab.wait_single_owner(v4, 20)
    lab.wait_single_owner(v6, 20)
    owner, both = lab.owner(v4), {(v4, "AddressConflict"), (v6, "AddressConflict")}
    time.sleep(20)
    with configured_on(other_host, v4, v6):
        other_host.ns.call(lambda: announce_once(v4, v6))
        lab.wait(lambda: vip_faults(lab) == both, 15, "both conflicts")
        for _ in range(14):
            time.sleep(5)
            assert vip_faults(lab) == both
        label_node(lab, owner.name, "")
        try:
            lab.wait(lambda: any(owner.name not in e["message"] for e in lab.events("web", "AddressConflict")), 30, "a new Event")
            lab.wait(lambda: vip_faults(lab) == both, 30, "both conflicts after the move")
        finally:
            label_node(lab, owner.name, None)
    lab.wait(lambda: not vip_faults(lab), 60, "the end of the conflicts")


def announce_once(v4, v6):
    """Sends one gratuitous ARP and one unsolicited neighbor advertisement."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
        sock.bind(("eth0", 0))
        mac = sock.getsockname()[4]
        sock.send(traffic.arp_frame(mac, v4, v4))
    with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as sock:
        sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        advertisement = bytes([136, 0, 0, 0, 0x20, 0, 0, 0]) + socket.inet_pton(socket.AF_INET6, v6) + bytes([2, 1]) + mac
        sock.sendto(advertisement, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))


class ProxyArpRouter(traffic.Worker):
    """Replies to the ARP requests for a subnet, including probes, as some routers with proxy ARP do."""

    def __init__(self, ns, subnet):
        self.subnet = ipaddress.ip_network(subnet, strict=False)
        super().__init__(ns)

    def body(self):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(traffic.ETH_P_ARP)) as sock:
            sock.bind(("eth0", traffic.ETH_P_ARP))
            mac = sock.getsockname()[4]
            self.replies_sent = 0
            self.ready()
            while not self.stopping.is_set():
                if not select.select([sock], [], [], 0.05)[0]:
                    continue
                request = traffic.parse_arp(sock.recv(2048), 0)
                if not request or request.operation != 1 or request.gratuitous or request.source == traffic.mac_text(mac):
                    continue
                if ipaddress.ip_address(request.target_ip) not in self.subnet:
                    continue
                frame = bytearray(traffic.arp_frame(mac, request.target_ip, request.sender_ip))
                frame[0:6] = frame[32:38] = bytes.fromhex(request.source.replace(":", ""))
                frame[21] = 2
                sock.send(frame)
                self.replies_sent += 1


@pytest.mark.parametrize("policy, prefix", [("Yield", 0), (None, 0), (None, 28)])
def test_proxy_arp_is_no_conflict(lab, policy, prefix):
    """The router uses Linux proxy_arp and also replies to probes. The router is a new host, because speakers cache the
    result of proxy ARP detection per MAC address for a minute.
    """
    other_host = lab.cluster.client(f"router{prefix}{policy or ''}".lower())
    other_host.ns.sysctl(net__ipv4__conf__eth0__proxy_arp=1, net__ipv4__conf__all__forwarding=1)
    try:
        with ProxyArpRouter(other_host.ns, f"{first_addresses(lab)[0]}/{prefix}") as router:
            (address,) = create_service(lab, policy)
            lab.wait(lambda: lab.events("web", "nodeAssigned"), 10, "the Service announced")
            assert router.replies_sent > 0
        assert lab.events("web", SUPPRESSED) == []
        lab.wait_single_owner(address)
    finally:
        other_host.ns.sysctl(net__ipv4__conf__eth0__proxy_arp=0)
        for node in lab.cluster.nodes:  # the nodes' ARP caches point to the router
            node.ns.ip("neigh flush dev eth0")
        other_host.ns.sysctl(net__ipv4__conf__all__forwarding=0)


def test_proxy_ndp_does_not_keep_a_new_ip_unannounced(lab):
    """Linux proxies single IPs, and also replies to probes for them."""
    router = lab.cluster.client("ndproxy")
    _, v6 = first_addresses(lab)
    with contextlib.ExitStack() as undo, traffic.Sniffer(lab.cluster.client().ns) as sniffer:
        router.ns.sysctl(net__ipv6__conf__eth0__proxy_ndp=1, net__ipv6__conf__eth0__forwarding=1)
        router.ns.ip(f"-6 neigh add proxy {v6} dev eth0")
        undo.callback(router.ns.ip, f"-6 neigh del proxy {v6} dev eth0")
        assert create_service(lab, None, ipFamilies=["IPv6"]) == [v6]
        lab.wait_event("web", "nodeAssigned")
        assert interface_mac(router) in announcements(sniffer, v6)
    assert lab.events("web", SUPPRESSED) == []


def test_nodes_in_ipvs_mode_do_not_keep_a_new_ip_unannounced(lab):
    """Without strictARP, a node replies on every interface for the IPs that kube-proxy binds. One more machine stands for
    a node that has no speaker and none of whose IPs is known.
    """
    v4, _ = first_addresses(lab)
    worker = lab.cluster.client("worker")
    lab.pool()
    lab.l2()
    lab.service("web")
    assert lab.wait_addresses("web") == [v4]
    with contextlib.ExitStack() as undo:
        for ns in (worker.ns, *(node.ns for node in lab.cluster.nodes)):
            for address in (v4, lab.get("web")["spec"]["clusterIP"]):
                ns.ip(f"addr add {address}/32 dev lo")
                undo.callback(ns.ip, f"addr del {address}/32 dev lo")
        assert len(set(lab.cluster.client().arping(v4))) == len(lab.cluster.nodes) + 1
        lab.backend("web", replicas=1)
        lab.wait_event("web", "nodeAssigned")
        time.sleep(3)
    assert lab.events("web", SUPPRESSED) == [] and lab.events("web", "AddressConflict") == []


@pytest.mark.parametrize("policy", [None, "Yield"])
def test_probed_once_and_never_when_taking_over(lab, policy):
    """Three probes precede the first announcement. A takeover sends none, so it is not delayed."""
    client = lab.cluster.client()
    with traffic.Sniffer(client.ns, protocol=traffic.ETH_P_ARP) as sniffer:
        (address,) = create_service(lab, policy)
        lab.wait_single_owner(address)
        seen = probes(sniffer, address)
        announced = min(item.at for item in sniffer.arp(address) if item.gratuitous)
        # A second node may briefly have considered itself the owner.
        assert seen and all(len(times) == 3 for times in seen.values()), seen
        assert max(map(max, seen.values())) < announced
        lab.wait(lambda: statuses(lab), 20, "a status")
        owner = lab.owner(address)
        with traffic.ArpProbe(client, [address]) as probe:
            moved = time.monotonic()
            label_node(lab, owner.name, "")
            try:
                lab.wait(lambda: probe.first_reply_after(address, moved, other_than=owner.mac), 20, "another node")
            finally:
                label_node(lab, owner.name, None)
            lab.reelect("web")
            lab.wait(lambda: lab.owner(address) == owner, 20, "the original owner")
        assert probes(sniffer, address) == seen


def claim(host, address):
    """Sends one gratuitous ARP or unsolicited neighbor advertisement for the address from a host."""

    def send():
        protocol = traffic.ETH_P_IPV6 if ":" in address else traffic.ETH_P_ARP
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(protocol)) as sock:
            sock.bind(("eth0", protocol))
            mac = sock.getsockname()[4]
            if ":" in address:
                sock.send(traffic.unsolicited(mac, host.ip6, address))
            else:
                sock.send(traffic.arp_frame(mac, address, address))

    host.ns.call(send)


def test_claimed_addresses_are_defended(lab):
    """The owner corrects neighbor caches immediately after another host announces the VIP, at most once in 10 s."""
    client, other_host = lab.cluster.client(), lab.cluster.client("outsider")
    foreign = interface_mac(other_host)
    addresses = create_service(lab, None, ipFamilyPolicy="RequireDualStack")
    owners = {address: lab.wait_single_owner(address).mac for address in addresses}
    time.sleep(6)  # let the initial announcements finish
    for address in addresses:
        assert lab.wait(lambda vip=address: client.curl(vip), 10, "HTTP")
    with traffic.Sniffer(client.ns) as sniffer:
        start, first = time.monotonic(), True
        while time.monotonic() < start + 8:
            for address in addresses:
                claim(other_host, address)
            time.sleep(0.5)
            if first:  # only the first claim gets a reply
                assert {a: client.neighbor(a) for a in addresses} == owners
            first = False
    for address in addresses:
        by_mac = announcements(sniffer, address)
        assert foreign in by_mac  # proves that the claims were captured
        assert len(by_mac[owners[address]]) == 1, by_mac


def announcements(sniffer, address):
    """Returns the times of unsolicited announcements by MAC address. A gratuitous ARP request and reply count as one."""
    by_mac = collections.defaultdict(list)
    if ":" not in address:
        for item in sniffer.arp(address):
            if item.gratuitous and item.operation == 1:
                by_mac[item.sender_mac].append(item.at)
        return by_mac
    for at, frame in list(sniffer.frames):
        seen = traffic.advertisement(frame)
        if seen and seen[0][0] == 0xFF and seen[1] == address:
            by_mac[seen[2]].append(at)
    return by_mac
