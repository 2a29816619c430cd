# SPDX-License-Identifier: Apache-2.0
"""A Service keeps its IP and its traffic despite other tenants, other controllers and configuration mistakes."""

import copy
import itertools
import subprocess

import pytest

from tests.cluster.kube import ApiError
from tests.e2e.cli.plugin import PROGRAM, why
from tests.e2e.lab import SYSTEM, Lab, ingress_of, wait_installed

SHARING = "metallb.io/allow-shared-ip"
# The two long strings approach the size limit for annotations. They are offset by one byte, so that truncation at any
# length splits a UTF-8 character in one of them.
UNUSUAL = ["a\0b", "\x1b[2J\r\n\x7f\"\\%s%n", "é\u202e\ufffd\U0001f600", "é" * 130_000, "x" + "é" * 130_000, "x" * 63]
ANNOTATIONS = ["note", "metallb.io/ip-allocated-from-pool", "metallb.io/last-allocated-ips", "metallb.io/re-elect"] + [
    f"{prefix}/{name}"
    for prefix in ("metallb.io", "metallb.universe.tf")
    for name in ("address-pool", "loadBalancerIPs", "allow-shared-ip")
]
CONDITION = {"type": "example.com/Ready", "status": "True", "reason": "Test", "message": "text"}


def ip_at(lab, offset):
    return lab.cluster.plan.pool4(offset, 1).split("-")[0]


def allocation(lab):
    return {item["metadata"]["name"]: ingress_of(item) for item in lab.api.list("Service", lab.namespace)}


def set_ingress(lab, name, **entry):
    lab.api.patch("Service", name, {"status": {"loadBalancer": {"ingress": [entry]}}}, lab.namespace, "status")


def create(lab, name, annotations=None, **spec):
    """Creates a Service and returns its IP. Once the IP is assigned, the operator has seen all earlier changes to
    Services.
    """
    lab.service(name, annotations, **spec)
    return lab.wait_addresses(name, timeout=90)[0]


def restart(lab, *components):
    selector = f"component in ({','.join(components)})"
    lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", "-l", selector, timeout=180)
    wait_installed(lab.cluster, 180)


def variants(value):
    """Yields copies of a JSON value in which one string is replaced by an unusual one."""
    if isinstance(value, str):
        yield from UNUSUAL
    elif isinstance(value, (dict, list)):
        for key in value if isinstance(value, dict) else range(len(value)):
            for variant in variants(value[key]):
                changed = copy.copy(value)
                changed[key] = variant
                yield changed


def is_accepted(lab, path, patch):
    try:
        lab.api.request("PATCH", path, patch, content_type="application/merge-patch+json")
    except ApiError as error:
        if error.status != 422:
            raise
        return False
    return True


def service_patches(ip):
    """Yields (subresource, patch) for each string field of a Service that the programs read."""
    scalars = ("type", "loadBalancerClass", "loadBalancerIP", "clusterIP", "ipFamilyPolicy", "externalTrafficPolicy", "sessionAffinity")
    specs = [{name: ""} for name in scalars] + [{name: [""]} for name in ("clusterIPs", "externalIPs", "ipFamilies")]
    specs += [{"selector": {"app": ""}}, {"ports": [{"port": 80, "name": "http", "protocol": "TCP"}]}]
    metadata = [{"annotations": {key: ""}} for key in ANNOTATIONS] + [{"labels": {"label": ""}}]
    entry = {"ip": ip, "hostname": "lb.example", "ipMode": "VIP", "ports": [{"port": 80, "protocol": "TCP", "error": "E"}]}
    statuses = [{"conditions": [CONDITION]}, {"loadBalancer": {"ingress": [entry]}}]
    for part, templates in (("spec", specs), ("metadata", metadata), ("status", statuses)):
        for template in templates:
            for variant in variants(template):
                yield "/status" if part == "status" else "", {part: variant}
    yield "", {"metadata": {"annotations": {"note": "\0" * 260_000}}}


def create_unusual_services(lab):
    """Creates one Service with an IP for each patch that the API server accepts."""
    names = (f"odd{number}" for number in itertools.count())
    name = None
    for subresource, patch in service_patches("own IP"):
        if not name:
            name = next(names)
            ip = create(lab, name, selector=None, allocateLoadBalancerNodePorts=False)
        patch = copy.deepcopy(patch)
        for entry in patch.get("status", {}).get("loadBalancer", {}).get("ingress", []):
            entry["ip"] = entry["ip"].replace("own IP", ip)
        if is_accepted(lab, f"/api/v1/namespaces/{lab.namespace}/services/{name}{subresource}", patch):
            name = None


