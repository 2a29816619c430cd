# SPDX-License-Identifier: Apache-2.0
"""The MetalLB resource: how the operator creates, reconciles and deletes the objects that it manages, and reports
status.
"""

import json
import time

from tests.cluster.kube import ApiError
from tests.e2e.admission.webhook import kubectl_try
from tests.e2e.install.metallb_resource import (  # noqa: F401
    WEBHOOK_CONFIGURATION, conditions, installed_fixture, operator_rolled_out, patch, speaker_daemonset, speaker_spec,
    speakers_rolled_out, true_condition, wait_available,
)
from tests.e2e.lab import SYSTEM, component_ready, install, wait_installed
from tests.e2e.layer2.announcements import announce_service

CONDITIONS = ["Available", "Upgradeable", "Progressing", "Degraded"]


def test_default_manifests_install_everything(installed):
    """The operator creates the MetalLB resource, the speakers and their dependencies, with owner references."""
    wait_available(installed)
    found = installed.get("MetalLB", "metallb", SYSTEM)
    assert [item["type"] for item in found["status"]["conditions"]] == CONDITIONS
    assert [item["status"] for item in found["status"]["conditions"]] == ["True", "True", "False", "False"]
    uid = found["metadata"]["uid"]
    for kind, name in (("ConfigMap", "metallb-excludel2"), ("NetworkPolicy", "controller")):
        (owner,) = installed.get(kind, name, SYSTEM)["metadata"]["ownerReferences"]
        assert (owner["kind"], owner["uid"]) == ("MetalLB", uid)
    # The garbage collector must not delete the speakers before they have withdrawn their VIPs.
    assert "ownerReferences" not in speaker_daemonset(installed)["metadata"]
    image = installed.get("Deployment", "controller", SYSTEM)["spec"]["template"]["spec"]["containers"][0]["image"]
    assert speaker_spec(installed)["containers"][0]["image"] == image
    # Nothing is written when nothing changes.
    before = (found["metadata"]["resourceVersion"], speaker_daemonset(installed)["metadata"]["generation"])
    time.sleep(3)
    found = installed.get("MetalLB", "metallb", SYSTEM)
    assert before == (found["metadata"]["resourceVersion"], speaker_daemonset(installed)["metadata"]["generation"])


