# SPDX-License-Identifier: Apache-2.0
"""Runs the plugin's dashboard."""

import contextlib
import subprocess

from tests.e2e.cli.plugin import PROGRAM


@contextlib.contextmanager
def dashboard(config):
    """Runs the dashboard and yields its URL."""
    command = subprocess.Popen([PROGRAM, "dashboard", "--kubeconfig", config], stdout=subprocess.PIPE, text=True)
    try:
        yield command.stdout.readline().strip()
    finally:
        command.terminate()
        command.wait()
