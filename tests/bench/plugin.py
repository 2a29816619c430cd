# SPDX-License-Identifier: Apache-2.0
"""Measures how the CPU time of each kubectl plugin command grows when its input is ten times as large.

    hack/bench plugin [-- [--files] [--runs N] [--limit SECONDS] [PATTERN...]]

A case is named "DIMENSION: COMMAND". Each PATTERN is a regular expression that selects cases by name, and --files
selects only the cases without an API server. A command runs until it has used a second of CPU time, at most N times,
and the cheapest run counts. A run that reaches the CPU limit is killed, and its factor is a lower bound.

The cluster's objects are written straight to etcd, and only the API server runs. The CPU time includes the plugin's
child processes. Prints one JSON object per result.
"""

import argparse
import collections
import ctypes
import ipaddress
import json
import os
import pathlib
import re
import resource
import signal
import subprocess
import tempfile
import time
import urllib.request

from tests.cluster import Cluster
from tests.cluster.images import PROJECT, build_directory, find_program
from tests.e2e.lab import SYSTEM
from tests.e2e.stored import store
from tests.results import print_result
from tests.support.usage import cpu_seconds, with_children

SCALES = 1, 10
IDLE_S = 5
PR_SET_CHILD_SUBREAPER = 36

# ---- objects ----


def ip(first, offset):
    return str(ipaddress.ip_address(first) + offset)


def obj(version, kind, name, namespace=None, labels=None, **fields):
    meta = {"name": name, **({"namespace": namespace} if namespace else {}), **({"labels": labels} if labels else {})}
    return {"apiVersion": version, "kind": kind, "metadata": meta, **fields}


def custom(kind, name, **spec):
    return obj("metallb.io/v1beta2" if kind == "BGPPeer" else "metallb.io/v1beta1", kind, name, SYSTEM, spec=spec)


def node_name(i):
    return f"worker-{i:04d}"


def nodes(n):
    return [obj("v1", "Node", node_name(i), labels={"kubernetes.io/hostname": node_name(i), "rack": f"r{i // 20}"},
                status={"addresses": [{"type": "InternalIP", "address": ip("172.16.0.1", i)}], "conditions": [{"type": "Ready", "status": "True"}]})
            for i in range(n)]


def service(i, namespace="default", ports=(80,), **spec):
    spec = {"type": "LoadBalancer", "ports": [{"name": f"p{port}", "port": port} for port in ports], **spec}
    return obj("v1", "Service", f"s{i}", namespace, spec=spec)


def services(n):
    return [service(i) for i in range(n)]


def endpoint_slice(i, node, namespace="default", number=0):
    endpoint = {"addresses": [ip("10.200.0.1", 100 * i + number)], "nodeName": node, "conditions": {"ready": True}}
    return obj("discovery.k8s.io/v1", "EndpointSlice", f"s{i}-{number}", namespace, {"kubernetes.io/service-name": f"s{i}"},
               addressType="IPv4", ports=[{"name": "p80", "port": 80}], endpoints=[endpoint])


def peer(i, labels=None):
    selected = {"nodeSelectors": [{"matchLabels": labels}]} if labels else {}
    return custom("BGPPeer", f"peer{i}", myASN=64512, peerASN=64513, peerAddress=ip("172.20.0.1", i), **selected)


def node_peers(n):
    return [peer(i, {"kubernetes.io/hostname": node_name(i)}) for i in range(n)]


def pool_ranges(i):
    return [ip("10.64.0.0", 16 * i) + "/28", ip("fd00:1::", 16 * i) + "/124"]


def tenants(n, selected=lambda i: {"tenant": f"t{i}"}):
    """Returns n namespaces, pools and L2Advertisements. Pool i is for the namespaces with the labels selected(i)."""
    return [each for i in range(n) for each in (
        obj("v1", "Namespace", f"t{i}", labels={"tenant": f"t{i}", "stage": "production"}),
        custom("IPAddressPool", f"p{i}", addresses=pool_ranges(i), serviceAllocation={"namespaceSelectors": [{"matchLabels": selected(i)}]}),
        custom("L2Advertisement", f"a{i}", ipAddressPools=[f"p{i}"]))]


