# SPDX-License-Identifier: Apache-2.0
"""The HTTP/2 PINGs on the watches' connection. These tests need libcurl 8.14 and KUBE_HTTP2=1, so only `hack/test client` runs them."""
import contextlib
import signal
import time

import pytest

from fake_api import Balancer, FakeApi, Frontend, Step

pytestmark = pytest.mark.full

WATCHES = ["services"] * 4
LIMITED = "--frontend-http2-max-concurrent-streams=1"
DETECTION_S = 20  # the longest time until a silent connection is closed
OUTLAST_S = DETECTION_S + 3


def wait_for_all(probe, text, timeout=10):
    for _ in WATCHES:
        probe.wait(text, timeout)


def watch(api, probe, url):
    p = probe(url, "watch", *WATCHES, KUBE_PROBE_LOG="1")
    wait_for_all(p, "synced")
    api.put("first")
    wait_for_all(p, "add ns/first")
    return p


def assert_undisturbed(api, p):
    """The original watches still deliver events."""
    api.put("last")
    wait_for_all(p, "add ns/last", timeout=30)
    assert (api.count(watch=False), api.count(watch=True)) == (len(WATCHES), len(WATCHES))
    assert not [line for line in p.stop() if "PING" in line]


@contextlib.contextmanager
def stopped(process):
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


# ---- a healthy connection survives ----


def test_client_is_paused(api, probe):
    """The pause begins while a PING is unanswered, and the reply is still delayed when it ends."""
    with contextlib.closing(Balancer(api.port)) as balancer:
        p = watch(api, probe, balancer.url)
        balancer.stalled.add(0)
        time.sleep(6)
        with stopped(p.process):
            time.sleep(OUTLAST_S)
        time.sleep(2)
        balancer.stalled.clear()
        time.sleep(6)
        assert_undisturbed(api, p)


def test_client_is_paused_until_its_buffer_is_full(api, probe):
    p = watch(api, probe, api.url)
    with stopped(p.process):
        for number in range(40):
            api.put(f"o{number}", data="x" * 100_000)
        time.sleep(OUTLAST_S)
    assert_undisturbed(api, p)


def test_client_is_short_of_cpu(api, probe):
    """Each pause is longer than the interval of the PINGs."""
    p = watch(api, probe, api.url)
    for _ in range(5):
        with stopped(p.process):
            time.sleep(6)
        time.sleep(0.001)
    assert_undisturbed(api, p)


def test_server_is_slow_to_serve_requests(api, probe):
    """One watch waits for its response, and the others have no events."""
    api.script.append(Step(lambda request: (time.sleep(OUTLAST_S), api.watch(request)), watch=True))
    p = probe(api.url, "watch", *WATCHES, KUBE_PROBE_LOG="1")
    wait_for_all(p, "synced")
    time.sleep(OUTLAST_S)
    assert_undisturbed(api, p)


def test_server_is_slow_to_reply_to_pings(api, probe):
    with contextlib.closing(Balancer(api.port)) as balancer:
        p = watch(api, probe, balancer.url)
        for _ in range(2):
            balancer.stalled.add(0)
            time.sleep(13)
            balancer.stalled.clear()
            time.sleep(0.5)
        assert_undisturbed(api, p)


def test_server_without_http2(probe):
    with contextlib.closing(FakeApi(frontend_options=["--npn-list=http/1.1"])) as api:
        p = watch(api, probe, api.url)
        time.sleep(OUTLAST_S)
        assert_undisturbed(api, p)


def test_idle_timeout_of_a_load_balancer(api, probe):
    with contextlib.closing(Balancer(api.port, idle_timeout=10)) as balancer:
        p = watch(api, probe, balancer.url)
        time.sleep(OUTLAST_S)
        assert_undisturbed(api, p)


# ---- a connection that hangs is replaced ----


def test_connection_hangs(api, probe):
    """The peer's kernel still acknowledges everything. The second round shows that the new connection is checked too."""
    with contextlib.closing(Balancer(api.port)) as balancer:
        p = watch(api, probe, balancer.url)
        for name in "ab":
            balancer.stalled.update(range(len(balancer.accepted)))
            api.put(name)
            wait_for_all(p, f"add ns/{name}", timeout=DETECTION_S + 10)
        assert api.count(watch=False) == len(WATCHES)
        assert len(balancer.accepted) <= 5, "each round needs one connection for the watches, and one to check for an etcd restore"
        assert len([line for line in p.stop() if "PING" in line]) == 2


def test_all_connections_hang(probe):
    with contextlib.closing(FakeApi(frontend_options=[LIMITED])) as api, contextlib.closing(Balancer(api.port)) as balancer:
        p = watch(api, probe, balancer.url)
        assert len(balancer.accepted) > 1
        balancer.stalled.update(range(len(balancer.accepted)))
        api.put("a")
        wait_for_all(p, "add ns/a", timeout=DETECTION_S + 10)
        assert len([line for line in p.stop() if "PING" in line]) == 1, "all are replaced at once"


@pytest.mark.parametrize("healthy", [LIMITED, "--npn-list=http/1.1"], ids=["HTTP2", "HTTP1"])
def test_only_some_connections_hang(api, probe, healthy):
    """Every other connection leads to a healthy server. Its watches stay there."""
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(contextlib.closing(Frontend(api.server.server_address[1], options=[option]))).port for option in (LIMITED, healthy)]
        balancer = stack.enter_context(contextlib.closing(Balancer(*ports)))
        p = watch(api, probe, balancer.url)
        balancer.stalled.update(range(0, len(balancer.accepted), 2))
        api.put("a")
        time.sleep(5)
        hung = len(WATCHES) - p.drain().count("add ns/a")
        assert 0 < hung < len(WATCHES)
        for _ in range(hung):
            p.wait("add ns/a", timeout=DETECTION_S + 5)
        assert api.count(watch=True) == len(WATCHES) + hung
        p.stop()
