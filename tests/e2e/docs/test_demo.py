"""hack/demo works with its bundled API server."""

import os
import pty
import re
import signal
import subprocess
import sys

import pytest

from tests.cluster.images import PROJECT

COMMAND = [sys.executable, "-m", "tests.cluster.demo"]
ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "KUBEBUILDER_ASSETS"}


def test_demo_exits_without_a_terminal():
    result = subprocess.run(COMMAND, cwd=PROJECT, env=ENVIRONMENT, capture_output=True, text=True, timeout=180, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "another node replies to ARP" in result.stdout
    assert "Kubernetes still lists 1 web pod" in result.stdout


@pytest.mark.full
def test_demo_waits_in_a_terminal():
    """The last hint is a command that reaches the Service."""
    reader, terminal = pty.openpty()
    # A test run that was started in the background ignores SIGINT, and the demo would inherit that.
    command = ["env", "--default-signal=INT", *COMMAND]
    with open(reader, encoding="utf-8") as output, subprocess.Popen(command, cwd=PROJECT, env=ENVIRONMENT, stdin=terminal, stdout=terminal) as demo:
        os.close(terminal)
        try:
            hint = next(line for line in output if "kubectl get pods -A" in line)
            assert "web-" in subprocess.check_output(re.search("; (.*)", hint)[1].split(), text=True, timeout=30)
        finally:
            demo.send_signal(signal.SIGINT)
            try:
                demo.wait(60)
            finally:
                demo.terminate()
    assert demo.returncode == 0
