# SPDX-License-Identifier: Apache-2.0
"""The installation and workloads of the everyday suite, which judges ordinary operations by what an outside client sees.

test_everyday_operations.py is part of the extended run, and test_everyday_faults.py of the full run.
"""

import contextlib
import itertools
import time

from tests.cluster import traffic
from tests.cluster.workloads import ready
from tests.e2e.docs.documented_routers import DocumentedFrr

from . import docs
from .admin import SYSTEM
from .node_loss import next_hops

INGRESS_L2, INGRESS_BGP = "192.168.1.220", "203.0.113.20"
TIMEOUT = 5  # seconds that a client waits for a reply
# A request that has failed on purpose leaves a conntrack entry to a dead pod for two minutes. The kernel's random source
# ports would hit such an entry now and then, so these lie below its range and do not repeat.
SOURCE_PORTS = itertools.cycle(range(10000, 30000))


def resource(kind, name, **spec):
    return {"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}, "spec": spec}


def layer2_pool(name, *addresses, **advertisement):
    """Returns an IPAddressPool and its L2Advertisement."""
    return (resource("IPAddressPool", name, addresses=addresses),
            resource("L2Advertisement", name, ipAddressPools=[name], **advertisement))


def service(name, app, vip=None, **spec):
    """Returns a Service for port 80 of the pods of `app`. With a `vip`, the policy is Local by default."""
    if vip:
        spec = {"type": "LoadBalancer", "loadBalancerIP": vip, "externalTrafficPolicy": "Local",
                "ipFamilies": ["IPv6" if ":" in vip else "IPv4"], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "default", "labels": {"app": app}},
            "spec": {"selector": {"app": app}, "ports": [{"port": 80}], **spec}}


def workload(kind, app, container, pod=None, **spec):
    labels = {"app": app}
    container = {"name": app, "readinessProbe": {"httpGet": {"path": "/healthz", "port": 80}, "periodSeconds": 1,
                                                 "timeoutSeconds": 10}, **container}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container], **(pod or {})}}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": app, "labels": labels},
            "spec": {"selector": {"matchLabels": labels}, "template": template, **spec}}


def run_on_workers(cluster, app):
    cluster.apply(workload("DaemonSet", app, {"image": "nginx:stable"}))
    cluster.kubectl("rollout", "status", f"daemonset/{app}")


def deploy_ingress(cluster, pod, replicas=1, drain=3, hook=5):
    """Starts a rollout of pods that terminate like an ingress controller's: they serve during a preStop hook of `hook`
    seconds, close the listener on SIGTERM, and keep their connections for `drain` more seconds. `pod` holds further fields
    of the pod's spec.
    """
    container = {"image": "ingress:stable", "env": [{"name": "DRAIN_SECONDS", "value": str(drain)}]}
    if hook:
        container["lifecycle"] = {"preStop": {"sleep": {"seconds": hook}}}
    cluster.apply(workload("Deployment", "ingress", container, pod, replicas=replicas))


def pinned_to(node):
    return {"nodeSelector": {"kubernetes.io/hostname": node.name}}


def ingress_paths(cluster):
    return [(cluster.client(), [(INGRESS_L2, 80)]), (cluster.router, [(INGRESS_BGP, 80)])]


def wait_for_ingress(admin, *nodes):
    """Waits until exactly `nodes` run the ingress pods and serve both VIPs."""
    cluster = admin.cluster
    admin.wait(lambda: sorted((pod["spec"].get("nodeName", ""), ready(pod)) for pod in cluster.pods("default", app="ingress"))
               == [(node.name, True) for node in nodes], "the ingress pods")
    admin.wait(lambda: next_hops(admin, INGRESS_BGP) == {node.bgp_ip4 for node in nodes}, "the routes of the ingress")
    admin.wait(lambda: all(node.has_proxy_rule(vip) for node in nodes for vip in (INGRESS_L2, INGRESS_BGP)), "kube-proxy's rules")
    admin.wait(lambda: cluster.client().curl(INGRESS_L2) and cluster.router.curl(INGRESS_BGP), "replies from the ingress")


@contextlib.contextmanager
def requests(paths):
    """Sends requests on each of the (client, targets) `paths`. Yields the list of Loads, which are complete after the block."""
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(traffic.Load(*path, rate=10, timeout=TIMEOUT, source_ports=SOURCE_PORTS))
                 for path in paths]
        yield loads
        for load in loads:
            load.stopping.set()
    assert all(load.requests for load in loads)


@contextlib.contextmanager
def surviving_connections(paths, **options):
    """Asserts that connections on each of the (client, targets) `paths` outlast the block."""
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(traffic.Streams(*path, count=10, interval=0.2, **options)) for path in paths]
        yield
    broken = [each.broken for each in streams]
    assert not any(broken), broken


def failures(load, since=0.0):
    return [request for request in load.failed() if request.at >= since]


def sleep_until(moment):
    time.sleep(max(0.0, moment - time.monotonic()))


@contextlib.contextmanager
def installed(admin):
    """Installs the release with Helm's default values, a layer 2 pool, and the documented BGP setup. Yields the router."""
    cluster = admin.cluster
    cluster.router.ns.sysctls({"net.ipv4.fib_multipath_hash_fields": 0x37, "net.ipv4.fib_multipath_hash_policy": 3})
    with contextlib.closing(DocumentedFrr(cluster.router.ns, [{}], bfd=" ")) as router:
        router.start()
        admin.follow("getting-started", "Install with Helm")
        cluster.apply(*layer2_pool("lan", "192.168.1.220-192.168.1.239", "fd00:1::220/124"),
                      docs.yaml_example("how-to/bgp", "Peer with a router"),
                      service("ingress", "ingress", INGRESS_L2), service("ingress-routed", "ingress", INGRESS_BGP))
        yield router
    cluster.router.ns.ip("nexthop flush", "route flush proto bgp")
