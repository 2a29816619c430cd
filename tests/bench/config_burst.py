# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU time of each component while Helm adds one pool to many, which relabels all of them.

    hack/bench config_burst [-- [--runs N] [--pools FEW MANY]]

The cluster has one node and no Services. Prints one JSON object per result, and fails if a component's CPU time grows
more than 1.5 times as fast as the number of pools.
"""

import argparse
import collections
import json
import statistics
import subprocess
import sys
import time

from tests.cluster import Cluster
from tests.e2e.lab import SYSTEM, wait_admission
from tests.helm import chart
from tests.results import print_result
from tests.support.usage import cpu_seconds

COMPONENTS = ("controller", "webhook", "speaker")
GROWTH_MAX = 1.5
SETTLE_S = 3  # for the last rebuild and the check of the pools' status


def upgrade(cluster, count):
    pools = {f"p{i}": {"addresses": [f"10.{200 + i // 256}.{i % 256}.0/24"]} for i in range(count)}
    argv = [chart.binary("helm"), "upgrade", "--install", "metallb", chart.CHART, f"--namespace={SYSTEM}", "--create-namespace", "--values=-"]
    values = json.dumps({"ipAddressPools": pools, "l2Advertisements": {"all": {}}})
    done = subprocess.run(argv, input=values, text=True, capture_output=True, check=False, env=cluster.kubectl_env())
    assert done.returncode == 0, done.stderr
    cluster.wait_for(lambda: all(pool.get("status") for pool in cluster.api.list("IPAddressPool", SYSTEM)), 300, "the pools' status", 2)
    time.sleep(SETTLE_S)


def cpu_times(cluster):
    """Returns the CPU time of all pods of each component."""
    return {name: sum(cpu_seconds(item["pid"]) for item in cluster.containers(SYSTEM, f"metallb-{name}") if item["pid"]) for name in COMPONENTS}


def measure(cluster, count, runs):
    """Returns {component: CPU time of each run}."""
    times = collections.defaultdict(list)
    upgrade(cluster, count)
    wait_admission(cluster)
    for run in range(runs):
        before = cpu_times(cluster)
        upgrade(cluster, count + run + 1)
        for name, after in cpu_times(cluster).items():
            assert after > before[name] > 0, f"{name} was not running throughout"
            times[name].append(after - before[name])
    for name, values in times.items():
        print_result("config_burst", f"{name}: CPU time when Helm relabels {count} pools", "s", values)
    return times


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--pools", type=int, nargs=2, default=[100, 1000])
    args = parser.parse_args()
    with Cluster(nodes=1, faults=False) as cluster:
        few, many = (measure(cluster, count, args.runs) for count in args.pools)
    factors = {name: statistics.median(many[name]) / statistics.median(few[name]) for name in COMPONENTS}
    for name, factor in factors.items():
        print_result("config_burst", f"{name}: factor", "x", [factor])
    if max(factors.values()) > GROWTH_MAX * args.pools[1] / args.pools[0]:
        sys.exit(f"the CPU time grows too fast: {factors}")


if __name__ == "__main__":
    main()