def test_drift_is_reverted(installed):
    """Manual edits and deletions are reverted within seconds."""
    spec = speaker_spec(installed)
    installed.kubectl("set", "env", "daemonset/speaker", "METALLB_BGP_TYPE=frr", "-n", SYSTEM)
    installed.wait_for(lambda: speaker_spec(installed) == spec, 5, "removal of the variable")
    change = [{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": "nginx"}]
    installed.kubectl("patch", "daemonset", "speaker", "-n", SYSTEM, "--type=json", "-p", json.dumps(change))
    installed.wait_for(lambda: speaker_spec(installed) == spec, 5, "the original image")
    # A rollout restart is not drift.
    installed.kubectl("rollout", "restart", "daemonset/speaker", "-n", SYSTEM)
    installed.wait_for(lambda: speakers_rolled_out(installed), 60, "all speakers restarted")
    annotations = speaker_daemonset(installed)["spec"]["template"]["metadata"]["annotations"]
    assert "kubectl.kubernetes.io/restartedAt" in annotations
    for kind, name in (("ConfigMap", "metallb-excludel2"), ("NetworkPolicy", "controller")):
        old = installed.get(kind, name, SYSTEM)["metadata"]["uid"]
        installed.api.delete(kind, name, SYSTEM)

        def recreated(kind=kind, name=name, old=old):
            found = installed.get(kind, name, SYSTEM)
            return found and found["metadata"]["uid"] != old

        installed.wait_for(recreated, 5, f"{kind} {name} to be recreated")
    data = installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"]
    installed.api.patch("ConfigMap", "metallb-excludel2", {"data": {"excludel2.yaml": "x"}}, SYSTEM)
    installed.wait_for(
        lambda: installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"] == data, 5, "the original data"
    )


def test_unmanaged_objects_are_not_reconciled(installed):
    """The operator skips objects that have the metallb.io/unmanaged annotation."""
    body = {"metadata": {"annotations": {"metallb.io/unmanaged": "true"}}, "data": {"excludel2.yaml": "mine"}}
    data = installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"]
    installed.api.patch("ConfigMap", "metallb-excludel2", body, SYSTEM)
    try:
        patch(installed, {"speakerConfig": {"annotations": {"test": "x"}}})
        installed.wait_for(
            lambda: speaker_daemonset(installed)["spec"]["template"]["metadata"]["annotations"].get("test"), 5, "a reconciliation"
        )
        assert installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"] == {"excludel2.yaml": "mine"}
    finally:
        body = {"metadata": {"annotations": {"metallb.io/unmanaged": None}}}
        installed.api.patch("ConfigMap", "metallb-excludel2", body, SYSTEM)
    installed.wait_for(
        lambda: installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"] == data, 5, "the original data"
    )


def test_overrides_are_applied_and_removed(installed):
    """Each override in the MetalLB resource reaches the pod templates, and unsetting it restores the original."""
    before = speaker_spec(installed), operator_spec(installed)
    limits = {"limits": {"memory": "0.25Gi"}, "requests": {"cpu": "0.01"}}
    patch(
        installed,
        {
            "logLevel": "debug",
            "speakerTolerations": [{"key": "test", "operator": "Exists"}],
            "speakerConfig": {"resources": limits, "annotations": {"test": "speaker"}},
            "controllerConfig": {"resources": limits, "annotations": {"test": "controller"}},
            "controllerTolerations": [{"key": "test", "operator": "Exists"}],
        },
    )
    installed.wait_for(lambda: "annotations" in template_of(installed, "test"), 10, "the overrides")
    spec = speaker_spec(installed)
    assert "--log-level=debug" in spec["containers"][0]["args"]
    assert {"key": "test", "operator": "Exists"} in spec["tolerations"] and len(spec["tolerations"]) == 3
    assert spec["containers"][0]["resources"]["limits"]["memory"]
    operator = installed.wait_for(lambda: changed_operator(installed, before[1]), 10, "the operator's overrides")
    assert installed.get("Deployment", "controller", SYSTEM)["spec"]["template"]["metadata"]["annotations"]["test"] == "controller"
    assert operator["tolerations"] == [*before[1]["tolerations"], {"key": "test", "operator": "Exists"}]
    assert operator["containers"][0]["resources"]["limits"]["memory"]
    assert operator["containers"][0]["image"] == before[1]["containers"][0]["image"]
    # No rollout loop: an applied change is not written again.
    generations = generations_of(installed)
    time.sleep(3)
    assert generations_of(installed) == generations
    patch(installed, dict.fromkeys(installed.get("MetalLB", "metallb", SYSTEM)["spec"]))
    installed.wait_for(lambda: (speaker_spec(installed), operator_spec(installed)) == before, 60, "the original pod specs")
    installed.wait_for(lambda: speakers_rolled_out(installed) and operator_rolled_out(installed), 90, "completion of both rollouts")


def operator_spec(cluster):
    return cluster.get("Deployment", "controller", SYSTEM)["spec"]["template"]["spec"]


def changed_operator(cluster, before):
    spec = operator_spec(cluster)
    return spec if spec != before else None


def template_of(cluster, key):
    """Returns {"annotations": value} if the speaker pod template has this annotation."""
    value = (speaker_daemonset(cluster)["spec"]["template"]["metadata"].get("annotations") or {}).get(key)
    return {"annotations": value} if value else {}


def generations_of(cluster):
    names = (("DaemonSet", "speaker"), ("Deployment", "controller"), ("MetalLB", "metallb"))
    return [cluster.get(kind, name, SYSTEM)["metadata"]["generation"] for kind, name in names]


def test_frrk8s_namespace_from_the_environment(installed):
    """frr-k8s-external needs a namespace, from the MetalLB resource or from the operator's environment."""
    spec = json.dumps({"spec": {"bgpBackend": "frr-k8s-external"}})
    args = ["patch", "metallb", "metallb", "-n", SYSTEM, "--type=merge", "-p", spec, "--dry-run=server"]
    variable = "FRRK8S_EXTERNAL_NAMESPACE"
    assert "spec.frrk8sConfig.namespace" in kubectl_try(installed, *args)[1]
    installed.kubectl("set", "env", "deployment/controller", f"{variable}=frr-k8s-system", "-n", SYSTEM)
    try:
        # The operator propagates the variable to the webhook server.
        installed.wait_for(lambda: kubectl_try(installed, *args)[0] == 0, 60, "the backend admitted", 0.5)
    finally:
        installed.kubectl("set", "env", "deployment/controller", f"{variable}-", "-n", SYSTEM)
        installed.wait_for(lambda: operator_rolled_out(installed), 60, "the operator rollout")


def without_admission(cluster, write):
    """Performs a write that the webhooks would deny, by briefly deleting their configuration."""

    def attempt():
        cluster.api.delete("ValidatingWebhookConfiguration", WEBHOOK_CONFIGURATION)
        try:
            return write() or True
        except ApiError as error:
            if "denied the request" not in str(error):
                raise
            return None

    cluster.wait_for(attempt, 20, "a write that bypasses admission")


def test_invalid_resources_that_bypass_admission(installed):
    """A MetalLB resource with the wrong name or an invalid spec has no effect and is reported as Degraded."""
    other = {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "MetalLB",
        "metadata": {"name": "second", "namespace": SYSTEM},
        "spec": {"logLevel": "debug"},
    }
    before = speaker_spec(installed)
    without_admission(installed, lambda: installed.api.create(other))
    try:
        degraded = installed.wait_for(lambda: conditions(installed, "second").get("Degraded"), 10, "a status")
        assert (degraded["status"], degraded["reason"]) == ("True", "IncorrectMetalLBResourceName")
        assert "Incorrect MetalLB resource name: second" in degraded["message"]
    finally:
        installed.api.delete("MetalLB", "second", SYSTEM)
    wait_available(installed)
    invalid = {"speakerTolerations": [{"key": "x", "effect": "NoSchedule", "tolerationSeconds": 5}], "logLevel": "debug"}
    without_admission(installed, lambda: patch(installed, invalid))
    degraded = installed.wait_for(lambda: true_condition(installed, "Degraded", "InvalidSpec"), 10, "the Degraded condition")
    assert "tolerationSeconds" in degraded["message"]
    assert speaker_spec(installed) == before
    patch(installed, {"speakerTolerations": None, "logLevel": None})
    wait_available(installed)


def may_patch_daemonsets(cluster):
    """Returns whether the operator may patch the speaker DaemonSet. The authorizer sees Role changes with a delay."""
    user = f"system:serviceaccount:{SYSTEM}:controller"
    output = cluster.kubectl("auth", "can-i", "patch", "daemonsets.apps/speaker", "-n", SYSTEM, "--as", user, check=False)
    return "yes" in output


def test_missing_permission_is_reported(installed):
    """A status condition names the denied RBAC verb and resource, and the operator recovers when the permission is
    restored.
    """
    role = installed.get("Role", "speaker-management", SYSTEM)
    rules = [
        {**rule, "verbs": [verb for verb in rule["verbs"] if verb != "patch"]}
        if rule["resources"] == ["daemonsets"]
        else rule
        for rule in role["rules"]
    ]
    installed.api.patch("Role", "speaker-management", {"rules": rules}, SYSTEM)
    try:
        installed.wait_for(lambda: not may_patch_daemonsets(installed), 20, "the permission to be revoked")
        patch(installed, {"speakerConfig": {"annotations": {"test": "right"}}})
        degraded = installed.wait_for(lambda: true_condition(installed, "Degraded", "Forbidden"), 10, "Degraded")
        assert "patch daemonsets.apps" in degraded["message"] and "metallb-c.yaml" in degraded["message"]
        events = installed.api.list("Event", SYSTEM)
        assert any(item["reason"] == "Forbidden" and item["type"] == "Warning" for item in events)
    finally:
        install(installed)  # reapplies the manifest, as the message says
    installed.wait_for(lambda: template_of(installed, "test"), 40, "the override to be applied")


def test_crds_are_upgraded_and_never_downgraded(lab, installed):
    """A new leader adds missing fields to a CRD, and removes no field that it does not know."""
    name = "l2advertisements.metallb.io"

    def versions():
        return installed.get("CustomResourceDefinition", name)["spec"]["versions"]

    def store(new):
        installed.api.patch("CustomResourceDefinition", name, {"spec": {"versions": new}})

    def edited(without=None, **more):
        copy = json.loads(json.dumps(current))
        fields = copy[0]["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]
        fields.pop(without, None)
        fields.update(more)
        return copy

    current = versions()
    newer = edited(future={"type": "string"})
    try:
        store(edited(without="conflictPolicy", future={"type": "string"}))
        with lab.hand_over():
            installed.wait_for(lambda: versions() == newer, 20, "the CRD upgraded")
        newer[0]["schema"]["openAPIV3Schema"]["description"] = "of a later release"
        store(newer)
        with lab.hand_over() as old:
            lab.wait_other_holder(old, 20)
        wait_available(installed)
        time.sleep(1)
        assert versions() == newer
    finally:
        store(current)


def test_upgraded_crd_can_be_applied_on_the_server(lab, installed):
    """Helm 4 uses server-side apply without force, which fails if the operator has become the field manager of the schema."""
    name = "l2advertisements.metallb.io"
    current = installed.get("CustomResourceDefinition", name)["spec"]
    other = json.loads(json.dumps(current))
    other["versions"][0]["schema"]["openAPIV3Schema"]["description"] = "of another release"
    other["names"]["shortNames"] = ["other"]

    def apply(spec, *flags):
        crd = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": name}, "spec": spec}
        return installed.kubectl("apply", "--server-side", "--field-manager=helm", *flags, "-f", "-", stdin=json.dumps(crd), check=False)

    assert apply(other, "--force-conflicts")
    with lab.hand_over():
        installed.wait_for(lambda: installed.get("CustomResourceDefinition", name)["spec"] == current, 20, "the CRD to be upgraded")
    installed.wait_for(lambda: apply(other, "--dry-run=server"), 20, "an apply without conflicts")


def test_missing_crd_is_recreated(lab, installed):
    """The next leader recreates a deleted CRD, so that objects of that kind can be created again."""
    name = "communities.metallb.io"
    before = installed.get("CustomResourceDefinition", name)
    installed.api.delete("CustomResourceDefinition", name)
    installed.wait_for(lambda: not installed.get("CustomResourceDefinition", name), 20, "deletion of the CRD")
    with lab.hand_over():
        crd = installed.wait_for(lambda: installed.get("CustomResourceDefinition", name), 20, "the CRD to be recreated")
    assert crd["spec"]["versions"] == before["spec"]["versions"]

    def created():
        try:
            return lab.custom("Community", "again", {"communities": [{"name": "a", "value": "1:2"}]})
        except ApiError as error:
            assert error.status == 404, error
            return None

    installed.wait_for(created, 20, "a Community")
    wait_available(installed)


def test_delete_and_recreate(lab, installed):
    """Deleting the MetalLB resource withdraws the VIPs and then deletes the managed objects. Recreating the resource
    restores the objects and the VIPs.
    """
    address = announce_service(lab)
    client = lab.cluster.client()
    assert client.curl(address)
    installed.api.delete("MetalLB", "metallb", SYSTEM)
    installed.wait_for(lambda: not speaker_daemonset(installed), 25, "deletion of the DaemonSet")
    assert not installed.api.list("ServiceL2Status", SYSTEM), "the DaemonSet was deleted before all speakers had withdrawn"
    assert not client.arping(address)
    for kind, name in (("ConfigMap", "metallb-excludel2"), ("NetworkPolicy", "controller")):
        installed.wait_for(lambda: not installed.get(kind, name, SYSTEM), 10, f"deletion of {kind} {name}")
    installed.wait_for(
        lambda: not installed.pods(SYSTEM, app="metallb", component="speaker"), 40, "deletion of the speaker pods"
    )
    # The user's objects remain, and not even a new leader recreates the MetalLB resource.
    assert lab.addresses("web") == [address]
    assert installed.api.list("IPAddressPool", SYSTEM)
    installed.kubectl("delete", "pods", "-l", "component=controller", "-n", SYSTEM)
    installed.wait_for(lambda: component_ready(installed, "controller", 2), 60, "new replicas")
    installed.wait_for(lab.leader, 20, "a leader")
    time.sleep(2)
    assert not installed.get("MetalLB", "metallb", SYSTEM) and not speaker_daemonset(installed)
    lab.custom("MetalLB", "metallb", {})
    wait_installed(installed)
    lab.wait_single_owner(address)
    assert client.curl(address)


def test_spread_requires_keep_connections(lab):
    """An L2Advertisement's spreadConnections has no effect without keepConnections. The MetalLB resource reports this
    in the SpreadConnectionsUnavailable condition.
    """
    lab.l2(spreadConnections=True)
    condition = lab.wait(lambda: conditions(lab.cluster).get("SpreadConnectionsUnavailable"), 20, "the condition")
    assert "dataPlane.keepConnections is not true in the Helm values or the MetalLB resource" in condition["message"]
    lab.api.patch("L2Advertisement", "l2", {"spec": {"spreadConnections": None}}, SYSTEM)
    lab.wait(lambda: "SpreadConnectionsUnavailable" not in conditions(lab.cluster), 20, "the condition to clear")
