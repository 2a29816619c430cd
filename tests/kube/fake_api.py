# SPDX-License-Identifier: Apache-2.0
"""A scriptable API server for one kind: lists, watches without bookmarks, and fault injection.

`objects` holds the objects. `script` is a list of Steps: the first one that matches a request handles it and is
removed.

With KUBE_HTTP2=1, the server is behind nghttpx, which terminates TLS and HTTP/2.
"""
import contextlib
import http.server
import json
import os
import pathlib
import select
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import urllib.parse


def make_pki(directory, name="ca"):
    """Creates a CA and a server certificate for 127.0.0.1 and kubernetes.default."""
    def run(*args):
        subprocess.run(["openssl", *args], cwd=directory, check=True, capture_output=True)

    (directory / "ext").write_text("subjectAltName=IP:127.0.0.1,DNS:kubernetes.default\n")
    curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    run("req", "-x509", *curve, "-keyout", f"{name}.key", "-out", f"{name}.crt", "-subj", f"/CN={name}", "-days", "2")
    run("req", *curve, "-keyout", f"{name}-server.key", "-out", f"{name}-server.csr", "-subj", "/CN=server")
    run("x509", "-req", "-in", f"{name}-server.csr", "-CA", f"{name}.crt", "-CAkey", f"{name}.key", "-CAcreateserial",
        "-out", f"{name}-server.crt", "-days", "2", "-extfile", "ext")


def status(code, reason, message):
    return {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message}


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    @property
    def api(self):
        return self.server.api

    def respond(self, code, body, **headers):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(code)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def begin_stream(self):
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()

    def chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))
        self.wfile.flush()

    def event(self, kind, item):
        self.chunk(json.dumps({"type": kind, "object": item}).encode() + b"\n")

    def cut(self):
        """Closes the connection in the middle of the response."""
        self.close_connection = True
        self.connection.close()

    def handle_any(self):
        url = urllib.parse.urlsplit(self.path)
        self.url_path = url.path
        self.query = dict(urllib.parse.parse_qsl(url.query))
        self.is_watch = "watch" in self.query
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(length)
        self.api.dispatch(self)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = handle_any


class QuietServer(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 64

    def process_request(self, request, client_address):
        self.api.connections.append(request)
        super().process_request(request, client_address)

    def handle_error(self, request, client_address):
        pass  # broken connections are expected


class Frontend:
    """nghttpx on `port`, or on any port for 0, in front of an HTTP/1.1 server. `options` are further arguments."""

    def __init__(self, backend_port, port=0, options=()):
        self._directory = tempfile.TemporaryDirectory()
        directory = pathlib.Path(self._directory.name)
        make_pki(directory)
        with socket.create_server(("127.0.0.1", port)) as free:
            self.port = free.getsockname()[1]
        self.url = f"https://127.0.0.1:{self.port}"
        self._process = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", "nghttpx", "--conf=/dev/null", "--single-process", "--no-ocsp", "--log-level=ERROR", f"--frontend=127.0.0.1,{self.port}",
             f"--backend=127.0.0.1,{backend_port}", "--backend-connections-per-host=1000", "--backend-read-timeout=1h", "--frontend-http2-read-timeout=1h",
             *options, directory / "ca-server.key", directory / "ca-server.crt"])
        while not self._sockets("listening"):
            assert self._process.poll() is None, "nghttpx has exited"
            time.sleep(0.01)

    def _sockets(self, state):
        return subprocess.run(["ss", "-Htn", "state", state, f"sport = :{self.port}"], capture_output=True, text=True, check=True).stdout.count("\n")

    def count_connections(self):
        return self._sockets("established")

    def close(self):
        self._process.kill()
        self._process.wait()
        self._directory.cleanup()


class Balancer:
    """Forwards TCP connections to the servers in turn. Those whose numbers, from 0, are in `hung` are accepted and never served.

    While a connection's number is in the set `stalled`, its data is held back. A connection is closed after `idle_timeout` seconds without data.
    """

    def __init__(self, *ports, hung=(), idle_timeout=None):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._idle_timeout = idle_timeout
        self.url = f"https://127.0.0.1:{self._listener.getsockname()[1]}"
        self.accepted = []
        self.stalled = set()
        threading.Thread(target=self._accept, args=[ports, hung], daemon=True).start()

    def _accept(self, ports, hung):
        with contextlib.suppress(OSError):
            while client := self._listener.accept()[0]:
                number = len(self.accepted)
                self.accepted.append(client)
                if number not in hung:
                    threading.Thread(target=self._forward, args=[client, number, ports[number % len(ports)]], daemon=True).start()

    def _forward(self, client, number, port):
        with contextlib.suppress(OSError, ValueError), client, socket.create_connection(("127.0.0.1", port)) as server:
            while readable := select.select([client, server], [], [], self._idle_timeout)[0]:
                while number in self.stalled:
                    time.sleep(0.05)
                if not (data := readable[0].recv(65536)):
                    return
                (server if readable[0] is client else client).sendall(data)

    def cut(self):
        for client in self.accepted:
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.cut()
        self.stalled.clear()


