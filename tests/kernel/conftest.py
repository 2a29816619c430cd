# SPDX-License-Identifier: Apache-2.0
"""Adds the logs of both nodes to the report of a failed test."""

import pytest

from tests.e2e.data_plane.dataplane import counters
from tests.e2e.lab import SYSTEM


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if not report.failed or report.when == "teardown" or "lab" not in item.funcargs:
        return
    cluster = item.funcargs["lab"].cluster
    logs = cluster.log(SYSTEM, "speaker")
    for path in (*cluster.state.glob("console.log"), *cluster.state.glob("guest/*.log")):
        logs[f"guest/{path.stem}"] = path.read_text(errors="replace")
    report.sections += [(f"log of {name}", "\n".join(text.splitlines()[-60:])) for name, text in logs.items()]
    report.sections += [(f"flow forwarding counters of {node.name}", str(dict(counters(node)))) for node in cluster.nodes]
