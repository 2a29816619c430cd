# SPDX-License-Identifier: Apache-2.0
"""FRR, BIRD, GoBGP and ExaBGP as routers in a namespace, behind a common interface.

A neighbor is a dict: name, address (the speaker's; "" if unnumbered), interface, asn (the speaker's), local (the
router's address), families ("4", "6", "46"), password, multihop, enh (extended next hop), old (two-octet ASNs), gr
(graceful restart), bfd (enables BFD; for FRR a profile name or ""), active (the router connects too),
ttl_security (hops), stock (the router keeps its default timers and behavior).
A route is a dict: next_hops, as_path, local_pref, communities, large.
"""

import contextlib
import ipaddress
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from tests.support import evidence
from tests.support.bgp.probe import wait_for

ASN = 65000


class Router:
    def __init__(self, ns, neighbors, asn=ASN, bfd=""):
        self.ns = ns
        self.neighbors = neighbors
        self.bfd = bfd  # BFD configuration text; "" disables BFD
        self.asn = asn
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="bgp-router-"))
        self._evidence = contextlib.ExitStack()
        self._evidence.enter_context(evidence.logs(self.dir, "*.log", "*.conf"))
        self.processes = []

    def spawn(self, argv, log, **kwargs):
        with open(self.dir / log, "ab") as out:
            process = subprocess.Popen(
                self.ns.prefix() + argv, stdout=out, stderr=subprocess.STDOUT, cwd=self.dir, **kwargs
            )
        self.processes.append(process)
        process.named = pathlib.Path(argv[0]).name
        return process

    def process(self, name):
        return next(process for process in self.processes if process.named == name)

    def kill(self, sig=signal.SIGKILL):
        for process in self.processes:
            if process.poll() is None:
                process.send_signal(sig)
        for process in self.processes:
            process.wait(timeout=20)
        self.processes = []

    def close(self):
        self.kill()
        self._evidence.close()
        shutil.rmtree(self.dir, ignore_errors=True)

    def wait_route(self, prefix, timeout=15):
        try:
            return wait_for(prefix, lambda: self.route(prefix), timeout)
        except AssertionError:
            raise AssertionError(f"{type(self).__name__} has no {prefix}; {self.logs()}") from None

    def wait_no_route(self, prefix, timeout=15):
        wait_for(f"withdrawal of {prefix}", lambda: not self.route(prefix), timeout)

    def logs(self):
        return "".join(p.read_text(errors="replace")[-1500:] for p in self.dir.glob("*.log"))


def _documents(text):
    """Parses concatenated JSON documents."""
    decoder, at, found = json.JSONDecoder(), 0, []
    while True:
        while at < len(text) and text[at].isspace():
            at += 1
        if at >= len(text):
            return found
        value, at = decoder.raw_decode(text, at)
        found.append(value)


