# SPDX-License-Identifier: Apache-2.0
"""Causes outages in the test cluster."""

import contextlib
import os
import re
import subprocess

from tests.e2e.cli.doctor import PROXY
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.lab import SYSTEM, wait_installed

EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"


def status_head(config):
    """Runs `kubectl metallb status`. Returns the exit status and the first five output lines as one string."""
    argv = [PROGRAM, "status", "--kubeconfig", config]
    result = subprocess.run(argv, capture_output=True, text=True, timeout=60, env={**os.environ, "NO_COLOR": "1"}, check=False)
    return result.returncode, re.sub(r"\s+", " ", " ".join((result.stdout + result.stderr).splitlines()[:5]))


@contextlib.contextmanager
def scaled_down(lab, name):
    replicas = lab.api.get("Deployment", name, SYSTEM)["spec"]["replicas"]
    lab.api.patch("Deployment", name, {"spec": {"replicas": 0}}, SYSTEM)
    try:
        yield
    finally:
        lab.api.patch("Deployment", name, {"spec": {"replicas": replicas}}, SYSTEM)
        wait_installed(lab.cluster)


def webhook_down(lab):
    return scaled_down(lab, "webhook-server")


def operator_down(lab):
    return scaled_down(lab, "controller")


@contextlib.contextmanager
def strict_arp_off(lab):
    """Binds the VIP of the Service "web" on every node, as IPVS mode does. Creates that Service if it is missing."""
    if not lab.get("web"):
        lab.l2()
        lab.service("web")
    vip = lab.wait(lambda: lab.addresses("web"), 30, "the VIP")[0]
    meta = {"name": "kube-proxy", "namespace": "kube-system"}
    with contextlib.ExitStack() as undo:
        lab.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"config.conf": PROXY}})
        undo.callback(lab.api.delete, "ConfigMap", "kube-proxy", "kube-system")
        undo.callback(lab.wait, lambda: "kube-ipvs0" not in str(lab.api.list("ConfigurationState", SYSTEM)), 60, "the speakers' reports")
        for node in lab.cluster.nodes:
            node.ns.ip("link add kube-ipvs0 arp off type bridge", f"address add {vip} dev kube-ipvs0")
            undo.callback(node.ns.ip, "link delete kube-ipvs0")
        yield
