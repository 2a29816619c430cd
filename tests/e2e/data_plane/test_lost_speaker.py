# SPDX-License-Identifier: Apache-2.0
"""The default bypass when a node loses its speaker: first with pods that still run, then with pods that have stopped.

node1 owns the VIPs, and node3 loses its speaker.
"""

import concurrent.futures
import contextlib
import signal
import threading
import time

import pytest

from tests.cluster.images import PROJECT
from tests.e2e.data_plane.dataplane import bypasses
from tests.e2e.data_plane.defaults import TIMEOUT, OneWayFlows, create_lab, expose, replace_speakers, requests, wait_no_rules
from tests.e2e.data_plane.spread import UdpFlows, pod_nodes
from tests.e2e.lab import SYSTEM, wait_installed


@pytest.fixture(name="lab", scope="module")
def _lab():
    with create_lab(owner="node1") as lab:
        lab.vips = expose(lab)
        yield lab


@contextlib.contextmanager
def undisturbed(lab):
    """Asserts that no request fails and no UDP flow changes its pod during the block."""
    with contextlib.closing(UdpFlows(lab.cluster.client(), lab.vips[0], 40)) as flows, OneWayFlows(lab, lab.vips[1]) as one_way:
        before, done = (flows.pods(), one_way.nodes()), threading.Event()

        def watch():  # Conntrack forgets an idle flow after 30 s.
            while not done.wait(1):
                assert (flows.pods(), one_way.nodes()) == before

        with requests(lab, lab.vips) as load, concurrent.futures.ThreadPoolExecutor() as pool:
            watching = pool.submit(watch)
            try:
                yield
            finally:
                done.set()
        watching.result()
        assert load.requests and not load.failed()
        assert (flows.pods(), one_way.nodes()) == before


def crash(lab, node):
    speaker = lab.wait(lambda: (lab.speaker(node.name) or {}).get("pid") and lab.speaker(node.name), TIMEOUT, "a running speaker")
    lab.cluster.signal_container(speaker)
    lab.wait(lambda: (lab.speaker(node.name) or {}).get("pid") != speaker["pid"], TIMEOUT, "the speaker's exit")


def wait_recovered(lab):
    wait_installed(lab.cluster, 2 * TIMEOUT)
    lab.wait(lambda: lab._ready_backends("web") == 3, TIMEOUT, "the pods")
    wait_no_rules(lab)


def test_hung_speaker(lab):
    owner, _, victim = lab.cluster.nodes
    speaker = lab.speaker(victim.name)
    with undisturbed(lab):
        lab.cluster.signal_container(speaker, signal.SIGSTOP)
        try:
            lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
            time.sleep(8)  # longer than the pause grace
        finally:
            lab.cluster.signal_container(speaker, signal.SIGCONT)
        wait_recovered(lab)


@pytest.mark.parametrize("first", [2, 0], ids=["one node", "all nodes"])
def test_crash_loop(lab, first):
    with undisturbed(lab):
        for _ in range(3):
            for node in lab.cluster.nodes[first:]:
                crash(lab, node)
        wait_recovered(lab)


def test_node_leaves_the_selector(lab):
    owner, other, victim = lab.cluster.nodes
    for node in lab.cluster.nodes:
        lab.cluster.kubectl("label", "node", node.name, "speaker=yes")
    with undisturbed(lab):
        replace_speakers(lab, {"nodeSelector": {"speaker": "yes"}})
        lab.cluster.kubectl("label", "node", victim.name, "speaker-")
        lab.wait(lambda: len(lab.cluster.pods(SYSTEM, component="speaker")) == 2, TIMEOUT, "the speaker's removal")
        time.sleep(8)
        assert not bypasses(owner) and not bypasses(other)
        replace_speakers(lab, {"nodeSelector": None})


def late_failures(load, since, seconds):
    assert len(load.requests) > 50
    return [request for request in load.failed() if request.at > since + seconds]


def test_reboot(lab):
    victim = lab.cluster.nodes[2]
    with contextlib.closing(UdpFlows(lab.cluster.client(), lab.vips[0], 40)) as flows:
        nodes = pod_nodes(lab)
        assert victim.name in map(nodes.get, flows.pods())
        with requests(lab, lab.vips) as load:
            with victim.shutting_down():
                since = time.monotonic()
                time.sleep(3)
                assert victim.name not in map(nodes.get, flows.pods())
                time.sleep(5)
            time.sleep(3)
            victim.start()
            wait_recovered(lab)
    assert not late_failures(load, since, 1)


def test_marks_wait_for_the_pause_grace(lab):
    """With markPodsNotReady, a pause marks no pod, and a shutdown does."""
    victim = lab.cluster.nodes[2]
    lab.cluster.kubectl("apply", "-k", PROJECT / "config/mark-pods-not-ready")
    replace_speakers(lab, {"markPodsNotReady": True})

    def marks():
        return lab.api.list("Event", lab.namespace, fieldSelector="reason=NodeDown")

    with victim.paused():
        time.sleep(4)
    time.sleep(4)
    assert not marks()
    with victim.shutting_down():
        time.sleep(2)
    lab.wait(marks, 20, "a marked pod")
    victim.start()
    replace_speakers(lab, {"markPodsNotReady": False})
    wait_recovered(lab)


@pytest.mark.spoils_cluster
def test_reset_and_deleted_node(lab):
    """As after kubeadm reset or k3s-killall.sh, the containers are killed and the kernel replies."""
    victim = lab.cluster.nodes[2]
    with requests(lab, lab.vips) as load:
        victim.kill_containers()
        since = time.monotonic()
        time.sleep(8)
        lab.api.delete("Node", victim.name)
        lab.wait(lambda: len(lab.cluster.pods(SYSTEM, component="speaker")) == 2, 2 * TIMEOUT, "the removal of the node's pods")
        wait_no_rules(lab)
    assert not late_failures(load, since, 1)


@pytest.mark.spoils_cluster
def test_uninstall(lab):
    """The client keeps the MAC address that it has, so its requests still reach kube-proxy."""
    owner = lab.cluster.nodes[0]
    for vip in lab.vips:
        lab.cluster.client().ns.ip(f"neighbor replace {vip} lladdr {owner.mac} dev eth0")
    with requests(lab, lab.vips) as load:
        lab.cluster.kubectl("-n", SYSTEM, "scale", "deployment/controller", "--replicas=0")
        lab.wait(lambda: not lab.cluster.pods(SYSTEM, component="controller"), TIMEOUT, "the operator's exit")
        lab.api.delete("DaemonSet", "speaker", SYSTEM)
        lab.wait(lambda: not lab.cluster.pods(SYSTEM, component="speaker"), TIMEOUT, "the speakers' exit")
    assert load.requests and not load.failed()
    wait_no_rules(lab)
