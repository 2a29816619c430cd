# SPDX-License-Identifier: Apache-2.0
"""Recovery from faults, and where VIPs end up, as clients see it.

The simulation checks exact time bounds. These tests print the measured times, and `hack/bench failover` reports the outages.
"""

import contextlib
import os
import re
import signal
import time

import pytest

from tests.cluster import netns
from tests.e2e.failover import cases
from tests.e2e.failover.testbed import Path, loads, print_outages, wait_stable
from tests.e2e.install.bare import elected
from tests.e2e.lab import SYSTEM

EXTENDED_RUN = "cannot forward", "carrier loss"
START_GAP_S = 4  # between the starts of two speakers


def case(fault):
    return pytest.param(fault, id=re.sub(r"\W+", "_", fault.name), marks=[] if fault.name in EXTENDED_RUN else pytest.mark.full)


@pytest.mark.parametrize("fault", map(case, cases.FAULTS))
def test_recovers(testbed, fault):
    with testbed.suffer(fault) as outages:
        print_outages(outages)
        if fault.cause:
            testbed.wait_cause(testbed.victim(fault), fault.cause)


@contextlib.contextmanager
def private_network(testbed, node):
    """Connects only `node` and a client to a third network. Yields the paths to four VIPs there, whose L2Advertisement
    selects no nodes or interfaces.
    """
    client = testbed.cluster.client("private")
    testbed.cluster.lan.unplug(client.port)
    client.ip4 = "203.0.113.50"
    with contextlib.ExitStack() as stack:
        switch = stack.enter_context(contextlib.closing(netns.Bridge("private", "02:4f:00:00")))
        switch.plug(client.ns, "eth0", [f"{client.ip4}/24"])
        stack.callback(switch.unplug, switch.plug(node.ns, "eth2", ["203.0.113.1/24"]))
        for kind, spec in ("IPAddressPool", {"addresses": ["203.0.113.100/30"]}), ("L2Advertisement", {"ipAddressPools": ["private"]}):
            testbed.lab.custom(kind, "private", spec)
            stack.callback(testbed.cluster.api.delete, kind, "private", SYSTEM)
        yield [Path(path.name, client, path.vip) for path in stack.enter_context(testbed.services(4, "private"))]


@pytest.mark.full
def test_vips_return_to_the_only_node_on_their_network(testbed):
    testbed.reset()
    with private_network(testbed, testbed.owner) as paths, loads(paths) as running:
        wait_stable(running, 1, "before the reboot")
        with cases.power_loss(testbed, testbed.owner):
            testbed.wait_cause(testbed.owner, "down")
        start = time.monotonic()
        paths[0].client.flush_neighbors()  # the node's kernel would serve a client that still has its MAC address
        wait_stable(running, 1, "after the reboot")
        assert all(nodes == {testbed.owner.name} for nodes in testbed.owners(paths).values())
    print(f"last failed request {max(request.at for load in running.values() for request in load.failed()) - start:.1f} s after power-on")


def cold_start(testbed):
    for node in testbed.cluster.nodes:
        node.kill()
    for node in testbed.cluster.nodes:
        node.start()
        time.sleep(START_GAP_S)


def first_rollout(testbed):
    """No speaker runs and no owner is recorded, as in a migration. The nodes then start their speakers one by one."""
    with contextlib.ExitStack() as stack:
        with cases.scheduler_paused(testbed):
            cases.delete_pods(testbed, "speaker", testbed.cluster.nodes)
            testbed.cluster.kubectl("-n", SYSTEM, "delete", "servicel2statuses", "--all", "--wait=false")
            for node in testbed.cluster.nodes:
                os.kill(node.agent.pid, signal.SIGSTOP)
                stack.callback(os.kill, node.agent.pid, signal.SIGCONT)
        for node in testbed.cluster.nodes:
            os.kill(node.agent.pid, signal.SIGCONT)
            time.sleep(START_GAP_S)


@pytest.mark.full
@pytest.mark.parametrize("start", [cold_start, first_rollout])
def test_staggered_start_distributes_vips_by_hash(testbed, start):
    def wait_distributed(when):
        expected = {path: {elected(testbed.cluster, path.vip)} for path in paths}
        with contextlib.suppress(TimeoutError):
            testbed.wait(lambda: testbed.owners(paths) == expected, "the hash distribution", 30)
        assert testbed.owners(paths) == expected, when

    testbed.wait_healthy()
    with testbed.services(12) as paths:
        wait_distributed("new Services")
        start(testbed)
        testbed.wait_healthy()
        wait_distributed("after the start")


@pytest.mark.full
@pytest.mark.spoils_cluster
def test_etcd_restore(testbed):
    """The restore rewinds the resourceVersion, and one speaker restarts. All nodes must then advertise the Services that
    exist, and only those. kube-proxy and the node agents do not relist.
    """
    backup = testbed.cluster.state / "backup"
    testbed.cluster.control_plane.back_up(backup)
    testbed.reset()
    with testbed.undisturbed():
        with testbed.service("lost", "bgp", loadBalancerIP="198.51.100.77") as lost:
            testbed.wait(lambda: len(testbed.next_hops(lost)) == 3, "the routes of the Service that the restore loses")
            # The resourceVersion must not catch up during the test.
            for number in range(1000):
                testbed.cluster.api.patch("Service", "lost", {"metadata": {"annotations": {"write": str(number)}}}, testbed.lab.namespace)
            testbed.cluster.control_plane.restore(backup)
        start = time.monotonic()
        testbed.cluster.signal_container(testbed.lab.speaker(testbed.bystander.name))
        with testbed.service("new", "bgp", loadBalancerIP="198.51.100.88") as new:
            testbed.wait(lambda: len(testbed.next_hops(new)) == 3 and not testbed.next_hops(lost), "routes for the existing Services only")
        print(f"all routes correct {time.monotonic() - start:.1f} s after the restore")
