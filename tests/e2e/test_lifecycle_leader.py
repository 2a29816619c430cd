"""Operator leader election with a terminated, frozen or partitioned leader: takeover is prompt and only one replica
writes.

METALLB_SOAK=1 runs 20 handovers and 10 partitions.
"""

import contextlib
import os
import signal
import time

import pytest

from tests.e2e.lab import SYSTEM, wait_installed

SOAK = os.environ.get("METALLB_SOAK") == "1"
EXCLUDE = "metallb-excludel2"
LEASE_S = 15
# A candidate polls about every 2 s, and a loaded machine adds delay.
TAKE_OVER_S = LEASE_S + 5


@pytest.fixture
def two(lab):
    """A Lab with a pool and two operator replicas, one of which is the leader."""
    lab.pool("fence", [lab.cluster.plan.pool4(600, 50)])
    lab.l2("fence", ipAddressPools=["fence"])
    lab.wait(lab.leader, 20, "a leader")
    try:
        yield lab
    finally:
        wait_installed(lab.cluster)


def test_handed_over_on_sigterm(two):
    """The Lease has client-go's format, and the next leader takes over in less than a second."""
    leads, works = [], []
    before = two.api.get("Lease", "metallb-controller", SYSTEM)["spec"]["leaseTransitions"]
    for number in range(20 if SOAK else 5):
        with two.hand_over() as old:
            began = time.monotonic()
            two.service(f"after{number}")
            two.wait_other_holder(old, 10)
            leads.append(time.monotonic() - began)
            two.wait_addresses(f"after{number}", timeout=10)
            works.append(time.monotonic() - began)
    print(f"hand-over: leads after {[round(s, 3) for s in leads]} s, an address after {[round(s, 3) for s in works]} s")
    spec = two.api.get("Lease", "metallb-controller", SYSTEM)["spec"]
    assert set(spec) == {"holderIdentity", "leaseDurationSeconds", "acquireTime", "renewTime", "leaseTransitions"}
    assert spec["leaseDurationSeconds"] == LEASE_S and spec["leaseTransitions"] >= before + len(leads)
    # Without the watch on the Lease, a candidate would poll only every 2 s.
    assert sorted(leads)[-2] < 1, leads  # allows one outlier


def test_crashed_leader_serves_again(two):
    """After SIGKILL, the restarted container resumes leadership without waiting for the Lease to expire."""
    leader, old = two.wait(two.leader, 20, "a leader"), two.holder()
    two.cluster.signal_container(leader)
    began = time.monotonic()
    two.service("crashed")
    two.wait_addresses("crashed", timeout=TAKE_OVER_S + 10)
    seconds = time.monotonic() - began
    print(f"an address {seconds:.1f} s after the crash")
    assert two.holder() != old and two.leader()["pod"] == leader["pod"]
    # The node agent restarts a container after 1 s.
    assert seconds < 4


def states(lab, count):
    services = [lab.get(f"fence{number}") for number in range(count)]
    ours = lab.api.get("ConfigMap", EXCLUDE, SYSTEM)
    return [item["metadata"]["resourceVersion"] for item in (*services, ours)]


def wait_unique(lab, count, timeout=20):
    """Waits until all Services have distinct IPs. Returns {name: IP}."""
    found = {f"fence{n}": lab.wait_addresses(f"fence{n}", timeout=timeout)[0] for n in range(count)}
    assert len(set(found.values())) == count
    return found


def test_frozen_leader_writes_nothing(two):
    """The leader is stopped with work pending. Another replica takes over, and the old leader writes nothing when it
    resumes.
    """
    leader, old = two.wait(two.leader, 20, "a leader"), two.holder()
    os.kill(leader["pid"], signal.SIGSTOP)
    try:
        for number in range(10):
            two.service(f"fence{number}")
        new, seconds = two.wait_other_holder(old, TAKE_OVER_S + 10)
        found = wait_unique(two, 10)
        # The frozen leader's cache is stale: if it wrote, it would assign other IPs and revert this change.
        damage = {"data": {"excludel2.yaml": "damaged"}}
        two.api.patch("ConfigMap", EXCLUDE, damage, SYSTEM)
        two.wait(lambda: two.api.get("ConfigMap", EXCLUDE, SYSTEM)["data"] != damage["data"], 10, "the ConfigMap to be restored")
        two.api.patch("ConfigMap", EXCLUDE, {"metadata": {"annotations": {"metallb.io/unmanaged": "true"}}}, SYSTEM)
        two.api.patch("ConfigMap", EXCLUDE, damage, SYSTEM)
        time.sleep(1)
        before = states(two, 10)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(leader["pid"], signal.SIGCONT)
    try:
        time.sleep(4)
        assert states(two, 10) == before
    finally:
        two.api.patch("ConfigMap", EXCLUDE, {"metadata": {"annotations": {"metallb.io/unmanaged": None}}}, SYSTEM)
    assert wait_unique(two, 10) == found and two.holder() == new
    print(f"taken over after {seconds:.1f} s")


def check_cut_off(two, number):
    """A leader that cannot reach the API server steps down before the next one takes over."""
    leader, old = two.wait(two.leader, 20, "a leader"), two.holder()
    plan = two.cluster.plan
    inside = ["nsenter", "-t", str(leader["pid"]), "-n", "ip", "route"]
    two.cluster.host.run([*inside, "add", "blackhole", f"{plan.control4}/32"])
    try:
        two.service(f"cut{number}")
        _, seconds = two.wait_other_holder(old, TAKE_OVER_S + 10)
        two.wait_addresses(f"cut{number}")
        lines = [line for source, line in two.log_lines(leader["pod"]) if isinstance(line, dict)]
        assert any(line["msg"] == "stopped leading" for line in lines)
        print(f"taken over after {seconds:.1f} s")
    finally:
        two.cluster.host.run([*inside, "del", "blackhole", f"{plan.control4}/32"], check=False)


if SOAK:

    @pytest.mark.parametrize("number", range(10))
    def test_leader_cut_off(two, number):
        check_cut_off(two, number)
