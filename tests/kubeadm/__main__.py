# SPDX-License-Identifier: Apache-2.0
"""Starts a kubeadm cluster, runs a command or a shell on its client machine, and removes the cluster afterwards.

kubectl and helm are set up. `node1 COMMAND`, `node2 COMMAND`, ... and `router COMMAND` run a command on that machine.
The addresses from 192.168.1.200 to 192.168.1.250 are free for pools. METALLB_PROXY_MODE selects kube-proxy's mode.
"""

import argparse
import os
import shlex
import signal
import subprocess
import sys
import time

from tests.support import crashes, evidence

from .cluster import KubeadmCluster, unavailable


def parse():
    parser = argparse.ArgumentParser(prog="python3 -m tests.kubeadm", description=__doc__)
    parser.add_argument("--nodes", type=int, default=3, choices=range(1, 10), metavar="N", help="default: 3")
    parser.add_argument("--image", action="append", default=[], metavar="ARCHIVE", help="import on every node")
    parser.add_argument("command", nargs=argparse.REMAINDER, help="default: an interactive shell")
    return parser.parse_args()


def write_wrappers(cluster):
    """Writes the scripts `router`, `node1`, ..., each of which runs a command on that machine. Returns their directory."""
    directory = cluster.state / "bin"
    directory.mkdir()
    for name, prefix in {"router": cluster.router.prefix, **{node.name: node.prefix() for node in cluster.nodes}}.items():
        (directory / name).write_text(f'#!/bin/sh\nexec {shlex.join(prefix)} "$@"\n')
        (directory / name).chmod(0o755)
    return directory


def main():
    options = parse()
    if reason := unavailable():
        sys.exit(reason)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    print("Starting the cluster...", file=sys.stderr)
    began = time.monotonic()
    with evidence.Recording("kubeadm"), KubeadmCluster(options.nodes) as cluster:
        for archive in options.image:
            cluster.import_image(archive)
        print(f"Kubernetes {cluster.version} is ready after {time.monotonic() - began:.0f} s.", file=sys.stderr)
        env = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        env.update(cluster.environment(), PS1=r"client:\w\$ ")
        env["PATH"] = f"{write_wrappers(cluster)}:{env['PATH']}"
        command = options.command[1:] if options.command[:1] == ["--"] else options.command
        return subprocess.run([*cluster.client().prefix, *(command or ["bash", "--norc"])], env=env, check=False).returncode


if __name__ == "__main__":
    try:
        sys.exit(main())
    except crashes.Crash as exits:
        sys.exit(f"The cluster is removed. These exits count as crashes, unless your commands caused them:\n{exits}")
