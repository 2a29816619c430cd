# SPDX-License-Identifier: Apache-2.0
"""Detects unexpected deaths of our programs, which restarts and failover would otherwise hide from a test.

Each harness reports how our processes end, with watch() or report(). An exit is a crash unless the test or the kubelet has
asked for it. A fatal signal such as SIGSEGV or SIGSYS is always a crash. tests/conftest.py fails the running test.
"""

import collections
import contextlib
import dataclasses
import json
import os
import re
import signal
import subprocess
import time

from . import evidence

# Exit statuses, as a shell reports them.
KILLED = 128 + signal.SIGKILL
STOPPED = 0, 128 + signal.SIGTERM, KILLED  # after SIGTERM, which is followed by SIGKILL when the grace period ends

# The speaker reports the death of metallb-helper, in its log and with the exit status 1.
DAEMONS = "operator", "speaker", "metallb-canary"
LOG_LINES = 12
JOURNAL = "exits.log"

_readers = []
_exits = []
_failures = []
_expected = collections.defaultdict(set)


class Crash(RuntimeError):
    """One of our programs has died unexpectedly. The message names the program and the cause."""


@dataclasses.dataclass
class Exit:
    """The end of one process. An exit journal has these fields as one JSON object per line."""

    name: str  # for messages
    status: int  # the exit code, or 128 plus the number of the signal
    process: str = ""  # for expect(): the PID, or NODE/PID on a kubeadm cluster
    pod: str = ""
    requested: bool = False  # its supervisor has stopped it on purpose, for example because its pod was deleted
    cause: str = ""  # why its supervisor has stopped it otherwise
    log: str = ""  # the end of its output
    at: float = dataclasses.field(default_factory=time.time)

    def __str__(self):
        names = {128 + item: item.name for item in signal.Signals}
        how = f"was killed by {names[self.status]}" if self.status in names else f"exited with status {self.status}"
        lines = self.log.splitlines()[-LOG_LINES:]
        return "\n    ".join([f"crash: {self.name} {how} at {evidence.timestamp(self.at)} {self.cause}".rstrip(), *lines])

    def append_to(self, directory):
        """Writes this exit to the journal in `directory`, from which watch_journals() reads it in another process."""
        with open(directory / JOURNAL, "a", encoding="utf-8") as file:
            file.write(json.dumps(dataclasses.asdict(self)) + "\n")


def status_of(returncode):
    """Converts the return code of a Popen to an exit status."""
    return returncode if returncode >= 0 else 128 - returncode


def is_daemon(path):
    return os.path.basename(path) in DAEMONS


def expect(who, *statuses):
    """Permits these exit statuses for one process (see Exit.process), or for all containers of the pod with this name."""
    _expected[str(who)].update(statuses)


def report(ended):
    """Submits an Exit to the next check()."""
    _exits.append(ended)


def report_failure(text):
    """Submits a failure to the next check(). No expect() permits it."""
    _failures.append(text)


@contextlib.contextmanager
def watch(read):
    """Calls read(), which report()s new exits, before each check during the block and at the end of the block."""
    _readers.append(read)
    try:
        yield
    finally:
        _readers.remove(read)
        read()


def watch_journals(directory, pattern):
    """Like watch(), for the exit journals in the subdirectories that match a glob pattern."""
    seen = collections.Counter()

    def read():
        for path in directory.glob(f"{pattern}/{JOURNAL}"):
            for line in path.read_text().split("\n")[seen[path]:-1]:  # without an incomplete last line
                seen[path] += 1
                report(Exit(**json.loads(line)))

    return watch(read)


def _is_crash(ended):
    if ended.requested and ended.status in STOPPED:
        return False
    return ended.status not in {*_expected.pop(ended.process, ()), *_expected.get(ended.pod, ())}


def check():
    """Raises Crash for the crashes since the previous call."""
    for read in list(_readers):
        read()
    found = [_failures.pop(0) for _ in range(len(_failures))]
    found += [ended for ended in (_exits.pop(0) for _ in range(len(_exits))) if _is_crash(ended)]
    if found:
        raise Crash("\n".join(map(str, found)))


class WatchedPopen(subprocess.Popen):
    """Reports a fatal signal in the plugin or in a test driver, even if the caller ignores the exit status or polls."""

    COMMAND = re.compile(r"\b(kubectl[- ]metallb|gossip_node|(bgp|bfd|kube)_probe)\b")
    FATAL = {128 + number for number in (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGSYS)}
    _reported = False

    def wait(self, timeout=None):
        returncode = super().wait(timeout)
        if status_of(returncode) in self.FATAL and not self._reported:
            self._reported = True
            command = " ".join(map(str, self.args)) if isinstance(self.args, (list, tuple)) else str(self.args)
            if self.COMMAND.search(command):
                report(Exit(f"`{command}`", status_of(returncode)))
        return returncode
