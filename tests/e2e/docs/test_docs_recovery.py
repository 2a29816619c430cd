# SPDX-License-Identifier: Apache-2.0
"""Follows the guides' advice for failures of an installation with the manifest, each time from the failed state."""

import contextlib
import json
import os
import re

import pytest

from tests.cluster import Cluster, cni, real
from tests.cluster.images import plugin_path
from tests.cluster.kube import ApiError
from tests.e2e.admission.webhook import DEFAULT, policies, wait_registered
from tests.e2e.cli.plugin import why
from tests.e2e.lab import SYSTEM, Lab, install, repeat_write, wait_installed
from tests.kubeadm import docs
from tests.kubeadm.node import run_shell


def run(cluster, line):
    return run_shell([], line, {**cluster.kubectl_env(), "PATH": f"{plugin_path().parent}:{os.environ['PATH']}"})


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


def test_write_after_a_node_failure():
    with Cluster(nodes=2) as cluster:
        install(cluster)
        wait_registered(cluster)
        Lab(cluster).pool()
        node = cluster.nodes[0]
        assert len({pod["spec"]["nodeName"] for pod in cluster.pods(SYSTEM, component="webhook-server")}) == 2

        def write(addresses):
            return cluster.api.patch("IPAddressPool", "pool", {"spec": {"addresses": [addresses]}}, SYSTEM)

        node.kill()
        with pytest.raises(ApiError, match="failed calling webhook"):
            for number in range(100):  # The API server chooses a replica at random.
                write(f"192.0.2.{number}/32")
        node.set_not_ready()
        assert repeat_write(lambda: write("192.0.2.0/24"))["spec"]["addresses"] == ["192.0.2.0/24"]


def test_invalid_pool(scratch):
    """The pool was created while the webhook was not registered."""
    lab = Lab(scratch)

    def create_pool():
        with contextlib.suppress(ApiError):  # The API server has not yet noticed the deletion.
            return lab.pool(addresses=["192.0.2.20-192.0.2.10"])

    def names_the_field():
        (command,) = docs.commands("how-to/alerts", "MetalLBStaleConfig")
        return "spec.addresses[0]" in run(scratch, command)

    scratch.api.delete("ValidatingWebhookConfiguration", "metallb-webhook-configuration")
    lab.wait(create_pool, 10, "the invalid pool")
    lab.service("web")
    lab.wait(lambda: any("there is no valid IPAddressPool" in event["message"] for event in lab.events("web")), 60, "the Event")
    lab.wait(names_the_field, 60, "the configuration error")
    wait_registered(scratch)
    scratch.api.patch("IPAddressPool", "pool", {"spec": {"addresses": ["192.0.2.10-192.0.2.20"]}}, SYSTEM)
    assert lab.wait_addresses("web") == ["192.0.2.10"]
    lab.wait(lambda: not names_the_field(), 60, "a valid configuration")


def test_class_separates_two_load_balancers(scratch):
    """The other load balancer serves Services without a class. The test writes their status in its place."""
    lab, lb_class = Lab(scratch), "example.com/metallb"
    theirs = f"{lab.namespace}/theirs"
    lab.pool(autoAssign=False)
    lab.l2()
    for name in "ours", "theirs":
        lab.backend(name, replicas=1)
    pool = {"metallb.io/address-pool": "pool"}
    lab.service("ours", pool)
    lab.service("theirs")
    scratch.api.patch("Service", "theirs", {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.9"}]}}}, lab.namespace, "status")
    (vip,) = lab.wait_addresses("ours")
    lab.wait_single_owner(vip)
    assert "is not announced" in why(lab, theirs).stdout

    scratch.api.patch("MetalLB", "metallb", {"spec": {"loadBalancerClass": lb_class}}, SYSTEM)
    lab.wait(lambda: "is ignored" in why(lab, theirs).stdout and not lab.owner(vip), 120, "the new class")
    assert lab.addresses("ours") == [vip]
    scratch.kubectl("-n", lab.namespace, "delete", "service", "ours")
    lab.service("ours", pool, loadBalancerClass=lb_class)
    (vip,) = lab.wait_addresses("ours", timeout=120)
    lab.wait_served(vip)
    lab.wait(lambda: scratch.client().curl(vip, timeout=1), 120, "a response")
    assert lab.addresses("theirs") == ["203.0.113.9"]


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
    page = "how-to/platforms", "Restricted priority classes"
    message = re.search(r"reports `(.*?)`", docs.section(*page))[1]
    with Cluster(nodes=1) as cluster:
        cluster.kubectl("apply", "-k", DEFAULT)
        cluster.wait_for(lambda: any(message in event["message"] for event in cluster.api.list("Event", SYSTEM)), 60, message)
        cluster.apply(docs.yaml_example(*page))
        wait_installed(cluster, 120)
