# SPDX-License-Identifier: Apache-2.0
"""One router with a session of every type, each on its own link.

A cell is (session, family, auth). session is ibgp, ebgp or multihop. family is v4, v6, dual (both families over an IPv4
session), v4-over-v6 (both over an IPv6 session, with IPv6 next hops) or unnumbered (link-local addresses learned from
router advertisements).
"""

import itertools

from tests.cluster.netns import Netns
from tests.support.bgp.probe import Probe
from tests.support.bgp.routers import ASN, ROUTERS

PASSWORD = "secret-of-the-wire"
NUMBERED = list(
    itertools.product(("ibgp", "ebgp", "multihop"), ("v4", "v6", "dual", "v4-over-v6"), ("plain", "md5"))
)
UNNUMBERED = [("ebgp", "unnumbered", "plain")]
FAMILIES = {"v4": "4", "v6": "6"}


def cells_of(kind):
    return NUMBERED + (UNNUMBERED if kind in ("frr", "bird") else [])


class Cell:
    def __init__(self, number, session, family, auth):
        self.id = number
        self.session, self.family, self.auth = session, family, auth
        self.name = f"{session}-{family}-{auth}"
        self.interface = f"c{number}"
        self.families = FAMILIES.get(family, "46")
        self.over_v6 = family in ("v6", "v4-over-v6", "unnumbered")
        self.my_asn = ASN if session == "ibgp" else 4200000000 + number
        net4, net6 = (10, f"fd66:0:0:{number}") if session != "multihop" else (11, f"fd77:0:0:{number}")
        self.local4, self.remote4 = f"{net4}.66.{number}.1", f"{net4}.66.{number}.2"
        self.local6, self.remote6 = f"{net6}::1", f"{net6}::2"
        self.local, self.remote = (self.local6, self.remote6) if self.over_v6 else (self.local4, self.remote4)
        self.prefixes = []
        if "4" in self.families:
            self.prefixes.append(f"198.18.{number}.1/32")
        if "6" in self.families:
            self.prefixes.append(f"2001:db8:f:{number}::1/128")
        self.communities = [f"65000:{number}", f"large:65000:1:{number}"]

    def peer(self):
        """Returns the peer configuration with which bgp_probe, the BGP engine under test, opens this session."""
        config = {
            "name": self.name,
            "my_asn": self.my_asn,
            "port": 179,
            "hold": "9s",
            "keepalive": "3s",
            "connect": "1s",
            "router_id": f"10.99.0.{self.id}",
            "password": PASSWORD if self.auth == "md5" else "",
            "dual_stack": len(self.families) == 2,
            "ebgp_multihop": self.session == "multihop",
        }
        if self.family == "unnumbered":
            return {**config, "interface": self.interface, "dynamic_asn": "external"}
        source = {"source": self.local} if self.session == "multihop" else {}
        return {**config, **source, "address": self.remote, "peer_asn": ASN}

    def neighbor(self):
        """Returns the router's side of the session configuration."""
        return {
            "address": "" if self.family == "unnumbered" else self.local,
            "interface": self.interface,
            "local": self.remote,
            "asn": self.my_asn,
            "families": self.families,
            "password": PASSWORD if self.auth == "md5" else "",
            "multihop": self.session == "multihop",
            "enh": self.family in ("v4-over-v6", "unnumbered"),
        }

    def routes(self, local_pref=150):
        return [
            {"prefix": p, "local_pref": local_pref, "communities": self.communities} for p in self.prefixes
        ]


def add_link(local_ns, remote_ns, name, cell=None):
    """Links two namespaces with a veth pair called `name` at both ends. Assigns the IP addresses of `cell`, if given."""
    local_ns.ip(f"link add {name} type veth peer name {name} netns {remote_ns.path}")
    for ns, ends in ((local_ns, ("local4", "local6")), (remote_ns, ("remote4", "remote6"))):
        if cell and cell.family != "unnumbered":
            ns.ip(
                f"address add {getattr(cell, ends[0])}/24 dev {name}",
                f"address add {getattr(cell, ends[1])}/64 dev {name} nodad",
            )
        ns.ip(f"link set {name} addrgenmode eui64" if not cell else f"link set {name} up", f"link set {name} up")


class Matrix:
    def __init__(self, kind, cells=None, listen=None):
        self.kind = kind
        self.cells = [Cell(i + 1, *c) for i, c in enumerate(cells or cells_of(kind))]
        self.local_ns, self.transit_ns, self.remote_ns = (Netns.create(f"{kind}-{n}") for n in ("probe", "middle", "router"))
        for ns in (self.local_ns, self.transit_ns, self.remote_ns):
            # Disable DAD so that link-local addresses are usable immediately.
            ns.sysctls({"net.ipv6.conf.default.accept_dad": 0, "net.ipv6.conf.all.forwarding": 1 if ns is not self.local_ns else 0})
        self._add_links()
        self.router = ROUTERS[kind](self.remote_ns, [c.neighbor() for c in self.cells])
        self.probe = Probe(self.local_ns, *(["--listen", str(listen)] if listen else []))

    def _add_links(self):
        for cell in self.cells:
            if cell.session != "multihop":
                add_link(self.local_ns, self.remote_ns, cell.interface, cell)
        if any(c.session == "multihop" for c in self.cells):
            self._multihop()

    def _multihop(self):
        multihop = [c for c in self.cells if c.session == "multihop"]
        self.transit_ns.sysctls({"net.ipv4.ip_forward": 1})
        for ns, name, host in ((self.local_ns, "left", 1), (self.remote_ns, "right", 2)):
            add_link(ns, self.transit_ns, name)
            ns.ip(f"address add 10.{78 + host}.0.1/24 dev {name}", f"address add fd78:{host}::1/64 dev {name} nodad")
            self.transit_ns.ip(
                f"address add 10.{78 + host}.0.254/24 dev {name}",
                f"address add fd78:{host}::fe/64 dev {name} nodad",
            )
        for cell in multihop:
            for ns, name, host, ip4, ip6 in (
                (self.local_ns, "left", 1, cell.local4, cell.local6),
                (self.remote_ns, "right", 2, cell.remote4, cell.remote6),
            ):
                ns.ip(f"address add {ip4}/32 dev {name}", f"address add {ip6}/128 dev {name} nodad")
                self.transit_ns.ip(f"route add {ip4}/32 via 10.{78 + host}.0.1", f"-6 route add {ip6}/128 via fd78:{host}::1")
        for ns, host in ((self.local_ns, 1), (self.remote_ns, 2)):
            ns.ip(f"route add 11.66.0.0/16 via 10.{78 + host}.0.254", f"-6 route add fd77::/16 via fd78:{host}::fe")
        # The router needs these routes to resolve the BGP next hops of the multihop sessions.
        self.remote_ns.ip("route add 10.79.0.0/24 via 10.80.0.254", "-6 route add fd78:1::/64 via fd78:2::fe")

    def start(self):
        self.router.start()
        self.probe.peers(*(c.peer() for c in self.cells))
        for cell in self.cells:
            self.probe.routes(cell.name, *cell.routes())

    def cell(self, session, family, auth):
        return next(c for c in self.cells if (c.session, c.family, c.auth) == (session, family, auth))

    def close(self):
        try:
            self.probe.close()
        finally:
            self.router.close()
            for ns in (self.local_ns, self.transit_ns, self.remote_ns):
                ns.close()
