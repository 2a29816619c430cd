# SPDX-License-Identifier: Apache-2.0
"""Single requests, credentials, Events and leases against the fake server."""
import base64
import json
import os
import threading
import time

import pytest

from fake_api import FakeApi, Step, status


def test_get(api, probe):
    p = probe(api.url, "get", "/version")
    assert p.end() == ["ok 200"]


def test_get_not_found(api, probe):
    api.script.append(Step(lambda r: r.respond(404, status(404, "NotFound", "no such thing"))))
    assert probe(api.url, "get", "/x").end(1) == ["failed 404 get: 404 Not Found: no such thing"]


def test_throttled_get_is_repeated_within_its_timeout(api, probe):
    def throttle(seconds):
        return Step(lambda r: r.respond(429, status(429, "TooManyRequests", "slow down"), Retry_After=seconds))
    api.script.append(throttle("1"))
    assert probe(api.url, "get", "/version").end() == ["ok 200"]
    assert api.requests[1][0] - api.requests[0][0] >= 1
    api.script.append(throttle("30"))
    assert probe(api.url, "get", "/version").end(1) == ["failed 429 get: 429 Too Many Requests: slow down"]


def test_no_server(probe):
    lines = probe("http://127.0.0.1:1", "get", "/x").end(1)
    assert lines[0].startswith("failed 0 get: ") and "onnect" in lines[0]


def test_non_http_response(api, probe):
    def act(request):
        request.wfile.write(b"hello hello hello\r\n\r\n")
        request.cut()
    api.script.append(Step(act))
    assert probe(api.url, "get", "/x").end(1)[0].startswith("failed 0 get: ")


def test_tls_with_the_right_ca(pki, probe):
    api = FakeApi(pki / "ca")
    ca = base64.b64encode((pki / "ca.crt").read_bytes()).decode()
    assert probe(api.url, "get", "/x", cluster=f"certificate-authority: {pki}/ca.crt").end() == ["ok 200"]
    assert probe(api.url, "get", "/x", cluster=f"certificate-authority-data: {ca}").end() == ["ok 200"]
    api.close()


def test_tls_with_the_wrong_ca_sends_nothing(pki, probe):
    api = FakeApi(pki / "ca")
    wrong = [f"certificate-authority: {pki}/other.crt", "",
        "certificate-authority-data: " + base64.b64encode((pki / "other.crt").read_bytes()).decode()]
    for cluster in wrong:
        lines = probe(api.url, "get", "/x", cluster=cluster).end(1)
        assert lines[0].startswith("failed 0 get: ") and "certificate" in lines[0]
    assert api.requests == []
    api.close()


def test_tls_insecure_skip_verify(pki, probe):
    api = FakeApi(pki / "ca")
    assert probe(api.url, "get", "/x", cluster="insecure-skip-tls-verify: true").end() == ["ok 200"]
    api.close()


def test_tls_server_name(pki, probe):
    api = FakeApi(pki / "ca")
    url = api.url.replace("127.0.0.1", "localhost")
    ca = f"certificate-authority: {pki}/ca.crt"
    assert probe(url, "get", "/x", cluster=ca).end(1)[0].startswith("failed 0")
    assert probe(url, "get", "/x", cluster=ca + ", tls-server-name: kubernetes.default").end() == ["ok 200"]
    assert probe(url, "get", "/x", cluster=ca + ", tls-server-name: elsewhere").end(1)[0].startswith("failed 0")
    api.close()


def test_proxy_variables_work_as_in_kubectl(api, probe):
    dead, remote = "http://127.0.0.1:9", "http://kube.invalid:1"
    assert probe(api.url, "get", "/x", http_proxy=dead, ALL_PROXY=dead).end() == ["ok 200"]
    assert probe(remote, "get", "/x", HTTP_PROXY=api.url, NO_PROXY="kube.invalid:2").end() == ["ok 200"]
    assert probe(remote, "get", "/x", cluster=f'proxy-url: "{api.url}"', HTTP_PROXY=dead, no_proxy="*").end() == ["ok 200"]


def test_kubeconfig_proxy_url(api, probe):
    assert probe("http://kube.invalid:1", "get", "/x", cluster=f'proxy-url: "{api.url}"').end() == ["ok 200"]
    assert [path for _, _, path, _ in api.requests] == ["/x"]


def test_missing_ca_file_is_named(api, probe):
    lines = probe(api.url, "get", "/x", cluster="certificate-authority: nothing.crt").end(2)
    assert "nothing.crt: No such file" in lines[0]


