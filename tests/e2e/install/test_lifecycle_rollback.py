# SPDX-License-Identifier: Apache-2.0
"""Stored values that only a later version knows, as after a rollback."""

import subprocess
import time

import pytest

from tests.cluster import Cluster
from tests.cluster.kube import ApiError
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install.metallb_resource import speakers_rolled_out, true_condition
from tests.e2e.lab import SYSTEM, Lab, install, pod_ready, wait_installed

CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
SPEC = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties"
CLASS = "example.org/lan"


@pytest.fixture(scope="module")
def site():
    """A cluster with the CRDs of a later version, and a layer 2 VIP of a load balancer class."""
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        widen(cluster, "l2advertisements", "add", "conflictPolicy/enum/-", "Defend")
        widen(cluster, "l2advertisements", "replace", "preferredNodeSelectors/items/properties/weight/maximum", 1000)
        widen(cluster, "metallbs", "add", "logLevel/enum/-", "trace")
        replace_speakers(cluster, lambda: cluster.api.patch("MetalLB", "metallb", {"spec": {"loadBalancerClass": CLASS}}, SYSTEM))
        lab = Lab(cluster)
        lab.pool(addresses=[cluster.plan.pool4()])
        lab.l2()
        lab.backend("web", replicas=1)
        lab.service("web", loadBalancerClass=CLASS)
        (vip,) = lab.wait_addresses("web")
        lab.wait_single_owner(vip)
        yield lab, vip


def widen(cluster, plural, op, path, value):
    body = [{"op": op, "path": f"{SPEC}/{path}", "value": value}]
    cluster.api.request("PATCH", f"{CRDS}/{plural}.metallb.io", body, content_type="application/json-patch+json")


def store(cluster, kind, name, spec):
    """Checks that the webhook denies the change, and then stores it as the webhook of a later version would."""
    def patch():
        try:
            cluster.api.patch(kind, name, {"spec": spec}, SYSTEM)
            return "stored"
        except ApiError as error:
            return str(error)

    assert "denied the request" in patch()

    def bypass():
        # The operator restores the configuration until it has stopped.
        cluster.kubectl("delete", "validatingwebhookconfiguration", "--all")
        return patch() == "stored"

    cluster.kubectl("-n", SYSTEM, "scale", "deployment/controller", "--replicas=0")
    cluster.wait_for(bypass, 60, "the value to be stored")
    cluster.kubectl("-n", SYSTEM, "scale", "deployment/controller", "--replicas=2")
    wait_installed(cluster, 120)


def speakers(cluster):
    return {pod["metadata"]["name"]: pod for pod in cluster.pods(SYSTEM, component="speaker")}


def restart(cluster):
    cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")


def replace_speakers(cluster, action):
    old = set(speakers(cluster))
    action()
    cluster.wait_for(lambda: not old & set(speakers(cluster)) and speakers_rolled_out(cluster), 180, "new speakers")


def reporters(cluster, *words):
    """Returns the names of the ConfigurationStates whose errors contain all the words."""
    states = cluster.api.list("ConfigurationState", SYSTEM)
    return [s["metadata"]["name"] for s in states if all(word in s.get("status", {}).get("errorSummary", "") for word in words)]


def assert_plugin_reports(cluster, *words):
    for command in "status", "doctor":
        done = subprocess.run([PROGRAM, command], env=cluster.kubectl_env(), text=True, capture_output=True, check=False)
        assert done.returncode == 1 and all(word in done.stdout for word in words), done.stdout + done.stderr


def test_optional_field_falls_back(site):
    lab, vip = site
    cluster, words = lab.cluster, ("L2Advertisement", "l2", "spec.conflictPolicy", "Defend")
    store(cluster, "L2Advertisement", "l2", {"conflictPolicy": "Defend"})
    replace_speakers(cluster, lambda: restart(cluster))
    lab.wait_single_owner(vip)
    lab.wait(lambda: len(reporters(cluster, *words)) == 3, 30, "every speaker's report")
    assert_plugin_reports(cluster, *words)
    cluster.api.patch("L2Advertisement", "l2", {"spec": {"conflictPolicy": None}}, SYSTEM)
    lab.wait(lambda: not reporters(cluster, *words), 30, "the reports to end")


def test_rollout_stops_until_the_object_is_repaired(site):
    lab, vip = site
    cluster, words = lab.cluster, ("L2Advertisement", "l2", "spec.preferredNodeSelectors[0].weight", "500")
    store(cluster, "L2Advertisement", "l2", {"preferredNodeSelectors": [{"weight": 500, "preference": {}}]})
    lab.wait(lambda: len(reporters(cluster, *words)) == 3, 30, "every speaker's report")
    assert lab.owner(vip), "running speakers apply the previous version"

    old = set(speakers(cluster))
    restart(cluster)
    lab.wait(lambda: any("stop the rollout" in str(line) for _, line in lab.log_lines("speaker-")), 90, "the first new speaker")
    time.sleep(10)
    assert [pod_ready(pod) for name, pod in speakers(cluster).items() if name not in old] == [False]
    assert len(old & set(speakers(cluster))) == 2
    lab.wait_single_owner(vip)
    assert_plugin_reports(cluster, *words)

    cluster.api.patch("L2Advertisement", "l2", {"spec": {"preferredNodeSelectors": None}}, SYSTEM)
    cluster.wait_for(lambda: not old & set(speakers(cluster)) and speakers_rolled_out(cluster), 180, "the rollout to finish")
    lab.wait_single_owner(vip)


def test_speakers_start_without_a_rollout(site):
    """As after a power cut: the other objects must be applied, and the speakers must become Ready."""
    lab, vip = site
    cluster = lab.cluster
    lab.l2("other")
    store(cluster, "L2Advertisement", "other", {"preferredNodeSelectors": [{"weight": 500, "preference": {}}]})
    replace_speakers(cluster, lambda: cluster.kubectl("-n", SYSTEM, "delete", "pods", "-l", "component=speaker"))
    lab.wait_single_owner(vip)
    cluster.kubectl("-n", SYSTEM, "delete", "l2advertisement", "other")


def test_setting_leaves_the_speakers_and_the_class_unchanged(site):
    lab, vip = site
    cluster, words = lab.cluster, ("MetalLB", "metallb", "spec.logLevel", "trace")
    old = set(speakers(cluster))
    store(cluster, "MetalLB", "metallb", {"logLevel": "trace"})
    lab.wait(lambda: true_condition(cluster, "Degraded", "InvalidSpec"), 60, "the condition")
    lab.wait(lambda: reporters(cluster, *words) == ["controller"], 30, "the operator's report")
    assert_plugin_reports(cluster, *words)
    lab.service("second", loadBalancerClass=CLASS)
    lab.wait_addresses("second")
    assert lab.addresses("web") == [vip] and set(speakers(cluster)) == old
    cluster.api.patch("MetalLB", "metallb", {"spec": {"logLevel": None}}, SYSTEM)
    lab.wait(lambda: not reporters(cluster, *words), 30, "the report to end")
