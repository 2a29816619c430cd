# SPDX-License-Identifier: Apache-2.0
"""An empty API server on loopback that records who contacts it, and a user's machine with a kubeconfig for two of them."""

import contextlib
import http.server
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import threading

from tests.cluster.pki import Pki
from tests.e2e.cli.plugin import PROGRAM

CREDENTIAL = json.dumps({"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "from-login"}})


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        server = self.server
        identity = [f"{key}: {value}" for key, value in self.headers.items() if key.startswith(("Authorization", "Impersonate", "Expires"))]
        server.identities.add((self.path.split("/api")[0].split("/version")[0], *sorted(identity)))
        server.paths.append(self.path)
        if server.silent or ("watch=true" in self.path and server.status == 200):
            server.changed.wait()
            return
        body = b'{"metadata":{"resourceVersion":"1"},"items":[]}'
        if self.path.endswith("/configmaps/kube-proxy"):
            body = b'{"data":{"config.conf":"kind: KubeProxyConfiguration"}}'
        self.send_response(server.status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    """`identities` has a tuple for each combination of the path's prefix and the headers that identify the user."""

    request_queue_size = 128

    def __init__(self, pki=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.identities, self.paths, self.status, self.silent, self.changed = set(), [], 200, False, threading.Event()
        self.url = f"{'https' if pki else 'http'}://127.0.0.1:{self.server_port}"
        if pki:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pki.path("server.crt"), pki.path("server.key"))
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        pass

    def set_status(self, status):
        """Ends the watches, and replies with this status from now on."""
        self.status, ended, self.changed = status, self.changed, threading.Event()
        ended.set()

    def close(self):
        self.shutdown()
        self.server_close()
        self.changed.set()


class Machine(contextlib.ExitStack):
    """Has ~/.kube/config with the contexts `a`, which is current, and `b`. `plain` is a server without TLS."""

    def __init__(self, home):
        super().__init__()
        self.home, self.kubectl, pki = home, shutil.which("kubectl"), Pki(home / "pki")
        pki.issue("server", "server", hosts=["127.0.0.1"])
        self.ca = str(pki.path("ca.crt"))
        self.a, self.b, self.plain = (self.enter_context(contextlib.closing(Server(tls))) for tls in (pki, pki, None))
        self.env = {"PATH": os.environ["PATH"], "HOME": str(home)}
        self.configure()

    def write(self, name, text):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o700)
        return str(path)

    def configure(self, user=None, current="a", server=None):
        servers = {"a": server or self.a.url, "b": self.b.url}
        return self.write(".kube/config", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": current,
            "users": [{"name": "u", "user": user or {"token": "mine"}}, {"name": "other", "user": {"token": "theirs"}}],
            "clusters": [{"name": name, "cluster": {"server": url, "certificate-authority": self.ca}} for name, url in servers.items()],
            "contexts": [{"name": name, "context": {"cluster": name, "user": "u", "namespace": f"in-{name}"}} for name in servers],
        }))

    def login(self, script="", **spec):
        """Returns a user whose credential plugin runs `script` before it prints a token."""
        command = self.write("login", f"#!/bin/sh\necho >>{self.home}/logins\n{script}\necho '{CREDENTIAL}'\n")
        return {"exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": command, "interactiveMode": "IfAvailable", **spec}}

    def logins(self):
        return len((self.home / "logins").read_text())

    def run(self, *args, program=(PROGRAM,)):
        for server in self.a, self.b, self.plain:
            server.identities.clear()
        return subprocess.run([*program, *args], env=self.env, cwd=self.home, input="", capture_output=True, text=True, timeout=120, check=False)

    def identities(self):
        return {name: set(getattr(self, name).identities) for name in ("a", "b", "plain") if getattr(self, name).identities}

    def start(self, *args, program=(PROGRAM,), **options):
        """Starts the plugin in its own process group, as a shell does. output() returns what it has printed."""
        with open(self.home / "output", "w") as file:
            # A test run in the background ignores SIGINT, which the plugin would inherit.
            process = subprocess.Popen([shutil.which("env"), "--default-signal=INT", *program, *args], **{
                "env": self.env, "stdin": subprocess.DEVNULL, "stdout": file, "stderr": file, "process_group": 0, **options})
        self.callback(process.wait)
        self.callback(lambda: group(process) and os.killpg(process.pid, signal.SIGKILL))
        return process

    def output(self):
        return (self.home / "output").read_text()


def group(process):
    """Returns {PID: state} for the live members of the process group that `process` leads."""
    found = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            state, _, leader = path.read_text().rpartition(")")[2].split()[:3]
            if int(leader) == process.pid and state != "Z":
                found[int(path.parent.name)] = state
    return found
