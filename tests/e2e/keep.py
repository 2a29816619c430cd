"""Helpers for tests of keepConnections."""

import os

from tests.cluster import traffic
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.test_bgp_drain import set_label

CONNECTIONS, EACH_S = (1000, 1.0) if os.environ.get("METALLB_SOAK") else (60, 0.1)


def peers(node):
    """The nodes that a node asks, as the kernel has them."""
    text = node.ns.run(["nft", "list", "chain", "ip6", "metallb", "ask"], check=False).stdout
    return [line for line in text.splitlines() if "dup to" in line]


def tables(node):
    text = node.ns.run(["nft", "list", "tables"]).stdout
    return [line for line in text.splitlines() if line.endswith(" metallb")]


def packets(node, counter):
    """Counted so far by one of the rules' counters, both families together."""
    text = "".join(
        node.ns.run(["nft", "list", "counter", family, "metallb", counter], check=False).stdout for family in ("ip", "ip6")
    )
    words = text.split()
    return sum(int(words[i + 1]) for i, word in enumerate(words) if word == "packets")


def wait_rules(cluster):
    others = len(cluster.nodes) - 1
    cluster.wait_for(lambda: all(len(peers(node)) == others for node in cluster.nodes), 30, "rules on all nodes")


def set_keeping(cluster, on):
    cluster.api.patch("MetalLB", "metallb", {"spec": {"keepConnections": on or None}}, SYSTEM)

    def done():
        pods = cluster.pods(SYSTEM, component="speaker")
        return all(("--keep-connections=true" in pod["spec"]["containers"][0]["args"]) == on for pod in pods)

    cluster.wait_for(done, 60, "speakers replaced")
    wait_installed(cluster)


def wait_known(lab, address):
    """The rules follow the Services within a second or so."""

    def known():
        sets = [node.ns.run(["nft", "list", "set", "ip", "metallb", "services"], check=False) for node in lab.cluster.nodes]
        return all(f"{address} . 80" in found.stdout for found in sets)

    lab.wait(known, 10, f"{address} in all rules")


def streams(client, addresses):
    return traffic.Streams(client, [(address, 80) for address in addresses], CONNECTIONS, each=EACH_S)


def move(lab, address):
    """To another node, and the node that it was on is free again."""
    node = lab.wait_answering(address)
    set_label(lab, node, "")
    lab.wait(lambda: lab.owner(address) not in (node, None), 30, "the address on another node")
    lab.wait(lambda: lab.cluster.client().neighbour(address) != node.mac, 30, "the client sending to the new node")
    return node
