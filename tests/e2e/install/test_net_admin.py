# SPDX-License-Identifier: Apache-2.0
"""The speakers get NET_ADMIN unless dataPlane.enabled is false, and admission policies may deny or remove that capability."""

import json
import re
import subprocess

import pytest
import yaml

from tests.cluster import Cluster
from tests.cluster.images import helper_images, host_image
from tests.cluster.markers import requires
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.install import versions
from tests.e2e.install.bare import bare_fixture  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, shell, speakers  # noqa: F401
from tests.e2e.install.metallb_resource import conditions, patch, speaker_daemonset, wait_available
from tests.e2e.install.migration_site import OURS, installed
from tests.e2e.install.migrations import INSTALL, STOP, Helm, Kubectl, printed
from tests.e2e.install.net_admin import MESSAGE, denied
from tests.e2e.install.old_metallb import StandIn
from tests.e2e.install.policies import admission_policy
from tests.e2e.lab import SYSTEM, Lab, install, wait_installed
from tests.helm import chart

pytestmark = chart.requires_helm()

SETTING = "dataPlane.enabled: false"
HELM_FALSE = "--set dataPlane.enabled=false"


def plugin(cluster, *args):
    """Returns the exit status, and the findings that are not ok."""
    done = subprocess.run([PROGRAM, *args, "-o", "json"], env=cluster.kubectl_env(), text=True, capture_output=True, timeout=90, check=False)
    output = json.loads(done.stdout)
    return done.returncode, [item for item in (output if args[0] == "doctor" else output["findings"]) if item["severity"] != "ok"]


def reader(cluster, directory):
    """Returns the flags for a user who may read everything, and create nothing but access reviews."""
    role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "reader"},
            "rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list"]},
                      {"apiGroups": ["authorization.k8s.io"], "resources": ["*"], "verbs": ["create"]}]}
    cluster.apply(role, {"apiVersion": role["apiVersion"], "kind": "ClusterRoleBinding", "metadata": role["metadata"],
                         "roleRef": {"kind": "ClusterRole", "name": "reader"}, "subjects": [{"kind": "User", "name": "reader"}]})
    config = yaml.safe_load(cluster.kubectl("config", "view", "--raw", "--minify", "--flatten"))
    config["users"][0]["user"]["as"] = "reader"
    (directory / "reader").write_text(json.dumps(config))
    return "--kubeconfig", str(directory / "reader")


def wait_for_advice(cluster, *flags):
    """Waits until `status` and `doctor` fail and name the setting. Returns that finding."""
    def advice(command):
        code, found = plugin(cluster, command, *flags)
        return code == 1 and next((item for item in found if item["severity"] == "bad" and SETTING in item.get("fix", "")), None)

    cluster.wait_for(lambda: advice("doctor"), 120, "doctor to name the setting", interval=2)
    return cluster.wait_for(lambda: advice("status"), 30, "status to name the setting", interval=2)


def data_plane_of(daemon_set):
    (container,) = daemon_set["spec"]["template"]["spec"]["containers"]
    return ([arg for arg in container["args"] if re.match("--(data-plane|default-bypass)", arg)], container["securityContext"]["capabilities"]["add"],
            (daemon_set["metadata"].get("annotations") or {}).get("metallb.io/data-plane"))


@pytest.mark.parametrize("tool", [Kubectl, Helm])
def test_migration(cluster, tmp_path, tool):
    """doctor warns the administrator, who migrates anyway, and then repairs the rollout."""
    def preflight(*flags):
        code, found = plugin(cluster, "doctor", *flags)
        return code, [item for item in found if item["check"] == "migration" and re.search("dry run|admi(ssion|tted)", item["message"])]

    with installed(tool(cluster, tmp_path, StandIn())) as site:
        admin = site.admin
        admin.prepare()
        assert preflight() == (0, [])
        with denied(cluster, "NET_RAW"):
            code, (finding,) = preflight()
            assert (code, finding["severity"]) == (2, "unknown") and MESSAGE in finding["message"] and "NET_ADMIN" not in str(finding)
        for kind in "DaemonSet", "Pod":
            with denied(cluster, "NET_ADMIN", kind):
                code, (finding,) = preflight()
                assert (code, finding["severity"]) == ((1, "bad") if tool is Kubectl else (0, "warning"))
                assert SETTING in finding["message"] and MESSAGE in finding["message"]
        with denied(cluster, "NET_ADMIN"):
            code, (unchecked,) = preflight(*reader(cluster, tmp_path))
            assert code == 2 and unchecked["message"].startswith("not checked")
            if tool is Kubectl:
                shell(cluster, finding["command"])
                assert preflight() == (0, [])
                patch(cluster, {"dataPlane": None})
                apply, wait = printed(INSTALL)
                admin.follow(STOP)
                admin.apply(apply)
                shell(cluster, wait_for_advice(cluster)["command"])
                admin.run(wait)
            else:
                upgrade, wait = admin.commands()
                admin.run(upgrade)
                assert "Helm values" in wait_for_advice(cluster)["fix"]
                admin.run(f"{upgrade} {HELM_FALSE}", wait)
            site.wait_for(OURS)


