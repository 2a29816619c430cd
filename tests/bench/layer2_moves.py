#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures ARP outages and duplicate replies during failover with many Services.

usage: tests/bench/layer2_moves.py [--services N] [--watched N]

Uses three nodes and N Services. Some of one node's VIPs are probed every 10 ms while its speaker is replaced, it loses
power, and it recovers. Each result is the maximum over those VIPs.
"""

import argparse
import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.bench.scale import post_slice, slices_path
from tests.cluster import Cluster, traffic
from tests.e2e.bgp.bgp_lab import replace_speaker
from tests.e2e.lab import SYSTEM, ingress_of, install, wait_installed

NAMESPACE = "bench"


def start_backend(cluster):
    """Starts a backend pod and returns its IP."""
    spec = {"nodeName": "node1", "automountServiceAccountToken": False, "containers": [{"name": "backend", "image": "backend"}]}
    cluster.api.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "backend", "namespace": "default"}, "spec": spec})
    return cluster.wait_for(lambda: cluster.get("Pod", "backend", "default")["status"].get("podIP"), 60, "the backend's IP")


def make_services(cluster, count):
    api = cluster.api
    api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})
    meta = {"name": "bench", "namespace": SYSTEM}
    pool = {"addresses": [cluster.plan.pool4(0, count)]}
    api.create({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": meta, "spec": pool})
    api.create({"apiVersion": "metallb.io/v1beta1", "kind": "L2Advertisement", "metadata": meta, "spec": {}})
    backend = start_backend(cluster)
    path = slices_path(api, NAMESPACE)
    for number in range(count):
        name = f"s{number}"
        spec = {"type": "LoadBalancer", "ports": [{"port": 80}]}
        meta = {"name": name, "namespace": NAMESPACE}
        api.create({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec})
        endpoint = {"addresses": [backend], "conditions": {"ready": True}, "nodeName": "node1"}
        labels = {"kubernetes.io/service-name": name}
        endpoint_slice = {
            "kind": "EndpointSlice",
            "metadata": {"name": f"{name}-1", "namespace": NAMESPACE, "labels": labels},
            "addressType": "IPv4",
            "endpoints": [endpoint],
            "ports": [{"port": 8080, "protocol": "TCP"}],
        }
        post_slice(api, path, endpoint_slice)


def owners(cluster):
    """Returns the number of ServiceL2Status objects per node."""
    counts = {}
    for item in cluster.api.list("ServiceL2Status", SYSTEM):
        node = item.get("status", {}).get("node")
        counts[node] = counts.get(node, 0) + 1
    return counts


def addresses_of(cluster, node, count):
    """Returns `count` VIPs that the node owns."""
    found = []
    for service in cluster.api.list("Service", NAMESPACE):
        (address,) = ingress_of(service)
        if set(cluster.client().arping(address)) == {node.mac}:
            found.append(address)
        if len(found) == count:
            return found
    raise ValueError(f"{node.name} owns only {len(found)} VIPs")


def watch(cluster, what, addresses, change, converged):
    with traffic.ArpProbe(cluster.client(), addresses) as probe:
        time.sleep(0.5)
        start = time.monotonic()
        change()
        cluster.wait_for(lambda: all(converged(probe, address, start) for address in addresses), 60, what)
        time.sleep(2)
    for metric, values in (
        ("longest ARP outage", [probe.longest_gap(address) for address in addresses]),
        ("duplicate ARP replies", [probe.longest_overlap(address) for address in addresses]),
    ):
        entry = {"bench": "layer2_moves", "metric": f"{what}: {metric}", "unit": "s", "value": round(max(values), 3)}
        print(json.dumps({**entry, "runs": len(values), "min": round(min(values), 3), "max": round(max(values), 3)}))


def measure(cluster, count, watched):
    make_services(cluster, count)
    cluster.wait_for(lambda: sum(owners(cluster).values()) >= count, 180, f"{count} Services announced")
    time.sleep(10)  # wait for the gratuitous ARP bursts to end
    node = cluster.nodes[-1]
    addresses = addresses_of(cluster, node, watched)

    def has_one_owner(probe, address, _start):
        return len(probe.owner(address)) == 1

    def power_on():
        node.start()
        wait_installed(cluster)

    def moved(probe, address, start):
        return probe.first_reply_after(address, start, other_than=node.mac)

    watch(cluster, "speaker replaced", addresses, lambda: replace_speaker(cluster, node), has_one_owner)
    watch(cluster, "power off", addresses, node.kill, moved)
    watch(cluster, "node recovery", addresses, power_on, has_one_owner)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--services", type=int, default=1000)
    parser.add_argument("--watched", type=int, default=20)
    args = parser.parse_args()
    with Cluster(nodes=3) as cluster:
        install(cluster)
        measure(cluster, args.services, args.watched)


if __name__ == "__main__":
    main()
