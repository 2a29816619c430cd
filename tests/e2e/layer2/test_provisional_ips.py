# SPDX-License-Identifier: Apache-2.0
"""An IP that the operator chose is replaced if another host uses it, and no other IP ever is."""

import contextlib
import ipaddress
import json
import time

import pytest

from tests.e2e.bgp.bgp_lab import peer, router_fixture, serve, wait_sessions  # noqa: F401
from tests.e2e.cli.plugin import plugin
from tests.e2e.install.metallb_resource import speakers_rolled_out
from tests.e2e.lab import SHARING, SYSTEM
from tests.e2e.layer2.other_hosts import configured_on, interface_mac
from tests.e2e.layer2.timing import FIRST_ANNOUNCEMENT_S


def pool_ips(lab, family=4):
    """Returns the first four IPs of the default pool."""
    first = ipaddress.ip_address((lab.cluster.plan.pool4() if family == 4 else lab.cluster.plan.pool6()).split("-")[0])
    return [str(first + i) for i in range(4)]


def provisional(lab, name):
    return [c["message"] for c in lab.get(name)["status"].get("conditions", []) if c["type"] == "metallb.io/Provisional"]


def wait_confirmed(lab, name, *ips):
    lab.wait(lambda: lab.addresses(name) == list(ips) and not provisional(lab, name), 30, f"the confirmation of {ips}")


def replace_all_pods(lab):
    """Like a power cut, this loses every status object and all that the processes knew."""
    lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", "-l", "component in (speaker,controller)")
    lab.wait(lambda: speakers_rolled_out(lab.cluster), 60, "the new speakers")
    lab.wait(lab.leader, 30, "a leader")
    time.sleep(2 * FIRST_ANNOUNCEMENT_S)


def repliers(lab, ip):
    return set((lab.cluster.client().ndisc if ":" in ip else lab.cluster.client().arping)(ip))


@pytest.fixture(name="host")
def host_fixture(lab):
    lab.l2()
    return lab.cluster.client("outsider")


def test_service_gets_a_working_ip(lab, host):
    """There is no pod yet. Only IPv4 is in use, and two Services share it."""
    v4, v6 = pool_ips(lab), pool_ips(lab, 6)
    with configured_on(host, *v4[:2]):
        lab.service("web", {SHARING: "key"}, ipFamilyPolicy="RequireDualStack")
        lab.service("guest", {SHARING: "key"}, port=81)
        lab.pool()
        wait_confirmed(lab, "web", v4[2], v6[0])
        wait_confirmed(lab, "guest", v4[2])
        assert not repliers(lab, v4[2])
        lab.backend("web", replicas=1)
        lab.wait_served(v4[2])
        assert [repliers(lab, ip) for ip in v4[:2]] == [{interface_mac(host)}] * 2
    assert any(f"{v4[1]} is in use by another host; the Service now has {v4[2]}" in e["message"] for e in lab.events("web", "IPDeclined"))
    lab.service("later")
    assert lab.wait_addresses("later") == [v4[3]]
    assert f"skips {v4[0]}, {v4[1]}: in use by another host" in plugin(lab, "status").stdout
    assert json.loads(plugin(lab, "status", "-o", "json").stdout)["pools"][0]["declined"] == v4[:2]


def test_only_ip_stays_unannounced_until_the_host_releases_it(lab, host):
    """The other family is announced, so the Service has a ServiceL2Status."""
    v4, v6 = pool_ips(lab)[0], pool_ips(lab, 6)[0]
    with configured_on(host, v4):
        lab.pool(addresses=[f"{v4}/32", f"{v6}/128"])
        lab.backend("web", replicas=1)
        lab.service("web", ipFamilyPolicy="RequireDualStack")
        lab.wait_event("web", "AnnouncementSuppressed")
        lab.wait_served(v6)
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "status", "daemonset/speaker", "--timeout=120s", timeout=130)
        replace_all_pods(lab)
        assert lab.addresses("web") == [v4, v6] and repliers(lab, v4) == {interface_mac(host)}
        assert not lab.events("web", "AddressConflict")
        assert lab.get("web")["metadata"]["annotations"]["metallb.io/last-allocated-ips"] == v6
    wait_confirmed(lab, "web", v4, v6)


def test_waiting_service_gets_the_ip_that_is_released(lab, host):
    kept, released, free, _ = pool_ips(lab)
    lab.pool(addresses=[f"{kept}-{free}"])
    with configured_on(host, kept):
        with configured_on(host, released):
            lab.service("first")
            wait_confirmed(lab, "first", free)
            lab.service("second")
            lab.wait_event("second", "AnnouncementSuppressed")
        wait_confirmed(lab, "second", released)


