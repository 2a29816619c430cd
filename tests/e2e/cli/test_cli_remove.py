# SPDX-License-Identifier: Apache-2.0
"""`kubectl metallb remove` changes only an installation from the manifest in the namespace that it names."""

import subprocess

import pytest

from tests.cluster import Cluster
from tests.e2e.admission.webhook import wait_registered
from tests.e2e.cli.plugin import PROGRAM, obj
from tests.e2e.lab import SYSTEM, install
from tests.helm import chart

REGISTRATION = "ValidatingWebhookConfiguration", "metallb-webhook-configuration"
KEPT = "is ready to be uninstalled; pools and CRDs were kept"


def reinstall(cluster):
    cluster.apply(obj("MetalLB", "metallb", {}))
    cluster.kubectl("-n", SYSTEM, "scale", "deployment", "webhook-server", "--replicas=1")
    wait_registered(cluster)


@pytest.fixture(scope="module")
def site():
    with Cluster(nodes=1) as cluster:
        install(cluster)
        wait_registered(cluster)
        yield cluster


def remove(cluster, *args):
    return subprocess.run([PROGRAM, "remove", *args], env=cluster.kubectl_env(), capture_output=True, text=True, timeout=120, check=False)


def assert_rejected(cluster, namespace, reason):
    def state():
        kinds = "metallbs,daemonsets,deployments,validatingwebhookconfigurations"
        return cluster.kubectl("get", kinds, "-A", "-o", "custom-columns=NAME:.metadata.name,UID:.metadata.uid,REPLICAS:.spec.replicas")

    before, result = state(), remove(cluster, "-n", namespace)
    assert (result.returncode, result.stdout, state()) == (2, "", before) and reason in result.stderr, result.stderr


def namespace_without_pods(cluster, name):
    cluster.kubectl("create", "namespace", name)
    cluster.kubectl("-n", name, "create", "quota", "none", "--hard=pods=0")


@pytest.mark.parametrize("namespace, reason", [("default", "namespace default has no installation"), ("", "the namespace is empty")])
def test_other_namespace(site, namespace, reason):
    assert_rejected(site, namespace, reason)


@chart.requires_helm()
def test_helm_release(site):
    namespace_without_pods(site, "helm")
    site.apply(*(item for (kind, _), item in chart.render(None, "--namespace=helm").items() if kind in ("Deployment", "DaemonSet")))
    assert_rejected(site, "helm", "use helm uninstall")
    site.kubectl("-n", "helm", "delete", "deployment", "metallb-controller")
    assert_rejected(site, "helm", "DaemonSet helm/metallb-speaker does not belong to metallb-c's manifest")


def test_speakers_of_metallb(site):
    """A MetalLB resource in that namespace would be the MetalLB Operator's."""
    namespace_without_pods(site, "theirs")
    labels = {"app": "metallb", "component": "speaker"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "speaker", "image": "quay.io/metallb/speaker:v0.16.1"}]}}
    site.apply(obj("DaemonSet", "speaker", {"selector": {"matchLabels": labels}, "template": template}, "apps/v1", "theirs"))
    assert_rejected(site, "theirs", "DaemonSet theirs/speaker does not belong")


def test_reports_only_what_it_did(site, request):
    request.addfinalizer(lambda: reinstall(site))
    result = remove(site)
    assert (result.returncode, result.stdout.splitlines()) == (0, [
        f"deleted MetalLB {SYSTEM}/metallb", f"scaled Deployment {SYSTEM}/webhook-server to 0", f"deleted DaemonSet {SYSTEM}/speaker",
        f"deleted {' '.join(REGISTRATION)}", f"{SYSTEM} {KEPT}"]), result.stderr
    assert not site.get("DaemonSet", "speaker", SYSTEM) and not site.get(*REGISTRATION)
    assert remove(site).stdout == f"{SYSTEM} {KEPT}\n"
