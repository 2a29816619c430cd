# SPDX-License-Identifier: Apache-2.0
"""markPodsNotReady on a real API server: the permission, its admission policies, and the authentication of reports.

tests/kubeadm/test_pod_readiness.py covers the loss of a node.
"""

import json

import pytest

from tests.cluster.api import path_of
from tests.cluster.images import PROJECT
from tests.cluster.kube import ApiError
from tests.e2e.lab import SYSTEM
from tests.e2e.security.tokens import PATCH, Token

MANIFEST = PROJECT / "config/mark-pods-not-ready"
STRATEGIC = "application/strategic-merge-patch+json"
ANNOTATION = "metallb.io/nodes-down"


def condition(kind, status):
    return {"status": {"conditions": [{"type": kind, "status": status}]}}


@pytest.fixture
def manifest(lab):
    lab.cluster.kubectl("apply", "-k", MANIFEST)
    yield
    lab.cluster.kubectl("delete", "-k", MANIFEST)


@pytest.fixture
def patch_status(lab):
    """Returns a function that patches the status of a ready pod as the operator, in a dry run."""
    lab.backend("web", replicas=1)
    (pod,) = lab.cluster.pods(lab.namespace, app="web")
    path = path_of("Pod", pod["metadata"]["name"], lab.namespace) + "/status"
    token = Token(lab.cluster, "controller-")
    return lambda body: token.request("PATCH", path, body, STRATEGIC)


def denied_by(policy, response):
    status, body = response
    return status == 403 and f"ValidatingAdmissionPolicy '{policy}'" in body["message"] and "error" not in body["message"]


def test_default_installation_lacks_the_permission(patch_status):
    status, body = patch_status(condition("Ready", "False"))
    assert status == 403 and 'cannot patch resource "pods/status"' in body["message"]


def test_operator_can_only_mark_pods_not_ready(lab, manifest, patch_status):
    not_ready = condition("Ready", "False")
    lab.wait(lambda: denied_by("metallb-pod-readiness", patch_status(condition("Ready", "True"))), 20, "the policy")
    assert patch_status(not_ready)[0] == 200
    ip = "10.9.9.9"
    for status in ({"podIP": ip, "podIPs": [{"ip": ip}, {"$patch": "replace"}]}, {"podIP": None, "podIPs": None},
                   {"phase": "Failed"}, {"message": "added"}, {"containerStatuses": None}):
        assert denied_by("metallb-pod-readiness", patch_status({"status": {**not_ready["status"], **status}})), status
    for metadata in {"labels": {"app": "other"}}, {"labels": None}, {"annotations": {"a": "b"}}, {"finalizers": ["a.io/b"]}:
        assert denied_by("metallb-pod-readiness", patch_status({**not_ready, "metadata": metadata})), metadata
    for conditions in ([{"type": "Ready", "status": "Unknown"}], [{"type": "Ready", "$patch": "delete"}],
                       [{"type": "Ready", "status": "False"}, {"type": "example.org/gate", "status": "True"}]):
        assert denied_by("metallb-pod-readiness", patch_status({"status": {"conditions": conditions}})), conditions
    (pod,) = lab.cluster.pods(lab.namespace, app="web")
    assert not Token(lab.cluster, "controller-").may_delete("Pod", pod["metadata"]["name"], lab.namespace)
    assert not Token(lab.cluster, "speaker-").may_patch("Pod", pod["metadata"]["name"], lab.namespace, "/status")


def test_speaker_can_write_only_its_own_report(lab, manifest):
    pod = lab.cluster.pods(SYSTEM, component="speaker")[0]
    token = Token(lab.cluster, pod["metadata"]["name"])
    metadata = {"annotations": {ANNOTATION: json.dumps({"victim": "2100-01-01T00:00:00Z"})}}

    def report(node):
        path = path_of("ConfigurationState", f"speaker-{node}", SYSTEM)
        return token.request("PATCH", path, {"metadata": metadata}, PATCH)

    own = pod["spec"]["nodeName"]
    others = [node.name for node in lab.cluster.nodes if node.name != own]
    lab.wait(lambda: all(denied_by("metallb-down-reports", report(node)) for node in others), 20, "the policy")
    assert report(own)[0] == 200
    forged = {"apiVersion": "metallb.io/v1beta1", "kind": "ConfigurationState", "metadata": {**metadata, "name": "speaker-new"}}
    assert denied_by("metallb-down-reports", token.request("POST", path_of("ConfigurationState", None, SYSTEM), forged))
    # An administrator's token names no node.
    with pytest.raises(ApiError, match="only a pod on the ConfigurationState's node"):
        lab.api.patch("ConfigurationState", f"speaker-{own}", {"metadata": metadata}, SYSTEM)
    # The status subresource is outside of the policy, but ignores metadata.
    path = path_of("ConfigurationState", f"speaker-{others[0]}", SYSTEM) + "/status"
    status, state = token.request("PATCH", path, {"metadata": metadata}, PATCH)
    assert status == 200 and ANNOTATION not in state["metadata"].get("annotations", {})
    for policy in "metallb-pod-readiness", "metallb-down-reports":
        lab.wait(lambda: lab.cluster.kubectl("get", "validatingadmissionpolicy", policy, "-o", "jsonpath={.status.observedGeneration}"),
                 60, f"the type check of {policy}")
        assert lab.cluster.kubectl("get", "validatingadmissionpolicy", policy, "-o",
                                   "jsonpath={.status.typeChecking.expressionWarnings}") == ""
