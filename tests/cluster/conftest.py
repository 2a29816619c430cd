# SPDX-License-Identifier: Apache-2.0
"""A cluster without MetalLB, for the test harness's own tests."""

import pytest

from tests.cluster import Cluster
from tests.cluster.images import helper_images


def _proxy_has_synced(node):
    plan = node.cluster.plan
    return node.ns.run(["curl", "-ksm1", f"https://{plan.api_service_addresses()[0]}/"], check=False).returncode == 0


@pytest.fixture(scope="package")
def cluster():
    with Cluster(nodes=3, images=helper_images()) as instance:
        # kube-proxy's first rules enable conntrack, and drop the FIN of an older, idle connection as INVALID.
        instance.wait_for(lambda: all(map(_proxy_has_synced, instance.nodes)), 60, "kube-proxy's rules")
        yield instance
