#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the per-packet cost of the data plane.

usage: tests/bench/connections.py [--seconds S] [--runs N]

Uses three nodes with kube-proxy and one Service with a pod on each node. A client floods small datagrams from 256
ports. The result is the rate delivered to the pods: without rules, with the data plane, with keepConnections, and with
spreadConnections. The sender and all nodes share one machine.
"""

import argparse
import json
import pathlib
import socket
import statistics
import struct
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.cluster import Cluster
from tests.e2e.data_plane.dataplane import pings, set_data_plane, set_keep_connections, wait_rules
from tests.e2e.data_plane.raw_frames import SEND_IP, checksum, frame
from tests.e2e.data_plane.spread import serve_spread, wait_spread
from tests.e2e.lab import SYSTEM, Lab, install
from tests.e2e.layer2.flood import FLOOD, mac_bytes


def datagram(source, target, port):
    source, target = socket.inet_aton(source), socket.inet_aton(target)
    data = struct.pack(">HHHH", 20000 + port, 80, 26, 0) + b"x" * 18
    ip = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(data), 0, 0, 64, 17, 0) + source + target
    return ip[:10] + struct.pack(">H", checksum(ip)) + ip[12:] + data


def delivered(cluster):
    """Returns the total number of packets delivered to pods."""
    links = [json.loads(node.ns.run(["ip", "-json", "-s", "link"]).stdout) for node in cluster.nodes]
    return sum(link["stats64"]["tx"]["packets"] for found in links for link in found if link["ifname"].startswith("pod"))


def rates(lab, address, seconds, runs):
    """Returns packets per second for each run."""
    client, node = lab.cluster.client(), lab.wait_single_owner(address)
    data = [datagram(client.ip4, address, port) for port in range(256)]
    frames = "\n".join(frame(node, mac_bytes(client), item).hex() for item in data)
    found = []
    for _ in range(runs):
        client.ns.run(["/usr/bin/python3", "-c", SEND_IP], input="\n".join(item.hex() for item in data))  # create the flows
        before = delivered(lab.cluster)
        client.ns.run(["/usr/bin/python3", "-c", FLOOD, str(seconds)], input=frames)
        found.append((delivered(lab.cluster) - before) / seconds)
    return found


def report(what, found):
    entry = {"bench": "connections", "metric": f"packets to a Service, {what}", "unit": "packets/s"}
    numbers = {"value": round(statistics.median(found)), "runs": len(found), "min": round(min(found)), "max": round(max(found))}
    print(json.dumps({**entry, **numbers}), flush=True)


def measure(cluster, seconds, runs):
    lab = Lab(cluster)
    address = next(found for found in serve_spread(lab, spread=False) if ":" not in found)
    report("without rules", rates(lab, address, seconds, runs))
    set_data_plane(cluster, True)
    lab.wait(lambda: pings(cluster.client(), address), 30, "the data plane")
    report("data plane enabled", rates(lab, address, seconds, runs))
    set_keep_connections(cluster, True)
    wait_rules(cluster)
    report("keepConnections", rates(lab, address, seconds, runs))
    cluster.api.patch("L2Advertisement", "l2", {"spec": {"spreadConnections": True}}, SYSTEM)
    wait_spread(lab)
    report("keepConnections and spreadConnections", rates(lab, address, seconds, runs))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    with Cluster(nodes=3) as cluster:
        install(cluster)
        measure(cluster, options.seconds, options.runs)


if __name__ == "__main__":
    main()
