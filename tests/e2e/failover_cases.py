"""The faults that a cluster must recover from, and the disturbances that must not affect it. See failover_bed.py."""

import contextlib
import dataclasses
import json
import os
import signal
import time
from collections.abc import Callable

from tests.cluster.cni import rules as firewall
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.test_bgp_speaker import speakers_on

OBSERVE_S = 10  # covers the slowest failover, so that a spurious one is detected
LOSS_S = 600 if os.environ.get("METALLB_SOAK") else 15


# Faults: context managers that break a node on entry and repair it on exit.


@contextlib.contextmanager
def power_loss(bed, node):
    try:
        bed.cluster.signal_container(bed.lab.speaker(node.name), signal.SIGSTOP)  # so that the speaker cannot report the carrier loss
        with carrier_loss(bed, node):
            node.kill()
            yield
    finally:
        node.start()


@contextlib.contextmanager
def runtime_dead(bed, node, flush=False):
    """The kubelet and all containers die, including kube-proxy. The kernel keeps running."""
    node.agent.kill()
    node.proxy.kill()
    try:
        if flush:
            node.ns.run(["nft", "flush", "ruleset"])
            node.ns.ip("neighbor flush all")  # or the node would route the traffic to a previous owner
        else:
            bed.expire_neighbors(6)  # a client with a cached MAC address would not notice the fault
        yield
    finally:
        node.start()


def kill_runtime_and_flush_rules(bed, node):
    return runtime_dead(bed, node, flush=True)


def pods_unreachable(_bed, node):
    return firewall(node.ns, "forward", "drop")


@contextlib.contextmanager
def proxy_dead(bed, node):
    node.proxy.kill()
    try:
        bed.replace_backend()
        yield
    finally:
        node.proxy.start()


@contextlib.contextmanager
def api_cut(bed, node):
    with firewall(node.ns, "input", f"tcp sport {bed.cluster.plan.api_port} drop"):
        bed.replace_backend()
        yield


@contextlib.contextmanager
def boot_without_proxy(bed, node):
    node.start(proxy=False)
    try:
        bed.wait(lambda: node.ns.run(["ss", "-Hlt", "sport = 17472"]).stdout, "the speaker's start")
        for _ in range(OBSERVE_S * 5):
            assert node not in bed.next_hops(bed.bfd), f"{node.name} advertises a route without kube-proxy's rules"
            time.sleep(0.2)
        yield
    finally:
        node.proxy.start()


@contextlib.contextmanager
def carrier_loss(bed, node):
    bed.switch.port_set(bed.ports[node], False)
    try:
        yield
    finally:
        bed.switch.port_set(bed.ports[node], True)


@contextlib.contextmanager
def cluster_link_loss(bed, node):
    node.partition()
    try:
        bed.expire_neighbors(4)
        yield
    finally:
        node.heal()


@contextlib.contextmanager
def ip_change(bed, node):
    old, new = f"{node.plan.ip4}/16 dev eth0", f"{node.plan.ip4}0/16 dev eth0"
    node.ns.sysctls({"net.ipv4.conf.eth0.promote_secondaries": 1})
    node.ns.ip(f"address add {new}", f"address delete {old}")
    try:
        bed.expire_neighbors(4)
        yield
    finally:
        node.ns.ip(f"address add {old}")
        time.sleep(1)  # let the speaker see the old and the new node IP together
        node.ns.ip(f"address delete {new}")
    # The bystander must stop using the deleted IP as the source of its probes. Otherwise the VIP owner, whose neighbor
    # cache is flushed here, could not reply to them and would appear to have failed.
    with bed.undisturbed(bed.layer2):
        bed.owner.ns.ip("neighbor flush all")
        time.sleep(4)


# Preconditions of faults.


def no_api_server(bed):
    return firewall(bed.cluster.control, "input", f"iifname eth0 tcp dport {bed.cluster.plan.api_port} reject with tcp reset")


@contextlib.contextmanager
def bystander_off(bed):
    bed.bystander.kill()
    bed.wait(lambda: bed.bystander not in bed.next_hops(bed.bfd), "the route's removal")
    yield


