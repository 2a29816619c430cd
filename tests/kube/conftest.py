# SPDX-License-Identifier: Apache-2.0
"""Fixtures: the fake API server and the kube_probe process."""
import os
import queue
import signal
import subprocess
import threading
import time

import pytest

from fake_api import FakeApi, make_pki


CONFIG = """\
apiVersion: v1
kind: Config
current-context: test
contexts: [{{name: test, context: {{cluster: test, user: test}}}}]
clusters:
- name: test
  cluster: {{server: "{server}"{cluster}}}
users:
- name: test
  user: {{{user}}}
"""


class Probe:
    def __init__(self, kubeconfig, *args, variables=()):
        env = {key: value for key, value in os.environ.items() if "proxy" not in key.lower()}
        env.update(variables)
        self.lines = queue.Queue()
        self.seen = []
        self.process = subprocess.Popen([os.environ["KUBE_PROBE"], str(kubeconfig), *args], env=env,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.put(line.rstrip("\n"))

    def wait(self, text, timeout=10):
        """Returns the next line that contains `text`. All consumed lines are appended to `seen`."""
        end = time.monotonic() + timeout
        while True:
            try:
                line = self.lines.get(timeout=max(0, end - time.monotonic()))
            except queue.Empty:
                raise AssertionError(f"no line with {text!r}; the lines so far: {self.seen[-20:]}") from None
            self.seen.append(line)
            if text in line:
                return line

    def drain(self):
        while not self.lines.empty():
            self.seen.append(self.lines.get())
        return self.seen

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def stop(self):
        """Stops the process by closing its stdin and returns its output lines."""
        self.process.stdin.close()
        return self.end()

    def end(self, code=0):
        """Waits for the process to exit with `code` and returns its output lines."""
        assert self.process.wait(20) == code, self.drain()
        self.reader.join()
        return self.drain()


@pytest.fixture(scope="session")
def pki(tmp_path_factory):
    directory = tmp_path_factory.mktemp("pki")
    make_pki(directory)
    make_pki(directory, "other")
    return directory


@pytest.fixture
def api():
    server = FakeApi()
    yield server
    server.close()


@pytest.fixture(scope="session", autouse="KUBE_HTTP2" not in os.environ)
def quiet(tmp_path_factory):
    """Yields (server, probe, start time) of a watch that stays idle during all other tests."""
    server = FakeApi()
    server.put("a")
    path = tmp_path_factory.mktemp("quiet") / "kubeconfig"
    path.write_text(CONFIG.format(server=server.url, cluster="", user=""))
    process = Probe(path, "watch", "services")
    yield server, process, time.monotonic()
    process.kill()
    server.close()


@pytest.fixture
def kubeconfig(tmp_path):
    def write(server, cluster="", user=""):
        path = tmp_path / "kubeconfig"
        path.write_text(CONFIG.format(server=server, cluster=f", {cluster}" if cluster else "", user=user))
        return path
    return write


@pytest.fixture
def probe(kubeconfig):
    started = []

    def start(server, *args, cluster="", user="", **variables):
        if "KUBE_HTTP2" in os.environ:
            cluster = "insecure-skip-tls-verify: true"
        process = Probe(kubeconfig(server, cluster, user), *args, variables=variables)
        started.append(process)
        return process
    yield start
    for process in started:
        if process.process.poll() is None:
            process.kill()
