# SPDX-License-Identifier: Apache-2.0
"""The measurements. Each takes a system and a Size, runs on a new cluster, and returns {row of report.ROWS: value}.

Both systems get the same objects at the same pace. Memory is the RSS in MiB, summed over the processes of a pod.
"""

import collections
import contextlib
import itertools
import socket
import statistics
import struct
import time

from tests.bench.operator_bench import Watcher
from tests.bench.scale import in_parallel
from tests.cluster import traffic
from tests.e2e.lab import SYSTEM, pod_ready
from tests.support import usage

from .site import AuditedCluster, site

# `pace` is in Services per second, and low enough for both controllers. `settle_s` outlasts the gratuitous ARP of a new VIP and
# the release of startup memory. `idle_s` outlasts the 90 s after which unused API connections are closed.
Size = collections.namedtuple("Size", "services pace other_services settle_s idle_s")
FULL = Size(services=1000, pace=20, other_services=3000, settle_s=30, idle_s=120)

GOSSIP_PORTS = {7946, 7947}
ETH_P_IP, ETH_P_HEARTBEAT = 0x0800, 0x88B5


@contextlib.contextmanager
def _web_on_each_node(system, size):
    """Yields the Site, the VIP and its owner, for a layer 2 Service with policy Cluster and a pod on each of three nodes."""
    with site(system, 3) as lab:
        lab.install()
        lab.configure_layer2()
        lab.backend("web", 3, anti_affinity=True)
        lab.service("web", externalTrafficPolicy="Cluster")
        (vip,) = lab.wait_addresses("web")
        lab.wait_forwarded(vip)
        time.sleep(size.settle_s / 3)
        yield lab, vip, lab.wait_single_owner(vip)


def _requests(lab, vip):
    """Ten requests per second with a timeout of 5 s. The client never reuses a source port, which conntrack could still translate to a dead pod."""
    return traffic.Load(lab.cluster.client(), [(vip, 80)], 10, 5, source_ports=itertools.count(10000))


def _connections(lab, vip):
    """Twenty connections of a second client. Each sends five lines per second, and waits up to 20 s for each echo."""
    return traffic.Streams(lab.cluster.client("connections"), [(vip, 80)], 20, timeout=20, interval=0.2)


def _wait_for_each_pod(lab, load):
    """Waits until all three pods have responded to requests that are sent from now on."""
    since = time.monotonic()
    lab.wait(lambda: len({request.backend for request in load.requests if request.ok and request.at > since}) == 3, 60, "a response from each pod")


def power(system, size):
    """What clients see when the VIP's owner loses power.

    The requests continue after Kubernetes has marked the node's pod not ready, for long enough to include the removal of the bypass.
    An open connection hangs if the new owner sends its segments to the dead pod. The time until the reset covers only the other connections.
    """
    with _web_on_each_node(system, size) as (lab, vip, owner):
        with _connections(lab, vip) as streams, _requests(lab, vip) as load:
            _wait_for_each_pod(lab, load)
            assert not load.failed() and not streams.broken, "traffic failed before the power loss"
            before, lost = len(load.requests), time.monotonic()  # A request that is still open counts as one after the power loss.
            owner.kill()
            lab.cluster.wait_for(lambda: sum(map(pod_ready, lab.cluster.pods(lab.namespace, app="web"))) == 2, 120, "an unready pod", interval=1)
            time.sleep(size.settle_s * 2 / 3)
        requests = load.requests[before:]
        assert max(requests, key=lambda request: request.at).ok, "the Service did not recover"
        resets = [at - lost for at, reason in streams.broken.values() if not reason.startswith("no reply")]
        assert resets, "no connection was reset"
        return {"power_failed": sum(not request.ok for request in requests), "power_total": len(requests),
                "power_slow": sum(request.ok and request.seconds >= 1 for request in requests),
                "power_reset": max(resets), "power_hung": len(streams.broken) - len(resets)}


def reboot(system, size):
    """What a client sees when the VIP's owner reboots without a drain. The node is back before Kubernetes would mark it not ready."""
    with _web_on_each_node(system, size) as (lab, vip, owner):
        with _requests(lab, vip) as load:
            _wait_for_each_pod(lab, load)
            assert not load.failed(), "requests failed before the reboot"
            before, end = len(load.requests), time.monotonic() + size.settle_s * 4 / 3
            with owner.shutting_down():
                time.sleep(size.settle_s / 3)
            time.sleep(size.settle_s / 3)
            owner.start()
            _wait_for_each_pod(lab, load)
            time.sleep(max(size.settle_s / 6, end - time.monotonic()))
        requests = load.requests[before:]
        assert max(requests, key=lambda request: request.at).ok, "the Service did not recover"
        return {"reboot_failed": sum(not request.ok for request in requests), "reboot_total": len(requests),
                "reboot_slow": sum(request.ok and request.seconds >= 1 for request in requests)}