def test_only_a_changed_ca_file_opens_a_connection(pki, probe, tmp_path):
    """With each new token, a kubelet also replaces ca.crt."""
    api, ca = FakeApi(pki / "ca"), tmp_path / "ca.crt"
    trusted, clients = (pki / "ca.crt").read_text(), []

    def replace_ca(text):
        def act(request):
            clients.append(request.client_address)
            request.begin_stream()
            (tmp_path / "new").write_text(text)
            (tmp_path / "new").rename(ca)
            time.sleep(3.1)  # The client checks its files every 3 s.
            request.chunk(b"")
        return Step(act, watch=True)
    ca.write_text(trusted)
    api.script += [replace_ca(trusted), replace_ca(trusted + (pki / "other.crt").read_text()), replace_ca(trusted)]
    p = probe(api.url, "watch", "services", cluster=f"certificate-authority: {ca}")
    wait_until(lambda: len(clients) == 3)
    assert clients[0] == clients[1] != clients[2]
    p.stop()
    api.close()


def test_token_file_is_reloaded(pki, probe, tmp_path):
    api, token = FakeApi(pki / "ca"), tmp_path / "token"
    token.write_text("first\n")
    seen = []

    def check(request):
        seen.append(request.headers["Authorization"])
        if seen[-1] == "Bearer second":
            return api.list(request)
        token.write_text("second\n")
        return request.respond(401, status(401, "Unauthorized", "Unauthorized"))
    api.script.extend(Step(check) for _ in range(2))
    p = probe(api.url, "watch", "services", cluster=f"certificate-authority: {pki}/ca.crt", user=f"tokenFile: {token}")
    p.wait("state list services: 401 Unauthorized")
    p.wait("synced 0")
    assert seen == ["Bearer first", "Bearer second"]
    api.close()


def test_line_break_in_a_token_file(api, probe, tmp_path):
    (tmp_path / "token").write_text("secret\nExpires: tomorrow\n")
    assert "token: the token contains a line break" in probe(api.url, "get", "/x", user="tokenFile: token").end(2)[0]


@pytest.mark.parametrize("scheme", ["http://", ""])
def test_no_token_without_tls(api, probe, scheme):
    seen = []
    api.script.append(Step(lambda r: seen.append(r.headers["Authorization"]) or r.respond(200, {})))
    probe(api.url.replace("http://", scheme), "get", "/x", user="token: secret").end()
    assert seen == [None]


def wait_until(condition):
    end = time.monotonic() + 20
    while not condition() and time.monotonic() < end:
        time.sleep(0.02)


def is_event(request):
    return "/events" in request.url_path


def is_write(request):
    return is_event(request) or "/services" in request.url_path


def test_repeated_events_are_aggregated(api, probe):
    bodies = []

    def record(request):
        bodies.append((request.command, json.loads(request.body)))
        return request.respond(201 if request.command == "POST" else 200, bodies[-1][1])
    api.script.extend(Step(record, matching=is_event) for _ in range(30))
    p = probe(api.url, "event", "ns/web", "100")
    wait_until(lambda: bodies and bodies[-1][1].get("count") == 25)
    p.stop()
    assert [command for command, _ in bodies] == ["POST", "PATCH"]
    event = bodies[0][1]
    assert event["involvedObject"] == {"kind": "Service", "apiVersion": "v1", "namespace": "ns", "name": "web", "uid": "0-1"}
    assert event["source"] == {"component": "kube-probe"} and event["metadata"]["name"].startswith("web.")
    assert bodies[1][1]["count"] == 25  # the client's rate limit allows a burst of 25 Events per object


def test_expired_event_is_recreated(api, probe):
    commands = []

    def record(request):
        commands.append(request.command)
        if request.command == "PATCH":
            return request.respond(404, status(404, "NotFound", "events not found"))
        return request.respond(201, json.loads(request.body))
    api.script.extend(Step(record, matching=is_event) for _ in range(3))
    p = probe(api.url, "event", "ns/web", "2")
    wait_until(lambda: len(commands) == 3)
    p.stop()
    assert commands == ["POST", "PATCH", "POST"]


