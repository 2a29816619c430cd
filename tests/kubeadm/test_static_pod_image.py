# SPDX-License-Identifier: Apache-2.0
"""The control plane VIP returns after a reboot, although the kubelet has pulled the speakers' image from a registry."""

import json
import re

import pytest
import yaml

from tests.cluster import procs
from tests.cluster.markers import requires

from . import docs
from .cluster import unavailable
from .ha import GUIDE, TIMEOUT, VIP, HaCluster

pytestmark = [requires(unavailable), pytest.mark.full]

REGISTRY = "127.0.0.1:5000"  # in the node's network namespace
IMPORTED = f"{REGISTRY}/imported/"  # The registry lacks this repository, as any registry lacks an imported image.


class OneNode(HaCluster):
    """Starts as an earlier guide said, with the speakers' image in the static Pod."""

    def __init__(self):
        super().__init__(nodes=1)

    def wait_healthy(self):
        return self.wait_for(self.owner, TIMEOUT, "a reply through the VIP")

    def follow(self, node, heading, options="", env=None):
        if heading == "Install the files on a node":
            self.rename_image(f"metallb-c:{self.admin.release.version}")
        return super().follow(node, heading, options, env)

    def rename_image(self, image=None):
        """Moves the manifest's image, or `image`, to the repository IMPORTED, so that no pull leaves the node."""
        path = self.admin.directory / "metallb-vip.yaml"
        generated = re.search(r'image: "(.*)"', path.read_text())[1]
        image = image or generated
        self.nodes[0].shell(f"ctr -n k8s.io images tag --force docker.io/library/{image} {IMPORTED}{image}")
        path.write_text(path.read_text().replace(generated, IMPORTED + image))
        return IMPORTED + image

    def push(self):
        """Starts a registry, and runs the skopeo commands of the release notes."""
        node, config = self.nodes[0], self.state / "registry.yaml"
        config.write_text(yaml.safe_dump({"version": 0.1, "storage": {"inmemory": {}}, "http": {"addr": REGISTRY}}))
        registry = procs.Process("registry", ["docker-registry", "serve", config], node.ns, self.state / "registry.log", self.environment()).start()
        self._undo.callback(registry.kill)
        self.wait_for(lambda: node.ns.run(["curl", "-s", "--noproxy", "*", f"http://{REGISTRY}/v2/"], check=False).returncode == 0, TIMEOUT, "the registry")
        for line in re.findall(r"skopeo copy .*", (self.admin.directory / "NOTES.md").read_text()):
            line = line.replace("docker://", f"--dest-tls-verify=false docker://{REGISTRY}/")
            node.ns.run(["sh", "-c", f"cd {self.admin.directory} && {line}"])
        return registry


@pytest.fixture
def kubeadm():
    with OneNode() as cluster:
        yield cluster


def messages(admin, command):
    report = json.loads(admin.run(f"kubectl metallb {command} -o json || true"))
    return [each["message"] for each in (report if isinstance(report, list) else report["findings"]) if each["check"] == "control-plane-vip"]


def doctor_warns(admin):
    return any("after a reboot" in message for message in messages(admin, "doctor"))


def assert_viewer_sees_the_vip(admin):
    for line in docs.commands("how-to/inspect", "Grant read access"):
        admin.run(line.replace("metallb-system:viewer", "metallb:viewer"))
    admin.wait(lambda: f"{VIP} is on node1" in messages(admin, "status --as jane --as-group network-team"), "the viewer's report")


def test_reboot_after_the_remedy(kubeadm):
    admin, node = kubeadm.admin, kubeadm.nodes[0]
    registry = kubeadm.push()
    admin.follow("how-to/platforms", "Clusters without worker nodes")
    admin.run(f'helm install metallb "$CHART" -n metallb-system --create-namespace --wait --timeout 9m --set image.repository={REGISTRY}/metallb-c')
    admin.wait(lambda: f"{VIP} is on node1" in messages(admin, "status"), "the mirror pod")
    assert doctor_warns(admin), messages(admin, "doctor")
    assert_viewer_sees_the_vip(admin)

    generate, install = docs.commands(GUIDE, "Upgrade")
    admin.run(generate)
    image = kubeadm.rename_image()
    node.shell(install, cwd=admin.directory)
    admin.wait(lambda: image in node.shell("ctr -n k8s.io containers list") and kubeadm.owner(), "the new static Pod")
    admin.wait(lambda: messages(admin, "doctor") and not doctor_warns(admin), "the end of the warning")

    registry.kill()
    node.power_off()
    node.power_on()
    assert kubeadm.wait_healthy() is node