# ---- cases on files ----

POOL = custom("IPAddressPool", "all", addresses=["10.64.0.0/16"])
L2_ADVERTISEMENT = custom("L2Advertisement", "all")
LAYER2 = [POOL, L2_ADVERTISEMENT]
BGP = [POOL, custom("BGPAdvertisement", "all")]


def tenant_services(n):
    return nodes(3) + [service(i, f"t{i}") for i in range(n)]


def bgp_advertisements(n):
    return [peer(0), *nodes(3), *services(n), *(each for i in range(n) for each in (
        custom("IPAddressPool", f"p{i}", addresses=[ip("10.64.0.0", i) + "/32"]),
        custom("BGPAdvertisement", f"a{i}", ipAddressPools=[f"p{i}"], communities=[f"64512:{i}"])))]


def sharing_services(n):
    found = [service(i, ports=[1000 + i]) for i in range(n)]
    for each in found:
        each["metadata"]["annotations"] = {"metallb.io/allow-shared-ip": "games"}
    return found


def legacy_config(n):
    config = {"peers": [{"peer-address": ip("172.20.0.1", i), "peer-asn": 64513, "my-asn": 64512} for i in range(n)],
              "address-pools": [{"name": f"p{i}", "protocol": "bgp", "addresses": pool_ranges(i)} for i in range(n)]}
    return [obj("v1", "ConfigMap", "config", SYSTEM, data={"config": json.dumps(config)})]


