"""Disturbances that must move no VIP, withdraw no route and drop no connection. See failover_bed.py."""

import contextlib
import os
import pathlib
import re
import signal
import time

import pytest

from tests.cluster import cni, procs, traffic
from tests.cluster.cni import rules
from tests.e2e import failover_cases as cases
from tests.e2e import failover_stranger as stranger
from tests.e2e.failover_bed import NOT_CHECKED, OBSERVE_S
from tests.e2e.lab import SYSTEM, component_ready, wait_installed
from tests.e2e.test_bgp_speaker import speakers_on

LOSS_S = 600 if os.environ.get("METALLB_SOAK") else 15
ROLLOUT_STEP_S = 6  # longer than a failover takes
CANARY_PORT = 7949
CANARY_LABELS = {"app": "metallb", "component": "canary"}
CANARY_SERVICES = "canary", "canary-cluster"
HOSTILE = ["/usr/bin/python3", "-I", "-c", pathlib.Path(__file__).with_name("failover_hostile.py").read_text()]


@pytest.fixture(autouse=True)
def _reset(bed):
    bed.reset()


@contextlib.contextmanager
def on_nodes(nodes, change, step_s=0):
    """Applies the context manager change(node) to the nodes, `step_s` seconds apart."""
    with contextlib.ExitStack() as stack:
        for index, node in enumerate(nodes):
            time.sleep(step_s if index else 0)
            stack.enter_context(change(node))
        yield


def hostile_pods(bed, name, *args, node=None, **options):
    return bed.pods(name, node, image="machine", command=[*HOSTILE, *args], readinessProbe=None, **options)


def restart_speakers(bed):
    def names():
        return {pod["metadata"]["name"] for pod in bed.cluster.pods(SYSTEM, component="speaker")}

    old = names()
    bed.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
    bed.wait(lambda: bed.expire_neighbors(1) or not old & names(), "new speakers", 120)
    wait_installed(bed.cluster)


def canary_node_port(bed, service="canary"):
    return bed.cluster.get("Service", service, SYSTEM)["spec"]["ports"][0]["nodePort"]


def canary_ips(bed):
    return [pod["status"]["podIP"] for pod in bed.cluster.pods(SYSTEM, **CANARY_LABELS)]


# Tenants.


@pytest.mark.full
def test_application_overloaded(bed):
    """With policy Local, the owner's pod is overloaded while the other nodes' pods are idle."""
    with hostile_pods(bed, "busy", "overloaded", "15"), bed.service("busy", app="busy", externalTrafficPolicy="Local") as busy:
        bed.reset([busy])
        with bed.undisturbed([*bed.layer2, bed.graceful, busy], requests=False), busy.load(rate=40, timeout=3) as peak:
            time.sleep(OBSERVE_S + 4)
            bed.assert_healthy()
        assert peak.failed(), "the application was not overloaded"


@pytest.mark.full
def test_application_refuses_connections(bed):
    """The pods stay Ready. Those on the owner drop new connections, and those on node3 refuse them."""
    refuse = "tcp dport 8080 tcp flags == syn reject with tcp reset"
    with bed.undisturbed(requests=False), rules(bed.worker.ns, "forward", refuse), cni.network_policy(bed.owner):
        assert not any(path.client.curl(path.vip, timeout=0.5) for path in (bed.layer2[0], bed.local))
        time.sleep(OBSERVE_S)
        bed.assert_healthy()


def test_network_policy(bed):
    """The policy admits the clients and the pod CIDRs, which every real request needs, but not the node IPs."""
    plan, clients = bed.cluster.plan, bed.cluster.clients.values()
    allowed = [plan.pod_cidr4, plan.pod_cidr6, *(ip for client in clients for ip in (client.ip4, client.ip6))]
    with bed.undisturbed(), on_nodes(bed.cluster.nodes, lambda node: cni.network_policy(node, allowed)):
        time.sleep(OBSERVE_S)
        bed.assert_healthy()