class Frr(Router):
    def config(self):
        lines = [
            "hostname router",
            f"router bgp {self.asn}",
            " bgp router-id 10.0.0.100",
            " no bgp ebgp-requires-policy",
            " no bgp default ipv4-unicast",
            " no bgp network import-check",
            " bgp log-neighbor-changes",
        ]
        if not any(n.get("stock") for n in self.neighbors):
            lines.append(" bgp graceful-restart notification")
        for n in self.neighbors:
            address = n["address"] or n["interface"]
            peer_as = "remote-as external" if not n["address"] else f"remote-as {n['asn']}"
            lines.append(f" neighbor {address} " + (peer_as if n["address"] else f"interface {peer_as}"))
            if n["address"] and not n.get("active") and not n.get("stock"):
                lines.append(f" neighbor {address} passive")
            if n.get("password"):
                lines.append(f" neighbor {address} password {n['password']}")
            if n.get("ttl_security"):
                lines.append(f" neighbor {address} ttl-security hops {n['ttl_security']}")
            elif n.get("multihop") and n["asn"] != self.asn:
                lines.append(f" neighbor {address} ebgp-multihop 5")
            if n.get("multihop"):
                lines.append(f" neighbor {address} update-source {n['local']}")
            if n.get("old"):
                lines.append(f" neighbor {address} dont-capability-negotiate")
            if n.get("enh") and n["address"]:
                lines.append(f" neighbor {address} capability extended-nexthop")
            if "bfd" in n:
                lines.append(f" neighbor {address} bfd" + (f" profile {n['bfd']}" if n["bfd"] else ""))
            if not n.get("stock"):
                lines += [f" neighbor {address} timers 3 {n.get('hold', 9)}", f" neighbor {address} timers connect 1"]
        for family, word in (("4", "ipv4"), ("6", "ipv6")):
            lines.append(f" address-family {word} unicast")
            for n in self.neighbors:
                if family in n["families"]:
                    lines.append(f"  neighbor {n['address'] or n['interface']} activate")
            lines.append(" exit-address-family")
        return "\n".join(lines) + "\n"

    def start(self):
        configs = {"zebra": "hostname router\n"}
        if self.bfd:
            configs["bfdd"] = f"hostname router\nbfd\n{self.bfd}\n"
        if self.neighbors:
            configs["bgpd"] = self.config()
        options = {"bgpd": ["-l", "0.0.0.0", "-l", "::"], "bfdd": ["--bfdctl", str(self.dir / "bfdd.sock")]}
        shutil.chown(self.dir, "frr", "frr")  # the daemons drop root and write here
        common = ["--vty_socket", str(self.dir), "-z", str(self.dir / "zserv")]
        for name, text in configs.items():
            (self.dir / f"{name}.conf").write_text(f"log timestamp precision 3\n{text}")
            self.spawn(
                [f"/usr/lib/frr/{name}", "-f", str(self.dir / f"{name}.conf"), "-i", str(self.dir / f"{name}.pid")]
                + common
                + ["--log", f"file:{self.dir}/{name}.log"]
                + options.get(name, []),
                f"{name}.out.log",
            )
            wait_for(f"{name}.vty", (self.dir / f"{name}.vty").exists)
        if self.neighbors:
            self._prioritize_bgpd()

    def _prioritize_bgpd(self):
        """Gives bgpd real-time priority where that is permitted, so that it responds as if it had its own machine.

        FRR 8.4 drops a session that is established in the same event loop iteration in which its start timer expires, and deletes the
        routes that graceful restart retained. The longer bgpd waits for the CPU, the likelier that is.
        """
        with contextlib.suppress(PermissionError):
            for thread in os.listdir(f"/proc/{self.process('bgpd').pid}/task"):
                os.sched_setscheduler(int(thread), os.SCHED_RR, os.sched_param(1))

    def vtysh(self, *commands):
        argv = ["vtysh", "--vty_socket", str(self.dir)]
        for command in commands:
            argv += ["-c", command]
        return self.ns.run(argv, check=False).stdout

    def route(self, prefix):
        family = "ipv6" if ":" in prefix else "ipv4"
        docs = _documents(self.vtysh(f"show bgp {family} unicast {prefix} json"))
        paths = docs[0].get("paths", []) if docs else []
        if not paths:
            return None
        path = paths[0]
        return {
            "next_hops": {hop["ip"] for hop in path["nexthops"]},
            "as_path": path["aspath"]["string"].replace("Local", ""),
            "local_pref": path.get("locPrf"),
            "communities": set(path.get("community", {}).get("list", [])),
            "large": set(path.get("largeCommunity", {}).get("list", [])),
            "stale": bool(path.get("stale")),
            "valid": bool(path.get("valid")),
        }

    def neighbor(self, address):
        docs = _documents(self.vtysh(f"show bgp neighbors {address} json"))
        return docs[0].get(address, {}) if docs else {}

    def received(self, address, notification):
        """Returns whether a neighbor has ever sent a NOTIFICATION, such as "Cease/Administrative Shutdown"."""
        lines = (self.dir / "bgpd.log").read_text(errors="replace").splitlines()
        return any(f"received from neighbor {address} " in line and notification in line for line in lines)

    def bfd_session(self, address):
        """Returns the state and counters of the BFD session with a peer, or {}."""
        found = {}
        for what in ("show bfd peers json", "show bfd peers counters json"):
            for doc in _documents(self.vtysh(what)):
                for session in doc:
                    if session.get("peer") == address:
                        found.update(session)
        return found


