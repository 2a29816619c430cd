# SPDX-License-Identifier: Apache-2.0
"""Captures BGP traffic with tshark."""

import subprocess
import time


def capture(ns, interface, path):
    """Starts writing the BGP packets of an interface to `path`. Returns the process once it captures."""
    process = subprocess.Popen(
        ns.prefix() + ["tshark", "-q", "-i", interface, "-w", path, "tcp port 179"],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )
    for line in process.stderr:
        if "Capturing on" in line:
            break
    time.sleep(1)
    return process
