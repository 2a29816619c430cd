# SPDX-License-Identifier: Apache-2.0
"""Dual-stack Services with IPs from two pools. Each IP is announced according to its own pool's advertisements."""

import subprocess
import time

import pytest

from tests.e2e.bgp.bgp_lab import POOL4, POOL6, host_prefix, paths, peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.lab import SHARING, SYSTEM
from tests.e2e.layer2.announcements import statuses
from tests.kubeadm import docs


def two_pools(lab):
    lab.pool("four", [lab.cluster.plan.pool4()])
    lab.pool("six", [lab.cluster.plan.pool6()])


def only_on(*nodes):
    """Returns nodeSelectors that match these nodes."""
    return [{"matchLabels": {"kubernetes.io/hostname": node.name}} for node in nodes]


def wait_both(lab, name="web", port=80):
    """Waits until both VIPs serve HTTP. Returns them, IPv4 first."""
    addresses = sorted(lab.wait_addresses(name, 2), key=lambda text: ":" in text)
    client = lab.cluster.client()
    for address in addresses:
        lab.wait(lambda vip=address: client.curl(vip, port), 10, f"HTTP from {address}")
    return addresses


def status_nodes(lab, name="web"):
    return sorted(item["status"]["node"] for item in statuses(lab, name))


def test_one_advertisement_for_all(lab):
    """One node owns both VIPs and has one status object. Only RequireDualStack combines two pools."""
    two_pools(lab)
    lab.l2()
    lab.backend("web")
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    lab.service("prefer", ipFamilyPolicy="PreferDualStack")
    v4, v6 = wait_both(lab, "web")
    owner = lab.wait_single_owner(v4)
    assert lab.wait_single_owner(v6) == owner
    lab.wait(lambda: status_nodes(lab) == [owner.name], 5, "one status object")
    assert len(lab.addresses("prefer")) == 1


def test_internal_service_gets_no_public_ip(lab):
    lab.pool("internal", ["10.9.0.10/32"], serviceAllocation={"namespaces": [lab.namespace]})
    lab.pool("public")
    lab.wait(lambda: lab.api.get("IPAddressPool", "public", SYSTEM).get("status"), 30, "the operator to load the public pool")
    lab.service("web", ipFamilyPolicy="PreferDualStack")
    assert lab.wait(lambda: lab.addresses("web"), 30, "an IP") == ["10.9.0.10"]


@pytest.mark.full
def test_preparation_for_a_rollback(lab):
    """The guide's command finds the Services with IPs from two pools, and its remedy keeps their first IP."""
    def listed():
        (command,) = (line for line in docs.commands("how-to/migration-rollback", "Roll back to MetalLB") if "get services" in line)
        text = subprocess.run(command, shell=True, env=lab.cluster.kubectl_env(), capture_output=True, text=True, check=True).stdout
        return {line.split()[1] for line in text.splitlines() if "," in line}

    two_pools(lab)
    ip4, ip6 = (pool.split("-")[0] for pool in (lab.cluster.plan.pool4(), lab.cluster.plan.pool6()))
    lab.service("requested", {"metallb.io/loadBalancerIPs": f"{ip4},{ip6}"}, ipFamilyPolicy="RequireDualStack")
    lab.wait_addresses("requested", 2)
    lab.service("automatic", ipFamilyPolicy="RequireDualStack")
    (first,) = (ip for ip in lab.wait_addresses("automatic", 2) if ":" not in ip)
    lab.wait(lambda: listed() == {"requested", "automatic"}, 10, "both Services")
    single_stack = {"spec": {"ipFamilyPolicy": "SingleStack"}}
    lab.api.patch("Service", "automatic", single_stack, lab.namespace)
    lab.api.patch("Service", "requested", {**single_stack, "metadata": {"annotations": {"metallb.io/loadBalancerIPs": ip4}}}, lab.namespace)
    lab.wait(lambda: not listed() and (lab.addresses("requested"), lab.addresses("automatic")) == ([ip4], [first]), 10, "one IP each")