class Bird(Router):
    install_routes = False  # True: the router's kernel forwards along the routes, with ECMP

    def protocol(self, i, n):
        lines = [f"protocol bgp p{i} {{", f"  local {n['local'] if n['address'] else ''} as {self.asn};"]
        if n["address"]:
            lines += [f"  neighbor {n['address']} as {n['asn']};"]
            lines.append("  connect delay time 1; connect retry time 2;" if n.get("active") else "  passive;")
            if n.get("multihop"):
                lines.append(f"  multihop {n.get('ttl_security', 5)};")
            else:
                lines.append("  direct;")
        else:
            lines += ["  neighbor range fe80::/10 external;", f"  interface \"{n['interface']}\";", f"  dynamic name \"u{i}x\";"]
        if n.get("password"):
            lines.append(f"  password \"{n['password']}\";")
        if n.get("ttl_security"):
            lines.append("  ttl security on;")
        if n.get("old"):
            lines.append("  enable as4 off;")
        if "bfd" in n:
            lines.append("  bfd on;")
        if not n.get("stock"):
            lines += ["  error wait time 1, 2;", f"  hold time {n.get('hold', 9)};", "  graceful restart on;"]
        if "4" in n["families"]:
            enh = " extended next hop;" if n.get("enh") else ""
            lines.append(f"  ipv4 {{ import all; export none;{enh} import table on; }};")
        if "6" in n["families"]:
            lines.append("  ipv6 { import all; export none; import table on; };")
        return "\n".join(lines + ["}"])

    def config(self):
        unnumbered = [n["interface"] for n in self.neighbors if not n["address"]]
        radv = "".join(f'interface "{i}" {{ max ra interval 4; }};' for i in unnumbered)
        return (
            "router id 10.0.0.101;\nprotocol device { scan time 1; }\n"
            "protocol direct { ipv4; ipv6; }\n"
            + ("protocol kernel { merge paths; ipv4 { export where source = RTS_BGP; }; }\n" if self.install_routes else "")
            + ("protocol kernel { merge paths; ipv6 { export where source = RTS_BGP; }; }\n" if self.install_routes else "")
            + (f"protocol bfd {{ {self.bfd} }}\n" if self.bfd else "")
            + (f"protocol radv {{ {radv} }}\n" if radv else "")
            + "\n".join(self.protocol(i, n) for i, n in enumerate(self.neighbors))
            + "\n"
        )

    def start(self):
        (self.dir / "bird.conf").write_text(self.config())
        self.spawn(
            ["bird", "-f", "-c", str(self.dir / "bird.conf"), "-s", str(self.dir / "bird.ctl"),
             "-D", str(self.dir / "bird.log")],
            "bird.out.log",
        )
        wait_for("bird.ctl", (self.dir / "bird.ctl").exists)

    def birdc(self, *words):
        return self.ns.run(["birdc", "-s", str(self.dir / "bird.ctl"), *words], check=False).stdout

    def bfd_session(self, address):
        """Returns the state, interval and timeout (seconds) of the BFD session with a peer, or {}."""
        for line in self.birdc("show", "bfd", "sessions").splitlines():
            fields = line.split()
            if fields and fields[0] == address:
                return {"status": fields[2].lower(), "interval": float(fields[-2]), "timeout": float(fields[-1])}
        return {}

    def route(self, prefix):
        text = self.birdc("show", "route", prefix, "all")
        if "BGP.origin" not in text:
            return None
        route = {"next_hops": set(), "as_path": "", "local_pref": None, "communities": set(), "large": set()}
        for line in text.splitlines():
            key, _, value = line.strip().partition(":")
            value = value.strip()
            if key == "BGP.as_path":
                route["as_path"] = value
            elif key == "BGP.next_hop":
                route["next_hops"] = set(value.split())
            elif key == "BGP.local_pref":
                route["local_pref"] = int(value)
            elif key == "BGP.community":
                route["communities"] = {c.strip("()").replace(",", ":") for c in value.split()}
            elif key == "BGP.large_community":
                route["large"] = {
                    c.strip("() ").replace(", ", ":") for c in value.replace(") (", ")|(").split("|")
                }
        return route


