# SPDX-License-Identifier: Apache-2.0
"""Changes in turn each setting that affects allocation or announcement, with Helm and with the manifest, and compares the
plugin's commands with what the cluster does.
"""

import json
import subprocess
import time

import pytest

from tests.cluster import Cluster
from tests.cluster.images import helper_images, product_image
from tests.e2e.bgp.frrk8s_lab import crd_apply
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install.bare import ROOT, addresses, custom, workload
from tests.e2e.lab import SYSTEM, install
from tests.e2e.layer2.announcements import EXCLUDE
from tests.e2e.layer2.timing import PREEMPTION_S
from tests.helm import chart

CLASS = "example.org/lb"
SERVICES = 8


class Installation:
    def __init__(self, cluster, uses_helm):
        self.cluster, self.uses_helm = cluster, uses_helm
        if uses_helm:
            self.helm("install", "--create-namespace")
        else:
            install(cluster)

    def helm(self, verb, *args):
        subprocess.run([chart.binary("helm"), verb, "metallb", ROOT / "config/helm", "-n", SYSTEM, "--wait", *args],
                       env=self.cluster.kubectl_env(), check=True, capture_output=True, timeout=300)

    def change(self, value, spec, flag):
        """Sets a Helm value or fields of the MetalLB resource, and waits until all speakers run with `flag`."""
        if self.uses_helm:
            self.helm("upgrade", "--reuse-values", "--set", value)
        else:
            self.cluster.api.patch("MetalLB", "metallb", {"spec": spec}, SYSTEM)
        self.cluster.wait_for(lambda: any(flag in json.dumps(found["spec"]) for found in self.cluster.api.list("DaemonSet", SYSTEM)),
                              60, flag)
        assert self.plugin("wait").returncode == 0

    def plugin(self, *args, stdin=None):
        return subprocess.run([PROGRAM, *args], env=self.cluster.kubectl_env(), input=stdin, capture_output=True, text=True,
                              timeout=300, check=False)

    def plan(self, *manifests):
        """Returns {Service: (IPs, layer 2 owners)}."""
        items = json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests})
        report = json.loads(self.plugin("plan", "--cluster", "-o", "json", *(["-"] if manifests else []), stdin=items).stdout)
        assert [found for found in report["findings"] if found["kind"] == "Service"] == []
        return {s["name"]: (s["addresses"], [item["node"] for item in s["layer2"]]) for s in report["services"]}

    def owners(self, name):
        statuses = [found.get("status", {}) for found in self.cluster.api.list("ServiceL2Status", SYSTEM)]
        return [status["node"] for status in statuses if status.get("serviceName") == name]

    def assert_agreement(self, names, announced):
        """The commands cover exactly the Services in `names`, and report their actual IPs and owners."""
        self.cluster.wait_for(lambda: all(len(self.owners(name)) == announced for name in names), 60, "the announcements")
        actual = {name: (addresses(self.cluster, name), self.owners(name)) for name in names}
        assert self.plan() == actual
        status = json.loads(self.plugin("status", "-o", "json").stdout)
        assert {s["name"]: (s["addresses"], [by["node"] for by in s["announcedBy"]]) for s in status["services"]} == actual
        why = self.plugin("why", f"default/{names[0]}", "-o", "json")
        assert [item["node"] for item in json.loads(why.stdout)["layer2"]] == actual[names[0]][1]
        assert why.returncode == (not announced)
        doctor = json.loads(self.plugin("doctor", "-o", "json").stdout)
        assert [item["severity"] for item in doctor if item["check"] == "announced"] == ["ok" if announced else "bad"]


def service(name, **spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "default"},
            "spec": {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}], **spec}}


def assert_backend_is_followed(site):
    """Only the built-in backend accepts per-node values."""
    peer = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM},
            "spec": {"peerAddressFrom": {"defaultGateway": "IPv4"}, "myASN": 64512, "peerASN": 64513}}

    def accepted():
        """Returns the plugin's prediction and the webhook's decision."""
        applied = subprocess.run(["kubectl", "apply", "--dry-run=server", "-f", "-"], input=json.dumps(peer), text=True,
                                 env=site.cluster.kubectl_env(), capture_output=True, timeout=60, check=False)
        return site.plugin("plan", "--cluster", "-", stdin=json.dumps(peer)).returncode == 0, applied.returncode == 0

    assert accepted() == (True, True)
    crd_apply(site.cluster)
    site.change(f"frrk8s.external=true,frrk8s.namespace={SYSTEM}",
                {"bgpBackend": "frr-k8s-external", "frrk8sConfig": {"namespace": SYSTEM}}, "frr-k8s")
    site.cluster.wait_for(lambda: accepted() == (False, False), 60, "both to reject the BGPPeer")


