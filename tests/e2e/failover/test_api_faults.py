# SPDX-License-Identifier: Apache-2.0
"""The operator and the speakers keep running during API server faults and catch up afterward."""

import json
import pathlib
import time

import pytest

from tests.cluster import traffic
from tests.e2e.cli.plugin import run
from tests.e2e.lab import SYSTEM, wait_installed


@pytest.fixture(autouse=True)
def _pool(lab):
    lab.pool("faults", [lab.cluster.plan.pool4(400, 100)])
    lab.l2()


def allocate(lab, name, timeout):
    """Creates a Service. Returns its IP and the allocation time in seconds."""
    start = time.monotonic()
    lab.service(name)
    (address,) = lab.wait_addresses(name, timeout=timeout)
    return address, time.monotonic() - start


def test_watch_cut_every_second(lab):
    """Each Service gets a unique IP although Services are created and deleted while watches are cut every second."""
    # Cut only the watches that allocation needs, because every reconnection adds load on the fault proxy.
    needed = r"/(services|namespaces|ipaddresspools)\?"
    lab.cluster.faults.set({"match": {"watch": True, "path": needed}, "cut_after": 1})
    assigned = {}
    for number in range(40):
        address, _ = allocate(lab, f"cut{number}", 10)
        assert address not in assigned.values()
        assigned[number] = address
        if number % 3 == 2:
            lab.api.delete("Service", f"cut{number - 1}", lab.namespace)
            del assigned[number - 1]
        time.sleep(0.4)
    assert lab.cluster.faults.state()["applied"][0] > 100


@pytest.mark.parametrize("delivery", ["response", "event"])
def test_watch_too_old(lab, delivery):
    """410 Gone, as an HTTP status or as a watch event, triggers a relist that preserves existing allocations."""
    existing, _ = allocate(lab, "kept", 10)
    if delivery == "response":
        lab.cluster.faults.set({"match": {"watch": True}, "count": 40, "respond": {"status": 410}})
    else:
        lab.cluster.faults.set({"match": {"watch": True}, "count": 40, "gone_after": 0.2})
    for number in range(5):
        allocate(lab, f"gone{number}", 15)
    lab.wait(lambda: lab.cluster.faults.state()["applied"][0] > 10, 20, "injected 410 errors")
    assert lab.addresses("kept") == [existing]


def test_too_many_requests_with_retry_after(lab):
    """Clients honor Retry-After in a 429 response."""
    before = lab.cluster.faults.state()["requests"]
    # Changing the rules closes all watches, so each process gets a 429 for its next Service request.
    throttle = {"match": {"path": r"/api/v1/services\?"}, "count": 10, "respond": {"status": 429, "retry_after": 2}}
    lab.cluster.faults.set(throttle)
    start = time.monotonic()
    allocate(lab, "patient", 40)
    assert time.monotonic() - start >= 1.9
    requests = lab.cluster.faults.state()["requests"] - before
    # The limit allows for seven processes with about a dozen watches each, plus a few retries.
    assert requests < 300, "too many retries"


def test_throttled_writes_are_retried(lab):
    lab.cluster.faults.set(
        {"match": {"method": "PATCH|PUT", "path": "services/"}, "count": 5, "respond": {"status": 429, "retry_after": 1}}
    )
    allocate(lab, "refused", 30)
    assert lab.cluster.faults.state()["applied"] == [5]


def test_server_errors(lab):
    pids = {item["pid"] for item in lab.cluster.containers(SYSTEM)}
    lab.cluster.faults.set({"count": 60, "respond": {"status": 500}})
    allocate(lab, "error", 60)
    lab.cluster.faults.set({"count": 30, "hang_up": True})
    allocate(lab, "hangup", 60)
    lab.cluster.faults.set({"match": {"method": "GET"}, "count": 20, "garbage": "{nonsense"})
    allocate(lab, "garbage", 60)
    wait_installed(lab.cluster)
    assert {item["pid"] for item in lab.cluster.containers(SYSTEM)} == pids, "a process restarted"


def test_slow_responses(lab):
    lab.cluster.faults.set({"slow": 20000, "delay": 0.3})
    allocate(lab, "slow", 30)