@pytest.mark.parametrize("family", [4, 6])
def test_ip_that_a_program_keeps_on_a_node(lab, family):
    """Only one node may announce. The third IP is on all nodes, like a cloud's floating IP."""
    own, other, floating, _ = pool_ips(lab, family)
    nodes = lab.cluster.nodes
    lab.l2(nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": nodes[0].name}}])
    lab.backend("web", replicas=1)
    with configured_on(nodes[0], own), configured_on(nodes[1], other), contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(configured_on(node, floating))
        lab.service("web", ipFamilies=[f"IPv{family}"])
        lab.pool(addresses=[f"{own}-{floating}"])
        wait_confirmed(lab, "web", floating)
        lab.service("second", selector={"app": "web"}, ipFamilies=[f"IPv{family}"])
        assert "another program on a node" in lab.wait_event("second", "AllocationFailed")["message"]
        assert not lab.addresses("second"), "kube-proxy would take the program's traffic"
        assert [repliers(lab, ip) for ip in (own, other)] == [{node.mac} for node in nodes[:2]]
    lab.wait_addresses("second")


def test_established_ips_stay(lab, host):
    served, requested, adopted, restored = ips = pool_ips(lab)
    lab.backend("web", replicas=1)
    lab.service("adopted", {"metallb.io/ip-allocated-from-pool": "pool"}, selector={"app": "web"})
    lab.service("served", selector={"app": "web"})
    lab.service("requested", selector={"app": "web"}, loadBalancerIP=requested)
    lab.cluster.kubectl("-n", SYSTEM, "scale", "deployment/controller", "--replicas=0")
    lab.wait(lambda: not lab.cluster.pods(SYSTEM, component="controller"), 30, "the operator's exit")
    lab.api.patch("Service", "adopted", {"status": {"conditions": None, "loadBalancer": {"ingress": [{"ip": adopted}]}}}, lab.namespace, "status")
    with configured_on(host, *ips[1:]):
        lab.cluster.kubectl("-n", SYSTEM, "scale", "deployment/controller", "--replicas=2")
        lab.wait(lambda: lab.cluster.get("ValidatingWebhookConfiguration", "metallb-webhook-configuration"), 60, "the operator")
        lab.pool()
        wait_confirmed(lab, "served", served)
        lab.service("restored", {"metallb.io/last-allocated-ips": restored}, selector={"app": "web"})
        with configured_on(host, served):
            replace_all_pods(lab)
            for name, ip in zip(("served", "requested", "adopted", "restored"), ips):
                assert lab.addresses(name) == [ip] and not lab.events(name, "IPDeclined")
                lab.wait(lambda ip=ip: len(repliers(lab, ip)) == 2, 20, f"a node's reply for {ip}")


def test_no_route_precedes_the_probe(lab, host, router):
    frr, ip = router(families="4"), pool_ips(lab)[0]
    peer(lab, frr.machine.ip4)
    wait_sessions(lab, frr)
    with configured_on(host, ip):
        serve(lab, [f"{ip}/32"], "SingleStack")
        lab.wait_event("web", "AnnouncementSuppressed")
        time.sleep(FIRST_ANNOUNCEMENT_S)
        assert not frr.route(f"{ip}/32") and not lab.events("web", "nodeAssigned")
    frr.wait_route(f"{ip}/32")


def test_route_does_not_confirm_an_ip_before_its_probe(lab, router):
    """The L2Advertisement selects its first node later."""
    host, node = lab.cluster.client("outsider"), lab.cluster.nodes[0].name
    peer(lab, router(families="4").machine.ip4)
    lab.l2(nodeSelectors=[{"matchLabels": {"edge": "yes"}}])
    with configured_on(host, pool_ips(lab)[0]):
        serve(lab, [lab.cluster.plan.pool4()], "SingleStack")
        lab.wait_event("web", "nodeAssigned", 30)
        time.sleep(FIRST_ANNOUNCEMENT_S)
        lab.cluster.kubectl("label", "node", node, "edge=yes")
        try:
            wait_confirmed(lab, "web", pool_ips(lab)[1])
        finally:
            lab.cluster.kubectl("label", "node", node, "edge-")


def test_speaker_cannot_renumber_a_routed_service(lab, router):
    peer(lab, router(families="4").machine.ip4)
    (vip,) = serve(lab, ["203.0.113.0/29"], "SingleStack")
    wait_confirmed(lab, "web", vip)
    lab.api.create({"apiVersion": "metallb.io/v1beta1", "kind": "ConfigurationState", "metadata": {"name": "forged", "namespace": SYSTEM}})
    try:
        health = {"node": "gone", "declinedVIPs": [vip], "defaultGateways": [vip, "203.0.113.1"]}
        lab.api.patch("ConfigurationState", "forged", {"status": {"health": health}}, SYSTEM, "status")
        lab.wait(lambda: lab.api.get("IPAddressPool", "routed", SYSTEM).get("status", {}).get("availableIPv4") == 6, 20, "the report's effect")
        assert lab.addresses("web") == [vip]
    finally:
        lab.api.delete("ConfigurationState", "forged", SYSTEM)
