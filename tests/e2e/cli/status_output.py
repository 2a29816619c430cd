# SPDX-License-Identifier: Apache-2.0
"""Runs `kubectl metallb status`."""

import os
import re
import subprocess

from tests.e2e.cli.plugin import PROGRAM, run


def status(config, *args):
    """Runs kubectl-metallb. Returns the exit status and stdout, with whitespace collapsed unless the output is JSON."""
    argv = [PROGRAM, *args, "--kubeconfig", config]
    result = subprocess.run(argv, capture_output=True, text=True, timeout=60, env={**os.environ, "NO_COLOR": "1"})
    assert result.stderr == ""
    return result.returncode, result.stdout if "json" in args else re.sub(r"\s+", " ", result.stdout)


def wait_status_output(lab, code, *texts):
    """Waits until `status` exits with this code and prints all texts. Returns the output."""
    got = out = None

    def shows():
        nonlocal got, out
        got, out = status(lab.cluster.kubeconfig)
        return out if got == code and all(text in out for text in texts) else None

    try:
        return lab.wait(shows, 30, f"status {code} with {texts}")
    except TimeoutError as error:
        raise AssertionError(f"exit {got}: {out}") from error


TIMEOUT = 90


def cli(cluster, *args):
    code, out, err = run(*args, "--kubeconfig", cluster.kubeconfig)
    return code, out + err


def wait_output(lab, args, status, *texts):
    """Waits until the command has this exit status and prints all texts, and returns its output."""

    def matches():
        code, out = cli(lab.cluster, *args)
        return code == status and all(text in " ".join(out.split()) for text in texts) and out

    try:
        return lab.cluster.wait_for(matches, TIMEOUT, f"{args} with {texts}", 0.5)
    except TimeoutError as error:
        raise AssertionError(cli(lab.cluster, *args)[1]) from error
