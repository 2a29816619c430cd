# SPDX-License-Identifier: Apache-2.0
"""Disturbances that must move no VIP, withdraw no route and drop no connection. See testbed.py."""

import contextlib
import os
import re
import signal
import time

import pytest

from tests.cluster import cni, traffic
from tests.cluster.cni import rules
from tests.e2e.bgp.bgp_lab import speakers_on
from tests.e2e.failover import cases
from tests.e2e.failover import outside_host
from tests.e2e.failover.testbed import OBSERVE_S, restart_speakers
from tests.e2e.lab import SYSTEM, component_ready, wait_installed

LOSS_S = 600 if os.environ.get("METALLB_SOAK") else 15


@pytest.fixture(autouse=True)
def _reset(testbed):
    testbed.reset()


@contextlib.contextmanager
def on_nodes(nodes, change):
    """Applies the context manager change(node) to the nodes."""
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(change(node))
        yield


def test_idle_speaker_is_quiet(testbed):
    """Counts what the bystander sends to the other nodes, apart from the pod network's tunnel."""
    peers = f"ip daddr {cni.nft_set(node.plan.ip4 for node in (testbed.owner, testbed.worker))}"
    matches = [f"udp dport {cni.TUNNEL_PORT} accept", f'{peers} counter comment "packets"',
               f'{peers} tcp flags == syn tcp dport != 7946 counter comment "connections"', 'tcp dport 7949 counter comment "canary"']
    with rules(testbed.bystander.ns, "output", "; ".join(matches)):
        start = time.monotonic()
        time.sleep(3)
        text = testbed.bystander.ns.run(["nft", "list", "ruleset", "inet"]).stdout
        seconds = time.monotonic() - start
    sent = {name: int(count) for count, name in re.findall(r'packets (\d+) bytes \d+ comment "(\w+)"', text)}
    print(f"{sent['packets'] / seconds:.1f} packets per second")
    assert 0 < sent["packets"] <= 30 * seconds and sent["connections"] == sent["canary"] == 0, sent


# Faults of the bystander.


def test_bystander_is_deaf(testbed):
    """The bystander can send but receives nothing, as with a hung receive queue."""
    with testbed.undisturbed(testbed.layer2, faulty=[testbed.bystander]):
        with cases.drops_frames(testbed.bystander, "ingress"):
            time.sleep(OBSERVE_S)
        time.sleep(2)


@pytest.mark.full
def test_bystander_flaps(testbed):
    """Each cut ends at a different stage of failure detection, first at the switch and then with a carrier loss."""
    node = testbed.bystander
    with testbed.undisturbed(testbed.layer2, faulty=[node]):
        for seconds in 0.7, 1, 2:
            with cases.cut_off(testbed, node):
                time.sleep(seconds)
            time.sleep(1.5)
            with cases.carrier_loss(testbed, node), cases.cluster_link_loss(testbed, node, 0):
                time.sleep(seconds)
            time.sleep(1.5)


@pytest.mark.parametrize("hooks", [("ingress", "egress"), pytest.param(("ingress",), marks=pytest.mark.full)], ids=("both_ways", "one_way"))
def test_bystander_cannot_reach_one_node(testbed, hooks):
    """Both nodes still reach the owner and the routers, so neither may withdraw a route."""
    macs = cni.nft_set(testbed.macs(testbed.worker))
    match = {"ingress": f"ether saddr {macs}", "egress": f"ether daddr {macs}"}
    with testbed.undisturbed([*testbed.layer2, testbed.graceful_local]), contextlib.ExitStack() as stack:
        for hook in hooks:
            stack.enter_context(cases.drops_frames(testbed.bystander, hook, match[hook]))
        time.sleep(OBSERVE_S)


@pytest.mark.full
def test_packet_loss(testbed):
    """Each node drops 5% of its incoming frames. The clients' connections are exempt, because TCP's exponential backoff
    alone would make some of them time out. Tunneled packets are therefore dropped after decapsulation.
    """
    hook = f"ingress devices = {{ eth0, eth1, {cni.TUNNEL} }}"
    exempt = f"udp dport {cni.TUNNEL_PORT}", "tcp dport { 80, 8080 }", "tcp sport { 80, 8080 }"
    text = "".join(f"{match} accept; " for match in exempt) + "numgen random mod 20 0 drop"
    with testbed.undisturbed(), on_nodes(testbed.cluster.nodes, lambda node: rules(node.ns, hook, text, "netdev")):
        time.sleep(LOSS_S)


# The control plane.


