# SPDX-License-Identifier: Apache-2.0
"""The measurements beside the matrix of tests/matrix. Each takes a system and a Size, runs on a new cluster, and returns {row of report.ROWS: value}.

Both systems get the same objects at the same pace. Memory is the RSS in MiB, summed over the processes of a pod.
"""

import collections
import socket
import statistics
import struct
import time

from tests.bench.operator_bench import Watcher
from tests.bench.scale import in_parallel
from tests.cluster import traffic
from tests.e2e.lab import SYSTEM
from tests.support import usage

from .site import AuditedCluster, site

# `pace` is in Services per second, and low enough for both controllers. `settle_s` outlasts the gratuitous ARP of a new VIP and
# the release of startup memory. `idle_s` outlasts the 90 s after which unused API connections are closed.
Size = collections.namedtuple("Size", "services pace other_services settle_s idle_s")
FULL = Size(services=1000, pace=20, other_services=3000, settle_s=30, idle_s=120)

GOSSIP_PORTS = {7946, 7947}
ETH_P_IP, ETH_P_HEARTBEAT = 0x0800, 0x88B5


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


SCENARIOS = {scenario.__name__: scenario for scenario in (failover, allocation, burst, crowd, idle)}
