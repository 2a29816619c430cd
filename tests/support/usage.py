# SPDX-License-Identifier: Apache-2.0
"""Reads the resource usage of running processes."""

import os
import pathlib
import re
import subprocess
import time


def cpu_seconds(pid):
    """Returns the CPU time of all past and present threads, with nanosecond resolution."""
    return time.clock_gettime(~pid << 3 | 2)  # the clock ID of clock_getcpuclockid()


def memory_mib(pid, field="VmRSS"):
    """Returns a field of /proc/PID/status."""
    return int(re.search(rf"^{field}:\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)[1]) / 1024


def started_at(pid):
    """Returns when the process was created, on the clock of time.monotonic()."""
    ticks = int(pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19])
    return time.monotonic() - time.clock_gettime(time.CLOCK_BOOTTIME) + ticks / os.sysconf("SC_CLK_TCK")


def with_children(pid):
    return [pid, *(int(child) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/children") for child in path.read_text().split())]


def connections(pid, port):
    """Returns the local ports of the process's established TCP connections to a remote port."""
    argv = ["nsenter", "-t", str(pid), "-n", "ss", "-Htnp", "state", "established", f"dport = :{port}"]
    lines = subprocess.run(argv, capture_output=True, text=True, check=True).stdout.splitlines()
    return [int(line.split()[2].rpartition(":")[2]) for line in lines if f"pid={pid}," in line]
