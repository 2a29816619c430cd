# SPDX-License-Identifier: Apache-2.0
"""The kubeadm cluster as a context manager. The package's docstring has an overview."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import shlex
import shutil
import socket
import string
import subprocess
import sys
import tempfile
import types

import yaml

from tests.cluster import api, client, netns, procs, real
from tests.cluster.images import PROJECT
from tests.cluster.workloads import ready
from tests.support import crashes, evidence

from . import cgroups, images
from .node import Node, run_shell

ASSETS = ("etcd", "helm", "kubeadm", "kubectl", "kubelet", "kube-proxy", *images.CONTROL_PLANE)
PROGRAMS = ("busybox", "conntrack", "containerd", "ctr", "iptables", "nft", "runc", "/usr/lib/cni/ptp")


def unavailable():
    """Returns why this machine cannot run the cluster, or None."""
    if os.geteuid() != 0:
        return "the kubeadm cluster requires root"
    assets = real.assets_directory()
    if missing := [name for name in ASSETS if not (assets / name).exists()]:
        return f"{assets} has no {', '.join(missing)} (see hack/kube-assets)"
    if missing := [name for name in PROGRAMS if not shutil.which(name)]:
        return f"not installed: {', '.join(missing)} (see hack/deps)"
    return cgroups.unavailable()


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, items))


class ClientAddresses:
    """Assigns the host numbers 1 to 10 on the LAN to clients. The nodes start at 11."""

    def __init__(self):
        self._free = list(range(1, 11))

    def next_client(self):
        number = self._free.pop(0)
        return f"192.168.1.{number}", f"fd00:1::{number}"


class NamespacedApi(api.Api):
    """An API client that connects from inside a network namespace."""

    def __init__(self, ns, host, certificates):
        super().__init__(host, 6443, types.SimpleNamespace(path=certificates.joinpath))
        self._ns = ns

    def _connection(self):
        connection = super()._connection()
        connection._create_connection = lambda *args: self._ns.call(lambda: socket.create_connection(*args))
        return connection


class KubeadmCluster:
    """A kubeadm cluster of `nodes` nodes, including the control plane node.

    `proxy_mode` is kube-proxy's mode: "iptables" or "nftables". `dual_stack` gives nodes, pods and Services IPv6
    addresses too. api, get, pods, node, client, kubectl, apply and wait_for work as in tests.cluster.Cluster.
    """

    local_etcd = True  # node1 runs etcd

    def __init__(self, nodes=3, proxy_mode=real.PROXY_MODE, dual_stack=False):
        self.dual_stack = dual_stack
        self.assets = real.assets_directory().resolve()
        self.plan = ClientAddresses()
        self._node_count = nodes
        self.proxy_mode = proxy_mode
        self._clients = {}
        self._undo = contextlib.ExitStack()

    def __enter__(self):
        with self._undo:
            self._create_state()
            self._start_machines()
            self._start_kubernetes()
            self._undo = self._undo.pop_all()
        return self

    def __exit__(self, *exc):
        self.close()

    def close(self):
        self._undo.close()

    def _create_state(self):
        self.state = pathlib.Path(tempfile.mkdtemp(prefix="metallb-c-kubeadm-"))
        self.kubeconfig = self.state / "kubeconfig"
        self.cgroups = {controllers: parent / self.state.name for controllers, parent in cgroups.parents().items()}
        cleanup = subprocess.Popen([sys.executable, "-Bm", "tests.kubeadm.cleanup", self.state, *self.cgroups.values()],
                                   stdin=subprocess.PIPE, cwd=PROJECT, start_new_session=True)

        @self._undo.callback
        def _finish():
            cleanup.communicate()
            if cleanup.returncode != 0:
                raise procs.ProcessError(f"failed to remove {self.state} or its cgroups")

        # On tmpfs, fsync takes no time, and containerd's overlay mounts work even if /tmp is an overlay itself.
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=0700", "tmpfs", self.state], check=True)
        cgroups.create(self.cgroups)
        self._undo.callback(self._check_journals)
        self._undo.enter_context(evidence.logs(self.state, "node*/var/log/*.log", "node*/var/log/*/*/*/*.log*"))
        self._undo.enter_context(crashes.watch_journals(self.state, "node*/var/log"))

    def _check_journals(self):
        crashes.check()
        for path in self.state.glob("node*/var/log/journal-errors.log"):
            if "Traceback" in (text := path.read_text()):
                raise procs.ProcessError(f"{path}: crashes may have gone unnoticed:\n{text}")

    def _start_machines(self):
        self.lan = netns.Bridge("lan", "02:4b:00:00")
        self._undo.callback(self.lan.close)
        self.router = self.client("router")
        self.router.ns.ip("address add 192.0.2.1/24 dev eth0")
        self.router.ns.sysctl(net__ipv4__ip_forward=0)
        self.nodes = [Node(self, index + 1) for index in range(self._node_count)]
        for node in self.nodes:
            self._undo.callback(node.power_off)
            node.power_on()

    def _preload_images(self):
        with tempfile.TemporaryDirectory(dir=self.state) as name:
            arguments = pathlib.Path(name), self.assets, self.version
            for archive in images.for_all_nodes(*arguments):
                self.import_image(archive)
            in_parallel(self.nodes[0].import_image, images.for_control_plane(*arguments))

    def _start_kubernetes(self):
        first, *workers = self.nodes
        self.version = first.shell("kubeadm version -o short").strip()
        self._preload_images()
        config = string.Template(pathlib.Path(__file__).with_name("kubeadm.yaml").read_text()).substitute(
            version=self.version, proxy_mode=self.proxy_mode,
            pods6=",fd00:244::/56" * self.dual_stack, services6=",fd00:96::/112" * self.dual_stack,
            oom_score_adj=int(pathlib.Path("/proc/self/oom_score_adj").read_text()))
        (first.disk / "var/kubeadm.yaml").write_text(config)
        # The preflight checks expect systemd and a registry.
        first.shell("kubeadm init --config /var/kubeadm.yaml --skip-phases preflight")
        self._log_in(first)
        join = first.shell("kubeadm token create --print-join-command").strip()
        in_parallel(lambda node: node.shell(f"{join} --skip-phases preflight"), workers)
        self.wait_for(lambda: all(map(self.node_ready, self.nodes)), 300, "all nodes Ready")
        self.wait_for(lambda: sum(map(ready, self.pods("kube-system", **{"k8s-app": "kube-proxy"}))) == len(self.nodes),
                      300, "kube-proxy on all nodes")

    def _log_in(self, node):
        shutil.copy(node.disk / "etc/kubernetes/admin.conf", self.kubeconfig)
        shutil.copy(node.disk / "etc/kubernetes/pki/ca.crt", self.state)
        user = yaml.safe_load(self.kubeconfig.read_text())["users"][0]["user"]
        (self.state / "admin.crt").write_bytes(base64.b64decode(user["client-certificate-data"]))
        (self.state / "admin.key").write_bytes(base64.b64decode(user["client-key-data"]))
        self.api = NamespacedApi(self.client().ns, node.ip4, self.state)

    def node(self, which):
        """Returns a node by its name or its index."""
        (found,) = [node for node in self.nodes if which in (node.name, node.index)]
        return found

    def node_of_mac(self, mac):
        return next((node for node in self.nodes if node.mac == mac), None)

    def node_ready(self, node):
        return ready(self.get("Node", node.name) or {})

    def client(self, name="client"):
        """Returns a machine on the LAN, which is created on first use."""
        if name not in self._clients:
            self._clients[name] = client.Client(self, name)
            self._undo.callback(self._clients[name].stop)
        return self._clients[name]

    def import_image(self, archive):
        """Imports an image archive on every node."""
        in_parallel(lambda node: node.import_image(archive), self.nodes)

    def environment(self):
        """Returns the administrator's environment, which has none of the caller's proxy, kubectl or Helm settings."""
        return {"PATH": f"{self.assets}:{os.environ['PATH']}", "HOME": str(self.state), "KUBECONFIG": str(self.kubeconfig)}

    def shell(self, line, env=None, **options):
        """Runs a command line on the client as the administrator, with the extra variables `env`; see run_shell()."""
        return run_shell(self.client().prefix, line, {**self.environment(), **(env or {})}, **options)

    def kubectl(self, *words, **options):
        return self.shell(shlex.join(["kubectl", *map(str, words)]), **options)

    def apply(self, *objects):
        """Applies YAML texts or objects."""
        texts = [obj if isinstance(obj, str) else json.dumps(obj) for obj in objects]
        return self.kubectl("apply", "-f", "-", stdin="".join(f"---\n{text}\n" for text in texts))

    def get(self, kind, name, namespace=None):
        return self.api.get(kind, name, namespace)

    def pods(self, namespace, **labels):
        return self.api.list("Pod", namespace, labelSelector=",".join(f"{key}={value}" for key, value in labels.items()))

    def process_of(self, pod):
        """Returns (node, PID on that node) of a running pod's first container."""
        node = self.node(pod["spec"]["nodeName"])
        container = pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        tasks = dict(line.split()[:2] for line in node.shell("ctr -n k8s.io tasks list").splitlines())
        return node, int(tasks[container])

    @staticmethod
    def wait_for(condition, timeout, what, interval=0.25):
        return procs.wait_until(condition, timeout, what, interval)