@pytest.mark.full
@pytest.mark.parametrize("numbers", [(1,), (1, 2)], ids=("owner", "majority"))
def test_nodes_lose_api_server_while_services_change(testbed, numbers):
    unrelated = testbed.lab.service_object("unrelated", type="ClusterIP")
    with testbed.undisturbed(), on_nodes(map(testbed.cluster.node, numbers), lambda node: cases.api_cut(testbed, node)):
        with testbed.created(unrelated), testbed.service("added"), testbed.service("added-bgp", "bgp"):
            time.sleep(OBSERVE_S + 2)


@pytest.mark.full
def test_api_server_outage(testbed):
    with testbed.undisturbed():
        testbed.cluster.restart_api(OBSERVE_S, crash=True)
        testbed.wait_healthy()


@pytest.mark.full
def test_speaker_rollout(testbed):
    with testbed.undisturbed():
        restart_speakers(testbed)


@pytest.mark.full
def test_speaker_replaced_while_api_server_is_slow(testbed):
    """The speaker receives SIGTERM three seconds before the API server can tell it that its Pod is being deleted."""
    with testbed.undisturbed(), contextlib.ExitStack() as stack:
        testbed.cluster.faults.set({"match": {"user_agent": "speaker"}, "delay": 3})
        stack.callback(testbed.cluster.faults.clear)
        cases.delete_pods(testbed, "speaker", [testbed.owner])
        testbed.wait(lambda: testbed.expire_neighbors(1) or component_ready(testbed.cluster, "speaker", 3), "the new speaker")
        assert testbed.cluster.faults.state()["applied"][0]


@pytest.mark.full
def test_speaker_replaced_while_its_watches_are_stalled(testbed):
    """The owner's speaker receives SIGTERM, but no watch event for its Pod."""
    sockets = testbed.owner.ns.run(["ss", "-Htnp"]).stdout.splitlines()
    ports = [line.split()[3].rsplit(":", 1)[1] for line in sockets if '"speaker"' in line]
    assert ports, sockets
    with testbed.undisturbed():
        with rules(testbed.owner.ns, "input", f"tcp sport {testbed.cluster.pod_api_port} tcp dport {cni.nft_set(ports)} drop"):
            cases.delete_pods(testbed, "speaker", [testbed.owner])
        wait_installed(testbed.cluster)


@pytest.mark.full
def test_kubelet_restarts(testbed):
    """Simulates a kubelet restart on each node: the speaker Pod is reported as not ready for 2 s. The node agent (our
    kubelet substitute) is only paused, because its containers would not survive a real restart.
    """
    with testbed.undisturbed():
        for node in testbed.cluster.nodes:
            (pod,) = speakers_on(testbed.cluster, node)
            conditions = pod["status"]["conditions"]
            unready = [{**item, "status": "False"} if item["type"] == "Ready" else item for item in conditions]
            os.kill(node.agent.pid, signal.SIGSTOP)
            try:
                for reported, seconds in (unready, 2), (conditions, 0):
                    testbed.cluster.api.patch("Pod", pod["metadata"]["name"], {"status": {"conditions": reported}}, SYSTEM, "status")
                    testbed.expire_neighbors(seconds)
            finally:
                os.kill(node.agent.pid, signal.SIGCONT)


# A host with the gossip key.


@pytest.mark.full
def test_outsiders_send_records(testbed):
    """Two hosts invent node names, which would make two witnesses, and a third uses the bystander's name."""
    # The speakers do not reply to outsiders, so check the outsiders' key and wire format against a real heartbeat.
    with traffic.Sniffer(testbed.owner.ns, protocol=0x0800) as sniffer:
        heartbeats = testbed.wait(lambda: [frame[42:] for _, frame in list(sniffer.frames) if frame[42:].startswith(outside_host.MAGIC)], "a heartbeat")
    assert (outside_host.RECIPIENT, testbed.owner.name.encode()) in outside_host.decode(outside_host.gossip_key(testbed.cluster), heartbeats[0])[1]

    records = outside_host.hostile_records(testbed.cluster.nodes, [path.vip for path in testbed.layer2])
    names = "ghost1", "ghost2", testbed.bystander.name
    outsiders = {name: outside_host.Outsider(testbed.cluster, testbed.cluster.client(f"outsider-{name}"), name, records) for name in names}
    with testbed.undisturbed(), contextlib.ExitStack() as stack:
        for item in outsiders.values():
            stack.enter_context(item)
        time.sleep(OBSERVE_S)
    assert not {name: item.accepted_by for name, item in outsiders.items() if item.accepted_by}


# The accepted exception.


@pytest.mark.full
def test_doctor_recognizes_a_pause(testbed):
    """A pause of the owner that outlasts the pause grace drops the connections of its VIPs."""
    def advises(_code, output):
        return re.search(rf"^\w+ .*(?=.*{testbed.owner.name})(?=.*pause).*(\n.*)?heartbeatTimeout", output, re.M)

    with cases.paused(testbed, testbed.owner):
        time.sleep(7)
    testbed.wait_plugin("doctor", advises, 30)