def test_stalled_watch(lab):
    """A watch that delivers nothing, not even bookmarks, is detected within two minutes."""
    lab.cluster.faults.set({"match": {"watch": True}, "count": 200, "stall_after": 0.1})
    stalled = 0
    while lab.cluster.faults.state()["applied"][0] != stalled or stalled == 0:
        stalled = lab.cluster.faults.state()["applied"][0]
        time.sleep(3)
    _, seconds = allocate(lab, "stalled", 120)
    assert seconds > 20, f"{stalled} watches stalled"


def test_blackholed_connections(lab):
    """Packets from the API server are dropped without a reset. The dead watches are closed within 5 s."""
    node = lab.cluster.nodes[0]
    port = lab.cluster.pod_api_port
    start = time.monotonic()
    node.ns.run(["nft", "add table ip dead; add chain ip dead in { type filter hook prerouting priority -400; }; "
                 f"add rule ip dead in tcp sport {port} drop"])
    try:
        list_connections = ["ss", "-tnH", "state", "established", f"dport = :{port}"]

        def idle_connections():
            return [line for line in node.ns.run(list_connections).stdout.splitlines() if line.split()[1] == "0"]

        assert idle_connections()
        lab.wait(lambda: not idle_connections(), 60, "the idle connections to close")
        assert time.monotonic() - start < 5
        # A request restarts the timeout of its connection.
        lab.wait(lambda: not node.ns.run(list_connections).stdout, 60, "all connections to close")
        assert time.monotonic() - start < 10
    finally:
        node.ns.run(["nft", "delete", "table", "ip", "dead"])
    start = time.monotonic()
    lab.wait(lambda: node.ns.run(list_connections).stdout, 15, "a new connection")


def test_api_server_restart(lab):
    """VIPs stay announced during the outage, and allocation resumes afterward."""
    lab.backend("web", replicas=2)
    address, _ = allocate(lab, "web", 10)
    lab.wait_single_owner(address)
    lab.wait(lambda: lab.cluster.client().curl(address), 10, "an HTTP response")
    pids = {item["pid"] for item in lab.cluster.containers(SYSTEM)}
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        with traffic.Load(lab.cluster.client(), [(address, 80)], rate=20) as load:
            lab.cluster.restart_api(down_s=2)
            allocate(lab, "after", 30)
        lab.wait(lambda: probe.owner(address), 30, "an ARP reply")
    assert load.failed() == []
    assert probe.longest_gap(address) < 2
    assert lab.addresses("web") == [address]
    assert {item["pid"] for item in lab.cluster.containers(SYSTEM)} == pids, "a process restarted"


def is_healthy(lab, item):
    """Runs the liveness probe in the container's network namespace."""
    argv = ["curl", "-sf", "-m", "1", "http://127.0.0.1:17472/healthz"]
    nsenter = ["nsenter", "-t", str(item["pid"]), "-n"]
    return lab.cluster.host.run([*nsenter, *argv], check=False).returncode == 0


def test_speaker_restarts_during_an_outage(lab):
    """The new speaker announces nothing without the API server, so a peer replies to ARP until it can resume."""
    lab.backend("web")
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address)
    lab.cluster.faults.set({"hang_up": True})
    try:
        lab.cluster.signal_container(lab.speaker(owner.name))
        time.sleep(5)
        # lab.owner() would report the Ethernet source, which is the peer, instead of the MAC address in the reply.
        with traffic.ArpProbe(lab.cluster.client(), [address], interval=0.1) as probe:
            lab.wait(lambda: len(probe.replies[address]) >= 5, 10, "ARP replies")
        assert {lab.cluster.node_of_mac(mac) for _, mac in probe.replies[address]} == {owner}
    finally:
        lab.cluster.faults.clear()
    wait_installed(lab.cluster)
    assert lab.wait_single_owner(address) == owner


def test_blocked_log_pipe(lab):
    """The container runtime stops reading logs. The operator and the speakers keep working and deliver the buffered
    lines later.
    """
    lab.backend("web")
    address, _ = allocate(lab, "web", 10)
    lab.wait_single_owner(address)
    containers = lab.cluster.containers(SYSTEM)
    with lab.cluster.blocked_logs(containers):
        new, _ = allocate(lab, "unread", 10)
        lab.backend("unread")
        lab.wait_single_owner(new, 10)
        assert lab.owner(address)
        assert [item["pod"] for item in containers if not is_healthy(lab, item)] == []

    def logged(pod_prefix):
        return [line for _, line in lab.log_lines(pod_prefix) if f"{lab.namespace}/unread" in str(line)]

    lab.wait(lambda: logged("controller-") and logged("speaker-"), 10, "the buffered log lines")


