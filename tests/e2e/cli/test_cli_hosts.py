# SPDX-License-Identifier: Apache-2.0
"""Faults in a node's addresses and routes: the plugin names each one, and its fix restores the traffic."""

import contextlib
import json

import pytest

from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.cli.outages import strict_arp_off
from tests.e2e.cli.status_output import status
from tests.e2e.data_plane.return_gateway import add_network, replies
from tests.e2e.lab import SYSTEM

VIPS = {"IPv4": "192.0.2.100", "IPv6": "2001:db8:1::100"}


def network(stack, lab, number, subnet4):
    added = add_network(stack, lab.cluster, number, subnet4)
    for port in added.ports.values():
        stack.callback(added.switch.unplug, port)  # A namespace's links outlive it for a moment.
    return added


@pytest.fixture(name="dmz")
def _dmz(lab):
    """A second network, on which the Service "web" has policy Local, one pod and a VIP in each family."""
    with contextlib.ExitStack() as stack:
        dmz = network(stack, lab, 1, "192.0.2")
        lab.pool(addresses=[f"{VIPS['IPv4']}/32", f"{VIPS['IPv6']}/128"])
        lab.l2()
        lab.backend("web", replicas=1)
        lab.service("web", externalTrafficPolicy="Local", ipFamilyPolicy="RequireDualStack")
        (pod,) = lab.cluster.pods(lab.namespace)
        dmz.owner = next(node for node in lab.cluster.nodes if node.name == pod["spec"]["nodeName"])
        dmz.other = next(node for node in lab.cluster.nodes if node is not dmz.owner)
        for vip in VIPS.values():
            wait_served(lab, dmz, vip)
        dmz.stack = stack
        yield dmz


def wait_served(lab, machine, vip):
    def served():
        machine.ns.run(["ip", "neighbor", "flush", "all"])
        return replies(machine, vip, timeout=2) == 6

    lab.wait(served, 60, f"replies from {vip}")


def findings(lab, check):
    """Returns the exit status of `why`, and its findings from one check."""
    code, out = status(lab.cluster.kubeconfig, "why", "web", "-n", lab.namespace, "-o", "json")
    return code, [finding for finding in json.loads(out)["findings"] if finding["check"] == check]


def apply_fixes(lab, node, check, *texts, by_hand=None):
    """Waits for a failure with each text, runs the commands in their fixes, and waits until the findings end.

    `by_hand` is the command for fixes that must have none, because it could do harm.
    """
    lab.wait(lambda: len(findings(lab, check)[1]) == len(texts), 60, f"the findings of {check}")
    code, found = findings(lab, check)
    assert code == 1 and all(any(text in finding["message"] for finding in found) for text in texts), found
    assert all(("command" in finding) != bool(by_hand) for finding in found), found
    for command in [by_hand] if by_hand else [finding["command"] for finding in found]:
        node.ns.run(["sh", "-c", command])
    lab.wait(lambda: not findings(lab, check)[1], 60, f"the end of the findings of {check}")


def test_vip_left_on_a_node(lab, dmz):
    dmz.stack.callback(dmz.other.ns.run, ["ip", "address", "del", f"{VIPS['IPv4']}/32", "dev", "lo"], check=False)
    dmz.other.ns.ip(f"address add {VIPS['IPv4']}/32 dev lo", f"address add {VIPS['IPv6']}/64 dev eth1 nodad")
    apply_fixes(lab, dmz.other, "configured-vips", *(f"{dmz.other.name} has the VIP {vip} " for vip in VIPS.values()),
                by_hand=f"ip address del {VIPS['IPv4']}/32 dev lo && ip address del {VIPS['IPv6']}/64 dev eth1")
    for vip in VIPS.values():
        wait_served(lab, dmz, vip)


def test_missing_strict_arp_fails_only_while_the_nodes_reply(lab):
    def wait_severity(expected):
        lab.wait(lambda: [row[0] for row in doctor_findings(lab.cluster)[1]["kube-proxy"]] == [expected], 60, expected)

    lab.pool()
    lab.backend("web", replicas=1)
    with strict_arp_off(lab), contextlib.ExitStack() as undo:
        (vip,) = lab.addresses("web")
        for node in lab.cluster.nodes:
            wait_severity("bad")
            node.ns.sysctls({"net.ipv4.conf.all.arp_ignore": 1})
            undo.callback(node.ns.sysctls, {"net.ipv4.conf.all.arp_ignore": 0})
        wait_severity("note")
        lab.wait_single_owner(vip)
        undo.close()
        wait_severity("bad")
        lab.api.delete("L2Advertisement", "l2", SYSTEM)
        wait_severity("note")


def test_dead_link_to_the_subnet(lab, dmz):
    port = dmz.switch.plug(dmz.owner.ns, "eth2", ["192.0.2.50/24", "2001:db8:1::50/64"])
    dmz.stack.callback(dmz.switch.unplug, port)
    dmz.switch.port_set(dmz.ports[dmz.owner.name], False)
    apply_fixes(lab, dmz.owner, "link-down-routes", "instead of eth2 for the subnet 192.0.2.0/24", "instead of eth2 for the subnet 2001:db8:1::/64")
    for vip in VIPS.values():
        wait_served(lab, dmz, vip)


def test_dead_next_hop_of_the_default_route(lab, dmz):
    with contextlib.ExitStack() as stack:
        uplink, node = network(stack, lab, 2, "198.51.100"), dmz.owner
        for route in node.ns.run(["ip", "route", "show", "default"]).stdout.splitlines():
            stack.callback(node.ns.ip, f"route replace {route}")
        node.ns.ip(f"route replace default nexthop via {dmz.gateways[0]} nexthop via {uplink.gateways[0]}")
        uplink.switch.port_set(uplink.ports[node.name], False)
        apply_fixes(lab, node, "link-down-routes", f"interface eth2 of {node.name} has no carrier")
        lookups = "".join(f"route get 203.0.113.{host}\n" for host in range(1, 65))
        assert node.ns.run(["ip", "-batch", "-"], input=lookups).stdout.count(" dev eth1 ") == 64
        wait_served(lab, dmz.client, VIPS["IPv4"])
