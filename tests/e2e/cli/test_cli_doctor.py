# SPDX-License-Identifier: Apache-2.0
"""kubectl metallb doctor against a cluster."""

import json
import subprocess

import pytest

from tests.e2e.cli.doctor import PROXY, doctor_findings, proxy_config_fixture, run_doctor, workload  # noqa: F401
from tests.e2e.cli.migration_guide import STOP, sections
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install.metallb_resource import conditions
from tests.e2e.lab import SYSTEM
from tests.helm import metallb
from tests.kubeadm.node import run_shell


def test_healthy_cluster_passes(cluster):
    for check in ("webhook", "rollout"):
        cluster.wait_for(lambda c=check: doctor_findings(cluster)[1][c][0][0] == "ok", 30, f"check {check} to pass")
    status, found = doctor_findings(cluster)
    assert status == 0, found
    for check in ("crds", "workloads", "rollout", "leader", "rbac", "metallb", "other-controllers", "speaker-ports",
                  "node-addresses", "clocks", "configuration", "services"):
        assert found[check][0][0] == "ok", (check, found[check])
    assert [severity for severity, _ in found["kube-proxy"]] == ["note"]
    status, text = run_doctor(cluster)
    assert status == 0 and "ok    leader             controller-" in text and "BAD" not in text
    assert "data-plane" not in found and "pod-readiness" not in found


@pytest.fixture
def revoked_permission(cluster):
    """Revokes the operator's permission to write services/status."""
    role = cluster.get("ClusterRole", "metallb-system:controller", None)
    reduced = {"rules": [r for r in role["rules"] if "services/status" not in r["resources"]]}
    cluster.api.patch("ClusterRole", "metallb-system:controller", reduced)
    yield
    cluster.api.patch("ClusterRole", "metallb-system:controller", {"rules": role["rules"]})


def test_problems_are_reported_and_strict_arp_is_fixed(lab, cluster, proxy_config, revoked_permission):
    node = cluster.get("Node", "node1", None)
    address = next(a["address"] for a in node["status"]["addresses"] if ":" not in a["address"])
    lab.pool(addresses=[f"{address}/32"], autoAssign=False)
    lab.service("waits")
    cluster.api.create(workload("Deployment", "controller", lab.namespace, "quay.io/metallb/controller:v0.14.9"))
    cluster.api.create(workload("DaemonSet", "svclb-web", lab.namespace, "rancher/klipper-lb:v0.4.9"))
    try:
        lab.wait(lambda: doctor_findings(cluster)[1]["services"][0][0] == "bad", 60, "the pending Service")
        status, found = doctor_findings(cluster)
        assert status == 1
        messages = {check: rows[0][1] for check, rows in found.items() if rows[0][0] in ("bad", "warning")}
        assert set(messages) == {"rbac", "metallb", "other-controllers", "node-addresses", "services"}, found
        assert found["kube-proxy"] == [("note", "mode ipvs without strictARP: harmless until an IPv4 VIP is announced in layer 2")]
        assert "controller cannot patch services/status" in messages["rbac"]
        assert f"{lab.namespace}/controller with image quay.io/metallb/controller:v0.14.9" in messages["metallb"]
        assert f"k3s ServiceLB ({lab.namespace}/svclb-web)" in messages["other-controllers"]
        assert f"address {address} of node node1 is in pool pool" in messages["node-addresses"]
        assert f"{lab.namespace}/waits has no external IP: " in messages["services"]
        status, text = run_doctor(cluster)
        assert status == 1 and f"Fix: kubectl metallb doctor --fix strict-arp -n {SYSTEM} --kubeconfig {cluster.kubeconfig} --context " in text
        assert "Fix: set disable: [servicelb] in" in text
    finally:
        cluster.api.delete("DaemonSet", "svclb-web", lab.namespace)

    # The operator also reports the problem, independently of doctor.
    lab.wait(
        lambda: any(e["reason"] == "KubeProxyStrictARP" for e in cluster.api.list("Event", SYSTEM)), 10, "the operator's Event")
    condition = lab.wait(lambda: conditions(cluster).get("Layer2Degraded"), 10, "the condition")
    assert (condition["status"], condition["reason"]) == ("True", "KubeProxyStrictARP")
    assert "set ipvs.strictARP" in condition["message"]
    assert {"Available", "Upgradeable", "Progressing", "Degraded"} < set(conditions(cluster))
    status, text = run_doctor(cluster, "--fix", "strict-arp")
    assert status == 0 and "rollout restart daemonset kube-proxy" in text
    fixed = cluster.get("ConfigMap", "kube-proxy", "kube-system")["data"]["config.conf"]
    assert fixed == PROXY.replace("strictARP: false", "strictARP: true")
    lab.wait(lambda: "Layer2Degraded" not in conditions(cluster), 10, "the condition to clear")
    assert doctor_findings(cluster)[1]["kube-proxy"][0] == ("ok", "mode ipvs is compatible")
    status, text = run_doctor(cluster, "--fix", "strict-arp")
    assert status == 0 and "nothing to do" in text and "rollout restart daemonset kube-proxy" in text


def test_checks_without_permission_are_reported_as_skipped(cluster, tmp_path):
    cluster.pki.issue("guest", "guest")
    config = tmp_path / "kubeconfig"
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), "guest")
    result = subprocess.run([PROGRAM, "doctor", "--kubeconfig", config, "-o", "json"], capture_output=True, text=True)
    found = json.loads(result.stdout)
    assert result.returncode == 2 and result.stderr == ""
    assert {item["severity"] for item in found} == {"unknown", "note"}
    messages = {item["check"]: item["message"] for item in found}
    assert messages["crds"].startswith("not checked: ") and "customresourcedefinitions" in messages["crds"]
    assert messages["permissions"].startswith("no permission to read crds, deployments, daemonsets and ")
    notes = [item["message"] for item in found if item["severity"] == "note"]
    assert notes[0].startswith("the current user cannot create ipaddresspools in " + SYSTEM)


def test_without_a_cluster(tmp_path):
    result = subprocess.run(
        [PROGRAM, "doctor", "--kubeconfig", tmp_path / "none"], capture_output=True, text=True, check=False)
    assert result.returncode == 2 and result.stdout == "" and "none" in result.stderr


@pytest.mark.parametrize("webhooks, named, deleted", [
    (["pools.metallb.io", "peers.metallb.io"], True, True),
    (["other.example.org", "pools.metallb.io"], True, False),
    (["pools.metallb.io.example.org"], False, False),
])
def test_old_webhook_registration(lab, cluster, webhooks, named, deleted):
    """doctor names the registration of MetalLB v0.13.3. The migration guide deletes it, but not another project's."""
    name, registration = "validating-webhook-configuration", metallb.webhooks("absent")
    (command,) = [line for line in sections(STOP) if name in line]
    (webhook,) = registration["webhooks"]
    webhook["rules"][0].update(apiVersions=["*"], resources=["ipaddresspools"])
    cluster.api.create({**registration, "metadata": {"name": name}, "webhooks": [{**webhook, "name": each} for each in webhooks]})
    try:
        assert (name in run_doctor(cluster)[1]) == named
        for _ in range(2):
            run_shell([], command, cluster.kubectl_env())
        assert bool(cluster.get(registration["kind"], name, None)) != deleted
    finally:
        cluster.kubectl("delete", registration["kind"], name, "--ignore-not-found")
    lab.pool()