@pytest.mark.full
def test_source_ranges(bed):
    """loadBalancerSourceRanges include the clients but not the nodes."""
    def allow(ranges):
        for service in bed.cluster.api.list("Service", bed.lab.namespace):
            bed.cluster.api.patch("Service", service["metadata"]["name"], {"spec": {"loadBalancerSourceRanges": ranges}}, bed.lab.namespace)

    with bed.undisturbed(), contextlib.ExitStack() as stack:
        stack.callback(allow, None)
        allow([cidr for client in bed.cluster.clients.values() for cidr in (f"{client.ip4}/32", f"{client.ip6}/128")])
        time.sleep(OBSERVE_S)


@pytest.mark.full
def test_pod_forges_packets(bed):
    """A pod with NET_RAW forges segments between the nodes on one side, and a VIP and the canary on the other."""
    clients = [ip for node in bed.cluster.nodes for ip in (node.plan.ip4, cni.tunnel_ips(node.plan)[0])]
    node_ports = [f"{bed.owner.plan.ip4}:{canary_node_port(bed, name)}" for name in CANARY_SERVICES]
    servers = [f"{bed.local.vip}:80", *node_ports, *(f"{ip}:{CANARY_PORT}" for ip in canary_ips(bed))]
    with bed.undisturbed(), hostile_pods(bed, "forger", "forge", ",".join(clients), ",".join(servers), node=bed.bystander):
        time.sleep(OBSERVE_S)
        (forger,) = bed.cluster.containers(bed.lab.namespace, "forger-")
        assert forger["pid"] and not forger["restarts"], pathlib.Path(forger["log"]).read_text()
        bed.assert_healthy()


# Service proxies and CNI plugins.


@pytest.mark.full
def test_direct_server_return(bed):
    """Runs with a health endpoint on port 10256, then without one, and then with speakers that have never seen one."""
    pods = {bed.cluster.node(pod["spec"]["nodeName"]): pod["status"]["podIP"] for pod in bed.cluster.pods(bed.lab.namespace, app="everywhere")}
    path = bed.everywhere[0]
    with cni.direct_server_return([path.vip], pods), bed.undisturbed([*bed.layer2, bed.graceful, path]):
        time.sleep(OBSERVE_S)
        bed.assert_healthy()
        with cases.no_health_port(bed):
            restart_speakers(bed)
            bed.assert_healthy()


@pytest.mark.full
def test_host_firewall_rollout(bed):
    with bed.undisturbed(), on_nodes(bed.cluster.nodes, cni.host_firewall, ROLLOUT_STEP_S):
        time.sleep(ROLLOUT_STEP_S)
        bed.assert_healthy()


@pytest.mark.full
def test_proxy_restarts(bed):
    with bed.undisturbed():
        for node in bed.cluster.nodes:
            cases.restart_proxy(bed, node, down_s=2)


@contextlib.contextmanager
def slow_proxy(bed, node):
    cases.restart_proxy(bed, node, "--iptables-min-sync-period=10s")
    try:
        yield
    finally:
        cases.restart_proxy(bed, node)


@pytest.mark.full
@pytest.mark.parametrize("lag, seconds", [(cases.proxy_dead, 30), (slow_proxy, 12)], ids=("down", "slow"))
def test_proxy_lags_while_services_and_replicas_are_added(bed, lag, seconds):
    def scale(replicas):
        bed.cluster.api.patch("Deployment", "web", {"spec": {"replicas": replicas}}, bed.lab.namespace)
        bed.wait(lambda: len(bed.cluster.pods(bed.lab.namespace, app="web")) == replicas, f"{replicas} pods")

    try:
        with bed.undisturbed(), lag(bed, bed.owner), bed.services(3), bed.services(6, "bgp"):
            scale(2)
            time.sleep(seconds)
    finally:
        scale(1)
        time.sleep(2)  # until every kube-proxy has removed the second pod


# Faults of the bystander.


def test_bystander_is_deaf(bed):
    """The bystander can send but receives nothing, as with a hung receive queue."""
    with bed.undisturbed(bed.layer2, faulty=[bed.bystander]):
        with cases.drops_frames(bed.bystander, "ingress"):
            time.sleep(OBSERVE_S)
        time.sleep(2)