def test_different_nodes(lab):
    """With disjoint node selectors, each VIP has its own owner, and neither deletes the other's status object."""
    one, two, three = lab.cluster.nodes
    two_pools(lab)
    lab.l2("four", ipAddressPools=["four"], nodeSelectors=only_on(one))
    lab.l2("six", ipAddressPools=["six"], nodeSelectors=only_on(two, three))
    lab.backend("web", replicas=3)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    v4, v6 = wait_both(lab)
    assert lab.wait_single_owner(v4) == one
    other = lab.wait_single_owner(v6)
    assert other in (two, three)
    lab.wait(lambda: len(statuses(lab)) == 2, 5, "two status objects")
    uids = {item["metadata"]["uid"] for item in statuses(lab)}
    for node in (one, other):
        (event,) = lab.wait(lambda n=node.name: [e for e in lab.events("web", "nodeAssigned") if n in e["message"]], 5,
                            f"the Event of {node.name}")
        assert event["source"]["host"] == node.name
        assert event["message"] == f'announcing from node "{node.name}" with protocol "layer2"'
    lab.api.patch("Service", "web", {"metadata": {"labels": {"looked": "at"}}}, lab.namespace)
    time.sleep(3)
    assert {item["metadata"]["uid"] for item in statuses(lab)} == uids
    assert status_nodes(lab) == sorted([one.name, other.name])
    # From now on one node may announce both VIPs.
    lab.api.patch("L2Advertisement", "six", {"spec": {"nodeSelectors": only_on(one, two)}}, SYSTEM)
    lab.wait(lambda: lab.owner(v6) == one, 10, "both addresses on one node")
    lab.wait(lambda: status_nodes(lab) == [one.name], 5, "one status object")
    wait_both(lab)


def test_shared_addresses(lab):
    """Each shared VIP has one owner, even if another Service shares only one of the two."""
    two_pools(lab)
    lab.l2()
    addresses = [pool.split("-")[0] for pool in (lab.cluster.plan.pool4(), lab.cluster.plan.pool6())]
    annotations = {SHARING: "k", "metallb.io/loadBalancerIPs": ",".join(addresses)}
    for name, port in (("web", 80), ("tls", 443)):
        lab.backend(name, replicas=1)
        lab.service(name, annotations=annotations, port=port, ipFamilyPolicy="RequireDualStack")
        assert wait_both(lab, name, port) == addresses
    owner = lab.wait_single_owner(addresses[0])
    assert lab.wait_single_owner(addresses[1]) == owner
    lab.backend("six", replicas=1)
    annotations["metallb.io/loadBalancerIPs"] = addresses[1]
    lab.service("six", annotations=annotations, port=8080, ipFamilies=["IPv6"], ipFamilyPolicy="SingleStack")
    lab.wait(lambda: lab.cluster.client().curl(addresses[1], 8080), 10, "HTTP from the third Service")
    time.sleep(3.5)  # let any handover finish
    assert lab.owner(addresses[0]) == owner
    assert lab.owner(addresses[1])
    for name, port in (("web", 80), ("tls", 443)):
        wait_both(lab, name, port)


def test_routes_of_each_pool(lab, router):
    """Each BGP route has its own pool's attributes. Deleting one advertisement withdraws only its route."""
    frr = router()
    peer(lab, frr.machine.ip4, dualStackAddressFamily=True, connectTime="1s")
    lab.pool("four", [POOL4])
    lab.pool("six", [POOL6])
    lab.custom("BGPAdvertisement", "four", {"ipAddressPools": ["four"], "communities": ["65000:4"]})
    lab.custom("BGPAdvertisement", "six", {"ipAddressPools": ["six"], "communities": ["65000:6"]})
    lab.backend("web", replicas=3)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    v4, v6 = sorted(lab.wait_addresses("web", 2), key=lambda text: ":" in text)
    wait_sessions(lab, frr)

    def communities(address):
        return [path["community"]["list"] for path in paths(frr, host_prefix(address))]

    lab.wait(lambda: communities(v4) == [["65000:4"]] * 3, 10, f"three paths for {v4}")
    lab.wait(lambda: communities(v6) == [["65000:6"]] * 3, 10, f"three paths for {v6}")
    lab.api.delete("BGPAdvertisement", "six", SYSTEM)
    lab.wait(lambda: not paths(frr, host_prefix(v6)), 10, f"{v6} withdrawn")
    assert communities(v4) == [["65000:4"]] * 3
