# SPDX-License-Identifier: Apache-2.0
"""Nodes whose interfaces and addresses are not the simple case, or change at runtime."""

import contextlib
import json

import pytest

from tests.e2e.bgp.bgp_lab import MY_ASN, POOL6, host_prefix, peer
from tests.e2e.lab import SYSTEM
from tests.support.bgp.routers import Frr

TIMEOUT = 60


@pytest.fixture(name="undo")
def _undo(lab):
    """Restores the nodes before `lab` cleans up."""
    with contextlib.ExitStack() as stack:
        yield stack


def test_ipv6_next_hop_follows_the_interface(lab, undo):
    node, box = lab.cluster.node(1), lab.cluster.client("router")
    for ns, number in (node.ns, 1), (box.ns, 100):
        undo.callback(lab.cluster.lan.unplug, lab.cluster.lan.plug(ns, "uplink", [f"192.0.2.{number}/24"]))
    box.ns.ip("address add 2001:db8:1::100/64 dev uplink nodad", "address add 2001:db8:2::100/64 dev uplink nodad")
    frr = Frr(box.ns, [{"address": "192.0.2.1", "local": "192.0.2.100", "asn": MY_ASN, "families": "46"}])
    undo.callback(frr.close)
    frr.start()
    peer(lab, "192.0.2.100", dualStackAddressFamily=True, connectTime="1s",
         nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": node.name}}])
    lab.pool("routed", [POOL6])
    lab.custom("BGPAdvertisement", "all", {})
    lab.backend("web", replicas=1)
    lab.service("web", ipFamilies=["IPv6"])
    prefix = host_prefix(lab.wait_addresses("web")[0])

    def state():
        sessions = json.loads(lab.cluster.kubectl("-n", SYSTEM, "get", "bgpsessions", "-o", "json"))["items"]
        errors = ["ipv6Error" in session.get("status", {}) for session in sessions]
        return set((frr.route(prefix) or {}).get("next_hops") or ()), errors

    link_local = node.ns.link_local("uplink")
    for commands, next_hop in [
        ([], link_local),
        (["add 2001:db8:1::1/64 dev uplink"], "2001:db8:1::1"),
        (["add 2001:db8:2::1/64 dev uplink", "change 2001:db8:1::1/64 dev uplink preferred_lft 0"], "2001:db8:2::1"),
        (["del 2001:db8:2::1/64 dev uplink"], "2001:db8:1::1"),
        (["del 2001:db8:1::1/64 dev uplink"], link_local),
        ([f"del {link_local}/64 dev uplink"], None),
        (["add 2001:db8:2::1/64 dev uplink"], "2001:db8:2::1"),
    ]:
        node.ns.ip(*(f"address {command}" for command in commands))
        expected = ({next_hop}, [False]) if next_hop else (set(), [True])
        lab.wait(lambda: state() == expected, TIMEOUT, f"next hop {next_hop} after {commands}")
    assert frr.neighbor("192.0.2.1")["connectionsDropped"] == 0


def test_only_the_nic_in_the_subnet_replies(lab, undo):
    """Each node has a second NIC on the same switch."""
    for node in lab.cluster.nodes:
        undo.callback(lab.cluster.lan.unplug, lab.cluster.lan.plug(node.ns, "second"))
    lab.pool()
    lab.pool("other", ["192.0.2.50/32"], autoAssign=False)
    lab.l2(nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": "node1"}}])
    lab.backend("web", replicas=1)
    lab.service("web")
    lab.service("other", {"metallb.io/address-pool": "other"}, selector=lab.get("web")["spec"]["selector"])
    (vip,), (other,) = lab.wait_addresses("web"), lab.wait_addresses("other")
    node = lab.cluster.node(1)
    second = json.loads(node.ns.run(["ip", "-j", "link", "show", "second"]).stdout)[0]["address"]

    def wait_replies(ip, *macs):
        lab.wait(lambda: set(lab.cluster.client().arping(ip)) == set(macs), TIMEOUT, f"replies for {ip} from {macs}")

    wait_replies(other, node.mac, second)  # No interface is in this VIP's subnet.
    wait_replies(vip, node.mac)
    node.ns.ip("address add 192.0.2.1/24 dev second")
    wait_replies(other, second)
    lab.l2("named", interfaces=["second"], nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": "node1"}}])
    wait_replies(vip, node.mac, second)


def test_cni_interfaces_are_excluded(lab, undo):
    node = lab.cluster.node(1)
    excluded = ["vxlan.calico", "vxlan-v6.calico", "cilium_vxlan", "cilium_host", "kube-bridge", "antrea-gw0"]
    for name in [*excluded, "vxlan100"]:
        undo.callback(lab.cluster.lan.unplug, lab.cluster.lan.plug(node.ns, name))

    def used():
        return {name for name in [*excluded, "vxlan100"] if f'"{name}"' in json.dumps(lab.speaker_status(node))}

    lab.wait(lambda: "vxlan100" in used(), TIMEOUT, "the last interface")
    assert used() == {"vxlan100"}
