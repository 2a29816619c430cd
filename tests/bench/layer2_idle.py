#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the resource usage of an idle speaker that announces many Services in layer 2 mode.

usage: tests/bench/layer2_idle.py [--services N] [--seconds S] [--json FILE]

Uses three nodes and N Services with endpoints. Once all are announced, reports the CPU usage over S seconds and the
resident memory of the speaker with the most VIPs.
"""

import argparse
import json
import os
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.bench.scale import post_slice, slices_path
from tests.cluster import Cluster
from tests.e2e.lab import SYSTEM, install

NAMESPACE = "bench"


def cpu_seconds(pid):
    """Returns the CPU time of all threads, with nanosecond resolution."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def rss_mb(pid):
    pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


def anonymous_mb(pid):
    """Returns the resident memory that is not file-backed."""
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("RssAnon:"):
            return int(line.split()[1]) * 1024 / 1e6
    raise ValueError("no RssAnon")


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


def measure(cluster, count, seconds):
    make_services(cluster, count)
    cluster.wait_for(lambda: sum(owners(cluster).values()) >= count, 180, f"{count} Services announced")
    time.sleep(10)  # wait for the gratuitous ARP bursts to end
    pids = {item["node"]: item["pid"] for item in cluster.containers(SYSTEM, "speaker-")}
    before = {node: cpu_seconds(pid) for node, pid in pids.items()}
    time.sleep(seconds)
    busiest = max(owners(cluster).items(), key=lambda item: item[1])
    print("announced:", owners(cluster))
    pid = pids[busiest[0]]
    spent = cpu_seconds(pid) - before[busiest[0]]
    return [("cpu_percent", "%", 100 * spent / seconds), ("rss", "MB", rss_mb(pid)), ("rss_anonymous", "MB", anonymous_mb(pid))]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--services", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--json")
    args = parser.parse_args()
    with Cluster(nodes=3) as cluster:
        install(cluster)
        results = measure(cluster, args.services, args.seconds)
    for metric, unit, value in results:
        print(f"layer2_idle {args.services} services: {metric} {value:.2f} {unit}")
    if args.json:
        with open(args.json, "a", encoding="utf-8") as out:
            for metric, unit, value in results:
                entry = {"bench": "layer2_idle", "metric": metric, "unit": unit, "value": value}
                out.write(json.dumps({**entry, "runs": 1, "min": value, "max": value}) + "\n")


if __name__ == "__main__":
    main()
