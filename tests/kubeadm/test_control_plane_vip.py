# SPDX-License-Identifier: Apache-2.0
"""Follows the control plane VIP guide from `kubeadm init` to a Service, an upgrade and the loss of the VIP's owner."""

import json

import pytest

from tests.cluster.markers import requires

from . import release
from .admin import L2_VIP, SYSTEM
from .api_poller import ApiPoller
from .cluster import unavailable
from .ha import GUIDE, VIP, HaCluster

pytestmark = [requires(unavailable), pytest.mark.full]


@pytest.fixture
def kubeadm():
    for version in release.FIRST, release.SECOND:
        release.build(version)
    with HaCluster(nodes=4) as cluster:
        yield cluster


def assert_vip_is_not_a_node_ip(cluster):
    assert VIP not in cluster.kubectl("get", "nodes,endpointslices", "-o", "json")
    for node in cluster.nodes:
        assert cluster.api_ready(VIP, source=node)
        assert f"src {node.ip4} " in node.shell(f"ip route get {cluster.client().ip4}")


def assert_vip_is_reserved(cluster):
    addresses = [f"{VIP}/32", f"{L2_VIP}/32"]
    cluster.api.patch("IPAddressPool", "local", {"spec": {"addresses": addresses}}, SYSTEM)
    cluster.admin.run(f"kubectl expose deployment web --name=tenant --port=6443 --type=LoadBalancer --load-balancer-ip={VIP}")
    cluster.admin.wait(lambda: f"{VIP} is a VIP of the control plane" in json.dumps(cluster.get("Service", "tenant", "default")),
                       "rejection of the requested IP")
    assert cluster.admin.vip("tenant") is None
    cluster.admin.run("kubectl delete service tenant")


def assert_upgrade_is_hitless(cluster, owner):
    cluster.admin.use_release(release.SECOND)
    with ApiPoller(cluster, VIP, timeout=30) as poller:
        cluster.upgrade_speaker(owner)
    assert poller.requests and (poller.errors, poller.moves) == ([], 0)


def wait_for_mirror_pod(cluster, node):
    """The plugin reaches a member through its mirror pod, which the kubelet updates some time after it starts the speaker."""
    def is_current(pod):
        return (pod["spec"].get("nodeName") == node.name and pod["status"].get("podIP")
                and cluster.admin.release.version in pod["spec"]["containers"][0]["image"])

    cluster.admin.wait(lambda: any(map(is_current, cluster.pods("kube-system"))), f"the mirror pod on {node.name}")


def reports_down(cluster, reporter, node):
    return any((member["name"], member["state"]) == (node.name, "Down") for member in (cluster.member_status(reporter) or {}).get("members", []))


def assert_failover(cluster, owner):
    admin = cluster.admin
    wait_for_mirror_pod(cluster, owner)
    owner.power_off()
    successor = admin.wait(cluster.owner, "a new owner")
    admin.wait(lambda: all(cluster.api_ready(VIP, source=node) for node in cluster.nodes if node is not owner),
               "replies to all remaining nodes")
    admin.run("kubectl create configmap written-after-failover")
    admin.wait(lambda: all(reports_down(cluster, node, owner) for node in cluster.control_plane if node is not owner), f"{owner.name} to be Down")
    status = admin.run("kubectl metallb status || [ $? = 1 ]")
    assert f"{VIP} on {successor.name}\n" in status and f"{owner.name}: Down" in status, status
    owner.power_on()
    assert cluster.wait_healthy() is successor


def assert_vip_leaves_before_kubeadm_upgrades(cluster, owner):
    with ApiPoller(cluster, VIP, timeout=30) as poller:
        cluster.follow(owner, "Upgrade Kubernetes")
    assert poller.requests and (poller.errors, poller.moves) == ([], 1)
    assert cluster.wait_healthy() is not owner


def test_guide(kubeadm):
    admin, first = kubeadm.admin, kubeadm.nodes[0]
    assert kubeadm.owner() is first
    assert_vip_is_not_a_node_ip(kubeadm)

    admin.follow("how-to/manifest", "Install with the manifest")
    admin.publish_web()
    for node in kubeadm.control_plane:
        wait_for_mirror_pod(kubeadm, node)
    output = admin.follow(GUIDE, "Check the VIP") + admin.run(f"curl http://{first.ip4}:7950/metrics")
    expected = [f"{VIP} on node1\n", f'metallb_static_vip_owner{{ip="{VIP}",node="node1"}} 1',
                *(f"{node.name}: Up, API server Ready" for node in kubeadm.control_plane)]
    assert all(line in output for line in expected), output
    assert_vip_is_reserved(kubeadm)

    assert_upgrade_is_hitless(kubeadm, first)
    assert_failover(kubeadm, first)
    assert_vip_leaves_before_kubeadm_upgrades(kubeadm, kubeadm.owner())
    admin.wait_for_http(L2_VIP)
