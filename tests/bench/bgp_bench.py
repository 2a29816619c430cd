# SPDX-License-Identifier: Apache-2.0
"""Measures BGP convergence after Service creation, a speaker restart and session establishment.

    python3 -m tests.bench.bgp_bench [--services N] [--singles N] [--routes N] [--runs N]

The first two use a control plane without nodes (KUBEBUILDER_ASSETS), a standalone operator and speaker, and an FRR
router. The third compares the BGP engine with FRR, each advertising to four passive peers. Prints one JSON object per
result: {"bench", "metric", "unit", "value", "runs", "min", "max"}.
"""

import argparse
import ipaddress
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time

from tests.bench.operator_bench import Operator, delete_services, make_services, service
from tests.bench.scale import post_slice, slices_path
from tests.cluster import Cluster, procs
from tests.cluster.images import PROJECT, find_program
from tests.cluster.netns import Netns
from tests.cluster.traffic import Sniffer
from tests.e2e.lab import SYSTEM, ingress_of
from tests.results import print_result
from tests.support.bgp import wire
from tests.support.bgp.probe import Probe, wait_for
from tests.support.bgp.routers import ASN, Frr
from tests.support.usage import cpu_seconds, memory_mib

BUILD = pathlib.Path(os.environ.get("METALLB_BUILD", pathlib.Path(PROJECT, "build", "release")))
MY_ASN = 64512
POOL = "10.200.0.0/16"
PEERS = 4


def report(metric, unit, values):
    print_result("bgp", metric, unit, values)


class Usage:
    """CPU time and memory of a process."""

    def __init__(self, pid):
        self._pid = pid
        self._before = cpu_seconds(pid)

    def cpu_s(self):
        return cpu_seconds(self._pid) - self._before

    def peak_mib(self):
        return memory_mib(self._pid, "VmHWM")


class KernelRoutes:
    """Records when each host route was installed in a namespace, using `ip monitor`."""

    def __init__(self, ns):
        self._process = subprocess.Popen(ns.prefix() + ["ip", "monitor", "route"], stdout=subprocess.PIPE, text=True)
        self._added = {}
        self._changed = threading.Condition()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self._process.stdout:
            now, words = time.monotonic(), line.split()
            gone = words and words[0] == "Deleted"
            if not words or not re.match(r"10\.200\.", words[gone]):
                continue
            with self._changed:
                if gone:
                    self._added.pop(words[1], None)
                else:
                    self._added[words[0]] = now
                self._changed.notify()

    def wait_count(self, count, timeout=120):
        """Waits for exactly `count` routes and returns the time at which the last route was installed."""
        with self._changed:
            if not self._changed.wait_for(lambda: len(self._added) == count, timeout):
                raise TimeoutError(f"{len(self._added)} of {count} routes")
            return max(self._added.values(), default=0)

    def close(self):
        self._process.terminate()
        self._process.wait(10)


class Speaker:
    """A standalone speaker for node1, in a client's namespace."""

    def __init__(self, cluster, machine):
        self.log = tempfile.TemporaryFile()
        argv = [find_program(BUILD, "speaker"), f"--kubeconfig={cluster.kubeconfig}", f"--namespace={SYSTEM}"]
        argv += ["--node-name=node1", "--port=0", "--health-probe-port=0"]
        self.process = subprocess.Popen(
            machine.ns.prefix() + list(map(str, argv)), stdout=self.log, stderr=subprocess.STDOUT, env=procs.environment()
        )

    def stop(self):
        self.process.terminate()
        self.process.wait(10)
        self.log.close()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.stop()


def create_resource(cluster, kind, name, spec, version="v1beta1"):
    meta = {"name": name, "namespace": SYSTEM}
    cluster.api.create({"apiVersion": f"metallb.io/{version}", "kind": kind, "metadata": meta, "spec": spec})


