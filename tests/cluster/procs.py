# SPDX-License-Identifier: Apache-2.0
"""Long-lived child processes: started inside a namespace, logged to a file, never outliving us.

Each child gets PR_SET_PDEATHSIG, so that even kill -9 of this process leaves none behind. The kernel ties
that signal to the *thread* that forked: start processes from a thread that lives as long as they should.
"""

import contextlib
import os
import pathlib
import signal
import subprocess
import time

from tests.support import crashes, evidence


class ProcessError(RuntimeError):
    """A process failed to start or exited unexpectedly."""


def environment(env=None):
    """Returns the environment for cluster processes, without the host's OpenSSL configuration."""
    return {**(os.environ if env is None else env), "OPENSSL_CONF": "/dev/null"}


def setpriv_prefix():
    return ["setpriv", "--pdeathsig", "KILL", "--"]


class Process:
    """A child that can be stopped, crashed, frozen and started again with the same arguments.

    Its log is kept if a test fails. If it is one of our programs, only stop() and kill() may end it.
    """

    def __init__(self, name, argv, ns=None, log=None, env=None, cwd=None):
        self.name = name
        self.argv = [str(word) for word in argv]
        self.ns = ns
        self.log = pathlib.Path(log) if log else None
        self.env = env
        self.cwd = cwd
        self.started_at = None  # time.monotonic() of the last start()
        self._popen = None
        self._watched = contextlib.ExitStack()
        self._stopping = self._must_report = False

    @property
    def pid(self):
        return self._popen.pid

    def start(self, *extra_args):
        self._watched.close()
        self.started_at = time.monotonic()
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
                process_group=0,  # In a new session, the child could escape the niceness that hack/test has set.
            )
        finally:
            if self.log:
                output.close()
        self._stopping, self._must_report = False, any(map(crashes.is_daemon, self.argv))
        if self.log:
            self._watched.enter_context(evidence.logs(self.log.parent, self.log.name))
        self._watched.enter_context(crashes.watch(self._report_exit))
        return self

    def _report_exit(self):
        if self._must_report and not self.alive():
            self._must_report = False
            program = os.path.basename(next(filter(crashes.is_daemon, self.argv)))
            name = program if program == self.name else f"{program} of {self.name}"
            status = crashes.status_of(self._popen.returncode)
            crashes.report(crashes.Exit(name, status, str(self.pid), requested=self._stopping, log=self.tail(200)))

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
        return "\n".join(evidence.tail(self.log).splitlines()[-lines:])

    def signal(self, number):
        """Signals the process group."""
        if self.alive():
            os.killpg(self.pid, number)

    def stop(self, grace=5.0):
        """Sends SIGTERM, then SIGKILL after `grace` seconds."""
        if self.alive():
            self._stopping = True
            self.signal(signal.SIGCONT)
            self.signal(signal.SIGTERM)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._popen.wait(grace)
        self.kill()

    def kill(self):
        if self.alive():
            self._stopping = True
            self.signal(signal.SIGKILL)
            self._popen.wait()
        self._watched.close()


def is_stopped(pid):
    """Returns whether SIGSTOP has suspended the process."""
    return pathlib.Path("/proc", str(pid), "stat").read_text().rpartition(") ")[2].startswith("T")


def wait_until(condition, timeout, what, interval=0.05):
    """Polls condition() and returns its first true value. After `timeout` seconds, raises TimeoutError naming `what`."""
    since = time.monotonic()
    deadline = since + timeout
    while True:
        start = time.monotonic()
        value = condition()
        now = time.monotonic()
        if value:
            return value
        if now >= deadline:
            raise TimeoutError(f"{what}: timed out after {timeout:g} s")
        # Poll less often for an expensive condition or in a long wait, to leave CPU time for the system under test.
        time.sleep(max(interval, min(max(4 * (now - start), (now - since) / 10), 10 * interval, deadline - now)))
