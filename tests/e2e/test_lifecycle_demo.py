"""hack/demo works with its bundled API server."""

import os
import subprocess
import sys

from tests.cluster.images import PROJECT


def test_demo():
    env = {name: value for name, value in os.environ.items() if name != "KUBEBUILDER_ASSETS"}
    argv = [sys.executable, "-m", "tests.cluster.demo", "--check"]
    done = subprocess.run(argv, cwd=PROJECT, env=env, capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "another node answers ARP" in done.stdout
    assert "Kubernetes still lists 1 web pod" in done.stdout
