# SPDX-License-Identifier: Apache-2.0
"""The test cluster as a context manager."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

from tests.support import crashes, evidence

from . import api, client, cni, netns, node, pki, procs, real
from .images import PROJECT, product_image, helper_images
from .plan import Plan

STATE_PREFIX = "metallb-c-cluster-"


def remove_stale_states():
    """Removes the state directories of clusters whose process was killed."""
    for path in pathlib.Path(tempfile.gettempdir()).glob(STATE_PREFIX + "*"):
        pid = path.name[len(STATE_PREFIX) :].split("-")[0]
        if pid.isdigit() and not pathlib.Path("/proc", pid).exists():
            shutil.rmtree(path, ignore_errors=True)


# Arguments for `kubectl apply`. The flags skip loading the OpenAPI schema, which takes two thirds of the run time.
APPLY = ("apply", "--validate=false", "--openapi-patch=false", "-f", "-")


class Faults:
    """Controls the fault proxy. faults.py describes the rules."""

    def __init__(self, socket):
        self._socket = socket

    def set(self, *rules):
        """Replaces all rules and closes every connection, so that the rules apply immediately."""
        node.unix_request(self._socket, "PUT", "/rules", list(rules))

    def update(self, *rules):
        """Like set(), but closes only the requests that the rules match. A set() with a rule, such as {}, must come first."""
        node.unix_request(self._socket, "PATCH", "/rules", list(rules))

    def clear(self):
        self.set()

    def cut(self):
        """Aborts all open connections between Pods and the API server. New connections are not affected."""
        node.unix_request(self._socket, "POST", "/cut", {})

    def state(self):
        """Returns the fault proxy's counters: "requests" inspected, times "applied" per rule, and open "connections"."""
        return node.unix_request(self._socket, "GET", "/state")


