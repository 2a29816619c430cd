# SPDX-License-Identifier: Apache-2.0
"""A cluster without MetalLB, for the test harness's own tests."""

import pytest

from tests.cluster import Cluster
from tests.cluster.images import helper_images


@pytest.fixture(scope="package")
def cluster():
    with Cluster(nodes=3, images=helper_images()) as instance:
        yield instance
