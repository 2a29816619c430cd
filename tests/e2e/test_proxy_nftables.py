"""kube-proxy in nftables mode: traffic, the data plane and failover. The other cluster tests use iptables mode."""

import pytest

from tests.cluster import Cluster, real
from tests.cluster.markers import requires
from tests.e2e.dataplane import backends, bypasses, move, pings, set_keep_connections, streams, wait_vip_in_rules, wait_rules
from tests.e2e.lab import Lab, install
from tests.e2e.test_bgp_drain import set_label


def no_nftables_mode():
    return "kube-proxy's nftables mode needs Kubernetes 1.31" if real.server_version(real.assets_directory()) < (1, 31) else None


pytestmark = [pytest.mark.full, requires(no_nftables_mode)]


@pytest.fixture(name="lab", scope="module")
def _lab():
    with Cluster(nodes=2, faults=False, proxy_mode="nftables") as cluster:
        install(cluster)
        set_keep_connections(cluster, True)
        lab = Lab(cluster)
        lab.pool()
        lab.l2()
        lab.backend("web", replicas=2, anti_affinity=True)
        for policy in ("Cluster", "Local"):
            name = policy.lower()
            lab.service(name, selector={"app": "web"}, externalTrafficPolicy=policy, ipFamilyPolicy="RequireDualStack")
            for address in lab.wait_addresses(name, 2):
                lab.wait_served(address)
                lab.wait_single_owner(address)
        yield lab


def test_traffic(lab):
    """Only externalTrafficPolicy Local preserves the client IP."""
    for node in lab.cluster.nodes:
        assert "table ip kube-proxy" in node.ns.run(["nft", "list", "tables"]).stdout
    client = lab.cluster.client()
    for name in ("cluster", "local"):
        for address in lab.addresses(name):
            source = client.curl(address, timeout=30).split()[1].removeprefix("::ffff:")
            assert (source in (client.ip4, client.ip6)) == (name == "local")
            lab.wait(lambda address=address: pings(client, address), 30, f"an echo reply from {address}")


@pytest.mark.parametrize("name", ("cluster", "local"))
def test_keep_connections(lab, name):
    addresses = lab.addresses(name)
    wait_rules(lab.cluster)
    wait_vip_in_rules(lab, addresses[0])
    with streams(lab.cluster.client(), addresses) as connections:
        previous = move(lab, addresses[0])
    set_label(lab, previous, None)
    assert not connections.broken


def test_failover(lab):
    """This test must run last, because it leaves a node powered off."""
    client, addresses = lab.cluster.client(), lab.addresses("local")
    lab.cluster.control_plane.stop_controllers()  # The dead pod stays ready.
    lab.wait_single_owner(addresses[0]).kill()
    lab.wait(lambda: any(map(bypasses, lab.cluster.nodes)), 30, "the bypass")
    for address in lab.addresses("cluster"):
        assert len(backends(client, address)) == 1
    for address in addresses:
        lab.wait(lambda address=address: client.curl(address, timeout=1), 30, f"an HTTP reply from {address}")