def test_unusual_content_survives_restarts(lab):
    cluster, text = lab.cluster, "".join(UNUSUAL[:3])
    selector = {"matchLabels": {"kubernetes.io/metadata.name": lab.namespace}}
    lab.pool(addresses=[cluster.plan.pool4(256, 200)], serviceAllocation={"namespaceSelectors": [selector]})
    lab.l2()
    lab.backend("web", 1)
    served = [create(lab, name, selector={"app": "web"}) for name in ("bystander", "web")]
    create_unusual_services(lab)
    # Traffic depends on each of these objects.
    objects = [("Service", "web", lab.namespace), ("Namespace", lab.namespace, None)]
    objects += [("IPAddressPool", "pool", SYSTEM), ("L2Advertisement", "l2", SYSTEM)]
    objects += [("Node", node.name, None) for node in cluster.nodes]
    slices = f"/apis/discovery.k8s.io/v1/namespaces/{lab.namespace}/endpointslices"
    try:
        patch = {"metadata": {"annotations": {"note": text}}}
        for kind, name, namespace in objects:
            lab.api.patch(kind, name, patch, namespace)
        for item in lab.api.request("GET", slices)["items"]:
            assert is_accepted(lab, f"{slices}/{item['metadata']['name']}", patch)
        create(lab, "last")
        before = allocation(lab)
        assert len(before) > len(ANNOTATIONS) * len(UNUSUAL)

        restart(lab, "controller", "speaker")
        new = create(lab, "new", selector={"app": "web"})
        after = allocation(lab)
        assert after == {**before, "new": [new]}
        ips = [ip for ips in after.values() for ip in ips]
        assert len(ips) == len(set(ips))
        lab.wait(lambda: lab.api.get("IPAddressPool", "pool", SYSTEM)["status"]["assignedIPv4"] == len(ips), 60, "all IPs counted")
        for ip in [*served, new]:
            lab.wait_single_owner(ip)
            lab.wait(lambda ip=ip: cluster.client().curl(ip), 60, f"a response from {ip}")
        assert not any(item["restarts"] for prefix in ("controller-", "speaker-") for item in cluster.containers(SYSTEM, prefix))
    finally:
        for node in cluster.nodes:
            lab.api.patch("Node", node.name, {"metadata": {"annotations": {"note": None}}})


def test_ips_survive_a_pool_rename_and_a_start_without_pools(lab):
    lab.pool("old")
    for name in ("gap", "web", "dns"):
        create(lab, name)
    lab.api.delete("Service", "gap", lab.namespace)
    before = allocation(lab)
    lab.api.delete("IPAddressPool", "old", SYSTEM)
    lab.wait(lambda: not any(allocation(lab).values()), 60, "the IPs removed")
    restart(lab, "controller")

    lab.service("migrated")
    set_ingress(lab, "migrated", ip=ip_at(lab, 9))
    lab.service("thief", loadBalancerIP=before["web"][0])
    lab.wait(lambda: lab.get("thief")["status"].get("conditions"), 90, "reconciliation by the new leader")
    assert lab.addresses("migrated") == [ip_at(lab, 9)]
    lab.pool("new")
    expected = {**before, "migrated": [ip_at(lab, 9)], "thief": []}
    lab.wait(lambda: allocation(lab) == expected, 60, "the previous IPs")


def test_foreign_ips_and_duplicates(lab):
    lab.pool(addresses=[lab.cluster.plan.pool4(0, 8)])
    lab.service("internal", type="ClusterIP", externalIPs=[ip_at(lab, 0)])
    lab.service("classed", loadBalancerClass="example.com/other")
    set_ingress(lab, "classed", ip=ip_at(lab, 1))
    lab.service("unserved", {"metallb.io/address-pool": "none"})
    set_ingress(lab, "unserved", ip="203.0.113.9")
    assert create(lab, "gateway", externalIPs=[ip_at(lab, 3)]) == ip_at(lab, 2)
    assert create(lab, "shop") == ip_at(lab, 4)
    assert "spec.externalIPs" in why(lab, f"{lab.namespace}/gateway").stdout

    set_ingress(lab, "gateway", ip=ip_at(lab, 4))
    for name in ("gateway", "shop"):
        lab.wait_event(name, "DuplicateAllocation", 60)
    lab.wait(lambda: lab.addresses("gateway") == [ip_at(lab, 2)], 60, "the duplicate resolved")
    assert lab.addresses("shop") == [ip_at(lab, 4)]
    assert lab.addresses("unserved") == ["203.0.113.9"]

    lab.service("claimant", type="ClusterIP", externalIPs=[ip_at(lab, 4)])
    output = " ".join(why(lab, f"{lab.namespace}/shop").stdout.split())
    assert f"IP conflict: the load balancer IP is also in spec.externalIPs of {lab.namespace}/claimant" in output
    lab.api.patch("Service", "claimant", {"spec": {"externalIPs": None}}, lab.namespace)
    assert "IP conflict" not in why(lab, f"{lab.namespace}/shop").stdout
    set_ingress(lab, "classed", ip=ip_at(lab, 4))
    lab.wait(lambda: any(f"{lab.namespace}/classed" in event["message"] for event in lab.events("shop", "DuplicateAllocation")), 60, "the Event")
    set_ingress(lab, "classed", ip=ip_at(lab, 1))
    assert create(lab, "next") == ip_at(lab, 5)
    assert "IP conflict" not in why(lab, f"{lab.namespace}/shop").stdout and lab.addresses("shop") == [ip_at(lab, 4)]


