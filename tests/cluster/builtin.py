"""The control plane of hack/demo: runs the in-memory API server of tests/cluster/apiserver."""

import pathlib
import sys

from . import procs
from .images import PROJECT


class BuiltinControlPlane:
    """Implements the part of RealControlPlane's interface that Cluster uses."""

    version = (1, 32)
    assets = pathlib.Path("/usr/bin")  # for kubectl

    def __init__(self, plan, state, pki):
        self.plan = plan
        self.state = pathlib.Path(state)
        self.pki = pki
        self._server = None

    def start(self, ns):
        plan, pki = self.plan, self.pki.path
        names = ["kubernetes", "kubernetes.default", "kubernetes.default.svc", "localhost", "127.0.0.1", "::1"]
        addresses = plan.control_addresses() + plan.api_service_addresses()
        self.pki.issue("apiserver", "kube-apiserver", hosts=names + addresses)
        flags = [
            f"--listen={plan.control4}:{plan.api_port}",
            f"--listen=[{plan.control6}]:{plan.api_port}",
            f"--listen=127.0.0.1:{plan.api_port}",
            f"--tls-cert={pki('apiserver.crt')}",
            f"--tls-key={pki('apiserver.key')}",
            f"--root-ca={pki('ca.crt')}",
            f"--ready-file={self.state / 'apiserver.ready'}",
        ]
        argv = [sys.executable, "-m", "tests.cluster.apiserver", *flags]
        log = self.state / "apiserver.log"
        self._server = procs.Process("apiserver", argv, ns=ns, log=log, cwd=PROJECT)
        self._server.start()

        def ready():
            self._server.check()
            return (self.state / "apiserver.ready").exists()

        procs.wait_until(ready, 20, "the built-in API server ready", interval=0.02)

    @staticmethod
    def node_proxy(_node):
        """Returns None, because the node agent proxies Services (proxy.py)."""

    def check(self):
        self._server.check()

    def logs(self):
        return [self._server.log]

    def stop(self):
        if self._server:
            self._server.kill()
