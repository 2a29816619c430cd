# SPDX-License-Identifier: Apache-2.0
"""Planned moves of layer 2 VIPs leave no gap in ARP replies, and placement follows the traffic policy and the
advertisement.
"""

import json
import socket
import time

import pytest

from tests.cluster import traffic
from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.announcements import announce_service, label_node, statuses
from tests.e2e.layer2.timing import FIRST_ANNOUNCEMENT_S

# A move without a handover would take about 5 s. A loaded machine may delay a probe by a few tenths of a second.
HANDOVER_S = 1.5


def test_drain_by_label_has_no_gap(lab):
    address = announce_service(lab)
    owner = lab.owner(address)
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        time.sleep(0.3)
        moved = time.monotonic()
        label_node(lab, owner.name, "")
        try:
            lab.wait(
                lambda: probe.first_reply_after(address, moved, other_than=owner.mac), 5, "a reply from another node"
            )
            time.sleep(0.5)
            assert owner.mac not in probe.owner(address)
        finally:
            label_node(lab, owner.name, None)
    assert probe.longest_gap(address) < HANDOVER_S
    assert probe.longest_overlap(address) < HANDOVER_S


def test_no_preemption(lab):
    """The new owner keeps the VIP when the first node is eligible again, until the new owner is excluded in turn."""
    address = announce_service(lab)
    first = lab.owner(address)
    label_node(lab, first.name, "")
    try:
        second = lab.wait(lambda: (node := lab.owner(address)) and node is not first and node, 10, "another node")
    finally:
        label_node(lab, first.name, None)
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        time.sleep(3)
    assert {mac for _, mac in probe.replies[address]} == {second.mac}
    label_node(lab, second.name, "")
    try:
        lab.wait(lambda: (node := lab.owner(address)) and node is not second, 10, "another node again")
    finally:
        label_node(lab, second.name, None)


def test_speaker_deleted_moves_nothing(lab):
    """Another speaker provides proxy ARP for the node until the replacement speaker runs."""
    address = announce_service(lab)
    owner = lab.owner(address)
    pods = [pod for pod in lab.cluster.pods(SYSTEM, component="speaker") if pod["spec"].get("nodeName") == owner.name]
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        time.sleep(0.3)
        lab.api.delete("Pod", pods[0]["metadata"]["name"], SYSTEM)
        time.sleep(4)
        lab.wait(lambda: probe.owner(address), 30, "an ARP reply")
    assert probe.longest_gap(address) < HANDOVER_S
    assert {mac for _, mac in probe.replies[address]} == {owner.mac}


def test_status_object_follows_the_owner(lab):
    address = announce_service(lab)
    owner = lab.owner(address)
    lab.wait(lambda: [item["status"]["node"] for item in statuses(lab)] == [owner.name], 5, "the owner's status")
    (item,) = statuses(lab)
    assert item["metadata"]["name"].startswith("l2-")
    assert item["metadata"]["labels"]["metallb.io/node"] == owner.name
    assert item["metadata"]["ownerReferences"][0]["kind"] == "Pod"
    label_node(lab, owner.name, "")
    try:
        lab.wait(lambda: [s["status"]["node"] for s in statuses(lab)] not in ([], [owner.name]), 5, "a new status")
    finally:
        label_node(lab, owner.name, None)
    lab.reelect("web")
    lab.wait(lambda: [item["status"]["node"] for item in statuses(lab)] == [owner.name], 5, "the original owner in the status")
    lab.api.delete("Service", "web", lab.namespace)
    lab.wait(lambda: statuses(lab) == [], 5, "no status")


def test_interfaces_of_the_advertisement(lab):
    lab.pool()
    lab.l2(interfaces=["none0"])
    lab.backend("web", replicas=1)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    event = lab.wait_event("web", "announceFailed")
    assert address in event["message"] and event["type"] == "Warning"
    assert "eth0" in event["message"].partition("the L2Advertisements name none0, but the node has ")[2]
    time.sleep(FIRST_ANNOUNCEMENT_S)
    assert lab.cluster.client().arping(address, timeout=0.5) == []
    lab.api.patch("L2Advertisement", "l2", {"spec": {"interfaces": ["none0", "eth0"]}}, SYSTEM)
    lab.wait_single_owner(address, 5)
    lab.wait(lambda: statuses(lab), 5, "a status")
    assert {"name": "eth0"} in statuses(lab)[0]["status"]["interfaces"]


