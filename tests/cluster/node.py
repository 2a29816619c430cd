# SPDX-License-Identifier: Apache-2.0
"""A cluster node: its namespace, LAN port, agent and fault injection."""

import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import signal
import socket
import sys
import uuid

from tests.support import crashes, sanitizers

from . import cni, netns, procs
from .images import PROJECT


class UnixConnection(http.client.HTTPConnection):
    """HTTP over a unix socket."""

    def __init__(self, path):
        super().__init__("localhost", timeout=10)
        self._path = str(path)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


def unix_request(path, method, target, body=None):
    """Sends a request over a Unix socket and returns the decoded JSON response."""
    connection = UnixConnection(path)
    try:
        data = None if body is None else json.dumps(body)
        connection.request(method, target, data, {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise RuntimeError(f"{method} {target} on {path}: {response.status} {text}")
        return json.loads(text) if text else None
    finally:
        connection.close()


class Node:
    """A simulated node: a network namespace that runs the node agent. `plan` is a NodePlan with its name and IPs."""

    def __init__(self, cluster, plan, labels=None):
        self.cluster = cluster
        self.plan = plan
        self.name = plan.name
        self.labels = dict(labels or {})
        self.state = pathlib.Path(cluster.state, "nodes", plan.name)
        self.state.mkdir(parents=True)
        self.ns = netns.Netns.create(plan.name)
        self._set_sysctls()
        addresses = [f"{plan.ip4}/16", f"{plan.ip6}/64"]
        self.port = cluster.lan.plug(self.ns, addresses=addresses)
        self._frozen = []
        self.agent = procs.Process(
            f"agent of {plan.name}",
            [sys.executable, "-m", "tests.cluster.agent", self.state / "agent.json"],
            ns=self.ns,
            log=self.state / "agent.log",
            cwd=PROJECT,
        )
        self.proxy = cluster.control_plane.node_proxy(self)
        self._processes = [self.agent, self.proxy]

    def _set_sysctls(self):
        """Sets the node's sysctls. Must run before interfaces are created, so that they inherit the defaults."""
        self.ns.sysctls(
            {
                "net.ipv4.ip_forward": 1,
                "net.ipv4.conf.all.rp_filter": 0,
                "net.ipv4.conf.default.rp_filter": 0,
                "net.ipv4.conf.all.send_redirects": 0,
                "net.ipv4.conf.default.send_redirects": 0,
                "net.ipv6.conf.all.forwarding": 1,
                "net.ipv6.conf.default.accept_ra": 0,
            }
        )
        # This sysctl exists only once conntrack is loaded, and defaults to 1.
        if os.path.exists("/proc/sys/net/netfilter/nf_conntrack_tcp_loose"):
            self.ns.sysctls({"net.netfilter.nf_conntrack_tcp_loose": 1})

    @property
    def mac(self):
        links = json.loads(self.ns.run(["ip", "-json", "link", "show", "eth0"]).stdout)
        return links[0]["address"]

    @property
    def _socket(self):
        # Keep the name short: the path of a Unix socket is limited to 107 bytes.
        return pathlib.Path(self.cluster.state, f"node{self.plan.index}.sock")

    def agent_config(self):
        cluster, pki = self.cluster, self.cluster.pki.path
        return {
            "node": dataclasses.asdict(self.plan),
            "labels": self.labels,
            "state": str(self.state),
            "socket": str(self._socket),
            "server": cluster.plan.api_url(),
            "ca": str(pki("ca.crt")),
            "cert": str(pki("agents.crt")),
            "key": str(pki("agents.key")),
            "kubelet_cert": str(pki("kubelets.crt")),
            "kubelet_key": str(pki("kubelets.key")),
            "kubelet_port": cluster.plan.kubelet_port,
            "api_host": cluster.plan.control4,
            "api_port": cluster.pod_api_port,
            "images": cluster.images,
            "pod_mtu": cni.TUNNEL_MTU if cluster.overlay else 1500,
            "pod_link": cluster.pod_link,
            "version": "v%d.%d.0" % cluster.control_plane.version,
            "boot_id": str(uuid.uuid4()),
        }

    def start(self, proxy=True, cni_delay_s=0):
        """Powers the node on, optionally without kube-proxy. For `cni_delay_s` seconds, only hostNetwork pods start, and
        the other pods keep their previous status.
        """
        config = {**self.agent_config(), "cni_delay_s": cni_delay_s}
        (self.state / "agent.json").write_text(json.dumps(config), encoding="utf-8")
        self._socket.unlink(missing_ok=True)
        if self.cluster.overlay:
            cni.install_pod_rules(self)
        self.cluster.lan.port_set(self.port, True)
        for process in self._processes if proxy else [self.agent]:
            process.start()

    def kill(self):
        """Simulates a power loss: drops the link, kills all processes and clears kernel state."""
        self.cluster.lan.port_set(self.port, False)
        self.kill_containers()

    @contextlib.contextmanager
    def shutting_down(self):
        """Simulates a shutdown by systemd: the kubelet stops, and each container gets SIGTERM. The kernel keeps its
        rules and replies during the block, after which the node is off.
        """
        running = [container for container in self.containers() if container["pid"]]
        self.agent.signal(signal.SIGSTOP)
        self.proxy.kill()
        for container in running:
            self.cluster.signal_container(container, signal.SIGTERM)
        try:
            yield
        finally:
            self.cluster.lan.port_set(self.port, False)
            self._kill_all(running)

    def kill_containers(self):
        """Kills all processes, and removes the proxy rules and pod links, as k3s-killall.sh does. The kernel keeps replying."""
        self._kill_all(self.containers())

    def _kill_all(self, containers):
        for container in containers:
            crashes.expect(container["pid"], crashes.KILLED)
            self._signal(container["pid"], signal.SIGKILL)
        for process in self._processes:
            process.kill()
        self.ns.run(["nft", "flush", "ruleset"])
        self.flush_conntrack()
        self._flush_pod_links()

    def set_not_ready(self):
        """Marks the Node and its Pods not ready, as the node lifecycle controller does after its grace period of 50 s.

        For tests that need a NotReady node and do not measure the outage. The node must be down or unreachable.
        """
        def set_ready(path, status):
            body = {"status": {"conditions": [{"type": "Ready", "status": status, "reason": "NodeStatusUnknown"}]}}
            self.cluster.api.request("PATCH", f"/api/v1/{path}/status", body, content_type="application/strategic-merge-patch+json")

        set_ready(f"nodes/{self.name}", "Unknown")
        for pod in self.cluster.api.list("Pod", fieldSelector=f"spec.nodeName={self.name}"):
            set_ready("namespaces/{namespace}/pods/{name}".format(**pod["metadata"]), "False")

    def flush_conntrack(self):
        """Flushes conntrack, so that a reused client port is not translated to a deleted pod."""
        self.ns.run(["conntrack", "-F"])

    def flush_client_conntrack(self):
        """Deletes only the conntrack entries of Service and client connections, so that other connections can close.

        An entry that predates kube-proxy's rules has no DNAT and would break the next connection from the same port.
        """
        source4, source6 = self.cluster.plan.clients4, self.cluster.plan.clients6
        filters = ["--dst-nat"], ["-s", source4, "--mask-src", "255.255.254.0"], ["-f", "ipv6", "-s", source6, "--mask-src", f"{'ffff:' * 7}0"]
        for options in filters:
            self.ns.run(["conntrack", "-D", *options], check=False)  # fails if no entry matches

    def _flush_pod_links(self):
        # A deletion may fail, because the kernel also removes the links, asynchronously, with the pods' namespaces.
        for name in self._pod_links():
            self.ns.run(["ip", "link", "delete", name], check=False)
        procs.wait_until(lambda: not self._pod_links(), 10, f"removal of the pod links on {self.name}")

    def _pod_links(self):
        links = json.loads(self.ns.run(["ip", "-json", "link", "show", "type", "veth"]).stdout or "[]")
        return [link["ifname"] for link in links if link["ifname"].startswith(self.cluster.pod_link)]

    def partition(self):
        """Takes the node's link down. Its processes keep running."""
        self.cluster.lan.port_set(self.port, False)

    def heal(self):
        self.cluster.lan.port_set(self.port, True)

    def isolate(self):
        """Blocks all traffic to and from the node at the switch. Unlike with partition(), the node sees no carrier loss."""
        self.cluster.lan.port_block(self.port, True)

    def rejoin(self):
        self.cluster.lan.port_block(self.port, False)

    @contextlib.contextmanager
    def paused(self):
        """Simulates a hypervisor's pause during the block: no process runs, and no frame passes."""
        self.freeze()
        self.isolate()
        try:
            yield
        finally:
            self.rejoin()
            self.thaw()

    def leave_subnet(self, gateway):
        """Moves the node to its own subnet. Other nodes and their pods are reachable only through `gateway`."""
        plan, lan = self.cluster.plan, self.cluster.lan
        lan.port_isolate(self.port, True)
        self._set_addresses(32, 128)
        self.ns.ip(
            f"route replace {plan.lan4} dev eth0",
            f"route replace {plan.nodes4} via {gateway.ip4}",
            f"-6 route replace {plan.lan6} dev eth0",
            f"-6 route replace {plan.nodes6} via {gateway.ip6}",
        )
        if not self.cluster.overlay:
            self.cluster.route_pods(self.ns, self.plan, gateway)

    def return_to_subnet(self):
        plan, lan = self.cluster.plan, self.cluster.lan
        self._set_addresses(16, 64)
        self.ns.ip(f"route delete {plan.nodes4}", f"-6 route delete {plan.nodes6}")
        if not self.cluster.overlay:
            self.cluster.route_pods(self.ns, self.plan)
        lan.port_isolate(self.port, False)

    def _set_addresses(self, length4, length6):
        before4, before6 = (16, 64) if length4 == 32 else (32, 128)
        self.ns.ip(
            f"address add {self.plan.ip4}/{length4} dev eth0",
            f"address delete {self.plan.ip4}/{before4} dev eth0",
            f"-6 address delete {self.plan.ip6}/{before6} dev eth0",
            f"-6 address add {self.plan.ip6}/{length6} dev eth0 nodad",
        )

    def freeze(self):
        """Simulates a hung node: suspends all of its processes, while its network stays up."""
        self._frozen = [container["pid"] for container in self.containers() if container["pid"]]
        self._signal_daemons(signal.SIGSTOP)
        for pid in self._frozen:
            self._signal(pid, signal.SIGSTOP)

    def thaw(self):
        for pid in self._frozen:
            self._signal(pid, signal.SIGCONT)
        self._frozen = []
        self._signal_daemons(signal.SIGCONT)

    def _signal_daemons(self, number):
        for process in self._processes:
            process.signal(number)

    @staticmethod
    def _signal(pid, number):
        if pid:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass  # already exited

    def containers(self):
        """Returns a dictionary per container on the node, with its namespace, pod, name, PID, restart count and log
        file.
        """
        return unix_request(self._socket, "GET", "/containers")

    def delay_secrets(self, seconds):
        """Delays Secret updates to this node's running pods, as a kubelet can. New pods get the current data."""
        unix_request(self._socket, "POST", "/secret-delay", seconds)

    def stop(self):
        if self.agent.alive():
            self.thaw()
        self.agent.stop(grace=sanitizers.EXIT_TIME_S + 3)
        self.proxy.kill()
        self.ns.close()
