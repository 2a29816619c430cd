# SPDX-License-Identifier: Apache-2.0
"""Powers off nodes under load, with default timers, a pod on every node and externalTrafficPolicy: Cluster.

test_install.py asserts on the results. `python3 -m tests.kubeadm.node_loss` prints them for hack/bench.
"""

import argparse
import collections
import contextlib
import itertools
import json
import pathlib
import sys
import tempfile
import time

from tests.cluster import traffic
from tests.cluster.workloads import ready
from tests.e2e.data_plane.dataplane import bypasses, pings
from tests.e2e.docs.documented_routers import DocumentedFrr
from tests.results import print_result

from . import docs, release
from .admin import L2_VIP, SYSTEM, Admin
from .cluster import KubeadmCluster, unavailable

BGP_VIP = "203.0.113.1"
ROLES = "VIP owner", "other worker", "control plane"
WORKER_ROLES = "VIP owner", "other worker", "operator leader"

# A way to avoid the pods of a dead node: its name in the results, the value of dataPlane.enabled, and the resulting speaker flags.
Setting = collections.namedtuple("Setting", "name data_plane flags")
DEFAULT = Setting("default settings", None, {"--default-bypass=true"})
DATA_PLANE = Setting("data plane on", True, {"--data-plane=true"})
MARK_PODS = Setting("markPodsNotReady", False, {"--mark-pods-not-ready=true"})
NEITHER = Setting("data plane off", False, set())
SETTINGS = {"default": DEFAULT, "dataPlane": DATA_PLANE, "markPodsNotReady": MARK_PODS, "neither": NEITHER}
FLAGS = {flag for setting in SETTINGS.values() for flag in setting.flags}

# A failed connection leaves a conntrack entry that sends its source port to the dead pod for another 120 s. The kernel
# reuses ports at random, so each path takes its ports in turn from a range that nothing else uses.
SOURCE_PORTS = collections.defaultdict(lambda: itertools.cycle(range(20000, 30000)))

# Counts the requests that started after a node was powered off. last_failure is the time in seconds from the power-off
# to the start of the last failed request, and slowest is the duration of the slowest successful request.
Result = collections.namedtuple("Result", "requests failed last_failure slowest")

WEB = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      tolerations: [{operator: Exists}]
      containers:
      - name: web
        image: nginx:stable
        env: [{name: DRAIN_SECONDS, value: "0"}] # As PID 1, the server would otherwise ignore SIGTERM.
        ports: [{name: http, containerPort: 80}]
        readinessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 1, timeoutSeconds: 10}
"""


def next_hops(admin, vip):
    routes = json.loads(admin.cluster.router.run(["ip", "-json", "route", "show", vip]).stdout)
    return {hop["gateway"] for route in routes for hop in route.get("nexthops", [route])}


def paths(cluster, cluster_ip=False):
    """Returns {name: (client, IP)}. The client of the cluster IP is the control plane node."""
    found = {"layer 2": (cluster.client(), L2_VIP), "BGP": (cluster.router, BGP_VIP)}
    if cluster_ip:
        found["ClusterIP"] = cluster.nodes[0], cluster.get("Service", "web", "default")["spec"]["clusterIP"]
    return found


@contextlib.contextmanager
def under_load(cluster, cluster_ip=False):
    """Sends requests on all paths(). Yields {name: Load}."""
    with contextlib.ExitStack() as stack:
        loads = {name: stack.enter_context(traffic.Load(client, [(vip, 80)], rate=20, timeout=5, source_ports=SOURCE_PORTS[name]))
                 for name, (client, vip) in paths(cluster, cluster_ip).items()}
        yield loads
        for load in loads.values():
            load.stopping.set()


@contextlib.contextmanager
def prepared(admin, setting):
    """Starts the router, installs the release and publishes one layer 2 VIP and one BGP VIP. Yields the router."""
    ns = admin.cluster.router.ns
    ns.sysctls({"net.ipv4.fib_multipath_hash_fields": 0x37, "net.ipv4.fib_multipath_hash_policy": 3})  # ECMP by 5-tuple
    with contextlib.closing(DocumentedFrr(ns, [{}], bfd=" ")) as router:
        router.start()
        install(admin, setting)
        yield router


def install(admin, setting):
    cluster = admin.cluster
    admin.follow("how-to/manifest", "Install with the manifest")
    cluster.kubectl("-n", SYSTEM, "patch", "metallb", "metallb", "--type=merge", "-p",
                    json.dumps({"spec": {"dataPlane": {"enabled": setting.data_plane}}}))
    if setting is MARK_PODS:
        admin.follow("how-to/dead-nodes", "Mark pods not ready")
    admin.wait(lambda: sum(FLAGS.intersection(pod["spec"]["containers"][0]["args"]) == setting.flags
                           for pod in admin.ready_speakers()) == len(cluster.nodes), "the updated speakers")
    cluster.apply(WEB, docs.yaml_example("how-to/manifest", "Create an address pool"),
                  docs.yaml_example("how-to/bgp", "Peer with a router"))
    for name, vip, ranges in ("web", L2_VIP, [f"{cluster.client().ip4}/32"]), ("routed", BGP_VIP, []):
        spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": "http"}],
                "loadBalancerIP": vip, "loadBalancerSourceRanges": ranges}
        cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
    wait_healthy(admin)
    if setting is DATA_PLANE:
        admin.wait(lambda: all(pings(*path) for path in paths(cluster).values()), "echo replies")


def wait_healthy(admin):
    cluster = admin.cluster

    def all_pods_reply(client, vip):
        with traffic.Load(client, [(vip, 80)], rate=30, timeout=1) as load:
            time.sleep(1.5)
        return not load.failed() and len({request.backend for request in load.requests}) == len(cluster.nodes)

    admin.wait(lambda: len(next_hops(admin, BGP_VIP)) == len(cluster.nodes) - 1, "routes through all workers")
    admin.wait(lambda: len(admin.ready_speakers()) == len(cluster.nodes), "all speakers")
    admin.wait(lambda: all(all_pods_reply(*path) for path in paths(cluster).values()), "replies from all pods")
    admin.wait(lambda: not any(map(bypasses, cluster.nodes)), "no bypass rules")


def leader_pod(cluster):
    """Returns the pod of the operator's leader, or None unless both replicas are ready."""
    holder = cluster.get("Lease", "metallb-controller", SYSTEM)["spec"].get("holderIdentity", "")
    pods = cluster.pods(SYSTEM, component="controller")
    leaders = [pod for pod in pods if holder.startswith(pod["metadata"]["name"])]
    return leaders[0] if leaders and all(map(ready, pods)) else None


