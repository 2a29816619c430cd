# SPDX-License-Identifier: Apache-2.0
"""Test selection and reporting for all pytest suites. The markers are described in tests/cluster/markers.py."""

import os
import signal

import pytest


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in `hack/test full`")
    config.addinivalue_line("markers", "requires(check): check() returns why this machine cannot run the test, or None")
    # Like Ctrl-C, SIGTERM tears the clusters down and reports the failures so far.
    signal.signal(signal.SIGTERM, lambda *_: pytest.exit("terminated by SIGTERM", pytest.ExitCode.INTERRUPTED))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    for marker in item.iter_markers("requires"):
        if reason := marker.args[0]():
            pytest.skip(reason)


def _fail_if_skipped(report):
    """In CI, a test that cannot run fails, so that a gate cannot pass without its tests."""
    if report.skipped and os.environ.get("CI") and not hasattr(report, "wasxfail"):
        report.outcome = "failed"
        report.longrepr = f"every test must run in CI: {report.longrepr[2].removeprefix('Skipped: ')}"


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    _fail_if_skipped((yield).get_result())


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report():
    _fail_if_skipped((yield).get_result())


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.stats.get("skipped", []):
        terminalreporter.write_line(f"not run: {report.nodeid}: {report.longrepr[2].removeprefix('Skipped: ')}")
