# SPDX-License-Identifier: Apache-2.0
"""Without preemption, one node can end up with most layer 2 VIPs. The imbalance is reported, and fixed on request."""

import re
import subprocess
import time
from collections import Counter

from tests.cluster import traffic
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.cli.status_output import wait_status_output
from tests.e2e.layer2.announcements import label_node
from tests.e2e.layer2.firewall import event_messages
from tests.e2e.layer2.timing import PREEMPTION_S
from tests.e2e.monitoring.scraping import accounts_fixture, bearer, scrape  # noqa: F401

SERVICES = 12


def vip_metrics(lab, node, auth):
    """Returns the number of VIPs that the node owns, and its fair share."""
    status, text = scrape(lab.cluster, node.plan.ip4, *auth)
    assert status == 200, text
    return [float(re.search(rf"^metallb_layer2_{name} (\S+)$", text, re.M)[1]) for name in ("addresses", "fair_share_addresses")]


def test_rebalance(lab, accounts):
    auth = bearer(accounts, "scraper")
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    for number in range(SERVICES):
        lab.service(f"web{number}", selector={"app": "web"}, ipFamilies=["IPv4"])
    addresses = [lab.wait_addresses(f"web{number}")[0] for number in range(SERVICES)]
    time.sleep(PREEMPTION_S)
    loaded, *others = lab.cluster.nodes
    with traffic.ArpProbe(lab.cluster.client(), addresses, interval=0.05) as probe:

        def owners():
            found = [probe.owner(address) for address in addresses]
            return Counter(mac for macs in found for mac in macs) if all(len(macs) == 1 for macs in found) else None

        try:
            for node in others:
                label_node(lab, node.name, "")
            lab.wait(lambda: owners() == {loaded.mac: SERVICES}, 20, f"all on {loaded.name}")
        finally:
            for node in others:
                label_node(lab, node.name, None)
        time.sleep(3)
        assert owners() == {loaded.mac: SERVICES}
        prefix = f"node {loaded.name} has {SERVICES} layer 2 VIPs, its fair share is "  # earlier tests may have left similar Events
        lab.wait(lambda: any(event.startswith(prefix) for event in event_messages(lab, "VIPsUnbalanced")), 40, "the event")
        owned, share = vip_metrics(lab, loaded, auth)
        assert owned == SERVICES and SERVICES / 3 <= share < SERVICES / 2
        wait_status_output(lab, 0, f"node {loaded.name} has {SERVICES} layer 2 VIPs", "kubectl metallb rebalance")
        result = subprocess.run(
            [PROGRAM, "rebalance", "--kubeconfig", lab.cluster.kubeconfig], capture_output=True, text=True, timeout=120
        )
        assert (result.returncode, result.stderr) == (0, "")
        lines = result.stdout.splitlines()
        time.sleep(1)
        after = lab.wait(owners, 5, "one owner for each VIP")
        print(f"{SERVICES} addresses on one node; after {len(lines) - 1} moves: {sorted(after.values())}")
        assert lines[-1] == f"{len(lines) - 1} Services moved"
        assert after[loaded.mac] == SERVICES - (len(lines) - 1) <= 2 * SERVICES / 3
        wait_status_output(lab, 0, "speakers 3 of 3 Ready")