def leading_worker(admin):
    """Returns the node of the operator's leader. A leader on the control plane node first hands over to the other replica."""
    cluster = admin.cluster
    leader = admin.wait(lambda: leader_pod(cluster), "the operator")
    if leader["spec"]["nodeName"] == cluster.nodes[0].name:
        cluster.kubectl("-n", SYSTEM, "delete", "pod", leader["metadata"]["name"])
        leader = admin.wait(lambda: leader_pod(cluster), "another leader")
    assert leader["spec"]["nodeName"] != cluster.nodes[0].name
    return cluster.node(leader["spec"]["nodeName"])


def find_node(admin, role):
    cluster = admin.cluster
    control_plane, *workers = cluster.nodes
    admin.wait(lambda: leader_pod(cluster), "the operator")
    if role == "operator leader":
        return leading_worker(admin)
    owner = cluster.node_of_mac(cluster.client().neighbor(L2_VIP))
    other = next(node for node in workers if node is not owner)
    return {"VIP owner": owner, "other worker": other, "control plane": control_plane}[role]


def wait_for_bfd(admin, router):
    workers = admin.cluster.nodes[1:]
    admin.wait(lambda: all(router.bfd_session(node.bgp_ip4).get("status") == "up" for node in workers), "the BFD sessions")


def power_off(admin, router, role, until_caught_up=False, seconds=5, cluster_ip=False):
    """Powers off the node with `role` under HTTP load. Returns a Result for each of paths().

    The load continues for `seconds` after the power-off. With `until_caught_up`, that time starts only when Kubernetes
    has marked the node's pod unready and the speakers have stopped bypassing the pod. If the node is a worker, it is
    then powered on again.
    """
    cluster = admin.cluster
    wait_for_bfd(admin, router)
    victim = find_node(admin, role)
    with under_load(cluster, cluster_ip) as loads:
        lost = time.monotonic()
        victim.power_off()
        if until_caught_up:
            admin.wait(lambda: not all(map(ready, cluster.pods("default", app="web"))), "an unready pod")
            admin.wait(lambda: not any(bypasses(node) for node in cluster.nodes if node is not victim), "removal of the bypass")
        time.sleep(seconds)
    if victim is not cluster.nodes[0]:
        victim.power_on()
        wait_healthy(admin)
    results = {}
    for name, load in loads.items():
        failures = [request.at - lost for request in load.failed() if request.at >= lost]
        print(f"{name}, failed requests:", [(round(request.at - lost, 2), request.error) for request in load.failed()])
        requests = [request for request in load.requests if request.at >= lost]
        slowest = max((request.seconds for request in requests if request.ok), default=0)
        results[name] = Result(len(requests), len(failures), max(failures, default=0), slowest)
    return results


def measure(setting, roles, seconds, runs):
    with KubeadmCluster() as cluster, tempfile.TemporaryDirectory() as home:
        admin = Admin(cluster, pathlib.Path(home))
        with contextlib.redirect_stdout(sys.stderr), prepared(admin, setting) as router:
            results = {role: [power_off(admin, router, role, seconds=seconds, cluster_ip=setting is MARK_PODS) for _ in range(runs)]
                       for role in roles or (WORKER_ROLES if setting is MARK_PODS else ROLES)}
    for role, by_run in results.items():
        for path in by_run[0]:
            for field, unit in zip(Result._fields, ("requests", "requests", "s", "s")):
                values = [getattr(by_path[path], field) for by_path in by_run]
                print_result("failover", f"{role} off, {setting.name}: {path}: {field.replace('_', ' ')}", unit, values)


def main(argv=()):
    parser = argparse.ArgumentParser(description="Measures how long requests fail after a power-off.")
    parser.add_argument("--setting", action="append", choices=SETTINGS, help="default: all")
    parser.add_argument("--seconds", type=int, default=70, help="duration of the load after each power-off")
    parser.add_argument("--role", action="append", choices=sorted({*ROLES, *WORKER_ROLES}), help="the node to power off")
    parser.add_argument("--runs", type=int, default=1, help="only for workers, which are powered on again")
    options = parser.parse_args(argv)
    if reason := unavailable():
        print(f"node loss not measured: {reason}", file=sys.stderr)
        return
    release.build()
    for name in options.setting or SETTINGS:
        measure(SETTINGS[name], options.role, options.seconds, options.runs)


if __name__ == "__main__":
    main(sys.argv[1:])
