# SPDX-License-Identifier: Apache-2.0
"""Edits the MetalLB resource, and waits for the rollout."""

import subprocess

import pytest

from tests.cluster.api import path_of
from tests.cluster.images import plugin_path
from tests.e2e.lab import SYSTEM, component_ready, wait_installed

WEBHOOK_CONFIGURATION = "metallb-webhook-configuration"


def speaker_daemonset(cluster):
    return cluster.get("DaemonSet", "speaker", SYSTEM)


def speaker_spec(cluster):
    return speaker_daemonset(cluster)["spec"]["template"]["spec"]


def conditions(cluster, name="metallb"):
    """Returns the conditions of a MetalLB resource by type."""
    found = ((cluster.get("MetalLB", name, SYSTEM) or {}).get("status") or {}).get("conditions") or []
    return {item["type"]: item for item in found}


def true_condition(cluster, kind, reason=None):
    """Returns the MetalLB resource's condition of type `kind` if it is True and has the given reason, otherwise None.
    """
    found = conditions(cluster).get(kind)
    return found if found and found["status"] == "True" and reason in (None, found["reason"]) else None


def wait_available(cluster, timeout=60):
    generation = cluster.get("MetalLB", "metallb", SYSTEM)["metadata"]["generation"]

    def available():
        found = true_condition(cluster, "Available")
        return found and found["observedGeneration"] == generation

    cluster.wait_for(available, timeout, "the MetalLB resource Available")


def assert_not_available(cluster, cause):
    """Asserts that the resource is Progressing because of `cause`, and that `kubectl metallb wait` blocks."""
    cluster.wait_for(lambda: cause in (true_condition(cluster, "Progressing") or {}).get("message", ""), 60, cause)
    waited = subprocess.run(["timeout", "10", plugin_path(), "wait"], env=cluster.kubectl_env(), capture_output=True, check=False)
    assert waited.returncode == 124 and not true_condition(cluster, "Available"), waited


def patch(cluster, spec):
    cluster.api.patch("MetalLB", "metallb", {"spec": spec}, SYSTEM)


@pytest.fixture(name="installed")
def installed_fixture(cluster):
    """The shared cluster. Afterward, resets the MetalLB resource's spec and waits until it is Available."""
    try:
        yield cluster
    finally:
        found = cluster.get("MetalLB", "metallb", SYSTEM)
        if found and found.get("spec"):
            patch(cluster, dict.fromkeys(found["spec"]))
        wait_installed(cluster)
        wait_available(cluster)


def speakers_rolled_out(cluster):
    """Returns whether all speakers are up to date and available."""
    found = speaker_daemonset(cluster)
    status, nodes = found.get("status") or {}, len(cluster.nodes)
    return (
        status.get("observedGeneration") == found["metadata"]["generation"]
        and status.get("updatedNumberScheduled") == nodes
        and status.get("numberAvailable") == nodes
    )


def set_speaker_env(cluster, unmanaged, values, wait=True):
    """Sets environment variables and the unmanaged annotation on the speaker DaemonSet, which triggers a rollout."""
    env = [{"name": name, "value": value} for name, value in values.items()]
    template = {"spec": {"containers": [{"name": "speaker", "env": env}]}}
    cluster.api.request(
        "PATCH",
        path_of("DaemonSet", "speaker", SYSTEM),
        {"metadata": {"annotations": {"metallb.io/unmanaged": unmanaged}}, "spec": {"template": template}},
        content_type="application/strategic-merge-patch+json",
    )
    if wait:
        cluster.wait_for(lambda: speakers_rolled_out(cluster), 90, "the speaker rollout")
        wait_installed(cluster)


def operator_rolled_out(cluster):
    found = cluster.get("Deployment", "controller", SYSTEM)
    status, replicas = found["status"], found["spec"]["replicas"]
    current = status.get("observedGeneration") == found["metadata"]["generation"]
    return current and status.get("updatedReplicas") == replicas and component_ready(cluster, "controller", replicas)