@pytest.mark.full
def test_bystander_flaps(bed):
    """Each cut ends at a different stage of failure detection, first at the switch and then with a carrier loss."""
    node = bed.bystander
    with bed.undisturbed(bed.layer2, faulty=[node]):
        for seconds in 0.7, 1, 2:
            with cases.cut_off(bed, node):
                time.sleep(seconds)
            time.sleep(1.5)
            with cases.carrier_loss(bed, node), cases.cluster_link_loss(bed, node, 0):
                time.sleep(seconds)
            time.sleep(1.5)


@pytest.mark.parametrize("hooks", [("ingress", "egress"), pytest.param(("ingress",), marks=pytest.mark.full)], ids=("both_ways", "one_way"))
def test_bystander_cannot_reach_one_node(bed, hooks):
    """Both nodes still reach the owner and the routers, so neither may withdraw a route."""
    macs = cni.nft_set(bed.macs(bed.worker))
    match = {"ingress": f"ether saddr {macs}", "egress": f"ether daddr {macs}"}
    with bed.undisturbed([*bed.layer2, bed.graceful_local]), contextlib.ExitStack() as stack:
        for hook in hooks:
            stack.enter_context(cases.drops_frames(bed.bystander, hook, match[hook]))
        time.sleep(OBSERVE_S)


@pytest.mark.full
def test_packet_loss(bed):
    with bed.undisturbed(), on_nodes(bed.cluster.nodes, lambda node: cases.drops_frames(node, "ingress", "numgen random mod 20 0")):
        time.sleep(LOSS_S)


# The control plane.


@pytest.mark.full
@pytest.mark.parametrize("numbers", [(1,), (1, 2)], ids=("owner", "majority"))
def test_nodes_lose_api_server_while_services_change(bed, numbers):
    unrelated = bed.lab.service_object("unrelated", type="ClusterIP")
    with bed.undisturbed(), on_nodes(map(bed.cluster.node, numbers), lambda node: cases.api_cut(bed, node)):
        with bed.created(unrelated), bed.service("added"), bed.service("added-bgp", "bgp"):
            time.sleep(OBSERVE_S + 2)


@pytest.mark.full
def test_api_server_outage(bed):
    with bed.undisturbed():
        bed.cluster.restart_api(OBSERVE_S, crash=True)
        bed.wait_healthy()


@pytest.mark.full
def test_speaker_rollout(bed):
    with bed.undisturbed():
        restart_speakers(bed)


@pytest.mark.full
def test_speaker_replaced_while_api_server_is_slow(bed):
    """The speaker receives SIGTERM three seconds before the API server can tell it that its Pod is being deleted."""
    with bed.undisturbed(), contextlib.ExitStack() as stack:
        bed.cluster.faults.set({"match": {"user_agent": "speaker"}, "delay": 3})
        stack.callback(bed.cluster.faults.clear)
        cases.delete_pods(bed, "speaker", [bed.owner])
        bed.wait(lambda: bed.expire_neighbors(1) or component_ready(bed.cluster, "speaker", 3), "the new speaker")
        assert bed.cluster.faults.state()["applied"][0]


@pytest.mark.full
def test_speaker_replaced_while_its_watches_are_stalled(bed):
    """The owner's speaker receives SIGTERM, but no watch event for its Pod."""
    sockets = bed.owner.ns.run(["ss", "-Htnp"]).stdout.splitlines()
    ports = [line.split()[3].rsplit(":", 1)[1] for line in sockets if '"speaker"' in line]
    assert ports, sockets
    with bed.undisturbed():
        with rules(bed.owner.ns, "input", f"tcp sport {bed.api_ports} tcp dport {cni.nft_set(ports)} drop"):
            cases.delete_pods(bed, "speaker", [bed.owner])
        wait_installed(bed.cluster)


@pytest.mark.full
def test_kubelet_restarts(bed):
    """Simulates a kubelet restart on each node: the speaker Pod is reported as not ready for 2 s. The node agent (our
    kubelet substitute) is only paused, because its containers would not survive a real restart.
    """
    with bed.undisturbed():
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


# A host with the gossip key.


