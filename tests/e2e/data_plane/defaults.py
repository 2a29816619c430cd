# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of the data plane with default settings."""

import contextlib
import itertools
import os
import select
import socket
import time

from tests.cluster import Cluster, traffic
from tests.cluster.netns import Netns
from tests.e2e.data_plane.dataplane import backends
from tests.e2e.lab import SYSTEM, Lab, install, repeat_write, wait_installed

TIMEOUT = 60
SINK_PORT = 9000
PORTS = [{"name": "tcp", "port": 80, "targetPort": 8080}, {"name": "udp", "protocol": "UDP", "port": 80, "targetPort": 8080},
         {"name": "sink", "protocol": "UDP", "port": SINK_PORT}]
_numbers = itertools.count(1)
_source_ports = itertools.cycle(range(10000, 30000))


@contextlib.contextmanager
def create_lab(owner=None):
    """Yields a Lab on three nodes, each with a pod of "web". If `owner` names a node, only that node announces the VIPs."""
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        lab = Lab(cluster)
        lab.pool()
        lab.l2(**({"nodeSelectors": [{"matchLabels": {"kubernetes.io/hostname": owner}}]} if owner else {}))
        lab.backend("web", replicas=3, anti_affinity=True)
        yield lab


def expose(lab, app="web", pods=3, families=("IPv4", "IPv6"), **spec):
    """Creates another Service. Returns its VIPs once `pods` pods reply to each."""
    name = f"{app}-{next(_numbers)}"
    lab.service(name, selector={"app": app}, ports=PORTS, ipFamilies=list(families),
                ipFamilyPolicy="RequireDualStack" if len(families) == 2 else "SingleStack", **spec)
    vips = lab.wait_addresses(name, len(families))
    for vip in vips:
        lab.wait_served(vip, TIMEOUT)
        lab.wait(lambda vip=vip: len(backends(lab.cluster.client(), vip)) == pods, TIMEOUT, "replies from all pods")
    return vips


def requests(lab, vips):
    """Returns a load that reuses no source port, which conntrack could still translate to a dead pod."""
    return traffic.Load(lab.cluster.client(), [(vip, 80) for vip in vips], rate=20, timeout=10, source_ports=_source_ports)


def our_tables(node):
    return {line.split()[-1] for line in node.ns.run(["nft", "list", "tables"]).stdout.splitlines() if "metallb" in line}


def wait_no_rules(lab):
    lab.wait(lambda: not any(map(our_tables, lab.cluster.nodes)), TIMEOUT, "no rules")


def replace_speakers(lab, spec):
    """Patches the MetalLB resource with settings that change the speakers' pods, and waits for the rollout."""
    def uids():
        return {pod["metadata"]["uid"] for pod in lab.cluster.pods(SYSTEM, component="speaker")}

    before = uids()
    repeat_write(lambda: lab.api.patch("MetalLB", "metallb", {"spec": spec}, SYSTEM))
    lab.wait(lambda: not before & uids(), 3 * TIMEOUT, "new speakers")
    wait_installed(lab.cluster)


class OneWayFlows(contextlib.ExitStack):
    """UDP flows that get no replies, like those of syslog."""

    def __init__(self, lab, vip, count=40):
        super().__init__()
        self._target, self._sinks = (vip, SINK_PORT), {}
        for item in lab.cluster.containers(lab.namespace, "web-"):
            with contextlib.closing(Netns("pod", os.open(f"/proc/{item['pid']}/ns/net", os.O_RDONLY))) as pod:
                sink = self._socket(pod)
            sink.bind(("", SINK_PORT))
            self._sinks[sink] = item["node"]
        self._sources = [self._socket(lab.cluster.client().ns) for _ in range(count)]

    def _socket(self, ns):
        family = socket.AF_INET6 if ":" in self._target[0] else socket.AF_INET
        return self.enter_context(ns.call(lambda: socket.socket(family, socket.SOCK_DGRAM)))

    def nodes(self):
        """Sends a datagram on each flow. Returns the node whose pod received it, or None."""
        found, deadline = [None] * len(self._sources), time.monotonic() + 10
        for number, source in enumerate(self._sources):
            source.sendto(bytes([number]), self._target)
        while None in found and (ready := select.select(list(self._sinks), [], [], max(0, deadline - time.monotonic()))[0]):
            found[ready[0].recv(1)[0]] = self._sinks[ready[0]]
        return found
