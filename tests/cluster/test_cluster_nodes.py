# SPDX-License-Identifier: Apache-2.0
"""Node and API server faults have the same effects as in a real cluster."""

import time

from tests.cluster import agent, workloads


def wait_state(cluster, node, is_ready, timeout=15):
    cluster.wait_for(lambda: cluster.node_ready(node) is is_ready, timeout, f"{node.name} Ready={is_ready}")


def deploy_backends(cluster, name, node):
    """Deploys three backends of which at least one runs on `node`; returns how many do."""
    cluster.apply(workloads.deployment(name))
    pods = workloads.wait_ready(cluster, name, 3)
    on_node = sum(pod["spec"]["nodeName"] == node.name for pod in pods)
    assert on_node > 0
    return on_node


def outage(cluster, name, node, down, up):
    """Asserts that the node stays NotReady after down(), and that the node and its Pods become Ready after up()."""
    on_node = deploy_backends(cluster, name, node)
    down()
    node.set_not_ready()
    workloads.wait_ready(cluster, name, 3 - on_node)
    time.sleep(agent.LEASE_SECONDS + 1)
    assert not cluster.node_ready(node)
    up()
    wait_state(cluster, node, True)
    workloads.wait_ready(cluster, name, 3)
    workloads.remove(cluster, name)


def test_killed_node(cluster):
    node = cluster.node(2)
    outage(cluster, "killed", node, node.kill, node.start)


def test_partitioned_node(cluster):
    node = cluster.node(3)
    outage(cluster, "cut", node, node.partition, node.heal)


def test_frozen_node(cluster):
    node = cluster.node(1)
    outage(cluster, "frozen", node, node.freeze, node.thaw)


def test_pods_survive_api_server_restart(cluster):
    cluster.apply(workloads.deployment("kept"))
    before = {pod["metadata"]["uid"] for pod in workloads.wait_ready(cluster, "kept", 3)}
    pids = {item["pid"] for item in cluster.containers("default", "kept-")}
    cluster.restart_api(down_s=1)
    cluster.wait_for(lambda: all(map(cluster.node_ready, cluster.nodes)), 20, "all nodes Ready")
    after = {pod["metadata"]["uid"] for pod in workloads.wait_ready(cluster, "kept", 3)}
    assert before == after
    assert len(pids) == 3 and {item["pid"] for item in cluster.containers("default", "kept-")} == pids
    cluster.kubectl("scale", "deployment", "kept", "--replicas=1")
    workloads.wait_ready(cluster, "kept", 1, timeout=40)
    workloads.remove(cluster, "kept")