@pytest.mark.full
def test_strangers_send_records(bed):
    """Two hosts invent node names, which would make two witnesses, and a third uses the bystander's name."""
    # The speakers do not reply to strangers, so check the strangers' key and wire format against a real heartbeat.
    with traffic.Sniffer(bed.owner.ns, protocol=0x0800) as sniffer:
        heartbeats = bed.wait(lambda: [frame[42:] for _, frame in list(sniffer.frames) if frame[42:].startswith(stranger.MAGIC)], "a heartbeat")
    assert (stranger.RECIPIENT, bed.owner.name.encode()) in stranger.decode(stranger.gossip_key(bed.cluster), heartbeats[0])[1]

    records = stranger.hostile_records(bed.cluster.nodes, [path.vip for path in bed.layer2])
    names = "ghost1", "ghost2", bed.bystander.name
    strangers = {name: stranger.Stranger(bed.cluster, bed.cluster.client(f"stranger-{name}"), name, records) for name in names}
    with bed.undisturbed(), contextlib.ExitStack() as stack:
        for item in strangers.values():
            stack.enter_context(item)
        time.sleep(OBSERVE_S)
    assert not {name: item.accepted_by for name, item in strangers.items() if item.accepted_by}


# The canary.


@pytest.mark.full
def test_canary_is_replaced(bed):
    """The owner's canary is missing for a while. Then all canaries are replaced at once, and then their NodePorts change."""
    with bed.undisturbed():
        with cases.scheduler_paused(bed):
            cases.delete_pods(bed, "canary", [bed.owner])
            time.sleep(ROLLOUT_STEP_S)
        bed.wait(lambda: component_ready(bed.cluster, "canary", 3), "the new canary")
        cases.delete_pods(bed, "canary", bed.cluster.nodes)
        bed.wait_healthy()
        for name in CANARY_SERVICES:
            bed.cluster.api.delete("Service", name, SYSTEM)
        bed.wait(lambda: all(bed.cluster.get("Service", name, SYSTEM) for name in CANARY_SERVICES), "the new Services")
        time.sleep(ROLLOUT_STEP_S)
        bed.wait_healthy()


@pytest.mark.full
def test_canary_hangs(bed):
    """The owner's canary gets no CPU time. Its kernel accepts connections, so the pod stays Ready."""
    (canary,) = (item for item in bed.cluster.containers(SYSTEM, "canary-") if item["node"] == bed.owner.name)
    with bed.undisturbed(), contextlib.ExitStack() as stack:
        bed.cluster.signal_container(canary, signal.SIGSTOP)
        stack.callback(bed.cluster.signal_container, canary, signal.SIGCONT)
        time.sleep(OBSERVE_S)


@contextlib.contextmanager
def canary_network_policy(bed, step_s):
    spec = {"podSelector": {"matchLabels": CANARY_LABELS}, "policyTypes": ["Ingress"]}
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny", "namespace": SYSTEM}, "spec": spec}
    with bed.created(policy), on_nodes(bed.cluster.nodes, lambda node: cni.network_policy(node, port=CANARY_PORT), step_s):
        yield


def canary_firewall(bed, step_s):
    """A host firewall closes the canary's NodePorts before kube-proxy's rules apply."""
    ports = ", ".join(str(canary_node_port(bed, name)) for name in CANARY_SERVICES)
    rule = f"iifname eth0 tcp dport {{ {ports} }} drop"
    return on_nodes(bed.cluster.nodes, lambda node: rules(node.ns, "prerouting", rule, priority=-150), step_s)


@contextlib.contextmanager
def forwarding_allowlist(bed, step_s):
    """A host firewall forwards the tenants' connections, but none to a canary. Only new connections of clients show that
    a node still forwards, so every BGP next hop gets about ten per second.
    """
    def block(node):
        return rules(node.ns, "forward", f"tcp dport {CANARY_PORT} drop")

    with bed.graceful_local.load(rate=30), on_nodes(bed.cluster.nodes, block, step_s):
        yield


@pytest.mark.full
@pytest.mark.parametrize("step_s", [0, ROLLOUT_STEP_S], ids=("at_once", "node_by_node"))
@pytest.mark.parametrize("block", [canary_network_policy, canary_firewall, forwarding_allowlist])
def test_canary_is_blocked(bed, block, step_s):
    with bed.undisturbed(), block(bed, step_s):
        time.sleep(ROLLOUT_STEP_S)
        bed.wait_plugin("status", lambda code, output: code == 0 and NOT_CHECKED in output, 30)