@requires(versions.oldest_missing)
@pytest.mark.parametrize("uses_helm", [False, True], ids=["manifest", "helm"])
def test_upgrade(tmp_path, uses_helm):
    """With the setting false, an upgrade succeeds. Without it, the rollout stops at the first node until it is set again."""
    old, new = versions.oldest(), versions.current()

    def deploy(version, flags=""):
        if uses_helm:
            shell(cluster, f"helm upgrade --install metallb {version.source}/config/helm -n {SYSTEM} --create-namespace "
                           f"--set image.repository={version.repository} {flags}")
        else:
            shell(cluster, f"{version.source}/hack/render --image {version.repository}:1 - | kubectl apply -f -")

    def wait_for(version):
        cluster.wait_for(lambda: [image.partition(":")[0] for image in speakers(cluster).values()] == [version.repository] * 2, 180, "the speakers")
        shell(cluster, "timeout 200 kubectl-metallb wait")

    images = {version.repository: host_image(version.programs) for version in (old, new)}
    with Cluster(nodes=2, images=images | helper_images(), faults=False) as cluster:
        deploy(old)
        wait_for(old)
        with denied(cluster, "NET_ADMIN"):
            if not uses_helm:
                patch(cluster, {"dataPlane": {"enabled": False}})
            deploy(new, f"--reset-values {HELM_FALSE}")
            wait_for(new)
            assert any("the data plane is disabled" in item["message"] for item in plugin(cluster, "doctor")[1])

            if uses_helm:
                deploy(new, "--reset-then-reuse-values --set dataPlane.enabled=null")
            else:
                patch(cluster, {"dataPlane": None})
            finding = wait_for_advice(cluster)
            assert MESSAGE in finding["message"] and finding["fix"].startswith("an admission policy denies")
            assert "if a policy denies" in wait_for_advice(cluster, *reader(cluster, tmp_path))["fix"]
            assert len(speakers(cluster)) == 1
            if uses_helm:
                deploy(new, f"--reuse-values {HELM_FALSE}")
            else:
                shell(cluster, finding["command"])
            wait_for(new)
            cluster.wait_for(lambda: plugin(cluster, "status")[0] == 0, 60, "status to pass", interval=2)


class TestManifest:
    @pytest.fixture(name="site", scope="class")
    def _site(self):
        with Cluster(nodes=2, faults=False) as cluster:
            install(cluster)
            yield cluster

    def test_removed_capability_is_only_a_note(self, site):
        def remove(item, _):
            if item["kind"] == "Pod" and item["metadata"]["labels"].get("component") == "speaker":
                item["spec"]["containers"][0]["securityContext"]["capabilities"]["add"] = ["NET_RAW"]

        def reports():
            states = [state.get("status", {}) for state in site.api.list("ConfigurationState", SYSTEM)]
            return [status for status in states if [item["feature"] for item in status.get("unavailableFeatures", [])] == ["DefaultBypass"]]

        lab = Lab(site)
        lab.pool()
        lab.l2()
        lab.backend("web", replicas=1)
        lab.service("web")
        with admission_policy(site, remove):
            site.kubectl("-n", SYSTEM, "delete", "pods", "-l", "component=speaker")
            site.wait_for(lambda: len(reports()) == 2, 90, "the speakers' reports")
        wait_installed(site)
        wait_available(site)
        lab.wait_single_owner(*lab.wait_addresses("web"))
        assert {(status["result"], status["conditions"][0]["status"], status.get("errorSummary")) for status in reports()} == {("Valid", "True", None)}
        assert set(conditions(site)) == {"Available", "Upgradeable", "Progressing", "Degraded"}
        for command in ["status"], ["why", f"{lab.namespace}/web"], ["doctor"]:
            site.wait_for(lambda: plugin(site, *command)[0] == 0, 30, f"{command[0]} to pass", interval=2)
            found = plugin(site, *command)[1]
            assert not [item for item in found if item["severity"] in ("bad", "warning")], found
        (note,) = [item for item in found if item["check"] in ("data-plane", "pod-readiness")]
        assert note["severity"] == "note" and "NET_ADMIN" in note["message"] and "markPodsNotReady" in note["fix"]
        assert sorted(note["objects"]["nodes"]) == [node.name for node in site.nodes]

    def test_operator_and_chart_agree(self, site):
        for value in {"enabled": True}, {"enabled": None}, {"enabled": False}, None:
            patch(site, {"dataPlane": value})
            wanted = data_plane_of(chart.render({"dataPlane": value} if value else {})["DaemonSet", "metallb-speaker"])
            site.wait_for(lambda: data_plane_of(speaker_daemonset(site)) == wanted, 60, f"the chart's {wanted}")

    def test_denied_daemon_set(self, site):
        with denied(site, "NET_ADMIN", "DaemonSet"):
            site.kubectl("-n", SYSTEM, "delete", "daemonset", "speaker")
            shell(site, wait_for_advice(site)["command"])
            shell(site, "timeout 200 kubectl-metallb wait")
        assert len(speakers(site)) == 2
