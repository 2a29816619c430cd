# SPDX-License-Identifier: Apache-2.0
"""Adds the data plane's counters to the report of a failed test."""

import pytest

from tests.e2e.data_plane.dataplane import counters


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if not report.failed or report.when == "teardown" or "lab" not in item.funcargs:
        return
    cluster = item.funcargs["lab"].cluster
    report.sections += [(f"flow forwarding counters of {node.name}", str(dict(counters(node)))) for node in cluster.nodes]
