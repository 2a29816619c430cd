"""kubectl metallb doctor against a cluster."""

import json
import os
import subprocess

import pytest

from tests.e2e.lab import SYSTEM
from tests.e2e.test_ipam_cli import PROGRAM
from tests.e2e.test_lifecycle_resource import conditions

PROXY = """\
# written by kubeadm
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: ipvs
ipvs:
  scheduler: "" # round robin
  strictARP: false
"""


def run_doctor(cluster, *args):
    """Returns the exit status and stdout."""
    done = subprocess.run(
        [PROGRAM, "doctor", "--kubeconfig", cluster.kubeconfig, *args],
        capture_output=True,
        text=True,
        timeout=60,
        env={**os.environ, "NO_COLOR": "1"},
    )
    assert done.stderr == ""
    return done.returncode, done.stdout


def examine(cluster):
    """Returns the exit status and {check: [(result, message)]}."""
    status, out = run_doctor(cluster, "-o", "json")
    found = {}
    for item in json.loads(out):
        found.setdefault(item["check"], []).append((item["result"], item["message"]))
    assert status == int(any(verdict == "bad" for rows in found.values() for verdict, _ in rows)), out
    return status, found


def workload(kind, name, namespace, image, **spec):
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": image}], **spec}}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    if kind == "Deployment":
        spec["replicas"] = 0
    else:
        template["spec"]["nodeSelector"] = {"no-such": "node"}
    meta = {"name": name, "namespace": namespace}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": meta, "spec": spec}


def test_a_good_cluster_is_well(cluster):
    for check in ("webhook", "rollout"):
        cluster.wait_for(lambda c=check: examine(cluster)[1][c][0][0] == "ok", 30, f"check {check} to pass")
    status, found = examine(cluster)
    assert status == 0, found
    for check in ("crds", "workloads", "rollout", "leader", "rbac", "metallb", "other-controllers", "speaker-ports",
                  "node-addresses", "clocks", "configuration", "services"):
        assert found[check][0][0] == "ok", (check, found[check])
    assert found["kube-proxy"] == [("unknown", "not checked: the server does not have it")]
    status, text = run_doctor(cluster)
    assert status == 0 and "ok    leader             controller-" in text and "BAD" not in text
    assert "the data plane is disabled" in text and "speaker.dataPlane.enabled" in text


@pytest.fixture
def proxy_config(cluster):
    meta = {"name": "kube-proxy", "namespace": "kube-system"}
    cluster.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"config.conf": PROXY}})
    yield
    cluster.api.delete("ConfigMap", "kube-proxy", "kube-system")


@pytest.fixture
def taken_right(cluster):
    """Revokes the operator's permission to write services/status."""
    role = cluster.get("ClusterRole", "metallb-system:controller", None)
    less = {"rules": [r for r in role["rules"] if "services/status" not in r["resources"]]}
    cluster.api.patch("ClusterRole", "metallb-system:controller", less)
    yield
    cluster.api.patch("ClusterRole", "metallb-system:controller", {"rules": role["rules"]})


def test_each_trouble_is_named_and_strict_arp_mended(lab, cluster, proxy_config, taken_right):
    node = cluster.get("Node", "node1", None)
    address = next(a["address"] for a in node["status"]["addresses"] if ":" not in a["address"])
    lab.pool(addresses=[f"{address}/32"], autoAssign=False)
    lab.service("waits")
    cluster.api.create(workload("Deployment", "controller", lab.namespace, "quay.io/metallb/controller:v0.14.9"))
    cluster.api.create(workload("DaemonSet", "svclb-web", lab.namespace, "rancher/klipper-lb:v0.4.9"))
    try:
        lab.wait(lambda: "autoAssign" in str(examine(cluster)[1]["services"]), 20, "the reason of the pending Service")
        status, found = examine(cluster)
        assert status == 1
        said = {check: rows[0][1] for check, rows in found.items() if rows[0][0] in ("bad", "warning")}
        assert set(said) == {"kube-proxy", "rbac", "metallb", "other-controllers", "node-addresses", "services"}, found
        assert "mode ipvs without strictARP" in said["kube-proxy"]
        assert "controller may not patch services/status" in said["rbac"]
        assert f"{lab.namespace}/controller with image quay.io/metallb/controller:v0.14.9" in said["metallb"]
        assert f"ServiceLB of k3s ({lab.namespace}/svclb-web)" in said["other-controllers"]
        assert f"address {address} of node node1 is in pool pool" in said["node-addresses"]
        assert f"{lab.namespace}/waits has no address: " in said["services"]
        status, text = run_doctor(cluster)
        assert status == 1 and "-> kubectl metallb doctor --fix strict-arp\n" in text
    finally:
        cluster.api.delete("DaemonSet", "svclb-web", lab.namespace)

    # The operator detects the problem independently.
    lab.wait(
        lambda: any(e["reason"] == "KubeProxyStrictARP" for e in cluster.api.list("Event", SYSTEM)), 10, "the operator's Event")
    told = lab.wait(lambda: conditions(cluster).get("Layer2Degraded"), 10, "the condition")
    assert (told["status"], told["reason"]) == ("True", "KubeProxyStrictARP")
    assert told["message"].endswith("kubectl metallb doctor --fix strict-arp")
    assert {"Available", "Upgradeable", "Progressing", "Degraded"} < set(conditions(cluster))
    status, text = run_doctor(cluster, "--fix", "strict-arp")
    assert status == 0 and "rollout restart daemonset kube-proxy" in text
    mended = cluster.get("ConfigMap", "kube-proxy", "kube-system")["data"]["config.conf"]
    assert mended == PROXY.replace("strictARP: false", "strictARP: true")
    lab.wait(lambda: "Layer2Degraded" not in conditions(cluster), 10, "the condition to clear")
    assert examine(cluster)[1]["kube-proxy"][0] == ("ok", "mode ipvs does not stand in the way")
    status, text = run_doctor(cluster, "--fix", "strict-arp")
    assert status == 0 and "nothing to do" in text


def test_who_may_nothing_is_told_what_was_not_checked(cluster, tmp_path):
    cluster.pki.issue("guest", "guest")
    config = tmp_path / "kubeconfig"
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), "guest")
    done = subprocess.run([PROGRAM, "doctor", "--kubeconfig", config, "-o", "json"], capture_output=True, text=True)
    found = json.loads(done.stdout)
    assert done.returncode == 0 and done.stderr == ""
    assert {item["result"] for item in found} == {"unknown", "note"}
    said = {item["check"]: item["message"] for item in found}
    assert said["crds"].startswith("not checked: ") and "customresourcedefinitions" in said["crds"]
    notes = [item["message"] for item in found if item["result"] == "note"]
    assert notes[0].startswith("you yourself may not create ipaddresspools in " + SYSTEM)


def test_without_a_cluster(tmp_path):
    done = subprocess.run(
        [PROGRAM, "doctor", "--kubeconfig", tmp_path / "none"], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and done.stdout == "" and "none" in done.stderr
