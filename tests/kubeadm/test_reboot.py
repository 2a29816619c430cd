# SPDX-License-Identifier: Apache-2.0
"""A worker shuts down without a drain, or leaves the cluster, with default settings. See node_loss.py for the Services and the clients."""

import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.cluster.workloads import ready

from . import node_loss
from .admin import SYSTEM, Admin
from .cluster import unavailable

pytestmark = [requires(unavailable), pytest.mark.full]

SHUTDOWN_S, OFF_S = 10, 5
# Requests continue for this long after the last step, to include the removal of the bypass.
AFTERMATH_S = 5


@pytest.fixture(scope="module")
def installation(kubeadm, tmp_path_factory):
    admin = Admin(kubeadm, tmp_path_factory.mktemp("admin"))
    with node_loss.prepared(admin, node_loss.DEFAULT) as router:
        yield admin, router


@pytest.fixture
def admin(installation):
    node_loss.wait_healthy(installation[0])
    node_loss.wait_for_bfd(*installation)
    return installation[0]


def web_pods(cluster, node):
    return [pod for pod in cluster.pods("default", app="web") if pod["spec"].get("nodeName") == node.name]


def assert_served(loads, start, after_s, routes=None):
    """Asserts that no request failed that began more than `after_s` seconds after `start`, unless `routes` shows that the router rehashed it."""
    failed = {name: [(round(request.at - start, 2), request.error) for request in load.failed()
                     if not (routes and name == "BGP" and routes.rehashed(node_loss.BGP_VIP, request))] for name, load in loads.items()}
    print({name: f"{len(load.failed())} of {len(load.requests)} requests failed" for name, load in loads.items()})
    assert all(any(request.at > start + after_s for request in load.requests) for load in loads.values())
    late = {name: [item for item in items if item[0] > after_s] for name, items in failed.items()}
    summary = [f"{name}: {len(items)} failed, from {min(items)} to {max(items)}" for name, items in late.items() if items]
    assert not summary, "; ".join(summary)


@pytest.mark.parametrize("worker", ["node2", "node3"])
@pytest.mark.parametrize("until_not_ready", [False, True], ids=["quick", "slow"])
def test_reboot(kubeadm, admin, worker, until_not_ready):
    """After the first second of the shutdown, only the router's rehash fails requests. The node boots after 15 s, or once it is NotReady."""
    node = kubeadm.node(worker)
    with traffic.RouteMonitor(kubeadm.router, [node_loss.BGP_VIP]) as routes, node_loss.under_load(kubeadm) as loads:
        start = node.begin_shutdown()
        time.sleep(SHUTDOWN_S)
        node.power_off()
        time.sleep(OFF_S)
        if until_not_ready:
            admin.wait(lambda: not kubeadm.node_ready(node) and not any(map(ready, web_pods(kubeadm, node))), "the node to be NotReady")
            time.sleep(AFTERMATH_S)
        booted, pod = time.monotonic(), web_pods(kubeadm, node)[0]["metadata"]["name"]
        node.power_on()
        admin.wait(lambda: all(any(request.at > booted and request.backend == pod for request in load.requests) for load in loads.values()),
                   "responses from the node's pod")
        admin.wait(lambda: node.bgp_ip4 in node_loss.next_hops(admin, node_loss.BGP_VIP), "the node's route")
        time.sleep(AFTERMATH_S)
    assert not any(start + 1 < request.at < start + SHUTDOWN_S and request.backend == pod for load in loads.values() for request in load.requests), \
        "the node's pod has survived SIGTERM"
    assert_served(loads, start, 1, routes)


@pytest.mark.spoils_cluster
def test_reset_and_delete_the_node(kubeadm, admin):
    """`kubeadm reset` kills the speaker, which announces nothing. The node's pod stays ready until the garbage collector deletes it.

    The BGPPeer loses its graceful restart first, with which the router would retain a killed speaker's routes.
    """
    peer = kubeadm.get("BGPPeer", "tor", SYSTEM)
    kubeadm.kubectl("-n", SYSTEM, "delete", "bgppeer", "tor")
    admin.wait(lambda: not node_loss.next_hops(admin, node_loss.BGP_VIP), "the end of the sessions")
    kubeadm.apply({"apiVersion": peer["apiVersion"], "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM},
                   "spec": {**peer["spec"], "enableGracefulRestart": False}})
    node_loss.wait_healthy(admin)
    node = node_loss.find_node(admin, "other worker")
    with node_loss.under_load(kubeadm) as loads:
        node.stop_kubelet()  # kubeadm would ask systemd.
        node.shell("kubeadm reset --force")
        kubeadm.kubectl("delete", "node", node.name)
        deleted = time.monotonic()
        admin.wait(lambda: not web_pods(kubeadm, node), "deletion of the node's pod")
        time.sleep(AFTERMATH_S)
    assert_served(loads, deleted, 1)
