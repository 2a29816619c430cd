# SPDX-License-Identifier: Apache-2.0
"""markPodsNotReady with the data plane off and default timers."""

import contextlib
import operator
import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.cluster.workloads import ready
from tests.support import crashes

from . import node_loss
from .admin import L2_VIP, SYSTEM, Admin
from .cluster import unavailable

pytestmark = [requires(unavailable), pytest.mark.full]

GOSSIP_PORT, KUBELET_PORT = 7946, 10250


@pytest.fixture(scope="module")
def installed(kubeadm, tmp_path_factory):
    admin = Admin(kubeadm, tmp_path_factory.mktemp("admin"))
    with node_loss.prepared(admin, node_loss.MARK_PODS) as router:
        yield admin, router


def web_pod(cluster, node):
    (pod,) = [pod for pod in cluster.pods("default", app="web") if pod["spec"]["nodeName"] == node.name]
    return pod


def times_marked(cluster, pod):
    events = cluster.api.list("Event", "default", fieldSelector=f"reason=NodeDown,involvedObject.uid={pod['metadata']['uid']}")
    return sum(event.get("count", 1) for event in events)


def speaker_pid(admin, node):
    (speaker,) = [each for each in admin.ready_speakers() if each["spec"]["nodeName"] == node.name]
    return admin.cluster.process_of(speaker)[1]


@contextlib.contextmanager
def firewall(node, *ports):
    """Drops incoming ICMP, and incoming TCP to `ports`."""
    rules = ["-p icmp", *(f"-p tcp --dport {port}" for port in ports)]
    node.shell("; ".join(f"iptables -I INPUT {rule} -j DROP" for rule in rules))
    try:
        yield
    finally:
        node.shell("; ".join(f"iptables -D INPUT {rule} -j DROP" for rule in rules))


@pytest.mark.parametrize(("signal", "closed_port"), [("KILL", KUBELET_PORT), ("STOP", GOSSIP_PORT)])
def test_speaker_fails_while_icmp_is_blocked(kubeadm, installed, signal, closed_port):
    """The node is Down, but it refuses or accepts a TCP connection on the remaining port, so no speaker reports it."""
    admin, _ = installed
    victim = node_loss.find_node(admin, "other worker")
    pod, pid = web_pod(kubeadm, victim), speaker_pid(admin, victim)
    peers = [each["metadata"]["name"] for each in admin.ready_speakers() if each["spec"]["nodeName"] != victim.name]

    def vetoes():
        return [kubeadm.kubectl("-n", SYSTEM, "logs", name).count("not reporting a node as down") for name in peers]

    before, marked = vetoes(), times_marked(kubeadm, pod)
    crashes.expect(f"{victim.name}/{pid}", crashes.KILLED)
    with firewall(victim, closed_port):
        victim.shell(f"kill -STOP $(pidof kubelet); kill -{signal} {pid}")  # The kubelet must not restart the speaker.
        admin.wait(lambda: all(map(operator.gt, vetoes(), before)), "replies to the TCP probes")
        states = kubeadm.api.list("ConfigurationState", SYSTEM)
        victim.shell(f"kill -CONT $(pidof kubelet) {pid if signal == 'STOP' else ''}")
    node_loss.wait_healthy(admin)
    assert not [state for state in states if "metallb.io/nodes-down" in state["metadata"].get("annotations", {})]
    assert times_marked(kubeadm, pod) == marked


def test_node_wrongly_declared_dead(kubeadm, installed):
    """A node looks dead if its speaker hangs while a firewall drops all probes. Its pod is marked once, and no request fails."""
    admin, _ = installed
    victim = node_loss.find_node(admin, "other worker")
    pod, pid = web_pod(kubeadm, victim), speaker_pid(admin, victim)
    paths = node_loss.paths(kubeadm, cluster_ip=True)
    with firewall(victim, GOSSIP_PORT, KUBELET_PORT):
        with traffic.Load(paths["layer 2"][0], [(paths["layer 2"][1], 80)], rate=20, timeout=5) as outside, \
                traffic.Load(paths["ClusterIP"][0], [(paths["ClusterIP"][1], 80)], rate=20, timeout=5) as inside:
            # A Lease renewal right after the report would prevent the mistake.
            lease = kubeadm.get("Lease", victim.name, "kube-node-lease")
            admin.wait(lambda: kubeadm.get("Lease", victim.name, "kube-node-lease") != lease, "a Lease renewal")
            crashes.expect(f"{victim.name}/{pid}", *crashes.STOPPED)  # if it fails its liveness probe
            victim.shell(f"kill -STOP {pid}")
            stopped = time.monotonic()
            kubeadm.wait_for(lambda: times_marked(kubeadm, pod), 9, "the Event")
            kubeadm.wait_for(lambda: ready(web_pod(kubeadm, victim)), 30, "the kubelet to restore readiness")
            print(f"ready again {time.monotonic() - stopped:.1f} s after the speaker was stopped")
            time.sleep(3)
        victim.shell(f"kill -CONT {pid}")
    assert outside.requests and inside.requests and not outside.failed() and not inside.failed()
    assert times_marked(kubeadm, pod) == 1 and ready(web_pod(kubeadm, victim))
    node_loss.wait_healthy(admin)


@pytest.mark.parametrize("role", node_loss.WORKER_ROLES)
def test_node_loss(kubeadm, installed, role):
    """The dead node's pod leaves its Services while the Node is still Ready, and no request fails from then on."""
    admin, router = installed
    node_loss.wait_for_bfd(admin, router)
    victim = node_loss.find_node(admin, role)
    survivors = [node for node in kubeadm.nodes if node is not victim]
    target = web_pod(kubeadm, victim)["status"]["podIP"]

    def proxies_to_victim():
        return [node.has_proxy_rule(target) for node in survivors]

    assert all(proxies_to_victim())
    with node_loss.under_load(kubeadm, cluster_ip=True) as loads:
        victim.power_off()
        admin.wait(lambda: not any(proxies_to_victim()), "kube-proxy to drop the pod")
        pod, node_was_ready = web_pod(kubeadm, victim), kubeadm.node_ready(victim)
        admin.wait(lambda: kubeadm.client().neighbor(L2_VIP) != victim.mac, "a live owner")
        admin.wait(lambda: victim.bgp_ip4 not in node_loss.next_hops(admin, node_loss.BGP_VIP), "withdrawal of the route")
        converged = time.monotonic()
        admin.wait(lambda: all(sum(request.at > converged for request in load.requests) >= 60 for load in loads.values()),
                   "further requests")
    victim.power_on()
    node_loss.wait_healthy(admin)
    (condition,) = [each for each in pod["status"]["conditions"] if each["type"] == "Ready"]
    assert (condition["status"], condition["reason"], node_was_ready) == ("False", "NodeDown", True)
    assert not [(name, request) for name, load in loads.items() for request in load.failed() if request.at > converged]


def test_doctor(kubeadm, installed):
    admin, _ = installed
    admin.wait(lambda: all(map(ready, kubeadm.pods(SYSTEM))), "all pods")
    assert "markPodsNotReady and its admission policy are in place" in admin.run("kubectl metallb doctor || true")
