# SPDX-License-Identifier: Apache-2.0
"""Measures API traffic, resource usage and latency of one operator and three speakers in a large cluster.

    python3 -m tests.bench.scale [--nodes N] [--services N] [--balancers N] [--endpoints N] [--rolled N]
                                 [--heartbeats N] [--burst N]

A real API server and etcd (KUBEBUILDER_ASSETS) hold realistic Nodes and Services with endpoints, some of type
LoadBalancer. Kubernetes' controllers are stopped. The programs come from the image (or METALLB_BUILD) and run in
separate namespaces, whose interfaces count the bytes. Kubelet heartbeats and a rolling update are simulated by API
writes. The populated etcd data is stored in the user's cache directory. Prints one JSON object per result.
"""

import argparse
import concurrent.futures
import functools
import json
import os
import pathlib
import secrets
import subprocess
import tempfile
import time
import zlib

from tests.bench.operator_bench import Watcher
from tests.cluster import Cluster, procs
from tests.cluster.images import PROJECT, built_image, find_program
from tests.cluster.kube import ApiError
from tests.cluster.traffic import ArpProbe
from tests.e2e.lab import SYSTEM, ingress_of
from tests.results import print_result
from tests.support.usage import cpu_seconds

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache"), "metallb-c")
CACHE_VERSION = 2  # increment to invalidate the cached etcd data
NAMESPACE = "crowd"
SPEAKERS = 3
CONDITIONS = ("MemoryPressure", "DiskPressure", "PIDPressure")
THREADS = 8
TRIMMED_S = 25


def report(metric, unit, values):
    print_result("scale", metric, unit, values)


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(THREADS) as threads:
        return list(threads.map(function, items))


# ---- Nodes, with realistic field managers ----


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def conditions():
    at = now()
    times = {"lastHeartbeatTime": at, "lastTransitionTime": "2026-01-01T00:00:00Z"}
    text = {"reason": "KubeletHasSufficient", "message": "kubelet has sufficient of it available"}
    healthy = [{"type": name, "status": "False", **times, **text} for name in CONDITIONS]
    return [*healthy, {"type": "Ready", "status": "True", **times, "reason": "KubeletReady", "message": "kubelet is posting ready status"}]


def images(number):
    """Returns 50 entries for a Node's status.images, which is the most that a kubelet reports."""
    entries = []
    for index in range(50):
        digest = f"{number % 7:02x}{index:02x}" * 16
        name = f"registry.example.com/production/component-{index:02d}"
        entries.append({"names": [f"{name}@sha256:{digest}", f"{name}:v1.{index}.{number % 7}"], "sizeBytes": 10**8 + index})
    return entries


def machine_labels(name):
    beta = {"beta.kubernetes.io/arch": "amd64", "beta.kubernetes.io/os": "linux"}
    return {**beta, "kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux", "kubernetes.io/hostname": name}