@contextlib.contextmanager
def subinterfaces(bed):
    """Announces the second network's VIPs on the last of 100 subinterfaces of eth1.

    Not every kernel has VLANs, so these are macvlan devices. In source mode they receive nothing, like an idle VLAN.
    """
    modes = ["source"] * 99 + ["bridge"]
    for node in bed.cluster.nodes:
        node.ns.ip(*(f"link add sub{i} link eth1 group 7 type macvlan mode {mode}" for i, mode in enumerate(modes, 1)))
        # 300 interfaces that start IPv6 at once flood the switch with multicast.
        node.ns.sysctls({f"net.ipv6.conf.sub{i}.disable_ipv6": 1 for i in range(1, 100)})
        node.ns.ip("link set group 7 up")
    try:
        bed.wait(lambda: not bed.worker.ns.run(["ip", "-6", "address", "show", "tentative"]).stdout, "link-local addresses")
        bed.advertise("second", interfaces=["sub100"])
        bed.reset()
        yield
    finally:
        bed.advertise("second", interfaces=None)
        for node in bed.cluster.nodes:
            node.ns.ip("link delete group 7")


@dataclasses.dataclass
class Fault:
    name: str
    inject: Callable
    cause: str | None  # regular expression for the line in `status` that names the node; None without an API server
    setup: Callable = contextlib.nullcontext
    on_bystander: bool = False  # inject on node2, not on the VIP owner; layer 2 VIPs and connections must be unaffected


FAULTS = [
    Fault("power loss", power_loss, "down"),
    Fault("pods unreachable", pods_unreachable, "data path"),
    Fault("runtime dead", runtime_dead, "speaker"),
    Fault("runtime dead, no rules", kill_runtime_and_flush_rules, "speaker"),
    Fault("runtime dead, no API server", runtime_dead, None, no_api_server),
    Fault("runtime dead, no rules, no API server", kill_runtime_and_flush_rules, None, no_api_server),
    Fault("kube-proxy dead, pod replaced", proxy_dead, "kube-proxy"),
    Fault("API server cut off, pod replaced", api_cut, "API"),
    Fault("carrier loss", carrier_loss, "eth1"),
    Fault("carrier loss, 100 subinterfaces", carrier_loss, "sub100", subinterfaces),
    Fault("bystander boots without kube-proxy", boot_without_proxy, "kube-proxy", bystander_off, on_bystander=True),
    Fault("bystander loses its cluster link", cluster_link_loss, "link is down|cluster network", on_bystander=True),
    Fault("bystander changes its IP", ip_change, "node IP", on_bystander=True),
]


# Disturbances: functions that return when the disturbance is over.


def speaker_restart(bed):
    def names():
        return {pod["metadata"]["name"] for pod in bed.cluster.pods(SYSTEM, component="speaker")}

    old = names()
    bed.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
    bed.wait(lambda: bed.expire_neighbors(1) or not old & names(), "new speakers", 120)
    wait_installed(bed.cluster)


def speaker_restart_with_stalled_watch(bed):
    """The owner's speaker receives SIGTERM, but no watch event for its Pod."""
    api_port = bed.cluster.plan.api_port
    sockets = bed.owner.ns.run(["ss", "-Htnp"]).stdout.splitlines()
    ports = [line.split()[3].rsplit(":", 1)[1] for line in sockets if '"speaker"' in line]
    assert ports, sockets
    with firewall(bed.owner.ns, "input", f"tcp sport {{ 443, {api_port} }} tcp dport {{ {', '.join(ports)} }} drop"):
        bed.cluster.kubectl("-n", SYSTEM, "delete", "pod", speakers_on(bed.cluster, bed.owner)[0]["metadata"]["name"])
    wait_installed(bed.cluster)


