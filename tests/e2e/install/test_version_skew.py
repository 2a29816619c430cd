# SPDX-License-Identifier: Apache-2.0
"""Upgrades between different builds, a minute with mixed versions, and rollbacks: no request fails, no connection is
reset and no VIP moves. versions.py provides the builds.

tests/kubeadm runs the documented upgrade commands under a real kubelet, with one build.
"""

import contextlib
import json
import os
import subprocess
import time

import pytest

from tests.cluster import Cluster, traffic
from tests.cluster.images import find_program, helper_images, host_image
from tests.cluster.markers import requires
from tests.e2e.data_plane.dataplane import pings
from tests.e2e.failover.testbed import FailoverTestbed, connections, dropped, loads
from tests.e2e.install import versions
from tests.e2e.lab import SYSTEM, ingress_of, pod_ready
from tests.e2e.static_mode.static_lab import VIPS, get, net_fixture, open_idle_connections, served_by  # noqa: F401
from tests.helm import chart

MIXED_S = 60
upgrades = pytest.mark.parametrize("builds", [
    pytest.param((versions.oldest, versions.current), id="from-oldest", marks=requires(versions.oldest_missing)),
    pytest.param((versions.previous, versions.current), id="from-previous", marks=requires(versions.history_missing)),
    pytest.param((versions.current, versions.following), id="to-next"),
])


class Manifest:
    """Installs with the data plane and the node checks."""

    spec, has_defaults = {"dataPlane": {"enabled": True, "keepConnections": True}, "nodeChecks": {"enabled": True}}, False

    def __init__(self, cluster):
        self.cluster = cluster

    def install(self, version):
        self.upgrade(version)
        self.cluster.kubectl("-n", SYSTEM, "wait", "--for=create", "metallb/metallb", "--timeout=120s", timeout=130)
        self.cluster.kubectl("-n", SYSTEM, "patch", "metallb/metallb", "--type=merge", "-p", json.dumps({"spec": self.spec}))

    def upgrade(self, version):
        render = [version.source / "hack/render", "--image", f"{version.repository}:1", "-"]
        self.cluster.kubectl("apply", "-f", "-", stdin=subprocess.check_output(render, text=True))

    roll_back = upgrade


class Helm:
    """Installs with the production values. An upgrade keeps the values of the older version, as a user's would."""

    has_defaults = False

    def __init__(self, cluster):
        self.cluster, self.values = cluster, None

    def _helm(self, *words):
        subprocess.run([chart.binary("helm"), *words, "--namespace", SYSTEM], env=self.cluster.kubectl_env(), check=True, timeout=300)

    def install(self, version):
        self.values = version.source / "config/helm/production-kube-proxy.yaml"
        self.upgrade(version)

    def upgrade(self, version):
        self._helm("upgrade", "--install", "--create-namespace", "metallb", version.source / "config/helm", "--values", self.values,
                   f"--set=image.repository={version.repository}")

    def roll_back(self, _):
        self._helm("rollback", "metallb")


class DefaultManifest(Manifest):
    spec, has_defaults = {}, True


class DefaultHelm(Helm):
    has_defaults = True

    def install(self, version):
        self.values = os.devnull
        self.upgrade(version)


