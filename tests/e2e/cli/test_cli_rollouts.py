# SPDX-License-Identifier: Apache-2.0
"""`status`, `doctor`, `wait` and the MetalLB resource's conditions during stalled and healthy rollouts."""

import contextlib
import json
import subprocess

import pytest

from tests.cluster import Cluster
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.cli.outages import status_head
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install.metallb_resource import assert_not_available, conditions, patch, true_condition
from tests.e2e.lab import SYSTEM, install, pod_ready, set_node_checks
from tests.support import crashes


@pytest.fixture(name="bare", scope="module")
def _bare():
    with Cluster(nodes=2, faults=False) as cluster:
        install(cluster)
        set_node_checks(cluster, True)
        assert wait(cluster, 120).returncode == 0
        yield cluster


def wait(cluster, seconds):
    return subprocess.run(["timeout", str(seconds), PROGRAM, "wait"], env=cluster.kubectl_env(), capture_output=True, text=True, check=False)


def failures(cluster):
    found = doctor_findings(cluster)[1]
    return "\n".join(message for severity, message in found["workloads"] + found["rollout"] if severity == "bad")


def edit_pods(kubectl, undo, workload, path, value):
    kubectl("patch", workload, "--type=json", "-p", json.dumps([{"op": "add", "path": f"/spec/template/spec/{path}", "value": value}]))
    undo.callback(kubectl, "rollout", "undo", workload)


def missing_image(kubectl, undo, workload):
    edit_pods(kubectl, undo, workload, "containers/0/image", "absent:1")


def unschedulable(kubectl, undo, workload):
    edit_pods(kubectl, undo, workload, "nodeSelector", {"no-such": "node"})


def crash_loop(kubectl, undo, workload):
    edit_pods(kubectl, undo, workload, "containers/0/args/-", "--no-such-flag")

    @undo.callback
    def permit_usage_errors():
        for pod in kubectl("get", "pods", "-o", "jsonpath={.items[*].metadata.name}").split():
            crashes.expect(pod, 2)


def quota(kubectl, undo, workload):
    kubectl("create", "quota", "no-pods", "--hard=pods=0")
    kubectl("wait", "quota/no-pods", "--for=jsonpath={.status.hard.pods}=0")
    kubectl("rollout", "restart", workload)
    undo.callback(kubectl, "delete", "quota", "no-pods")


def no_nodes(kubectl, undo, _):
    kubectl("patch", "metallb/metallb", "--type=merge", "-p", '{"spec":{"nodeSelector":{"no-such":"node"}}}')
    undo.callback(kubectl, "patch", "metallb/metallb", "--type=merge", "-p", '{"spec":{"nodeSelector":null}}')


def no_replicas(kubectl, undo, workload):
    undo.callback(kubectl, "scale", workload, "--replicas=" + kubectl("get", workload, "-o", "jsonpath={.spec.replicas}"))
    kubectl("scale", workload, "--replicas=0")


def paused(kubectl, undo, workload):
    kubectl("rollout", "pause", workload)
    kubectl("set", "env", workload, "EDITED=true")
    undo.callback(kubectl, "rollout", "resume", workload)


@pytest.mark.parametrize("workload, fault, cause", [
    ("deployment/controller", missing_image, "ErrImagePull"),
    ("deployment/controller", unschedulable, "nodes are available"),
    ("deployment/controller", paused, "is paused"),
    ("deployment/webhook-server", crash_loop, "CrashLoopBackOff"),
    ("deployment/webhook-server", quota, "exceeded quota"),
    ("deployment/webhook-server", no_replicas, "spec.replicas: 0"),
    ("daemonset/speaker", quota, "exceeded quota"),
    ("daemonset/speaker", no_nodes, "not scheduled on any node"),
    ("daemonset/canary", quota, "exceeded quota"),
])
def test_stalled_rollout(bare, workload, fault, cause):
    with contextlib.ExitStack() as undo:
        undo.callback(lambda: wait(bare, 120).check_returncode())
        fault(lambda *args: bare.kubectl("-n", SYSTEM, *args), undo, workload)
        bare.wait_for(lambda: cause in failures(bare), 45, "doctor to report the cause", interval=2)
        assert status_head(bare.kubeconfig)[0] == 1
        blocked = wait(bare, 6)
        assert blocked.returncode == 124 and cause in blocked.stderr, blocked
        if workload.startswith("deployment/") and fault is not no_replicas:
            assert workload.removeprefix("deployment/") in true_condition(bare, "Progressing")["message"]
    assert not failures(bare)


