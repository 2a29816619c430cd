# SPDX-License-Identifier: Apache-2.0
"""The faults that a cluster must recover from. See testbed.py."""

import contextlib
import dataclasses
import signal
import time
from collections.abc import Callable

from tests.cluster import cni
from tests.cluster.cni import rules
from tests.e2e.failover.testbed import OBSERVE_S
from tests.e2e.lab import SYSTEM

# How `status` describes the faults DataPathFailed, NotVerified and PodNetworkUnreachable.
DATA_PATH_FAILED = r"data path has failed \(IPv. proxy check, port \d+: the peers get no reply"
NOT_VERIFIED = r"has not passed a data path check.*\(IPv. {} check, port \d+: no peer has had a reply"
POD_NETWORK_FAILED = r"cut off from the pod network \(IPv. pod check, port 7949"


# Faults: context managers that break a node on entry and repair it on exit.


@contextlib.contextmanager
def power_loss(testbed, node, **boot_options):
    testbed.cluster.signal_container(testbed.lab.speaker(node.name), signal.SIGSTOP)  # so that the speaker cannot report the carrier loss
    try:
        with carrier_loss(testbed, node):
            node.kill()
            yield
    finally:
        node.start(**boot_options)


@contextlib.contextmanager
def runtime_dead(testbed, node):
    """The kubelet and all containers die, including kube-proxy. The kernel keeps running."""
    node.agent.kill()
    node.proxy.kill()
    try:
        testbed.expire_neighbors(6)  # a client with a cached MAC address would not notice the fault
        yield
    finally:
        node.start()


def _delete_proxy_rules(node):
    table = {"iptables": "nat", "nftables": "kube-proxy"}[node.cluster.proxy_mode]
    node.ns.run(["nft", f"delete table ip {table}; delete table ip6 {table}"])
    node.ns.ip("neighbor flush all")  # or the node would route the traffic to a previous owner


@contextlib.contextmanager
def containers_killed(_testbed, node):
    node.kill_containers()
    try:
        yield
    finally:
        node.start()


@contextlib.contextmanager
def proxy_dead(_testbed, node):
    """kube-proxy is down. Its rules remain."""
    node.proxy.kill()
    try:
        yield
    finally:
        node.proxy.start()


@contextlib.contextmanager
def no_proxy_rules(testbed, node):
    with proxy_dead(testbed, node):
        _delete_proxy_rules(node)
        yield


def cannot_forward(_testbed, node):
    return rules(node.ns, "forward", "drop")


def loses_large_packets(_testbed, node):
    return rules(node.ns, "forward", "meta length > 1300 drop")


def tunnel_blocked(_testbed, node):
    return rules(node.ns, "input", f"udp dport {cni.TUNNEL_PORT} drop")


def api_cut(testbed, node):
    return rules(node.ns, "input", f"tcp sport {testbed.api_ports} drop")


def drops_frames(node, hook, match=""):
    """Drops the frames that match on both networks; `hook` is ingress or egress."""
    return rules(node.ns, f"{hook} devices = {{ eth0, eth1 }}", f"{match} drop", "netdev")


@contextlib.contextmanager
def cut_off(testbed, node):
    """Both switches block the node's port. The node sees no carrier loss."""
    node.isolate()
    testbed.switch.port_block(testbed.ports[node], True)
    try:
        yield
    finally:
        testbed.switch.port_block(testbed.ports[node], False)
        node.rejoin()


@contextlib.contextmanager
def frozen(_testbed, node):
    node.freeze()
    try:
        yield
    finally:
        node.thaw()


@contextlib.contextmanager
def paused(testbed, node):
    """Like the pause of a virtual machine: no process runs and no frame passes."""
    with frozen(testbed, node), cut_off(testbed, node):
        yield


def _assert_attracts_nothing(testbed, node):
    """Asserts that a booting node advertises no route."""
    testbed.wait(lambda: node.ns.run(["ss", "-Hlt", "sport = 17472"]).stdout, "the speaker's start")
    for _ in range(OBSERVE_S * 5):
        assert node not in testbed.next_hops(testbed.bfd), f"{node.name} advertises a route although it cannot deliver"
        time.sleep(0.2)


