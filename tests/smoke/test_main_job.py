# SPDX-License-Identifier: Apache-2.0
"""What a new user does first: install, configure, reach a Service, lose a node and upgrade."""

import pytest

from tests.cluster import Cluster, traffic
from tests.cluster.kube import ApiError
from tests.e2e.lab import SYSTEM, Lab, clean_up, install, pod_ready, wait_admission
from tests.support.bgp.routers import ASN, Bird

MY_ASN = 64512
ROUTED = "198.51.100.0/24"
NEW_IMAGE = "metallb-c:next"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(nodes=3, faults=False) as instance:
        install(instance)
        wait_admission(instance)
        yield instance


@pytest.fixture
def lab(cluster):
    instance = Lab(cluster)
    yield instance
    clean_up(cluster, instance)


def serve(lab):
    """Creates a Service with a pod on each node, and returns its VIP."""
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web")
    return lab.wait_addresses("web")[0]


def serve_in_layer2(lab):
    lab.pool()
    lab.l2()
    vip = serve(lab)
    lab.wait_served(vip)
    return vip, lab.wait_single_owner(vip)


def test_a_bad_pool_is_denied(lab):
    with pytest.raises(ApiError, match=r"spec\.addresses\[0\].*192\.0\.2\.0/33"):
        lab.pool("bad", ["192.0.2.0/33"])


def test_a_service_is_reached_by_arp(lab):
    vip, _ = serve_in_layer2(lab)
    assert lab.cluster.client().curl(vip)


def test_a_service_is_reached_by_bgp(lab):
    machine = lab.cluster.client("router")
    neighbors = [{"address": node.plan.ip4, "local": machine.ip4, "asn": MY_ASN, "families": "4"} for node in lab.cluster.nodes]
    router = Bird(machine.ns, neighbors)
    router.install_routes = True
    try:
        router.start()
        lab.custom("BGPPeer", "router", {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": machine.ip4}, "v1beta2")
        lab.pool("routed", [ROUTED])
        lab.custom("BGPAdvertisement", "routed", {})
        vip = serve(lab)
        lab.wait(lambda: traffic.next_hops(machine, vip) == {node.plan.ip4 for node in lab.cluster.nodes}, 60, "a route through each node")
        lab.wait_forwarded(vip)
        assert machine.curl(vip)
    finally:
        router.close()


def test_another_node_takes_over(lab):
    vip, owner = serve_in_layer2(lab)
    owner.kill()
    assert lab.wait_single_owner(vip).name != owner.name
    # Kubernetes sends a share of the requests to the dead node's pod until it notices the failure.
    lab.wait(lambda: lab.cluster.client().curl(vip, timeout=1), 30, "a response through the new owner")


def test_the_operator_upgrades_the_speakers(lab):
    cluster = lab.cluster
    vip, _ = serve_in_layer2(lab)
    cluster.kubectl("-n", SYSTEM, "set", "image", "deployment/controller", f"controller={NEW_IMAGE}")

    def upgraded():
        pods = cluster.pods(SYSTEM, component="speaker")
        return len(pods) == len(cluster.nodes) and all(
            pod["spec"]["containers"][0]["image"] == NEW_IMAGE and pod_ready(pod) for pod in pods)

    lab.wait(upgraded, 180, f"speakers with the image {NEW_IMAGE}")
    lab.wait_single_owner(vip)
    assert cluster.client().curl(vip)
