"""The uplink check (--l2-uplink-timeout): layer 2 VIPs move away from a node whose gateway stops replying."""

import time

import pytest

from tests.cluster import traffic
from tests.cluster.api import path_of
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.test_lifecycle_resource import speakers_rolled_out
from tests.e2e.test_metrics import accounts, bearer, scrape  # noqa: F401 (`accounts` is a pytest fixture)

ENV = {"METALLB_L2_UPLINK_TIMEOUT": "600ms"}
UNMANAGED = "metallb.io/unmanaged"


def set_speaker_env(cluster, unmanaged, values, wait=True):
    """Sets environment variables and the unmanaged annotation on the speaker DaemonSet, which triggers a rollout."""
    env = [{"name": name, "value": value} for name, value in values.items()]
    template = {"spec": {"containers": [{"name": "speaker", "env": env}]}}
    cluster.api.request(
        "PATCH",
        path_of("DaemonSet", "speaker", SYSTEM),
        {"metadata": {"annotations": {UNMANAGED: unmanaged}}, "spec": {"template": template}},
        content_type="application/strategic-merge-patch+json",
    )
    if wait:
        cluster.wait_for(lambda: speakers_rolled_out(cluster), 90, "the speaker rollout")
        wait_installed(cluster)


@pytest.fixture(scope="module", name="gateway")
def _gateway(cluster):
    """Enables the uplink check and gives all nodes a default gateway on the LAN. Yields the gateway host."""
    gateway = cluster.client("gateway")
    for node in cluster.nodes:
        node.ns.ip(f"route replace default via {gateway.ip4} dev eth0", f"-6 route replace default via {gateway.ip6} dev eth0")
    set_speaker_env(cluster, "true", ENV)
    yield gateway
    for node in cluster.nodes:
        node.ns.ip("route del default", "-6 route del default")
    cluster.api.patch("DaemonSet", "speaker", {"metadata": {"annotations": {UNMANAGED: None}}}, SYSTEM)
    cluster.wait_for(
        lambda: not set(ENV) & environment(cluster) and speakers_rolled_out(cluster), 90, "speakers with the original environment"
    )
    wait_installed(cluster)


def environment(cluster):
    pod = cluster.get("DaemonSet", "speaker", SYSTEM)["spec"]["template"]["spec"]
    return {item["name"] for item in pod["containers"][0]["env"]}


def is_stable(lab, node):
    """Reports whether the node's gateway has replied for long enough that VIPs may move to the node."""
    return any(item["uplink"] == "alive" for item in lab.speaker_status(node)["interfaces"])


def block_gateway(gateway, *nodes):
    """Makes the gateway ignore ARP and NDP from these nodes. Returns a function that removes the block."""
    text = "table arp deaf { chain in { type filter hook input priority 0; %s }; }\n" % " ".join(
        f"arp saddr ether {node.mac} drop;" for node in nodes
    )
    text += "table ip6 deaf { chain in { type filter hook input priority 0; %s }; }\n" % " ".join(
        f"ether saddr {node.mac} icmpv6 type nd-neighbor-solicit drop;" for node in nodes
    )
    gateway.run(["nft", "-f", "-"], input=text)
    return lambda: gateway.run(["nft", "-f", "-"], input="delete table arp deaf\ndelete table ip6 deaf\n")


@pytest.fixture(name="uplink")
def _uplink(accounts):  # noqa: F811
    """Returns a function that reads a node's uplink metric, or None if the gateway has never replied."""
    auth = bearer(accounts, "scraper")

    def read(node):
        status, text = scrape(accounts.cluster, node.plan.ip4, *auth)
        assert status == 200, text
        for line in text.splitlines():
            if line.startswith('metallb_layer2_uplink_up{interface="eth0"}'):
                return float(line.split()[-1])
        return None

    return read


@pytest.fixture(name="address")
def _address(lab, gateway, uplink):
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=2, anti_affinity=True)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    lab.wait_single_owner(address)
    lab.wait(lambda: all(uplink(node) == 1 for node in lab.cluster.nodes), 10, "the uplink up on all nodes")
    return address


def test_uplink_failure_moves_the_vip(lab, gateway, address, uplink):
    """The node and its speaker are healthy, but the gateway is unreachable. Another node takes over and an Event gives
    the reason.
    """
    owner = lab.wait_single_owner(address)
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        cut = time.monotonic()
        restore = block_gateway(gateway, owner)
        try:
            at = lab.wait(lambda: probe.first_reply_after(address, cut, owner.mac), 10, "another node")
            lab.wait(lambda: probe.owner(address) and owner.mac not in probe.owner(address), 5, "the old owner to stop replying")
            other = lab.wait_single_owner(address)
            status = lab.speaker_status(owner)
        finally:
            restore()
        event = lab.wait_event("web", "UplinkDown")
        lab.wait(lambda: uplink(owner) == 1, 10, "the gateway replying again")
        lab.wait(lambda: lab.peer_health(other)[owner.name]["state"] == "Up", 10, "the first owner healthy again")
        assert lab.wait_single_owner(address) is other
        lab.wait(lambda: is_stable(lab, owner), 10, "the gateway stable")
        lab.reelect("web")
        lab.wait(lambda: probe.owner(address) == {owner.mac}, 10, "the first owner re-elected")
    print(f"failover after gateway loss: {at - cut:.2f} s, longest gap {probe.longest_gap(address):.2f} s")
    for part in (owner.name, gateway.ip4, gateway.ip6, "eth0"):
        assert part in event["message"]
    assert event["type"] == "Warning"
    assert ["dead"] == [item["uplink"] for item in status["interfaces"] if item["name"] == "eth0"]
    assert [f"node {other.name} is elected"] == [item["layer2"] for item in status["services"]]
    assert {peer["node"]: peer["state"] for peer in status["health"]["peers"]}[other.name] == "Up"
    assert probe.longest_gap(address) < 1


def test_gateway_failure_on_all_nodes_moves_nothing(lab, gateway, address, uplink):
    owner = lab.wait_single_owner(address)
    with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        restore = block_gateway(gateway, *lab.cluster.nodes)
        try:
            lab.wait(lambda: all(uplink(node) == 0 for node in lab.cluster.nodes), 10, "the uplink down on all nodes")
            assert lab.wait_single_owner(address) is owner
        finally:
            restore()
        lab.wait(lambda: all(is_stable(lab, node) for node in lab.cluster.nodes), 10, "the uplink up on all nodes")
    assert {mac for _, mac in probe.replies[address]} == {owner.mac}