class Cluster:
    """A lightweight Kubernetes cluster in network namespaces. tests/cluster/__init__.py describes the parameters."""

    def __init__(self, nodes=3, images=None, faults=True, node_labels=None, proxy_mode=real.PROXY_MODE, overlay=False, plan=None, pod_link="pod"):
        self.pod_link = pod_link
        self.overlay = overlay
        self.proxy_mode = proxy_mode
        self.node_count = nodes
        self.images = images if images is not None else {"metallb-c": product_image(), **helper_images()}
        self.with_faults = faults
        self.node_labels = node_labels or {}
        self.plan = plan or Plan()
        self.node_plans = [self.plan.node(index) for index in range(1, nodes + 1)]
        self.nodes = []
        self.clients = {}
        self.faults = None
        self.state = None
        self._undo = []

    # Setup and teardown.

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *exc):
        self.close()

    def start(self):
        self._create_state()
        self._start_lan()
        self._start_api(self.control)
        self.control_plane.start_controllers(self.control)
        if self.with_faults:
            self._start_faults()
        self._start_nodes()

    def _create_state(self):
        remove_stale_states()
        # A short directory name keeps the paths of Unix sockets within the kernel's limit of 108 bytes.
        self.state = pathlib.Path(tempfile.mkdtemp(prefix=f"{STATE_PREFIX}{os.getpid()}-"))
        self._undo.append(lambda: shutil.rmtree(self.state))
        self._undo.append(crashes.check)
        watched = contextlib.ExitStack()
        self._undo.append(watched.close)
        watched.enter_context(evidence.logs(self.state, "*.log", "nodes/*/*.log", "nodes/*/logs/*/*.log"))
        watched.enter_context(crashes.watch_journals(self.state, "nodes/*"))
        self.pki = pki.Pki(self.state / "pki")
        self.pki.issue("admin", "admin", groups=["system:masters"])
        self.pki.issue("agents", "node-agents", groups=["system:masters"])
        self.pki.issue("kubelets", "kubelets", hosts=[plan.ip4 for plan in self.node_plans])

    def _start_lan(self):
        self.lan = netns.Bridge("lan", self.plan.mac_prefix)
        self._undo.append(self.lan.close)
        self.host = netns.Netns.current()
        self._undo.append(self.host.close)
        self.control = netns.Netns.create("control")
        self._undo.append(self.control.close)
        plan = self.plan
        link = f"mlc{plan.tag:04x}"
        port = self.lan.plug(self.host, link, [f"{plan.host4}/16", f"{plan.host6}/64"])
        self._undo.append(lambda: self.lan.unplug(port))
        self.lan.plug(self.control, addresses=[f"{plan.control4}/16", f"{plan.control6}/64"])
        self.route_pods(self.control, None)

    def route_pods(self, ns, own, gateway=None):
        """Adds routes to the pod CIDRs of all nodes except `own`, directly or via `gateway`."""
        others = [plan for plan in self.node_plans if plan is not own]
        ns.ip(
            *(f"route replace {plan.pod_cidr4} via {(gateway or plan).ip4}" for plan in others),
            *(f"-6 route replace {plan.pod_cidr6} via {(gateway or plan).ip6}" for plan in others),
        )

    def _start_api(self, ns, *flags):
        self.control_plane = real.RealControlPlane(self.plan, self.state, self.pki)
        self._undo.append(self.control_plane.stop)
        self.kubeconfig = self.state / "kubeconfig"
        self.pki.kubeconfig(self.kubeconfig, self.plan.api_url(), "admin")
        self.control_plane.start_api(ns, *flags)
        self.api = api.Api(self.plan.control4, self.plan.api_port, self.pki)

    def _start_faults(self):
        plan = self.plan
        config = {
            "listen": [plan.control4, plan.proxy_port],
            "upstream": [plan.control4, plan.api_port],
            "cert": str(self.pki.path("apiserver.crt")),
            "key": str(self.pki.path("apiserver.key")),
            "ca": str(self.pki.path("ca.crt")),
            "socket": str(self.state / "faults.sock"),
            "inner": str(self.state / "faults-inner.sock"),
        }
        (self.state / "faults.json").write_text(json.dumps(config), encoding="utf-8")
        argv = [sys.executable, "-m", "tests.cluster.faults", self.state / "faults.json"]
        proxy = procs.Process("fault proxy", argv, ns=self.control, log=self.state / "faults.log", cwd=PROJECT)
        proxy.start()
        self._undo.append(proxy.kill)

        def listening():
            proxy.check()
            return os.path.exists(config["socket"])

        procs.wait_until(listening, 20, "the fault proxy listening")
        self.faults = Faults(config["socket"])

    @property
    def pod_api_port(self):
        """The API server port that pods use: the fault proxy's, if enabled."""
        return self.plan.proxy_port if self.with_faults else self.plan.api_port

    def _start_nodes(self):
        for plan in self.node_plans:
            machine = node.Node(self, plan, self.node_labels.get(plan.name))
            self._undo.append(machine.stop)
            self.nodes.append(machine)
        for machine in self.nodes:
            if self.overlay:
                cni.create_tunnel(machine)
            else:
                self.route_pods(machine.ns, machine.plan)
            # ClusterIPs need some route. The next hop is irrelevant because kube-proxy applies DNAT.
            machine.ns.ip(*(f"route add {cidr} dev eth0" for cidr in (self.plan.service_cidr4, self.plan.service_cidr6)))
            machine.start()
        self.wait_for(lambda: all(map(self.node_ready, self.nodes)), 60, "all nodes Ready")
        self.wait_for(self._default_account_ready, 30, "the default service account")

    def close(self):
        """Tears everything down in reverse order, continuing after errors."""
        failures = []
        # Ignore SIGINT and SIGTERM, because an interrupted teardown would leak resources.
        numbers = (signal.SIGINT, signal.SIGTERM) if threading.current_thread() is threading.main_thread() else ()
        before = {number: signal.signal(number, signal.SIG_IGN) for number in numbers}
        while self._undo:
            try:
                self._undo.pop()()
            except (OSError, RuntimeError, subprocess.SubprocessError) as error:
                failures.append(error)
        for machine in self.clients.values():
            machine.stop()
        self.clients = {}
        for number, handler in before.items():
            signal.signal(number, handler)
        if failures:
            raise failures[0]

    # Nodes and clients.

    def node(self, which):
        """Returns a node by name or 1-based index."""
        for machine in self.nodes:
            if which in (machine.name, machine.plan.index):
                return machine
        raise KeyError(f"no node {which}")

    def client(self, name="client"):
        """Returns a client on the LAN, created on first use."""
        if name not in self.clients:
            self.clients[name] = client.Client(self, name)
        return self.clients[name]

    def node_ready(self, which):
        obj = self.api.get("Node", which.name)
        conditions = ((obj or {}).get("status") or {}).get("conditions") or []
        return any(item["type"] == "Ready" and item["status"] == "True" for item in conditions)

    def node_of_mac(self, mac):
        """Returns the node with this MAC address, or None."""
        return next((machine for machine in self.nodes if machine.mac == mac), None)

    def _default_account_ready(self):
        """Returns whether the default ServiceAccount exists and, up to Kubernetes 1.23, has a token. Until then, the
        API server rejects Pods.
        """
        account = self.get("ServiceAccount", "default", "default")
        return account and (account.get("secrets") or self.control_plane.version >= (1, 24))

    def restart_api(self, down_s=0.0, crash=False):
        self.control_plane.restart_api(down_s, crash)

    # kubectl and shortcuts.

    @property
    def kubectl_path(self):
        """The path of the kubectl among the control plane's binaries."""
        return str(self.control_plane.assets / "kubectl")

    def kubectl_env(self):
        cache = {"KUBECACHEDIR": str(self.state / "kubectl-cache"), "HOME": str(self.state)}
        return {**os.environ, "KUBECONFIG": str(self.kubeconfig), **cache}

    def kubectl(self, *args, stdin=None, check=True, timeout=60):
        """Runs real kubectl as administrator; returns its standard output."""
        argv = [self.kubectl_path, *map(str, args)]
        result = subprocess.run(
            argv, input=stdin, text=True, capture_output=True, timeout=timeout, env=self.kubectl_env(), check=False
        )
        if check and result.returncode != 0:
            raise RuntimeError(f"kubectl {' '.join(map(str, args))}: exit {result.returncode}: {result.stderr.strip()}")
        return result.stdout

    def apply(self, *objects):
        """Runs `kubectl apply` on the arguments, each a YAML text or a dictionary, and returns the output."""
        texts = [obj if isinstance(obj, str) else json.dumps(obj) for obj in objects]
        # The leading --- makes kubectl parse the stream as YAML, even if a document is JSON.
        return self.kubectl(*APPLY, stdin="".join(f"---\n{text}\n" for text in texts))

    def get(self, kind, name, namespace=None):
        return self.api.get(kind, name, namespace)

    def wait_for(self, condition, timeout, what, interval=0.05):
        """Polls condition() until its value is true and returns that; raises TimeoutError naming `what`."""

        def checked():
            self.control_plane.check()
            return condition()

        return procs.wait_until(checked, timeout, what, interval)

    # Pods and their processes.

    def pods(self, namespace, **labels):
        selector = ",".join(f"{key}={value}" for key, value in labels.items())
        return self.api.list("Pod", namespace, **({"labelSelector": selector} if selector else {}))

    def containers(self, namespace=None, pod_prefix="", node_name=None):
        """Returns the containers of all running nodes or of the named one, each with its node's name. A frozen node does not respond."""
        found = []
        for machine in self.nodes:
            if node_name in (None, machine.name) and machine.agent.alive():
                found += [dict(item, node=machine.name) for item in machine.containers()]
        return [
            item
            for item in found
            if (namespace is None or item["namespace"] == namespace) and item["pod"].startswith(pod_prefix)
        ]

    def signal_container(self, item, number=signal.SIGKILL):
        """Signals a container's main process. `item` is an entry of containers(). Only SIGKILL and SIGTERM may end the process."""
        if number in (signal.SIGKILL, signal.SIGTERM):
            crashes.expect(item["pid"], *crashes.STOPPED)
        os.kill(item["pid"], number)

    @contextlib.contextmanager
    def blocked_logs(self, items):
        """Simulates a hung container runtime: stops the containers' log readers and fills their pipes."""
        readers = [item["log_reader"] for item in items]
        try:
            for pid in readers:
                os.kill(pid, signal.SIGSTOP)
            # A reader that has not stopped yet would drain the pipe again.
            self.wait_for(lambda: all(map(procs.is_stopped, readers)), 5, "the log readers to stop")
            for item in items:
                pipe = os.open(f"/proc/{item['pid']}/fd/1", os.O_WRONLY | os.O_NONBLOCK)
                with contextlib.suppress(BlockingIOError):
                    while True:
                        os.write(pipe, b" " * 4096)
                os.close(pipe)
            yield
        finally:
            for pid in readers:
                os.kill(pid, signal.SIGCONT)

    def _nsenter(self, item):
        """Returns the command prefix that enters a container's namespaces."""
        return ["nsenter", "-t", str(item["pid"]), "-m", "-n", "--root", "--wd", "--"]

    def _environment(self, item):
        entries = pathlib.Path("/proc", str(item["pid"]), "environ").read_bytes().split(b"\0")
        return dict(entry.decode().split("=", 1) for entry in entries if b"=" in entry)

    def run_inside(self, item, argv, timeout=30):
        """Runs a command like kubectl exec and returns a CompletedProcess. `item` is an entry of containers()."""
        return subprocess.run(
            self._nsenter(item) + argv,
            env=self._environment(item),
            text=True,
            capture_output=True,
            timeout=timeout,
            check=False,
        )

    @contextlib.contextmanager
    def background(self, item, argv):
        """Like run_inside(), but yields a Popen that is killed when the block ends."""
        process = subprocess.Popen(
            self._nsenter(item) + argv, env=self._environment(item), text=True, stdout=subprocess.PIPE
        )
        try:
            yield process
        finally:
            process.kill()
            process.wait()

    def log(self, namespace, pod_prefix):
        """Returns {node/pod/container: log} for pods with this name prefix, including terminated ones."""
        logs = {}
        for machine in self.nodes:
            for path in sorted((machine.state / "logs").glob(f"{namespace}_{pod_prefix}*/*.log")):
                pod = path.parent.name.split("_", 1)[1]
                logs[f"{machine.name}/{pod}/{path.stem}"] = path.read_text(errors="replace")
        return logs
