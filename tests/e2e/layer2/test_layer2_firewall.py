# SPDX-License-Identifier: Apache-2.0
"""Firewalls between the speakers: whichever ports are blocked, each VIP has exactly one owner, apart from brief
transitions.
"""

import os
import time

import pytest

from tests.cluster import traffic
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.install.metallb_resource import set_speaker_env
from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.firewall import GOSSIP, GOSSIP_TCP, HEARTBEATS, blocked_ports

SERVICES = 6  # enough for each node to own some VIPs
MAX_VIOLATION_S = 3
SLICE_S = 0.2
GOSSIP_TIMEOUT_S = 12  # long enough for gossip to declare a node dead


@pytest.fixture(name="addresses")
def _addresses(lab):
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    for number in range(SERVICES):
        lab.service(f"web-{number}", selector={"app": "web"})
    found = [lab.wait_addresses(f"web-{number}")[0] for number in range(SERVICES)]
    for address in found:
        lab.wait_single_owner(address)
    return found


def longest_violation(replies, since, until):
    """Returns the longest time, in seconds, for which a VIP had no owner or several."""
    slices = [set() for _ in range(int((until - since) / SLICE_S))]
    for at, mac in replies:
        if 0 <= (number := int((at - since) / SLICE_S)) < len(slices):
            slices[number].add(mac)
    longest = run = 0
    for macs in slices:
        run = 0 if len(macs) == 1 else run + 1
        longest = max(longest, run)
    return longest * SLICE_S


def assert_single_owner(probe, seconds, what):
    """Observes for `seconds` and asserts that no VIP was without a single owner for long."""
    since = time.monotonic()
    time.sleep(seconds)
    until = time.monotonic() - SLICE_S
    violations = {address: longest_violation(replies, since, until) for address, replies in probe.replies.items()}
    print(f"{what}: no single owner for {max(violations.values()):.1f} s at most")
    assert max(violations.values()) <= MAX_VIOLATION_S, violations


def reported_blocked(lab, port):
    return any(peer[f"{port}PortBlocked"] for node in lab.cluster.nodes for peer in lab.peer_health(node).values())


def assert_no_move(probe):
    owners = {address: {mac for _, mac in replies} for address, replies in probe.replies.items()}
    assert all(len(macs) == 1 for macs in owners.values()), owners


CASES = {
    "heartbeats-one-in": ([HEARTBEATS], 1, ["input"], ["heartbeat"]),
    "heartbeats-all": ([HEARTBEATS], 3, ["input"], ["heartbeat"]),
    "gossip-one": ([GOSSIP, GOSSIP_TCP], 1, ["input", "output"], ["gossip"]),
    "udp-one-out": ([HEARTBEATS, GOSSIP], 1, ["output"], ["heartbeat", "gossip"]),
    "all-one": ([HEARTBEATS, GOSSIP, GOSSIP_TCP], 1, ["input"], ["gossip"]),
    "all-all": ([HEARTBEATS, GOSSIP, GOSSIP_TCP], 3, ["input", "output"], ["gossip"]),
}


# METALLB_SOAK=1 runs all cases.
DEFAULT_CASES = ("heartbeats-all", "udp-one-out", "all-all")


@pytest.mark.parametrize("case", CASES if os.environ.get("METALLB_SOAK") == "1" else DEFAULT_CASES)
def test_single_owner_with_blocked_ports(lab, addresses, case):
    ports, count, hooks, names = CASES[case]
    nodes = lab.cluster.nodes[:count]
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:
        with blocked_ports(nodes, ports, hooks):
            assert_single_owner(probe, GOSSIP_TIMEOUT_S, f"{case}, closed")
            for name in names:
                lab.wait(lambda n=name: reported_blocked(lab, n), 30, f"the {name} port reported as blocked")
            lab.wait(lambda: doctor_findings(lab.cluster)[1]["speaker-ports"][0][0] == "bad", 30, "doctor reporting the ports")
        assert_single_owner(probe, 8, f"{case}, open again")
    assert_no_move(probe)
    lab.wait(lambda: doctor_findings(lab.cluster)[1]["speaker-ports"][0][0] == "ok", 40, "doctor reporting the ports as open")


def test_start_behind_a_firewall(lab, addresses):
    """A speaker that starts with all ports blocked reaches its peers with Ethernet frames."""
    node = lab.wait_single_owner(addresses[0])
    peer = next(other for other in lab.cluster.nodes if other is not node)
    old = next(pod for pod in lab.cluster.pods(SYSTEM, component="speaker") if pod["spec"]["nodeName"] == node.name)
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:
        with blocked_ports([node], [HEARTBEATS, GOSSIP, GOSSIP_TCP], ["input", "output"]):
            lab.api.delete("Pod", old["metadata"]["name"], SYSTEM)
            assert_single_owner(probe, 12, "started behind a firewall")
            lab.wait(lambda: lab.peer_health(peer)[node.name]["state"] == "Up", 30, "the node Up")
            lab.wait(lambda: reported_blocked(lab, "heartbeat"), 30, "the heartbeat port reported as blocked")
    assert_no_move(probe)


def test_heartbeats_disabled_and_enabled(lab, addresses):
    """Rolls out a heartbeat port of 0, which disables heartbeats, and then the default port."""
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:
        for unmanaged, port in ("true", "0"), (None, "7947"):
            since = time.monotonic()
            set_speaker_env(lab.cluster, unmanaged, {"METALLB_HEARTBEAT_PORT": port})
            assert_single_owner(probe, 5, f"heartbeats on port {port}")
            until = time.monotonic() - 1
            violations = {a: longest_violation(replies, since, until) for a, replies in probe.replies.items()}
            assert max(violations.values()) <= MAX_VIOLATION_S, violations
