# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/how-to/migration*.md for layer 2 and native BGP, under traffic: forward, halfway and back.

MetalLB is the release in $METALLB_UPSTREAM, or else a stand-in.
"""

import contextlib
import json
import os
import signal
import subprocess
import time

import pytest

from tests.cluster import cni
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.data_plane.dataplane import bypasses, tables
from tests.e2e.docs.steps import step
from tests.e2e.install.bare import bare_cluster, custom
from tests.e2e.install.chart_lab import cluster_fixture  # noqa: F401
from tests.e2e.install.metallb_resource import patch
from tests.e2e.install.migration_site import OURS, STALL_S, THEIRS, UNAUTHORIZED, installed, migrate, roll_back, stall
from tests.e2e.install.migrations import (
    ROLLBACK, TO_CHART, TO_MANIFESTS, ArgoCd, Flux, FluxWithoutReleaseName, Helm, Helm3, Kubectl, ManifestWithGitOps, printed,
)
from tests.e2e.install.old_metallb import NATIVE, OLD_CHART, Real, StandIn
from tests.e2e.lab import SYSTEM
from tests.helm import chart, metallb
from tests.kubeadm import docs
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


@pytest.mark.parametrize("tool", [Helm, Kubectl])
def test_way_back_removes_the_data_plane(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, OLD)) as site:
        admin = site.admin
        admin.prepare()
        if tool is Helm:
            upgrade, wait = admin.commands()
            admin.run(f"{upgrade} --set dataPlane.enabled=true,dataPlane.keepConnections=true", wait)
        else:
            patch(cluster, {"dataPlane": {"enabled": True, "keepConnections": True}})
            admin.upgrade()
        site.wait_for(OURS)
        cluster.wait_for(lambda: all(tables(node) for node in cluster.nodes), 60, "the data plane's rules")
        roll_back(site, "back")


@pytest.mark.parametrize("tool", [Helm, Kubectl])
def test_way_back_removes_an_active_bypass(cluster, tmp_path, tool):
    survivor, victim = cluster.nodes
    with installed(tool(cluster, tmp_path, OLD)) as site:
        admin = site.admin
        admin.prepare()
        admin.upgrade()
        site.wait_for(OURS)
        assert not site.rules_and_links()
        # The kubelets still reach the API server, so the victim's pods remain endpoints.
        with cni.rules(survivor.ns, "ingress device eth0", f"ether saddr {victim.mac} drop", family="netdev"):
            cluster.wait_for(lambda: bypasses(survivor), 60, "the bypass")
            admin.roll_back(None)
            cluster.wait_for(lambda: len(site.nodes_with(THEIRS)) == 2, 180, "MetalLB's speakers")
            assert not site.rules_and_links()


@pytest.mark.parametrize("tool", [Helm, ArgoCd, Kubectl])
def test_refused_session_costs_one_node(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, OLD, NATIVE)) as site:
        admin, others = site.admin, {node.name for node in cluster.nodes[1:]}
        admin.prepare()
        site.doctor(0)
        with site.traffic("refused", local_gap=300):
            with site.refusing():
                admin.move_first_node()
                admin.wait_for_first_speaker()
                admin.run_failing(f"{printed(admin.one_node, 2)[0]} --timeout=5s")
                assert site.advertisers() == site.nodes_with(THEIRS) == others
                output = site.doctor(1, f"session down on {admin.node.name}", f"({site.local[admin.node.name]}) is not announced")
                assert UNAUTHORIZED in output or tool is not ArgoCd, output
            admin.check_sessions()
            assert site.nodes_with(THEIRS) == others
        with site.traffic("forward"):
            admin.move_other_nodes()
            site.wait_for(OURS)
            admin.finish()
        site.assert_usable()
        roll_back(site, "back")


@pytest.mark.parametrize("tool", [Helm, Kubectl])
def test_held_speakers_survive_a_restart(cluster, tmp_path, tool):
    """In both directions, the reader also pastes the last step too early."""
    def belongings():
        return set(cluster.kubectl("-n", SYSTEM, "get", "rolebindings,clusterrolebindings,secrets", "-o", "name").split())

    def restart_after(last_step):
        before = belongings()
        with contextlib.suppress(AssertionError):
            last_step()
        assert belongings() >= before
        site.restart_last_speaker()

    def check_first_node():
        site.check_first_node()
        restart_after(lambda: admin.follow(TO_CHART if admin.prefix else TO_MANIFESTS, 4))

    def can_read_secrets():
        return admin.run(f"kubectl -n {SYSTEM} auth can-i list secrets --as system:serviceaccount:{SYSTEM}:{admin.prefix}speaker || true") == "yes\n"

    with installed(tool(cluster, tmp_path, OLD, NATIVE)) as site:
        admin = site.admin
        admin.prepare()
        admin.move_first_node()
        admin.check_sessions()
        restart_after(admin.finish)
        if admin.prefix:
            assert can_read_secrets() and UNAUTHORIZED not in run_doctor(cluster)[1]
        admin.move_other_nodes()
        site.wait_for(OURS)
        admin.finish()
        assert not can_read_secrets()
        if admin.prefix:  # OnDelete alone grants nothing, even beside another application's "speaker".
            admin.run(f"{admin.commands()[0]} --set speaker.updateStrategy.type=OnDelete")
            assert not can_read_secrets()
        admin.roll_back(check_first_node)
        site.wait_for(THEIRS)


@pytest.mark.parametrize("tool", [Helm, Kubectl])
def test_way_back_leaves_nothing_that_metallb_rejects(cluster, tmp_path, tool):
    with installed(tool(cluster, tmp_path, OLD)) as site:
        admin = site.admin
        admin.prepare()
        migrate(site)
        find, remove_prepending, _ = docs.commands(ROLLBACK, "Roll back to MetalLB")
        assert not admin.run(find, remove_prepending)
        custom(cluster, "BGPAdvertisement", "backup", {"asPathPrepend": 2, "ipAddressPools": ["old"]})
        custom(cluster, "BGPAdvertisement", "large", {"communities": ["large:1:2:3"], "peers": ["tor"]})
        custom(cluster, "BGPAdvertisement", "primary", {"asPathPrepend": 0})  # below the minimum of MetalLB's CRD
        custom(cluster, "BFDProfile", "empty", {})
        custom(cluster, "IPAddressPool", "six", {"addresses": ["2001:db8::/120"]})
        spec = {"myASN": 64512, "peerASN": 64513, "peerAddress": site.machine.ip4, "password": "large: vrf", "enableGracefulRestart": True}
        cluster.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM}, "spec": spec})
        found = [line.split()[:3] for line in admin.run(find).splitlines()]
        assert found == [["BGPPeer", "tor", "enableGracefulRestart"], ["BFDProfile", "empty"], ["BGPAdvertisement", "backup", "asPathPrepend"],
                         ["BGPAdvertisement", "large", "communities"], ["IPAddressPool", "six", "addresses"]]
        for kind, name, *_ in found:
            if name != "backup":
                cluster.api.delete(kind, name, SYSTEM)
        admin.run(remove_prepending)
        assert ["asPathPrepend" in item["spec"] for item in cluster.api.list("BGPAdvertisement", SYSTEM)] == [False, False]
        roll_back(site, "back")


def test_held_speakers_keep_the_configuration_of_frr(cluster, tmp_path):
    """A node that reboots mounts the volumes again."""
    name, data = "metallb-frr-startup", {"daemons": "bgpd=yes\n"}
    with installed(Helm(cluster, tmp_path, OLD)) as site:
        admin = site.admin
        (tmp_path / OLD_CHART / "templates/frr.yaml").write_text(json.dumps(metallb.obj("v1", "ConfigMap", name, SYSTEM, data=data)))
        admin.run(f"helm upgrade metallb {OLD_CHART} -n {SYSTEM} --reuse-values --server-side=false")
        admin.prepare()
        admin.move_first_node()
        assert cluster.get("ConfigMap", name, SYSTEM)["data"] == data
        admin.move_other_nodes()
        assert not cluster.get("ConfigMap", name, SYSTEM)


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
