# SPDX-License-Identifier: Apache-2.0
"""The events of the matrix. Each takes a Stage, and returns when the cluster has done all that it will do about the event.

An event hits `stage.node`, which owns both layer 2 VIPs, is a next hop of both BGP VIPs, and runs one of the two pods.
This module needs only Python's standard library.
"""

import collections
import contextlib
import signal
import time

DRAIN_S = 8
# The pod serves for 5 s more, closes its listener, and finishes its downloads. Without this, it exits at once.
HOOK = {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}, "env": [{"name": "DRAIN_SECONDS", "value": str(DRAIN_S)}]}

Event = collections.namedtuple("Event", "run container", defaults=({},))


def power_loss(stage):
    """Kubernetes marks the pod not ready after about 50 s, and the router's hold time is 90 s."""
    stage.node.kill()
    stage.wait(lambda: stage.ready_pods() == 1 and stage.node.plan.ip4 not in stage.next_hops("BGP, Cluster"), 120, "the node's removal")
    time.sleep(12)  # The bypass outlasts the endpoint by 10 s.


def reboot(stage, shutdown_s=10, stop_more=contextlib.nullcontext):
    """The node is back before Kubernetes would mark it not ready."""
    with stop_more():
        with stage.node.shutting_down():
            time.sleep(shutdown_s)
        time.sleep(10)
    stage.node.start()
    stage.wait_routes()
    time.sleep(8)


def control_plane_reboot(stage):
    """systemd waits for the API server, which waits for etcd."""
    reboot(stage, 30, stage.cluster.control_plane.shutting_down)


def pause(stage):
    with stage.node.paused():
        time.sleep(2)
    time.sleep(8)


def drain(stage):
    """The commands of docs/how-to/maintenance.md."""
    with stage.recording_exits():
        stage.cluster.kubectl("drain", stage.node.name, "--ignore-daemonsets", "--delete-emptydir-data")
    stage.cluster.kubectl("label", "node", stage.node.name, "node.kubernetes.io/exclude-from-external-load-balancers=true")
    time.sleep(8)


def rollout(stage):
    """One pod moves to the third node, and the other is then replaced on its node."""
    with stage.recording_exits():
        stage.deploy("first", stage.cluster.node(3))
        stage.deploy("second", stage.cluster.node(2))
    time.sleep(3)


def hung_pod(stage):
    """The pod fails its readiness probe after about 6 s."""
    (pod,) = stage.cluster.containers(stage.namespace, "first-")
    stage.cluster.signal_container(pod, signal.SIGSTOP)
    stage.wait(lambda: stage.ready_pods() == 1, 60, "the unready pod")
    time.sleep(5)


def speaker_crash(stage):
    """The kubelet restarts the container after a second."""
    stage.cluster.signal_container(stage.speaker(stage.node.name))
    time.sleep(10)
    stage.wait_routes()


def upgrade(stage):
    stage.cluster.kubectl("-n", "metallb-system", "rollout", "restart", "daemonset/speaker")
    stage.cluster.kubectl("-n", "metallb-system", "rollout", "status", "--timeout=170s", "daemonset/speaker", timeout=180)
    stage.wait_routes()
    time.sleep(5)


def router_reboot(stage):
    """The router loses power, so it closes no session."""
    stage.router.power_off()
    time.sleep(5)
    stage.router.power_on()
    stage.wait_routes()
    time.sleep(3)


EVENTS = {
    "power-loss": Event(power_loss),
    "reboot": Event(reboot),
    "control-plane-reboot": Event(control_plane_reboot),
    "pause": Event(pause),
    "drain": Event(drain, HOOK),
    "rollout": Event(rollout, HOOK),
    "rollout-without-hook": Event(rollout),
    "hung-pod": Event(hung_pod),
    "speaker-crash": Event(speaker_crash),
    "upgrade": Event(upgrade),
    "router-reboot": Event(router_reboot),
}