def pause(system, size):
    """The connections that break when the VIP's owner pauses for 2 s, like a virtual machine: no process runs and no frame passes."""
    with _web_on_each_node(system, size) as (lab, vip, owner):
        with _connections(lab, vip) as streams:
            with owner.paused():
                time.sleep(2)
            time.sleep(size.settle_s / 3)  # The VIP could still move, or move back.
        return {"pause_broken": len(streams.broken)}


def failover(system, size):
    """The time from the loss of the owner's link until another node replies to ARP. The client asks every 10 ms."""
    with site(system, 3) as lab:
        lab.install()
        lab.configure_layer2()
        lab.service_with_endpoints("web")
        (vip,) = lab.wait_addresses("web")
        lab.wait_single_owner(vip)
        time.sleep(size.settle_s / 3)
        with traffic.ArpProbe(lab.cluster.client(), [vip]) as probe:
            time.sleep(1)
            (mac,) = probe.owner(vip, 1)
            start = time.monotonic()
            lab.cluster.node_of_mac(mac).partition()
            return {"failover": lab.wait(lambda: probe.first_reply_after(vip, start, mac), 60, "a new owner") - start}


def allocation(system, size):
    """The time from the start of the controller's process until all pending Services have an IP. No speaker or kube-proxy competes for the CPU."""
    names = [f"s{number}" for number in range(size.services)]
    with site(system, 1) as lab:
        lab.cluster.node(1).proxy.kill()
        lab.install(speakers=False)
        lab.pool(addresses=["172.21.0.0/16"])
        replicas = lab.api.get("Deployment", "controller", SYSTEM)["spec"]["replicas"]
        lab.scale_controller(0)
        lab.wait(lambda: not lab.running("controller-"), 60, "the controller to stop")
        in_parallel(lambda name: lab.service(name, selector=None, allocateLoadBalancerNodePorts=False), names)
        watcher = Watcher(lab.cluster, lab.namespace)
        lab.scale_controller(replicas)
        end = max(watcher.wait(names, 300))
        return {"allocation": end - min(usage.started_at(item["pid"]) for item in lab.running("controller-")),
                "allocation_cpu": lab.total(usage.cpu_seconds, "controller-")}


def burst(system, size):
    """What one speaker needs to advertise new Services with BGP."""
    with site(system, 1) as lab:
        lab.install()
        lab.configure_bgp()
        lab.wait_quiet()
        before, start = lab.total(usage.cpu_seconds, "speaker-"), time.monotonic()

        def create(number):
            time.sleep(max(0, start + number / size.pace - time.monotonic()))
            lab.service_with_endpoints(f"s{number}", allocateLoadBalancerNodePorts=False)

        in_parallel(create, range(size.services))
        lab.wait_routes(size.services)
        seconds = time.monotonic() - start
        lab.wait_quiet()
        return {"burst_cpu": lab.total(usage.cpu_seconds, "speaker-") - before, "burst_memory": lab.total(usage.memory_mib, "speaker-"),
                "burst_duration": seconds}


def crowd(system, size):
    """What one speaker needs to start and advertise 20 Services among many of type ClusterIP. Those have 10 endpoints, and every 60th has 100."""
    with site(system, 1) as lab:
        lab.cluster.node(1).proxy.kill()  # It would occupy a core for minutes.
        in_parallel(lambda i: lab.service_with_endpoints(f"other{i}", 10 if i % 60 else 100, type="ClusterIP"), range(size.other_services))
        in_parallel(lambda i: lab.service_with_endpoints(f"s{i}"), range(20))
        lab.install()
        lab.configure_bgp()
        lab.wait_routes(20)
        lab.wait_quiet()
        cpu = lab.total(usage.cpu_seconds, "speaker-")
        time.sleep(size.settle_s)
        return {"crowd_cpu": cpu, "crowd_memory": lab.total(usage.memory_mib, "speaker-")}


def _is_from_speaker(frame, node, api_ports):
    """Returns whether the node's speaker has sent the frame: gossip, a heartbeat, a probe, an announcement or API traffic."""
    (protocol,) = struct.unpack("!H", frame[12:14])
    if traffic.mac_text(frame[6:12]) != node["mac"]:
        return False
    if protocol == traffic.ETH_P_ARP:
        return socket.inet_ntoa(frame[28:32]) != node["ip"]  # The kernel resolves its neighbors from the node IP.
    if protocol != ETH_P_IP or socket.inet_ntoa(frame[26:30]) != node["ip"]:
        return protocol == ETH_P_HEARTBEAT
    source, destination = struct.unpack("!HH", frame[34:38])
    return frame[23] == socket.IPPROTO_ICMP or bool({source, destination} & GOSSIP_PORTS) or source in api_ports