class Gobgp(Router):
    port = 50051

    def start(self):
        lines = ["[global.config]", f"as = {self.asn}", 'router-id = "10.0.0.102"']
        for n in self.neighbors:
            lines += ["[[neighbors]]", "[neighbors.config]", f'neighbor-address = "{n["address"]}"', f"peer-as = {n['asn']}"]
            if n.get("password"):
                lines.append(f'auth-password = "{n["password"]}"')
            lines += ["[neighbors.transport.config]", "passive-mode = true"]
            if not n.get("stock"):
                lines += ["[neighbors.timers.config]", f"hold-time = {n.get('hold', 9)}", "keepalive-interval = 3"]
            if n.get("multihop") and n["asn"] != self.asn:
                lines += ["[neighbors.ebgp-multihop.config]", "enabled = true", "multihop-ttl = 5"]
            if n.get("gr"):
                lines += ["[neighbors.graceful-restart.config]", "enabled = true", "restart-time = 20", "notification-enabled = true"]
            for family, word in (("4", "ipv4-unicast"), ("6", "ipv6-unicast")):
                if family in n["families"]:
                    lines += ["[[neighbors.afi-safis]]", "[neighbors.afi-safis.config]", f'afi-safi-name = "{word}"']
                    if n.get("gr"):
                        lines += ["[neighbors.afi-safis.mp-graceful-restart.config]", "enabled = true"]
        (self.dir / "gobgp.toml").write_text("\n".join(lines) + "\n")
        self.spawn(
            ["gobgpd", "-f", str(self.dir / "gobgp.toml"), "--api-hosts", f"127.0.0.1:{self.port}", "--pprof-disable"],
            "gobgp.log",
        )
        wait_for("gobgpd", lambda: self.gobgp("global").returncode == 0)

    def gobgp(self, *words):
        return self.ns.run(["gobgp", "-p", str(self.port), "-j", *words], check=False)

    def route(self, prefix):
        family = "ipv6" if ":" in prefix else "ipv4"
        out = self.gobgp("global", "rib", prefix, "-a", family).stdout
        table = json.loads(out) if out.strip().startswith(("{", "[")) else {}
        paths = next(iter(table.values()), []) if isinstance(table, dict) else []
        if not paths:
            return None
        route = {"next_hops": set(), "as_path": "", "local_pref": None, "communities": set(), "large": set()}
        for attr in paths[0]["attrs"]:
            kind = attr["type"]
            if kind == 2:
                route["as_path"] = " ".join(str(a) for p in attr["as_paths"] for a in p["asns"])
            elif kind in (3, 14):
                route["next_hops"].add(attr["nexthop"])
            elif kind == 5:
                route["local_pref"] = attr["value"]
            elif kind == 8:
                route["communities"] = {f"{c >> 16}:{c & 65535}" for c in attr["communities"]}
            elif kind == 32:
                route["large"] = {
                    f"{v['ASN']}:{v['LocalData1']}:{v['LocalData2']}" for v in attr["value"]
                }
        route["stale"] = bool(paths[0].get("stale"))
        return route