def make_endpoint(cluster, name):
    """Creates an EndpointSlice for a Service, which need not exist yet."""
    endpoint_slice = {
        "kind": "EndpointSlice",
        "metadata": {"name": f"{name}-1", "labels": {"kubernetes.io/service-name": name}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": ["10.244.1.9"], "conditions": {"ready": True}}],
        "ports": [{"port": 80, "protocol": "TCP"}],
    }
    post_slice(cluster.api, slices_path(cluster.api, "default"), endpoint_slice)


def selectorless_service(name, **spec):
    """Returns a Service without a selector, so that Kubernetes creates no EndpointSlices for it."""
    obj = service(name)
    del obj["spec"]["selector"]
    obj["spec"].update(spec)
    return obj


def percentiles(what, durations):
    durations = sorted(value * 1000 for value in durations)
    count = len(durations)
    report(f"{what}, p50 of {count}", "ms", [durations[count // 2]])
    report(f"{what}, p99 of {count}", "ms", [durations[count * 99 // 100]])


def update_after(sniffer, address, start):
    """Returns the arrival time of the first packet with a host route for the address."""
    prefix = b"\x20" + ipaddress.IPv4Address(address).packed
    return next(at for at, frame in sniffer.frames if at > start and prefix in frame)


def bench_single(cluster, machine, routes, count):
    """Measures the time from Service creation to the UPDATE on the wire, and to the route in the router's kernel.

    FRR delays processing of received UPDATEs by 50 ms.
    """
    update_times, durations, reuse_times = [], [], []
    with Sniffer(machine.ns) as sniffer:
        for number in range(count + 1):
            name = f"one{number}"
            make_endpoint(cluster, name)
            start = time.monotonic()
            cluster.api.create(selectorless_service(name))
            durations.append(routes.wait_count(number + 1) - start)
            (address,) = ingress_of(cluster.api.get("Service", name, "default"))
            update_times.append(update_after(sniffer, address, start) - start)

            cluster.api.delete("Service", name, "default")
            routes.wait_count(number)
            make_endpoint(cluster, f"{name}-again")
            start = time.monotonic()
            cluster.api.create(selectorless_service(f"{name}-again", loadBalancerIP=address))
            routes.wait_count(number + 1)
            reuse_times.append(update_after(sniffer, address, start) - start)
            sniffer.frames.clear()
    delete_services(cluster)
    routes.wait_count(0)
    percentiles("Service created to its UPDATE at the router", update_times[1:])
    percentiles("Service created to its UPDATE, reused IP", reuse_times[1:])
    percentiles("Service created to its route in the router", durations[1:])


def bench_restart(cluster, machine, speaker, routes, count, runs):
    """Measures the time from speaker start until all routes are restored, without graceful restart."""
    names = [f"s{number}" for number in range(count)]
    for name in names:
        make_endpoint(cluster, name)
    make_services(cluster, names, selectorless_service)
    routes.wait_count(count)
    seconds, cpu, rss = [], [], []
    for _ in range(runs):
        speaker.stop()
        routes.wait_count(0)
        start = time.monotonic()
        speaker = Speaker(cluster, machine)
        usage = Usage(speaker.process.pid)
        seconds.append(routes.wait_count(count) - start)
        cpu.append(usage.cpu_s())
        rss.append(usage.peak_mib())
    report(f"speaker started to {count} routes restored", "s", seconds)
    report(f"speaker started to {count} routes restored, CPU", "s", cpu)
    report(f"speaker started to {count} routes restored, peak RSS", "MiB", rss)
    return speaker


def bench_cluster(args):
    with Cluster(nodes=0, faults=False, images={}) as cluster:
        cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "crds"))
        cluster.kubectl("create", "namespace", SYSTEM)
        cluster.wait_for(lambda: cluster.api.list("IPAddressPool") is not None, 10, "the CRDs to be served")
        cluster.api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node1"}})
        speaker_host, router_host = cluster.client("speaker"), cluster.client("router")
        neighbor = {"address": speaker_host.ip4, "local": router_host.ip4, "asn": MY_ASN, "families": "4", "hold": 90}
        frr = Frr(router_host.ns, [neighbor])
        routes = KernelRoutes(router_host.ns)
        create_resource(cluster, "IPAddressPool", "bench", {"addresses": [POOL]})
        create_resource(cluster, "BGPAdvertisement", "bench", {})
        create_resource(cluster, "BGPPeer", "bench", {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": router_host.ip4}, "v1beta2")
        try:
            frr.start()
            with Operator(cluster):
                speaker = Speaker(cluster, speaker_host)
                try:
                    wait_for("session", lambda: frr.neighbor(speaker_host.ip4).get("bgpState") == "Established", 30)
                    bench_single(cluster, router_host, routes, args.singles)
                    speaker = bench_restart(cluster, speaker_host, speaker, routes, args.services, args.runs)
                finally:
                    speaker.stop()
            delete_services(cluster)
        finally:
            routes.close()
            frr.close()


# ---- the engine alone ----


class Listener(wire.Rogue):
    """A passive peer that times the arrival of `expected` routes and counts the UPDATEs."""

    def __init__(self, ns, address, expected):
        super().__init__(ns, address, self._serve_session)
        self.expected = expected
        self.done = threading.Event()
        self.up_at = self.full_at = None
        self.updates = self.prefixes = 0

    def _serve_session(self, sock, _):
        sock.sendall(wire.handshake(hold=90))
        rest = b""
        while not self.stopping.is_set():
            try:
                data = sock.recv(1 << 20)
            except TimeoutError:
                continue
            if not data:
                return
            found, rest = wire.messages(rest + data)
            now = time.monotonic()
            for kind, body in found:
                self._record(kind, body, now)

    def _record(self, kind, body, now):
        if kind == wire.KEEPALIVE and self.up_at is None:
            self.up_at = now
        if kind != wire.UPDATE:
            return
        routes = list(wire.announced(body))
        self.updates += bool(routes)
        self.prefixes += len(routes)
        if self.prefixes >= self.expected and self.full_at is None:
            self.full_at = now
            self.done.set()


class Topology:
    """One advertising namespace, linked to four namespaces with a listener each."""

    def __init__(self, expected):
        self.local_ns = Netns.create("announcer")
        self.peers, self.listeners = [], []
        for number in range(PEERS):
            ns = Netns.create(f"peer{number}")
            self.local_ns.ip(f"link add p{number} type veth peer name eth0 netns {ns.path}")
            self.local_ns.ip(f"address add 10.70.{number}.1/24 dev p{number}", f"link set p{number} up")
            ns.ip(f"address add 10.70.{number}.2/24 dev eth0", "link set eth0 up")
            self.peers.append(ns)
            self.listeners.append(Listener(ns, f"10.70.{number}.2", expected))
        self.local_ns.ip("link set lo up")

    def measure(self, what, usage):
        """Starts the listeners and waits until each has all routes."""
        for listener in self.listeners:
            listener.__enter__()
        for listener in self.listeners:
            if not listener.done.wait(120):
                raise TimeoutError(f"{what}: {listener.prefixes} of {listener.expected} routes")
        seconds = max(item.full_at - item.up_at for item in self.listeners)
        return {
            "s": seconds,
            "UPDATEs": sum(item.updates for item in self.listeners),
            "CPU s": usage.cpu_s(),
            "MiB": usage.peak_mib(),
        }

    def close(self):
        for listener in self.listeners:
            listener.__exit__(None, None, None)
        for ns in [self.local_ns, *self.peers]:
            ns.close()


def run_engine(count):
    topology = Topology(count)
    os.environ["METALLB_PROBE_BUILD"] = str(BUILD)
    probe = Probe(topology.local_ns)
    try:
        peer = {"my_asn": MY_ASN, "peer_asn": ASN, "connect": "1s", "hold": "90s", "keepalive": "30s"}
        probe.peers(*({"name": f"p{n}", "address": f"10.70.{n}.2", **peer} for n in range(PEERS)))
        for number in range(PEERS):
            probe.request("routes", peer=f"p{number}", count=count, first="10.100.0.0")
        pid = probe.process.pid
        return topology.measure("engine", Usage(pid))
    finally:
        probe.close()
        topology.close()


class FrrAnnouncer(Frr):
    def __init__(self, ns, count):
        peers = [
            {"address": f"10.70.{n}.2", "local": f"10.70.{n}.1", "asn": ASN, "families": "4", "hold": 90, "active": True}
            for n in range(PEERS)
        ]
        super().__init__(ns, peers, asn=MY_ASN)
        self._first, self._count = int(ipaddress.IPv4Address("10.100.0.0")), count

    def config(self):
        line = " address-family ipv4 unicast\n"
        numbers = range(self._first, self._first + self._count)
        networks = "".join(f"  network {ipaddress.IPv4Address(n)}/32\n" for n in numbers)
        return super().config().replace(line, line + networks)


def run_frr(count):
    topology = Topology(count)
    frr = FrrAnnouncer(topology.local_ns, count)
    try:
        frr.start()
        pid = next(p.pid for p in frr.processes if "bgpd" in str(p.args))
        wait_for("FRR's local routes", lambda: frr.route(str(ipaddress.IPv4Address("10.100.0.0")) + "/32"), 60)
        time.sleep(2)  # let FRR become idle before the sessions start
        return topology.measure("FRR", Usage(pid))
    finally:
        frr.kill(signal.SIGTERM)
        frr.close()
        topology.close()


def bench_many(args):
    for name, run in (("engine", run_engine), ("FRR", run_frr)):
        results = [run(args.routes) for _ in range(args.runs)]
        what = f"{args.routes} routes to {PEERS} peers, {name}"
        report(f"{what}: convergence time", "s", [r["s"] for r in results])
        report(f"{what}: UPDATEs", "", [r["UPDATEs"] for r in results])
        report(f"{what}: CPU", "s", [r["CPU s"] for r in results])
        report(f"{what}: peak RSS", "MiB", [r["MiB"] for r in results])


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--services", type=int, default=1000)
    parser.add_argument("--singles", type=int, default=200)
    parser.add_argument("--routes", type=int, default=10000, help="routes for the engine benchmark; 0 skips it")
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    if args.routes:
        bench_many(args)
    bench_cluster(args)


if __name__ == "__main__":
    main()
