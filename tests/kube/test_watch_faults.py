# SPDX-License-Identifier: Apache-2.0
"""List and watch under API server faults: cached objects are preserved, and the watch recovers."""
import pathlib
import threading
import time

from fake_api import Step, status


def start(api, probe, *names):
    for name in names:
        api.put(name)
    process = probe(api.url, "watch", "services")
    process.wait(f"synced {len(names)}")
    return process


def test_changes_arrive(api, probe):
    p = start(api, probe, "a", "b")
    api.put("c")
    p.wait("add ns/c")
    api.put("a")
    p.wait("update ns/a")
    api.remove("b")
    p.wait("delete ns/b")
    assert "state" not in " ".join(p.stop())


def test_pagination(api, probe):
    for i in range(1203):
        api.put(f"s{i:04}")
    p = probe(api.url, "watch", "services")
    p.wait("synced 1203")
    assert api.count(watch=False) == 3
    api.put("late")
    p.wait("add ns/late")


def test_410_in_the_middle_of_a_list(api, probe):
    for i in range(700):
        api.put(f"s{i:04}")
    gone = status(410, "Expired", "The provided continue parameter is too old")
    api.script.append(Step(lambda r: r.respond(410, gone), matching=lambda r: "continue" in r.query))
    p = probe(api.url, "watch", "services")
    p.wait("synced 700")
    assert not api.script, "the client never got the 410"
    assert sum(line.startswith("add") for line in p.stop()) == 700


def relist_after(api, probe, act):
    """Breaks a watch with `act` and asserts that the relist reports only the differences."""
    gate = threading.Event()

    def after_gate(request):
        gate.wait(10)
        act(request)
    api.script.append(Step(after_gate, watch=True))
    p = start(api, probe, "stays", "goes", "changes")
    api.remove("goes", quietly=True)
    api.put("changes")
    api.put("new")
    gate.set()
    p.wait("delete ns/goes")
    lines = p.stop()
    assert "update ns/changes" in lines and "add ns/new" in lines
    assert sum("ns/stays" in line for line in lines) == 1
    assert api.count(watch=False) == 2


def test_410_as_watch_response(api, probe):
    relist_after(api, probe, lambda r: r.respond(410, status(410, "Expired", "too old resource version")))


def test_410_as_an_event(api, probe):
    def act(request):
        request.begin_stream()
        request.event("ERROR", status(410, "Expired", "too old resource version"))
        request.chunk(b"")
    relist_after(api, probe, act)


def test_invalid_json_in_a_watch(api, probe):
    def act(request):
        request.begin_stream()
        request.chunk(b"<html>not json at all\n")
        request.chunk(b"")
    relist_after(api, probe, act)


def test_retry_after_is_honored(api, probe):
    busy = status(429, "TooManyRequests", "slow down")
    api.script.append(Step(lambda r: r.respond(429, busy, Retry_After="2")))
    p = probe(api.url, "watch", "services")
    p.wait("synced")
    assert not [line for line in p.seen if line.startswith("state")], "429 is no failure"
    assert api.requests[1][0] - api.requests[0][0] >= 2


def test_server_errors_back_off(api, probe):
    for _ in range(4):
        api.script.append(Step(lambda r: r.respond(500, status(500, "InternalError", "etcd is down"))))
    p = probe(api.url, "watch", "services")
    p.wait("state list services: 500 Internal Error: etcd is down")
    p.wait("synced 0")
    times = [when for when, *_ in api.requests[:5]]
    assert times[4] - times[3] > times[1] - times[0]


def test_cut_in_the_middle_of_an_object(api, probe):
    def act(request):
        request.begin_stream()
        request.event("ADDED", {"metadata": {"namespace": "ns", "name": "whole", "resourceVersion": "150"}})
        request.chunk(b'{"type": "ADDED", "object": {"metadata": {"namespace": "ns", "name": "ha')
        received.wait(10)  # With HTTP/2, the reset of a stream discards the data that is still buffered.
        request.cut()
    received = threading.Event()
    api.script.append(Step(act, watch=True))
    p = start(api, probe, "a")
    p.wait("add ns/whole")
    received.set()
    api.version = 150
    api.put("after")
    p.wait("add ns/after")
    assert not any("ns/ha" in line for line in p.stop())
    assert [query["resourceVersion"] for _, _, _, query in api.requests if "watch" in query] == ["101", "150"]
    assert api.count(watch=False) == 1


def test_list_cut_in_the_middle(api, probe):
    def act(request):
        body = b'{"kind":"List","metadata":{"resourceVersion":"5"},"items":[{"metadata":{"na'
        request.send_response(200)
        request.send_header("Content-Length", "5000")
        request.end_headers()
        request.wfile.write(body)
        request.cut()
    api.script.append(Step(act))
    p = probe(api.url, "watch", "services")
    p.wait("state list services:")
    p.wait("synced 0")


def test_invalid_list_responses(api, probe):
    for body in (b"<html>hello</html>", b'{"kind":"List","items":[{},', b'{"kind":"Status"}', b"[]", b""):
        api.script.append(Step(lambda r, body=body: r.respond(200, body)))
    p = probe(api.url, "watch", "services")
    p.wait("invalid JSON syntax")
    p.wait("is truncated")
    p.wait("the response is not a list")
    p.wait("synced 0", timeout=20)


def test_repeated_watch_disconnects(api, probe):
    def act(request):
        request.begin_stream()
        time.sleep(0.1)
        request.cut()
    api.script.extend(Step(act, watch=True) for _ in range(6))
    p = start(api, probe)
    for i in range(5):
        api.put(f"n{i}")
    for i in range(5):
        p.wait(f"add ns/n{i}")
    assert api.count(watch=False) == 1