BOTH = "validate", "plan"
# dimension: (commands, usual size, the objects for a size)
FILES = {
    "Services": (BOTH, 1000, lambda n: LAYER2 + nodes(3) + services(n)),
    "pools and namespaces": (BOTH, 200, lambda n: tenants(n) + tenant_services(n)),
    "pools for every namespace": (BOTH, 200, lambda n: tenants(n, lambda i: {"stage": "production"}) + tenant_services(n)),
    "pools that match no Service": (BOTH, 200, lambda n: tenants(n) + nodes(3) + services(n)),
    "pools and a repeated document": (["validate"], 100, lambda n: 2 * [obj("v1", "Namespace", SYSTEM)] + tenants(n)),
    "BGPAdvertisements": (BOTH, 200, bgp_advertisements),
    "ranges of one pool": (BOTH, 400, lambda n: [custom("IPAddressPool", "all", addresses=[ip("10.64.0.0", 2 * i) + "/32" for i in range(n)]),
                                                 L2_ADVERTISEMENT, *nodes(3), *services(n)]),
    "ports per Service": (BOTH, 100, lambda n: LAYER2 + nodes(3) + [service(i, ports=range(1, n + 1)) for i in range(20)]),
    "EndpointSlices per Service": (BOTH, 10, lambda n: LAYER2 + nodes(3) + services(100)
                                   + [endpoint_slice(i, node_name(k % 3), number=k) for i in range(100) for k in range(n)]),
    "Nodes in layer 2": (BOTH, 30, lambda n: LAYER2 + nodes(n) + services(200)),
    "Nodes with BGP": (BOTH, 50, lambda n: BGP + [peer(0)] + nodes(n) + services(20)),
    "Nodes with a BGPPeer each": (BOTH, 50, lambda n: BGP + node_peers(n) + nodes(n) + services(20)),
    "Nodes with a BGPPeer per rack": (BOTH, 100, lambda n: BGP + [peer(i, {"rack": f"r{i}"}) for i in range(n // 20)] + nodes(n) + services(20)),
    "Services on one IP": (BOTH, 20, lambda n: LAYER2 + nodes(20) + sharing_services(n)),
    "legacy pools and peers": (["convert"], 200, legacy_config),
}

# ---- cases with an API server ----

NODES, TENANTS, SERVICES = 100, 200, 500  # at the usual size
UNANNOUNCED = 20  # at both sizes
ETCD_PREFIXES = {"Node": "minions", "Service": "services/specs", "IPAddress": "ipaddresses", "IPAddressPool": "metallb.io/ipaddresspools",
                 "ServiceL2Status": "metallb.io/servicel2statuses"}


def workload(kind, component, container, hosts, status):
    """Returns a Deployment or DaemonSet with a ready pod on each of the first `hosts` nodes."""
    labels = {"app": "metallb", "component": component}
    pod = {"containers": [{"name": component, "image": "metallb-c", **container}]}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    return [obj("apps/v1", kind, component, SYSTEM, labels, spec=spec, status={"observedGeneration": 1, **dict.fromkeys(status, hosts)}),
            *(obj("v1", "Pod", f"{component}-{i}", SYSTEM, labels, spec={**pod, "nodeName": node_name(i)},
                  status={"phase": "Running", "podIP": ip("172.16.0.1", i), "conditions": [{"type": "Ready", "status": "True"}]})
              for i in range(hosts))]


def installation(n_nodes):
    # Without leader election, `wait` needs no Lease renewal and ends after its first poll.
    operator = {"command": ["/operator"], "args": ["--leader-elect=false"], "env": [{"name": "METALLB_POD_NAME", "value": "controller-0"}]}
    speaker = {"command": ["/speaker"], "env": [{"name": "METALLB_PASSWORDS_SECRET", "value": "passwords"}]}
    return (workload("Deployment", "controller", operator, 1, ["replicas", "updatedReplicas", "readyReplicas", "availableReplicas"])
            + workload("DaemonSet", "speaker", speaker, n_nodes,
                       ["desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled", "numberReady", "numberAvailable"]))


def announced_service(i, scale, families):
    """Returns a Service with a VIP of each family, and the objects that belong to the Service."""
    number, tenant = i % 3, i * TENANTS // SERVICES  # the same at each scale, because nothing is deleted
    name, namespace, owner, cluster_ip = f"s{i}", f"t{tenant}", node_name(i % (NODES * scale)), ip("10.96.1.0", i)
    cluster_ips = [cluster_ip, ip("fd00:96::100", i)][:families]
    ingress = [{"ip": ip(cidr.partition("/")[0], number)} for cidr in pool_ranges(tenant)[:families]]
    spec = {"clusterIP": cluster_ip, "clusterIPs": cluster_ips, "ipFamilies": ["IPv4", "IPv6"][:families],
            "ipFamilyPolicy": "PreferDualStack", "allocateLoadBalancerNodePorts": False}
    parent = {"group": "", "resource": "services", "namespace": namespace, "name": name}
    labels = {"metallb.io/node": owner, "metallb.io/service-name": name, "metallb.io/service-namespace": namespace}
    return [{**service(i, namespace, **spec), "status": {"loadBalancer": {"ingress": ingress}}}, endpoint_slice(i, owner, namespace),
            obj("metallb.io/v1beta1", "ServiceL2Status", name, SYSTEM, labels, status={"node": owner, "serviceName": name, "serviceNamespace": namespace}),
            # The API server would otherwise create these one at a time before it becomes ready.
            *(obj("networking.k8s.io/v1", "IPAddress", address, spec={"parentRef": parent},
                  labels={"ipaddress.kubernetes.io/ip-family": family, "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"})
              for address, family in zip(cluster_ips, spec["ipFamilies"]))]


def cluster_objects(scale, families):
    n = NODES * scale
    sessions = [obj("metallb.io/v1beta1", "BGPSession", f"session{i}", SYSTEM,
                    status={"node": node_name(i), "peer": f"peer{i}", "address": ip("172.20.0.1", i), "state": "Established"}) for i in range(n)]
    return [*installation(n), *nodes(n), *node_peers(n), *sessions, *tenants(TENANTS * scale),
            *(each for i in range(SERVICES * scale) for each in announced_service(i, scale, families))]


def etcd_key(item):
    group = "metallb.io/" if item["apiVersion"].startswith("metallb.io/") else ""
    prefix = ETCD_PREFIXES.get(item["kind"], f"{group}{item['kind'].lower()}s")
    return "/".join(filter(None, [prefix, item["metadata"].get("namespace"), item["metadata"]["name"]]))


class ApiServer(Cluster):
    """etcd and an API server with our CRDs."""

    def __init__(self):
        super().__init__(nodes=0, faults=False, images={})
        self.loaded = None

    def start(self):
        self._create_state()
        self._start_lan()
        self._start_api(self.control, "--endpoint-reconciler-type=none")
        self.kubectl("create", "--validate=false", "-k", PROJECT / "crds")
        self.kubectl("create", "namespace", SYSTEM)

    def load(self, scale, dimension):
        """Stores the objects of a dimension of CLUSTER. Nothing is deleted, so call this in the order of SCALES and of CLUSTER."""
        families = 2 if dimension == "dual-stack cluster" else 1
        if self.loaded != (scale, families):
            self.loaded, objects = (scale, families), cluster_objects(scale, families)
            for item in objects:
                item["metadata"].update(creationTimestamp="2026-01-01T00:00:00Z", generation=1)
            store(self, {etcd_key(item): item for item in objects})
            # The watch cache of a custom resource fills at the first request. Until then, the API server replies with 429.
            for path in {"/apis/{apiVersion}/".format(**item) + etcd_key(item).split("/")[1] for item in objects if "metallb.io/" in item["apiVersion"]}:
                self.api.request("GET", path, params={"resourceVersion": "0", "labelSelector": "absent"})
        for i in range(UNANNOUNCED if dimension == "cluster in an outage" else 0):
            self.api.delete("ServiceL2Status", f"s{i}", SYSTEM)


def family_cpu(pid):
    return Usage(sum(map(cpu_seconds, with_children(pid))), cpu_seconds(pid))


def open_dashboard(process):
    """Waits until the dashboard has sent the Services to a browser. Returns False if the dashboard exits first."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(process.stdout.readline().strip() + "events", timeout=300) as events:
        return any(b'"announced"' in line for line in events)


def watch_start(process):
    return open_dashboard(process) and family_cpu(process.pid)


def watch_idle(process):
    if not open_dashboard(process):
        return None
    before = family_cpu(process.pid)
    time.sleep(IDLE_S)
    after = family_cpu(process.pid)
    return Usage(after.total - before.total, after.own - before.own)


# `expected` is a regular expression for the output, in which {n} stands for the number of Services.
# `watch` measures a command that runs until it is interrupted.
Command = collections.namedtuple("Command", "args expected watch", defaults=[None])
# dimension: {name: command}
CLUSTER = {
    "cluster": {
        "status": Command(["status"], r"\b{n} announced"),
        "doctor": Command(["doctor"], r"ok +announced"),
        "why": Command(["why", "t0/s0"], "t0/s0 is announced"),
        "plan --cluster": Command(["plan", "--cluster"], r"t0/s0 +10\.64\.0\.0 "),
        "rebalance": Command(["rebalance"], "^0 Services moved"),
        "wait": Command(["wait"], "are up to date and ready"),
        "dashboard, start": Command(["dashboard"], "", watch_start),
        "dashboard, idle": Command(["dashboard"], "", watch_idle),
    },
    "cluster in an outage": {"status": Command(["status"], rf"\b{UNANNOUNCED} not announced")},
    "dual-stack cluster": {"status": Command(["status"], r"\b{n} announced")},
}

# ---- measuring ----

# CPU time in seconds, with and without child processes.
Usage = collections.namedtuple("Usage", "total own killed", defaults=[False])


def reap(pid):
    """Waits for a child. Returns its wait status, and the CPU time of the child and of the processes that it waited for."""
    _, status, usage = os.wait4(pid, 0)
    return status, usage.ru_utime + usage.ru_stime


def run(args, expected, limit, env=None, watch=None):
    """Runs the plugin once and returns its Usage."""
    others = set(with_children(os.getpid()))
    process = subprocess.Popen([find_program(build_directory(), "kubectl-metallb"), *args], env=env, text=True,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
    resource.prlimit(process.pid, resource.RLIMIT_CPU, (limit, limit + 1))
    try:
        watched = watch and watch(process)
    finally:
        if watch:
            os.kill(process.pid, signal.SIGTERM)
    with process.stdout:
        output = process.stdout.read()
    os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
    own = cpu_seconds(process.pid)
    status, total = reap(process.pid)
    process.returncode = os.waitstatus_to_exitcode(status)
    total += sum(reap(orphan)[1] for orphan in set(with_children(os.getpid())) - others)
    if process.returncode == -signal.SIGXCPU:
        return Usage(total, own, killed=True)
    # With an API server, the exit status also reflects the missing operator and webhook.
    succeeded = watched if watch else (env or process.returncode == 0) and re.search(expected, output)
    assert succeeded, f"{args}: exit status {process.returncode}\n{output[:3000]}"
    return watched or Usage(total, own)


def measure(options, args, expected, env=None, watch=None):
    runs = [run(args, expected, options.limit, env, watch)]
    while len(runs) < options.runs and sum(usage.total for usage in runs) < 1 and watch is not watch_idle:
        runs.append(run(args, expected, options.limit, env, watch))
    return min(runs)


def select(options, dimension, commands):
    return [command for command in commands if any(re.search(pattern, f"{dimension}: {command}") for pattern in options.patterns)]


def measure_files(options):
    """Yields (name, Usage at the usual size, Usage at ten times that size)."""
    with tempfile.TemporaryDirectory() as directory:
        for dimension, (commands, size, make) in FILES.items():
            paths = {scale: pathlib.Path(directory, f"{scale}.yaml") for scale in SCALES}
            if commands := select(options, dimension, commands):
                for scale, path in paths.items():
                    path.write_text("".join(f"---\n{json.dumps(each)}\n" for each in make(size * scale)))
            for command in commands:
                expected = {"validate": "", "plan": r"/s0 ", "convert": "kind: BGPPeer"}[command]
                yield f"{dimension}: {command}", *(measure(options, [command, path], expected) for path in paths.values())


def measure_cluster(options):
    """Like measure_files(), for the cases with an API server."""
    selected = {dimension: names for dimension, commands in CLUSTER.items() if (names := select(options, dimension, commands))}
    if options.files or not selected:
        return
    usual = {}
    with ApiServer() as server:
        for scale in SCALES:
            for dimension, names in selected.items():
                server.load(scale, dimension)
                for name in names:
                    args, expected, watch = CLUSTER[dimension][name]
                    usage = measure(options, args, expected.format(n=SERVICES * scale), server.kubectl_env(), watch)
                    if scale == 1:
                        usual[dimension, name] = usage
                    else:
                        yield f"{dimension}: {name}", usual[dimension, name], usage


def report(name, usual, large):
    """Prints the results of a case. Returns its growth factor, its name, and whether the factor is a lower bound."""
    bound = " (at least)" if large.killed else ""
    print_result("plugin", f"{name}, usual size", "s", [usual.total])
    print_result("plugin", f"{name}, ten times{bound}", "s", [large.total])
    print_result("plugin", f"{name}, growth{bound}", "ratio", [large.total / usual.total])
    if name.partition(":")[0] in CLUSTER:
        print_result("plugin", f"{name}, growth without children{bound}", "ratio", [large.own / usual.own])
    return large.total / usual.total, name, large.killed


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", action="store_true")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--limit", type=int, default=10, help="CPU seconds per run")
    parser.add_argument("patterns", nargs="*", default=[""])
    options = parser.parse_args()
    # A child that outlives the plugin becomes our child, so that its CPU time still counts.
    assert ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
    factors = [report(*case) for cases in (measure_files(options), measure_cluster(options)) for case in cases]
    if not factors:
        parser.error("no case matches")
    factor, name, _ = max(factors)
    n_killed = sum(killed for _, _, killed in factors)
    print_result("plugin", f"worst growth, {name}" + (f" (at least: {n_killed} cases hit the limit)" if n_killed else ""), "ratio", [factor])


if __name__ == "__main__":
    main()