def proxy_restart(bed, down_s=2, health_port=10256):
    for node in bed.cluster.nodes:
        node.proxy.stop()
        bed.expire_neighbors(down_s)
        node.proxy.start(*([] if health_port == 10256 else [f"--healthz-bind-address=127.0.0.1:{health_port}"]))
        curl = ["curl", "-sfm1", f"http://127.0.0.1:{health_port}/healthz"]
        bed.wait(lambda: node.ns.run(curl, check=False).returncode == 0, "a healthy kube-proxy")  # noqa: B023


def kubelet_restart(bed):
    """Simulates a kubelet restart on each node: the speaker Pod is reported as not ready for 2 s. The node agent (our
    kubelet substitute) is only paused, because its containers would not survive a real restart.
    """
    for node in bed.cluster.nodes:
        (pod,) = speakers_on(bed.cluster, node)
        conditions = pod["status"]["conditions"]
        unready = [{**item, "status": "False"} if item["type"] == "Ready" else item for item in conditions]
        os.kill(node.agent.pid, signal.SIGSTOP)
        try:
            for reported, seconds in (unready, 2), (conditions, 0):
                bed.cluster.api.patch("Pod", pod["metadata"]["name"], {"status": {"conditions": reported}}, SYSTEM, "status")
                bed.expire_neighbors(seconds)
        finally:
            os.kill(node.agent.pid, signal.SIGCONT)


def api_server_outage(bed):
    bed.cluster.restart_api(OBSERVE_S, crash=True)
    bed.reset()


def packet_loss(bed):
    with contextlib.ExitStack() as stack:
        for node in bed.cluster.nodes:
            stack.enter_context(firewall(node.ns, "ingress devices = { eth0, eth1 }", "numgen random mod 20 0 drop", "netdev"))
        time.sleep(LOSS_S)


def application_down(bed, verdict="reject with tcp reset"):
    """The backend refuses new connections but stays Ready."""
    with firewall(bed.worker.ns, "forward", f"tcp dport 8080 tcp flags == syn {verdict}"):
        assert not bed.layer2[0].client.curl(bed.layer2[0].vip, timeout=0.5)
        time.sleep(OBSERVE_S)


def network_policy(bed):
    """Simulates a deny-all NetworkPolicy with a firewall rule, because the test cluster does not enforce policies."""
    application_down(bed, "drop")


def source_ranges(bed):
    """Sets loadBalancerSourceRanges that include the clients but not the nodes."""
    def allow(ranges):
        for name in "lan", "second", "bgp":
            bed.cluster.api.patch("Service", name, {"spec": {"loadBalancerSourceRanges": ranges}}, bed.lab.namespace)

    allow([cidr for client in bed.cluster.clients.values() for cidr in (f"{client.ip4}/32", f"{client.ip6}/128")])
    time.sleep(OBSERVE_S)
    allow(None)


def no_health_port(bed):
    """Moves kube-proxy's health endpoint off its default port while the speakers run, and then restarts the speakers."""
    try:
        proxy_restart(bed, 0, health_port=10999)
        speaker_restart(bed)
        assert len(bed.next_hops(bed.graceful)) == 3
    finally:
        proxy_restart(bed, 0)


DISTURBANCES = [
    speaker_restart, proxy_restart, kubelet_restart, packet_loss, application_down, network_policy, source_ranges,
    speaker_restart_with_stalled_watch, no_health_port, api_server_outage,
]


# Disturbances of the node that owns no VIP. They may cost that node's BGP routes, but must not affect layer 2.


def drops_frames(node, hook, match=""):
    """Drops the matching frames on both networks. `hook` is ingress or egress."""
    return firewall(node.ns, f"{hook} devices = {{ eth0, eth1 }}", f"{match} drop", "netdev")


def bystander_cannot_reach_the_worker(bed):
    links = json.loads(bed.worker.ns.run(["ip", "-json", "link"]).stdout)
    macs = "{ " + ", ".join(link["address"] for link in links if link["ifname"] in ("eth0", "eth1")) + " }"
    with drops_frames(bed.bystander, "ingress", f"ether saddr {macs}"), drops_frames(bed.bystander, "egress", f"ether daddr {macs}"):
        time.sleep(OBSERVE_S)


BYSTANDER_DISTURBANCES = [bystander_cannot_reach_the_worker]
