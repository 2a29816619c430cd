# SPDX-License-Identifier: Apache-2.0
"""The shipped alerts stay quiet in a healthy cluster. test_cli_probe.py has the alert for each fault."""

import time

import pytest

from tests.e2e.bgp.bgp_lab import POOL4, drops, peer, router_fixture, set_backend, wait_sessions  # noqa: F401
from tests.e2e.cli.status_output import cli, wait_output
from tests.e2e.lab import SYSTEM, metrics_pods
from tests.e2e.monitoring.prometheus import query_fixture  # noqa: F401

GRACE_S = 15  # before a Warning about a Service without an IP or an announcement


def test_alerts_only_on_faults(lab, router, query):
    """ALERTS includes pending alerts, so the test does not have to wait for the rules' `for` durations."""
    def alerts():
        return {labels["alertname"] for labels in query("ALERTS")}

    pods = len(metrics_pods(lab.cluster))
    lab.wait(lambda: len(query("sum_over_time(up[1m]) >= 3")) == pods, 60, "three scrapes of every pod")
    assert alerts() == set(), "without any configuration"

    frr = router()
    peer(lab, frr.machine.ip4)
    lab.pool()
    lab.l2()
    lab.custom("BGPAdvertisement", "all", {})
    lab.backend("web")
    lab.service("web")
    lab.wait_single_owner(lab.wait_addresses("web")[0])
    wait_sessions(lab, frr)
    for metric in ("metallb_bgp_session_up", "metallb_speaker_announced"):
        settled = f"count by (pod) (sum_over_time({metric}[1m]) >= 4)"
        lab.wait(lambda: len(query(settled)) == len(lab.cluster.nodes), 60, f"four scrapes of {metric}")
    assert alerts() == set(), "with a Service on layer 2 and BGP"
    assert len(query("metallb_k8s_client_config_loaded_bool == 1")) == len(lab.cluster.nodes) + 1

    node, flapping = lab.cluster.nodes[0], "MetalLBBGPSessionFlapping"
    for resets in range(1, 5):
        assert flapping not in alerts() and "flapping" not in cli(lab.cluster, "status")[1]
        frr.vtysh(f"clear bgp {node.plan.ip4}")
        lab.wait(lambda: drops(frr, lab)[0] == resets, 10, "the reset")
        wait_sessions(lab, frr)
    lab.wait(lambda: alerts() == {flapping}, 60, "an alert between the flaps")
    for command in ["status"], ["why", f"{lab.namespace}/web"]:
        wait_output(lab, command, 0, f"session flapping on {node.name}: ", "Administrative Reset")

    frr.kill()
    lab.wait(lambda: alerts() == {flapping, "MetalLBBGPSessionDown"}, 60, "an alert for the BGP sessions")


@pytest.mark.full
def test_normal_operations_report_nothing(lab, router, query):
    cluster, frr = lab.cluster, router()

    def rolled_out():
        cluster.kubectl("-n", lab.namespace, "rollout", "status", "deployment/web", "--timeout=50s")

    def versions():
        kinds = [(kind, SYSTEM) for kind in ("ConfigurationState", "ServiceL2Status", "ServiceBGPStatus", "BGPSession")]
        found = [item for kind in (*kinds, ("Service", lab.namespace)) for item in lab.api.list(*kind)]
        return {item["metadata"]["uid"]: item["metadata"]["resourceVersion"] for item in found + events()}

    def events():
        return [event for event in lab.api.list("Event", lab.namespace) if event["source"].get("component", "").startswith("metallb-")]

    peer(lab, frr.machine.ip4, connectTime="1s")
    lab.pool()
    lab.pool("routed", [POOL4])
    lab.l2(ipAddressPools=["pool"])
    lab.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
    for pool in "pool", "routed":
        for policy in "Cluster", "Local":
            lab.service(f"{pool}-{policy.lower()}", {"metallb.io/address-pool": pool}, selector={"app": "web"}, externalTrafficPolicy=policy)
    lab.backend("web", replicas=1)
    lab.wait(lambda: len(query("metallb_speaker_announceable_vip")) == 4, 60, "one series for each VIP")

    cluster.kubectl("-n", lab.namespace, "rollout", "restart", "deployment/web")
    rolled_out()
    node = next(pod["spec"]["nodeName"] for pod in cluster.pods(lab.namespace, app="web") if "deletionTimestamp" not in pod["metadata"])
    try:
        cluster.kubectl("drain", node, "--pod-selector=app=web")
        rolled_out()
    finally:
        cluster.kubectl("uncordon", node)
    try:
        set_backend(cluster, "frr")  # Replaces all speakers.
    finally:
        set_backend(cluster, "")
    wait_sessions(lab, frr)
    time.sleep(GRACE_S + 2)
    before = versions()
    time.sleep(GRACE_S + 2)
    assert versions() == before, "an idle cluster writes nothing"
    cluster.kubectl("-n", lab.namespace, "scale", "deployment/web", "--replicas=0")
    lab.wait(lambda: not query("metallb_speaker_announced"), 60, "the withdrawal")
    time.sleep(GRACE_S + 2)

    assert [event["message"] for event in events() if event["type"] == "Warning"] == []
    assert query("ALERTS") == [] and query('max_over_time(ALERTS{alertstate="firing"}[1h])') == []
