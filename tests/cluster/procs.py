# SPDX-License-Identifier: Apache-2.0
"""Long-lived child processes: started inside a namespace, logged to a file, never outliving us.

Each child gets PR_SET_PDEATHSIG, so that even kill -9 of this process leaves none behind. The kernel ties
that signal to the *thread* that forked: start processes from a thread that lives as long as they should.
"""

import os
import pathlib
import signal
import subprocess
import time


class ProcessError(RuntimeError):
    """A process failed to start or exited unexpectedly."""


def environment(env=None):
    """Returns the environment for cluster processes, without the host's OpenSSL configuration."""
    return {**(os.environ if env is None else env), "OPENSSL_CONF": "/dev/null"}


def setpriv_prefix():
    return ["setpriv", "--pdeathsig", "KILL", "--"]


class Process:
    """A child that can be stopped, crashed, frozen and started again with the same arguments."""

    def __init__(self, name, argv, ns=None, log=None, env=None, cwd=None):
        self.name = name
        self.argv = [str(word) for word in argv]
        self.ns = ns
        self.log = pathlib.Path(log) if log else None
        self.env = env
        self.cwd = cwd
        self._popen = None

    @property
    def pid(self):
        return self._popen.pid

    def start(self, *extra_args):
        # nsenter and setpriv call exec, so the PID is the program's.
        argv = (self.ns.prefix() if self.ns else []) + setpriv_prefix() + self.argv + list(extra_args)
        output = open(self.log, "ab") if self.log else subprocess.DEVNULL
        try:
            self._popen = subprocess.Popen(
                argv,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                env=environment(self.env),
                cwd=self.cwd,
                start_new_session=True,
            )
        finally:
            if self.log:
                output.close()
        return self

    def alive(self):
        return self._popen is not None and self._popen.poll() is None

    def check(self):
        """Raises ProcessError with the log tail if the process has exited."""
        if not self.alive():
            code = self._popen.returncode if self._popen else "never started"
            raise ProcessError(f"{self.name} is not running (exit {code})\n{self.tail()}")

    def tail(self, lines=20):
        if not self.log or not self.log.exists():
            return ""
        with open(self.log, "rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - 16384))
            return "\n".join(file.read().decode(errors="replace").splitlines()[-lines:])

    def signal(self, number):
        """Signals the process group."""
        if self.alive():
            os.killpg(self.pid, number)

    def stop(self, grace=5.0):
        """Sends SIGTERM, then SIGKILL after `grace` seconds."""
        if not self.alive():
            return
        self.signal(signal.SIGCONT)
        self.signal(signal.SIGTERM)
        try:
            self._popen.wait(grace)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self):
        if self.alive():
            self.signal(signal.SIGKILL)
            self._popen.wait()


def wait_until(condition, timeout, what, interval=0.05):
    """Polls condition() and returns its first true value. After `timeout` seconds, raises TimeoutError naming `what`."""
    deadline = time.monotonic() + timeout
    while True:
        start = time.monotonic()
        value = condition()
        now = time.monotonic()
        if value:
            return value
        if now >= deadline:
            raise TimeoutError(f"{what}: timed out after {timeout:g} s")
        # Poll expensive conditions less often, to leave CPU time for the system under test.
        time.sleep(max(interval, min(2 * (now - start), 10 * interval)))
