# SPDX-License-Identifier: Apache-2.0
"""Test selection and reporting for all pytest suites. The markers are described in tests/cluster/markers.py."""

import contextlib
import os
import signal
import subprocess
import threading

import pytest

from tests.support import crashes, evidence, sanitizers

RECORDING = pytest.StashKey()
NOT_RUN = 77  # the exit status if all tests were skipped


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in `hack/test full`")
    config.addinivalue_line("markers", "cpu_hog: keeps a core busy, so the full run starts nothing beside it")
    config.addinivalue_line("markers", "spoils_cluster: leaves damage behind, so the next test gets new fixtures")
    config.addinivalue_line("markers", "requires(check): check() returns why this machine cannot run the test, or None")
    subprocess.Popen = crashes.WatchedPopen
    reports = contextlib.ExitStack()
    reports.enter_context(sanitizers.collect())
    config.add_cleanup(reports.close)
    # Like Ctrl-C, SIGTERM tears the clusters down and reports the failures so far.
    # xdist starts a worker on another thread if the main one is still busy, and only the main one can handle signals.
    if threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, lambda *_: pytest.exit("terminated by SIGTERM", pytest.ExitCode.INTERRUPTED))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    for marker in item.iter_markers("requires"):
        if reason := marker.args[0]():
            pytest.skip(reason)


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item):
    if item.get_closest_marker("spoils_cluster"):
        item.session._setupstate.teardown_exact(None)


def _fail_if_skipped(report):
    """In CI, a test that cannot run fails, so that a gate cannot pass without its tests."""
    if report.skipped and os.environ.get("CI") and not hasattr(report, "wasxfail"):
        report.outcome = "failed"
        report.longrepr = f"every test must run in CI: {report.longrepr[2].removeprefix('Skipped: ')}"


def _fail_if_crashed(item, report):
    """A crash is reported first, because it probably explains any other failure."""
    try:
        crashes.check()
    except crashes.Crash:
        if report.failed:
            report.sections.append(("the test's own failure", report.longreprtext))
        report.outcome = "failed"
        report.longrepr = item.repr_failure(pytest.ExceptionInfo.from_current())


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    with evidence.Recording(f"{item.path.stem}-{item.nodeid.partition('::')[2]}") as item.config.stash[RECORDING]:
        yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    _fail_if_crashed(item, report)
    if report.failed:
        recording = item.config.stash[RECORDING]
        recording.keep("\n\n".join([item.nodeid, report.longreprtext, *(f"--- {title}\n{text}" for title, text in report.sections)]))
        report.evidence = str(recording.directory)
    _fail_if_skipped(report)


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report():
    _fail_if_skipped((yield).get_result())


def pytest_sessionfinish(session):
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if session.exitstatus == pytest.ExitCode.OK and reporter and reporter.getreports("skipped") and not reporter.getreports("passed"):
        session.exitstatus = NOT_RUN


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.stats.get("skipped", []):
        terminalreporter.write_line(f"not run: {report.nodeid}: {report.longrepr[2].removeprefix('Skipped: ')}")
    failed = terminalreporter.getreports("failed") + terminalreporter.getreports("error")
    for test, directory in {report.nodeid: report.evidence for report in failed if hasattr(report, "evidence")}.items():
        terminalreporter.write_line(f"logs of {test}: {directory}")
