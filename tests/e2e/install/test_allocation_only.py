# SPDX-License-Identifier: Apache-2.0
"""The operator runs without speakers, and a static route stands in for the CNI plugin that advertises the VIPs."""

import pytest

from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.docs.pages import ROOT, read
from tests.e2e.install.bare import addresses, bare_fixture, custom, service, workload  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, is_registered, shell  # noqa: F401
from tests.e2e.lab import SYSTEM, install, wait_installed
from tests.e2e.monitoring.prometheus import prometheus, shipped
from tests.helm import chart
from tests.kubeadm import docs

pytestmark = [pytest.mark.full, chart.requires_helm()]

POOL = "203.0.113.128/25"


def with_helm(cluster):
    """Returns the rules and the PodMonitors, as does with_manifest()."""
    notes = shell(cluster, f"helm install metallb config/helm -n {SYSTEM} --create-namespace --set speaker.enabled=false --wait")
    assert "another program must announce" in notes and "Advertisement" not in notes
    monitoring = {"podMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}
    found = chart.render({"speaker": {"enabled": False}, "prometheus": monitoring})
    return found["PrometheusRule", "metallb"]["spec"], [item for (kind, _), item in found.items() if kind == "PodMonitor"]


def with_manifest(cluster):
    install(cluster)
    for line, section in read(ROOT / "docs/how-to/installation.md").commands():
        if section[0] == "## Allocate IPs without announcing them":
            shell(cluster, line)
    cluster.wait_for(lambda: not cluster.pods(SYSTEM, component="speaker"), 90, "the speakers to be deleted")
    cluster.kubectl("apply", "-k", ROOT / "config/default")
    shell(cluster, f"kubectl -n {SYSTEM} rollout restart deployment/controller && kubectl -n {SYSTEM} rollout status deployment/controller")
    cluster.wait_for(lambda: len(cluster.pods(SYSTEM, component="controller")) == 2, 60, "the old operator pods to be deleted")
    rules, monitors = shipped()
    for group in rules["groups"]:
        group["rules"] = [rule for rule in group["rules"] if rule["alert"] != "MetalLBSpeakersDown"]
    return rules, monitors


@pytest.mark.parametrize("installer", [with_helm, with_manifest])
def test_allocation_without_speakers(cluster, tmp_path, installer):
    client = cluster.client()

    def plugin(status, *args):
        result = client.ns.run([PROGRAM, *args, "--kubeconfig", cluster.kubeconfig], check=False)
        assert result.returncode == status, result.stdout + result.stderr
        return " ".join(result.stdout.split())

    monitoring = installer(cluster)
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    custom(cluster, "IPAddressPool", "pool", {"addresses": [POOL]})
    workload(cluster, "web")
    service(cluster, "web")
    (vip,) = cluster.wait_for(lambda: addresses(cluster, "web"), 60, "an address")
    client.ns.ip(f"route replace {POOL} via {cluster.nodes[0].plan.ip4}")
    cluster.wait_for(lambda: client.curl(vip, timeout=1), 60, "an HTTP response")

    assert "speakers are disabled" in plugin(0, "wait")
    assert "speakers disabled" in plugin(0, "status")
    assert "WARN" not in plugin(0, "doctor")
    why = plugin(0, "why", "default/web", "--probe")
    assert "another program must announce" in why and "works in 20 of 20 attempts" in why
    with prometheus(cluster, tmp_path, *monitoring) as query:
        cluster.wait_for(lambda: query("sum_over_time(metallb_operator_leader[1m]) >= 4"), 60, "four scrapes of the leader")
        assert query("ALERTS") == []

    client.ns.ip(f"route replace unreachable {POOL}")
    assert "another program announces the VIP" in plugin(1, "why", "default/web", "--probe")
    shell(cluster, f"kubectl -n {SYSTEM} annotate deployment --all metallb.io/allocation-only-")
    assert "the speaker is not installed" in plugin(1, "status")
    if installer is with_manifest:
        cluster.apply(docs.yaml_example("how-to/migration-manifest", "Carry over the settings"))
        wait_installed(cluster)
