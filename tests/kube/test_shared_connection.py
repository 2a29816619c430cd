# SPDX-License-Identifier: Apache-2.0
"""Watches on one HTTP/2 connection. These tests need libcurl 8.14 and KUBE_HTTP2=1, so only `hack/test client` runs them."""
import contextlib
import random
import select
import socket
import threading
import time

import pytest

from fake_api import FakeApi, Frontend

WATCHES = ["services"] * 20


def wait_for_all(probe, text, timeout=10):
    for _ in WATCHES:
        probe.wait(text, timeout)


class Balancer:
    """Forwards TCP connections to the servers in turn. Those whose numbers, from 0, are in `hung` are accepted and never served."""

    def __init__(self, *ports, hung=()):
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"https://127.0.0.1:{self._listener.getsockname()[1]}"
        self.accepted = []
        threading.Thread(target=self._accept, args=[ports, hung], daemon=True).start()

    def _accept(self, ports, hung):
        with contextlib.suppress(OSError):
            while client := self._listener.accept()[0]:
                self.accepted.append(client)
                if len(self.accepted) - 1 not in hung:
                    threading.Thread(target=self._forward, args=[client, ports[(len(self.accepted) - 1) % len(ports)]], daemon=True).start()

    @staticmethod
    def _forward(client, port):
        with contextlib.suppress(OSError, ValueError), client, socket.create_connection(("127.0.0.1", port)) as server:
            while data := (source := select.select([client, server], [], [])[0][0]).recv(65536):
                (server if source is client else client).sendall(data)

    def cut(self):
        for client in self.accepted:
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self.cut()


def test_one_handshake_at_the_start_and_after_a_cut(api, probe):
    with contextlib.closing(Balancer(api.port)) as balancer:
        p = probe(balancer.url, "watch", *WATCHES)
        wait_for_all(p, "synced 0")
        api.put("a")
        wait_for_all(p, "add ns/a")
        assert len(balancer.accepted) == 1
        balancer.cut()
        api.put("b")
        wait_for_all(p, "add ns/b")
        assert api.frontend.count_connections() <= 2, "one more is for the requests that check for an etcd restore"
        assert len(balancer.accepted) <= 3
        p.stop()


def test_first_server_hangs(api, probe):
    """The other watches do not wait for the 10 s timeout of the first connection."""
    with contextlib.closing(Balancer(api.port, hung=[0])) as balancer:
        p = probe(balancer.url, "watch", *WATCHES)
        for _ in WATCHES[1:]:
            p.wait("synced 0", timeout=8)
        p.wait("synced 0", timeout=20)
        api.put("a")
        wait_for_all(p, "add ns/a")
        p.stop()


def test_all_watches_report_a_server_that_hangs(api, probe):
    """They do not each wait for their own timeout, one after another."""
    with contextlib.closing(Balancer(api.port, hung=range(1000))) as balancer:
        p, end = probe(balancer.url, "watch", *WATCHES), time.monotonic() + 28
        for _ in WATCHES:
            p.wait("timed out", timeout=end - time.monotonic())
        p.stop()


@pytest.mark.parametrize("option", ["--npn-list=http/1.1", "--frontend-http2-max-concurrent-streams=8"])
def test_server_cannot_take_all_watches_on_one_connection(probe, option):
    with contextlib.closing(FakeApi(frontend_options=[option])) as api:
        p = probe(api.url, "watch", *WATCHES)
        wait_for_all(p, "synced 0", timeout=5)
        api.put("a")
        wait_for_all(p, "add ns/a", timeout=5)
        assert api.frontend.count_connections() > 1
        p.stop()


@pytest.mark.parametrize("order", [1, -1], ids=["HTTP2-first", "HTTP1-first"])
def test_only_some_servers_speak_http2(api, probe, order):
    """With such connections to one address, libcurl 7.88 passes a response to the wrong request."""
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(contextlib.closing(Frontend(api.server.server_address[1], options=[option]))).port
                 for option in ("--frontend-http2-max-concurrent-streams=4", "--npn-list=http/1.1")]
        balancer = stack.enter_context(contextlib.closing(Balancer(*ports[::order])))
        p = probe(balancer.url, "watch", *WATCHES)
        wait_for_all(p, "synced 0")
        for name in "abc":
            api.put(name)
            wait_for_all(p, f"add ns/{name}")
            assert len(balancer.accepted) > 1
            balancer.cut()
        p.stop()


def test_no_event_is_left_unread(api, probe):
    """Nothing follows an event until every watch has it. libcurl 7.88 then leaves about one in 40 in its buffer.

    The rate is low, because batched reads poll the socket and would hide that.
    """
    rng, watches = random.Random(1), WATCHES[:4]
    p = probe(api.url, "watch", *watches)
    for _ in watches:
        p.wait("synced 0")
    for number in range(200):
        api.put(f"o{number}", data="x" * rng.randrange(rng.choice([3000, 70000])))
        for _ in watches:
            p.wait(f"add ns/o{number}")
        time.sleep(0.1)
    assert api.frontend.count_connections() == 1
    p.stop()
