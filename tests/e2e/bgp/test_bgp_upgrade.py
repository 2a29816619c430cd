# SPDX-License-Identifier: Apache-2.0
"""With a minimal BGPPeer, routers keep a node's routes while a rollout replaces its speaker, and in no other case.

Only node1 advertises the VIPs. FRR, BIRD and GoBGP have their default timers, and each has an eBGP and an iBGP instance.
"""

import contextlib
import signal
import time

import pytest

from tests.cluster import Cluster
from tests.e2e.bgp.bgp_lab import host_prefix, peer, serve, speakers_on
from tests.e2e.lab import SYSTEM, Lab, install, repeat_write, wait_installed
from tests.support.bgp.routers import ASN, Bird, Frr, Gobgp

NODE_ASN = 64512
BRIEF_S, ROLLOUT_S = 2, 60
MARGIN_S = 8  # for the speaker's exit and for polling all routers


class ForwardingBird(Bird):
    install_routes = True


class BirdWithoutRestart(Bird):
    def protocol(self, i, n):
        return super().protocol(i, n).replace("  passive;", "  passive; graceful restart off;")


@pytest.fixture(name="lab")
def _lab():
    with Cluster(faults=False) as cluster, contextlib.ExitStack() as stack:
        install(cluster)
        lab = Lab(cluster)
        lab.node, lab.routers = cluster.node(1), {}
        kinds = [(kind, asn) for kind in (Frr, ForwardingBird, Gobgp) for asn in (ASN, NODE_ASN)] + [(BirdWithoutRestart, ASN)]
        for kind, asn in kinds:
            machine = cluster.client(f"{kind.__name__.lower()}-{asn}")
            # The iBGP sessions run over IPv6.
            own, other = (machine.ip6, lab.node.plan.ip6) if asn == NODE_ASN else (machine.ip4, lab.node.plan.ip4)
            neighbor = {"address": other, "local": own, "asn": NODE_ASN, "families": "46", "stock": True, "gr": True}
            lab.routers[machine.name] = stack.enter_context(contextlib.closing(kind(machine.ns, [neighbor], asn)))
            lab.routers[machine.name].start()
            peer(lab, own, machine.name, myASN=NODE_ASN, peerASN=asn, dualStackAddressFamily=True,
                 nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": lab.node.name}}])
        lab.prefixes = [host_prefix(vip) for vip in serve(lab)]
        wait_routes(lab, lab.routers.keys())
        yield lab


def routes(lab):
    return {(name, prefix) for name, router in lab.routers.items() for prefix in lab.prefixes if router.route(prefix)}


def wait_routes(lab, names, timeout=60):
    """Waits until exactly these routers have the routes."""
    expected = {(name, prefix) for name in names for prefix in lab.prefixes}
    with contextlib.suppress(TimeoutError):
        lab.cluster.wait_for(lambda: routes(lab) == expected, timeout, "the routes", interval=0.3)
    assert routes(lab) == expected


def helpers(lab):
    """GoBGP rejects a neighbor for 5 s after any session has closed, so it cannot be asked for a longer restart time."""
    return [name for name, router in lab.routers.items() if isinstance(router, (Frr, ForwardingBird))]


def wait_no_speaker(lab):
    lab.wait(lambda: not speakers_on(lab.cluster, lab.node), 60, "the deletion of the speaker")


@contextlib.contextmanager
def without_successor(lab):
    """Begins a rollout at node1, whose new speaker starts only after the block."""
    lab.cluster.control_plane.signal("kube-scheduler", signal.SIGSTOP)
    try:
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
        for pod in speakers_on(lab.cluster, lab.node):  # The rollout may have begun at another node.
            lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", pod["metadata"]["name"], "--ignore-not-found")
        wait_no_speaker(lab)
        yield
    finally:
        lab.cluster.control_plane.signal("kube-scheduler", signal.SIGCONT)


def test_rollout_changes_no_route(lab):
    for router in map(lab.routers.get, helpers(lab)):
        router.spawn(["ip", "monitor", "route"], "monitor.log")
    with without_successor(lab):
        time.sleep(2 * BRIEF_S)
        wait_routes(lab, helpers(lab), 0)
    lab.cluster.kubectl("-n", SYSTEM, "rollout", "status", "daemonset/speaker", timeout=120)
    wait_routes(lab, lab.routers.keys())

    def deletions(name):
        return [line for line in (lab.routers[name].dir / "monitor.log").read_text().splitlines() if line.startswith("Deleted")]

    assert {name: deletions(name) for name in helpers(lab) if deletions(name)} == {}
    lab.api.delete("Service", "web", lab.namespace)
    lab.wait(lambda: all(map(deletions, helpers(lab))), 30, "each monitor to record a withdrawal")


def test_node_dies_without_a_successor(lab):
    with without_successor(lab):
        lab.node.kill()
        wait_routes(lab, [], ROLLOUT_S + MARGIN_S)


def test_all_containers_are_killed(lab):
    lab.node.kill_containers()
    wait_routes(lab, [], BRIEF_S + MARGIN_S)


@pytest.mark.parametrize("change", ["selector", "label"])
def test_node_leaves_the_selector(lab, change):
    for node in lab.cluster.nodes[change == "selector":]:
        lab.cluster.kubectl("label", "node", node.name, "speaker=true")
    repeat_write(lambda: lab.api.patch("MetalLB", "metallb", {"spec": {"nodeSelector": {"speaker": "true"}}}, SYSTEM))
    if change == "label":
        lab.wait(lambda: all("speaker" in pod["spec"]["nodeSelector"] for pod in lab.cluster.pods(SYSTEM, component="speaker")), 90, "the rollout")
        wait_installed(lab.cluster)
        lab.cluster.kubectl("label", "node", lab.node.name, "speaker-")
    wait_no_speaker(lab)
    wait_routes(lab, [], BRIEF_S + MARGIN_S)


def test_uninstall_during_a_rollout(lab):
    lab.api.patch("DaemonSet", "speaker", {"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}}}, SYSTEM)
    lab.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
    lab.cluster.kubectl("-n", SYSTEM, "delete", "metallb", "metallb")
    wait_no_speaker(lab)
    wait_routes(lab, [], BRIEF_S + MARGIN_S)
