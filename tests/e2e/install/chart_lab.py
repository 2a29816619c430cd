# SPDX-License-Identifier: Apache-2.0
"""A cluster for tests that install the Helm chart."""

import os
import subprocess

import pytest

from tests.cluster.images import plugin_path
from tests.e2e.install.bare import ROOT
from tests.e2e.lab import SYSTEM, pod_ready
from tests.helm import chart


@pytest.fixture(name="cluster")
def cluster_fixture(bare):
    """The module's cluster, without the objects of earlier tests."""
    bare.kubectl("delete", "namespace", SYSTEM, "net", "--ignore-not-found")
    bare.kubectl("delete", "service,deployment", "--all", "-n", "default")
    bare.kubectl("delete", "crd,validatingwebhookconfiguration", "--all")
    for label in ("app=metallb", "app.kubernetes.io/instance"):
        bare.kubectl("delete", "clusterrole,clusterrolebinding", "-l", label)
        bare.kubectl("delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", "-l", label)
        bare.kubectl("delete", "role,rolebinding", "-n", "kube-system", "-l", label)
    return bare


def environment(cluster):
    """Returns the environment of a cluster administrator, with the CHART of the guides."""
    path = f"{chart.binary('helm').parent}:{plugin_path().parent}:{os.environ['PATH']}"
    return {**cluster.kubectl_env(), "PATH": path, "CHART": str(chart.CHART)}


def shell(cluster, line):
    """Runs a shell command in the repository root, in that environment."""
    result = subprocess.run(line, shell=True, cwd=ROOT, capture_output=True, text=True, timeout=240, check=False, env=environment(cluster))
    assert result.returncode == 0, f"{line}\n{result.stdout}{result.stderr}"
    return result.stdout


def speakers(cluster):
    """Returns {node: image} for all Ready speakers, including MetalLB's."""
    pods = cluster.pods(SYSTEM, **{"app.kubernetes.io/name": "metallb", "app.kubernetes.io/component": "speaker"}) or cluster.pods(SYSTEM, component="speaker")
    return {pod["spec"]["nodeName"]: pod["spec"]["containers"][0]["image"] for pod in pods if pod_ready(pod)}


def all_speakers_metallb_c(cluster):
    found = speakers(cluster)
    return len(found) == len(cluster.nodes) and all("metallb-c" in image for image in found.values())


def policies(cluster):
    """The failure policies of the registered webhooks."""
    found = cluster.get("ValidatingWebhookConfiguration", "metallb-webhook-configuration") or {}
    return {hook["failurePolicy"] for hook in found.get("webhooks") or []}


def is_registered(cluster):
    """Returns whether the operator has finished registering the admission webhooks."""
    found = cluster.get("ValidatingWebhookConfiguration", "metallb-webhook-configuration") or {}
    return "Fail" in policies(cluster) and all("matchConditions" in hook for hook in found["webhooks"])
