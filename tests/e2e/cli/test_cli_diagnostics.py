# SPDX-License-Identifier: Apache-2.0
"""Diagnostics on an installation whose namespace, nodes and other objects have names of the maximum length."""

import dataclasses
import re
import shlex

import pytest

from tests.cluster import Cluster
from tests.e2e.bgp.bgp_lab import MY_ASN, POOL4, POOL6, router_fixture  # noqa: F401
from tests.e2e.cli.hostile_text import HOSTILE, assert_harmless
from tests.e2e.cli.plugin import ROOT, obj
from tests.e2e.cli.status_output import TIMEOUT, cli, wait_output
from tests.e2e.lab import SYSTEM, Lab, pod_ready
from tests.support.bgp.routers import ASN

NAMESPACE, SERVICE = "n" * 63, "s" * 63


def longest(suffix):
    """Returns a name of 253 characters. The name has a dot at the position where long names are truncated to fit into a
    label value.
    """
    return ".".join(["a" * 45, "b" * 63, "c" * 63, "d" * 63, suffix.rjust(15, "e")])


@pytest.fixture(scope="module")
def installation():
    cluster = Cluster(nodes=2, faults=False)
    cluster.node_plans = [dataclasses.replace(plan, name=longest(plan.name)) for plan in cluster.node_plans]
    with cluster:
        manifests = cluster.kubectl("kustomize", ROOT / "config/default")
        cluster.apply(re.sub(rf"{SYSTEM}(?!:)", NAMESPACE, manifests))
        cluster.wait_for(lambda: sum(map(pod_ready, cluster.pods(NAMESPACE, app="metallb"))) == 6, 2 * TIMEOUT, "all pods Ready")
        cluster.wait_for(lambda: "ok    webhook" in cli(cluster, "doctor", "-n", NAMESPACE)[1], TIMEOUT, "the webhook", 1)
        create(cluster, "IPAddressPool", longest("lan"), addresses=[cluster.plan.pool4()])
        create(cluster, "L2Advertisement", longest("lan"), serviceSelectors=[{"matchLabels": {"mode": "l2"}}])
        yield cluster


@pytest.fixture
def lab(installation):
    instance = Lab(installation)
    yield instance
    for kind, namespace in (("Service", instance.namespace), ("BGPPeer", NAMESPACE)):
        for item in instance.api.list(kind, namespace):
            instance.api.delete(kind, item["metadata"]["name"], namespace)


def create(cluster, kind, name, **spec):
    cluster.api.create(obj(kind, name, spec, "metallb.io/v1beta2" if kind == "BGPPeer" else "metallb.io/v1beta1", NAMESPACE))


def layer2_service(lab, name, port=80):
    service = lab.service_object(name, port, selector={"app": "web"})
    service["metadata"].update(labels={"mode": "l2"}, annotations={"metallb.io/allow-shared-ip": "s3cret"})
    lab.api.create(service)
    return lab.wait_addresses(name)[0]


def test_a_shared_ip_with_service_selectors_is_served_and_reported(lab):
    lab.backend("web", replicas=1)
    ip = layer2_service(lab, SERVICE)
    assert layer2_service(lab, "other", 81) == ip
    owner = lab.wait_single_owner(ip)
    for port in (80, 81):
        curl = ["curl", "-sfm2", f"http://{ip}:{port}/"]
        lab.wait(lambda: lab.cluster.client().run(curl, check=False).returncode == 0, TIMEOUT, f"a response on port {port}")
    wait_output(lab, ["status"], 0, f"{SERVICE} {ip} {owner.name}", f"other {ip} {owner.name}")
    wait_output(lab, ["why", SERVICE, "-n", lab.namespace], 0, f"node {owner.name} reports announcing")
    wait_output(lab, ["status", "-n", "default"], 1, f"Fix: kubectl metallb status -n {NAMESPACE}")


def test_deleted_configuration_states_are_recreated(lab):
    def valid():
        return sum(state.get("status", {}).get("result") == "Valid" for state in lab.api.list("ConfigurationState", NAMESPACE))

    lab.wait(lambda: valid() == 3, TIMEOUT, "the states of the operator and both speakers")
    for state in lab.api.list("ConfigurationState", NAMESPACE):
        lab.api.delete("ConfigurationState", state["metadata"]["name"], NAMESPACE)
    lab.wait(lambda: valid() == 3, TIMEOUT, "the states recreated")


