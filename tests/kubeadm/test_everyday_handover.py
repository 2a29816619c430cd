# SPDX-License-Identifier: Apache-2.0
"""Rollouts and drains with policy Local, in layer 2 and BGP, with a prompt and with a slow kube-proxy. See everyday.py.

Every case moves the traffic to the other worker and back, so it covers both directions of the hash ranking.
"""

import concurrent.futures
import contextlib
import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.support import evidence

from . import everyday, images
from .admin import Admin
from .cluster import unavailable
from .everyday import INGRESS_L2

pytestmark = [requires(unavailable), pytest.mark.full]

TOLERANCE = 0.3  # seconds for which requests may fail after the traffic could have moved
SLOW = 3  # seconds that are added to each sync of a slow kube-proxy
# Seconds of the preStop hook. It must outlast the start of the next pod and two syncs of kube-proxy, because no load
# balancer helps a pod that exits sooner.
CASES = pytest.mark.parametrize(("hook", "delay"), [(5, 0), (10, SLOW), (0, 0)], ids=["hook", "hook-slow_proxy", "no_hook"])
ONE_PER_NODE = {"topologySpreadConstraints": [{
    "maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": "Honor",
    "labelSelector": {"matchLabels": {"app": "ingress"}}, "matchLabelKeys": ["pod-template-hash"]}]}


@pytest.fixture(scope="module")
def admin(kubeadm, tmp_path_factory):
    instance = Admin(kubeadm, tmp_path_factory.mktemp("admin"))
    with everyday.installed(instance):
        yield instance


@contextlib.contextmanager
def slow_proxies(cluster, seconds):
    """Makes each sync of kube-proxy on the workers take `seconds` longer, as in a large cluster."""
    program = "nft" if cluster.proxy_mode == "nftables" else "iptables-restore"
    proxies = [cluster.process_of(pod) for pod in cluster.pods("kube-system", **{"k8s-app": "kube-proxy"})] if seconds else []
    delay = f"/real/busybox sleep {seconds}"
    if program == "nft":
        # A sync also runs nft to list the table and to delete stale chains. Only its main transaction is delayed.
        delay = f"""if [ "$*" = "-f -" ]; then
            input=$(/real/busybox cat)
            ! echo "$input" | /real/busybox grep -qv '^delete chain ' || {delay}
            echo "$input" | /real/nft -f -
            exit
        fi"""
    for node, pid in proxies:
        node.shell(f"""cd /proc/{pid}/root; [ -d real ] || {{ mkdir real; cp .{images.BIN}/{program} "$(which busybox)" real; }}
            printf '#!/real/busybox sh\\n%s\\nexec /real/{program} "$@"\\n' "$DELAY" >real/wrapper
            chmod +x real/wrapper; mv real/wrapper .{images.BIN}/{program}""", {"DELAY": delay})
    try:
        yield
    finally:
        for node, pid in proxies:
            node.shell(f"cd /proc/{pid}/root; cp real/{program} real/copy; mv real/copy .{images.BIN}/{program}")


def start(admin, nodes, pod, hook):
    """Replaces the ingress with one pod on each entry of `nodes`."""
    cluster = admin.cluster
    cluster.kubectl("delete", "deployment", "ingress", "--ignore-not-found")
    cluster.kubectl("delete", "pods", "--selector=app=ingress", "--grace-period=1")
    everyday.deploy_ingress(cluster, pod, replicas=len(nodes), drain=0, hook=hook)
    everyday.wait_for_ingress(admin, *nodes)


def is_leaving(cluster, node):
    return all("deletionTimestamp" in pod["metadata"] for pod in cluster.pods("default", app="ingress")
               if pod["spec"].get("nodeName") == node.name)


def move(admin, action, old, new, replicas, hook):
    """Runs `action`, which moves all pods from the node `old` to `new`. Returns the requests that must not have failed.

    Without a hook, requests fail until the pods on `old` are terminating and `new` has its rules. An outside client
    observes the latter on a NodePort, where a SYN that precedes the rules is dropped. Each Service has its own EndpointSlice,
    so kube-proxy can program the two in different syncs, a second apart.
    """
    cluster = admin.cluster
    node_ports = [cluster.get("Service", name, "default")["spec"]["ports"][0]["nodePort"] for name in ("ingress", "ingress-routed")]
    with concurrent.futures.ThreadPoolExecutor() as pool, everyday.requests(everyday.ingress_paths(cluster)) as loads:
        with contextlib.ExitStack() as stack:
            probes = [stack.enter_context(traffic.Load(cluster.client(), [(new.ip4, port)], rate=50, timeout=0.5))
                      for port in node_ports if not hook]
            done = pool.submit(action)
            cluster.wait_for(lambda: is_leaving(cluster, old), 120, "the old pods to terminate", interval=0.02)
            leaving = time.monotonic()
            done.result()
            everyday.wait_for_ingress(admin, *[new] * replicas)
            admin.wait(lambda: all(any(request.ok for request in probe.requests) for probe in probes), "replies on the NodePorts")
    if hook:
        return [request for load in loads for request in traffic.unserved(load.requests)]
    possible = {load: max(leaving, min(request.at for request in probe.requests if request.ok)) for load, probe in zip(loads, probes)}
    print(f"{old.name} to {new.name}: the moves became possible at", *map(evidence.when, possible.values()))
    print("failed requests, in seconds after that:", [[round(request.at - at, 2) for request in load.failed()] for load, at in possible.items()])
    return [request for load, at in possible.items() for request in everyday.failures(load, at + TOLERANCE)]


@CASES
@pytest.mark.parametrize("replicas", [1, 2])
def test_rollout(kubeadm, admin, replicas, hook, delay):
    first, second = kubeadm.nodes[1:]
    start(admin, [first] * replicas, everyday.pinned_to(first), hook)
    with slow_proxies(kubeadm, delay):
        for old, new in (first, second), (second, first):
            def roll_out():
                everyday.deploy_ingress(kubeadm, everyday.pinned_to(new), replicas, drain=0, hook=hook)

            assert move(admin, roll_out, old, new, replicas, hook) == []


@CASES
@pytest.mark.parametrize("replicas", [1, 2])
def test_drain(kubeadm, admin, replicas, hook, delay):
    """Drains the layer 2 owner. With two replicas, the other worker already has a ready pod."""
    workers = kubeadm.nodes[1:]

    def owner():
        assert kubeadm.client().curl(INGRESS_L2)
        return kubeadm.node_of_mac(kubeadm.client().neighbor(INGRESS_L2))

    if replicas == 1:
        kubeadm.kubectl("cordon", workers[1].name)
    start(admin, workers[:replicas], ONE_PER_NODE, hook)
    kubeadm.kubectl("uncordon", workers[1].name)
    for _ in range(2):
        old = owner()
        (new,) = [node for node in workers if node is not old]
        try:
            with slow_proxies(kubeadm, delay):
                failed = move(admin, lambda: admin.run(f"kubectl drain {old.name} --pod-selector app=ingress"),
                              old, new, replicas, hook)
        finally:
            kubeadm.kubectl("uncordon", old.name)
        assert failed == []
        if replicas == 2:
            spare = kubeadm.pods("default", app="ingress")[0]["metadata"]["name"]
            kubeadm.kubectl("delete", "pod", spare, "--grace-period=1")
            everyday.wait_for_ingress(admin, *workers)
