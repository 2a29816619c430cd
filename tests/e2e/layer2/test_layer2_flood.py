# SPDX-License-Identifier: Apache-2.0
"""Under a flood of ARP requests and neighbor solicitations, the speaker keeps replying, counts the packets and does not
use more memory.
"""

import ipaddress
import pathlib
import time

import pytest

from tests.cluster import traffic
from tests.e2e.layer2.flood import FLOOD, mac_bytes
from tests.e2e.monitoring.scraping import accounts_fixture, bearer, scrape  # noqa: F401

SECONDS = 3


def frames_for(client, node, v4s, v6s):
    """Returns ARP requests and neighbor solicitations addressed to the node's MAC address. Broadcasts would overload
    the bridge instead of the speaker.
    """
    mac = mac_bytes(client)
    frames = [traffic.arp_frame(mac, client.ip4, address) for address in v4s] + [
        traffic.solicitation(mac, "fe80::f10d", address) for address in v6s
    ]
    return [bytes.fromhex(node.mac.replace(":", "")) + frame[6:] for frame in frames]


def anonymous_kb(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(next(line for line in status.splitlines() if line.startswith("RssAnon:")).split()[1])


def counters(accounts, node):
    """Returns the speaker's layer 2 metrics as {name with labels: value}."""
    status, body = scrape(accounts.cluster, node.plan.ip4, *bearer(accounts, "scraper"))
    assert status == 200
    lines = [line.rsplit(" ", 1) for line in body.splitlines() if line.startswith("metallb_layer2_")]
    return {name: float(value) for name, value in lines}


@pytest.mark.parametrize("target", ["vips", "other-ips"])
@pytest.mark.cpu_hog
def test_flood(accounts, target):
    lab = accounts
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    v4, v6 = sorted(lab.wait_addresses("web", 2), key=lambda text: ":" in text)
    lab.wait_single_owner(v4)
    owner, flooder = lab.owner(v4), lab.cluster.client("flooder")
    pid = lab.speaker(owner.name)["pid"]
    others = [ipaddress.ip_address(text) for text in (v4, v6)]
    frames = {
        "vips": frames_for(flooder, owner, [v4], [v6]),
        "other-ips": frames_for(flooder, owner, *([str(text + n) for n in range(1, 33)] for text in others)),
    }[target]
    before, size = counters(lab, owner), anonymous_kb(pid)
    with traffic.ArpProbe(lab.cluster.client(), [v4]) as probe:
        text = "".join(frame.hex() + "\n" for frame in frames)
        result = flooder.ns.run(["/usr/bin/python3", "-c", FLOOD, str(SECONDS)], input=text)
        flooded = time.monotonic()
        lab.wait(lambda: probe.first_reply_after(v4, flooded + 0.1), 10, "an ARP reply after the flood")
    sent = sum(map(int, result.stdout.split()))
    print(f"{target}: {sent / SECONDS:.0f} frames/s, {len(probe.replies[v4])} replies to another client")
    assert lab.speaker(owner.name)["pid"] == pid
    assert {mac for _, mac in probe.replies[v4]} == {owner.mac}
    assert [at for at, _ in probe.replies[v4] if at < flooded], "no ARP reply during the flood"
    assert anonymous_kb(pid) < size + 1024
    after = counters(lab, owner)
    deltas = {name: value - before.get(name, 0) for name, value in after.items()}
    dropped = 'metallb_layer2_dropped_total{reason="otherIP"}'
    if target == "vips":
        received = [deltas[f'metallb_layer2_requests_received{{ip="{vip}"}}'] for vip in (v4, v6)]
        assert min(received) > sent / 1000, "the flood did not reach both VIPs"
        counted = sum(received)
    else:
        counted = deltas[dropped]
    lost = deltas.get("metallb_layer2_overruns_total", 0)
    assert counted > sent / 100 and counted + lost >= sent, (sent, counted, lost)