def test_missing_permission_is_logged(lab):
    """The log names the verb and the resource, and the operator recovers when the permission is restored."""
    role = lab.api.get("ClusterRole", "metallb-system:controller")
    rules = [rule for rule in role["rules"] if "services" not in rule.get("resources", [])]
    try:
        lab.api.patch("ClusterRole", "metallb-system:controller", {"rules": rules})
        for item in lab.operator_containers():
            lab.cluster.signal_container(item)

        def logged():
            for _, line in lab.log_lines("controller-"):
                text = str(line)
                if "services" in text and "list" in text and ("forbidden" in text.lower() or "may not" in text):
                    return line
            return None

        lab.wait(logged, 30, "a log line that names verb and resource")
    finally:
        lab.api.patch("ClusterRole", "metallb-system:controller", {"rules": role["rules"]})
    allocate(lab, "allowed", 60)


@pytest.fixture
def status_via_proxy(lab, tmp_path):
    """Returns a function that runs `kubectl metallb status` while the fault proxy disrupts its requests to list
    Services. That function returns the parsed JSON output.
    """
    cluster, path = lab.cluster, tmp_path / "kubeconfig"
    cluster.kubectl("create", "serviceaccount", "cli", "-n", lab.namespace)
    cluster.kubectl("create", "clusterrolebinding", lab.namespace, "--clusterrole=cluster-admin", f"--serviceaccount={lab.namespace}:cli")
    config = json.loads(pathlib.Path(cluster.kubeconfig).read_text())
    config["clusters"][0]["cluster"]["server"] = f"https://{cluster.plan.control4}:{cluster.pod_api_port}"
    config["users"][0]["user"] = {"token": cluster.kubectl("create", "token", "cli", "-n", lab.namespace).strip()}
    path.write_text(json.dumps(config))

    def status(query, **action):
        cluster.faults.set({"match": {"user_agent": "kubectl-metallb", "path": rf"/api/v1/services\?.*{query}"}, **action})
        _, out, err = run("status", "-o", "json", "--kubeconfig", path)
        assert out, err
        return json.loads(out)

    yield status
    cluster.kubectl("delete", "clusterrolebinding", lab.namespace)


def test_slow_list_does_not_expire_the_lease(lab, status_via_proxy):
    """The Services arrive later than the operator's Lease lasts."""
    allocate(lab, "real", 30)
    status = status_via_proxy("", delay=20)
    assert [item["severity"] for item in status["findings"] if item["check"] == "leader"] == ["ok"], status["findings"]


def test_status_waits_for_a_throttled_list(lab, status_via_proxy):
    allocate(lab, "real", 30)
    status = status_via_proxy("", count=2, respond={"status": 429, "retry_after": 1})
    assert status["complete"] and [service["name"] for service in status["services"]] == ["real"]


def test_status_with_broken_lists(lab, status_via_proxy):
    """An interrupted list from the watch cache is repeated with pagination. A partial list never counts as complete."""
    allocate(lab, "real", 30)
    item = {"metadata": {"name": "partial", "namespace": lab.namespace}, "spec": {"type": "LoadBalancer"}}
    truncated = '{"metadata": {"resourceVersion": "1"}, "items": [' + json.dumps(item) + ","
    status = status_via_proxy("resourceVersion=0", garbage=truncated)
    assert lab.cluster.faults.state()["applied"] == [1]
    assert status["complete"] and [service["name"] for service in status["services"]] == ["real"]

    for action, error in (
        ({"garbage": truncated}, "the list is truncated after 1 items"),
        ({"garbage": "{}"}, "the response is not a list"),
        ({"respond": {"status": 500}}, "injected by the fault proxy"),
    ):
        status = status_via_proxy("", **action)
        assert not status["complete"] and not status["services"] and error in json.dumps(status["findings"])
