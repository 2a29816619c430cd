# SPDX-License-Identifier: Apache-2.0
"""Measures what three speakers with thousands of layer 2 VIPs do after a fault, with and without a CPU limit.

    hack/bench size [-- [--runs N] [FAULT:VIPS[:MILLICORES]...]]

Each run starts a new cluster and grows it to each size in turn. The fault "carrier" takes one node's carrier away for
3 s, and "kill" kills all speakers at once. A repeated argument gives another sample from the same cluster, which suits
only "kill", because a carrier loss leaves a node without VIPs. The Services are written straight to etcd, and a NAT
rule replaces kube-proxy. Prints one JSON object per result.
"""

import argparse
import collections
import contextlib
import ipaddress
import json
import pathlib
import random
import socket
import struct
import tempfile
import time

from tests.cluster import Cluster
from tests.e2e.lab import SYSTEM, Lab, ingress_of, install
from tests.e2e.stored import encode, etcd, store
from tests.kubeadm import cgroups
from tests.results import print_result
from tests.support.usage import cpu_seconds, memory_mib

OUTAGE_S = 3
QUIET_S = 8  # without an announcement, after which the speakers count as settled
CONNECTIONS = 40
ETH_P_ARP = 0x806
SO_RCVBUFFORCE, SO_TIMESTAMPNS = 33, 35
REDIRECT = "table ip bench { chain c { type nat hook prerouting priority -120; tcp dport 80 redirect to :8099; }; }"

Frame = collections.namedtuple("Frame", "time vip node is_announcement")


class Services:
    """The benchmark's Services, which are copies of one that the operator has assigned."""

    def __init__(self, lab):
        self.lab, self.cluster = lab, lab.cluster
        lab.pool("pool", [self.cluster.plan.pool4(count=40000)])
        lab.api.create(self.endpoint_slice("template"))
        lab.service("template", selector=None, allocateLoadBalancerNodePorts=False)
        self.vips = self.cluster.wait_for(lambda: lab.addresses("template"), 60, "the first IP")
        self.template = lab.get("template")
        lab.l2("template", serviceSelectors=[{"matchExpressions": [{"key": "size", "operator": "DoesNotExist"}]}])

    def endpoint_slice(self, name):
        endpoints = [{"addresses": [f"10.244.{i + 1}.100"], "nodeName": node.name, "conditions": {"ready": True}}
                     for i, node in enumerate(self.cluster.nodes)]
        meta = {"name": name, "namespace": self.lab.namespace, "labels": {"kubernetes.io/service-name": name}}
        return {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": meta, "addressType": "IPv4",
                "ports": [{"name": "", "port": 8080, "protocol": "TCP"}], "endpoints": endpoints}

    def stored_objects(self, number, labels):
        """Returns the VIP of a new Service, and {etcd key: object}."""
        name, namespace = f"s{number}", self.lab.namespace
        first = ingress_of(self.template)[0]
        vip, cluster_ip = str(ipaddress.ip_address(first) + number), str(ipaddress.ip_address("10.96.1.0") + number)
        service = json.loads(json.dumps(self.template).replace(first, vip))
        service["metadata"].update(name=name, labels=labels)
        del service["metadata"]["resourceVersion"]
        service["spec"].update(clusterIP=cluster_ip, clusterIPs=[cluster_ip])
        managed = {"ipaddress.kubernetes.io/ip-family": "IPv4", "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"}
        address = {"apiVersion": "networking.k8s.io/v1", "kind": "IPAddress", "metadata": {"name": cluster_ip, "labels": managed},
                   "spec": {"parentRef": {"group": "", "resource": "services", "namespace": namespace, "name": name}}}
        return vip, {f"services/specs/{namespace}/{name}": service, f"ipaddresses/{cluster_ip}": address,
                     f"endpointslices/{namespace}/{name}": self.endpoint_slice(name)}

    def status_count(self):
        prefix = "/registry/metallb.io/servicel2statuses"
        request = {"key": encode(prefix + "/"), "range_end": encode(prefix + "0"), "count_only": True}
        return int(etcd(self.cluster, "/v3/kv/range", [request]).get("count", 0))

    def knows_all(self, node):
        status = self.lab.speaker_status(node)
        return len(status["services"]) == len(self.vips) and all(peer["state"] == "Up" for peer in status["health"]["peers"])

    def grow(self, total):
        added, labels = {}, {"size": str(total)}
        while len(self.vips) < total:
            vip, objects = self.stored_objects(len(self.vips), labels)
            self.vips.append(vip)
            for obj in objects.values():
                obj["metadata"]["creationTimestamp"] = self.template["metadata"]["creationTimestamp"]
            added.update(objects)
        store(self.cluster, added)
        # The first speaker to reconnect would take all new VIPs, so they are advertised only afterward.
        self.cluster.wait_for(lambda: all(map(self.knows_all, self.cluster.nodes)), 300, "the speakers' caches", 2)
        self.lab.l2(f"size-{total}", serviceSelectors=[{"matchLabels": labels}])
        self.cluster.wait_for(lambda: self.status_count() >= total, 900, "a ServiceL2Status for each Service", 1)


