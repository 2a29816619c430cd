# SPDX-License-Identifier: Apache-2.0
"""A substitute for frr-k8s on one node: FRR, configured from the spec of an FRRConfiguration.

This module implements the documented meaning of the fields that select prefixes, neighbors and path attributes. All
inbound routes are denied.
"""

from tests.support.bgp.routers import Frr

FAMILIES = (("ip", "ipv4", "."), ("ipv6", "ipv6", ":"))


class NodeFrr(Frr):
    """bgpd of one node."""

    def __init__(self, ns, spec, router_id):
        (self.router,) = spec["bgp"]["routers"]
        self.router_id = self.router.get("id", router_id)
        super().__init__(ns, self.router["neighbors"], self.router["asn"])

    def config(self):
        lines = ["hostname node"]
        for neighbor in self.router["neighbors"]:
            lines += _out_filter(neighbor, self.asn)
        lines += ["route-map in deny 1", "exit", f"router bgp {self.asn}", f" bgp router-id {self.router_id}"]
        lines += [" no bgp ebgp-requires-policy", " no bgp default ipv4-unicast", " no bgp network import-check"]
        for neighbor in self.router["neighbors"]:
            lines += _session(neighbor)
        for _, family, separator in FAMILIES:
            lines.append(f" address-family {family} unicast")
            lines += [f"  network {prefix}" for prefix in self.router.get("prefixes", []) if separator in prefix]
            for neighbor in self.router["neighbors"]:
                address = neighbor["address"]
                if neighbor.get("dualStackAddressFamily") or separator in address:
                    lines += [f"  neighbor {address} {option}" for option in ("activate", "route-map in in")]
                    lines.append(f"  neighbor {address} route-map {address}-out out")
            lines.append(" exit-address-family")
        return "\n".join(lines) + "\n"


def _session(neighbor):
    address = neighbor["address"]
    remote = neighbor.get("asn") or neighbor["dynamicASN"]
    lines = [f" neighbor {address} remote-as {remote}", f" neighbor {address} port {neighbor['port']}"]
    if "localASN" in neighbor:
        lines.append(f" neighbor {address} local-as {neighbor['localASN']} no-prepend replace-as")
    if "password" in neighbor:
        lines.append(f" neighbor {address} password {neighbor['password']}")
    if "sourceaddress" in neighbor:
        lines.append(f" neighbor {address} update-source {neighbor['sourceaddress']}")
    lines.append(f" neighbor {address} timers connect {neighbor.get('connectTime', '120s').rstrip('s')}")
    return lines


def _out_filter(neighbor, asn):
    """Returns the outbound route map: entries that set attributes and fall through, then the allowed prefixes."""
    advertise, name = neighbor["toAdvertise"], f"{neighbor['address']}-out"
    entries = []
    for item in advertise.get("withLocalPref", []):
        entries.append((item["prefixes"], [f"set local-preference {item['localPref']}", "on-match next"]))
    for item in advertise.get("withAsPathPrepend", []):
        entries.append((item["prefixes"], ["set as-path prepend" + f" {neighbor.get('localASN', asn)}" * item["asPathPrepend"], "on-match next"]))
    for item in advertise.get("withCommunity", []):
        kind, value = "community", item["community"]
        if value.startswith("large:"):
            kind, value = "large-community", value.removeprefix("large:")
        entries.append((item["prefixes"], [f"set {kind} {value} additive", "on-match next"]))
    entries.append((advertise["allowed"].get("prefixes", []), []))
    lines, number = [], 0
    for prefixes, actions in entries:
        for match, _, separator in FAMILIES:
            selected = [prefix for prefix in prefixes if separator in prefix]
            if not selected:
                continue
            number += 1
            plist = f"{name}-{number}"
            lines += [f"{match} prefix-list {plist} permit {prefix}" for prefix in selected]
            lines += [f"route-map {name} permit {number}", f" match {match} address prefix-list {plist}"]
            lines += [f" {action}" for action in actions] + ["exit"]
    return lines or [f"route-map {name} deny 1", "exit"]
