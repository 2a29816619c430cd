# SPDX-License-Identifier: Apache-2.0
"""Layer 2 failover time for IPv4 and IPv6.

Each run measures from the fault to the new owner's first gratuitous ARP and unsolicited neighbor advertisement.
METALLB_SOAK runs each case 20 times instead of once.
"""

import os
import signal
import subprocess
import sys
import time

import pytest

from tests.cluster import traffic
from tests.e2e.lab import set_network
from tests.e2e.layer2.timing import print_percentiles, settle

EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"
RUNS = 20 if os.environ.get("METALLB_SOAK") else 1
BUSY_S = 600 if os.environ.get("METALLB_SOAK") else 5
# Failover takes about 0.7 s on an idle machine. The limit allows for CPU load, and is long enough even for gossip to
# detect the failure without heartbeats.
CRASH_S = 12
# How long duplicate owners may persist after recovery, on a loaded machine.
MAX_OVERLAP_S = 3
HANDOVER_S = 2
AFTER_S = 2
# A new owner checks for an address conflict 5 to 15 s after its takeover. This is safely earlier.
RECHECK_S = 4
ALL_NODES = bytes.fromhex("ff020000000000000000000000000001")


class Monitor:
    """Records announcements and ARP and NDP replies for a Service's IPv4 and IPv6 VIPs."""

    def __init__(self, lab, v4, v6):
        client = lab.cluster.client()
        self.v4, self.v6 = v4, v6
        self.sniffer = traffic.Sniffer(client.ns)
        self.probes = {v4: traffic.ArpProbe(client, [v4]), v6: traffic.NdpProbe(client, [v6])}
        self._all = [self.sniffer, *self.probes.values()]

    def __enter__(self):
        for worker in self._all:
            worker.__enter__()
        return self

    def __exit__(self, *exc):
        for worker in reversed(self._all):
            worker.__exit__(*exc)

    def longest_gap(self, address):
        return self.probes[address].longest_gap(address)

    def replies(self, address):
        return self.probes[address].replies[address]

    def _claims(self):
        for at, frame in list(self.sniffer.frames):
            arp = traffic.parse_arp(frame, at)
            if arp and arp.gratuitous:
                yield at, arp.sender_ip, arp.sender_mac
            elif (found := traffic.advertisement(frame)) and found[0] == ALL_NODES:
                yield at, *found[1:]

    def probed(self, until):
        """Returns the MAC addresses that sent ARP probes for the IPv4 VIP before the time `until`."""
        return {item.sender_mac for item in self.sniffer.arp("0.0.0.0") if item.target_ip == self.v4 and item.at < until}

    def taken_over(self, since, old_mac):
        """Returns the times of another node's first IPv4 and IPv6 announcements, or None until both were seen."""
        first = {}
        for at, address, mac in self._claims():
            if at > since and mac != old_mac:
                first.setdefault(address, at)
        times = [first.get(self.v4), first.get(self.v6)]
        return None if None in times else times


@pytest.fixture(name="addresses")
def _addresses(lab):
    lab.pool()
    lab.l2()
    # One backend must survive the owner: a Service without ready endpoints is not announced.
    lab.backend("web", replicas=2, anti_affinity=True)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    v4, v6 = sorted(lab.wait_addresses("web", 2), key=lambda text: ":" in text)
    lab.wait_single_owner(v4)
    lab.wait_single_owner(v6)
    return v4, v6


