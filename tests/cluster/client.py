# SPDX-License-Identifier: Apache-2.0
"""A host on the LAN that is not a node, such as a client or router."""

import re

from . import netns


class Client:
    """A network namespace with one interface on the LAN. run() executes a command in that namespace."""

    def __init__(self, cluster, name):
        self.name = name
        self.ip4, self.ip6 = cluster.plan.next_client()
        self.ns = netns.Netns.create(name)
        self.ns.sysctls(
            {
                "net.ipv4.conf.all.accept_redirects": 0,
                "net.ipv4.conf.default.accept_redirects": 0,
                "net.ipv6.conf.all.accept_redirects": 0,
                "net.ipv6.conf.default.accept_redirects": 0,
                "net.ipv6.conf.default.accept_ra": 0,
                # Accept gratuitous ARP.
                "net.ipv4.conf.default.arp_accept": 1,
            }
        )
        self.port = cluster.lan.plug(self.ns, addresses=[f"{self.ip4}/16", f"{self.ip6}/64"])
        self.prefix = self.ns.prefix()

    def run(self, argv, **kwargs):
        return self.ns.run(argv, **kwargs)

    def curl(self, address, port=80, path="/", timeout=3.0):
        """Sends an HTTP GET and returns the response body, or None if the request fails or exceeds `timeout` seconds."""
        host = f"[{address}]" if ":" in address else address
        url = f"http://{host}:{port}{path}"
        result = self.run(["curl", "-gsf", "-m", str(timeout), url], check=False)
        return result.stdout if result.returncode == 0 else None

    def arping(self, address, timeout=1.0):
        """Returns the source MAC address of each reply to one ARP request within `timeout` seconds."""
        result = self.run(["arping", "-c", "1", "-w", str(timeout), "-I", "eth0", address], check=False)
        return re.findall(r"from ([0-9a-f:]{17})", result.stdout)

    def ndisc(self, address, timeout_ms=1000):
        """Returns the MAC addresses that replied to a neighbor solicitation."""
        argv = ["ndisc6", "-m", "-q", "-r", "1", "-w", str(timeout_ms), address, "eth0"]
        result = self.run(argv, check=False)
        return [match.lower() for match in re.findall(r"([0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5})", result.stdout)]

    def flush_neighbors(self):
        """Flushes the cached MAC addresses. Open connections may add new entries before this method returns.

        Incomplete entries stay: deleting one would fail the connections that wait for it, with EHOSTUNREACH.
        """
        resolved = "nud reachable nud stale nud delay nud probe".split()
        for family in ("-4", "-6"):
            result = self.run(["ip", family, "neigh", "flush", "dev", "eth0", *resolved], check=False)
            assert result.returncode == 0 or "Flush not complete" in result.stdout + result.stderr, result

    def neighbor(self, address):
        """Returns the MAC address that the client's neighbor cache holds for the IP `address`, or None."""
        text = self.run(["ip", "neigh", "show", "to", address, "dev", "eth0"]).stdout
        match = re.search(r"lladdr ([0-9a-f:]{17})", text)
        return match.group(1) if match else None

    def stop(self):
        self.ns.close()
