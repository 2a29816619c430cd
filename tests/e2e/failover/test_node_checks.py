# SPDX-License-Identifier: Apache-2.0
"""What must and must not move traffic while nodeChecks is on. cases.py has the faults that the checks detect."""

import concurrent.futures
import contextlib
import json
import pathlib
import re
import signal
import time

import pytest

from tests.cluster import cni, procs, traffic
from tests.cluster.cni import rules
from tests.e2e.failover import cases
from tests.e2e.failover.testbed import OBSERVE_S, STABLE_S, loads, outage, print_outages, restart_speakers, wait_stable
from tests.e2e.lab import SYSTEM, component_ready

CANARY_PORT = 7949
HOSTILE = ["/usr/bin/python3", "-I", "-c", pathlib.Path(__file__).with_name("hostile_pod.py").read_text()]


@pytest.fixture(autouse=True)
def _reset(testbed):
    testbed.set_checks(True)
    testbed.reset()


def hostile_pods(testbed, name, *args, node=None):
    return testbed.pods(name, node, image="machine", command=[*HOSTILE, *args], readinessProbe=None)


def node_port(testbed):
    return testbed.cluster.get("Service", "canary", SYSTEM)["spec"]["ports"][0]["nodePort"]


def canary_ips(testbed):
    return [item["ip"] for pod in testbed.cluster.pods(SYSTEM, component="canary") for item in pod["status"]["podIPs"]]


def wait_not_checked(testbed, reason):
    testbed.wait_plugin("status", lambda code, output: code == 0 and "not checked" in output and re.search(reason, output), 30)


# Tenants.


def test_application_overloaded(testbed):
    """With policy Local, the owner's pod is overloaded while the other nodes' pods are idle."""
    with hostile_pods(testbed, "busy", "overloaded", "15"), testbed.service("busy", app="busy", externalTrafficPolicy="Local") as busy:
        testbed.reset([busy])
        with testbed.undisturbed([*testbed.layer2, testbed.graceful, busy], requests=False), busy.load(rate=40, timeout=3) as peak:
            time.sleep(OBSERVE_S + 4)
            testbed.assert_healthy()
        assert peak.failed(), "the application was not overloaded"


def test_application_is_filtered_and_scanned(testbed):
    """The owner's pods drop new connections, node3's refuse them, and a client keeps trying a closed port of a VIP."""
    refuse = "tcp dport 8080 tcp flags == syn reject with tcp reset"
    with testbed.undisturbed(requests=False), rules(testbed.worker.ns, "forward", refuse), cni.network_policy(testbed.owner):
        assert not any(path.client.curl(path.vip, timeout=0.5) for path in (testbed.layer2[0], testbed.local))
        with traffic.Load(testbed.client, [(testbed.local.vip, 81)], 10, 0.5):
            time.sleep(OBSERVE_S)
        testbed.assert_healthy()


def test_pod_forges_packets(testbed):
    """A pod with NET_RAW forges segments between the nodes on one side, and a VIP and the canary on the other."""
    clients = [ip for node in testbed.cluster.nodes for ip in (node.plan.ip4, cni.tunnel_ips(node.plan)[0])]
    servers = [f"{testbed.local.vip}:80", f"{testbed.owner.plan.ip4}:{node_port(testbed)}", *(f"{ip}:{CANARY_PORT}" for ip in canary_ips(testbed) if "." in ip)]
    with testbed.undisturbed(), hostile_pods(testbed, "forger", "forge", ",".join(clients), ",".join(servers), node=testbed.bystander):
        time.sleep(OBSERVE_S)
        (forger,) = testbed.cluster.containers(testbed.lab.namespace, "forger-")
        assert forger["pid"] and not forger["restarts"], pathlib.Path(forger["log"]).read_text()
        testbed.assert_healthy()


def test_direct_server_return(testbed):
    pods = {testbed.cluster.node(pod["spec"]["nodeName"]): pod["status"]["podIP"] for pod in testbed.cluster.pods(testbed.lab.namespace, app="everywhere")}
    path = testbed.everywhere[0]
    with cni.direct_server_return([path.vip], pods), testbed.undisturbed([*testbed.layer2, testbed.graceful, path]):
        time.sleep(OBSERVE_S)
        testbed.assert_healthy()


# The canary.


def test_canary_is_deleted_and_replaced(testbed):
    """The owner's canary is missing for a while. Then all canaries are replaced while the owner's kube-proxy is down."""
    with testbed.undisturbed():
        with cases.scheduler_paused(testbed):
            cases.delete_pods(testbed, "canary", [testbed.owner])
            time.sleep(OBSERVE_S)
            wait_not_checked(testbed, "the canary is starting, missing or overloaded")
        testbed.wait_healthy()
        with cases.proxy_dead(testbed, testbed.owner):
            cases.delete_pods(testbed, "canary", testbed.cluster.nodes)
            testbed.wait(lambda: component_ready(testbed.cluster, "canary", 3), "the new canaries")
            time.sleep(OBSERVE_S)
            wait_not_checked(testbed, rf"proxy check, port {node_port(testbed)}: no peer has had steady replies")
        testbed.wait_healthy()


def test_canary_hangs(testbed):
    """The owner's canary gets no CPU time. Its kernel accepts connections, so the pod stays Ready."""
    (canary,) = (item for item in testbed.cluster.containers(SYSTEM, "canary-") if item["node"] == testbed.owner.name)
    with testbed.undisturbed():
        with contextlib.ExitStack() as stack:
            testbed.cluster.signal_container(canary, signal.SIGSTOP)
            stack.callback(testbed.cluster.signal_container, canary, signal.SIGCONT)
            time.sleep(OBSERVE_S)
        testbed.wait_healthy()


