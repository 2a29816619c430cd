# SPDX-License-Identifier: Apache-2.0
"""Runs the numbered steps of a guide as a reader pastes them."""

import re
import subprocess
import textwrap

from tests.kubeadm import docs


def step(page, heading, number):
    """Returns the code of a numbered step in a section of docs/PAGE.md. A command can span several lines."""
    text = re.split(r"^\d\. ", docs.section(page, heading), flags=re.MULTILINE)[number]
    code = textwrap.dedent("".join(re.findall(r"^ {7}.*\n", text, re.MULTILINE)))
    assert code, f'docs/{page}.md has no commands in step {number} of "{heading}"'
    return code


def paste(code, shell, env, ns=None, cwd=None):
    """Types `code` into an interactive "bash" or "zsh" with default options, and returns stdout. Every command must succeed."""
    subprocess.run([shell, "-nc", code], check=True)  # An interactive zsh continues after a syntax error.
    options = {"bash": ["--norc", "--noediting", "+m"], "zsh": ["--no-rcs", "+m", "+Z"]}[shell]
    done = subprocess.run([*(ns.prefix() if ns else []), shell, *options, "-is"], input=f"set -eo pipefail\n{code}\nexit\n",
                          env={**env, "HISTFILE": ""}, cwd=cwd, capture_output=True, text=True, timeout=300, check=False,
                          start_new_session=True)
    assert done.returncode == 0, f"{code}\n{done.stdout}{done.stderr}"
    return done.stdout
