# SPDX-License-Identifier: Apache-2.0
"""The operator as a standalone process, outside a pod and without webhooks."""

import json
import pathlib
import time

import pytest

from tests.bench.operator_bench import Operator, pool, service
from tests.cluster import Cluster
from tests.cluster.images import PROJECT
from tests.cluster.workloads import wait_established
from tests.e2e.lab import SYSTEM, in_range, ingress_of

STATUS_WRITTEN = {"method": "PATCH", "path": "/services/.*/status"}


@pytest.fixture(scope="module")
def control():
    """A control plane without nodes."""
    with Cluster(nodes=0, images={}) as cluster:
        cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "crds"))
        cluster.kubectl("create", "namespace", SYSTEM)
        wait_established(cluster, "crd", "--all")
        cluster.kubectl("create", "serviceaccount", "root", "-n", SYSTEM)
        cluster.kubectl("create", "clusterrolebinding", "root", "--clusterrole=cluster-admin", f"--serviceaccount={SYSTEM}:root")
        yield cluster


@pytest.fixture
def operator(control, tmp_path):
    """Runs the operator with a token through the fault proxy. Deletes all Services and pools afterward."""
    path = tmp_path / "kubeconfig"
    control.pki.kubeconfig(path, f"https://{control.plan.control4}:{control.plan.proxy_port}", "admin")
    config = json.loads(path.read_text())
    token_request = control.api.request("POST", f"/api/v1/namespaces/{SYSTEM}/serviceaccounts/root/token", {"spec": {}})
    config["users"][0]["user"] = {"token": token_request["status"]["token"]}
    path.write_text(json.dumps(config))
    # With leader election, the next test would wait for the Lease, and losing the Lease would trigger a relist.
    with Operator(control, path, ["--leader-elect=false"]) as started:
        yield started
    control.faults.clear()
    for obj in control.api.list("Service", "default"):
        if obj["metadata"]["name"] != "kubernetes":
            control.api.delete("Service", obj["metadata"]["name"], "default")
    for obj in control.api.list("IPAddressPool", SYSTEM):
        control.api.delete("IPAddressPool", obj["metadata"]["name"], SYSTEM)


def addresses(cluster, name):
    return ingress_of(cluster.api.get("Service", name, "default"))


def test_server_that_drops_conditions(control, operator):
    """API servers before 1.20 drop Service conditions. Events still explain failed allocations, and the operator does
    not keep rewriting the conditions.
    """
    control.faults.set({"match": STATUS_WRITTEN, "without": "conditions"})
    check_without_conditions(control, operator)


def check_without_conditions(cluster, operator):
    names = ("first", "second")
    pool(cluster, "10.207.0.0/32")
    for name in names:
        cluster.api.create(service(name))

    def get(name):
        return cluster.api.get("Service", name, "default")

    def reason():
        for event in cluster.api.list("Event", "default"):
            if (event["involvedObject"]["name"], event["reason"]) == (pending, "AllocationFailed"):
                return event["message"]
        return None

    cluster.wait_for(lambda: any(addresses(cluster, name) for name in names), 10, "an IP for one Service")
    pending = "second" if addresses(cluster, "first") else "first"
    assert "pool bench: 1 of 1 IPv4 in use" in cluster.wait_for(reason, 10, "the reason in an Event")
    # Later reconciliations must not rewrite the dropped conditions.
    for number in range(5):
        for name in names:
            cluster.kubectl("annotate", "--overwrite", "service", name, f"touched={number}")
    time.sleep(1)
    assert not any(get(name)["status"].get("conditions") for name in names)
    assert 1 <= cluster.faults.state()["applied"][0] <= 2
    assert operator.log_text().count("this API server drops Service conditions") == 1


def test_pools_that_overlap(control, operator):
    """If overlapping pools bypass admission, the older one is used and the newer one is reported as invalid."""
    operator.process.check()
    check_overlap(control)


def check_overlap(cluster):
    pool(cluster, "10.209.0.0/30", "a-older")
    pool(cluster, "10.209.0.2-10.209.0.9", "b-younger")

    def summary():
        obj = cluster.api.get("ConfigurationState", "controller", SYSTEM)
        return (obj or {}).get("status", {}).get("errorSummary") or ""

    cluster.wait_for(lambda: "IPAddressPool b-younger" in summary() and "overlaps" in summary(), 10, "the overlap in errorSummary")
    pinned = service("pinned")
    pinned["metadata"]["annotations"] = {"metallb.io/address-pool": "b-younger"}
    cluster.api.create(pinned)
    cluster.api.create(service("web"))
    assert cluster.wait_for(lambda: addresses(cluster, "web"), 10, "an IP from the older pool") == ["10.209.0.0"]
    assert not addresses(cluster, "pinned")
    cluster.api.delete("IPAddressPool", "a-older", SYSTEM)
    for name in ("pinned", "web"):
        cluster.wait_for(lambda name=name: any(in_range(ip, "10.209.0.2-10.209.0.9") for ip in addresses(cluster, name)), 10, name)
    cluster.wait_for(lambda: not summary(), 10, "an empty errorSummary")


def test_stalled_watch_is_restarted(control, operator):
    """A watch stays open but delivers nothing, as on Kubernetes 1.20.2. The operator reconnects when the watch misses
    one of its own writes.
    """
    operator.process.check()
    pool(control, "10.208.0.0/30")
    control.api.create(service("first"))

    control.wait_for(lambda: addresses(control, "first"), 20, "an address")
    control.faults.set({"match": {"watch": True, "path": "/services"}, "count": 1, "stall_after": 0})
    control.wait_for(lambda: control.faults.state()["applied"][0], 20, "the watch stalled")
    control.api.patch("IPAddressPool", "bench", {"spec": {"addresses": ["10.208.1.0/30"]}}, SYSTEM)
    control.wait_for(lambda: "10.208.1." in str(addresses(control, "first")), 20, "an IP from the changed pool")
    control.api.create(service("second"))
    control.wait_for(lambda: addresses(control, "second"), 20, "an IP for a Service that the stalled watch missed")


def test_restored_etcd(control, operator, tmp_path):
    """The operator assigns an IP again after an etcd restore has undone the assignment, even if its watch never
    delivered the first assignment.
    """
    check_restored(control, tmp_path / "backup")
    operator.process.check()


def check_restored(cluster, backup):
    def status():
        return cluster.api.get("Service", "web", "default").get("status") or {}

    cluster.api.create(service("web"))
    cluster.wait_for(lambda: status().get("conditions"), 20, "the first reconciliation")
    cluster.control_plane.back_up(backup)
    cluster.faults.set({"match": {"watch": True, "path": "/services"}, "stall_after": 0})
    pool(cluster)
    cluster.wait_for(lambda: status().get("loadBalancer"), 30, "an IP")
    cluster.control_plane.restore(backup)
    assert not cluster.api.list("IPAddressPool", SYSTEM)
    cluster.faults.clear()
    pool(cluster)
    cluster.wait_for(lambda: status().get("loadBalancer"), 30, "an address again")
