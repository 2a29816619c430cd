# SPDX-License-Identifier: Apache-2.0
"""The operator converges beside admission policies, and reports the steps that they keep from finishing."""

import contextlib
import subprocess
import uuid

import pytest

from tests.cluster import Cluster
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install.metallb_resource import patch, speaker_spec, true_condition
from tests.e2e.install.policies import Denied, admission_policy
from tests.e2e.lab import SYSTEM, install

WORKLOADS = [("DaemonSet", "speaker"), ("DaemonSet", "canary"), ("Deployment", "controller"), ("Deployment", "webhook-server")]
PASSWORD_COPY = "metallb-speaker-passwords"
WAIT = ["timeout", "150", PROGRAM, "wait"]


@pytest.fixture(name="bare", scope="module")
def _bare():
    with Cluster(nodes=1, faults=False) as cluster:
        install(cluster)
        patch(cluster, {"nodeChecks": {"enabled": True}})
        subprocess.run(WAIT, env=cluster.kubectl_env(), check=True)
        yield cluster


def change_workloads(cluster):
    """Sets a new toleration for every workload. Returns a function that lists the workloads without it."""
    tolerations = [{"key": uuid.uuid4().hex, "operator": "Exists"}]
    patch(cluster, {"speakerTolerations": tolerations, "controllerTolerations": tolerations})
    return lambda: [item for item in WORKLOADS if tolerations[0]["key"] not in str(cluster.get(*item, SYSTEM)["spec"])]


def assert_converges(cluster, outdated):
    subprocess.run(WAIT, env=cluster.kubectl_env(), check=True)
    assert not outdated()
    assert true_condition(cluster, "Available", "Available")
    status, found = doctor_findings(cluster)
    assert status == 0, str(found)


def assert_reported(cluster, condition, text):
    """Checks that `wait` does not succeed, and that it names the cause, as do the resource and `doctor`."""
    with subprocess.Popen(WAIT, env=cluster.kubectl_env(), stderr=subprocess.PIPE, text=True) as wait:
        assert any("waiting for the operator" in line and text in line for line in wait.stderr)
        wait.terminate()
    found = cluster.wait_for(lambda: true_condition(cluster, condition), 30, f"the condition {condition}")
    assert text in found["message"] and found["reason"].startswith("FailedToSync")
    ((severity, message),) = doctor_findings(cluster)[1]["rollout"]
    assert severity == ("bad" if condition == "Degraded" else "warning") and text in message


def put_first(parent, key, entry):
    parent[key] = [entry, *(item for item in parent.get(key, []) if item["name"] != entry["name"])]


def adds_variable(_, spec):
    put_first(spec["containers"][-1], "env", {"name": "TZ", "value": "UTC"})


def adds_sidecar_volume_and_limit(_, spec):
    put_first(spec, "volumes", {"name": "certificates", "emptyDir": {}})
    put_first(spec, "containers", {"name": "agent", "image": "backend", "command": ["/usr/bin/sleep", "infinity"]})
    spec["containers"][-1]["resources"]["limits"] = {"memory": "1Gi"}
    spec["terminationGracePeriodSeconds"] = 3  # The sidecar ignores SIGTERM.


def rewrites_images(name, spec):
    container = spec["containers"][-1]
    container["image"] = f"mirror.example.com/{name}/{container['image'].rpartition('/')[2]}"


def differs_each_time(_, spec):
    put_first(spec["containers"][-1], "env", {"name": "REQUEST", "value": uuid.uuid4().hex})
    spec.setdefault("tolerations", []).append({"key": "policy", "operator": "Exists"})


@pytest.mark.parametrize("edit", [adds_variable, rewrites_images, differs_each_time, adds_sidecar_volume_and_limit])
def test_mutated_pod_templates(bare, edit):
    def rule(item, _):
        if "template" in item.get("spec", {}):
            edit(item["metadata"]["name"], item["spec"]["template"]["spec"])

    with admission_policy(bare, rule):
        bare.api.delete("Service", "canary", SYSTEM)
        assert_converges(bare, change_workloads(bare))
        assert bare.get("Service", "canary", SYSTEM)
        bare.kubectl("set", "env", "daemonset/speaker", "MANUAL=1", "-n", SYSTEM)
        bare.wait_for(lambda: "MANUAL" not in str(speaker_spec(bare)), 30, "the removal of a manual addition")


@pytest.mark.parametrize("kind, name, status", [
    ("DaemonSet", "speaker", 403), ("DaemonSet", "canary", 422), ("Deployment", "controller", None),
    ("Deployment", "webhook-server", 409), ("NetworkPolicy", "controller", 400),
])
def test_stuck_step_is_reported_and_blocks_no_other(bare, kind, name, status):
    """The policy rejects the writes of one object. Without a status code, it discards them instead."""

    def rule(item, old):
        if (item["kind"], item["metadata"].get("name")) == (kind, name):
            if status:
                raise Denied(status)
            item.update(old)

    with admission_policy(bare, rule):
        bare.api.delete("NetworkPolicy", "controller", SYSTEM)
        outdated = change_workloads(bare)
        bare.wait_for(lambda: set(outdated()) <= {(kind, name)}, 30, "the other workloads")
        text = "against the policy" if status else f"{kind} {name} does not reach its desired state"
        assert_reported(bare, "Available" if name == "canary" else "Degraded", text)
    assert_converges(bare, outdated)


def policy_against_secrets(cluster):
    def rule(item, _):
        if item["kind"] == "Secret":
            raise Denied(403)

    return admission_policy(cluster, rule)


@contextlib.contextmanager
def quota_without_secrets(cluster):
    metadata = {"name": "no-secrets", "namespace": SYSTEM}
    cluster.api.create({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": {"hard": {"secrets": "0"}}})
    try:
        cluster.wait_for(lambda: cluster.get("ResourceQuota", metadata["name"], SYSTEM).get("status"), 30, "the quota's status")
        cluster.api.delete("Secret", PASSWORD_COPY, SYSTEM)
        yield
    finally:
        cluster.api.delete("ResourceQuota", metadata["name"], SYSTEM)


@pytest.mark.parametrize("obstacle, text", [(policy_against_secrets, "against the policy"), (quota_without_secrets, "exceeded quota")])
def test_denied_password_copy_is_not_blamed_on_rbac(bare, obstacle, text):
    spec = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.9", "passwordSecret": {"name": "tor"}}
    with obstacle(bare):
        bare.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM}, "spec": spec})
        try:
            bare.wait_for(lambda: true_condition(bare, "Degraded"), 30, "the condition Degraded")
            assert_reported(bare, "Degraded", text)
        finally:
            bare.api.delete("BGPPeer", "tor", SYSTEM)
    subprocess.run(WAIT, env=bare.kubectl_env(), check=True)
