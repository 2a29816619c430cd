# SPDX-License-Identifier: Apache-2.0
"""Operator leader election with a terminated, frozen or partitioned leader: takeover is prompt and only one replica
writes.

METALLB_SOAK=1 runs 20 handovers and 10 partitions.
"""

import contextlib
import os
import re
import signal
import time

import pytest

from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.monitoring.scraping import accounts_fixture, bearer, scrape  # noqa: F401

SOAK = os.environ.get("METALLB_SOAK") == "1"
EXCLUDE = "metallb-excludel2"
LEASE_S = 15
# A candidate polls about every 2 s, and a loaded machine adds delay.
TAKE_OVER_S = LEASE_S + 5


@pytest.fixture
def ha_lab(lab):
    """A Lab with a pool and two operator replicas, one of which is the leader."""
    lab.pool("fence", [lab.cluster.plan.pool4(600, 50)])
    lab.l2("fence", ipAddressPools=["fence"])
    lab.wait(lab.leader, 20, "a leader")
    try:
        yield lab
    finally:
        wait_installed(lab.cluster)


def test_handed_over_on_sigterm(ha_lab):
    """The Lease has client-go's format, and the next leader takes over in less than a second."""
    takeovers, allocations = [], []
    before = ha_lab.api.get("Lease", "metallb-controller", SYSTEM)["spec"]["leaseTransitions"]
    for number in range(20 if SOAK else 5):
        with ha_lab.hand_over() as old:
            start = time.monotonic()
            ha_lab.service(f"after{number}")
            ha_lab.wait_other_holder(old, 10)
            takeovers.append(time.monotonic() - start)
            ha_lab.wait_addresses(f"after{number}", timeout=10)
            allocations.append(time.monotonic() - start)
    print(f"hand-over: leads after {[round(s, 3) for s in takeovers]} s, an address after {[round(s, 3) for s in allocations]} s")
    spec = ha_lab.api.get("Lease", "metallb-controller", SYSTEM)["spec"]
    assert set(spec) == {"holderIdentity", "leaseDurationSeconds", "acquireTime", "renewTime", "leaseTransitions"}
    assert spec["leaseDurationSeconds"] == LEASE_S and spec["leaseTransitions"] >= before + len(takeovers)
    # Without the watch on the Lease, a candidate would poll only every 2 s.
    assert sorted(takeovers)[-2] < 1, takeovers  # allows one outlier


def test_crashed_leader_serves_again(ha_lab):
    """After SIGKILL, the restarted container resumes leadership without waiting for the Lease to expire."""
    leader, old = ha_lab.wait(ha_lab.leader, 20, "a leader"), ha_lab.holder()
    ha_lab.cluster.signal_container(leader)
    start = time.monotonic()
    ha_lab.service("crashed")
    ha_lab.wait_addresses("crashed", timeout=TAKE_OVER_S + 10)
    seconds = time.monotonic() - start
    print(f"an address {seconds:.1f} s after the crash")
    assert ha_lab.holder() != old and ha_lab.leader()["pod"] == leader["pod"]
    # Any other replica would have to wait a full lease duration before taking over.
    assert seconds < LEASE_S


def resource_versions(lab, count):
    services = [lab.get(f"fence{number}") for number in range(count)]
    config_map = lab.api.get("ConfigMap", EXCLUDE, SYSTEM)
    return [item["metadata"]["resourceVersion"] for item in (*services, config_map)]


def wait_unique(lab, count, timeout=20):
    """Waits until all Services have distinct IPs. Returns {name: IP}."""
    found = {f"fence{n}": lab.wait_addresses(f"fence{n}", timeout=timeout)[0] for n in range(count)}
    assert len(set(found.values())) == count
    return found


def test_frozen_leader_writes_nothing(ha_lab):
    """The leader is stopped with work pending. Another replica takes over, and the old leader writes nothing when it
    resumes.
    """
    leader, old = ha_lab.wait(ha_lab.leader, 20, "a leader"), ha_lab.holder()
    os.kill(leader["pid"], signal.SIGSTOP)
    try:
        for number in range(10):
            ha_lab.service(f"fence{number}")
        new, seconds = ha_lab.wait_other_holder(old, TAKE_OVER_S + 10)
        found = wait_unique(ha_lab, 10)
        # The frozen leader's cache is stale: if it wrote, it would assign other IPs and revert this change.
        drift = {"data": {"excludel2.yaml": "damaged"}}
        ha_lab.api.patch("ConfigMap", EXCLUDE, drift, SYSTEM)
        ha_lab.wait(lambda: ha_lab.api.get("ConfigMap", EXCLUDE, SYSTEM)["data"] != drift["data"], 10, "the ConfigMap to be restored")
        ha_lab.api.patch("ConfigMap", EXCLUDE, {"metadata": {"annotations": {"metallb.io/unmanaged": "true"}}}, SYSTEM)
        ha_lab.api.patch("ConfigMap", EXCLUDE, drift, SYSTEM)
        time.sleep(1)
        before = resource_versions(ha_lab, 10)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(leader["pid"], signal.SIGCONT)
    try:
        time.sleep(4)
        assert resource_versions(ha_lab, 10) == before
    finally:
        ha_lab.api.patch("ConfigMap", EXCLUDE, {"metadata": {"annotations": {"metallb.io/unmanaged": None}}}, SYSTEM)
    assert wait_unique(ha_lab, 10) == found and ha_lab.holder() == new
    print(f"taken over after {seconds:.1f} s")


@pytest.mark.full
@pytest.mark.parametrize("number", range(10 if SOAK else 1))
def test_leader_cut_off(ha_lab, accounts, number):
    """A leader that cannot reach the API server steps down before the next one takes over, and stops exporting its state."""
    leader, old = ha_lab.wait(ha_lab.leader, 20, "a leader"), ha_lab.holder()
    plan = ha_lab.cluster.plan
    ip_route = ["nsenter", "-t", str(leader["pid"]), "-n", "ip", "route"]
    address, auth = ha_lab.api.get("Pod", leader["pod"], SYSTEM)["status"]["podIP"], bearer(accounts, "scraper")

    def step_downs():
        return sum(isinstance(line, dict) and line["msg"] == "stopped leading" for _, line in ha_lab.log_lines(leader["pod"]))

    def metrics():
        status, text = scrape(ha_lab.cluster, address, *auth)
        return text if status == 200 else ""

    ha_lab.service("pending", {"metallb.io/address-pool": "missing"})
    ha_lab.wait(lambda: "\nmetallb_allocator_service_pending{" in metrics(), 20, "the metric of the pending Service")
    before = step_downs()
    ha_lab.cluster.host.run([*ip_route, "add", "blackhole", f"{plan.control4}/32"])
    try:
        ha_lab.service(f"cut{number}")
        _, seconds = ha_lab.wait_other_holder(old, TAKE_OVER_S + 10)
        ha_lab.wait_addresses(f"cut{number}")
        assert step_downs() > before
        print(f"taken over after {seconds:.1f} s")
    finally:
        ha_lab.cluster.host.run([*ip_route, "del", "blackhole", f"{plan.control4}/32"], check=False)
    text = ha_lab.wait(metrics, 60, "the former leader's metrics")
    assert re.findall(r"^metallb_(?:allocator|k8s_client_config)_.*", text, re.M) == []
