# SPDX-License-Identifier: Apache-2.0
"""No request fails, at 200 new connections per second, during planned moves of layer 2 VIPs.

METALLB_SOAK runs each case 20 times instead of once.
"""

import os
import signal
import time

import pytest

from tests.cluster import traffic
from tests.e2e.lab import wait_installed
from tests.e2e.layer2.announcements import label_node
from tests.e2e.layer2.timing import print_percentiles, settle

RATE = 200
RUNS = 20 if os.environ.get("METALLB_SOAK") else 1


@pytest.fixture(name="addresses")
def _addresses(lab):
    lab.pool()
    lab.l2()
    # Two backends are on nodes that stay up.
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    v4, v6 = sorted(lab.wait_addresses("web", 2), key=lambda text: ":" in text)
    for address in (v4, v6):
        lab.wait_single_owner(address)
        lab.wait_served(address)
    return v4, v6


class Traffic:
    """Sends HTTP requests and ARP or NDP probes during a block. Asserts on exit that every request was served."""

    def __init__(self, lab, addresses):
        client = lab.cluster.client()
        self._lab = lab
        self.load = traffic.Load(client, [(address, 80) for address in addresses], rate=RATE)
        self.probes = [
            (traffic.NdpProbe if ":" in address else traffic.ArpProbe)(client, [address]) for address in addresses
        ]
        self._addresses = list(zip(self.probes, addresses))

    def __enter__(self):
        for worker in (self.load, *self.probes):
            worker.__enter__()
        time.sleep(0.5)
        return self

    def __exit__(self, *exc):
        if exc[0] is None:
            time.sleep(1)
        for worker in (*self.probes, self.load):
            worker.__exit__(*exc)
        if exc[0] is None:
            assert not traffic.unserved(self.load.requests)
            assert len(self.load.requests) > RATE

    def gaps(self):
        return [probe.longest_gap(address) for probe, address in self._addresses]

    def longest_overlap(self, since):
        return [probe.longest_overlap(address, since) for probe, address in self._addresses]

    def moved_from(self, old):
        """Waits until every VIP gets ARP or NDP replies, and none come from the node `old`."""
        for probe, address in self._addresses:
            self._lab.wait(lambda: (macs := probe.owner(address)) and old.mac not in macs, 10, "another node replying")

    def moved_to(self, node):
        for probe, address in self._addresses:
            self._lab.wait(lambda: probe.owner(address) == {node.mac}, 30, f"only {node.name} replying for {address}")


def all_served(lab, addresses):
    """Returns whether all requests succeed for one second.

    Uses a separate client: for two minutes, conntrack sends traffic from the source port of a failed request to the
    same dead pod.
    """
    targets = [(address, 80) for address in addresses]
    with traffic.Load(lab.cluster.client("asker"), targets, rate=RATE, timeout=1) as load:
        time.sleep(1)
    return not load.failed()


def measure(lab, addresses, what, moves, before=None):
    """Calls each function in `moves` with (owner, monitor) while traffic is running."""
    requests, gaps, overlaps = 0, [], []
    for _ in range(RUNS):
        # The client reuses its ports. An entry from an earlier run would lead to a dead pod, or make a node drop packets as invalid.
        for node in lab.cluster.nodes:
            node.flush_client_conntrack()
        owner = lab.wait_single_owner(addresses[0], 20)
        if before:
            before(owner)
        with Traffic(lab, addresses) as monitor:
            for move in moves:
                start = time.monotonic()
                move(owner, monitor)
                time.sleep(0.3)
                overlaps += monitor.longest_overlap(start)
        requests += len(monitor.load.requests)
        gaps += monitor.gaps()
        settle(lab, addresses)
    print(f"{what}: {requests} requests, 0 failed")
    print_percentiles(f"{what}, longest reply gap", gaps)
    print_percentiles(f"{what}, duplicate owners", overlaps)


def fail_back(lab, owner, monitor):
    """Checks that the former owner does not preempt, then moves the VIPs back with a re-election."""
    wait_installed(lab.cluster)
    time.sleep(1)
    monitor.moved_from(owner)
    lab.reelect("web")
    monitor.moved_to(owner)


def test_sigterm_loses_no_request(lab, addresses):
    def move_away(owner, monitor):
        lab.cluster.signal_container(lab.speaker(owner.name), signal.SIGTERM)
        monitor.moved_from(owner)

    def move_back(owner, monitor):
        fail_back(lab, owner, monitor)

    measure(lab, addresses, "SIGTERM", [move_away, move_back])


def test_exclude_label_loses_no_request(lab, addresses):
    def move_away(owner, monitor):
        label_node(lab, owner.name, "")
        try:
            monitor.moved_from(owner)
        except BaseException:
            label_node(lab, owner.name, None)
            raise

    def move_back(owner, monitor):
        label_node(lab, owner.name, None)
        fail_back(lab, owner, monitor)

    measure(lab, addresses, "exclude label", [move_away, move_back])


def test_failback_loses_no_request(lab, addresses):
    """After a power loss, a re-election returns the VIPs to the recovered node."""

    def power_off(owner):
        owner.kill()
        owner.set_not_ready()
        for address in addresses:
            lab.wait(lambda: (node := lab.owner(address)) and node is not owner, 20, "another node replying")
        lab.wait(lambda: all_served(lab, addresses), 40, "removal of the dead node's endpoint")

    def move_back(owner, monitor):
        owner.start()
        fail_back(lab, owner, monitor)

    measure(lab, addresses, "node back", [move_back], before=power_off)
