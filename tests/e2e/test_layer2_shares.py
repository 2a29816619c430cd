"""Without preemption, one node can end up with most layer 2 VIPs. The imbalance is reported, and fixed on request."""

import re
import subprocess
import time
from collections import Counter

from tests.cluster import traffic
from tests.e2e.test_ipam_cli import PROGRAM
from tests.e2e.test_layer2_filters import told
from tests.e2e.test_layer2_moves import label_node
from tests.e2e.test_lifecycle_status import wait_shows
from tests.e2e.test_webhook_metrics import accounts, bearer, scrape  # noqa: F401 (a fixture)

SERVICES = 12


def figures(lab, node, words):
    """Returns the number of VIPs that the node owns, and its fair share."""
    status, text = scrape(lab.cluster, node.plan.ip4, *words)
    assert status == 200, text
    return [float(re.search(rf"^metallb_layer2_{name} (\S+)$", text, re.M)[1]) for name in ("addresses", "fair_share")]


def test_even_out(lab, accounts):  # noqa: F811
    words = bearer(accounts, "scraper")
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, apart=True)
    for number in range(SERVICES):
        lab.service(f"web{number}", selector={"app": "web"}, ipFamilies=["IPv4"])
    addresses = [lab.wait_addresses(f"web{number}")[0] for number in range(SERVICES)]
    keeper, *others = lab.cluster.nodes
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:

        def owners():
            found = [probe.owner(address) for address in addresses]
            return Counter(mac for macs in found for mac in macs) if all(len(macs) == 1 for macs in found) else None

        try:
            for node in others:
                label_node(lab, node.name, "")
            lab.wait(lambda: owners() == {keeper.mac: SERVICES}, 20, f"all on {keeper.name}")
        finally:
            for node in others:
                label_node(lab, node.name, None)
        time.sleep(3)
        assert owners() == {keeper.mac: SERVICES}
        told_now = f"node {keeper.name} has {SERVICES} layer 2 VIPs, its fair share is "  # earlier tests may have left similar Events
        lab.wait(lambda: any(event.startswith(told_now) for event in told(lab, "VIPsUnbalanced")), 40, "the event")
        held, share = figures(lab, keeper, words)
        assert held == SERVICES and SERVICES / 3 <= share < SERVICES / 2
        wait_shows(lab, 0, f"node {keeper.name} has {SERVICES} layer 2 VIPs", "kubectl metallb rebalance")
        done = subprocess.run(
            [PROGRAM, "rebalance", "--kubeconfig", lab.cluster.kubeconfig], capture_output=True, text=True, timeout=120
        )
        assert (done.returncode, done.stderr) == (0, "")
        lines = done.stdout.splitlines()
        time.sleep(1)
        after = lab.wait(owners, 5, "one owner for each VIP")
        print(f"{SERVICES} addresses on one node; after {len(lines) - 1} moves: {sorted(after.values())}")
        assert lines[-1] == f"{len(lines) - 1} Services moved"
        assert after[keeper.mac] == SERVICES - (len(lines) - 1) <= 2 * SERVICES / 3
        wait_shows(lab, 0, "speakers 3 of 3 Ready")