def node_object(name, number, address):
    capacity = {"cpu": "64", "memory": "263852048Ki", "pods": "110", "ephemeral-storage": "959218776Ki", "hugepages-2Mi": "0"}
    system = {
        "machineID": secrets.token_hex(16),
        "systemUUID": secrets.token_hex(16),
        "bootID": secrets.token_hex(16),
        "kernelVersion": "6.1.0-30-amd64",
        "osImage": "Debian GNU/Linux 12 (bookworm)",
        "containerRuntimeVersion": "containerd://1.6.20",
        "kubeletVersion": "v1.20.2",
        "kubeProxyVersion": "v1.20.2",
        "operatingSystem": "linux",
        "architecture": "amd64",
    }
    status = {
        "capacity": capacity,
        "allocatable": capacity,
        "conditions": conditions(),
        "addresses": [{"type": "InternalIP", "address": address}, {"type": "Hostname", "address": name}],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}},
        "nodeInfo": system,
        "images": images(number),
    }
    annotations = {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
    meta = {"name": name, "labels": machine_labels(name), "annotations": annotations}
    return {"apiVersion": "v1", "kind": "Node", "metadata": meta, "status": status}


def write(api, manager, method, path, body, kind="application/strategic-merge-patch+json"):
    return api.request(method, path, body, {"fieldManager": manager}, kind)


def make_node(api, name, number, address):
    path = f"/api/v1/nodes/{name}"
    pods = f"10.{128 + number // 256}.{number % 256}.0/24"
    write(api, "kubelet", "POST", "/api/v1/nodes", node_object(name, number, address), "application/json")
    kubeadm = {"annotations": {"kubeadm.alpha.kubernetes.io/cri-socket": "unix:///run/containerd/containerd.sock", "node.alpha.kubernetes.io/ttl": "300"}}
    write(api, "kubeadm", "PATCH", path, {"metadata": kubeadm})
    write(api, "kube-controller-manager", "PATCH", path, {"spec": {"podCIDR": pods, "podCIDRs": [pods]}})
    flannel = {
        "flannel.alpha.coreos.com/backend-data": '{"VNI":1,"VtepMAC":"0e:5b:11:22:33:44"}',
        "flannel.alpha.coreos.com/backend-type": "vxlan",
        "flannel.alpha.coreos.com/kube-subnet-manager": "true",
        "flannel.alpha.coreos.com/public-ip": address,
    }
    write(api, "flanneld", "PATCH", path, {"metadata": {"annotations": flannel}})
    network = {"type": "NetworkUnavailable", "status": "False", "reason": "FlannelIsUp", "lastHeartbeatTime": now()}
    write(api, "flanneld", "PATCH", f"{path}/status", {"status": {"conditions": [network]}})


def heartbeat(api, name):
    write(api, "kubelet", "PATCH", f"/api/v1/nodes/{name}/status", {"status": {"conditions": conditions()}})


# ---- Services and their endpoints ----


def endpoint(name, index, nodes):
    """Returns a pod's endpoint with both the v1beta1 and the v1 node field. Servers drop unknown fields."""
    node = f"w{(zlib.crc32(name.encode()) + index) % nodes:04d}"
    pod = {"kind": "Pod", "namespace": NAMESPACE, "name": f"{name}-{index:05x}"}
    where = {"nodeName": node, "topology": {"kubernetes.io/hostname": node}}
    return {"addresses": [f"10.200.{index >> 8 & 255}.{index & 255}"], "conditions": {"ready": True}, "targetRef": pod, **where}


def endpoint_slice(name, endpoints, nodes, shift=0):
    """Returns an EndpointSlice in which `shift` pods have been replaced."""
    listed = [endpoint(name, index + shift, nodes) for index in range(endpoints)]
    meta = {"name": f"{name}-1", "namespace": NAMESPACE, "labels": {"kubernetes.io/service-name": name}}
    ports = [{"name": "http", "port": 8080, "protocol": "TCP"}]
    return {"kind": "EndpointSlice", "metadata": meta, "addressType": "IPv4", "endpoints": listed, "ports": ports}


@functools.cache
def slices_path(api, namespace=NAMESPACE):
    for version in ("v1", "v1beta1"):
        try:
            api.request("GET", f"/apis/discovery.k8s.io/{version}")
            return f"/apis/discovery.k8s.io/{version}/namespaces/{namespace}/endpointslices"
        except ApiError as error:
            if error.status != 404:
                raise
    raise RuntimeError("no EndpointSlices on this server")


def post_slice(api, path, body):
    api.request("POST", path, {"apiVersion": path.split("/namespaces")[0].removeprefix("/apis/"), **body})


def make_service(api, name, kind, endpoints, path, nodes=1, **more):
    spec = {"type": kind, "ports": [{"name": "http", "port": 80, "targetPort": 8080}], "selector": {"app": name}, **more}
    if kind == "LoadBalancer":
        spec["allocateLoadBalancerNodePorts"] = False
    meta = {"name": name, "namespace": NAMESPACE, "labels": {"app": name}}
    post_slice(api, path, endpoint_slice(name, endpoints, nodes))
    api.create({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec})


def populate(cluster, size):
    """Creates the objects that exist before the operator and speakers start."""
    api = cluster.api
    cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "crds"))
    cluster.wait_for(lambda: "IPAddressPool" in cluster.kubectl("api-resources"), 20, "the CRDs to be served")
    for name in (SYSTEM, NAMESPACE):
        api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
    account = {"metadata": {"name": "default", "namespace": SYSTEM}}  # required to create pods
    api.create({"apiVersion": "v1", "kind": "ServiceAccount", **account})
    path = slices_path(api)
    in_parallel(lambda n: make_node(api, f"w{n:04d}", n, f"10.60.{n >> 8}.{n & 255}"), range(size.nodes))
    kinds = ["LoadBalancer"] * size.balancers + ["ClusterIP"] * (size.services - size.balancers)
    per_service = max(1, size.endpoints // size.services)
    in_parallel(lambda n: make_service(api, f"s{n}", kinds[n], per_service, path, size.nodes), range(size.services))


def prepare(cluster, size):
    """Populates etcd, from the cache if possible."""
    plane = cluster.control_plane
    copy = CACHE / f"crowd-{CACHE_VERSION}-{'.'.join(map(str, plane.version))}-{size.nodes}-{size.services}-{size.balancers}-{size.endpoints}"
    plane.stop_controllers()
    if copy.exists():
        plane.restore(copy)
        return
    start = time.monotonic()
    populate(cluster, size)
    print(f"objects created in {time.monotonic() - start:.0f} s", flush=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as staging:
        plane.back_up(pathlib.Path(staging, "data"))
        pathlib.Path(staging, "data").rename(copy)


# ---- operator and speakers ----


class Program:
    """A process in its own network namespace, with counters for received bytes, CPU time and memory."""

    def __init__(self, machine, argv, ready_port):
        self.machine = machine
        self.argv = list(map(str, argv))
        self.ready_port = ready_port
        self.log = tempfile.TemporaryFile()
        self.process = None

    def launch(self):
        self.process = subprocess.Popen(self.machine.ns.prefix() + self.argv, stdout=self.log, stderr=subprocess.STDOUT, env=procs.environment())

    def start(self):
        """Starts the program and returns the seconds until it is ready."""
        start = time.monotonic()
        self.launch()
        probe = f"until curl -sfo /dev/null -m 1 http://127.0.0.1:{self.ready_port}/readyz; do sleep 0.02; done"
        self.machine.run(["sh", "-c", probe], timeout=300)
        return time.monotonic() - start

    def stop(self, kill=False):
        if self.process:
            (self.process.kill if kill else self.process.terminate)()
            self.process.wait(30)
        self.process = None

    def log_text(self):
        self.log.seek(0)
        return self.log.read().decode()

    def bytes_read(self):
        link = json.loads(self.machine.run(["ip", "-s", "-j", "link", "show", "eth0"]).stdout)[0]
        return link["stats64"]["rx"]["bytes"]

    def cpu_s(self):
        return cpu_seconds(self.process.pid)

    def memory_mb(self, what):
        """Returns a field of smaps_rollup, "Rss" or "Pss", in MB."""
        text = pathlib.Path(f"/proc/{self.process.pid}/smaps_rollup").read_text()
        return int(text.split(f"\n{what}:", 1)[1].split()[0]) * 1024 / 1e6


@functools.cache
def program_path(name):
    """Returns the path of the executable `name`: in $METALLB_BUILD if set, or else in the unpacked container image."""
    if "METALLB_BUILD" in os.environ:
        return find_program(os.environ["METALLB_BUILD"], name)
    return find_program(built_image()["rootfs"], name)


def make_operator(cluster):
    argv = [program_path("operator"), f"--kubeconfig={cluster.kubeconfig}", f"--namespace={SYSTEM}"]
    argv += ["--port=0", "--health-probe-port=17473", "--webhook-mode=disabled"]
    return Program(cluster.client("operator"), argv, 17473)


def make_speaker_pod(api, name, node, address):
    """Creates the Pod object through which peers discover the speaker."""
    meta = {"name": name, "namespace": SYSTEM, "labels": {"app": "metallb", "component": "speaker"}}
    port = {"name": "heartbeat", "containerPort": 7947, "protocol": "UDP"}
    container = {"name": "speaker", "image": "speaker", "ports": [port]}
    spec = {"nodeName": node, "hostNetwork": True, "automountServiceAccountToken": False, "containers": [container]}
    api.create({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
    status = {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}]}
    api.patch("Pod", name, {"status": status}, SYSTEM, "status")


def make_speaker(cluster, number, keys):
    name, machine = f"speaker{number}", cluster.client(f"speaker{number}")
    make_node(cluster.api, f"real{number}", number, machine.ip4)
    make_speaker_pod(cluster.api, name, f"real{number}", machine.ip4)
    argv = [program_path("speaker"), f"--kubeconfig={cluster.kubeconfig}", f"--namespace={SYSTEM}"]
    argv += [f"--node-name=real{number}", f"--pod-name={name}", "--port=0"]
    argv += ["--ml-labels=app=metallb,component=speaker", f"--ml-bindaddr={machine.ip4}", f"--ml-secret-key-path={keys}"]
    return Program(machine, argv, 17472)


# ---- measurements ----


def observe(what, programs, work):
    """Runs `work` and reports each program's API traffic and CPU time. Returns the MB that each program received."""
    before = [(program.bytes_read(), program.cpu_s()) for program in programs.all]
    start = time.monotonic()
    work()
    time.sleep(1)  # let the last events arrive
    seconds = time.monotonic() - start
    spent = [
        ((program.bytes_read() - read) / 1e6, program.cpu_s() - cpu)
        for program, (read, cpu) in zip(programs.all, before)
    ]
    for name, part in split(spent):
        report(f"{what}: {name} API traffic", "MB", [read for read, _ in part])
        report(f"{what}: {name} CPU", "s", [cpu for _, cpu in part])
    report(f"{what}: duration", "s", [seconds])
    return [read for read, _ in spent]


def split(values):
    """Splits per-program values into the operator's and the speakers'."""
    return ("operator", values[:1]), ("speaker", values[1:])


class Programs:
    def __init__(self, cluster, keys):
        self.operator = make_operator(cluster)
        self.speakers = [make_speaker(cluster, number, keys) for number in range(1, SPEAKERS + 1)]
        self.all = [self.operator, *self.speakers]
        self.started = None

    def stop(self):
        for program in self.all:
            program.stop()


def assigned(api):
    found = api.request("GET", f"/api/v1/namespaces/{NAMESPACE}/services", params={"resourceVersion": "0"})["items"]
    return sum(bool(ingress_of(item)) for item in found)


def bench_start(cluster, programs, size):
    """Measures a cold start, in which all IPs must be allocated and announced."""
    start = time.monotonic()
    report("operator started to ready", "s", [programs.operator.start()])
    cluster.wait_for(lambda: assigned(cluster.api) >= size.balancers, 300, "addresses", 0.2)
    report(f"operator started to {size.balancers} IPs allocated", "s", [time.monotonic() - start])
    read = [speaker.bytes_read() for speaker in programs.speakers]
    durations = []
    for number, speaker in enumerate(programs.speakers, 1):
        durations.append(speaker.start())
        ready = {"conditions": [{"type": "Ready", "status": "True"}]}
        cluster.api.patch("Pod", f"speaker{number}", {"status": ready}, SYSTEM, "status")
    programs.started = time.monotonic()
    report("speaker started to ready", "s", durations)
    cluster.wait_for(
        lambda: len(cluster.api.list("ServiceL2Status", SYSTEM)) >= size.balancers, 120, "the status of each Service", 1
    )
    time.sleep(5)  # wait for repeated announcements and the last status writes
    spent = [(speaker.bytes_read() - before) / 1e6 for speaker, before in zip(programs.speakers, read)]
    report("speaker start: API traffic", "MB", spent)


def bench_memory(programs):
    time.sleep(max(0, programs.started + TRIMMED_S - time.monotonic()))
    for name, part in split(programs.all):
        for what in ("Rss", "Pss"):
            report(f"{name}: {what}", "MB", [program.memory_mb(what) for program in part])


def bench_heartbeats(cluster, programs, size):
    names = [f"w{number % size.nodes:04d}" for number in range(size.heartbeats)]
    read = observe(f"{size.heartbeats} heartbeats", programs, lambda: in_parallel(lambda name: heartbeat(cluster.api, name), names))
    per_second = size.nodes / 300  # an idle kubelet updates its status every five minutes
    for name, part in split(read):
        report(f"{size.nodes} idle nodes: {name} API traffic", "kB/s", [1000 * mb / size.heartbeats * per_second for mb in part])


def bench_rollout(cluster, programs, size):
    """Simulates a rolling update by replacing endpoints one at a time."""
    path, per_service = slices_path(cluster.api), max(1, size.endpoints // size.services)

    def replace(step):
        name = f"s{step // per_service}"
        newer = {"endpoints": endpoint_slice(name, per_service, size.nodes, 1 + step % per_service)["endpoints"]}
        cluster.api.request("PATCH", f"{path}/{name}-1", newer, content_type="application/merge-patch+json")

    observe(f"{size.rolled} Pods replaced", programs, lambda: in_parallel(replace, range(size.rolled)))


def bench_burst(cluster, programs, size):
    """Creates and deletes a burst of Services."""
    path, names = slices_path(cluster.api), [f"burst{number}" for number in range(size.burst)]

    def create():
        in_parallel(lambda name: make_service(cluster.api, name, "LoadBalancer", 2, path, size.nodes), names)
        time.sleep(6)  # announcements are repeated for five seconds

    def delete(name):
        cluster.api.delete("Service", name, NAMESPACE)
        cluster.api.request("DELETE", f"{path}/{name}-1")

    observe(f"{size.burst} Services created", programs, create)
    observe(f"{size.burst} Services deleted", programs, lambda: in_parallel(delete, names))


def one_service(cluster, watcher, client, number, path):
    """Creates a Service and returns the seconds until IP allocation and until the first ARP reply."""
    name, address = f"one{number}", cluster.plan.pool4(8000 + number, 1).partition("-")[0]
    with ArpProbe(client, [address]) as probe:
        start = time.monotonic()
        make_service(cluster.api, name, "LoadBalancer", 1, path, loadBalancerIP=address)
        allocated = watcher.wait([name])[0] - start
        cluster.wait_for(lambda: probe.first_reply_after(address, start), 20, f"an ARP reply for {address}", 0.01)
        return allocated, probe.first_reply_after(address, start) - start


def bench_singles(cluster, programs, watcher):
    path, client = slices_path(cluster.api), cluster.client()
    durations = [one_service(cluster, watcher, client, number, path) for number in range(20)]
    report("allocation latency", "ms", [1000 * allocated for allocated, _ in durations])
    report("one Service created to the first ARP reply", "ms", [1000 * replied for _, replied in durations])
    waits = []
    for number in range(20, 25):
        time.sleep(3)  # let the previous start's API requests finish
        programs.operator.stop()
        programs.operator.launch()
        waits.append(one_service(cluster, watcher, client, number, path)[0])
    report("allocation latency during an operator restart", "ms", [1000 * allocated for allocated in waits])


def bench_failover(cluster, programs):
    """Measures failover after the owner of a VIP becomes unreachable."""
    address = cluster.plan.pool4(8000, 1).partition("-")[0]
    with ArpProbe(cluster.client(), [address]) as probe:
        time.sleep(0.5)
        (mac,) = probe.owner(address)
        owner = next(item for item in programs.speakers if mac in item.machine.run(["ip", "link", "show", "eth0"]).stdout)
        start = time.monotonic()
        cluster.lan.port_block(owner.machine.port, True)
        cluster.wait_for(lambda: probe.first_reply_after(address, start, mac), 30, "an ARP reply from another node", 0.01)
        report("node failure to the new owner's ARP reply", "s", [probe.first_reply_after(address, start, mac) - start])
        cluster.lan.port_block(owner.machine.port, False)


def bench_status(cluster):
    """Measures the run time of `kubectl metallb status`."""
    tool, durations = program_path("kubectl-metallb"), []
    for _ in range(3):
        start = time.monotonic()
        command = [tool, "status", f"--kubeconfig={cluster.kubeconfig}"]
        text = subprocess.run(command, capture_output=True, text=True, check=False).stdout
        durations.append(time.monotonic() - start)
        assert "peakers" in text, text
    report("kubectl metallb status", "s", durations)


def measure(cluster, size):
    prepare(cluster, size)
    meta = {"name": "pool", "namespace": SYSTEM}
    pool = {"addresses": [cluster.plan.pool4(0, 8192)]}
    cluster.api.create({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": meta, "spec": pool})
    cluster.api.create({"apiVersion": "metallb.io/v1beta1", "kind": "L2Advertisement", "metadata": meta, "spec": {}})
    with tempfile.TemporaryDirectory() as keys:
        pathlib.Path(keys, "secretkey").write_text(secrets.token_hex(64))
        programs = Programs(cluster, keys)
        try:
            bench_start(cluster, programs, size)
            bench_heartbeats(cluster, programs, size)
            bench_rollout(cluster, programs, size)
            bench_memory(programs)
            bench_burst(cluster, programs, size)
            bench_singles(cluster, programs, Watcher(cluster, NAMESPACE))
            bench_status(cluster)
            bench_failover(cluster, programs)
        finally:
            programs.stop()


def main():
    full = os.environ.get("METALLB_BENCH") == "full"
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--nodes", type=int, default=5000 if full else 500)
    parser.add_argument("--services", type=int, default=10000 if full else 1000)
    parser.add_argument("--balancers", type=int, default=2000 if full else 200)
    parser.add_argument("--endpoints", type=int, default=50000 if full else 5000)
    parser.add_argument("--rolled", type=int, default=1000 if full else 100)
    parser.add_argument("--heartbeats", type=int, default=2000 if full else 500)
    parser.add_argument("--burst", type=int, default=1000 if full else 200)
    size = parser.parse_args()
    with Cluster(nodes=0, faults=False, images={}) as cluster:
        measure(cluster, size)


if __name__ == "__main__":
    main()
