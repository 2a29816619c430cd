# SPDX-License-Identifier: Apache-2.0
"""A VIP's owner is the only control plane node, so the API server stops when that node reboots."""

import time

from tests.e2e.data_plane.dataplane import wait_owner
from tests.e2e.data_plane.defaults import create_lab, expose, requests


def test_owner_reboots_with_the_api_server():
    with create_lab() as lab:
        vips = expose(lab)
        owner = wait_owner(lab, vips[0])
        with lab.cluster.control_plane.api_stopped(), requests(lab, vips) as load, owner.shutting_down():
            since = time.monotonic()
            time.sleep(8)
    assert len(load.requests) > 50
    assert not [request for request in load.failed() if request.at > since + 1]
