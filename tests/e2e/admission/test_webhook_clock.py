# SPDX-License-Identifier: Apache-2.0
"""The webhook's certificate is valid for the API server, even if the clocks of our pods are wrong."""

import datetime

import pytest

from tests.cluster import Cluster
from tests.cluster.images import build_directory, product_image
from tests.e2e.lab import SYSTEM, install, wait_admission


@pytest.mark.usefixtures("unsanitized")
def test_leader_whose_clock_is_behind_issues_a_valid_certificate():
    image = product_image()
    image.setdefault("files", {})["/wrong_clock.so"] = str(build_directory() / "tests/support/clock/libwrong_clock.so")
    image.setdefault("env", {})["LD_PRELOAD"] = "/wrong_clock.so"
    with Cluster(nodes=1, faults=False, images={"metallb-c": image}) as cluster:
        install(cluster)
        renewed = datetime.datetime.fromisoformat(cluster.get("Lease", "metallb-controller", SYSTEM)["spec"]["renewTime"])
        assert (datetime.datetime.now(datetime.timezone.utc) - renewed).days > 365, "the leader's clock is not behind"
        wait_admission(cluster)
