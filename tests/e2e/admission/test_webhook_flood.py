# SPDX-License-Identifier: Apache-2.0
"""Any pod can reach the webhook port. A flood from one pod must not affect other clients."""

import json
import pathlib
import statistics
import time

import pytest

from tests.cluster.images import PROJECT
from tests.e2e.admission.webhook import apply_try, wait_registered
from tests.e2e.lab import SYSTEM

CLIENT = pathlib.Path(PROJECT, "tests/e2e/admission/hostile_client.py").read_text()
POOL = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: honest, namespace: metallb-system}
spec: {addresses: [198.18.%d.0/24]}
"""
SECONDS, CONNECTIONS, APPLIES = 15, 40, 10


def apply_times(cluster, first):
    """Runs kubectl apply repeatedly, asserts success, and returns the durations in seconds."""
    durations = []
    for number in range(first, first + APPLIES):
        start = time.monotonic()
        code, text = apply_try(cluster, POOL % number)
        durations.append(time.monotonic() - start)
        assert code == 0, text
    return durations


def webhook_addresses(cluster):
    """Returns the pod IPs behind the webhook Service. Skips EndpointSlices without ports, which list the pods that do
    not expose the webhook port.
    """
    selector = "kubernetes.io/service-name=metallb-webhook-service"
    slices = json.loads(cluster.kubectl("get", "endpointslices", "-n", SYSTEM, "-l", selector, "-o", "json"))["items"]
    serving = [endpoint for s in slices if s["ports"] for endpoint in s["endpoints"]]
    return sorted({address for endpoint in serving for address in endpoint["addresses"]})


@pytest.mark.cpu_hog
def test_flood_of_reviews(lab):
    """40 connections per replica send expensive reviews. Admission, leader election and allocation keep working."""
    wait_registered(lab.cluster)
    lab.pool()
    lab.backend("hostile", replicas=1)
    pod = next(i for i in lab.cluster.containers(lab.namespace, "hostile") if i["pid"])
    replicas = webhook_addresses(lab.cluster)
    baseline, holder = apply_times(lab.cluster, 0), lab.holder()
    argv = ["/usr/bin/python3", "-I", "-c", CLIENT, str(SECONDS), str(CONNECTIONS), *replicas]
    with lab.cluster.background(pod, argv) as flood:
        assert flood.stdout.readline() == "started\n"
        time.sleep(2)
        durations = apply_times(lab.cluster, 100)
        start = time.monotonic()
        lab.service("fresh")
        lab.wait_addresses("fresh", 1)
        allocation_s = time.monotonic() - start
        responses = json.loads(flood.stdout.readline())
    lab.api.delete("IPAddressPool", "honest", SYSTEM)
    summary = f"apply {statistics.median(durations):.2f} s, at most {max(durations):.2f} s (quiet {statistics.median(baseline):.2f} s)"
    print(f"{summary}; new Service's address after {allocation_s:.2f} s; the flood got {responses}")
    assert len(replicas) == 2 and responses.get("200", 0) > 50, responses
    assert lab.holder() == holder
    assert max(durations) < 10 and allocation_s < 10, "exceeded the API server's webhook timeout"
