# SPDX-License-Identifier: Apache-2.0
"""One BGPPeer for two racks, whose routers are FRR and BIRD. The nodes keep the LAN as their management network."""

import contextlib
import re
import signal
import time

import pytest
import yaml

from tests.cluster.netns import Netns
from tests.e2e.bgp.bfd_lab import FRR_PROFILE, PROFILE
from tests.e2e.bgp.bgp_lab import global_hops, host_prefix, label, paths, replace_speaker, serve
from tests.e2e.cli.status_output import wait_output
from tests.e2e.docs.documented_routers import PAGE
from tests.e2e.lab import SYSTEM
from tests.support.bgp.routers import Bird, Frr

EXAMPLE = yaml.safe_load(re.search(r"## Use one BGPPeer for all racks.*?```yaml\n(.*?)```", PAGE, re.DOTALL)[1])
MY_ASN, TOR_ASN = (EXAMPLE["spec"][field]["nodeLabel"] for field in ("myASNFrom", "peerASNFrom"))
PROTECTED = {"bfdProfile": "fast", "enableGracefulRestart": True, "password": "secret", "connectTime": "1s"}
POOL = "203.0.113.0/24"
TIMEOUT = 40
RESTART_TIME = 120  # Seconds, as advertised in the graceful restart capability (RFC 4724).


class RackFrr(Frr):
    def config(self):
        """Adds the interface of link-local neighbors."""
        return re.sub(r"( neighbor fe80:\S+) remote-as .*\n", r"\g<0>\1 interface rack\n", super().config())


class RackBird(Bird):
    def protocol(self, i, n):
        return super().protocol(i, n).replace("  direct;", '  direct; interface "rack";')


class Rack:
    """A router with a bridge to which nodes connect. It accepts a session from each node."""

    def __init__(self, stack, lab, number, subnet, link_local):
        self.lab, self.subnet, self.link_local = lab, subnet, link_local
        self.asn, self.node_asn = 64600 + number, 64700 + number
        self.gateway = "fe80::1" if link_local else f"{subnet}.1"
        self.ns = stack.enter_context(contextlib.closing(Netns.create(f"rack{number}")))
        self.ns.ip("link add rack type bridge", "link set rack addrgenmode none", "link set rack up",
                   f"address add {subnet}.1/24 dev rack", "address add fe80::1/64 dev rack nodad")
        kind, bfd = (RackFrr, FRR_PROFILE) if number == 1 else (RackBird, 'interface "*" { interval 300 ms; };')
        neighbors = [
            {"address": self.source(node), "local": self.gateway, "asn": self.node_asn, "families": "4", "hold": 90,
             "password": "secret", "bfd": "fast"}
            for node in lab.cluster.nodes
        ]
        self.router = stack.enter_context(contextlib.closing(kind(self.ns, neighbors, asn=self.asn, bfd=bfd)))
        self.router.start()

    def ip4(self, node):
        return f"{self.subnet}.1{node.plan.index}"

    def source(self, node):
        return f"fe80::1{node.plan.index}" if self.link_local else self.ip4(node)

    def connect(self, node):
        """Moves the node's uplink to this rack, and configures the node as DHCP and a provisioning system would."""
        disconnect(node)
        node.ns.ip(f"link add uplink type veth peer name {node.name} netns {self.ns.path}",
                   "link set uplink addrgenmode none", "link set uplink up", f"address add {self.ip4(node)}/24 dev uplink",
                   f"address add fe80::1{node.plan.index}/64 dev uplink nodad")
        self.ns.ip(f"link set {node.name} master rack up")
        node.ns.ip(f"route add default via {self.gateway} dev uplink")
        label(self.lab, node, {MY_ASN: str(self.node_asn), TOR_ASN: str(self.asn)})

    def next_hops(self, prefix):
        if isinstance(self.router, Frr):
            return global_hops(paths(self.router, prefix))
        return set(re.findall(r"BGP.next_hop: (\S+)", self.router.birdc("show", "route", prefix, "all")))

    def wait(self, prefix, *nodes):
        """Waits until exactly these nodes are next hops, and have BFD sessions."""
        self.lab.wait(lambda: self.next_hops(prefix) == set(map(self.ip4, nodes)), TIMEOUT, f"next hops in AS {self.asn}")
        self.lab.wait(lambda: all(self.router.bfd_session(self.source(n)).get("status") == "up" for n in nodes), TIMEOUT, "BFD")


def disconnect(node):
    node.ns.run(["ip", "link", "del", "uplink"], check=False)