# (Helm value, spec of the MetalLB resource, text in the DaemonSets, text that appears in doctor's output or vanishes from it)
OTHER_SETTINGS = [
    ("dataPlane.enabled=false", {"dataPlane": {"enabled": False}}, '["NET_RAW"]', "the data plane is disabled"),
    ("dataPlane.enabled=true", {"dataPlane": {"enabled": True}}, "--data-plane", "the data plane is disabled"),
    ("nodeChecks.enabled=true", {"nodeChecks": {"enabled": True}}, "metallb-canary", "nodeChecks is off"),
    ("markPodsNotReady=true", {"markPodsNotReady": True}, "--mark-pods-not-ready", "markPodsNotReady has no effect"),
    ("speaker.settings.heartbeatPort=0", {"speakerConfig": {"heartbeatPort": 0}}, "--heartbeat-port=0", None),
]


def assert_other_settings_are_followed(site):
    for value, spec, flag, text in OTHER_SETTINGS:
        before = site.plugin("doctor").stdout
        site.change(value, spec, flag)
        site.assert_agreement(["classed"], announced=True)
        if text:
            site.cluster.wait_for(lambda: (text in site.plugin("doctor").stdout) != (text in before), 60, f"doctor to follow {value}")
    assert_backend_is_followed(site)


def assert_resource_is_ignored(site):
    resource = {"apiVersion": "metallb.io/v1beta1", "kind": "MetalLB", "metadata": {"name": "metallb", "namespace": SYSTEM},
                "spec": {"loadBalancerClass": "example.org/other"}}
    applied = subprocess.run(["kubectl", "apply", "-f", "-"], input=json.dumps(resource), env=site.cluster.kubectl_env(),
                             capture_output=True, text=True, timeout=60, check=True)
    assert "the MetalLB resource is ignored" in applied.stderr
    assert "the MetalLB resource is ignored" in site.plugin("status").stdout
    site.cluster.api.create(service("later", loadBalancerClass=CLASS))
    site.assert_agreement(["classed", "later"], announced=True)


@pytest.mark.parametrize("uses_helm", [False, pytest.param(True, marks=chart.requires_helm())], ids=["manifest", "helm"])
def test_commands_follow_each_setting(uses_helm):
    with Cluster(nodes=2, images={"metallb-c": product_image(), **helper_images()}, faults=False) as cluster:
        site = Installation(cluster, uses_helm)
        for node in cluster.nodes:
            cluster.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: ""}}})
        custom(cluster, "IPAddressPool", "pool", {"addresses": [cluster.plan.pool4()]})
        custom(cluster, "L2Advertisement", "l2", {})
        workload(cluster, "web")
        names = [f"web{number}" for number in range(SERVICES)]
        for name in names:
            cluster.api.create(service(name))
        cluster.wait_for(lambda: all(addresses(cluster, name) for name in names), 30, "the IPs")
        cluster.wait_for(lambda: EXCLUDE in site.plugin("status").stdout, 60, "ready endpoints")
        site.assert_agreement(names, announced=False)

        site.change("speaker.ignoreExcludeLB=true", {"speakerConfig": {"ignoreExcludeLB": True}}, "--ignore-exclude-lb")
        time.sleep(PREEMPTION_S)
        for selectors in [{"matchLabels": {"kubernetes.io/hostname": "node1"}}], None:
            cluster.api.patch("L2Advertisement", "l2", {"spec": {"nodeSelectors": selectors}}, SYSTEM)
            cluster.wait_for(lambda: all(site.owners(name) == ["node1"] for name in names), 60, "all VIPs on node1")
            site.assert_agreement(names, announced=True)
            output = site.plugin("rebalance").stdout
            moved = sum(site.owners(name) != ["node1"] for name in names)
            assert output.splitlines()[-1].startswith(f"{moved} Service") and bool(moved) == (selectors is None), output

        site.change(f"loadBalancerClass={CLASS}", {"loadBalancerClass": CLASS}, CLASS)
        classed = service("classed", loadBalancerClass=CLASS)
        predicted, _ = site.plan(classed)["classed"]
        cluster.api.create(classed)
        assert cluster.wait_for(lambda: addresses(cluster, "classed"), 60, "an IP") == predicted
        site.assert_agreement(["classed"], announced=True)
        assert_other_settings_are_followed(site)
        if uses_helm:
            assert_resource_is_ignored(site)