class SkewTestbed(FailoverTestbed):
    """The failover tests' cluster, which starts with `version`, and one more VIP that the test may move."""

    def __init__(self, cluster, stack, installer, version):
        self.installer, self.version = installer, version
        super().__init__(cluster, stack)
        self.checks = not installer.has_defaults
        self.lab.pool("moving", [cluster.plan.pool4(64, 1)], autoAssign=False)
        self.lab.l2("moving", ipAddressPools=["moving"])
        self.moving = stack.enter_context(self.service("moving", "moving", "everywhere"))

    def install(self):
        self.installer.install(self.version)
        self.wait_installed()

    def wait_installed(self, lagging=()):
        """Waits until all pods are Ready and run self.version, except for the speakers of the nodes in `lagging`."""
        def rolled_out():
            pods = self.cluster.pods(SYSTEM, app="metallb")
            if not all(pod_ready(pod) and "deletionTimestamp" not in pod["metadata"] for pod in pods):
                return False
            places = [(pod["metadata"]["labels"]["component"], pod["spec"]["nodeName"]) for pod in pods]
            behind = {place for place, pod in zip(places, pods) if not self._is_current(pod)}
            components = ["speaker"] if self.installer.has_defaults else ["speaker", "canary"]
            per_node = {(component, node.name) for component in components for node in self.cluster.nodes}
            return per_node <= set(places) and behind == {("speaker", node.name) for node in lagging}

        try:
            self.wait(rolled_out, f"the pods of the {self.version.name} version", 180)
        finally:
            print(self.cluster.kubectl("-n", SYSTEM, "get", "pods", "-o", "wide"))

    def _is_current(self, pod):
        return pod["spec"]["containers"][0]["image"].startswith(f"{self.version.repository}:")

    def _speaker_name(self, node):
        (pod,) = [pod for pod in self.cluster.pods(SYSTEM, component="speaker") if pod["spec"].get("nodeName") == node.name]
        return pod["metadata"]["name"]

    def speaker_versions(self):
        return [self.lab.speaker_status(node)["version"] for node in self.cluster.nodes]

    @contextlib.contextmanager
    def _only_deletable_speaker(self, node):
        """Denies the deletion of the other nodes' speakers, which stops a rollout without changing the installation."""
        meta, api = {"name": "hold-rollout"}, "admissionregistration.k8s.io/v1"
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["pods"]}
        policy = {"matchConstraints": {"resourceRules": [rule], "objectSelector": {"matchLabels": {"component": "speaker"}}},
                  "validations": [{"expression": f"oldObject.spec.?nodeName.orValue('') in ['', '{node.name}']"}]}
        binding = {"policyName": meta["name"], "validationActions": ["Deny"]}

        def is_denied():
            command = "-n", SYSTEM, "delete", "pods", "-l", "component=speaker", "--dry-run=server", "-o", "name"
            return len(self.cluster.kubectl(*command, check=False).split()) < len(self.cluster.nodes)

        self.cluster.apply({"apiVersion": api, "kind": "ValidatingAdmissionPolicy", "metadata": meta, "spec": policy},
                           {"apiVersion": api, "kind": "ValidatingAdmissionPolicyBinding", "metadata": meta, "spec": binding})
        self.wait(is_denied, "the admission policy")
        yield
        self.cluster.kubectl("delete", "validatingadmissionpolicybinding", meta["name"])
        self.wait(lambda: not is_denied(), "the removal of the admission policy")
        # Any change of a pod ends the DaemonSet controller's backoff. Only this node's pod is safe from the resumed rollout.
        self.cluster.kubectl("-n", SYSTEM, "annotate", "pod", self._speaker_name(node), f"resumed={self.version.name}")

    @contextlib.contextmanager
    def rollout(self, start, version):
        """Calls start(version). The block runs while node1, the owner of the VIPs, has the only speaker of `version`."""
        def template_changed():
            return all(self._is_current(each["spec"]["template"]) for each in self.cluster.api.list("DaemonSet", SYSTEM))

        def ips():
            return {item["metadata"]["uid"]: ingress_of(item) for item in self.cluster.api.list("Service")}

        self.version, before = version, ips()
        with self._only_deletable_speaker(self.owner):
            replaced = self._speaker_name(self.owner)
            start(version)
            self.wait(template_changed, "the new pod templates", 180)
            self.cluster.api.delete("Pod", replaced, SYSTEM)
            self.wait_installed(lagging=[self.bystander, self.worker])
            first, second, third = self.speaker_versions()
            assert first != second == third
            yield
        self.wait_installed()
        assert self.speaker_versions() == [first] * 3 and ips().items() >= before.items()

    def wait_all_is_read(self):
        """Waits until the running version's operator, speakers and plugin have no complaint about any stored object."""
        def results():
            return [state.get("status", {}).get("result") for state in self.cluster.api.list("ConfigurationState", SYSTEM)]

        self.wait(lambda: results() == ["Valid"] * 4, "a valid configuration")
        status = [find_program(self.version.programs, "kubectl-metallb"), "status"]
        self.wait(lambda: subprocess.run(status, env=self.cluster.kubectl_env(), check=False).returncode == 0, "that version's status")

    def move_to(self, node):
        self.advertise("moving", nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": node.name}}])
        self.wait(lambda: self.owners([self.moving]) == {self.moving: {node.name}}, f"the VIP on {node.name}")

    def assert_versions_cooperate(self):
        """The nodes pass each other's checks, and hand over a VIP with its open connections in both directions."""
        self.wait_nodes_pass()
        assert pings(self.client, self.moving.vip), "the data plane is off"
        for node in self.bystander, self.owner:
            with connections([self.moving]) as streams, loads([self.moving], timeout=20) as running:
                self.move_to(node)
            assert not dropped(streams) and not running[self.moving].failed(), f"the move to {node.name}"


@pytest.fixture
def testbed(builds, method):
    old, new = (build() for build in builds)
    images = {version.repository: host_image(version.programs) for version in (old, new)}
    with Cluster(nodes=3, images={**images, **helper_images()}, faults=False, overlay=True) as cluster, contextlib.ExitStack() as stack:
        yield SkewTestbed(cluster, stack, method(cluster), old)


def use_additions(testbed):
    """Stores the next version's enum value and field in the L2Advertisement "lan", once its CRD has been upgraded."""
    additions = {"conflictPolicy": versions.NEXT_POLICY, versions.NEXT_FIELD: True}
    patch = "-n", SYSTEM, "patch", "l2advertisement/lan", "--type=merge", "-p", json.dumps({"spec": additions})
    testbed.wait(lambda: testbed.cluster.kubectl(*patch, "--dry-run=server", check=False), "the next version's CRD")
    testbed.cluster.kubectl(*patch)
    assert testbed.cluster.get("L2Advertisement", "lan", SYSTEM)["spec"].items() >= additions.items()


@upgrades
@pytest.mark.parametrize("method", [Manifest, pytest.param(Helm, marks=chart.requires_helm())])
def test_upgrade_and_rollback(testbed, builds):
    old, new = (build() for build in builds)
    # The hash election would distribute these VIPs, so a speaker that misses a claim moves one.
    testbed.reset([testbed.graceful])
    testbed.move_to(testbed.owner)
    with testbed.undisturbed([*testbed.layer2, testbed.everywhere[0], testbed.graceful, testbed.graceful_local]):
        with testbed.rollout(testbed.installer.upgrade, new):
            until = time.monotonic() + MIXED_S
            if new.name == "next":
                use_additions(testbed)
            testbed.assert_versions_cooperate()
            time.sleep(max(0, until - time.monotonic()))
        with testbed.rollout(testbed.installer.roll_back, old):
            testbed.assert_versions_cooperate()
        testbed.wait_nodes_pass()
    if new.name == "next":
        testbed.wait_plugin("status", lambda _, output: all(word in output for word in ("lan", "conflictPolicy", versions.NEXT_POLICY)), 30)


@upgrades
@pytest.mark.parametrize("method", [DefaultManifest, pytest.param(DefaultHelm, marks=chart.requires_helm())])
def test_upgrade_and_rollback_with_default_settings(testbed, builds):
    old, new = (build() for build in builds)
    testbed.reset([testbed.graceful])
    with testbed.undisturbed([*testbed.layer2, testbed.everywhere[0], testbed.graceful, testbed.graceful_local]):
        with testbed.rollout(testbed.installer.upgrade, new):
            testbed.wait_nodes_pass()
        testbed.wait_all_is_read()
        assert all("--default-bypass=true" in pod["spec"]["containers"][0]["args"] for pod in testbed.cluster.pods(SYSTEM, component="speaker"))
        with testbed.rollout(testbed.installer.roll_back, old):
            testbed.wait_nodes_pass()
        testbed.wait_nodes_pass()
        testbed.wait_all_is_read()


class ApiRequests(traffic.Worker):
    """Keeps opening connections to the control plane VIPs. `servers` has the members that replied, and None after a failure."""

    def __init__(self, ns):
        super().__init__(ns)
        self.ns, self.servers = ns, set()

    def body(self):
        self.ready()
        while not self.stopping.wait(0.1):
            self.ns.ip("neigh flush all")
            self.servers.update(served_by(self.ns, vip) for vip in VIPS)


def use_build(member, version):
    argv = member.speaker.argv
    argv[argv.index("--") + 1] = str(find_program(version.programs, "speaker"))


def replace_speaker(lab, member, version):
    member.speaker.stop()
    use_build(member, version)
    member.speaker.start()
    for each in lab.members:
        each.wait_status("members", "state", ["Up"] * len(lab.members))
        each.wait_status("members", "apiServer", ["Ready"] * len(lab.members))


@upgrades
def test_control_plane_vip(net, builds):
    old, new = (build() for build in builds)
    for member in net.members:
        use_build(member, old)
    owner, *others = net.start()
    idle = open_idle_connections([net.client, owner.ns, others[0].ns], owner)
    with ApiRequests(net.client) as requests:
        replace_speaker(net, owner, new)
        time.sleep(MIXED_S)
        for member, version in (others[0], new), (others[1], new), (owner, old), (others[0], old), (others[1], old):
            replace_speaker(net, member, version)
    assert requests.servers == {owner.name}
    assert {get(connection) for connection in idle} == {owner.name}

    # A handover from the new version to the old one, and back.
    replace_speaker(net, owner, new)
    others[1].failed_check = "shutdown"
    for giver, taker in (owner, others[0]), (others[0], owner):
        giver.failed_check, taker.failed_check = "shutdown", None
        net.wait_served(taker)
    for member in net.members:
        member.wait_status("problems", "type", [])
