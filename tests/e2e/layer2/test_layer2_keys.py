# SPDX-License-Identifier: Apache-2.0
"""Gossip key rotation: each VIP keeps a single owner while the new key reaches the nodes at different times."""

import base64
import os
import secrets
import time

import pytest

from tests.cluster import traffic
from tests.e2e.lab import SYSTEM, wait_installed
from tests.kubeadm import docs
from tests.kubeadm.node import run_shell

SOAK = os.environ.get("METALLB_SOAK") == "1"
DELAYS_S = (0, 10, 20) if SOAK else (0, 4, 8)  # the kubelet's Secret update delay, per node
PROPAGATION_S = DELAYS_S[-1] + 25  # adds the speaker's polling interval (up to 15 s) and gossip's failure detection
MAX_OVERLAP_S = 2  # a terminating speaker keeps replying until its successor does
MAX_GAP_S = 3


@pytest.fixture(name="addresses")
def _addresses(lab):
    """Creates enough Services for all three nodes to own VIPs."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=2, anti_affinity=True)  # one backend survives a node failure
    for i in range(8):
        lab.service(f"web{i}", selector={"app": "web"})
    found = [lab.wait_addresses(f"web{i}")[0] for i in range(8)]
    for address in found:
        lab.wait_single_owner(address)
    for node, delay in zip(lab.cluster.nodes, DELAYS_S):
        node.delay_secrets(delay)
    yield found
    for node in lab.cluster.nodes:
        node.delay_secrets(0)


def new_key(lab, key=None):
    key = base64.b64encode(secrets.token_bytes(16)).decode() if key is None else key
    lab.api.patch("Secret", "memberlist", {"stringData": {"secretkey": key}}, SYSTEM)


def declared_dead(lab, since):
    """Returns the nodes that any speaker has declared dead since the timestamp `since`, by gossip or heartbeats."""
    lines = [line for _, line in lab.log_lines("speaker-") if isinstance(line, dict)]
    lines = [line for line in lines if line["msg"] == "gossip: node left or died"]
    lines += lab.node_transitions("Down", "Restarting", "Stopped", "GossipOnly")
    return {line["node"] for line in lines if line["ts"] >= since}


def assert_stable_owners(lab, addresses, change, restarting=None):
    """Runs change() and checks that each VIP keeps its owner while the new key reaches the nodes. `restarting` is the
    node whose speaker stops or starts.
    """
    owners = {address: lab.wait_single_owner(address) for address in addresses}
    since = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + 1))
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:
        time.sleep(1.5)
        change()
        time.sleep(PROPAGATION_S)
    assert declared_dead(lab, since) <= {restarting and restarting.name}
    assert {address: lab.wait_single_owner(address) for address in addresses} == owners, "a VIP moved"
    for address, owner in owners.items():
        macs = {mac for _, mac in probe.replies[address]}
        if restarting == owner:
            assert probe.longest_overlap(address) < MAX_OVERLAP_S, (address, macs)
        else:
            assert macs == {owner.mac}, (address, macs)
        assert probe.longest_gap(address) < MAX_GAP_S, address


def connected(lab, node):
    """Reports whether the node's speaker exchanges both gossip and heartbeats with the other two speakers."""
    lines = [line for _, line in lab.log_lines(lab.speaker(node.name)["pod"]) if isinstance(line, dict)]
    joined = {line["node"] for line in lines if line["msg"] == "gossip: node joined"}
    return [peer["state"] for name, peer in lab.peer_health(node).items() if name in joined] == ["Up"] * 2


def restart_speaker(lab, node):
    """Replaces the node's speaker pod. A new pod mounts the current Secrets without delay."""
    pods = lab.cluster.pods(SYSTEM, component="speaker")
    (name,) = [pod["metadata"]["name"] for pod in pods if pod["spec"].get("nodeName") == node.name]
    lab.api.delete("Pod", name, SYSTEM)
    lab.wait(lambda: not lab.api.get("Pod", name, SYSTEM), 20, "deletion of the speaker pod")
    wait_installed(lab.cluster)


def test_key_changed_while_a_speaker_restarts(lab, addresses):
    last = lab.cluster.nodes[-1]

    def change():
        new_key(lab)
        time.sleep(2)
        restart_speaker(lab, last)

    old = lab.api.get("Secret", "memberlist", SYSTEM)["data"]["secretkey"]
    assert_stable_owners(lab, addresses, change, restarting=last)
    assert lab.api.get("Secret", "memberlist-keys", SYSTEM)["data"]["key2"] == old

    # An empty key disables neither gossip nor heartbeats, even for a speaker that starts with it.
    new_key(lab, "")
    restart_speaker(lab, last)
    lab.wait(lambda: connected(lab, last), 20, "gossip and heartbeats with the others")
    new_key(lab)


def test_compromised_key_is_revoked(lab, addresses):
    """Follows docs/how-to/maintenance.md."""
    rotate, *revoke = docs.commands("how-to/maintenance", "Rotate the gossip key")

    def keys():
        return set(((lab.api.get("Secret", "memberlist-keys", SYSTEM) or {}).get("data") or {}).values())

    old = lab.api.get("Secret", "memberlist", SYSTEM)["data"]["secretkey"]
    assert_stable_owners(lab, addresses, lambda: run_shell([], rotate, lab.cluster.kubectl_env()))
    assert old in keys()
    for line in *revoke, f"kubectl -n {SYSTEM} rollout status daemonset speaker --timeout=3m":
        run_shell([], line, lab.cluster.kubectl_env())
    assert old not in keys()
    lab.wait(lambda: all(connected(lab, node) for node in lab.cluster.nodes), 20, "gossip and heartbeats with the new key")
    assert all(lab.wait_single_owner(address) for address in addresses)


def test_secret_deleted_and_recreated(lab, addresses):
    before = lab.api.get("Secret", "memberlist", SYSTEM)["data"]

    def change():
        lab.api.delete("Secret", "memberlist", SYSTEM)
        secret = lab.wait(lambda: lab.api.get("Secret", "memberlist", SYSTEM), 30, "the Secret to be recreated")
        assert secret["data"] != before

    assert_stable_owners(lab, addresses, change)


def test_key_changed_while_a_node_joins(lab, addresses):
    joining = lab.cluster.nodes[0]
    joining.kill()
    lab.wait(lambda: all(lab.owner(a) not in (None, joining) for a in addresses), 60, "failover to the other nodes")

    def change():
        new_key(lab)
        time.sleep(1)
        joining.start()
        wait_installed(lab.cluster)

    assert_stable_owners(lab, addresses, change, restarting=joining)
