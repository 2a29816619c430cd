#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the cost of a return gateway, and the failover time with one.

A client behind a firewall downloads from a Service for a second at a time. Its replies alternately take a static route,
without the field, and the pool's return gateway. The client and all nodes share one machine.
"""

import contextlib
import json
import statistics
import time

from tests.cluster import Cluster, traffic
from tests.e2e.data_plane.dataplane import set_data_plane
from tests.e2e.data_plane.return_gateway import add_network, entries, replies
from tests.e2e.data_plane.spread import Downloads
from tests.e2e.lab import SYSTEM, Lab, install

RUNS, VIP = 15, "192.0.2.100"


def report(metric, unit, found):
    numbers = {"value": statistics.median(found), "runs": len(found), "min": min(found), "max": max(found)}
    print(json.dumps({"bench": "return_gateway", "metric": metric, "unit": unit, **numbers}), flush=True)


def received(lab, dmz, gateways):
    """Returns the bytes that arrive in one second with these return gateways."""
    lab.api.patch("IPAddressPool", "pool", {"spec": {"returnGateways": gateways}}, SYSTEM)
    lab.wait(lambda: all(bool(entries(node)) == bool(gateways) for node in lab.cluster.nodes), 30, "the rules")
    with Downloads(dmz.client, VIP, 1, count=6) as downloads:
        time.sleep(2)
    return downloads.received


def failover(lab, dmz):
    mac = dmz.ns.run(["ip", "neighbor", "show", VIP]).stdout.split()[4]
    with traffic.UdpLoad(dmz.client, [(VIP, 80)], rate=100, timeout=1) as load:
        time.sleep(1)
        next(node for node in lab.cluster.nodes if mac in node.ns.run(["ip", "link"]).stdout).kill()
        time.sleep(4)
    assert replies(dmz.client, VIP) == 6
    return load.longest_gap()


def main():
    with Cluster(nodes=3, faults=False) as cluster, contextlib.ExitStack() as stack:
        dmz = add_network(stack, cluster, 1, "192.0.2")
        route = f"{dmz.client.ip4} via {dmz.gateways[0]}"
        for node in cluster.nodes:
            node.ns.ip(f"route add {route}")
        install(cluster)
        set_data_plane(cluster, True)
        lab = Lab(cluster)
        lab.pool(addresses=[f"{VIP}/32"])
        lab.l2(interfaces=["eth1"])
        lab.backend("web", replicas=3, anti_affinity=True)
        lab.service("web", externalTrafficPolicy="Local", ports=[{"name": name.lower(), "protocol": name, "port": 80, "targetPort": 8080} for name in ("TCP", "UDP")])
        lab.wait(lambda: replies(dmz.client, VIP, count=1, timeout=1), 60, "a reply")
        pairs = [(received(lab, dmz, None), received(lab, dmz, dmz.gateways[:1])) for _ in range(RUNS)]
        report("download throughput with a return gateway, relative to a static route", "ratio", [b / a for a, b in pairs])
        for node in cluster.nodes:
            node.ns.ip(f"route delete {route}")
        report("failover after power loss, with a return gateway", "s", [failover(lab, dmz)])


if __name__ == "__main__":
    main()