def _hourly_requests(requests, since, seconds):
    """Extrapolates the requests of the measured period. A watch lasts longer than that, so its timeout gives its rate."""
    def rate(request):
        if request.watch_timeout and request.watch_timeout > 1:
            return request.is_open / request.watch_timeout
        return (request.at >= since) / seconds

    return 3600 * sum(map(rate, requests))


def idle(system, size):
    """The whole installation on three nodes, with ten layer 2 Services."""
    with site(system, 3, AuditedCluster) as lab:
        cluster = lab.cluster
        lab.install()
        lab.configure_layer2()
        for number in range(10):
            lab.service_with_endpoints(f"s{number}")
        lab.wait(lambda: len(lab.api.list("ServiceL2Status", SYSTEM)) == 10, 120, "the announcements")
        time.sleep(size.settle_s)
        speakers, since, cpu = lab.running("speaker-"), time.time(), lab.total(usage.cpu_seconds, "speaker-")
        node = cluster.node(speakers[0]["node"])
        with traffic.Sniffer(node.ns) as sniffer:
            time.sleep(size.idle_s)
        seconds, requests = time.time() - since, cluster.requests()
        ports = {item["pod"]: usage.connections(item["pid"], cluster.plan.api_port) for item in lab.running()}
        sender = {"mac": node.mac, "ip": node.plan.ip4}
        return {
            "idle_memory": lab.total(usage.memory_mib),
            "idle_speaker_cpu": 1000 * (lab.total(usage.cpu_seconds, "speaker-") - cpu) / seconds / len(speakers),
            "connections": sum(map(len, ports.values())),
            "speaker_connections": max(len(ports[item["pod"]]) for item in speakers),
            "requests": _hourly_requests(requests, since, seconds),
            "speaker_requests": statistics.mean(_hourly_requests([r for r in requests if r.pod == item["pod"]], since, seconds) for item in speakers),
            "packets": sum(_is_from_speaker(frame, sender, ports[speakers[0]["pod"]]) for _, frame in sniffer.frames) / seconds,
        }


def _roll_to(lab, name, node, container):
    """Creates the Deployment, or rolls its only pod to another node."""
    pod = {"nodeSelector": {"kubernetes.io/hostname": node},
           "containers": [{"name": "web", "image": "backend", "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}}, **container}]}
    lab.cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "namespace": lab.namespace},
                       "spec": {"selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": pod}}})
    lab.wait(lambda: [pod_ready(pod) and pod["spec"]["nodeName"] for pod in lab.cluster.pods(lab.namespace, app=name)] == [node], 120, "the rollout")


def _wait_for_success(lab, load):
    """Waits until a request that is sent from now on succeeds without losing its SYN."""
    since = time.monotonic()
    lab.wait(lambda: any(request.ok and request.seconds < 1 and request.at > since for request in load.requests), 5, "the Service to recover")


def rollout(system, size):
    """Two rollouts of one pod behind a layer 2 Service with policy Local: to another node and back, because the election favors one of them.

    Each second, a client sends ten requests with a timeout of 5 s, and starts one download that lasts 8 s. With the hook, the pod sleeps for 5 s,
    closes its listener, and finishes its downloads. Without it, the pod exits at once. A request is slow if it takes a second, as one does that loses its SYN.
    """
    variants = {"hook": {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}, "env": [{"name": "DRAIN_SECONDS", "value": "8"}]}, "no_hook": {}}
    results = {}
    with site(system, 3) as lab:
        lab.install()
        lab.configure_layer2()
        for variant, container in variants.items():
            name, client = variant.replace("_", "-"), lab.cluster.client()
            _roll_to(lab, name, "node2", container)
            lab.service(name, externalTrafficPolicy="Local")
            (vip,) = lab.wait_addresses(name)
            lab.wait(lambda: client.curl(vip, timeout=1), 60, "a response")
            with traffic.Load(client, [(vip, 80)], 10, 5) as load, traffic.Downloads(client, (vip, 80)) as downloads:
                for node in "node3", "node2":
                    time.sleep(size.settle_s / 3)
                    _roll_to(lab, name, node, container)
                time.sleep(size.settle_s / 6)
                _wait_for_success(lab, load)
            assert max(load.requests, key=lambda request: request.at).ok, "the Service did not recover"
            results |= {f"{variant}_requests": sum(not request.ok or request.seconds >= 1 for request in load.requests),
                        f"{variant}_downloads": downloads.broken}
            if variant == "hook":  # The README's titles round these totals.
                results |= {"hook_requests_total": len(load.requests), "hook_downloads_total": downloads.started}
    return results


SCENARIOS = {scenario.__name__: scenario for scenario in (power, reboot, pause, failover, allocation, burst, crowd, idle, rollout)}
