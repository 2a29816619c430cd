# SPDX-License-Identifier: Apache-2.0
"""The check `crds` of kubectl metallb doctor, against an API server on which no operator restores the CRDs."""

import json
import subprocess

import pytest

from tests.cluster import Cluster
from tests.e2e.cli.plugin import PROGRAM, ROOT

NAMES = sorted(f"{path.stem.partition('_')[2]}.metallb.io" for path in (ROOT / "crds").glob("metallb.io_*.yaml"))
PASSED = f"all {len(NAMES)} CRDs match"


@pytest.fixture(scope="module", name="control_plane")
def control_plane_fixture():
    with Cluster(nodes=0, faults=False, images={}) as cluster:
        cluster.control_plane.stop_controllers()
        yield cluster


@pytest.fixture(name="server")
def server_fixture(control_plane):
    control_plane.kubectl("apply", "--validate=false", "-k", ROOT / "crds")
    control_plane.kubectl("wait", "--for=condition=Established", "crd", *NAMES)
    return control_plane


def check(kubeconfig):
    """Returns the severity and the message of each finding of the check."""
    result = subprocess.run([PROGRAM, "doctor", "--kubeconfig", kubeconfig, "-o", "json"], capture_output=True, text=True, timeout=60, check=False)
    return [(item["severity"], item["message"]) for item in json.loads(result.stdout) if item["check"] == "crds"]


def test_other_crds_are_not_read(server):
    """The other project's CRD is nested too deeply for the plugin's JSON parser."""
    schema = {"type": "string"}
    for _ in range(40):
        schema = {"type": "object", "properties": {"inner": schema}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    spec = {"group": "example.com", "scope": "Cluster", "names": {"plural": "dolls", "kind": "Doll"}, "versions": [version]}
    server.api.create({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "dolls.example.com"}, "spec": spec})
    try:
        ((severity, message),) = check(server.kubeconfig)
        assert severity == "ok" and message.startswith(PASSED), message
    finally:
        server.kubectl("delete", "crd", "dolls.example.com")


@pytest.mark.parametrize("missing", [NAMES[:1], NAMES], ids=["one", "all"])
def test_missing_crds(server, missing):
    server.kubectl("delete", "crd", *missing)
    assert sorted(check(server.kubeconfig)) == [("bad", f"{name} is not installed") for name in missing]


@pytest.mark.parametrize("readable, expected, text", [(NAMES, "ok", PASSED), (NAMES[:-1], "unknown", NAMES[-1])], ids=["all", "some"])
def test_permission_to_get_our_crds(server, tmp_path, readable, expected, text):
    user = f"reader-{len(readable)}"
    server.pki.issue(user, user)
    server.pki.kubeconfig(tmp_path / "kubeconfig", server.plan.api_url(), user)
    server.kubectl("create", "clusterrole", user, "--verb=get", "--resource=customresourcedefinitions", *(f"--resource-name={name}" for name in readable))
    server.kubectl("create", "clusterrolebinding", user, f"--clusterrole={user}", f"--user={user}")
    server.wait_for(lambda: server.kubectl("auth", "can-i", "get", f"crd/{NAMES[0]}", f"--as={user}", check=False).startswith("yes"), 10, "the ClusterRole")
    ((severity, message),) = check(tmp_path / "kubeconfig")
    assert severity == expected and text in message, message
