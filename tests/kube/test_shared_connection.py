# SPDX-License-Identifier: Apache-2.0
"""Watches on one HTTP/2 connection. These tests need libcurl 8.14 and KUBE_HTTP2=1, so only `hack/test client` runs them."""
import contextlib
import random
import time

import pytest

from fake_api import Balancer, FakeApi, Frontend

WATCHES = ["services"] * 20


def wait_for_all(probe, text, timeout=10):
    for _ in WATCHES:
        probe.wait(text, timeout)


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