def measure(lab, addresses, what, fault, restore, bound):
    """Injects and repairs a fault. Checks that both VIPs fail over in time and that duplicate owners are short-lived.

    A crash must be detected by heartbeats, not by gossip. Returns the longest reply gap of each run.
    """
    durations = {address: [] for address in addresses}
    gaps, overlaps = ({address: [] for address in addresses} for _ in range(2))
    for _ in range(RUNS):
        owner = lab.wait_single_owner(addresses[0], 20)
        before = failures(lab)
        with Monitor(lab, *addresses) as monitor:
            time.sleep(0.2)
            start = time.monotonic()
            fault(owner)
            try:
                takeover = lab.wait(lambda: monitor.taken_over(start, owner.mac), bound, f"{what}: takeover")
                time.sleep(0.5)
            finally:
                restored = time.monotonic()
                restore(owner)
            time.sleep(AFTER_S)
        # The old owner may still be checking for a conflict after its own takeover in the previous run.
        assert monitor.probed(takeover[0] + RECHECK_S) <= {owner.mac}, "a takeover must not send ARP probes"
        if bound == CRASH_S:
            new = [line for line in failures(lab) if line not in before and line["node"] == owner.name]
            assert any((line["from"], line["to"]) == ("Suspect", "Down") for line in new), new
        for address, at in zip(addresses, takeover):
            durations[address].append(at - start)
            gaps[address].append(monitor.longest_gap(address))
            overlaps[address].append(monitor.probes[address].longest_overlap(address, restored))
        settle(lab, addresses)
    for family, address in zip(("IPv4", "IPv6"), addresses):
        print_percentiles(f"{what}, {family}", durations[address])
        print_percentiles(f"{what}, {family}, longest reply gap", gaps[address])
        print_percentiles(f"{what}, {family}, duplicate owners after recovery", overlaps[address])
        assert max(overlaps[address]) < MAX_OVERLAP_S
    return sum(gaps.values(), [])


def no_repair(_owner):
    """Does nothing. Passed to measure() as `restore` for faults that need no repair."""


def test_power_loss_and_recovery(lab, addresses):
    measure(lab, addresses, "power off", lambda owner: owner.kill(), lambda owner: owner.start(), CRASH_S)


def test_link_failure_and_recovery(lab, addresses):
    """The node loses carrier. After the link recovers, there is a single owner."""
    measure(lab, addresses, "link cut", lambda owner: owner.partition(), lambda owner: owner.heal(), CRASH_S)


def test_partition_and_recovery(lab, addresses):
    """No interface goes down, so only messages from peers reveal that the partition has healed."""
    measure(lab, addresses, "partition", lambda owner: owner.isolate(), lambda owner: owner.rejoin(), CRASH_S)


def failures(lab):
    """Returns the log entries about nodes or speakers that were declared failed."""
    return lab.node_transitions("Down", "Restarting", "Stopped")


@pytest.mark.cpu_hog
def test_cpu_load_causes_no_failover(lab, addresses):
    """With all cores busy (for 10 minutes with METALLB_SOAK), no node is declared dead and the owner does not change."""
    owner = lab.wait_single_owner(addresses[0], 20)
    before = failures(lab)
    cpu_hogs = [subprocess.Popen([sys.executable, "-c", "while True: pass"]) for _ in range(2 * os.cpu_count())]
    try:
        with Monitor(lab, *addresses) as monitor:
            time.sleep(BUSY_S)
    finally:
        for hog in cpu_hogs:
            hog.kill()
            hog.wait()
    assert [line for line in failures(lab) if line not in before] == []
    for address in addresses:
        assert {mac for _, mac in monitor.replies(address)} == {owner.mac}


def test_exclude_label_set_and_removed(lab, addresses):
    def label(owner, value):
        lab.api.patch("Node", owner.name, {"metadata": {"labels": {EXCLUDE: value}}})

    gaps = measure(
        lab, addresses, "exclude label", lambda o: label(o, ""), lambda o: label(o, None), HANDOVER_S
    )
    assert max(gaps) < HANDOVER_S


def test_network_unavailable_and_back(lab, addresses):
    """Each speaker reads the NetworkUnavailable condition for its own node only and reports it to its peers."""
    gaps = measure(
        lab,
        addresses,
        "NetworkUnavailable",
        lambda owner: set_network(lab.cluster, owner, False),
        lambda owner: set_network(lab.cluster, owner, True),
        HANDOVER_S,
    )
    assert max(gaps) < HANDOVER_S


def test_node_shuts_down(lab, addresses):
    """SIGTERM without pod deletion means node shutdown, so the speaker hands its VIPs over."""

    def terminate(owner):
        lab.cluster.signal_container(lab.speaker(owner.name), signal.SIGTERM)

    gaps = measure(lab, addresses, "SIGTERM", terminate, no_repair, HANDOVER_S)
    assert max(gaps) < HANDOVER_S
