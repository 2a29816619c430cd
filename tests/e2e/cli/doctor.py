# SPDX-License-Identifier: Apache-2.0
"""Runs `kubectl metallb doctor`, and creates the workloads that it inspects."""

import json
import os
import subprocess

import pytest

from tests.e2e.cli.plugin import PROGRAM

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
    """Runs `kubectl metallb doctor`. Returns the exit status and stdout."""
    result = subprocess.run(
        [PROGRAM, "doctor", "--kubeconfig", cluster.kubeconfig, *args],
        capture_output=True,
        text=True,
        timeout=60,
        env={**os.environ, "NO_COLOR": "1"},
    )
    assert result.stderr == ""
    return result.returncode, result.stdout


def doctor_findings(cluster):
    """Runs `kubectl metallb doctor`. Returns the exit status and {check: [(severity, message)]}."""
    status, out = run_doctor(cluster, "-o", "json")
    found = {}
    for item in json.loads(out):
        found.setdefault(item["check"], []).append((item["severity"], item["message"]))
    severities = {severity for rows in found.values() for severity, _ in rows}
    if "bad" in severities:
        assert status == 1, out
    else:
        assert status == (2 if "unknown" in severities else 0), out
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


@pytest.fixture(name="proxy_config")
def proxy_config_fixture(cluster):
    meta = {"name": "kube-proxy", "namespace": "kube-system"}
    cluster.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"config.conf": PROXY}})
    yield
    cluster.api.delete("ConfigMap", "kube-proxy", "kube-system")
