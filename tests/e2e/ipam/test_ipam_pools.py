# SPDX-License-Identifier: Apache-2.0
"""IP allocation with pool edits, IP sharing and pool pinning, and the pool status."""

import concurrent.futures
import os

from tests.e2e.ipam.services import allocation
from tests.e2e.lab import SHARING, SYSTEM, in_range

POOL_ANNOTATION = "metallb.io/ip-allocated-from-pool"
MANY = 500 if os.environ.get("METALLB_SOAK") else 100


def create_services(lab, names):
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        list(threads.map(lab.service, names))


def all_in(lab, count, *ranges):
    """Returns the IPs by Service if `count` Services have an IP in one of the ranges, otherwise None."""
    found = allocation(lab)
    inside = [a for (a, *_) in filter(None, found.values()) if any(in_range(a, text) for text in ranges)]
    return found if len(inside) == count else None


def test_pool_edit_under_many_services(lab):
    """When a pool shrinks, IPs that are still in it stay assigned, and the others are replaced without duplicates."""
    names = [f"svc{number}" for number in range(MANY)]
    lab.pool("wide", ["10.201.0.0/22"])
    create_services(lab, names)
    before = lab.wait(lambda: all_in(lab, MANY, "10.201.0.0/22"), 30, f"{MANY} addresses")
    lab.api.patch("IPAddressPool", "wide", {"spec": {"addresses": ["10.201.0.64/26", "10.202.0.0/23"]}}, SYSTEM)
    after = lab.wait(lambda: all_in(lab, MANY, "10.201.0.64/26", "10.202.0.0/23"), 30, "all moved")
    assert len({addresses[0] for addresses in after.values()}) == MANY
    for name, addresses in before.items():
        if in_range(addresses[0], "10.201.0.64/26"):
            assert after[name] == addresses


def test_dual_stack_from_two_pools(lab):
    lab.pool("four", ["10.203.0.0/30"])
    lab.pool("six", ["fd00:203::/126"])
    lab.service("both", ipFamilyPolicy="RequireDualStack")
    assert lab.wait_addresses("both", 2) == ["10.203.0.0", "fd00:203::"]
    assert lab.get("both")["metadata"]["annotations"][POOL_ANNOTATION] == "four,six"


def test_partial_dual_stack_allocation_is_reported(lab):
    lab.pool("four", ["10.203.0.0/30"])
    lab.service("part", ipFamilyPolicy="PreferDualStack", ipFamilies=["IPv4", "IPv6"])
    assert lab.wait_addresses("part") == ["10.203.0.0"]
    event = lab.wait_event("part", "AdditionalAssignFailed")
    assert "IPv6" in event["message"]


def test_node_ips_are_allocated_last(lab):
    """Covers IPv6 too, although the API's Table format shows only one IP per Node."""
    node = lab.cluster.node(1).plan
    lab.pool("own", [f"{node.ip4}/32", f"{node.ip6}/128", "10.205.0.1/32", "fd00:205::1/128"])
    for name, expected in (("first", ["10.205.0.1", "fd00:205::1"]), ("last", [node.ip4, node.ip6])):
        lab.service(name, ipFamilyPolicy="RequireDualStack")
        assert lab.wait_addresses(name, 2) == expected
    lab.wait_event("last", "NodeIPAllocated")


def test_sharing(lab):
    lab.pool("one", ["10.204.0.0/31"])
    key = {SHARING: "k"}
    lab.service("web", annotations=key, port=80)
    lab.service("tls", annotations=key, port=443)
    assert lab.wait_addresses("web") == lab.wait_addresses("tls")
    lab.service("again", annotations=key, port=80)
    assert lab.wait_addresses("again") != lab.addresses("web")
    lab.service("alone", port=8080)
    assert lab.stays_pending("alone")
    assert "2 of 2" in lab.wait_event("alone", "AllocationFailed")["message"]


def test_pinning_by_namespace(lab):
    lab.pool("theirs", ["10.205.0.0/30"], serviceAllocation={"namespaces": ["elsewhere"]})
    lab.service("web")
    assert "pool theirs: namespace not selected" in lab.wait_event("web", "AllocationFailed")["message"]
    lab.pool("ours", ["10.205.1.0/30"], serviceAllocation={"namespaces": [lab.namespace], "priority": 1})
    lab.pool("open", ["10.205.2.0/30"])
    lab.wait_addresses("web")
    lab.service("pinned")
    assert in_range(lab.wait_addresses("pinned")[0], "10.205.1.0/30")


def test_counters_in_kubectl_get(lab):
    lab.pool("counted", ["10.206.0.0/29"])
    create_services(lab, ["a", "b", "c"])
    expected = {"assignedIPv4": 3, "assignedIPv6": 0, "availableIPv4": 5, "availableIPv6": 0}

    def status():
        return lab.api.get("IPAddressPool", "counted", SYSTEM).get("status") == expected

    lab.wait(status, 5, "the counters")
    output = lab.cluster.kubectl("-n", SYSTEM, "get", "ipaddresspools", "counted", "--no-headers")
    assert output.split()[-2:] == ["3", "5"], output
    lab.api.delete("Service", "a", lab.namespace)
    expected.update(assignedIPv4=2, availableIPv4=6)
    lab.wait(status, 5, "the counters after a delete")


def test_allocated_condition(lab):
    lab.pool("tiny", ["10.207.0.0/32"])
    lab.service("first")
    lab.wait_addresses("first")
    lab.service("second")
    assert "1 of 1 IPv4 in use" in lab.wait_event("second", "AllocationFailed")["message"]

    def condition(name):
        found = lab.get(name)["status"].get("conditions") or []
        return {item["type"]: item["status"] for item in found}.get("metallb.io/Allocated")

    lab.wait(lambda: condition("first") == "True" and condition("second") == "False", 5, "the conditions")


def test_services_restored_without_status_get_their_ips_back(lab):
    """Restores Services as Velero does: without status, in name order, and before the pools."""
    lab.pool("many", ["10.208.0.0/29"])
    lab.l2()
    for name in ("web", "mail", "dns", "db"):
        lab.service(name)
        lab.wait(lambda name=name: "metallb.io/last-allocated-ips" in lab.get(name)["metadata"].get("annotations", {}), 10, "a settled IP")
    before = allocation(lab)
    backup = {name: lab.get(name)["metadata"]["annotations"] for name in before}
    for name in before:
        lab.api.delete("Service", name, lab.namespace)
    lab.api.delete("IPAddressPool", "many", SYSTEM)
    for name in sorted(backup):
        lab.service(name, backup[name])
    lab.pool("many", ["10.208.0.0/29"])
    lab.wait(lambda: allocation(lab) == before, 30, "the IPs in the backup")


def test_deleting_a_service_does_not_move_the_previous_owner_of_its_ip(lab):
    def request(ip):
        lab.api.patch("Service", "shop", {"metadata": {"annotations": {"metallb.io/loadBalancerIPs": ip}}}, lab.namespace)

    lab.pool("many", ["10.209.0.0/29"])
    lab.service("shop")
    first = lab.wait_addresses("shop")
    request("203.0.113.9")
    lab.wait(lambda: not lab.addresses("shop"), 30, "the loss of the IP")
    lab.service("temporary", loadBalancerIP=first[0])
    lab.wait_addresses("temporary")
    request(None)
    second = lab.wait_addresses("shop")
    lab.api.delete("Service", "temporary", lab.namespace)
    lab.service("next")
    assert lab.wait_addresses("next") == first
    assert lab.addresses("shop") == second