@contextlib.contextmanager
def boot_without_proxy(testbed, node):
    node.start(proxy=False)
    try:
        _assert_attracts_nothing(testbed, node)
        yield
    finally:
        node.proxy.start()
    testbed.wait(lambda: node in testbed.next_hops(testbed.bfd), "the route after kube-proxy's start", 20)


@contextlib.contextmanager
def boot_without_tunnel(testbed, node):
    with tunnel_blocked(testbed, node):
        node.start()
        _assert_attracts_nothing(testbed, node)
        yield
    testbed.wait(lambda: node in testbed.next_hops(testbed.bfd), "the route after the tunnel's repair", 20)


@contextlib.contextmanager
def carrier_loss(testbed, node):
    testbed.switch.port_set(testbed.ports[node], False)
    try:
        yield
    finally:
        testbed.switch.port_set(testbed.ports[node], True)


@contextlib.contextmanager
def cluster_link_loss(testbed, node, observe_s=4):
    node.partition()
    try:
        testbed.expire_neighbors(observe_s)
        yield
    finally:
        node.heal()


@contextlib.contextmanager
def ip_change(testbed, node):
    old, new = f"{node.plan.ip4}/16 dev eth0", f"{node.plan.ip4}0/16 dev eth0"
    node.ns.sysctls({"net.ipv4.conf.eth0.promote_secondaries": 1})
    node.ns.ip(f"address add {new}", f"address delete {old}")
    try:
        testbed.expire_neighbors(4)
        yield
    finally:
        node.ns.ip(f"address add {old}")
        time.sleep(1)  # let the speaker see the old and the new node IP together
        node.ns.ip(f"address delete {new}")


@contextlib.contextmanager
def scheduler_paused(testbed):
    """Deleted pods are not replaced, as during a slow image pull."""
    testbed.cluster.control_plane.signal("kube-scheduler", signal.SIGSTOP)
    try:
        yield
    finally:
        testbed.cluster.control_plane.signal("kube-scheduler", signal.SIGCONT)


def delete_pods(testbed, component, nodes):
    """Deletes the pods of a MetalLB component on these nodes, and waits until they have terminated."""
    hosts = {node.name for node in nodes}
    names = [pod["metadata"]["name"] for pod in testbed.cluster.pods(SYSTEM, component=component) if pod["spec"].get("nodeName") in hosts]
    assert len(names) == len(nodes), f"expected one {component} pod on each of {hosts}: {names}"
    for name in names:
        testbed.cluster.api.delete("Pod", name, SYSTEM)
    testbed.wait(lambda: not any(testbed.cluster.get("Pod", name, SYSTEM) for name in names), f"termination of {names}")


@contextlib.contextmanager
def slow_speaker_restart(testbed, node):
    with scheduler_paused(testbed):
        delete_pods(testbed, "speaker", [node])
        testbed.expire_neighbors(1)
        yield


def restart_proxy(testbed, node, *args, down_s=0):
    node.proxy.stop()
    testbed.expire_neighbors(down_s)
    node.proxy.start(*args)
    curl = ["curl", "-sfm1", "http://127.0.0.1:10256/healthz"]
    testbed.wait(lambda: node.ns.run(curl, check=False).returncode == 0, "a healthy kube-proxy")


# Preconditions of faults: context managers that may yield additional paths.


def no_setup(_testbed):
    return contextlib.nullcontext()


def pods_everywhere(testbed):
    return contextlib.nullcontext(testbed.everywhere)


def no_api_server(testbed):
    return rules(testbed.cluster.control, "input", f"iifname eth0 tcp dport {testbed.api_ports} reject with tcp reset")


@contextlib.contextmanager
def bystander_off(testbed):
    testbed.bystander.kill()
    testbed.wait(lambda: testbed.bystander not in testbed.next_hops(testbed.bfd), "the route's removal")
    testbed.wait_cause(testbed.bystander, "down")
    yield


@contextlib.contextmanager
def routed_fabric(testbed):
    """Each node is in its own subnet and reaches the others through a router."""
    gateway = testbed.cluster.client("gateway")
    gateway.ns.sysctls({
        "net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1,
        "net.ipv4.conf.all.send_redirects": 0, "net.ipv4.conf.eth0.send_redirects": 0,
    })
    with contextlib.ExitStack() as stack:
        stack.enter_context(rules(gateway.ns, "output", "icmpv6 type nd-redirect drop"))
        for node in testbed.cluster.nodes:
            node.leave_subnet(gateway)
            stack.callback(node.return_to_subnet)
        testbed.reset()
        yield


