# SPDX-License-Identifier: Apache-2.0
"""Runs the plugin's dashboard."""

import contextlib
import signal
import subprocess

from tests.e2e.cli.plugin import PROGRAM


@contextlib.contextmanager
def dashboard_process(config, *args):
    """Runs the dashboard and yields its process and URL."""
    command = subprocess.Popen([PROGRAM, "dashboard", "--kubeconfig", config, *args], stdout=subprocess.PIPE, text=True)
    try:
        yield command, command.stdout.readline().strip()
    finally:
        command.terminate()
        command.send_signal(signal.SIGCONT)
        command.wait()


@contextlib.contextmanager
def dashboard(config, *args):
    """Runs the dashboard and yields its URL."""
    with dashboard_process(config, *args) as (_, url):
        yield url