class Exabgp(Router):
    """ExaBGP has no RIB, so the table is rebuilt from its JSON log of UPDATEs."""

    def start(self):
        receive = self.dir / "receive"
        receive.write_text(
            "#!/usr/bin/python3\nimport sys\n"
            f"with open('{self.dir}/updates.json', 'a') as out:\n"
            "    for line in sys.stdin:\n        out.write(line)\n        out.flush()\n"
        )
        receive.chmod(0o755)
        (self.dir / "updates.json").touch()
        os.chmod(self.dir, 0o755)  # ExaBGP drops root privileges
        os.chmod(self.dir / "updates.json", 0o666)
        lines = [f"process sink {{ run {receive}; encoder json; }}"]
        for n in self.neighbors:
            lines += [f"neighbor {n['address']} {{", "  router-id 10.0.0.103;", f"  local-address {n['local']};",
                      f"  local-as {self.asn};", f"  peer-as {n['asn']};", "  passive true;", "  listen 179;",
                      f"  hold-time {n.get('hold', 9)};"]
            if n.get("password"):
                lines.append(f"  md5-password {n['password']};")
            if n.get("multihop"):
                lines.append("  outgoing-ttl 64;")
            lines.append(f"  capability {{ asn4 {'disable' if n.get('old') else 'enable'}; route-refresh enable;" + (" nexthop enable;" if n.get("enh") else "") + " }")
            lines.append("  family {" + "".join(f" ipv{f} unicast;" for f in n["families"]) + " }")
            if n.get("enh"):
                lines.append("  nexthop { ipv4 unicast ipv6; }")
            lines += ["  api { processes [ sink ]; receive { parsed; update; } }", "}"]
        (self.dir / "exabgp.conf").write_text("\n".join(lines) + "\n")
        env = {**os.environ, "exabgp.daemon.user": "root", "exabgp.api.cli": "false", "exabgp.log.level": "INFO"}
        self.spawn(["/usr/sbin/exabgp", str(self.dir / "exabgp.conf")], "exabgp.log", env=env)

    def _table(self):
        table = {}
        for line in (self.dir / "updates.json").read_text().splitlines():
            try:
                neighbor = json.loads(line)["neighbor"]
                update = neighbor["message"]["update"]
            except (ValueError, KeyError):
                continue  # partial line or another message type
            peer = neighbor["address"]["peer"]
            attrs = update.get("attribute", {})
            for hops in update.get("announce", {}).values():
                for hop, nlris in hops.items():
                    for nlri in nlris:
                        table[str(ipaddress.ip_network(nlri["nlri"]))] = (hop, attrs, peer)
            for nlris in update.get("withdraw", {}).values():
                for nlri in nlris:
                    table.pop(str(ipaddress.ip_network(nlri["nlri"])), None)
        return table

    def route(self, prefix):
        hit = self._table().get(prefix)
        if not hit:
            return None
        hop, attrs, _ = hit
        path = attrs.get("as-path", [])
        if isinstance(path, dict):
            path = [a for segment in path.values() for a in segment["value"]]
        return {
            "next_hops": {hop},
            "as_path": " ".join(str(a) for a in path),
            "local_pref": attrs.get("local-preference"),
            "communities": {f"{a}:{b}" for a, b in attrs.get("community", [])},
            "large": {":".join(map(str, c)) for c in attrs.get("large-community", [])},
        }


ROUTERS = {"frr": Frr, "bird": Bird, "gobgp": Gobgp, "exabgp": Exabgp}


UNROUTED_MAX = 4


def ignore_transient_unreachable(failed):
    """Returns the failed requests, ignoring up to UNROUTED_MAX that failed with ENETUNREACH.

    Requests from an FRR 8.4 router occasionally fail this way for a few milliseconds while routes change. The cause is
    unconfirmed.
    """
    unrouted = [request for request in failed if "OSError(101," in request.error]
    return [request for request in failed if request not in unrouted] + unrouted[UNROUTED_MAX:]