def test_rejected_event_is_logged_unless_namespace_is_terminating(api, probe, monkeypatch):
    monkeypatch.setenv("KUBE_PROBE_LOG", "1")
    causes = [{"reason": "NamespaceTerminating", "field": "metadata.namespace"}]
    for details, logged in (({}, True), ({"causes": causes}, False)):
        response = {**status(403, "Forbidden", "no"), "details": details}
        step = Step(lambda request, response=response: request.respond(403, response), matching=is_event)
        api.script.append(step)
        p = probe(api.url, "event", "ns/web", "1")
        wait_until(lambda: step not in api.script)
        if logged:
            p.wait("failed to write Event")
        else:
            time.sleep(1)
        lines = p.stop()
        assert any("failed to write Event" in line for line in lines) == logged, lines
        assert step not in api.script


class Leases:
    """Just enough of the Lease API: optimistic concurrency over one object."""

    def __init__(self, api):
        self.lease, self.version = None, 0
        for _ in range(200):
            api.script.append(Step(self.act, matching=lambda r: "/leases" in r.url_path))

    def act(self, request):
        if request.command == "GET":
            if not self.lease:
                return request.respond(404, status(404, "NotFound", "no lease"))
            return request.respond(200, self.lease)
        body = json.loads(request.body)
        if request.command == "POST" and self.lease:
            return request.respond(409, status(409, "AlreadyExists", "exists"))
        if request.command == "PUT" and body["metadata"]["resourceVersion"] != str(self.version):
            return request.respond(409, status(409, "Conflict", "changed"))
        self.version += 1
        body["metadata"]["resourceVersion"] = str(self.version)
        self.lease = body
        return request.respond(200, body)


def test_lease_handover_on_release(api, probe):
    leases = Leases(api)
    one = probe(api.url, "lease", "ns/lead", "one")
    one.wait("started")
    two = probe(api.url, "lease", "ns/lead", "two")
    two.wait("leader one")
    start = time.monotonic()
    lines = one.stop()
    assert lines[-1] == "released" and "stopped" in lines
    two.wait("started")
    assert time.monotonic() - start < 2
    spec = leases.lease["spec"]
    assert spec["holderIdentity"] == "two" and spec["leaseDurationSeconds"] == 4 and spec["leaseTransitions"] == 1
    two.stop()
    assert leases.lease["spec"]["holderIdentity"] == ""


def test_lease_takeover_when_holder_dies(api, probe):
    Leases(api)
    one = probe(api.url, "lease", "ns/lead", "one")
    one.wait("started")
    two = probe(api.url, "lease", "ns/lead", "two")
    two.wait("leader one")
    start = time.monotonic()
    one.kill()
    two.wait("started")
    assert 2.5 < time.monotonic() - start < 6


def test_lease_is_lost_when_server_is_down(api, probe):
    Leases(api)
    one = probe(api.url, "lease", "ns/lead", "one")
    one.wait("started")
    api.close()
    start = time.monotonic()
    one.wait("stopped")
    assert time.monotonic() - start < 4


def test_lease_does_not_queue_behind_other_requests(api, probe):
    Leases(api)
    gate = threading.Event()

    def hang(request):
        gate.wait(10)
        request.respond(201, {})
    api.script.extend(Step(hang, matching=is_write) for _ in range(102))
    p = probe(api.url, "crowd", "ns/lead", "one")
    p.wait("started")
    time.sleep(4)  # longer than the Lease's renew deadline of 3 s
    paths = [path for _, _, path, _ in api.requests]
    assert sum("/services" in path for path in paths) == 31
    # The first Event was sent while the queue was empty. The second waits behind all other writes.
    assert sum("/events" in path for path in paths) == 1
    gate.set()
    assert "stopped" not in p.drain()
    deadline = time.monotonic() + 10
    while len(writes := [path for _, _, path, _ in api.requests if "/services" in path or "/events" in path]) < 102:
        assert time.monotonic() < deadline, len(writes)
        time.sleep(0.05)
    assert "/events" not in writes[1:-8] and sum("/events" in path for path in writes[-8:]) == 1


def test_event_loop_does_not_wait_for_the_resolver(probe, tmp_path):
    """The event loop continues after a name lookup times out or is canceled, although the lookup never returns."""
    # glibc opens HOSTALIASES before it sends a DNS query for a name without dots. Opening a FIFO blocks forever.
    os.mkfifo(fifo := tmp_path / "aliases")
    probes = [probe("http://apiserver:1", "watch", "services", HOSTALIASES=str(fifo), **proxy)
        for proxy in ({}, {"HTTP_PROXY": "http://proxy:1"})]
    for p in probes:
        p.wait("Resolving timed out", 30)
    time.sleep(2)  # The next attempt has begun, and exiting cancels it.
    for p in probes:
        p.stop()
