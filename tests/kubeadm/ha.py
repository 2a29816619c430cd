# SPDX-License-Identifier: Apache-2.0
"""A highly available kubeadm cluster, built with the commands of the control plane VIP guide.

node1 to node3 are the control plane, with leader election. Further nodes are workers. etcd has its own machine.
"""

import json
import pathlib
import re
import string
import tempfile

import yaml

from tests.cluster import procs

from . import docs, images
from .admin import Admin
from .cluster import KubeadmCluster, NamespacedApi, in_parallel

GUIDE = "how-to/control-plane-vip"
VIP = "192.168.1.100"
STATUS_PORT = 7950
TIMEOUT = 300  # seconds
SKIP_PREFLIGHT = "--skip-phases preflight"  # kubeadm's preflight checks expect systemd and a registry.
STATIC_SPEAKER = "/speaker --static-config"


def pids(node, command):
    """Returns the PIDs, in the node's namespace, of the processes whose command line starts with `command`."""
    return re.findall(rf"^ *(\d+) {re.escape(command)}", node.shell("ps -eww -o pid=,args="), re.MULTILINE)


class HaCluster(KubeadmCluster):
    """A cluster with three control plane nodes. `api` and kubectl connect through the control plane VIP.

    `admin` is the Admin that runs the documented commands, and `etcd` is the etcd Process.
    """

    local_etcd = False

    def _start_kubernetes(self):
        self.control_plane = self.nodes[:3]
        first = self.nodes[0]
        self.version = first.shell("kubeadm version -o short").strip()
        self._preload_images()
        self.admin = Admin(self, pathlib.Path(self._undo.enter_context(tempfile.TemporaryDirectory())))
        self._write_kubeadm_config(self._start_etcd())
        (self.admin.directory / "config.yaml").write_text(docs.yaml_example(GUIDE, "Generate the files"))
        self.admin.follow(GUIDE, "Generate the files")

        self.follow(first, "Install the files on a node")
        output = self.follow(first, "Initialize the first node", SKIP_PREFLIGHT)
        self._log_in(first)
        self.api = NamespacedApi(self.client().ns, VIP, self.state)
        flags = {"TOKEN": "token", "CA_HASH": "discovery-token-ca-cert-hash", "CERTIFICATE_KEY": "certificate-key"}
        secrets = {name: re.search(rf"--{flag} (\S+)", output)[1] for name, flag in flags.items()}
        in_parallel(lambda node: self._join(node, secrets), self.nodes[1:])
        self.wait_for(lambda: all(map(self.node_ready, self.nodes)), TIMEOUT, "all nodes Ready")
        self.wait_healthy()

    def _preload_images(self):
        with tempfile.TemporaryDirectory(dir=self.state) as name:
            arguments = pathlib.Path(name), self.assets, self.version
            for archive in images.for_all_nodes(*arguments):
                self.import_image(archive)
            archives = images.for_control_plane(*arguments)
            in_parallel(lambda node: [node.import_image(archive) for archive in archives], self.control_plane)

    def _start_etcd(self):
        machine = self.client("etcd")
        url = f"http://{machine.ip4}:2379"
        argv = [self.assets / "etcd", "--data-dir", self.state / "etcd", "--listen-client-urls", url,
                "--advertise-client-urls", url]
        self.etcd = procs.Process("etcd", argv, machine.ns, self.state / "etcd.log", self.environment()).start()
        self._undo.callback(self.etcd.kill)
        return url

    def _write_kubeadm_config(self, etcd_url):
        """Merges the guide's ClusterConfiguration into the settings that nodes in namespaces need."""
        text = string.Template(pathlib.Path(__file__).with_name("kubeadm.yaml").read_text()).substitute(
            version=self.version, proxy_mode=self.proxy_mode, pods6="", services6="",
            oom_score_adj=int(pathlib.Path("/proc/self/oom_score_adj").read_text()))
        config, *others = yaml.safe_load_all(text)
        config.update(yaml.safe_load(docs.yaml_example(GUIDE, "Initialize the first node")))
        config["encryptionAlgorithm"] = "ECDSA-P256"  # With RSA, ApiPoller's TLS handshakes saturate a small machine.
        config["etcd"]["external"]["endpoints"] = [etcd_url]
        for component in config["controllerManager"], config["scheduler"]:
            component["extraArgs"] = [arg for arg in component["extraArgs"] if arg["name"] != "leader-elect"]
        (self.admin.directory / "kubeadm.yaml").write_text(yaml.safe_dump_all([config, *others]))

    def _join(self, node, secrets):
        if node in self.control_plane:
            self.follow(node, "Install the files on a node")
            self.follow(node, "Join the other control plane nodes", SKIP_PREFLIGHT, secrets)
        else:
            self.follow(node, "Join the workers", SKIP_PREFLIGHT, secrets)

    def follow(self, node, heading, options="", env=None):
        """Runs the commands of a section of the guide on a node, with `options` appended. Returns their output."""
        return "".join(node.shell(f"{line} {options}", env, cwd=self.admin.directory)
                       for line in docs.commands(GUIDE, heading))

    def api_ready(self, ip, source=None):
        """Returns whether /readyz at `ip` succeeds from the machine `source`, by default the client."""
        argv = ["curl", "-ksf", "--noproxy", "*", "-m", "2", f"https://{ip}:6443/readyz"]
        return (source or self.client()).ns.run(argv, check=False).returncode == 0

    def owner(self, vip=VIP):
        """Returns the node through which the client reaches a ready API server at `vip`, or None."""
        return self.node_of_mac(self.client().neighbor(vip)) if self.api_ready(vip) else None

    def member_status(self, node):
        """Returns the decoded /status response of the speaker that runs as a static pod on the node, or None."""
        return json.loads(self.client().curl(node.ip4, STATUS_PORT, "/status") or "null")

    def wait_healthy(self):
        """Waits until the speaker on every control plane node sees all API servers as ready. Returns the VIP's owner."""

        def sees_all_ready(node):
            status = self.member_status(node)
            return status and all((each["state"], each["apiServer"]) == ("Up", "Ready") for each in status["members"])

        self.wait_for(lambda: all(map(sees_all_ready, self.control_plane)), TIMEOUT, "healthy members")
        return self.wait_for(self.owner, TIMEOUT, "a reply through the VIP")

    def upgrade_speaker(self, node):
        """Upgrades the speaker's static pod on a node to the release selected with admin.use_release()."""
        generate, install = docs.commands(GUIDE, "Upgrade")
        node.shell("cp /etc/metallb-vip/config.yaml .", cwd=self.admin.directory)
        self.admin.run(generate)
        old = set(pids(node, STATIC_SPEAKER))
        node.shell(install, cwd=self.admin.directory)
        self.wait_for(lambda: set(pids(node, STATIC_SPEAKER)) - old, TIMEOUT, f"the new speaker on {node.name}")
        self.wait_healthy()
