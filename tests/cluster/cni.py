# SPDX-License-Identifier: Apache-2.0
"""The data paths of CNI plugins, built with iproute2 and nftables.

Each function reproduces the part of a plugin that decides where a packet and its reply travel, and which source IP a
policy engine sees. The overlay and the NetworkPolicy follow Flannel with kube-router's policy controller. The host
firewall and direct server return follow Cilium.
"""

import contextlib
import ipaddress
import itertools

TUNNEL = "flannel.1"
TUNNEL_PORT = 8472
TUNNEL_MTU = 1450
_numbers = itertools.count()


@contextlib.contextmanager
def rules(ns, hook, text, family="inet", priority=-1, kind="filter"):
    """Installs nftables rules, separated by semicolons, in a new table for the duration of the block."""
    table = f"table {family} test{next(_numbers)}"
    ns.run(["nft", f"{table} {{ chain test {{ type {kind} hook {hook} priority {priority}; {text}; }}; }}"])
    try:
        yield
    finally:
        ns.run(["nft", f"add {table}; delete {table}"])  # a power loss may have removed the table


def nft_set(items):
    return "{ %s }" % ", ".join(map(str, items))


def tunnel_ips(plan):
    """Returns the IPv4 and IPv6 address of a node's tunnel: the first address of each of its pod CIDRs."""
    return [str(ipaddress.ip_network(cidr)[0]) for cidr in (plan.pod_cidr4, plan.pod_cidr6)]


def _tunnel_mac(plan):
    return f"02:cc:00:00:00:{plan.index:02x}"


def _other_plans(node):
    return [plan for plan in node.cluster.node_plans if plan is not node.plan]


def create_tunnel(node):
    """Routes the other nodes' pod CIDRs through VXLAN. kube-proxy then masquerades traffic for a remote pod to the
    tunnel's IP instead of the node IP.
    """
    ip4, ip6 = tunnel_ips(node.plan)
    node.ns.ip(
        f"link add {TUNNEL} address {_tunnel_mac(node.plan)} mtu {TUNNEL_MTU} "
        f"type vxlan id 1 local {node.plan.ip4} dev eth0 dstport {TUNNEL_PORT} nolearning",
        f"address add {ip4}/32 dev {TUNNEL}",
        f"address add {ip6}/128 dev {TUNNEL} nodad",
        f"link set {TUNNEL} up",
    )
    for other in _other_plans(node):
        node.ns.run(["bridge", "fdb", "add", _tunnel_mac(other), "dev", TUNNEL, "dst", other.ip4])
        for option, ip, cidr in zip(("", "-6 "), tunnel_ips(other), (other.pod_cidr4, other.pod_cidr6)):
            node.ns.ip(
                f"{option}neighbor add {ip} lladdr {_tunnel_mac(other)} dev {TUNNEL} nud permanent",
                f"{option}route add {cidr} via {ip} dev {TUNNEL} onlink",
            )


def install_pod_rules(node):
    """Masquerades traffic that leaves the pod network, and drops pod traffic that conntrack classifies as invalid."""
    plan = node.cluster.plan
    node.ns.run(["nft", "-f", "-"], input=f"""
        add table inet cni
        delete table inet cni
        table inet cni {{
            chain postrouting {{
                type nat hook postrouting priority 101
                ip saddr {plan.pod_cidr4} ip daddr != {plan.pod_cidr4} masquerade
                ip6 saddr {plan.pod_cidr6} ip6 daddr != {plan.pod_cidr6} masquerade
            }}
            chain forward {{
                type filter hook forward priority 0
                iifname "pod*" ct state invalid drop
                oifname "pod*" ct state invalid drop
            }}
        }}
    """)


def network_policy(node, allowed=(), port=8080):
    """Enforces an ingress NetworkPolicy with the ipBlock peers `allowed` for the node's pods that listen on `port`.

    The policy applies after DNAT and before masquerading. It sees the original source IP if the packet entered the
    cluster on this node, and the tunnel IP of the entry node otherwise. The node itself always reaches its pods.
    """
    match = f'oifname "pod*" tcp dport {port} ct state new'
    accepted = [f"{match} {'ip6' if ':' in cidr else 'ip'} saddr {cidr} accept" for cidr in allowed]
    return rules(node.ns, "forward", "; ".join([*accepted, f"{match} drop"]))


@contextlib.contextmanager
def direct_server_return(vips, pods):
    """Serves port 80 of the IPv4 `vips` like a proxy that acts before netfilter and uses direct server return. `pods` is
    {node: pod IP}.

    The entry node hashes a connection to a pod and routes its packets unchanged to that pod's node, which translates
    them and replies to the client from its own MAC address.
    """
    match = f"ip daddr {nft_set(vips)} tcp dport 80"
    with contextlib.ExitStack() as stack:
        for node, pod_ip in pods.items():
            select = "; ".join(
                f"{match} jhash ip saddr . tcp sport mod {len(pods)} seed 1 == {index} fwd ip to {other.plan.ip4} device eth0"
                for index, other in enumerate(pods)
                if other is not node
            )
            stack.enter_context(rules(node.ns, "prerouting", f"{match} dnat to {pod_ip}:8080", "ip", -130, "nat"))
            stack.enter_context(rules(node.ns, "ingress device eth0", select, "netdev"))
        yield