class ArpListener:
    """A client's packet socket, which is large enough to queue all ARP frames of a fault."""

    def __init__(self, cluster):
        self.client = cluster.client()
        self._recorded = None
        self.names = {node.mac: node.name for node in cluster.nodes}
        self.socket = self.client.ns.call(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP)))
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 800 << 20)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.client.ns.call(lambda: self.socket.bind(("eth0", ETH_P_ARP)))

    def close(self):
        self.socket.close()

    def read(self):
        """Returns the nodes' frames that have arrived since the last call."""
        frames = []
        with contextlib.suppress(BlockingIOError):
            while True:
                data, ancillary, _, _ = self.socket.recvmsg(100, 64, socket.MSG_DONTWAIT)
                seconds, nanoseconds = struct.unpack("qq", ancillary[0][2])
                if node := self.names.get(data[22:28].hex(":")):
                    frames.append(Frame(seconds + nanoseconds / 1e9, socket.inet_ntoa(data[28:32]), node, data[28:32] == data[38:42]))
        if self._recorded is not None:
            self._recorded += frames
        return frames

    @contextlib.contextmanager
    def recording(self):
        """Yields a list that collects all frames that are read during the block."""
        self.read()
        self._recorded = []
        try:
            yield self._recorded
        finally:
            self._recorded = None

    def owners(self, vips):
        """Sends ARP requests, and returns {VIP: the names of the nodes that reply}."""
        mac, found = self.socket.getsockname()[4], {vip: set() for vip in vips}
        header = b"\xff" * 6 + mac + bytes.fromhex("08060001080006040001") + mac + socket.inet_aton(self.client.ip4) + bytes(6)
        self.read()
        for _ in range(3):
            for i, vip in enumerate([vip for vip in found if not found[vip]]):
                self.socket.send(header + socket.inet_aton(vip))
                if i % 50 == 49:
                    time.sleep(0.005)  # The speakers' socket buffers hold a few hundred frames.
            time.sleep(0.3)
            for frame in self.read():
                if frame.vip in found and not frame.is_announcement:
                    found[frame.vip].add(frame.node)
        return found

    def sole_owners(self, vips):
        """Returns {VIP: node name}, or None unless every VIP has exactly one owner."""
        found = self.owners(vips)
        return {vip: min(nodes) for vip, nodes in found.items()} if all(len(nodes) == 1 for nodes in found.values()) else None


def leave_cgroup(group, target):
    for pid in (group / "cgroup.procs").read_text().split():
        (target / "cgroup.procs").write_text(pid)


