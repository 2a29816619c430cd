# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/how-to/migration.md for layer 2 and native BGP, under traffic: forward, halfway and back.

MetalLB is the release in $METALLB_UPSTREAM, or else a stand-in.
"""

import os
import signal
import subprocess
import time

import pytest

from tests.e2e.docs.steps import step
from tests.e2e.install.bare import bare_cluster
from tests.e2e.install.chart_lab import cluster_fixture  # noqa: F401
from tests.e2e.install.migration_site import OURS, STALL_S, THEIRS, installed, migrate, roll_back, stall
from tests.e2e.install.migrations import (
    ONE_NODE, PAGE, ROLLBACK, TO_CHART, ArgoCd, Flux, FluxWithoutReleaseName, Helm, Helm3, Kubectl, ManifestWithGitOps,
)
from tests.e2e.install.old_metallb import NATIVE, Real, StandIn
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.support import upstream

pytestmark = [chart.requires_helm(), chart.requires_helm("helm3")]

UPSTREAM = upstream.from_environment()
OLD = Real(UPSTREAM) if UPSTREAM else StandIn()


@pytest.fixture(name="bare", scope="module")
def bare_fixture():
    with bare_cluster(UPSTREAM.images() if UPSTREAM else {}) as cluster:
        yield cluster


@pytest.mark.parametrize("tool", [Helm, FluxWithoutReleaseName, Kubectl, ManifestWithGitOps])
def test_layer2_there_and_back(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, OLD)) as site:
        stall(site)
        roll_back(site, "back from the stall")
        site.admin.prepare()
        migrate(site)
        roll_back(site, "back")


@pytest.mark.parametrize("tool", [Helm, ArgoCd, Kubectl])
def test_refused_session_costs_one_node(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, OLD, NATIVE)) as site:
        admin, others = site.admin, {node.name for node in cluster.nodes[1:]}
        admin.prepare()
        site.doctor(0)
        with site.traffic("refused", local_gap=300):
            with site.refusing():
                admin.move_first_node()
                admin.run_failing(f"{step(PAGE, ONE_NODE, 3).strip()} --timeout=5s")
                assert site.advertisers() == site.nodes_with(THEIRS) == others
                site.doctor(1, f"session down on {admin.node.name}", f"({site.local[admin.node.name]}) is not announced")
            admin.follow(ONE_NODE, 3)
            assert site.nodes_with(THEIRS) == others
        with site.traffic("forward"):
            admin.move_other_nodes()
            site.wait_for(OURS)
            admin.finish()
        site.assert_usable()
        roll_back(site, "back")


def limit_deployments(site):
    """Creates a quota that fails the upgrade after it has changed the webhook's Service and the DaemonSet."""
    count = len(site.cluster.api.list("Deployment", SYSTEM))
    site.cluster.kubectl("-n", SYSTEM, "create", "quota", "deployments", f"--hard=count/deployments.apps={count}")
    site.cluster.wait_for(lambda: site.cluster.get("ResourceQuota", "deployments", SYSTEM)["status"], 30, "the quota's status")


def fail(site):
    limit_deployments(site)
    assert "exceeded quota" in site.admin.run_failing(site.admin.commands()[0])


def time_out(site):
    site.admin.use_image("missing")
    site.admin.run_failing(f"{site.admin.commands()[0]} --wait --timeout {STALL_S}s")


def interrupt(site):
    """Kills Helm while it waits, as the loss of an SSH session does."""
    admin, cluster = site.admin, site.cluster
    admin.use_image("missing")
    with subprocess.Popen(f"{admin.commands()[0]} --wait", shell=True, env=admin.environment(), cwd=admin.directory, start_new_session=True) as helm:
        try:
            cluster.wait_for(lambda: cluster.get("Deployment", "metallb-webhook-server", SYSTEM), 60, "the upgrade")
        finally:
            os.killpg(helm.pid, signal.SIGKILL)
    assert "pending-upgrade" in admin.follow(TO_CHART, 1)
    admin.follow("Unlock the release")
    admin.upgrade()


@pytest.mark.parametrize("tool", [Helm, Helm3])
@pytest.mark.parametrize("mishap", [fail, time_out, interrupt])
def test_back_from_an_unfinished_helm_upgrade(cluster, tmp_path, tool, mishap):
    with installed(tool(cluster, tmp_path, OLD)) as site:
        site.admin.prepare()
        mishap(site)
        time.sleep(5)  # Let the operator start, if it can.
        roll_back(site, mishap.__name__)


def test_rollback_starts_over_after_a_failure(cluster, tmp_path):
    """Both the migration and the first rollback leave a failed revision."""
    with installed(Helm(cluster, tmp_path, OLD)) as site:
        site.admin.prepare()
        time_out(site)
        site.admin.follow(TO_CHART, 1, 2)
        limit_deployments(site)
        assert "exceeded quota" in site.admin.run_failing(step(ROLLBACK, TO_CHART, 3).strip())
        cluster.api.delete("ResourceQuota", "deployments", SYSTEM)
        roll_back(site, "again")


@pytest.mark.parametrize("image, values, error", [(OURS, {"configInline": {"a": 1}}, "configInline is not supported"), ("missing", {}, "UPGRADE FAILED")],
                         ids=["rejected", "timed-out"])
def test_back_from_an_unfinished_flux_upgrade(cluster, tmp_path, image, values, error):
    with installed(Flux(cluster, tmp_path, OLD)) as site:
        site.admin.use_image(image)
        site.admin.options = f"--wait --timeout {STALL_S}s"
        with pytest.raises(AssertionError, match=error):
            site.admin.move_all_nodes(values)
        site.admin.options = ""
        roll_back(site, "back")
