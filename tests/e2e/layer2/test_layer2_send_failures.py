# SPDX-License-Identifier: Apache-2.0
"""A node on which the kernel refuses to send ARP or NDP."""

import contextlib
import re
import threading

import pytest

from tests.e2e.cli.status_output import cli, wait_output
from tests.e2e.layer2.announcements import announce_service, statuses
from tests.e2e.monitoring.scraping import READER, bearer, scrape


@contextlib.contextmanager
def refused(node, match):
    """Makes send() fail with ENOBUFS for the matching frames on eth0."""
    if node.ns.run(["nft", "-f", "-"], input="table netdev refuse { chain c { type filter hook egress device eth0 priority 0; }; }\n", check=False).returncode:
        pytest.skip("the kernel has no nftables egress hook, which Linux 5.16 added")
    try:
        node.ns.run(["nft", f"add rule netdev refuse c {match} drop"])
        yield
    finally:
        node.ns.run(["nft", "delete", "table", "netdev", "refuse"])


@contextlib.contextmanager
def resolving(lab, address):
    """Keeps requesting the address with ARP or NDP."""
    done = threading.Event()

    def resolve():
        while not done.wait(0.2):
            lab.owner(address)

    thread = threading.Thread(target=resolve)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@pytest.mark.parametrize("protocol, family, match", [("ARP", "IPv4", "arp saddr ip {}"), ("NDP", "IPv6", "icmpv6 type nd-neighbor-advert")], ids=["ARP", "NDP"])
def test_lasting_failure_is_reported_and_moves_nothing(lab, protocol, family, match):
    def counts():
        text = scrape(lab.cluster, owner.plan.ip4, *bearer(lab, "scraper"))[1]
        return [int(re.search(rf'metallb_layer2_{name}{{ip="{address}"}} (\d+)', text)[1]) for name in ("requests_received", "responses_sent", "gratuitous_sent")]

    address = announce_service(lab, ipFamilies=[family])
    owner = lab.wait_single_owner(address)
    lab.cluster.kubectl("apply", "-f", "-", stdin=READER % {"ns": lab.namespace})
    with resolving(lab, address):
        with refused(owner, match.format(address)):
            before = counts()
            for command in ["status"], ["doctor"], ["why", f"{lab.namespace}/web"]:
                wait_output(lab, command, 1, f"{owner.name} cannot send {protocol} on interface eth0: No buffer space available")
            after = counts()
            assert after[0] > before[0] and after[1:] == before[1:]
            assert [item["status"]["node"] for item in statuses(lab)] == [owner.name]
        wait_output(lab, ["status"], 0)
    assert lab.wait_single_owner(address) is owner and counts()[1] > after[1]


def test_report_ends_when_the_node_has_no_vip(lab):
    """The node then sends nothing that could show a repair."""
    address = announce_service(lab)
    owner = lab.wait_single_owner(address)
    with resolving(lab, address), refused(owner, f"arp saddr ip != {owner.plan.ip4}"):  # The kernel must still resolve the peers.
        wait_output(lab, ["status"], 1, f"{owner.name} cannot send ARP")
        lab.cluster.api.delete("Service", "web", lab.namespace)
        lab.cluster.wait_for(lambda: cli(lab.cluster, "status")[0] == 0, 30, "the report to end before it expires", 0.5)