@contextlib.contextmanager
def cpu_limit(pids, millicores):
    """Moves each process into a cgroup with this limit, or none for 0. A high weight keeps the control plane and other
    programs from taking the processes' CPU time, as if they ran on other machines.
    """
    hierarchies = cgroups.parents()
    parent = next(path for name, path in hierarchies.items() if name == cgroups.UNIFIED or "cpu" in name.split(","))
    quota = millicores * 100  # microseconds in each period of 100 ms
    settings = {"cpu.shares": 16384, "cpu.cfs_quota_us": quota or -1, "cpu.weight": 1600, "cpu.max": quota or "max"}
    with contextlib.ExitStack() as undo:
        for pid in pids:
            own = cgroups.find_hierarchies(*(pathlib.Path(f"/proc/{who}/{name}").read_text() for who, name in ((pid, "cgroup"), ("self", "mountinfo"))))
            before = next(own[name] for name in hierarchies if hierarchies[name] == parent)
            group = pathlib.Path(tempfile.mkdtemp(prefix="metallb-c-size-", dir=parent))
            undo.callback(group.rmdir)
            for name, value in settings.items():
                if (group / name).exists():
                    (group / name).write_text(str(value))
            (group / "cgroup.procs").write_text(str(pid))
            undo.callback(leave_cgroup, group, before)
        yield


def speakers(lab):
    return [lab.speaker(node.name) for node in lab.cluster.nodes]


def is_alive(connection):
    try:
        return connection.send(b".") == 1
    except OSError:
        return False


def carrier_loss(lab, arp, vips, millicores):
    """Returns the results of a carrier loss on the node with the median number of VIPs."""
    cluster = lab.cluster
    before = cluster.wait_for(lambda: arp.sole_owners(vips), 120, "one owner for each VIP", 1)
    counts = collections.Counter(before.values())
    victim = sorted(cluster.nodes, key=lambda node: counts[node.name])[1]
    others = [vip for vip in vips if before[vip] != victim.name]
    with contextlib.ExitStack() as undo:
        # As with kube-proxy, only the node that has received the SYN knows the connection.
        for node in cluster.nodes:
            undo.enter_context(node.ns.call(lambda: socket.create_server(("", 8099))))
        cluster.client().flush_neighbors()
        connections = [undo.enter_context(cluster.client().ns.call(lambda vip=vip: socket.create_connection((vip, 80), 5)))
                       for vip in random.sample(others, CONNECTIONS)]
        undo.enter_context(cpu_limit([item["pid"] for item in speakers(lab)], millicores))
        start, frames = time.time(), []
        victim.partition()
        time.sleep(OUTAGE_S)
        victim.heal()
        # Each VIP is also announced every three minutes, so a few frames are no activity.
        active_at = time.time()
        while time.time() < min(active_at + QUIET_S, start + 120):
            time.sleep(0.1)
            connections = [connection for connection in connections if is_alive(connection)]
            new = arp.read()
            frames += new
            if len(new) > 60:
                active_at = time.time()
    taken_at, wrong = {}, set()
    for frame in (frame for frame in frames if frame.vip in before and frame.time > start):
        if before[frame.vip] == victim.name and frame.node != victim.name:
            taken_at.setdefault(frame.vip, frame.time - start)
        elif before[frame.vip] != frame.node or frame.vip in taken_at:
            wrong.add(frame.vip)
    return {("VIPs announced by the wrong node", "VIPs"): len(wrong),
            (f"connections reset, of {CONNECTIONS}", "connections"): CONNECTIONS - len(connections),
            ("VIPs of the node", "VIPs"): counts[victim.name],
            ("VIPs taken over", "VIPs"): len(taken_at),
            ("last takeover", "s"): max(taken_at.values())}


def owned_since(frames, owners):
    """Returns the time by which every VIP's final owner had announced it or replied, after the last frame of any other node."""
    since = {}
    for frame in frames:
        if owners.get(frame.vip) == frame.node:
            since.setdefault(frame.vip, frame.time)
        else:
            since.pop(frame.vip, None)
    return max(since[vip] for vip in owners)


