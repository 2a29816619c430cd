# SPDX-License-Identifier: Apache-2.0
"""The steps of hack/demo, as root and in a user namespace."""

import os
import pty
import signal
import subprocess
import sys

import pytest

from tests.cluster.images import PROJECT
from tests.cluster.markers import requires_root

COMMAND = [sys.executable, "-m", "tests.cluster.demo"]
# Like an unprivileged user's, this namespace has one user ID and no capability outside.
USER_NAMESPACE = ["unshare", "--user", "--map-root-user", "--net", "--mount"]


@requires_root
def test_demo_exits_without_a_terminal():
    result = subprocess.run(COMMAND, cwd=PROJECT, capture_output=True, text=True, timeout=400, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    for text in ("denied: ", ".64.10.", "through each of the three nodes", "$ kubectl metallb status", " 0 failed", "replies to ARP after"):
        assert text in result.stdout
    assert len(result.stdout.splitlines()) <= 75


@requires_root
def test_demo_on_loopback():
    """Root without capabilities, behind a proxy, with a VPN route and without IPv6."""
    setup = "ip link set lo up; ip route add 10.0.0.0/8 dev lo; echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6"
    command = ["unshare", "--net", "sh", "-ec", f'{setup}; exec setpriv --bounding-set=-all "$@"', "sh",
               "bash", "-c", '. hack/lib.sh; isolated "$@"', "bash", *COMMAND]
    result = subprocess.run(command, cwd=PROJECT, env={**os.environ, "https_proxy": "http://127.0.0.1:9"}, capture_output=True, text=True,
                            timeout=400, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    for text in ("denied: ", "LoadBalancer", "BGP.as_path: 64512", "Left out: ", "--privileged"):
        assert text in result.stdout


@pytest.mark.full
@pytest.mark.parametrize("prefix", [pytest.param([], marks=requires_root), USER_NAMESPACE], ids=["root", "user-namespace"])
def test_demo_waits_in_a_terminal(prefix):
    """The last hint opens a shell in which the plugin works and the Services respond."""
    reader, terminal = pty.openpty()
    # A test run that was started in the background ignores SIGINT, and the demo would inherit that.
    command = ["env", "--default-signal=INT", *prefix, *COMMAND]
    with open(reader, encoding="utf-8") as output, subprocess.Popen(command, cwd=PROJECT, stdin=terminal, stdout=terminal) as demo:
        os.close(terminal)
        try:
            hint = next(line for line in output if "nsenter" in line)
            commands = "kubectl metallb why web-bgp; curl -sS -m 10 http://198.51.100.10/"
            shell = subprocess.run(["bash", "-c", hint], input=commands, capture_output=True, text=True, timeout=60, check=False)
            assert shell.returncode == 0 and "default/web-bgp" in shell.stdout, shell
        finally:
            demo.send_signal(signal.SIGINT)
            try:
                demo.wait(60)
            finally:
                demo.terminate()
    assert demo.returncode == 0
