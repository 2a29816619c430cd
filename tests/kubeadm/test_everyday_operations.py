# SPDX-License-Identifier: Apache-2.0
"""Everyday operations cost no request, with a default installation and default timers. See everyday.py."""

import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires

from . import everyday
from .admin import Admin
from .cluster import unavailable

pytestmark = requires(unavailable)

KEEP_CLUSTER = True  # see conftest.py


@pytest.fixture(scope="module")
def admin(kubeadm, tmp_path_factory):
    instance = Admin(kubeadm, tmp_path_factory.mktemp("admin"))
    everyday.deploy_ingress(kubeadm, everyday.pinned_to(kubeadm.node(2)))
    with everyday.installed(instance):
        everyday.wait_for_ingress(instance, kubeadm.node(2))
        yield instance


@pytest.mark.parametrize(("policy", "vip"), [("Cluster", "192.168.1.221"), ("Local", "192.168.1.222")])
def test_first_requests_to_a_new_service(kubeadm, admin, policy, vip):
    """kube-proxy syncs when the Service is created, and so applies the IP only in its next sync, a second later."""
    name = policy.lower()
    kubeadm.apply(everyday.service(name, "ingress", vip, externalTrafficPolicy=policy))
    kubeadm.wait_for(lambda: admin.vip(name), 60, "the VIP", interval=0.01)
    with everyday.requests([(kubeadm.client(), [(vip, 80)])]) as (load,):
        time.sleep(2)
    assert load.failed() == []


def test_rolling_update_with_policy_local(kubeadm, admin):
    """The only ingress pod moves to the other worker and back, in layer 2 and BGP."""
    with everyday.requests(everyday.ingress_paths(kubeadm)) as loads:
        for node in kubeadm.node(3), kubeadm.node(2):
            everyday.deploy_ingress(kubeadm, everyday.pinned_to(node))
            everyday.wait_for_ingress(admin, node)
    assert [traffic.unserved(load.requests) for load in loads] == [[], []]
