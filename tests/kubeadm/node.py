# SPDX-License-Identifier: Apache-2.0
"""A node of the kubeadm cluster: namespaces, cgroups, and a disk that survives a power cycle."""

import os
import pathlib
import re
import subprocess
import time

from tests.cluster import netns, procs
from tests.support import crashes

from . import cgroups

INIT = pathlib.Path(__file__).with_name("init.sh")
# A shell script that joins the cgroups listed before "--" and then runs the command after it.
JOIN = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"'


class CommandError(RuntimeError):
    """A command failed. The message includes its output."""


def run_shell(prefix, line, env, cwd=None, stdin="", timeout=600):
    """Runs a Bash command line through the command `prefix`, such as nsenter. Returns stdout or raises CommandError."""
    done = subprocess.run([*prefix, "bash", "-eo", "pipefail", "-c", line], env=procs.environment(env), cwd=cwd,
                          input=stdin, capture_output=True, text=True, timeout=timeout, check=False)
    if done.returncode != 0:
        raise CommandError(f"{line}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


class Node:
    """A machine that runs containerd and the kubelet.

    `index` counts from 1. `ns` (network namespace) and `port` (on cluster.lan) are None while the node is off.
    """

    def __init__(self, cluster, index):
        self.cluster = cluster
        self.index = index
        self.name = f"node{index}"
        self.ip4 = f"192.168.1.{10 + index}"
        self.ip6 = f"fd00:1::{10 + index}"
        self.bgp_ip4 = f"192.0.2.{10 + index}"
        self.mac = f"02:4b:00:01:00:{index:02x}"
        self.disk = cluster.state / self.name
        self.disk.mkdir()
        self.ns = self.port = self._init = None
        self._groups = [group / self.name for group in cluster.cgroups.values()]
        self._env = {"PATH": f"/var/bin:{os.environ['PATH']}"}
        if index == 1 and cluster.local_etcd:
            self._env["RUN_ETCD"] = "yes"
        if cluster.dual_stack:
            self._env["DUAL_STACK"] = "yes"

    def power_on(self):
        """Boots the node and waits for containerd. The node dies with the calling thread (see procs.py)."""
        if not self.ns:
            self.boot_kernel()
        for group in self._groups:
            group.mkdir()
        booted = self.disk / "var/booted"
        booted.unlink(missing_ok=True)
        # The first unshare stays outside of the node's cgroups, where it would block delegation on cgroup v2.
        argv = ["unshare", "--mount", "--pid", "--uts", "--ipc", "--kill-child", "--mount-proc",
                "sh", "-ec", JOIN, "sh", *self._groups, "--",
                "unshare", "--cgroup", INIT, self.index, self.disk, self.cluster.assets, *self.cluster.cgroups]
        self._init = procs.Process(self.name, argv, self.ns, self.disk / "init.log", self._env, "/").start()
        procs.wait_until(lambda: self._init.check() or booted.exists(), 180, f"containerd on {self.name}")

    def boot_kernel(self):
        """Brings up the node's network, but no daemon. power_on() completes the boot."""
        # A new namespace for every boot, so that no conntrack entry or firewall rule survives.
        self.ns = netns.Netns.create(self.name)
        self.ns.sysctl(net__ipv4__ip_forward=1)
        self.port = self.cluster.lan.plug(self.ns, addresses=[f"{self.ip4}/24", f"{self.bgp_ip4}/24"])
        self.ns.ip(f"link set eth0 address {self.mac}")
        if self.cluster.dual_stack:
            self.ns.sysctl(net__ipv6__conf__all__forwarding=1, net__ipv6__conf__eth0__keep_addr_on_down=1)
            self.ns.ip(f"address add {self.ip6}/64 dev eth0 nodad")
        self.add_routes()

    def add_routes(self):
        """Adds the default route and the routes to other nodes' pods, which the kernel deletes when eth0 is set down."""
        peers = [node for node in self.cluster.nodes if node is not self]
        self.ns.ip(f"route replace default via {self.cluster.router.ip4}",
                   *(f"route replace 10.244.{node.index}.0/24 via {node.ip4}" for node in peers),
                   *(f"-6 route replace fd00:244:0:{node.index}::/64 via {node.ip6}" for node in peers if self.cluster.dual_stack))

    def power_off(self):
        """Simulates a power loss. Removes the link first, so that peers see no FIN or RST. Does nothing if the node is
        off.
        """
        if self.port:
            self.cluster.lan.unplug(self.port)
        if self._init:
            self._init.kill()
        cgroups.remove(self._groups)
        if self.ns:
            self.ns.close()
        self.ns = self.port = self._init = None

    def stop_kubelet(self):
        """Stops the kubelet until the next boot. Returns the PIDs of the containers, which the caller may then terminate."""
        self.shell('touch /run/kubelet.stopped; pid=$(</run/kubelet.pid); kill "$pid"; while [ -e "/proc/$pid" ]; do sleep 0.05; done')
        tasks = [line.split() for line in self.shell("ctr -n k8s.io tasks list").splitlines()]
        pids = [pid for _, pid, state in tasks if state == "RUNNING"]
        for pid in pids:
            crashes.expect(f"{self.name}/{pid}", *crashes.STOPPED)
        return pids

    def begin_shutdown(self):
        """Stops the kubelet and sends SIGTERM to each container, as systemd does. The kernel replies until power_off().

        Returns the time.monotonic() of the signals.
        """
        self.shell(f"kill {' '.join(self.stop_kubelet())}")
        return time.monotonic()

    def prefix(self):
        """Returns the command prefix that enters this node and keeps the caller's working directory."""
        pid = self._init.pid
        return ["nsenter", f"--target={pid}", "--mount", "--net", "--uts", "--ipc",
                f"--pid=/proc/{pid}/ns/pid_for_children", "--wd=.", "--"]

    def shell(self, line, env=None, **options):
        """Runs a command line on this node, with the extra variables `env`; see run_shell()."""
        return run_shell(self.prefix(), line, {**self._env, **(env or {})}, **options)

    def has_proxy_rule(self, ip):
        """Returns whether kube-proxy translates traffic for the VIP `ip`, or to the pod IP `ip`, in either proxy mode."""
        six = "6" if ":" in ip else ""
        if self.cluster.proxy_mode == "iptables":
            rules = self.shell(f"ip{six}tables-save -t nat")
        else:
            # The table does not exist before kube-proxy's first sync. Its other entries reject traffic or name stale chains.
            table = self.shell(f"if nft list tables | grep -qx 'table ip{six} kube-proxy'; then nft list table ip{six} kube-proxy; fi")
            rules = "\n".join(line for line in table.splitlines() if re.search(r"goto external-|dnat ", line))
        return ip in re.findall(r"\d+\.\d+\.\d+\.\d+|[\da-f]*:[\da-f]*:[\da-f:]*", rules)

    def import_image(self, archive):
        archive = pathlib.Path(archive)
        self.shell('ctr -n k8s.io images import "$FILE"', {"FILE": archive.name}, cwd=archive.parent)
