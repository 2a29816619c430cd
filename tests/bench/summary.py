# SPDX-License-Identifier: Apache-2.0
"""Measures the rows of docs/benchmarks.md, five times each.

    python3 -m tests.bench.summary [power] [faults]
"""

import sys

from tests.bench import failover
from tests.e2e.failover.cases import DATA_PLANE_FAULTS, FAULTS
from tests.kubeadm import node_loss

RUNS = 5
FAULT_NAMES = {"power loss", "carrier loss", "cannot forward", "no proxy rules", "loses large packets",
               "speaker restart, ARP inspection", "cut off from the pod network"}


def power():
    for setting, seconds in ("dataPlane", 6), ("neither", 60):
        node_loss.main([f"--setting={setting}", f"--seconds={seconds}", f"--runs={RUNS}", "--role=VIP owner"])


def faults():
    failover.measure_faults(*([fault for fault in group if fault.name in FAULT_NAMES] for group in (FAULTS, DATA_PLANE_FAULTS)), RUNS)


if __name__ == "__main__":
    for part in power, faults:
        if part.__name__ in sys.argv[1:] or not sys.argv[1:]:
            part()