@pytest.fixture(name="second")
def _second(lab):
    """Adds a second interface to each node. Yields [(node, switch port, MAC address)]."""
    lan, interfaces = lab.cluster.lan, []
    try:
        for node in lab.cluster.nodes:
            port = lan.plug(node.ns, "eth1")
            links = json.loads(node.ns.run(["ip", "-json", "link", "show", "eth1"]).stdout)
            interfaces.append((node, port, links[0]["address"]))
        yield interfaces
    finally:
        for _, port, _ in interfaces:
            lan.unplug(port)


def test_carrier_loss_on_the_announcing_interface(lab, second):
    """The node stays reachable on its other interface. Another node takes over immediately and keeps the VIP."""
    lab.pool()
    lab.l2(interfaces=["eth1"])
    lab.backend("web", replicas=3)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        mac = lab.wait(lambda: len(found := probe.owner(address)) == 1 and min(found), 30, "one node replying")
        owner, port, _ = next(item for item in second if item[2] == mac)
        cut = time.monotonic()
        lab.cluster.lan.port_set(port, False)
        try:
            at = lab.wait(lambda: probe.first_reply_after(address, cut, other_than=mac), 10, "a reply from another node")
            assert probe.owner(address) < {item[2] for item in second}  # the new owner also replies on eth1
        finally:
            lab.cluster.lan.port_set(port, True)
        time.sleep(2)
        assert mac not in probe.owner(address), f"{owner.name} preempted the new owner"
        lab.reelect("web")
        lab.wait(lambda: probe.owner(address) == {mac}, 10, f"{owner.name} replying again")
    print(f"failover after carrier loss: {at - cut:.2f} s, at most {probe.longest_gap(address):.2f} s without a reply")
    assert at - cut < HANDOVER_S
    assert probe.longest_overlap(address) < HANDOVER_S


def test_policy_local_follows_the_backend(lab):
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web", externalTrafficPolicy="Local")
    (address,) = lab.wait_addresses("web")
    (pod,) = lab.cluster.pods(lab.namespace, app="web")
    first = pod["spec"]["nodeName"]
    assert lab.wait_single_owner(address).name == first
    lab.cluster.kubectl("cordon", first)
    try:
        lab.api.delete("Pod", pod["metadata"]["name"], lab.namespace)
        (second,) = lab.wait(lambda: {p["spec"].get("nodeName") for p in lab.cluster.pods(lab.namespace, app="web")} - {None, first}, 30, "a new pod")
    finally:
        lab.cluster.kubectl("uncordon", first)
    lab.wait(lambda: lab.owner(address) is lab.cluster.node(second), 30, f"{second} replying")


def test_both_families_from_one_node(lab):
    """The IPv4 owner also replies to neighbor solicitations, including those for duplicate address detection."""
    announce_service(lab, ipFamilyPolicy="RequireDualStack")
    v4, v6 = sorted(lab.addresses("web"), key=lambda text: ":" in text)
    client = lab.cluster.client()
    lab.wait(lambda: client.ndisc(v6), 8, "a neighbor advertisement")
    assert set(client.ndisc(v6)) == {lab.owner(v4).mac}
    # Duplicate address detection of a host that configures the address must fail.
    client.ns.ip(f"-6 addr add {v6}/64 dev eth0")
    try:
        lab.wait(
            lambda: "dadfailed" in client.run(["ip", "-6", "addr", "show", "dev", "eth0"]).stdout,
            6,
            "duplicate address detection to fail",
        )
    finally:
        client.ns.ip(f"-6 addr del {v6}/64 dev eth0")


class Claimer(traffic.Worker):
    """Sends gratuitous ARP for an address every 0.5 s."""

    def __init__(self, client, address):
        super().__init__(client.ns)
        self._address = address
        self.mac = None

    def body(self):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(traffic.ETH_P_ARP)) as sock:
            sock.bind(("eth0", traffic.ETH_P_ARP))
            mac = sock.getsockname()[4]
            self.mac = traffic.mac_text(mac)
            self.ready()
            while not self.stopping.wait(0.5):
                sock.send(traffic.arp_frame(mac, self._address, self._address))


def test_persistent_conflict_emits_an_event(lab):
    """The Event contains the other host's MAC address, and the owner keeps the VIP."""
    address = announce_service(lab)
    owner = lab.owner(address)
    client = lab.cluster.client()
    with traffic.ArpProbe(client, [address]) as probe, Claimer(client, address) as claimer:
        event = lab.wait_event("web", "AddressConflict")
    for part in (address, claimer.mac, "eth0", owner.name):
        assert part in event["message"]
    assert {mac for _, mac in probe.replies[address]} == {owner.mac}
