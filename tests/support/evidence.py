# SPDX-License-Identifier: Apache-2.0
"""Keeps what explains a failure that happens only once: complete logs, and the frames and requests that clients saw.

Harnesses name their logs with logs(), and traffic probes their observations with observe(). tests/conftest.py opens a
Recording for each test. All times are in UTC with milliseconds, like those in our programs' logs.
"""

import contextlib
import datetime
import os
import pathlib
import re
import shutil
import sys
import tempfile
import time
import traceback

ROOT = pathlib.Path(os.environ.get("METALLB_TEST_LOGS") or pathlib.Path(__file__).resolve().parents[2] / "build/test/logs")
TEMPORARY = tempfile.gettempdir()

_sources = []
_recording = None


def timestamp(wall):
    """Formats a time.time() value."""
    return datetime.datetime.fromtimestamp(wall, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"


def when(at):
    """Formats a time.monotonic() value."""
    return timestamp(at + time.time() - time.monotonic())


def tail(path):
    """Returns the end of a log file."""
    with open(path, "rb") as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - 16384))
        return file.read().decode(errors="replace")


class Recording:
    """Collects evidence during a `with` block. `directory` remains only after keep(), or if the block raises an error."""

    def __init__(self, name):
        self.directory = ROOT / "{}-{}".format(re.sub(r"[^\w.]+", "-", name).strip("-")[:180], os.getpid())
        self.observers = []
        self._kept = False

    def __enter__(self):
        global _recording
        _recording = self
        return self

    def __exit__(self, kind, error, trace):
        global _recording
        _recording = None
        if isinstance(error, Exception):
            self.keep("".join(traceback.format_exception(error)))
            print(f"The logs are in {self.directory}", file=sys.stderr)
        if not self._kept and self.directory.exists():
            shutil.rmtree(self.directory)

    def copy(self, directory, patterns):
        for path in (path for pattern in patterns for path in directory.glob(pattern)):
            target = self.directory / path.relative_to(TEMPORARY if path.is_relative_to(TEMPORARY) else directory.parent)
            target.parent.mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(FileNotFoundError):  # The kubelet deletes the logs of deleted pods.
                shutil.copyfile(path, target)

    def keep(self, failure):
        """Saves the text `failure`, the observations, and the logs of the harnesses that still run."""
        self._kept = True
        self.directory.mkdir(parents=True, exist_ok=True)
        with open(self.directory / "failure.txt", "a", encoding="utf-8") as file:
            print(timestamp(time.time()), failure, sep="\n", file=file)
        for source in list(_sources):
            self.copy(*source)
        if seen := sorted((at, name, text) for name, observations in self.observers for at, text in observations()):
            (self.directory / "traffic.log").write_text("".join(f"{when(at)} {name}: {text}\n" for at, name, text in seen))


@contextlib.contextmanager
def logs(directory, *patterns):
    """Declares the files below `directory` that match the glob patterns as evidence. They must outlast the block."""
    _sources.append((directory, patterns))
    try:
        yield
    finally:
        _sources.remove((directory, patterns))
        # The result of the test is not known yet.
        if _recording:
            _recording.copy(directory, patterns)


def observe(name, observations):
    """Declares what the host `name` has seen as evidence. observations() returns [(time.monotonic() value, text)]."""
    if _recording:
        _recording.observers.append((name, observations))
