# SPDX-License-Identifier: Apache-2.0
"""What the plugin reads, and what it concludes if it cannot read everything."""

import json
import re

import pytest

from tests.e2e.bgp.bgp_lab import POOL4, peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.lab import SYSTEM
from tests.e2e.stored import stored

TIMEOUT = 45
SAMPLE = 10000  # the number of ServiceBGPStatuses at which the plugin stops listing


def plugin(lab, config, *args):
    """Runs the plugin on a client outside the cluster. Returns the exit status and the output with whitespace collapsed."""
    result = lab.cluster.client().ns.run([PROGRAM, *args, "--kubeconfig", config], check=False)
    assert result.stderr == ""
    return result.returncode, " ".join(result.stdout.split())


def wait_plugin(lab, config, args, code, *texts):
    last = None

    def matches():
        nonlocal last
        last = plugin(lab, config, *args)
        return last[0] == code and all(text in last[1] for text in texts)

    try:
        lab.wait(matches, TIMEOUT, f"{args} with {texts}")
    except TimeoutError as error:
        raise AssertionError(last) from error
    return last[1]


@pytest.fixture
def tenant(lab, tmp_path):
    """The kubeconfig of a user who can read Services, EndpointSlices and Events in the lab's namespace, and nothing else."""
    cluster, config = lab.cluster, tmp_path / "kubeconfig"
    cluster.kubectl("-n", lab.namespace, "create", "role", "read", "--verb=get,list", "--resource=services,endpointslices,events")
    cluster.kubectl("-n", lab.namespace, "create", "rolebinding", "read", "--role=read", "--user=tenant")
    cluster.pki.issue("tenant", "tenant")
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), "tenant")
    return config


def test_permissions_in_one_namespace(lab, tenant):
    why = ["why", "web", "-n", lab.namespace]
    lab.pool(autoAssign=False)
    lab.service("web")
    wait_plugin(lab, tenant, why, 1, "has no external IP", "autoAssign is false", "? no permission to read")
    lab.api.patch("IPAddressPool", "pool", {"spec": {"autoAssign": True}}, SYSTEM)
    (vip,) = lab.wait_addresses("web")
    wait_plugin(lab, tenant, why, 1, "spec.selector matches no running pod", f"address: {vip} from pool pool")

    # No advertisement exists, which only the probe can tell the tenant.
    lab.backend("web", replicas=1)
    out = wait_plugin(lab, tenant, why, 2, "has an unknown state", "Normal IPAllocated")
    assert "BAD" not in out and "no layer 2" not in out
    code, out = plugin(lab, tenant, *why, "--probe")
    assert code == 1 and re.search(rf"BAD connecting to {vip}:80 fails \(.*\) in 20 of 20 attempts", out), out
    lab.l2()
    wait_plugin(lab, tenant, [*why, "--probe"], 2, f"ok connecting to {vip}:80 works in 20 of 20 attempts")
    for command in "status", "doctor":
        code, out = plugin(lab, tenant, command)
        assert code == 2 and not re.search(r"\b(ok|BAD)\b", out), out

    # The tenant cannot know which class the installation manages.
    lab.service("classy", loadBalancerClass="example.org/lb")
    assert "is ignored" not in plugin(lab, tenant, "why", "classy", "-n", lab.namespace)[1]


def test_why_sees_the_services_that_use_its_vip(lab):
    sharing = {"metallb.io/allow-shared-ip": "key"}
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web", sharing)
    (vip,) = lab.wait_addresses("web")
    lab.service("sharer", {**sharing, "metallb.io/loadBalancerIPs": vip}, port=81, selector={"app": "web"})
    lab.service("unrelated", selector={"app": "web"})
    lab.service("thief", type="ClusterIP", port=82, externalIPs=[vip])
    args = ["why", f"{lab.namespace}/web", "-o", "json"]
    out = wait_plugin(lab, lab.cluster.kubeconfig, args, 0, f"spec.externalIPs of {lab.namespace}/thief", '"sharesWith"', '"state": "announced"')
    report = json.loads(out)
    assert (report["sharesWith"], report["electedTogether"]) == ([f"{lab.namespace}/sharer"], True)


def test_service_that_only_a_sharer_attracts_traffic_for(lab):
    """The two Services have no eligible node in common, so the owner of their VIP reports only the older one."""
    lab.pool()
    lab.backend("web", replicas=1)
    for port, name, node in zip((80, 81), ("old", "young"), lab.cluster.nodes):
        lab.l2(name, nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": node.name}}], serviceSelectors=[{"matchLabels": {"age": name}}])
        service = lab.service_object(name, port, selector={"app": "web"})
        service["metadata"] |= {"labels": {"age": name}, "annotations": {"metallb.io/allow-shared-ip": "key"}}
        lab.api.create(service)
        (vip,) = lab.wait_addresses(name)
        lab.wait(lambda: lab.cluster.client().curl(vip, port, timeout=1), TIMEOUT, f"a reply from {name}")
    lab.wait_event("young", "SharedIPNoCommonNode")
    for args in ["status"], ["why", f"{lab.namespace}/young"]:
        wait_plugin(lab, lab.cluster.kubeconfig, args, 0, f"young ({vip}) is announced by node node1 only because it shares the IP of another Service")


def test_more_statuses_than_the_sample(lab, router):
    """The copies of one Service's status sort first, so that the sample misses the other Services."""
    config, frr = lab.cluster.kubeconfig, router(families="4")
    lab.pool(addresses=[POOL4])
    lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["pool"]})
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_sessions(lab, frr)
    lab.backend("web", replicas=1)
    for name in "web", "missed":
        lab.service(name, selector={"app": "web"})
    lab.wait(lambda: sum("status" in item for item in lab.api.list("ServiceBGPStatus", SYSTEM)) == 6, TIMEOUT, "the statuses")
    template = next(item for item in lab.api.list("ServiceBGPStatus", SYSTEM) if item["status"]["serviceName"] == "web")
    prefix = f"metallb.io/servicebgpstatuses/{SYSTEM}/a-"
    labels = {**template["metadata"]["labels"], "metallb.io/node": "other"}
    copies = {f"{prefix}{n}": {**template, "metadata": {"name": f"a-{n}", "namespace": SYSTEM, "labels": labels}} for n in range(SAMPLE)}
    with stored(lab.cluster, copies):
        wait_plugin(lab, config, ["doctor"], 0, "ok announced 2 Services are announced")
        lab.pool("orphans", ["203.0.113.0/28"], autoAssign=False)
        lab.service("orphan", {"metallb.io/address-pool": "orphans"}, selector={"app": "web"})
        for args in ["doctor"], ["status"], ["why", f"{lab.namespace}/orphan"]:
            wait_plugin(lab, config, args, 1, "no L2Advertisement or BGPAdvertisement selects pool orphans")
