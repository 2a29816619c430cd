# SPDX-License-Identifier: Apache-2.0
"""The lightweight cluster and the static mode's lab notice and name every kind of crash; see tests/support/crashes.py."""

import os
import signal
import subprocess
import sys

import pytest

from tests.cluster import Cluster
from tests.cluster.images import PROJECT
from tests.cluster.procs import wait_until
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.lab import SYSTEM, install, wait_installed
from tests.e2e.static_mode.static_lab import TIMEOUT, net_fixture  # noqa: F401
from tests.support import crashes, sanitizers

# A sanitizer turns a fatal signal into a report and the exit status 1.
pytestmark = pytest.mark.usefixtures("unsanitized")

HELPER_CRASH = r"(?s)speaker .* exited with status 1 .*metallb-helper has exited.*Segmentation fault"


@pytest.fixture(scope="module")
def scratch():
    with Cluster(nodes=1, faults=False) as cluster:
        install(cluster)
        yield cluster


def running(cluster, prefix):
    return cluster.wait_for(lambda: next((item for item in cluster.containers(SYSTEM, prefix) if item["pid"]), None), 60, prefix)


def helper_of(speaker):
    return int(wait_until(lambda: subprocess.run(["pgrep", "--oldest", "-P", str(speaker)], stdout=subprocess.PIPE, check=False).stdout, TIMEOUT, "the helper"))


def assert_noticed(message):
    with pytest.raises(crashes.Crash, match=message):
        wait_until(crashes.check, 90, "the report of the crash")


def test_helper(scratch):
    wait_installed(scratch)
    os.kill(helper_of(running(scratch, "speaker-")["pid"]), signal.SIGSEGV)
    assert_noticed(HELPER_CRASH)


@pytest.mark.parametrize(("pod", "number", "message"), [
    ("speaker-", signal.SIGSEGV, r"speaker in pod speaker-\w+ on node1 was killed by SIGSEGV"),
    ("controller-", signal.SIGSYS, "operator in pod controller-.* was killed by SIGSYS"),
    ("webhook-server-", signal.SIGKILL, "operator in pod webhook-server-.* was killed by SIGKILL"),
    ("controller-", signal.SIGTERM, "operator in pod controller-.* (exited with status 0|was killed by SIGTERM)"),
], ids=["segfault", "seccomp", "out-of-memory", "restart"])
def test_container(scratch, pod, number, message):
    os.kill(running(scratch, pod)["pid"], number)
    assert_noticed(message)


@pytest.mark.full
def test_failed_liveness_probe(scratch):
    node = scratch.nodes[0]
    node.ns.run(["nft", "add table ip test { chain input { type filter hook input priority 0; tcp dport 17472 reject with tcp reset; }; }"])
    try:
        assert_noticed("speaker in pod .* after its liveness probe failed")
    finally:
        node.ns.run(["nft", "delete table ip test"])


def test_static_mode(net):
    cp1, cp2, _ = net.start()
    os.kill(cp2.speaker.pid, signal.SIGABRT)
    assert_noticed("speaker of cp2 was killed by SIGABRT")
    os.kill(helper_of(cp1.speaker.pid), signal.SIGSEGV)
    assert_noticed(HELPER_CRASH)


def test_plugin():
    with subprocess.Popen([PROGRAM, "validate", "-"], stdin=subprocess.PIPE) as plugin:
        plugin.send_signal(signal.SIGSEGV)
    assert_noticed("kubectl-metallb validate -` was killed by SIGSEGV")


FAULTY = """
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
char *volatile block;
static void on_term(int number) {}
int main(int argc, char **argv) {
    volatile int most = INT_MAX;
    for (int i = 0; i < 9; i++) block = malloc(1);
    if (*argv[1] == 'f') { free(block); return *block; }
    if (*argv[1] == 'o') return most + argc;
    signal(SIGTERM, on_term);
    fputs("running", stderr);
    pause();
    sleep(1);
}
"""


@pytest.fixture(name="faulty", scope="module")
def faulty_fixture(tmp_path_factory):
    """A program with sanitizers. Its argument selects a use after "free", an "overflow", or a "leak" at SIGTERM."""
    path = tmp_path_factory.mktemp("faulty") / "faulty"
    subprocess.run(["cc", "-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-no-pie", "-o", path, "-xc", "-"],
                   input=FAULTY, text=True, check=True)
    return path


@pytest.mark.parametrize(("bug", "message"), [("free", "heap-use-after-free"), ("overflow", "overflow")])
def test_sanitizer_report_with_ignored_status_and_output(faulty, bug, message):
    subprocess.run(f"{faulty} {bug} 2>/dev/null || true", shell=True, check=True)
    assert_noticed(f"(?s)sanitizer report from faulty.*{message}")


@pytest.mark.full
def test_leak_in_a_container_that_runs_until_the_teardown(faulty):
    image = {"files": {"/faulty": str(faulty)}, "entrypoint": ["/faulty", "leak"], "user": 65534, **sanitizers.image_settings()}
    with pytest.raises(crashes.Crash, match="detected memory leaks"), Cluster(nodes=1, faults=False, images={"faulty": image}) as cluster:
        cluster.kubectl("run", "faulty", "--image=faulty")
        cluster.wait_for(lambda: "running" in "".join(cluster.log("default", "faulty").values()), 60, "the program")


def test_a_crash_fails_the_test_and_keeps_the_logs(tmp_path):
    (tmp_path / "speaker").write_text("#!/bin/sh\necho last words\nkill -SEGV $$\n")
    (tmp_path / "test_inner.py").write_text("""
from tests.cluster import procs
def test_crashes(tmp_path):
    process = procs.Process("node1", ["sh", "speaker"], log=tmp_path / "speaker.log").start()
    procs.wait_until(lambda: not process.alive(), 60, "the exit")
def test_passes(tmp_path):
    procs.Process("node1", ["sleep", "60"], log=tmp_path / "sleep.log").start().kill()
""")
    env = {"PATH": os.environ["PATH"], "PYTHONPATH": PROJECT, "METALLB_TEST_LOGS": tmp_path / "logs", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    argv = [sys.executable, "-Bm", "pytest", "-p", "tests.conftest", f"--basetemp={tmp_path}/inner"]
    output = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False).stdout
    assert "1 failed, 1 passed" in output and "speaker of node1 was killed by SIGSEGV" in output
    (kept,) = (tmp_path / "logs").iterdir()
    assert f"logs of test_inner.py::test_crashes: {kept}" in output
    assert [path.read_text() for path in kept.rglob("*.log")] == ["last words\n"]