class FakeApi:
    def __init__(self, pki=None, port=0, version=100, objects=(), frontend_options=()):
        has_frontend = "KUBE_HTTP2" in os.environ
        self.objects = dict(objects)
        self.version = version
        self.script = []
        self.requests = []  # (time, method, path, query)
        self.connections = []
        self.closing = False
        self.changed = threading.Condition()
        self.log = []  # watch events: (version, type, object)
        self.server = QuietServer(("127.0.0.1", 0 if has_frontend else port), Request)
        self.server.api = self
        self.port = self.server.server_address[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self.frontend = Frontend(self.port, port, frontend_options) if has_frontend else None
        if self.frontend:
            self.port, self.url = self.frontend.port, self.frontend.url
        if pki and not has_frontend:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{pki}-server.crt", f"{pki}-server.key")
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
            self.url = f"https://127.0.0.1:{self.port}"
        self.thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True)
        self.thread.start()

    def close(self):
        if self.frontend:
            self.frontend.close()
        with self.changed:
            self.closing = True
            self.changed.notify_all()
        self.server.shutdown()
        self.server.server_close()
        for connection in self.connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def restarted(self):
        """Returns a new server with the port and the objects of this one, which must be closed."""
        return FakeApi(port=self.port, version=self.version, objects=self.objects)

    def put(self, name, **fields):
        """Creates or updates an object and emits a watch event."""
        with self.changed:
            self.version += 1
            old = self.objects.get(name)
            meta = {"namespace": "ns", "name": name, "uid": f"uid-{name}", "resourceVersion": str(self.version)}
            self.objects[name] = {"metadata": meta, **fields}
            self.log.append((self.version, "MODIFIED" if old else "ADDED", self.objects[name]))
            self.changed.notify_all()

    def remove(self, name, quietly=False):
        with self.changed:
            self.version += 1
            item = self.objects.pop(name)
            item = {**item, "metadata": {**item["metadata"], "resourceVersion": str(self.version)}}
            if not quietly:
                self.log.append((self.version, "DELETED", item))
            self.changed.notify_all()

    def dispatch(self, request):
        with self.changed:
            self.requests.append((time.monotonic(), request.command, request.url_path, request.query))
            step = next((s for s in self.script if s.matches(request)), None)
            if step:
                self.script.remove(step)
        if step:
            step.act(request)
        elif request.is_watch:
            self.watch(request)
        else:
            self.list(request)

    def list(self, request):
        with self.changed:
            names = sorted(self.objects)
            items = [self.objects[name] for name in names]
            version = str(self.version)
        limit = int(request.query.get("limit", 0)) or len(items) or 1
        start = int(request.query.get("continue", 0))
        page = items[start:start + limit]
        more = str(start + limit) if start + limit < len(items) else ""
        meta = {"resourceVersion": version, "continue": more}
        request.respond(200, {"kind": "List", "apiVersion": "v1", "metadata": meta, "items": page})

    def watch(self, request):
        """Streams events until timeoutSeconds has elapsed."""
        at = int(request.query["resourceVersion"])
        end = time.monotonic() + int(request.query["timeoutSeconds"])
        request.begin_stream()
        while not self.closing:
            if time.monotonic() >= end:
                return request.chunk(b"")
            with self.changed:
                events = [entry for entry in self.log if entry[0] > at]
                if not events:
                    self.changed.wait(0.5)
                    continue
            for version, kind, item in events:
                request.event(kind, item)
                at = version
        request.cut()

    def count(self, watch):
        """Counts the watches or the lists. A version check, which asks for one item, is not a list."""
        return sum(("watch" in query) == watch and query.get("limit") != "1" for _, _, _, query in self.requests)


class Step:
    """A one-shot handler for the next list, watch or matching request."""

    def __init__(self, act, watch=False, matching=None):
        self.act = act
        self.watch = watch
        self.matching = matching

    def matches(self, request):
        if self.matching:
            return self.matching(request)
        return request.command == "GET" and request.is_watch == self.watch
