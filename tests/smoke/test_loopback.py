# SPDX-License-Identifier: Apache-2.0
"""The part of the main job that needs no privileges, and therefore runs in any container."""

import pytest

from tests.cluster.kube import ApiError
from tests.cluster.loopback import MY_ASN, LoopbackCluster
from tests.e2e.lab import Lab, ingress_of

VIP = "198.51.100.10"


@pytest.fixture(scope="module")
def lab():
    with LoopbackCluster() as cluster:
        yield Lab(cluster)


def test_a_bad_pool_is_denied(lab):
    with pytest.raises(ApiError, match=r"spec\.addresses\[0\].*192\.0\.2\.0/33"):
        lab.pool("bad", ["192.0.2.0/33"])


def test_a_service_gets_an_ip_and_a_route(lab):
    cluster = lab.cluster
    lab.pool("routed", [f"{VIP}/32"])
    lab.custom("BGPAdvertisement", "routed", {})
    lab.custom("BGPPeer", "bird", cluster.peer, "v1beta2")
    cluster.create_service("web")
    assert lab.wait(lambda: ingress_of(cluster.get("Service", "web", "default")), 30, "the IP") == [VIP]
    assert f"BGP.as_path: {MY_ASN}" in lab.wait(lambda: cluster.route(VIP), 60, "the route")
    cluster.api.delete("Service", "web", "default")
    lab.wait(lambda: not cluster.route(VIP), 30, "the withdrawal of the route")
