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
def test_recovers(bed, fault):
    with bed.suffer(fault) as outages:
        print_outages(outages)
        if fault.cause:
            bed.wait_cause(bed.victim(fault), fault.cause)


@contextlib.contextmanager
def private_network(bed, node):
    """Connects only `node` and a client to a third network. Yields the paths to four VIPs there, whose L2Advertisement
    selects no nodes or interfaces.
    """
    client = bed.cluster.client("private")
    bed.cluster.lan.unplug(client.port)
    client.ip4 = "203.0.113.50"
    with contextlib.ExitStack() as stack:
        switch = stack.enter_context(contextlib.closing(netns.Bridge("private", "02:4f:00:00")))
        switch.plug(client.ns, "eth0", [f"{client.ip4}/24"])
        stack.callback(switch.unplug, switch.plug(node.ns, "eth2", ["203.0.113.1/24"]))
        for kind, spec in ("IPAddressPool", {"addresses": ["203.0.113.100/30"]}), ("L2Advertisement", {"ipAddressPools": ["private"]}):
            bed.lab.custom(kind, "private", spec)
            stack.callback(bed.cluster.api.delete, kind, "private", SYSTEM)
        yield [Path(path.name, client, path.vip) for path in stack.enter_context(bed.services(4, "private"))]


@pytest.mark.full
def test_vips_return_to_the_only_node_on_their_network(bed):
    bed.reset()
    with private_network(bed, bed.owner) as paths, loads(paths) as running:
        wait_stable(running, 1, "before the reboot")
        with cases.power_loss(bed, bed.owner):
            bed.wait_cause(bed.owner, "down")
        start = time.monotonic()
        paths[0].client.flush_neighbors()  # the node's kernel would serve a client that still has its MAC address
        wait_stable(running, 1, "after the reboot")
        assert all(nodes == {bed.owner.name} for nodes in bed.owners(paths).values())
    print(f"last failed request {max(request.at for load in running.values() for request in load.failed()) - start:.1f} s after power-on")


def cold_start(bed):
    for node in bed.cluster.nodes:
        node.kill()
    for node in bed.cluster.nodes:
        node.start()
        time.sleep(START_GAP_S)


def first_rollout(bed):
    """No speaker runs and no owner is recorded, as in a migration. The nodes then start their speakers one by one."""
    with contextlib.ExitStack() as stack:
        with cases.scheduler_paused(bed):
            cases.delete_pods(bed, "speaker", bed.cluster.nodes)
            bed.cluster.kubectl("-n", SYSTEM, "delete", "servicel2statuses", "--all", "--wait=false")
            for node in bed.cluster.nodes:
                os.kill(node.agent.pid, signal.SIGSTOP)
                stack.callback(os.kill, node.agent.pid, signal.SIGCONT)
        for node in bed.cluster.nodes:
            os.kill(node.agent.pid, signal.SIGCONT)
            time.sleep(START_GAP_S)


@pytest.mark.full
@pytest.mark.parametrize("start", [cold_start, first_rollout])
def test_staggered_start_spreads_vips_by_hash(bed, start):
    def wait_spread(when):
        expected = {path: {elected(bed.cluster, path.vip)} for path in paths}
        with contextlib.suppress(TimeoutError):
            bed.wait(lambda: bed.owners(paths) == expected, "the hash distribution", 30)
        assert bed.owners(paths) == expected, when

    bed.wait_healthy()
    with bed.services(12) as paths:
        wait_spread("new Services")
        start(bed)
        bed.wait_healthy()
        wait_spread("after the start")


@pytest.mark.full
def test_etcd_restore(bed):
    """The restore rewinds the resourceVersion, and one speaker restarts. All nodes must then advertise the Services that
    exist, and only those. This test must run last, because kube-proxy and the node agents do not relist.
    """
    backup = bed.cluster.state / "backup"
    bed.cluster.control_plane.back_up(backup)
    bed.reset()
    with bed.undisturbed():
        with bed.service("lost", "bgp", loadBalancerIP="198.51.100.77") as lost:
            bed.wait(lambda: len(bed.next_hops(lost)) == 3, "the routes of the Service that the restore loses")
            # The resourceVersion must not catch up during the test.
            for number in range(1000):
                bed.cluster.api.patch("Service", "lost", {"metadata": {"annotations": {"write": str(number)}}}, bed.lab.namespace)
            bed.cluster.control_plane.restore(backup)
        start = time.monotonic()
        bed.cluster.signal_container(bed.lab.speaker(bed.bystander.name))
        with bed.service("new", "bgp", loadBalancerIP="198.51.100.88") as new:
            bed.wait(lambda: len(bed.next_hops(new)) == 3 and not bed.next_hops(lost), "routes for the existing Services only")
        print(f"all routes correct {time.monotonic() - start:.1f} s after the restore")