def all_killed(lab, arp, vips, millicores):
    """Returns the results of killing all speakers at once."""
    cluster = lab.cluster
    before, old = cluster.wait_for(lambda: arp.sole_owners(vips), 120, "one owner for each VIP", 1), speakers(lab)
    servers = {name: cluster.control_plane.pid(name) for name in ("kube-apiserver", "etcd")}
    killed, limited = {item["pid"] for item in old}, set()

    def limit_new_speakers():
        """Returns the running speakers that have started since the kill."""
        new = [item for item in speakers(lab) if item and item["pid"] not in killed]
        for pid in {item["pid"] for item in new} - limited:
            limited.add(pid)
            undo.enter_context(cpu_limit([pid], millicores))
        return new

    def owners():
        """Asks for a sample first, because requests for all VIPs cost the speakers CPU time."""
        return len(limit_new_speakers()) == len(old) and arp.sole_owners(vips[:: len(vips) // 100 or 1]) and arp.sole_owners(vips)

    with contextlib.ExitStack() as undo:
        for item in old:
            cluster.signal_container(item)
        cluster.wait_for(limit_new_speakers, 120, "a new speaker", 0.02)
        start, frames = time.time(), undo.enter_context(arp.recording())
        used = {name: cpu_seconds(pid) for name, pid in servers.items()}
        after = cluster.wait_for(owners, 300, "one owner for each VIP", 0.02)
        cpu = {"the busiest speaker": max(cpu_seconds(item["pid"]) for item in limit_new_speakers())}
        cpu.update({name: cpu_seconds(pid) - used[name] for name, pid in servers.items()})
        seconds = owned_since(frames, after) - start
        # A failing liveness probe kills a container after 40 s.
        time.sleep(max(QUIET_S, start + 45 - time.time() if millicores else 0))
    new = cluster.wait_for(lambda: all(found := speakers(lab)) and found, 120, "all speakers")
    return {("one owner for each VIP", "s"): seconds,
            **{(f"CPU time of {name}", "s"): value for name, value in cpu.items()},
            ("VIPs moved", "VIPs"): sum(before[vip] != after[vip] for vip in vips),
            ("further restarts", "restarts"): sum(now["restarts"] - item["restarts"] - 1 for now, item in zip(new, old))}


FAULTS = {"kill": ("all speakers killed", all_killed), "carrier": ("carrier loss", carrier_loss)}
DEFAULT = ["carrier:1000:100", "carrier:4000:100", "kill:10000", "kill:10000:100", "carrier:10000"]


def run(steps):
    """Yields (metric, unit, value) for each result of one cluster."""
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        lab = Lab(cluster)
        services = Services(lab)
        cluster.control_plane.stop_controllers()
        for node in cluster.nodes:
            node.proxy.kill()
            node.ns.run(["nft", REDIRECT])
        # Otherwise, each announced VIP would take an entry in the kernel's neighbor table.
        cluster.client().ns.sysctls({"net.ipv4.conf.eth0.arp_accept": 0})
        with contextlib.closing(ArpListener(cluster)) as arp:
            for fault, count, millicores in steps:
                if count > len(services.vips):
                    services.grow(count)
                    for name in ("speaker", "controller"):
                        pids = [item["pid"] for item in cluster.containers(SYSTEM, name) if item["pid"]]
                        yield f"{count} VIPs: anonymous memory of the largest {name}", "MiB", max(memory_mib(pid, "RssAnon") for pid in pids)
                title, measure = FAULTS[fault]
                for (metric, unit), value in measure(lab, arp, services.vips, millicores).items():
                    yield f"{count} VIPs, {f'{millicores}m' if millicores else 'no'} CPU limit, {title}: {metric}", unit, value


def parse_step(text):
    fault, count, millicores, *_ = *text.split(":"), 0
    if fault not in FAULTS:
        raise ValueError(text)
    return fault, int(count), int(millicores)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("steps", nargs="*", type=parse_step, default=list(map(parse_step, DEFAULT)))
    options = parser.parse_args()
    results = collections.defaultdict(list)
    for _ in range(options.runs):
        for metric, unit, value in run(sorted(options.steps, key=lambda step: step[1])):
            print(f"{metric}: {value:.4g} {unit}", flush=True)
            results[metric, unit].append(value)
    for (metric, unit), values in results.items():
        print_result("size", metric, unit, values)


if __name__ == "__main__":
    main()