@pytest.fixture
def racks(lab):
    """Yields a function that creates two racks, with two nodes in the first and one in the second."""
    with contextlib.ExitStack() as stack:

        def create(link_local=False):
            first, second = Rack(stack, lab, 1, "192.0.2", link_local), Rack(stack, lab, 2, "198.51.100", link_local)
            for node, rack in zip(lab.cluster.nodes, (first, first, second)):
                stack.callback(label, lab, node, {MY_ASN: None, TOR_ASN: None})
                stack.callback(disconnect, node)
                rack.connect(node)
            lab.custom("BFDProfile", "fast", PROFILE)
            return first, second

        yield create


def test_documented_example(lab, racks):
    (frr, bird), (node1, node2, node3) = racks(), lab.cluster.nodes
    lab.custom("BGPPeer", "racks", {**EXAMPLE["spec"], **PROTECTED}, "v1beta2")
    (vip,) = serve(lab, [POOL], "SingleStack")
    prefix, why = host_prefix(vip), ["why", f"{lab.namespace}/web"]
    frr.wait(prefix, node1, node2)
    bird.wait(prefix, node3)
    assert (frr.router.route(prefix)["as_path"], bird.router.route(prefix)["as_path"]) == ("64701", "64702")
    lab.wait(lambda: frr.ns.run(["curl", "-sfm2", f"http://{vip}/"], check=False).returncode == 0, TIMEOUT, "a response")
    for command in (why, ["plan", "--cluster"]):
        wait_output(lab, command, 0, f"{node1.name}, {node2.name}, session from AS 64701 to AS 64601 at 192.0.2.1",
                    f"{node3.name}, session from AS 64702 to AS 64602 at 198.51.100.1")

    # FRR can restart its BFD session once while BGP comes up, so count the resets from here on.
    dropped = frr.router.neighbor(frr.source(node1))["connectionsDropped"]
    # A default route that disappears resets nothing, even if the node has a worse one.
    node1.ns.ip("route add default via 192.0.2.99 metric 100", "route del default via 192.0.2.1")
    time.sleep(2)
    node1.ns.ip("route add default via 192.0.2.1")

    bird.connect(node2)
    bird.wait(prefix, node2, node3)
    frr.wait(prefix, node1)
    assert frr.router.neighbor(frr.source(node1))["connectionsDropped"] == dropped

    # A node that loses a value keeps its session until its speaker restarts.
    label(lab, node1, {TOR_ASN: None})
    error = f"spec.peerASNFrom: the Node has no label {TOR_ASN}"
    wait_output(lab, ["doctor"], 1, f"BGPPeer racks: {error}; the previous version is in use")
    wait_output(lab, why, 0, f"to racks from {node1.name} (reported")
    frr.wait(prefix, node1)
    assert frr.router.neighbor(frr.source(node1))["connectionsDropped"] == dropped
    lab.cluster.signal_container(lab.speaker(node1.name), signal.SIGKILL)
    status = {"establishedSessions": 2, "totalSessions": 3,
              "nodeErrors": [{"node": node1.name, "reason": "InvalidNodeValue", "message": error}]}
    lab.wait(lambda: lab.api.get("BGPPeer", "racks", SYSTEM).get("status") == status, TIMEOUT, "the BGPPeer's status")
    for command in (why, ["plan", "--cluster"]):
        wait_output(lab, command, 0, f"no session: BGPPeer racks: {error} ({node1.name})")
    wait_output(lab, ["doctor"], 1, f"session down on {node1.name}: {error}")

    # The new speaker has no session, so the router retains the stale route until the restart time expires.
    assert [path.get("stale") for path in paths(frr.router, prefix)] == [True]
    assert frr.ns.run(["curl", "-sfm2", f"http://{vip}/"], check=False).returncode == 0
    lab.wait(lambda: not paths(frr.router, prefix), RESTART_TIME + TIMEOUT, "the stale route to expire")

    label(lab, node1, {TOR_ASN: str(frr.asn)})
    frr.wait(prefix, node1)
    status = {"establishedSessions": 3, "totalSessions": 3}
    lab.wait(lambda: lab.api.get("BGPPeer", "racks", SYSTEM)["status"] == status, TIMEOUT, "no error")


def test_link_local_gateway(lab, racks):
    """Both routers are fe80::1, so only the interface and the ASNs change when a node moves."""
    (frr, bird), (node1, node2, node3) = racks(link_local=True), lab.cluster.nodes
    spec = {"peerAddressFrom": {"defaultGateway": "IPv6"}, "myASNFrom": {"nodeLabel": MY_ASN}, "dynamicASN": "external"}
    lab.custom("BGPPeer", "racks", {**spec, **PROTECTED, "dualStackAddressFamily": True}, "v1beta2")
    (vip,) = serve(lab, [POOL], "SingleStack")
    prefix = host_prefix(vip)
    frr.wait(prefix, node1, node2)
    bird.wait(prefix, node3)
    frr.connect(node3)
    frr.wait(prefix, node1, node2, node3)
    replace_speaker(lab.cluster, node1)
    frr.wait(prefix, node1, node2, node3)
