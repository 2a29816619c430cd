# SPDX-License-Identifier: Apache-2.0
"""Random, overlapping faults for a cluster with the data plane. See testbed.py."""

import contextlib
import signal
import time

from tests.cluster import cni
from tests.e2e.data_plane.dataplane import bypasses
from tests.e2e.failover import cases
from tests.e2e.failover.testbed import connections, loads, wait_stable
from tests.e2e.lab import SYSTEM

# Gossip can declare a peer dead up to 4 s after a fault has ended. The speaker then contacts that peer within
# REJOIN_INTERVAL (15 s), and `status` reports the gossip failure until the next health report.
GOSSIP_REJOIN_S = 20


@contextlib.contextmanager
def stopped(send):
    send(signal.SIGSTOP)
    try:
        yield
    finally:
        send(signal.SIGCONT)


def _hang_speaker(testbed, node):
    speaker = testbed.lab.speaker(node.name)
    return stopped(lambda number: testbed.cluster.signal_container(speaker, number))


def _once(action):
    """Returns a fault that the cluster must repair by itself."""
    return lambda testbed, node: contextlib.nullcontext(action(testbed, node))


def _deaf_to_peer(testbed, node):
    peer = testbed.cluster.nodes[node.plan.index % len(testbed.cluster.nodes)]
    return cases.drops_frames(node, "ingress", f"ether saddr {cni.nft_set(testbed.macs(peer))}")


# The functions take the testbed and a node, and return a context manager.
FAULTS = {
    "power loss": cases.power_loss,
    "cluster link down": lambda testbed, node: cases.cluster_link_loss(testbed, node, 0),
    "second link down": cases.carrier_loss,
    "deaf": lambda _, node: cases.drops_frames(node, "ingress"),
    "mute": lambda _, node: cases.drops_frames(node, "egress"),
    "deaf to a peer": _deaf_to_peer,
    "40% loss": lambda _, node: cases.drops_frames(node, "ingress", "numgen random mod 100 < 40"),
    "frozen": cases.frozen,
    "speaker hangs": _hang_speaker,
    "speaker replaced": _once(lambda testbed, node: testbed.cluster.api.delete("Pod", testbed.lab.speaker(node.name)["pod"], SYSTEM)),
    "kube-proxy dead": cases.proxy_dead,
    "cannot forward": cases.cannot_forward,
    "tunnel blocked": cases.tunnel_blocked,
    "API server cut off": cases.api_cut,
    "speaker ports closed": lambda _, node: cni.rules(node.ns, "input", "meta l4proto { tcp, udp } th dport { 7946, 7947 } drop"),
    "data plane rules deleted": _once(lambda _, node: node.ns.run(["nft", "delete table ip metallb-vips"])),
}


def schedule(rng, nodes):
    """Yields the faults of each round as [(name, node)]. Every kind occurs before any is repeated."""
    while True:
        names = rng.sample(list(FAULTS), len(FAULTS))
        while names:
            count = min(len(names), rng.choice((1, 2, 2)))
            yield [(names.pop(), node) for node in rng.sample(nodes, count)]


def run_round(testbed, paths, faults, seconds, hang_api):
    """Injects and repairs the faults, and waits until the cluster has recovered.

    `paths` are in layer 2. Returns the seconds until the recovery, and the connections that entered and ended on nodes
    without a fault, as {(path name, connection number): why it was dropped, or None}.
    """
    faulty = {node.name for _, node in faults}
    owners = testbed.owners(paths)
    pod_nodes = {item["pod"]: item["node"] for item in testbed.cluster.containers(testbed.lab.namespace)}
    with connections([path for path in paths if not owners[path] & faulty] or paths[:1], count=4) as streams:
        with contextlib.ExitStack() as stack:
            for name, node in faults:
                stack.enter_context(FAULTS[name](testbed, node))
                time.sleep(0.4)
            if hang_api:
                stack.enter_context(stopped(lambda number: testbed.cluster.control_plane.signal("kube-apiserver", number)))
            time.sleep(seconds)
        start = time.monotonic()
        wait_recovered(testbed, paths)
        recovery_s = time.monotonic() - start
    return recovery_s, {
        (path.name, number): item.broken.get(number)
        for path, item in streams.items()
        for number, pod in item.backends.items()
        if not (owners[path] | {pod_nodes[pod]}) & faulty
    }


def wait_recovered(testbed, paths):
    def rules_restored(node):
        return not bypasses(node) and "ip metallb-vips" in node.ns.run(["nft", "list", "tables"]).stdout

    testbed.wait_healthy()
    testbed.wait(lambda: all(len(nodes) == 1 for nodes in testbed.owners(paths).values()), "one owner for each VIP")
    testbed.wait(lambda: all(map(rules_restored, testbed.cluster.nodes)), "the data plane's rules, without a bypass")
    with loads([*testbed.layer2, *testbed.everywhere, testbed.bfd]) as running:
        wait_stable(running, 1, "after the repair")
    testbed.assert_healthy(GOSSIP_REJOIN_S)
