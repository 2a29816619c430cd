# SPDX-License-Identifier: Apache-2.0
"""Collects the reports of ASan, LeakSanitizer and UBSan from every program that a test starts.

An exit status cannot show them all: the plugin also exits with 1 when it finds a problem, and no harness waits for the
helper of a killed speaker. The sanitizers therefore write to files in one directory, which containers mount.
"""

import contextlib
import os
import pathlib
import re
import tempfile

from . import crashes

DIRECTORY = "METALLB_SANITIZER_REPORTS"
VARIABLES = "ASAN_OPTIONS", "UBSAN_OPTIONS", "LSAN_OPTIONS"
EXIT_TIME_S = 20  # LeakSanitizer runs only at a clean exit, so a teardown waits this long before SIGKILL.
# Other text in these files is a notice, for example that a process was killed during its leak check.
REPORT = re.compile(r"ERROR: \w+Sanitizer|runtime error: ")


def is_used(build):
    """Returns whether the programs in a build directory have sanitizers."""
    cache = pathlib.Path(build, "CMakeCache.txt")
    return cache.exists() and "METALLB_SANITIZE:BOOL=ON" in cache.read_text()


def image_settings():
    """Returns the members of a container image that send its reports to the directory; see tests/cluster/images.py."""
    return {"env": {name: os.environ[name] for name in VARIABLES if name in os.environ},
            "shared": [os.environ[DIRECTORY]] if DIRECTORY in os.environ else []}


def _submit(directory):
    for path in sorted(directory.iterdir()):
        text = path.read_text(errors="replace")
        _, program, pid = path.name.rsplit(".", 2)
        # Symbolizing the stacks takes a moment.
        if REPORT.search(text) and ("SUMMARY: " in text or not os.path.exists(f"/proc/{pid}")):
            crashes.report_failure(f"sanitizer report from {program}:\n{text.strip()[:8000]}")
            path.unlink()


@contextlib.contextmanager
def collect():
    """During the block, crashes.check() raises each report of a descendant process."""
    with tempfile.TemporaryDirectory(prefix="metallb-sanitizers-") as directory:
        os.chmod(directory, 0o1777)
        os.environ[DIRECTORY] = directory
        # GCC's UBSan prints only to standard error, so it aborts, and ASan writes the stack to the file.
        for name, option in ("ASAN_OPTIONS", "handle_abort=1"), ("UBSAN_OPTIONS", "abort_on_error=1"):
            os.environ[name] = f"{os.environ.get(name, '')}:log_path={directory}/report:log_exe_name=1:{option}"
        with crashes.watch(lambda: _submit(pathlib.Path(directory))):
            yield
