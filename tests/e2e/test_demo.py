"""hack/demo works with its bundled API server."""

import os
import subprocess
import sys

from tests.cluster.images import PROJECT


def test_demo():
    env = {name: value for name, value in os.environ.items() if name != "KUBEBUILDER_ASSETS"}
    argv = [sys.executable, "-m", "tests.cluster.demo", "--check"]
    result = subprocess.run(argv, cwd=PROJECT, env=env, capture_output=True, text=True, timeout=180, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "another node replies to ARP" in result.stdout
    assert "Kubernetes still lists 1 web pod" in result.stdout
