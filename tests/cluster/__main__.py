# SPDX-License-Identifier: Apache-2.0
"""python3 -m tests.cluster [--nodes N]: runs a cluster for manual testing until Ctrl-C."""

import argparse
import signal
import sys
import time

from . import Cluster


def main():
    parser = argparse.ArgumentParser(prog="tests.cluster", description="runs a cluster until Ctrl-C")
    parser.add_argument("--nodes", type=int, default=3)
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    start = time.monotonic()
    with Cluster(nodes=arguments.nodes) as cluster:
        print(f"Kubernetes {cluster.control_plane.version}, {arguments.nodes} nodes, {time.monotonic() - start:.1f} s")
        print(f"export KUBECONFIG={cluster.kubeconfig}")
        print(f"client: {' '.join(cluster.client().prefix)} COMMAND")
        print(f"addresses for Services: {cluster.plan.pool4()} {cluster.plan.pool6()}", flush=True)
        try:
            signal.pause()
        except KeyboardInterrupt:
            print("shutting down")


if __name__ == "__main__":
    main()