def arp_inspection(testbed):
    """The switch drops ARP packets whose sender MAC address differs from the frame's source, like hypervisor port security."""
    ports = cni.nft_set(node.port for node in testbed.cluster.nodes)
    macs = ["0x" + node.mac.replace(":", "") for node in testbed.cluster.nodes]
    text = "; ".join(f"ether type arp @ll,48,48 {mac} @ll,176,48 != {mac} drop" for mac in macs)
    return rules(testbed.cluster.lan.ns, f"ingress devices = {ports}", text, "netdev")


@contextlib.contextmanager
def subinterfaces(testbed):
    """Announces the second network's VIPs on the last of 100 subinterfaces of eth1.

    Not every kernel has VLANs, so these are macvlan devices. In source mode they receive nothing, like an idle VLAN.
    """
    modes = ["source"] * 99 + ["bridge"]
    for node in testbed.cluster.nodes:
        node.ns.ip(*(f"link add sub{i} link eth1 group 7 type macvlan mode {mode}" for i, mode in enumerate(modes, 1)))
        # 300 interfaces that start IPv6 at once flood the switch with multicast.
        node.ns.sysctls({f"net.ipv6.conf.sub{i}.disable_ipv6": 1 for i in range(1, 100)})
        node.ns.ip("link set group 7 up")
    try:
        testbed.wait(lambda: not testbed.worker.ns.run(["ip", "-6", "address", "show", "tentative"]).stdout, "link-local addresses")
        testbed.advertise("second", interfaces=["sub100"])
        testbed.reset()
        yield
    finally:
        testbed.advertise("second", interfaces=None)
        for node in testbed.cluster.nodes:
            node.ns.ip("link delete group 7")


@dataclasses.dataclass
class Fault:
    name: str
    inject: Callable
    cause: str | None  # regular expression for the line in `status` that names the node; None if there is no such line
    setup: Callable = no_setup
    on_bystander: bool = False  # inject on node2, not on the VIP owner; layer 2 VIPs and connections must be unaffected
    checks: bool = False  # whether nodeChecks is on


FAULTS = [
    Fault("cannot forward", cannot_forward, DATA_PATH_FAILED, checks=True),
    Fault("cannot forward, routed fabric", cannot_forward, DATA_PATH_FAILED, routed_fabric, checks=True),
    Fault("no proxy rules", no_proxy_rules, DATA_PATH_FAILED, checks=True),
    Fault("loses large packets", loses_large_packets, DATA_PATH_FAILED, checks=True),
    Fault("bystander boots without kube-proxy", boot_without_proxy, NOT_VERIFIED.format("proxy"), bystander_off, on_bystander=True, checks=True),
    Fault("bystander boots without the tunnel", boot_without_tunnel, NOT_VERIFIED.format("pod"), bystander_off, on_bystander=True, checks=True),
    Fault("power loss", power_loss, "down"),
    Fault("runtime dead", runtime_dead, "speaker"),
    Fault("runtime dead, no API server", runtime_dead, None, no_api_server),
    Fault("containers killed", containers_killed, "speaker"),
    Fault("carrier loss", carrier_loss, "eth1"),
    Fault("carrier loss, 100 subinterfaces", carrier_loss, "sub100", subinterfaces),
    Fault("speaker restart, ARP inspection", slow_speaker_restart, None, arp_inspection),
    Fault("bystander loses its cluster link", cluster_link_loss, "link is down|cluster network", on_bystander=True),
    Fault("bystander changes its IP", ip_change, "node IP", on_bystander=True),
]

# Only the bypass avoids the pods on the broken node.
DATA_PLANE_FAULTS = [
    Fault("cut off from the pod network", tunnel_blocked, POD_NETWORK_FAILED, pods_everywhere, checks=True),
    Fault("bystander is cut off from the pod network", tunnel_blocked, POD_NETWORK_FAILED, pods_everywhere, on_bystander=True, checks=True),
]
