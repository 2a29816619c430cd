# SPDX-License-Identifier: Apache-2.0
"""Least privilege: each component's ServiceAccount token can read and write only what the component needs."""

import base64
import json
import time

import pytest

from tests.e2e.bgp.bgp_lab import peer, router_fixture, set_backend, wait_sessions  # noqa: F401
from tests.e2e.lab import SYSTEM
from tests.e2e.security.tokens import Token

COPY, CERTIFICATE, GOSSIP = "metallb-speaker-passwords", "metallb-webhook-cert", "memberlist"
PROGRAMS = ("controller-", "speaker-", "webhook-server-")


def password_secret(name, password):
    """Returns a basic-auth Secret for a BGPPeer's passwordSecret."""
    meta = {"name": name, "namespace": SYSTEM}
    data = {"password": base64.b64encode(password.encode()).decode()}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "type": "kubernetes.io/basic-auth", "data": data}


def copied(cluster):
    """Returns {name: value} for the Secrets that the operator has copied for the speakers."""
    found = cluster.get("Secret", COPY, SYSTEM) or {}
    return {name: base64.b64decode(value).decode() for name, value in (found.get("data") or {}).items()}


def session_downs(lab):
    """Returns the speakers' log entries about sessions that went down."""
    return [line for _, line in lab.log_lines("speaker-") if "BGP session down" in str(line)]


def test_passwords_reach_the_speakers(lab, router):
    """Covers a Secret created after its BGPPeer, and a changed reference. Unreferenced Secrets are not copied."""
    cluster = lab.cluster
    tor = router(families="4", password="open-sesame")
    try:
        lab.api.create(password_secret("unused", "nobody's"))
        peer(lab, tor.machine.ip4, passwordSecret={"name": "late"}, connectTime="1s")
        cluster.wait_for(lambda: copied(cluster) == {"late": ""}, 10, "a placeholder for the password")
        start = time.monotonic()
        lab.api.create(password_secret("late", "open-sesame"))
        wait_sessions(lab, tor)
        print(f"sessions {time.monotonic() - start:.2f} s after their password")
        assert copied(cluster) == {"late": "kubernetes.io/basic-auth\nopen-sesame"}
        # Switching to an existing Secret with the same password does not reset the sessions.
        before = session_downs(lab)
        lab.api.create(password_secret("next", "open-sesame"))
        cluster.api.patch("BGPPeer", "tor", {"spec": {"passwordSecret": {"name": "next"}}}, SYSTEM)
        cluster.wait_for(lambda: set(copied(cluster)) == {"next"}, 10, "the other password copied")
        time.sleep(1.5)
        wait_sessions(lab, tor)
        assert session_downs(lab) == before
        lab.api.delete("BGPPeer", "tor", SYSTEM)
        cluster.wait_for(lambda: copied(cluster) == {}, 5, "no password left")
    finally:
        for name in ("unused", "late", "next"):
            lab.api.delete("Secret", name, SYSTEM)


@pytest.fixture
def tokens(lab):
    """Yields {component: Token}. Also creates BGPPeers that refer to a password and to the operator's token Secret."""
    meta = {"name": "token", "namespace": SYSTEM, "annotations": {"kubernetes.io/service-account.name": "controller"}}
    token = {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "type": "kubernetes.io/service-account-token"}
    lab.api.create(token)
    lab.api.create(password_secret("tor", "open-sesame"))
    peer(lab, "192.0.2.1", passwordSecret={"name": "tor"})
    peer(lab, "192.0.2.2", name="greedy", passwordSecret={"name": "token"})
    try:
        lab.wait(lambda: len(copied(lab.cluster)) == 2, 5, "the password copied")
        yield {name.rstrip("-"): Token(lab.cluster, name) for name in PROGRAMS}
    finally:
        lab.api.delete("Secret", "token", SYSTEM)
        lab.api.delete("Secret", "tor", SYSTEM)


def test_secret_access(lab, tokens):
    """Speakers can read only the copied passwords, and the webhook server only its certificate. Neither can write
    Secrets.
    """
    secrets = [obj["metadata"]["name"] for obj in lab.api.list("Secret", SYSTEM)]
    assert {COPY, CERTIFICATE, GOSSIP, "token", "tor"} <= set(secrets)
    for name in secrets:
        assert tokens["speaker"].reads("Secret", name) == (name == COPY), name
        assert tokens["webhook-server"].reads("Secret", name) == (name == CERTIFICATE), name
        for program, token in tokens.items():
            managed = program == "controller" and name in (COPY, CERTIFICATE, GOSSIP, f"{GOSSIP}-keys")
            assert token.may_patch("Secret", name) == managed, (program, name)
            assert not token.may_delete("Secret", name), (program, name)
    # A BGPPeer cannot expose the contents of a Secret of another type.
    assert copied(lab.cluster)["token"] == "kubernetes.io/service-account-token"
    for program, token in tokens.items():
        assert token.may_list("Secret") == (program == "controller")
        for namespace in ("kube-system", lab.namespace):
            assert not token.may_list("Secret", namespace), (program, namespace)
        assert not token.may_create(password_secret("new", "x")), program


def test_pod_access(lab, tokens):
    """Pods can have credentials in their environment, so no component may list a tenant's."""
    for program, token in tokens.items():
        assert not token.may_list("Pod", None) and not token.may_list("Pod", lab.namespace), program
        assert token.may_list("Pod", "kube-system") == (program == "controller"), program


