# SPDX-License-Identifier: Apache-2.0
"""Blocks the ports between the speakers."""

import contextlib

from tests.e2e.lab import SYSTEM

HEARTBEATS, GOSSIP, GOSSIP_TCP = "udp dport 7947", "udp dport 7946", "tcp dport 7946"


@contextlib.contextmanager
def blocked_ports(nodes, ports, hooks):
    """Drops traffic to the ports on these nodes, in the given nftables hooks (input, output)."""
    rules = "; ".join(f"{port} drop" for port in ports)
    table = "".join(f"chain {hook} {{ type filter hook {hook} priority -300; {rules}; }}\n" for hook in hooks)
    try:
        for node in nodes:
            node.ns.run(["nft", "-f", "-"], input=f"table inet firewall {{\n{table}}}\n")
        yield
    finally:
        for node in nodes:
            node.ns.run(["nft", "delete", "table", "inet", "firewall"], check=False)


def event_messages(lab, reason):
    return [e["message"] for e in lab.api.list("Event", SYSTEM) if e["reason"] == reason]