@pytest.mark.cpu_hog
def test_canary_is_flooded(testbed):
    argv = [*HOSTILE, "flood", testbed.owner.plan.ip4, node_port(testbed)]
    flood = procs.Process("flood", argv, ns=testbed.cluster.client("attacker").ns, log=testbed.cluster.state / "flood.log")
    with testbed.undisturbed(), contextlib.ExitStack() as stack:
        stack.callback(flood.start().kill)
        time.sleep(OBSERVE_S)
        flood.check()


def test_checks_are_turned_off_and_on_during_an_upgrade(testbed):
    with testbed.undisturbed():
        testbed.set_checks(False)
        testbed.wait_healthy()
        testbed.cluster.api.patch("MetalLB", "metallb", {"spec": {"nodeChecks": {"enabled": True}}}, SYSTEM)
        restart_speakers(testbed)
        testbed.set_checks(True)
        testbed.wait_healthy()


# Firewalls and service proxies.


def checks_blocked(_testbed, node):
    """A host firewall forwards the tenants' connections, but none to the canary."""
    return rules(node.ns, "forward", f"tcp dport {CANARY_PORT} drop")


@contextlib.contextmanager
def at_once(changes):
    """Enters and exits the context managers in parallel. A node that is blocked long before the others has failed."""
    with concurrent.futures.ThreadPoolExecutor(len(changes)) as pool:
        list(pool.map(lambda change: change.__enter__(), changes))
        try:
            yield
        finally:
            list(pool.map(lambda change: change.__exit__(None, None, None), changes))


def test_checks_are_blocked_on_all_nodes(testbed):
    with testbed.undisturbed():
        with at_once([checks_blocked(testbed, node) for node in testbed.cluster.nodes]):
            time.sleep(OBSERVE_S)
            wait_not_checked(testbed, "pod check, port 7949: fewer than half")
        testbed.wait_healthy()


def test_checks_are_blocked_on_one_node(testbed):
    """The VIPs move once, and stay with their new owners when the node recovers."""
    with checks_blocked(testbed, testbed.owner):
        testbed.wait_cause(testbed.owner, cases.DATA_PATH_FAILED)
        testbed.wait(lambda: testbed.owner not in testbed.next_hops(testbed.bfd), "the route's removal")
        moved = testbed.owners(testbed.layer2)
        assert all(len(nodes) == 1 and testbed.owner.name not in nodes for nodes in moved.values()), moved
    start = time.monotonic()
    testbed.wait(lambda: testbed.owner in testbed.next_hops(testbed.bfd), "the route's return")
    print(f"advertised again {time.monotonic() - start:.1f} s after the repair")
    testbed.wait_healthy()
    assert testbed.owners(testbed.layer2) == moved


@contextlib.contextmanager
def socket_load_balancer(testbed):
    """As with Cilium, a node's own connection to any node's canary NodePort goes straight to a random canary."""
    port = node_port(testbed)
    with contextlib.ExitStack() as stack:
        for family, attribute in ("ip", "ip4"), ("ip6", "ip6"):
            node_ips = cni.nft_set(getattr(node.plan, attribute) for node in testbed.cluster.nodes)
            backends = [ip for ip in canary_ips(testbed) if (":" in ip) == (family == "ip6")]
            choice = cni.nft_set(f"{number} : {ip}" for number, ip in enumerate(backends))
            translate = f"{family} daddr {node_ips} tcp dport {port} dnat to numgen random mod {len(backends)} map {choice} : {CANARY_PORT}"
            # The real translation precedes the choice of a source IP.
            source = f"meta l4proto tcp oifname {cni.TUNNEL} ct status dnat ct original proto-dst {port} masquerade"
            for node in testbed.cluster.nodes:
                stack.enter_context(rules(node.ns, "output", translate, family, -110, "nat"))
                stack.enter_context(rules(node.ns, "postrouting", source, family, 90, "nat"))
        yield


def test_checkers_translate_node_ports(testbed):
    try:
        with socket_load_balancer(testbed):
            # The pod check works, and the administrator cannot change the translation, so nothing is wrong.
            testbed.wait(lambda: str(json.loads(testbed.plugin("status", "-o", "json")[1])["nodes"]).count("translates NodePorts") == 3,
                     "the end of the proxy checks", 30)
            for command, expected in (("status", r"^checks +passing on 3 nodes\s+3 only in part; not checked: IPv4 proxy check"),
                                      ("doctor", r"^note .* not checked on .*: IPv4 proxy check.*\nok .* 3 nodes pass their peers' checks")):
                code, output = testbed.plugin(command)
                assert code == 0 and re.search(expected, output, re.M) and not re.search(r"not passing|^WARN.*check", output, re.M), output
            with loads([testbed.layer2[0], testbed.bfd]) as running:
                wait_stable(running, 0.5, "before the fault")
                start = time.monotonic()
                with cases.tunnel_blocked(testbed, testbed.owner):
                    testbed.wait_cause(testbed.owner, cases.POD_NETWORK_FAILED)
                    wait_stable(running, STABLE_S, "after the fault")
            print_outages({path: outage(load, start) for path, load in running.items()})
    finally:
        testbed.set_checks(False)  # so that the speakers make proxy checks again
