# SPDX-License-Identifier: Apache-2.0
"""Tests of the fault injection proxy."""

import json
import time

import pytest

from tests.cluster import workloads

ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
CURL = f'curl -s --cacert {ACCOUNT}/ca.crt -H "Authorization: Bearer $(cat {ACCOUNT}/token)"'
API = "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT"
CONFIGMAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture(scope="module", name="curl", autouse=True)
def _curl(cluster):
    """Yields curl(options, path), which calls the API from a pod that may read ConfigMaps."""
    role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role"}
    meta = {"name": "reader", "namespace": "default"}
    rules = [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get", "list", "watch"]}]
    cluster.api.create({**role, "metadata": meta, "rules": rules})
    ref = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "reader"}
    subjects = [{"kind": "ServiceAccount", "name": "default", "namespace": "default"}]
    binding = {"apiVersion": role["apiVersion"], "kind": "RoleBinding", "metadata": meta}
    cluster.api.create({**binding, "roleRef": ref, "subjects": subjects})
    cluster.api.create(workloads.pod("asker", "while :; do sleep 1; done"))
    workloads.wait_phase(cluster, "asker", "Running")

    def curl(options, path=CONFIGMAPS):
        item = cluster.containers("default", "asker")[0]
        return cluster.run_inside(item, ["/bin/sh", "-c", f'{CURL} {options} "{API}{path}"'])

    yield curl
    workloads.remove(cluster, "asker")
    cluster.api.delete("RoleBinding", "reader", "default")
    cluster.api.delete("Role", "reader", "default")


@pytest.fixture(autouse=True)
def _clear_faults(cluster):
    yield
    cluster.faults.clear()


def test_transparent_without_rules(cluster, curl):
    assert json.loads(curl("").stdout)["kind"] == "ConfigMapList"
    assert cluster.faults.state()["applied"] == []


@pytest.mark.parametrize("status", [410, 429, 500])
def test_error_responses(cluster, curl, status):
    cluster.faults.set({"match": {"path": "configmaps"}, "respond": {"status": status, "retry_after": 7}})
    result = curl("-i").stdout
    head, _, body = result.replace("\r\n", "\n").partition("\n\n")
    assert f" {status} " in head.splitlines()[0]
    assert "Retry-After: 7" in head
    assert json.loads(body)["code"] == status


def test_match_skip_and_count(cluster, curl):
    cluster.faults.set(
        {"match": {"path": "configmaps", "method": "GET"}, "skip": 1, "count": 1, "respond": {"status": 500}}
    )
    codes = [curl("-o /dev/null -w '%{http_code}'").stdout for _ in range(3)]
    assert codes == ["200", "500", "200"]
    assert cluster.faults.state()["applied"] == [1]


def timed(curl, options, path):
    start = time.monotonic()
    result = curl(options, path)
    return result, time.monotonic() - start


def test_watch_cut_stalled_and_gone(cluster, curl):
    path = CONFIGMAPS + "?watch=true&resourceVersion=0&timeoutSeconds=20"
    cluster.faults.set({"match": {"watch": True}, "cut_after": 1})
    result, seconds = timed(curl, "-N -m 10 -S --trace-time -v", path)
    assert result.returncode in (18, 56) and seconds > 0.8, f"{cluster.faults.state()}\n{result.stderr}"
    cluster.faults.set({"match": {"watch": True}, "gone_after": 1})
    result = curl("-N -m 10", path)
    assert result.returncode == 0
    assert json.loads(result.stdout.splitlines()[-1])["object"]["code"] == 410
    cluster.faults.set({"match": {"watch": True}, "stall_after": 0.5})
    result, seconds = timed(curl, "-N -m 3", path)
    assert result.returncode == 28 and seconds >= 3


def test_slow_delayed_garbage_and_hang_up(cluster, curl):
    size = len(curl("").stdout)
    cluster.faults.set({"slow": size})
    assert timed(curl, "", CONFIGMAPS)[1] > 0.7
    cluster.faults.set({"delay": 1})
    assert timed(curl, "", CONFIGMAPS)[1] > 1
    cluster.faults.set({"garbage": "{nonsense"})
    assert curl("").stdout == "{nonsense"
    cluster.faults.set({"hang_up": True})
    assert curl("").returncode == 52


def test_cut_closes_open_connections(cluster, curl):
    item = cluster.containers("default", "asker")[0]
    watch = f'{CURL} -N -m 8 "{API}{CONFIGMAPS}?watch=true&resourceVersion=0"; echo code $?'
    with cluster.background(item, ["/bin/sh", "-c", watch]) as process:
        cluster.wait_for(lambda: cluster.faults.state()["connections"] > 0, 5, "a connection")
        time.sleep(0.5)
        cluster.faults.cut()
        output = process.communicate(timeout=5)[0]
    assert "code 0" not in output