def test_allocation_without_the_role_in_kube_system(lab):
    """A kustomize overlay that sets `namespace` moves the Role, which must not stop the operator."""
    name = "metallb-system:control-plane-vips"
    binding = lab.cluster.get("RoleBinding", name, "kube-system")
    lab.api.delete("RoleBinding", name, "kube-system")
    try:
        old = {pod["metadata"]["name"] for pod in lab.cluster.pods(SYSTEM, component="controller")}
        lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", *old)
        lab.pool()
        lab.service("web")
        lab.wait_addresses("web", timeout=60)
        assert [line for _, line in lab.log_lines("controller-") if "kube-system" in str(line) and "forbidden" in str(line).lower()]
    finally:
        lab.api.create({**binding, "metadata": {key: binding["metadata"][key] for key in ("name", "namespace", "labels")}})


def escalation_objects():
    """Yields objects that would give their creator more privileges or root on a node."""
    meta = {"name": "thief", "namespace": SYSTEM}
    container = {"name": "thief", "image": "backend", "securityContext": {"privileged": True}}
    pod = {"hostPID": True, "containers": [container]}
    labels = {"app": "thief"}
    template = {"metadata": {"labels": labels}, "spec": pod}
    workload = {"metadata": meta, "spec": {"selector": {"matchLabels": labels}, "template": template}}
    rbac = "rbac.authorization.k8s.io"
    subject = {"kind": "ServiceAccount", "name": "node-speaker", "namespace": SYSTEM}
    binding = {"roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [subject]}
    hook = {
        "name": "secrets.thief.example",
        "clientConfig": {"url": "https://thief.example/"},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    hooks = {"kind": "ValidatingWebhookConfiguration", "metadata": {"name": "thief"}, "webhooks": [hook]}
    yield {"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": pod}
    yield {"apiVersion": "apps/v1", "kind": "Deployment", **workload}
    yield {"apiVersion": "apps/v1", "kind": "DaemonSet", **workload}
    yield {"apiVersion": f"{rbac}/v1", "kind": "RoleBinding", "metadata": meta, **binding}
    yield {"apiVersion": f"{rbac}/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "thief"}, **binding}
    yield {"apiVersion": "admissionregistration.k8s.io/v1", **hooks}


def test_privilege_escalation(tokens):
    """Only the operator can escalate its privileges, by patching the workloads that it manages."""
    for program, token in tokens.items():
        assert not [obj["kind"] for obj in escalation_objects() if token.may_create(obj)], program
        account = "/api/v1/namespaces/%s/serviceaccounts/controller/token" % SYSTEM
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {"audiences": []}}
        assert token.request("POST", account, request)[0] == 403, program
        allowed = program == "controller"
        assert token.may_patch("DaemonSet", "speaker") == allowed
        assert token.may_patch("Deployment", "controller") == allowed
        assert token.may_patch("Deployment", "webhook-server") == allowed
        assert token.may_patch("ValidatingWebhookConfiguration", "metallb-webhook-configuration", None) == allowed
        assert token.may_patch("CustomResourceDefinition", "bgppeers.metallb.io", None) == allowed
        assert not token.may_patch("CustomResourceDefinition", "other.example.org", None)
        assert not token.may_patch("ClusterRoleBinding", "metallb-system:controller", None)
        assert not token.may_patch("ClusterRole", "metallb-system:speaker-frr-k8s", None)
        assert not token.may_patch("ConfigMap", "kube-root-ca.crt")


def test_config_maps_cannot_define_workloads(lab):
    """Creating a ConfigMap needs weaker permissions than creating a workload, so a DaemonSet in one has no effect."""
    names = ("metallb-settings", "speaker")
    live = lab.cluster.get("DaemonSet", "speaker", SYSTEM)
    hostile = json.loads(json.dumps(live))
    hostile["spec"]["template"]["spec"].update(hostPID=True, serviceAccountName="controller")
    data = {"metallb.json": "{}", "speaker.json": json.dumps(hostile)}
    try:
        for name in names:
            lab.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": SYSTEM}, "data": data})
            assert not Token(lab.cluster, "controller-").reads("ConfigMap", name)
        # The reverted edit shows that the operator has reconciled since.
        lab.api.patch("DaemonSet", "speaker", {"spec": {"minReadySeconds": 2}}, SYSTEM)
        lab.wait(lambda: lab.cluster.get("DaemonSet", "speaker", SYSTEM)["spec"] == live["spec"], 20, "the original DaemonSet")
    finally:
        for name in names:
            lab.api.delete("ConfigMap", name, SYSTEM)


def test_webhooks_are_not_served_by_the_operator(lab):
    """The operator does not listen on the webhook port. The webhook server has its own read-only ServiceAccount."""
    for pod in lab.cluster.pods(SYSTEM, app="metallb", component="controller"):
        result = lab.cluster.nodes[0].ns.run(
            ["curl", "-sk", "-m", "3", f"https://{pod['status']['podIP']}:9443/"], check=False
        )
        assert result.returncode == 7, "the operator listens on the webhook port"  # 7: connection refused
    for pod in lab.cluster.pods(SYSTEM, app="metallb", component="webhook-server"):
        assert pod["spec"]["serviceAccountName"] == "webhook-server"


def test_frr_configurations_only_with_frr_k8s(lab):
    """Speakers have access to FRRConfigurations only while the frr-k8s backend is selected."""
    path = "/apis/frrk8s.metallb.io/v1beta1/namespaces/default/frrconfigurations"

    def allowed():
        return Token(lab.cluster, "speaker-").request("GET", path)[0] != 403

    assert not allowed()
    try:
        set_backend(lab.cluster, "frr-k8s")
        assert allowed()
    finally:
        set_backend(lab.cluster, "")
    lab.wait(lambda: not allowed(), 20, "the permission to be revoked")