def test_controller_settings_that_cannot_roll_out(bare):
    def selectors():
        return [bare.get("Deployment", name, SYSTEM)["spec"]["template"]["spec"].get("nodeSelector") for name in ("controller", "webhook-server")]

    linux = {"kubernetes.io/os": "linux"}
    try:
        patch(bare, {"controllerNodeSelector": {"no-such": "node"}})
        assert_not_available(bare, "the rollout of Deployment controller is incomplete")
        assert selectors() == [linux | {"no-such": "node"}] * 2
        patch(bare, {"controllerNodeSelector": {"no-such": None, **linux}, "controllerConfig": {"priorityClassName": "missing"}})
        assert_not_available(bare, "no PriorityClass with name missing")
    finally:
        patch(bare, {"controllerNodeSelector": None, "controllerConfig": None})
    assert wait(bare, 120).returncode == 0 and true_condition(bare, "Available")
    assert selectors() == [linux] * 2


def test_evicted_replicas_are_no_rollout(bare):
    """The replacements stay Pending, as during a drain in a full cluster."""
    before, nodes = conditions(bare), [node.name for node in bare.nodes]
    bare.kubectl("cordon", *nodes)
    try:
        leader = bare.get("Lease", "metallb-controller", SYSTEM)["spec"]["holderIdentity"].partition("_")[0]
        bare.kubectl("-n", SYSTEM, "delete", "pod", leader, bare.pods(SYSTEM, component="webhook-server")[0]["metadata"]["name"])
        assert wait(bare, 60).returncode == 0
        assert len([pod for pod in bare.pods(SYSTEM) if not pod_ready(pod)]) == 2
        assert conditions(bare) == before
    finally:
        bare.kubectl("uncordon", *nodes)
    bare.wait_for(lambda: all(map(pod_ready, bare.pods(SYSTEM))), 60, "the replacements")


def alarms_until_rolled_out(cluster, after_wait=lambda: None):
    """Returns the failures and warnings of `doctor` until `wait` has succeeded and the node checks pass."""
    seen = set()

    def checks_pass():
        found = doctor_findings(cluster)[1]
        seen.update(row for check in ("workloads", "rollout", "leader", "canary") for row in found.get(check, []) if row[0] in ("bad", "warning"))
        return found.get("canary") == [("ok", "2 nodes pass their peers' checks")]

    with subprocess.Popen(["timeout", "180", PROGRAM, "wait"], env=cluster.kubectl_env()) as waiting:
        cluster.wait_for(lambda: (checks_pass(), waiting.poll())[1] is not None, 190, "the end of the rollout", interval=0.5)
    assert waiting.returncode == 0
    after_wait()
    cluster.wait_for(checks_pass, 90, "the node checks", interval=0.5)
    return seen


def test_healthy_upgrade(bare):
    """Nothing is reported as a problem, and `wait` returns only after the rollouts that the new operator starts."""
    image = "metallb-c:next"
    alarms_until_rolled_out(bare)
    bare.kubectl("-n", SYSTEM, "set", "image", "deployment/controller", f"*={image}")
    pods = []
    assert not alarms_until_rolled_out(bare, lambda: pods.extend(pod for pod in bare.pods(SYSTEM) if "deletionTimestamp" not in pod["metadata"]))
    assert [(pod["spec"]["containers"][0]["image"], pod_ready(pod)) for pod in pods] == [(image, True)] * 8