def wakeups(process):
    """Returns the number of voluntary context switches."""
    status = pathlib.Path(f"/proc/{process.process.pid}/status").read_text()
    return int(status.split("\nvoluntary_ctxt_switches:", 1)[1].split()[0])


def test_event_reads_are_batched(api, probe):
    """1,000 watch events cause fewer than 500 wakeups. After a disconnect, the watch resumes from the last event."""
    def act(request):
        request.begin_stream()
        start = time.monotonic()
        for i in range(1000):
            meta = {"namespace": "ns", "name": f"m{i:04}", "resourceVersion": str(200 + i)}
            request.event("ADDED", {"metadata": meta})
            time.sleep(max(0, start + i * 0.003 - time.monotonic()))  # a fixed schedule, so that delays do not add up
        request.cut()
    api.script.append(Step(act, watch=True))
    api.put("a")
    api.version = 1300
    p = probe(api.url, "watch", "services")
    p.wait("synced 1")
    before = wakeups(p)
    p.wait("add ns/m0999", timeout=30)
    assert wakeups(p) - before < 500
    api.put("after")
    p.wait("add ns/after")
    assert [line for line in p.stop() if "ns/m" in line] == [f"add ns/m{i:04}" for i in range(1000)]
    assert api.count(watch=False) == 1


def test_line_of_30_mb(api, probe):
    p = start(api, probe, "a")
    api.put("large", data="x" * 30_000_000)
    p.wait("add ns/large", timeout=30)
    api.put("b")
    p.wait("add ns/b")


def test_object_of_30_mb_in_a_list(api, probe):
    api.put("large", data="x" * 30_000_000)
    p = probe(api.url, "watch", "services")
    p.wait("synced 1", timeout=30)


def test_slow_body(api, probe):
    body = b'{"metadata":{"resourceVersion":"7"},"items":[{"metadata":{"namespace":"ns","name":"slow"}}]}'

    def act(request):
        request.begin_stream()
        for i in range(len(body)):
            request.chunk(body[i:i + 1])
            time.sleep(0.02)
        request.chunk(b"")
    api.script.append(Step(act))
    p = probe(api.url, "watch", "services")
    p.wait("synced 1")
    assert "add ns/slow" in p.seen


def test_malformed_objects_are_skipped(api, probe):
    bad = [None, 5, [], {}, {"metadata": None}, {"metadata": {"namespace": "ns"}}, {"metadata": {"name": 7, "namespace": "ns"}},
        {"metadata": {"name": "none"}}, {"metadata": {"namespace": "ns", "name": "x" * 300}},
        {"metadata": {"namespace": "ns", "name": "spec"}, "spec": "text"}]
    good = {"metadata": {"namespace": "ns", "name": "good"}}
    body = {"metadata": {"resourceVersion": "100"}, "items": [*bad, good]}
    api.script.append(Step(lambda r: r.respond(200, body)))
    p = probe(api.url, "watch", "services")
    p.wait("synced 1")
    assert p.seen == ["add ns/good", "synced 1"]
    api.put("later")
    p.wait("add ns/later")


def test_malformed_update_keeps_cached_object(api, probe):
    p = start(api, probe, "a")
    api.put("a", spec="text")
    api.put("b")
    p.wait("add ns/b")
    assert not any("update ns/a" in line or "delete" in line for line in p.stop())


def test_forbidden_names_verb_and_resource(api, probe):
    text = 'services is forbidden: User "x" cannot list resource "services" in API group "" at the cluster scope'
    api.script.append(Step(lambda r: r.respond(403, status(403, "Forbidden", text))))
    p = probe(api.url, "watch", "services")
    assert p.wait("state") == "state list services: 403 Forbidden: " + text
    p.wait("state ok")


def test_kind_that_is_not_served_falls_back(api, probe):
    def missing(request):
        return request.respond(404, b"404 page not found\n")
    api.script.append(Step(missing))
    p = probe(api.url, "watch", "endpointslices")
    p.wait("synced 0")
    paths = [path for _, _, path, _ in api.requests[:2]]
    assert paths == ["/apis/discovery.k8s.io/v1/endpointslices", "/apis/discovery.k8s.io/v1beta1/endpointslices"]


def test_unserved_kind_is_reported(api, probe):
    api.script.append(Step(lambda r: r.respond(404, b"404 page not found\n")))
    p = probe(api.url, "watch", "ipaddresspools")
    assert p.wait("state") == "state kind not served: IPAddressPool of metallb.io/v1beta1"


def test_watch_recovers_after_server_restart(api, probe):
    """A relist follows the outage, and deletes only the object that the server no longer has."""
    p = start(api, probe, "stays", "goes")
    api.close()
    assert p.wait("connect to").startswith("state watch services:")
    api.remove("goes", quietly=True)
    restarted = api.restarted()
    try:
        p.wait("state ok", timeout=20)
        p.wait("delete ns/goes")
        restarted.put("new")
        p.wait("add ns/new")
        assert [line for line in p.stop() if line.startswith("delete")] == ["delete ns/goes"]
    finally:
        restarted.close()


def test_first_reconnect_resets_backoff_of_other_watches(api, probe):
    kinds = ["services", "nodes", "pods", "namespaces", "configmaps", "endpointslices", "ipaddresspools"]
    p = probe(api.url, "watch", *kinds)
    for _ in kinds:
        p.wait("synced 0")
    api.close()
    time.sleep(12)  # let each watch's backoff grow to up to 10 s
    restarted = api.restarted()
    try:
        start = time.monotonic()
        for _ in kinds:
            p.wait("state ok", timeout=20)
        first = restarted.requests[0][0]
        assert first - start < 6
        assert time.monotonic() - first < 1
    finally:
        restarted.close()
