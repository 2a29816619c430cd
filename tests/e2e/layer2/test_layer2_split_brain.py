# SPDX-License-Identifier: Apache-2.0
"""Speakers that cannot reach each other over IP, or at all."""

import contextlib
import re
import time

import pytest

from tests.cluster import Cluster
from tests.cluster.node import Node
from tests.e2e.cli.status_output import cli, wait_output
from tests.e2e.lab import Lab, install
from tests.e2e.layer2.announcements import announce_service, statuses

NAT_IP4, NAT_IP6 = "10.0.2.15", "fd00:2::15"  # VirtualBox gives every virtual machine this IPv4 address.


def status_writes(cluster):
    pattern = r'(?m)^apiserver_request_total.*"servicel2statuses".*verb="(?:POST|PUT|PATCH|APPLY|DELETE)".* (\d+)$'
    return sum(map(int, re.findall(pattern, cluster.kubectl("get", "--raw", "/metrics"))))


def assert_no_status_writes(cluster):
    """Watches for longer than the interval at which an owner checks the other owners' pods."""
    before = status_writes(cluster)
    time.sleep(12)
    assert before > 0 and status_writes(cluster) == before


@contextlib.contextmanager
def separated(cluster):
    """Makes the switch drop gossip, heartbeats and their Ethernet fallback."""
    rules = "ether type 0x88b5 drop; udp dport { 7946, 7947 } drop; tcp dport 7946 drop"
    cluster.lan.ns.run(["nft", "-f", "-"], input=f"table bridge split {{ chain c {{ type filter hook forward priority 0; {rules}; }}; }}\n")
    try:
        yield
    finally:
        cluster.lan.ns.run(["nft", "delete", "table", "bridge", "split"])


def test_three_owners_are_reported_without_a_loop_of_writes(lab):
    address = announce_service(lab)
    with separated(lab.cluster):
        lab.wait(lambda: len(set(lab.cluster.client().arping(address))) == len(statuses(lab)) == 3, 60, "three owners")
        time.sleep(3)
        assert_no_status_writes(lab.cluster)
        output = wait_output(lab, ["status"], 1, "split brain")
        assert "resolved" not in output + cli(lab.cluster, "why", f"{lab.namespace}/web")[1]
    lab.wait(lambda: [lab.cluster.node(item["status"]["node"]) for item in statuses(lab)] == [lab.owner(address)], 60, "one owner with one status object")
    wait_output(lab, ["status"], 0)


@pytest.mark.parametrize("names", [("node1", "node2", "node3"), ("node2", "node3")], ids=["all", "two"])
def test_nodes_with_the_same_node_ip_elect_one_owner(monkeypatch, names):
    """The kubelets select an interface that leads nowhere. Everything else uses eth0."""
    agent_config = Node.agent_config

    def with_nat_ip(node):
        config = agent_config(node)
        if node.name in names:
            node.ns.ip("link add nat0 up type veth peer name gateway", "link set gateway up", f"address add {NAT_IP4}/24 dev nat0",
                       f"address add {NAT_IP6}/64 dev nat0 nodad")
            config["node"].update(ip4=NAT_IP4, ip6=NAT_IP6)
        return config

    monkeypatch.setattr(Node, "agent_config", with_nat_ip)
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        lab = Lab(cluster)
        addresses = [announce_service(lab)]
        for index in range(5):
            lab.service(f"web{index}", selector={"app": "web"})
            addresses += lab.wait_addresses(f"web{index}")
        for address in addresses:
            lab.wait_single_owner(address)
        time.sleep(3)
        assert_no_status_writes(cluster)
        assert all(lab.owner(address) and cluster.client().curl(address) for address in addresses)
        for command in "status", "doctor":
            wait_output(lab, [command], 1, NAT_IP4, "--node-ip")
