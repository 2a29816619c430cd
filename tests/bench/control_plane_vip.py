# SPDX-License-Identifier: Apache-2.0
"""Compares the control plane VIP with keepalived on a kubeadm cluster.

Three VIPs front the same three API servers and start on the same node, so all contenders face each fault together.
A client polls each VIP 10 times per second; an outage of about 0.1 s means no outage. keepalived runs with its
default timers, and tuned as closely to metallb-c's timers as keepalived allows.
Each fault runs once, because the kubelet's backoff doubles
with every restart of an API server.
"""

import collections
import contextlib
import json
import re
import shutil
import signal
import statistics
import sys
import time

from tests.kubeadm import release
from tests.kubeadm.api_poller import ETCD_READ, ApiPoller
from tests.kubeadm.cluster import unavailable
from tests.kubeadm.ha import STATIC_SPEAKER, TIMEOUT, VIP, HaCluster, pids

OURS = "metallb-c"
FAULT_SECONDS = 8

KEEPALIVED_CONFIG = """
global_defs {{
    script_user root
}}
vrrp_script readyz {{
    script "/usr/bin/curl -ksf -o /dev/null https://127.0.0.1:6443/readyz"
    {script}
}}
vrrp_instance api {{
    interface eth0
    virtual_router_id {router_id}
    priority {priority}
    {instance}
    virtual_ipaddress {{
        {vip}
    }}
    track_script {{
        readyz
    }}
}}
"""


class Keepalived:
    """One VRRP instance with its own daemons. `instance` and `script` are extra lines for the configuration."""

    def __init__(self, name, vip, instance="", script=""):
        self.name, self.vip = name, vip
        self._settings = {"vip": vip, "router_id": vip.rpartition(".")[2], "instance": instance, "script": script}
        self._prefix = f"/run/keepalived-{vip}"
        self.command = f"keepalived --vrrp -f {self._prefix}.conf -p {self._prefix}.pid -r {self._prefix}-vrrp.pid"

    def stop(self, node):
        if pids(node, self.command):
            node.shell(f"kill $(cat {self._prefix}.pid)")
            node.cluster.wait_for(lambda: not pids(node, self.command), TIMEOUT, "the exit of keepalived")

    def restart(self, node, preferred):
        self.stop(node)
        config = KEEPALIVED_CONFIG.format(priority=110 if preferred else 100 - node.index, **self._settings)
        node.shell(f"cat >{self._prefix}.conf; {self.command}", stdin=config)


KEEPALIVED = (
    Keepalived("keepalived", "192.168.1.101"),
    # advert_int equals our heartbeat interval. With a weight, a failed health check only lowers the node's VRRP
    # priority. The health script keeps its default interval of 1 s, which is the minimum.
    Keepalived("keepalived tuned", "192.168.1.102", "version 3\nadvert_int 0.2", "weight -50"),
)
VIPS = {OURS: VIP, **{each.name: each.vip for each in KEEPALIVED}}


def align_owners(cluster):
    """Moves keepalived's VIPs to the node that owns metallb-c's VIP, and returns that node."""
    owner = cluster.wait_healthy()
    for each in KEEPALIVED:
        for node in cluster.nodes:
            each.restart(node, preferred=node is owner)
    time.sleep(4)  # Longer than VRRP's Master_Down_Interval, so that all daemons have settled.
    cluster.wait_for(lambda: all(cluster.owner(vip) is owner for vip in VIPS.values()), TIMEOUT, "one owner of all VIPs")
    return owner


def signal_api_server(node, name):
    (pid,) = pids(node, "kube-apiserver")
    node.shell(f"kill -{name} {pid}")


# Each function below injects a fault and returns a repair function, or None if no repair is needed.


def upgrade(cluster, owner):
    """Upgrades the speaker on the VIP owner, and restarts keepalived there to simulate its upgrade."""
    cluster.upgrade_speaker(owner)
    for each in KEEPALIVED:
        each.restart(owner, preferred=True)


def pause_etcd(cluster, _):
    cluster.etcd.signal(signal.SIGSTOP)
    time.sleep(30)
    cluster.etcd.signal(signal.SIGCONT)


def shut_down(_, owner):
    signal_api_server(owner, "TERM")


def kill(_, owner):
    signal_api_server(owner, "KILL")


def hang(_, owner):
    signal_api_server(owner, "STOP")
    return lambda: signal_api_server(owner, "CONT")


def power_off(_, owner):
    owner.power_off()
    return owner.power_on


FAILOVERS = [("graceful shutdown", shut_down), ("API server hung", hang), ("API server killed", kill), ("power-off", power_off)]


def measure(cluster, name, fault, path=ETCD_READ):
    """Yields (metric, unit, value) for the effect of `fault` on metallb-c and on each keepalived configuration."""
    owner = align_owners(cluster)
    with contextlib.ExitStack() as stack:
        pollers = {contender: stack.enter_context(ApiPoller(cluster, vip, path)) for contender, vip in VIPS.items()}
        time.sleep(1)
        repair = fault(cluster, owner)
        time.sleep(FAULT_SECONDS)
    if repair:
        repair()
    for contender, poller in pollers.items():
        print(f"{name} on {owner.name}: {contender}: {poller.outage:.2f} s, {poller.moves} moves,",
              f"{len(poller.errors)} of {poller.requests} failed", *poller.errors[:1])
        yield f"{name}: {contender}", "s", round(poller.outage, 2)
        yield f"{name}: {contender}", "failed requests", len(poller.errors)
        yield f"{name}: {contender}", "moves", poller.moves


def memory(cluster):
    """Yields (metric, unit, value) per node, summed over each implementation's daemons. The health script is not counted."""
    for contender, command in (OURS, STATIC_SPEAKER), *((each.name, each.command) for each in KEEPALIVED):
        for node in cluster.nodes:
            text = node.shell("cat " + " ".join(f"/proc/{pid}/status" for pid in pids(node, command)))
            for field, label in ("VmRSS", "resident"), ("RssAnon", "anonymous"):
                kib = sum(map(int, re.findall(rf"{field}:\s+(\d+)", text)))
                yield f"{label} memory: {contender}", "MB", round(kib * 1024 / 1e6, 1)


def measure_all(cluster):
    cluster.admin.use_release(release.SECOND)
    yield from measure(cluster, "upgrade", upgrade)
    yield from measure(cluster, "etcd paused for 30 s", pause_etcd, "/version")  # served without etcd
    yield from memory(cluster)
    for name, fault in FAILOVERS:
        yield from measure(cluster, name, fault)


def main():
    if reason := unavailable() or (not shutil.which("keepalived") and "keepalived is not installed"):
        print(f"control plane VIP not measured: {reason}", file=sys.stderr)
        return
    for version in release.FIRST, release.SECOND:
        release.build(version)
    samples = collections.defaultdict(list)
    with contextlib.redirect_stdout(sys.stderr), HaCluster() as cluster:
        for metric, unit, value in measure_all(cluster):
            samples[metric, unit].append(value)
    for (metric, unit), values in samples.items():
        print(json.dumps({"bench": "api-vip", "metric": metric, "unit": unit, "runs": len(values),
                          "value": statistics.median(values), "min": min(values), "max": max(values)}))


if __name__ == "__main__":
    main()
