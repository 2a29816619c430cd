# SPDX-License-Identifier: Apache-2.0
"""Other controllers strip annotations and rewrite statuses."""

import json
import time

import pytest

from tests.cluster import traffic
from tests.e2e.cli.plugin import run

FROM_POOL = "metallb.io/ip-allocated-from-pool"
EDITS = 100  # more than the burst of reverts that the writer tolerates


def fight(lab, seconds, revert):
    """Calls revert(service) continuously, as a controller would. Returns how often it wrote."""
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        count += bool(revert(lab.get("web")))
        time.sleep(0.02)
    return count


def patch(lab, subresource, body):
    path = f"/api/v1/namespaces/{lab.namespace}/services/web{subresource}?fieldManager=other-controller"
    return lab.api.request("PATCH", path, body, content_type="application/merge-patch+json")


def failed_checks(lab):
    report = json.loads(run("status", "--kubeconfig", lab.cluster.kubeconfig, "-o", "json")[1])
    return {finding["check"] for finding in report["findings"] if finding["severity"] == "bad"}


def test_declaring_the_pool_annotation_ends_the_writes(lab):
    def strip(service):
        unknown = set(service["metadata"]["annotations"]) - {FROM_POOL}
        return unknown and patch(lab, "", {"metadata": {"annotations": dict.fromkeys(unknown)}})

    lab.pool()
    lab.l2()
    lab.service("web", {FROM_POOL: "pool"})
    lab.wait(lambda: "metallb.io/last-allocated-ips" in lab.get("web")["metadata"]["annotations"], 10, "a settled IP")
    assert fight(lab, 2, strip) == 1


def test_rewritten_status_backs_off_and_names_the_writer(lab):
    def rewrite(service):
        ours = service["status"]["loadBalancer"]["ingress"][0]["ip"] != "203.0.113.9"
        return ours and patch(lab, "/status", {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.9"}]}}})

    lab.pool()
    lab.service("web")
    ips = lab.wait_addresses("web")
    lab.wait(lambda: fight(lab, 1, rewrite) and lab.events("web", "ChangeReverted"), 60, "the backoff")
    assert fight(lab, 6, rewrite) < 10
    assert "other-controller" in lab.wait_event("web", "ChangeReverted")["message"]
    lab.wait(lambda: lab.addresses("web") == ips, 30, "the original IP")


def test_status_overwritten_during_a_rollout_is_not_a_conflict(lab):
    """k3s's ServiceLB clears the status after each change of an EndpointSlice."""
    lab.pool()
    lab.service("web")
    ips = lab.wait_addresses("web")
    for _ in range(40):
        patch(lab, "/status", {"status": {"loadBalancer": {"ingress": None}}})
        assert lab.wait_addresses("web") == ips
        assert not lab.events("web", "ChangeReverted")


@pytest.mark.parametrize("policy", ["Cluster", "Local"])
def test_vips_that_keep_being_removed_get_replies(lab, policy):
    """Cilium clears the status of Services without a class at this pace, once it has an IP pool."""
    lab.pool()
    lab.l2()
    lab.backend("web")
    lab.service("web", ipFamilyPolicy="RequireDualStack", externalTrafficPolicy=policy)
    v4, v6 = lab.wait_addresses("web", 2)
    lab.wait_single_owner(v4)
    with traffic.ArpProbe(lab.cluster.client(), [v4], 0.1) as arp, traffic.NdpProbe(lab.cluster.client(), [v6], 0.1) as ndp:
        for _ in range(12):
            patch(lab, "/status", {"status": {"loadBalancer": {"ingress": None}}})
            time.sleep(0.6)
    assert len(arp.replies[v4]) > 36 and len(ndp.replies[v6]) > 36
    patch(lab, "/status", {"status": {"loadBalancer": {"ingress": None}}})
    assert failed_checks(lab) == {"other-controllers"}


def test_a_burst_of_edits_is_not_a_conflict(lab):
    lab.pool(addresses=["10.206.0.0/30"])
    lab.service("web")
    for i in range(EDITS):
        ip = f"10.206.0.{1 + i % 2}"
        patch(lab, "", {"spec": {"loadBalancerIP": ip}})
        lab.wait(lambda ip=ip: lab.addresses("web") == [ip], 20, ip)
    assert not lab.events("web", "ChangeReverted")


def test_port_edits_of_a_shareable_service_are_not_a_conflict(lab):
    lab.pool()
    lab.service("web", {"metallb.io/allow-shared-ip": "key"})
    lab.wait_addresses("web")
    for last in range(81, 81 + EDITS):
        before = lab.get("web")["status"]
        patch(lab, "", {"spec": {"ports": [{"name": f"p{port}", "port": port} for port in range(80, last + 1)]}})
        lab.wait(lambda before=before: lab.get("web")["status"] != before, 20, "the new ports in the status")
    assert not lab.events("web", "ChangeReverted")
