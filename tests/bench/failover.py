# SPDX-License-Identifier: Apache-2.0
"""Measures how long requests fail after each fault of tests/e2e/failover/cases.py, with a resolution of 0.1 s.

The layer 2 value is the longest outage of several VIPs: IPv4 and IPv6 on two networks, and both traffic policies. The BGP
router uses BFD. The first rows are power-offs on the kubeadm cluster, with the data plane, and with
dataPlane.enabled: false both with and without markPodsNotReady. They give the failed requests within 70 s,
the start of the last failed request, and the slowest successful request. The last rows need the data plane.
"""

from tests.e2e.data_plane.dataplane import set_data_plane
from tests.e2e.failover.testbed import create as create_testbed
from tests.e2e.failover.cases import DATA_PLANE_FAULTS, FAULTS
from tests.kubeadm import node_loss
from tests.results import print_result


def measure(testbed, fault, runs):
    results = []
    for _ in range(runs):
        with testbed.suffer(fault) as outages:
            results.append(outages)
    for mode, routed in ("layer 2", False), ("BGP", True):
        longest = [max(seconds for path, seconds in outages.items() if bool(path.router) == routed) for outages in results]
        print_result("failover", f"{fault.name}: {mode}", "s", longest)


def measure_faults(faults, data_plane_faults, runs):
    with create_testbed() as testbed:
        for fault in faults:
            measure(testbed, fault, runs)
        set_data_plane(testbed.cluster, True)
        for fault in data_plane_faults:
            measure(testbed, fault, runs)


if __name__ == "__main__":
    node_loss.main()
    measure_faults(FAULTS, DATA_PLANE_FAULTS, runs=1)