def test_hostile_annotations_are_escaped_warnings(lab):
    lab.service("pool", {"metallb.io/address-pool": HOSTILE})
    lab.service("ips", {"metallb.io/loadBalancerIPs": HOSTILE})
    wait_output(lab, ["status"], 0, f"WARN {lab.namespace}/pool", f"WARN {lab.namespace}/ips")
    for args, status in ((["status"], 0), (["doctor"], 0), (["plan", "--cluster"], 0), (["why", f"{lab.namespace}/pool"], 1)):
        for output in ([], ["-o", "json"], ["-o", "yaml"]):
            assert_harmless(wait_output(lab, args + output, status, "forged"))


def test_only_routes_that_the_router_receives_are_reported(lab, router):
    cluster, peer, why = lab.cluster, longest("tor"), ["why", f"{lab.namespace}/web"]
    frr = router(families="4", password="sesame")
    cluster.kubectl("-n", NAMESPACE, "create", "secret", "generic", longest("key"), "--type=kubernetes.io/basic-auth",
                    "--from-literal=password=sesame\n")
    create(cluster, "IPAddressPool", "routed", addresses=[POOL4, POOL6], autoAssign=False)
    create(cluster, "BGPAdvertisement", "routed", ipAddressPools=["routed"])
    create(cluster, "BGPPeer", peer, myASN=MY_ASN, peerASN=ASN, peerAddress=frr.machine.ip4, connectTime="1s",
           passwordSecret={"name": longest("key")})
    lab.backend("web", replicas=1)
    lab.service("web", {"metallb.io/address-pool": "routed"}, ipFamilyPolicy="RequireDualStack")
    ip4, ip6 = lab.wait_addresses("web", 2)
    assert f"{ip4}/32 to" not in wait_output(lab, why, 1, f"{ip4}/32 is not sent", "password contains a newline")
    lab.wait(lambda: any(e["involvedObject"]["name"] == peer for e in lab.api.list("Event", NAMESPACE)), TIMEOUT, "an Event on the peer")

    lab.api.patch("MetalLB", "metallb", {"spec": {"bgpBackend": "frr"}}, NAMESPACE)  # this backend accepts a password that ends in a newline
    frr.wait_route(f"{ip4}/32", TIMEOUT)
    wait_output(lab, ["status"], 1, "2 of 2 sessions up", f"({ip6}) is not announced", "Fix: set spec.dualStackAddressFamily")
    assert f"{ip6}/128 to" not in wait_output(lab, why, 1, f"{ip4}/32 to", "dualStackAddressFamily")

    lab.api.patch("BGPPeer", peer, {"spec": {"dualStackAddressFamily": True}}, NAMESPACE)
    wait_output(lab, ["status"], 1, f"({ip6}) is not announced", "the router did not negotiate")
    assert f"{ip6}/128 to" not in wait_output(lab, why, 1, f"{ip4}/32 to", "the router did not negotiate")
    assert not frr.route(f"{ip6}/128")

    dual = router(machine="dual", password="sesame")
    lab.api.patch("BGPPeer", peer, {"spec": {"peerAddress": dual.machine.ip4}}, NAMESPACE)
    dual.wait_route(f"{ip6}/128", TIMEOUT)
    wait_output(lab, why, 0, f"{ip4}/32 to", f"{ip6}/128 to")


def test_pod_security_is_diagnosed_and_the_advice_works(lab):
    lab.backend("web", replicas=1)
    layer2_service(lab, "web")
    lab.cluster.kubectl("label", "--overwrite", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=baseline")
    lab.cluster.kubectl("-n", NAMESPACE, "delete", "pods", "-l", "component=speaker", "--wait=false")
    for args in (["why", f"{lab.namespace}/web"], ["doctor"], ["status"]):
        out = wait_output(lab, args, 1, "PodSecurity")
    lab.cluster.kubectl(*shlex.split(re.search("Run: kubectl (label .*)", out)[1]))
    wait_output(lab, ["status"], 0, "speakers 2 of 2 Ready")
