# SPDX-License-Identifier: Apache-2.0
"""Pod networking: a namespace, a routed point-to-point link and addresses per pod.

There is no bridge, so pod traffic passes the node's conntrack and kube-proxy rules in both directions.
"""

import ipaddress
import itertools

from . import netns

GATEWAY4 = "169.254.1.1"
GATEWAY6 = "fe80::1"


class PodNetwork:
    """Allocates one node's pod IPs and links. `state` is a directory that survives a reboot."""

    def __init__(self, pod_cidr4, pod_cidr6, mtu, link_prefix, state):
        self._mtu, self._link_prefix = mtu, link_prefix
        self._net4 = ipaddress.ip_network(pod_cidr4)
        self._net6 = ipaddress.ip_network(pod_cidr6)
        self._used = set()
        # Round-robin allocation delays the reuse of a deleted pod's IP. As with the host-local plugin, it continues
        # after a reboot.
        self._last = state / "last_pod_number"
        skip = int(self._last.read_text() or 1) - 1 if self._last.exists() else 0
        self._candidates = itertools.islice(itertools.cycle(range(2, 254)), skip, None)
        self._node_ns = netns.Netns.current("node")

    def attach(self, name):
        """Creates a pod's network namespace and link; blocks until done. Returns (namespace, host number within the pod
        CIDR, [pod IPs]).
        """
        number = next(number for number in itertools.islice(self._candidates, 252) if number not in self._used)
        self._used.add(number)
        self._last.write_text(f"{number:3}")
        address4, address6 = str(self._net4[number]), str(self._net6[number])
        ns = netns.Netns.create(name)
        link = f"{self._link_prefix}{number}"
        self._node_ns.ip(
            f"link add {link} mtu {self._mtu} type veth peer name eth0 mtu {self._mtu} netns {ns.path}",
            f"address add {GATEWAY4}/32 dev {link}",
            f"address add {GATEWAY6}/64 dev {link} nodad",
            f"link set {link} up",
        )
        ns.ip(
            f"address add {address4}/32 dev eth0",
            f"address add {address6}/128 dev eth0 nodad",
            "link set eth0 up",
            f"route add default via {GATEWAY4} dev eth0 onlink",
            f"-6 route add default via {GATEWAY6} dev eth0",
        )
        self._node_ns.ip(f"route add {address4}/32 dev {link}", f"-6 route add {address6}/128 dev {link}")
        return ns, number, [address4, address6]

    def detach(self, ns, number):
        self._node_ns.ip(f"link delete {self._link_prefix}{number}")
        ns.close()
        self._used.discard(number)