def test_status_watch_notices_a_change_of_external_ips(lab, tmp_path):
    lab.pool(addresses=[lab.cluster.plan.pool4()])
    ip = create(lab, "shop")
    lab.service("claimant", type="ClusterIP")
    output = tmp_path / "status"
    command = [PROGRAM, "status", "--watch", "-o", "json", "--kubeconfig", lab.cluster.kubeconfig]
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as watch:
        try:
            lab.wait(lambda: ip in output.read_text(), 60, "the initial status")
            lab.api.patch("Service", "claimant", {"spec": {"externalIPs": [ip]}}, lab.namespace)
            lab.wait(lambda: f"spec.externalIPs of {lab.namespace}" in output.read_text(), 60, "the conflict")
        finally:
            watch.terminate()


def test_foreign_status_fields_are_preserved(lab):
    lab.pool(addresses=[lab.cluster.plan.pool4()])
    ip = create(lab, "web", ipFamilyPolicy="PreferDualStack")
    entry = {"ip": ip, "hostname": "lb.example", "ipMode": "Proxy", "ports": [{"port": 80, "protocol": "TCP", "error": "E"}]}
    set_ingress(lab, "web", **entry)
    lab.api.patch("IPAddressPool", "pool", {"spec": {"addresses": [lab.cluster.plan.pool4(), lab.cluster.plan.pool6()]}}, SYSTEM)
    lab.wait_addresses("web", 2, 60)
    assert lab.get("web")["status"]["loadBalancer"]["ingress"][0] == entry


def test_tenant_cannot_divert_a_shared_ip(lab):
    lab.pool()
    lab.l2()
    lab.backend("web", 1)
    local = {"externalTrafficPolicy": "Local", "selector": {"app": "web"}}
    ip = create(lab, "web", {SHARING: "edge"}, **local)
    open_ip = create(lab, "open", {SHARING: "open"})
    tenant = Lab(lab.cluster)
    try:
        tenant.service("guess", {SHARING: "edge"}, port=81, loadBalancerIP=ip, **local)
        assert "same namespace" in tenant.wait_event("guess", "AllocationFailed", 60)["message"]
        assert create(tenant, "switch", {SHARING: "open"}, port=81, selector=None) == open_ip
        lab.api.patch("Service", "switch", {"spec": {"externalTrafficPolicy": "Local"}}, tenant.namespace)
        lab.wait(lambda: tenant.addresses("switch") != [open_ip], 60, "the tenant moved to another IP")
        assert allocation(lab) == {"web": [ip], "open": [open_ip]}
        lab.wait(lambda: lab.cluster.client().curl(ip), 60, "a response")
    finally:
        for name in ("guess", "switch"):
            lab.api.delete("Service", name, tenant.namespace)


def fill_annotations(lab, name):
    """Replaces the operator's annotations with a filler that reaches the limit of 256 KiB."""
    old = lab.get(name)["metadata"]["annotations"]
    kept = {key: value for key, value in old.items() if "allocated" not in key}
    filler = "x" * ((256 << 10) - len("filler") - sum(len(key) + len(value) for key, value in kept.items()))
    lab.api.patch("Service", name, {"metadata": {"annotations": {**dict.fromkeys(old), **kept, "filler": filler}}}, lab.namespace)


def fill_object(lab, name):
    """Pads a source range until etcd accepts no further byte, even after the API server has dropped managedFields."""
    fits, too_large = 1 << 20, 2 << 20
    while too_large - fits > 1:
        size = (fits + too_large) // 2
        try:
            lab.api.patch("Service", name, {"spec": {"loadBalancerSourceRanges": ["0.0.0.0/0".ljust(size)]}}, lab.namespace)
            fits = size
        except ApiError as error:
            assert "too large" in str(error) or "larger than max" in str(error), error
            too_large = size


@pytest.mark.parametrize("fill", [fill_annotations, fill_object])
def test_a_full_service_loses_its_ips(lab, fill):
    """First one IP family goes, and then the pool is given to another namespace while the leader changes."""
    plan, heir = lab.cluster.plan, Lab(lab.cluster)
    lab.pool(addresses=[plan.pool4(0, 1), plan.pool6()], serviceAllocation={"namespaces": [lab.namespace]})
    lab.service("full", ipFamilyPolicy="PreferDualStack")
    ip, _ = lab.wait_addresses("full", 2, 60)
    heir.service("heir")
    try:
        fill(lab, "full")
        lab.api.patch("IPAddressPool", "pool", {"spec": {"addresses": [plan.pool4(0, 1)]}}, SYSTEM)
        lab.wait(lambda: lab.addresses("full") == [ip], 60, "the IPv6 address removed")
        fill(lab, "full")
        lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", "-l", "component=controller", "--wait=false")
        lab.api.patch("IPAddressPool", "pool", {"spec": {"serviceAllocation": {"namespaces": [heir.namespace]}}}, SYSTEM)
        assert heir.wait_addresses("heir", timeout=90) == [ip]
        assert lab.addresses("full") == []
        wait_installed(lab.cluster, 180)
    finally:
        lab.api.delete("Service", "heir", heir.namespace)
