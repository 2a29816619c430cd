# SPDX-License-Identifier: Apache-2.0
"""Open connections to layer 2 VIPs survive speaker restarts and the return of a node.

The tests use 60 connections, or 1,000 with METALLB_SOAK.
"""

import os
import signal
import time

import pytest

from tests.cluster import traffic
from tests.e2e.lab import wait_installed

CONNECTIONS, SEND_INTERVAL_S = (1000, 1.0) if os.environ.get("METALLB_SOAK") else (60, 0.1)
MAX_GAP_S = 10  # longest allowed gap in ARP and NDP replies, on a loaded machine


@pytest.fixture(name="addresses")
def _addresses(lab):
    """Creates several VIPs and a pod on each node, so that most connections cross nodes."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    for i in range(4):
        lab.service(f"web{i}", selector={"app": "web"}, ipFamilyPolicy="RequireDualStack")
    vips = [address for i in range(4) for address in lab.wait_addresses(f"web{i}", 2)]
    for address in vips:
        lab.wait_single_owner(address)
    return vips


class Monitor:
    """Holds connections open and records which nodes reply to ARP and NDP."""

    def __init__(self, lab, addresses):
        self._lab = lab
        client = lab.cluster.client()
        v4 = [address for address in addresses if ":" not in address]
        v6 = [address for address in addresses if ":" in address]
        self.streams = traffic.Streams(client, [(address, 80) for address in addresses], CONNECTIONS, interval=SEND_INTERVAL_S)
        self.probes = [traffic.ArpProbe(client, v4, interval=0.05), traffic.NdpProbe(client, v6, interval=0.05)]

    def __enter__(self):
        for worker in (self.streams, *self.probes):
            worker.__enter__()
        assert not self.streams.broken
        return self

    def __exit__(self, *exc):
        try:
            if exc[0] is None:  # A gap counts only once a reply has ended it.
                self._lab.wait(lambda: all(probe.owner(vip) for probe in self.probes for vip in probe.replies), 30, "ARP and NDP replies")
        finally:
            for worker in (*self.probes, self.streams):
                worker.__exit__(*exc)

    def check(self, what):
        """Asserts that no VIP moved and no connection was dropped."""
        gaps = []
        for probe in self.probes:
            for address, replies in probe.replies.items():
                assert len({mac for _, mac in replies}) == 1, (what, address, {mac for _, mac in replies})
                gaps.append(probe.longest_gap(address))
        print(f"{what}: {len(self.streams.broken)} of {CONNECTIONS} connections broken, no reply for {max(gaps):.2f} s at most")
        assert not self.streams.broken, self.streams.broken
        assert max(gaps) < MAX_GAP_S


def ready_endpoints(lab, name):
    """Returns the number of the Service's ready pods."""
    slices = lab.api.list("EndpointSlice", lab.namespace, labelSelector=f"kubernetes.io/service-name={name}")
    return len({each["targetRef"]["name"] for item in slices for each in item.get("endpoints") or [] if each["conditions"]["ready"]})


def test_node_returns(lab, addresses):
    """A node that returns after a power loss does not preempt the new owners."""
    owner = lab.owner(addresses[0])
    owner.kill()
    owner.set_not_ready()
    try:
        lab.wait(lambda: all(lab.owner(address) not in (None, owner) for address in addresses), 20, "failover to other nodes")
        lab.wait(lambda: ready_endpoints(lab, "web0") == 2, 120, "no endpoint on the dead node")
    except BaseException:
        owner.start()
        raise
    with Monitor(lab, addresses) as monitor:
        owner.start()
        wait_installed(lab.cluster)
        lab.wait(lambda: ready_endpoints(lab, "web0") == 3, 60, "the node's Pod ready again")
        time.sleep(5)
    monitor.check("a node returns after a power-off")


def test_speaker_killed(lab, addresses):
    with Monitor(lab, addresses) as monitor:
        for node in lab.cluster.nodes:
            lab.cluster.signal_container(lab.speaker(node.name))
            time.sleep(1)
            wait_installed(lab.cluster)
        time.sleep(2)
    monitor.check("kill -9 of each speaker")


def test_all_speakers_killed(lab, addresses):
    """No node replies to ARP until a speaker restarts, but clients keep using their cached entries."""
    with Monitor(lab, addresses) as monitor:
        for node in lab.cluster.nodes:
            lab.cluster.signal_container(lab.speaker(node.name))
        time.sleep(1)
        wait_installed(lab.cluster)
        time.sleep(2)
    monitor.check("kill -9 of all speakers at once")


def test_speaker_hangs(lab, addresses):
    """Connections survive a speaker that hangs for 4 s, because the node's kernel keeps forwarding."""
    item = lab.speaker(lab.owner(addresses[0]).name)
    with Monitor(lab, addresses) as monitor:
        lab.cluster.signal_container(item, signal.SIGSTOP)
        time.sleep(4)
        lab.cluster.signal_container(item, signal.SIGCONT)
        time.sleep(2)
    monitor.check("a speaker hangs for 4 s")
