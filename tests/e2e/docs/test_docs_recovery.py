# SPDX-License-Identifier: Apache-2.0
"""Follows the guides' advice for a failed installation with the manifest, each time from the failed state."""

import json
import os
import re

import pytest

from tests.cluster import Cluster, cni, real
from tests.cluster.images import build_directory
from tests.e2e.admission.webhook import DEFAULT, policies, wait_registered
from tests.e2e.lab import SYSTEM, install, wait_installed
from tests.kubeadm import docs
from tests.kubeadm.node import run_shell


def run(cluster, line):
    return run_shell([], line, {**cluster.kubectl_env(), "PATH": f"{build_directory() / 'operator/cli'}:{os.environ['PATH']}"})


@pytest.fixture
def scratch():
    with Cluster(nodes=1) as cluster:
        install(cluster)
        wait_registered(cluster)
        yield cluster


def test_webhook_port_is_blocked(scratch):
    pool = docs.yaml_example("how-to/pools", "Allocate from a pool only on request")
    with cni.rules(scratch.nodes[0].ns, "prerouting", "tcp dport 9443 drop", "inet", -400):
        with pytest.raises(RuntimeError, match="failed calling webhook"):
            scratch.apply(pool)
        run(scratch, *docs.commands("how-to/troubleshooting", 'Writes fail with "failed calling webhook"'))
        scratch.wait_for(lambda: set(policies(scratch)) == {"Ignore"}, 120, "the new failure policy")
        scratch.apply(pool)


def test_uninstall_without_the_operator(scratch):
    """The operator's pods are replaced by pods that cannot start, so the webhooks stay registered."""
    scratch.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=pods=0")
    scratch.kubectl("-n", SYSTEM, "delete", "pods", "-l", "component=controller")
    assert policies(scratch)
    heading = "Uninstall with the manifest"
    run(scratch, re.search(r"If the operator no longer runs, use `(.*?)`", docs.section("how-to/upgrade", heading))[1])
    scratch.wait_for(lambda: not scratch.pods(SYSTEM, component="speaker"), 60, "deletion of the speakers")
    assert not policies(scratch)
    run(scratch, docs.commands("how-to/upgrade", heading)[-1].replace("-f metallb-c.yaml", f"-k {DEFAULT}"))
    assert not scratch.get("Namespace", SYSTEM)


def test_priority_classes_need_a_quota(monkeypatch, tmp_path):
    """The API server limits the priority classes to namespaces with a quota for them."""
    scope = {"scopeName": "PriorityClass", "operator": "In", "values": ["system-node-critical", "system-cluster-critical"]}
    limits = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "ResourceQuotaConfiguration",
              "limitedResources": [{"resource": "pods", "matchScopes": [scope]}]}
    (tmp_path / "admission.json").write_text(json.dumps({
        "apiVersion": limits["apiVersion"], "kind": "AdmissionConfiguration", "plugins": [{"name": "ResourceQuota", "configuration": limits}],
    }))
    flags = real.RealControlPlane._apiserver_flags
    monkeypatch.setattr(real.RealControlPlane, "_apiserver_flags",
                        lambda self: [*flags(self), f"--admission-control-config-file={tmp_path / 'admission.json'}"])
    page = "how-to/installation", "Allow the priority classes"
    message = re.search(r"reports `(.*?)`", docs.section(*page))[1]
    with Cluster(nodes=1) as cluster:
        cluster.kubectl("apply", "-k", DEFAULT)
        cluster.wait_for(lambda: any(message in event["message"] for event in cluster.api.list("Event", SYSTEM)), 60, message)
        cluster.apply(docs.yaml_example(*page))
        wait_installed(cluster, 120)