@pytest.mark.full
def test_udp_clients_show_that_only_the_canary_is_blocked(bed):
    """There is no TCP client, and no client at all in IPv6."""
    with bed.service("udp", ports=[{"port": 80, "targetPort": 8080, "protocol": "UDP"}]) as path:
        bed.reset([path])
        with path.load(), rules(bed.owner.ns, "forward", f"tcp dport {CANARY_PORT} drop"):
            time.sleep(OBSERVE_S)
            assert all(nodes == {bed.owner.name} for nodes in bed.owners([path, *bed.layer2]).values())


@pytest.mark.full
def test_node_boots_where_checks_never_work(bed):
    """The node waits only a bounded time for its first successful check."""
    node = bed.bystander
    with bed.undisturbed(bed.layer2, faulty=[node]), on_nodes((bed.owner, bed.worker), lambda other: cni.network_policy(other, port=CANARY_PORT)):
        with cases.power_loss(bed, node):
            bed.wait(lambda: node not in bed.next_hops(bed.bfd), "the route's removal")
        with cni.network_policy(node, port=CANARY_PORT):
            start = time.monotonic()
            bed.wait(lambda: node in bed.next_hops(bed.bfd), "the booted node's route", 120)
            print(f"advertised {time.monotonic() - start:.1f} s after power-on")


@pytest.mark.full
@pytest.mark.parametrize("service", CANARY_SERVICES)
def test_canary_is_flooded(bed, service):
    argv = [*HOSTILE, "flood", bed.owner.plan.ip4, canary_node_port(bed, service)]
    flood = procs.Process("flood", argv, ns=bed.cluster.client("attacker").ns, log=bed.cluster.state / "flood.log")
    with bed.undisturbed(), contextlib.ExitStack() as stack:
        stack.callback(flood.start().kill)
        time.sleep(OBSERVE_S)
        flood.check()


@pytest.mark.full
def test_tenant_impersonates_canary(bed):
    """A tenant copies the names and labels of the canary's objects. Its pods do not echo. Its Service also lists the
    owner's node IP as an external IP with the canary's NodePorts, which makes kube-proxy divert the checks.
    """
    ports = [{"name": name, "port": canary_node_port(bed, name), "targetPort": CANARY_PORT} for name in CANARY_SERVICES]
    spec = {"type": "NodePort", "selector": CANARY_LABELS, "ports": ports, "externalTrafficPolicy": "Local", "externalIPs": [bed.owner.plan.ip4]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "canary", "labels": CANARY_LABELS}, "spec": spec}
    container = {"env": [{"name": "PORT", "value": str(CANARY_PORT)}], "readinessProbe": {"tcpSocket": {"port": CANARY_PORT}}}
    with bed.undisturbed(), bed.pods("canary", labels=CANARY_LABELS, **container), bed.created(service):
        bed.wait(lambda: bed.client.curl(bed.owner.plan.ip4, ports[0]["port"], timeout=1), "the diversion")
        time.sleep(OBSERVE_S)


@pytest.mark.full
def test_canary_is_turned_off(bed):
    def enable(value):
        bed.cluster.api.patch("MetalLB", "metallb", {"spec": {"canary": {"enabled": value}}}, SYSTEM)

    with bed.undisturbed():
        try:
            enable(False)
            bed.wait(lambda: not bed.cluster.pods(SYSTEM, **CANARY_LABELS), "deletion of the canary")
            bed.wait_plugin("status", lambda code, output: code == 0 and NOT_CHECKED in output, 60)
        finally:
            enable(None)
        bed.wait_healthy()


# The accepted exception.


@pytest.mark.full
def test_doctor_recognizes_a_pause(bed):
    """Without keepConnections, a pause of the owner moves its VIPs and drops their connections."""
    def advises(_code, output):
        return re.search(rf"^\w+ .*(?=.*{bed.owner.name})(?=.*pause).*(\n.*)?keepConnections", output, re.M)

    with cases.paused(bed, bed.owner):
        time.sleep(2)
    bed.wait_plugin("doctor", advises, 30)
