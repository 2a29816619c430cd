# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/how-to/migration*.md for MetalLB's bundled frr-k8s, under traffic. MetalLB and frr-k8s are stand-ins."""

import re
import signal
import time

import pytest

from tests.e2e.bgp.bgp_lab import MY_ASN
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.install import stand_in_chart
from tests.e2e.install.bare import bare_fixture  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture  # noqa: F401
from tests.e2e.install.migration_site import OURS, STALL_S, THEIRS, installed, migrate, roll_back, stall
from tests.e2e.install.migrations import MOVE, ArgoCd, Flux, Helm, Helm3
from tests.e2e.install.old_metallb import FRR_K8S, StandIn
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.kubeadm import docs
from tests.support.bgp.daemon import CONFIRM_S

pytestmark = [chart.requires_helm(), chart.requires_helm("helm3")]

MARK = r"Run: (kubectl .* annotate frrconfiguration metallb-(\S+) .*)"


@pytest.mark.parametrize("tool", [Helm, Helm3, Flux, ArgoCd])
def test_there_and_back(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, StandIn(), FRR_K8S)) as site:
        stall(site)
        roll_back(site, "back from the stall")
        site.doctor(1, "the upgrade would delete DaemonSet metallb-frr-k8s")
        site.admin.prepare()
        migrate(site)
        roll_back(site, "back")


def assert_rejected(site, message):
    for helm in "helm", "helm3":
        assert message in site.admin.run_failing(f'{helm} upgrade metallb "$CHART" -n {SYSTEM}')
    assert not site.cluster.get("Secret", "sh.helm.release.v1.metallb.v2", SYSTEM)


def test_unprepared_upgrade_and_slow_frr_k8s(cluster, tmp_path):
    def signal_frr_k8s(number):
        for container in cluster.containers(SYSTEM, stand_in_chart.NAME):
            if "statuscleaner" not in container["pod"]:
                cluster.signal_container(container, number)

    with installed(Helm(cluster, tmp_path, StandIn(), FRR_K8S)) as site:
        assert_rejected(site, "Helm would delete DaemonSet metallb-frr-k8s")
        site.doctor(1, MOVE)
        cluster.kubectl("-n", SYSTEM, "annotate", "daemonset", stand_in_chart.NAME, "helm.sh/resource-policy=keep")
        assert_rejected(site, "Helm would delete CustomResourceDefinition")
        stall(site)

        with site.traffic("slow frr-k8s"):
            signal_frr_k8s(signal.SIGSTOP)  # BIRD keeps running.
            try:
                site.admin.run(site.admin.commands()[0])
                cluster.wait_for(lambda: len(cluster.api.list("FRRConfiguration", SYSTEM)) < len(cluster.nodes), 120, "the first takeover")
                time.sleep(2 * CONFIRM_S)
                assert len(cluster.api.list("FRRConfiguration", SYSTEM)) == len(cluster.nodes) - 1, "the rollout did not wait"
            finally:
                signal_frr_k8s(signal.SIGCONT)
            site.wait_for(OURS)


def test_rollout_stops_at_a_session_that_does_not_move(cluster, tmp_path):
    """First a user's object has the name of MetalLB's, so the speaker must not delete it. Then the router rejects the speaker."""
    def assert_stopped():
        time.sleep(STALL_S)
        assert len(site.nodes_with(THEIRS)) == len(cluster.nodes) - 1 and not site.nodes_with(OURS)
        assert site.machine.curl(site.anycast)

    def reported(pattern):
        return cluster.wait_for(lambda: re.search(pattern, run_doctor(cluster)[1]), 90, pattern, interval=2)

    with installed(ArgoCd(cluster, tmp_path, StandIn(), FRR_K8S)) as site:
        site.admin.prepare()
        for node in cluster.nodes:
            owner = {"manager": "admin", "operation": "Update", "apiVersion": "frrk8s.metallb.io/v1beta1", "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {}}}
            cluster.api.patch("FRRConfiguration", f"metallb-{node.name}", {"metadata": {"managedFields": [owner]}}, SYSTEM)
        cluster.api.patch("BGPPeer", "tor", {"spec": {"myASN": MY_ASN + 1}}, SYSTEM)  # The stand-in does not follow this edit.
        site.admin.upgrade()
        node = reported(MARK)[2]
        assert_stopped()
        (container,) = cluster.containers(SYSTEM, "metallb-speaker", node)
        cluster.kubectl("-n", SYSTEM, "delete", "frrconfiguration", f"metallb-{node}")
        reported(f"session down on {node}: AS mismatch")
        cluster.signal_container(container)
        assert_stopped()

        cluster.api.patch("BGPPeer", "tor", {"spec": {"myASN": MY_ASN}}, SYSTEM)
        cluster.wait_for(lambda: site.machine.curl(site.local[node], timeout=1), 60, "the first node's routes")
        with site.traffic("doctor's fix"):
            mark, node = reported(MARK).groups()
            reported("has a BGP session with")
            site.admin.run(mark, f"kubectl -n {SYSTEM} delete pod -l component=speaker --field-selector spec.nodeName={node}")
            site.wait_for(OURS)


def test_own_frr_configuration_is_untouched(cluster, tmp_path):
    """The object has MetalLB's prefix and node selector, and shares MetalLB's session."""
    node = cluster.nodes[0].name
    with installed(Helm(cluster, tmp_path, StandIn(), FRR_K8S)) as site:
        meta = {"name": f"metallb-{node}-import", "namespace": SYSTEM}
        own = cluster.api.create({"apiVersion": "frrk8s.metallb.io/v1beta1", "kind": "FRRConfiguration", "metadata": meta, "spec": site.frr_spec(node)})
        site.admin.prepare()
        heading, drops = "Keep your own FRRConfigurations", site.drops()
        assert_rejected(site, "would keep the session of BGPPeer tor")
        site.doctor(1, heading)
        (tmp_path / "keep.yaml").write_text(docs.yaml_example("how-to/migration-frr-k8s", heading))
        with site.traffic("keeping frr-k8s"):
            site.admin.follow(heading)
            site.wait_for(OURS)
            time.sleep(STALL_S)
        assert site.drops() == drops
        site.doctor(0)
        roll_back(site, "back with frr-k8s kept")
        assert cluster.get("FRRConfiguration", meta["name"], SYSTEM) == own
