# SPDX-License-Identifier: Apache-2.0
"""Measures webhook latency: a dry-run create of an IPAddressPool with and without the webhooks.

    python3 -m tests.bench.webhook_bench [--creates N] [--runs N]

KUBEBUILDER_ASSETS selects the control plane. The operator runs with two replicas from config/default. Scaling it to
zero unregisters the webhooks. Prints one JSON object per result.
"""

import argparse
import json
import statistics
import time

from tests.cluster import Cluster
from tests.cluster.api import path_of
from tests.e2e.admission.webhook import DEFAULT, policies, wait_registered
from tests.e2e.lab import SYSTEM, component_ready


def create_dry(cluster, number):
    """Returns the duration of one create request on a keep-alive connection, in seconds."""
    meta = {"name": f"dry{number}", "namespace": SYSTEM}
    spec = {"addresses": [f"10.{number % 250}.0.0/24"]}
    obj = {"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": meta, "spec": spec}
    start = time.monotonic()
    cluster.api.request("POST", path_of("IPAddressPool", None, SYSTEM), obj, params={"dryRun": "All"})
    return time.monotonic() - start


def measure(cluster, count):
    """Returns (p50, p99) in milliseconds."""
    for number in range(20):
        create_dry(cluster, number)
    durations = sorted(1000 * create_dry(cluster, number) for number in range(count))
    return durations[count // 2], durations[count * 99 // 100]


def scale(cluster, replicas):
    cluster.kubectl("scale", "deployment", "controller", "-n", SYSTEM, f"--replicas={replicas}")
    if replicas == 0:
        cluster.wait_for(lambda: not policies(cluster), 60, "the webhooks to be unregistered")
        return
    cluster.wait_for(lambda: component_ready(cluster, "controller", replicas), 60, "the operator")
    wait_registered(cluster)


def report(what, pairs):
    for index, name in enumerate(("p50", "p99")):
        values = [pair[index] for pair in pairs]
        line = {"bench": "webhook", "metric": f"dry-run create, {what}: {name}", "unit": "ms", "runs": len(values)}
        stats = {"value": statistics.median(values), "min": min(values), "max": max(values)}
        print(json.dumps({**line, **{key: round(value, 3) for key, value in stats.items()}}), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--creates", type=int, default=500)
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    results = {2: [], 0: []}
    with Cluster(nodes=1, faults=False) as cluster:
        cluster.kubectl("apply", "-k", DEFAULT)
        for _ in range(args.runs):
            for replicas, pairs in results.items():
                scale(cluster, replicas)
                pairs.append(measure(cluster, args.creates))
    report("with webhooks", results[2])
    report("without webhooks", results[0])


if __name__ == "__main__":
    main()
