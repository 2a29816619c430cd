# SPDX-License-Identifier: Apache-2.0
"""Three speakers in static mode and a client on one bridge, without a cluster.

The API servers are stubs that fail on demand. tests/kubeadm runs the static mode with real ones.
"""

import base64
import contextlib
import http.client
import http.server
import json
import os
import socket
import ssl
import threading

import pytest
import yaml

from tests.cluster.images import build_directory, find_program
from tests.cluster.netns import Bridge, Netns
from tests.cluster.pki import Pki
from tests.cluster.procs import Process, wait_until
from tests.support import sanitizers

VIPS = ["192.0.2.10", "2001:db8::10"]
API_PORT, STATUS_PORT = 6443, 7950
TIMEOUT = 40
UNAUTHORIZED = "authentication"  # as a member's `failed_check`, makes /readyz return 401


def new_key():
    return base64.b64encode(os.urandom(32)).decode() + "\n"


class ApiHandler(http.server.BaseHTTPRequestHandler):
    """Serves /readyz, and the member's name on all other paths."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError, ssl.SSLError):  # The tests reset connections.
            super().handle()

    def do_GET(self):
        if self.server.fileno() < 0:
            raise ConnectionAbortedError("the server was stopped")
        member = self.server.member
        if member.hung:
            self.rfile.read()  # until the client gives up
            raise ConnectionAbortedError("the server is hung")
        failed = self.path.startswith("/readyz") and member.failed_check
        body = (f"[-]{failed} failed: reason withheld" if failed else member.name).encode()
        self.send_response(401 if failed == UNAUTHORIZED else 500 if failed else 200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


class ApiServer(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def server_bind(self):
        self.socket.bind(self.server_address)  # The base class also queries DNS.


def connect(ns, vip, timeout=TIMEOUT):
    """Returns an open HTTPS connection from a namespace to the API server on a VIP."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection(vip, API_PORT, timeout=timeout, context=context)
    connection.auto_open = False
    ns.call(connection.connect)
    return connection


def get(connection, path="/"):
    connection.request("GET", path)
    return connection.getresponse().read().decode()


def served_by(ns, vip):
    """Returns the name of the member that serves a new connection, or None."""
    try:
        with contextlib.closing(connect(ns, vip, timeout=3)) as connection:
            return get(connection)
    except OSError:
        return None


class Member:
    def __init__(self, lab, number):
        self.name = f"cp{number}"
        self.addresses = [f"192.0.2.{number}", f"2001:db8::{number}"]
        self.ns, self.port = lab.add_host(self.name, number)
        self.config_file = lab.directory / f"{self.name}.yaml"
        self.key_file = lab.directory / f"{self.name}.key"
        self.key_file.write_text(lab.key)
        argv = ["setpriv", "--bounding-set=-all,+net_admin,+net_raw", "--", find_program(build_directory(), "speaker")]
        argv += [f"--static-config={self.config_file}", "--log-format=text"]
        self.speaker = Process(self.name, argv, self.ns, lab.directory / f"{self.name}.log")
        self.failed_check, self.hung = None, False
        self.api = self.ns.call(lambda: ApiServer(("::", API_PORT), ApiHandler))
        self.api.member = self
        self.api.socket = lab.tls.wrap_socket(self.api.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.api.serve_forever, args=[0.1], daemon=True).start()

    def configure(self, config):
        self.config_file.write_text(yaml.safe_dump({**config, "keyFile": str(self.key_file)}, sort_keys=False))

    def stop_api(self):
        self.api.shutdown()
        self.api.server_close()

    def fetch(self, path):
        """Returns a page of the status server, or "" if the speaker does not listen yet."""
        self.speaker.check()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", STATUS_PORT, timeout=TIMEOUT)) as connection:
            try:
                return self.ns.call(lambda: get(connection, path))
            except ConnectionRefusedError:
                return ""

    def status(self, section, field):
        return [item[field] for item in json.loads(self.fetch("/status") or "{}").get(section, [])]

    def wait_status(self, section, field, expected):
        wait_until(lambda: self.status(section, field) == expected, TIMEOUT, f"{self.name}: {field} {expected}")

    def wait_problem(self, text):
        wait_until(lambda: text in "\n".join(self.status("problems", "message")), TIMEOUT, f"{self.name}: {text}")

    def is_local(self, vip):
        return self.ns.run(["ip", "route", "get", vip], check=False).stdout.startswith("local")


class StaticLab:
    def __init__(self, directory):
        self.directory = directory
        self.key = new_key()
        self.pki = pki = Pki(directory)
        pki.issue("api", "api", hosts=VIPS)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(pki.path("api.crt"), pki.path("api.key"))
        self.bridge = Bridge("switch", "02:00:00:00")
        self.client, _ = self.add_host("client", 100)
        self.members = [Member(self, number) for number in (1, 2, 3)]
        self.config = {"vips": VIPS, "members": [{"name": m.name, "address": m.addresses[0]} for m in self.members]}

    def add_host(self, name, number):
        ns = Netns.create(name)
        # A speaker cannot own an IPv6 VIP while its link-local address is tentative.
        ns.sysctls({"net.ipv6.conf.default.accept_dad": 0})
        return ns, self.bridge.plug(ns, addresses=[f"192.0.2.{number}/24", f"2001:db8::{number}/64"])

    def configure(self, **fields):
        self.config.update(fields)
        for member in self.members:
            member.configure(self.config)

    def start(self, only_first_ready=False, **fields):
        """Starts cp1, waits until it owns all VIPs, and then starts cp2 and cp3. Returns the three members.

        With `only_first_ready`, the API servers of cp2 and cp3 report NotReady, so a health check that times out on a
        busy machine cannot move the VIPs.
        """
        self.configure(**fields)
        self.members[0].speaker.start()
        self.members[0].wait_status("vips", "state", ["Owner"] * len(self.config["vips"]))
        for member in self.members[1:]:
            member.failed_check = "ping" if only_first_ready else None
            member.speaker.start()
        states = ["NotReady" if only_first_ready else "Ready"] * 2 + ["Ready"]
        for member in self.members:
            wait_until(lambda: sorted(member.status("members", "apiServer")) == states, TIMEOUT, f"states {states}")
        return self.members

    def wait_served(self, member, ns=None):
        for vip in self.config["vips"]:
            wait_until(lambda: served_by(ns or self.client, vip) == member.name, TIMEOUT, f"{vip} on {member.name}")

    def close(self):
        for member in self.members:
            member.speaker.stop(sanitizers.EXIT_TIME_S if sanitizers.is_used(build_directory()) else 0)
            member.stop_api()
            member.ns.close()
        self.client.close()
        self.bridge.close()


@pytest.fixture(name="net")
def net_fixture(tmp_path):
    with contextlib.closing(StaticLab(tmp_path)) as lab:
        yield lab


def open_idle_connections(namespaces, owner):
    connections = [connect(ns, vip) for ns in namespaces for vip in VIPS]
    assert {get(connection) for connection in connections} == {owner.name}
    return connections
