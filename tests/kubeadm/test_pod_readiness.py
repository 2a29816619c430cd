"""markPodsNotReady with the data plane off and default timers."""

import time

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.cluster.workloads import ready

from . import node_loss
from .admin import SYSTEM, Admin
from .cluster import unavailable

pytestmark = [requires(unavailable), pytest.mark.full]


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


def test_node_wrongly_declared_dead(kubeadm, installed):
    """A node looks dead if its speaker hangs while ICMP is blocked. Its pod is marked once, and no request fails."""
    admin, _ = installed
    victim = node_loss.find_node(admin, "other worker")
    pod = web_pod(kubeadm, victim)
    (speaker,) = [each for each in admin.ready_speakers() if each["spec"]["nodeName"] == victim.name]
    _, pid = kubeadm.process_of(speaker)
    paths = node_loss.paths(kubeadm, cluster_ip=True)
    victim.shell("iptables -I INPUT -p icmp -j DROP")
    with traffic.Load(paths["layer 2"][0], [(paths["layer 2"][1], 80)], rate=20, timeout=5) as outside, \
            traffic.Load(paths["ClusterIP"][0], [(paths["ClusterIP"][1], 80)], rate=20, timeout=5) as inside:
        # A Lease renewal right after the report would prevent the mistake.
        lease = kubeadm.get("Lease", victim.name, "kube-node-lease")
        admin.wait(lambda: kubeadm.get("Lease", victim.name, "kube-node-lease") != lease, "a Lease renewal")
        victim.shell(f"kill -STOP {pid}")
        stopped = time.monotonic()
        kubeadm.wait_for(lambda: times_marked(kubeadm, pod), 9, "the Event")
        kubeadm.wait_for(lambda: ready(web_pod(kubeadm, victim)), 30, "the kubelet to restore readiness")
        print(f"ready again {time.monotonic() - stopped:.1f} s after the speaker was stopped")
        time.sleep(3)
    victim.shell(f"kill -CONT {pid}; iptables -D INPUT -p icmp -j DROP")
    assert outside.requests and inside.requests and not outside.failed() and not inside.failed()
    assert times_marked(kubeadm, pod) == 1 and ready(web_pod(kubeadm, victim))
    node_loss.wait_healthy(admin)


@pytest.mark.parametrize("role", node_loss.WORKER_ROLES)
def test_node_loss(kubeadm, installed, role):
    """No request that starts more than 2 s after the power-off fails."""
    admin, router = installed
    results = node_loss.power_off(admin, router, role, seconds=6, cluster_ip=True)
    print(role, results)
    assert all(result.requests and result.last_failure <= 2 for result in results.values())


def test_doctor(kubeadm, installed):
    admin, _ = installed
    admin.wait(lambda: all(map(ready, kubeadm.pods(SYSTEM))), "all pods")
    assert "markPodsNotReady and its admission policy are in place" in admin.run("kubectl metallb doctor || true")
