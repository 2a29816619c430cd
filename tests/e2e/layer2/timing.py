# SPDX-License-Identifier: Apache-2.0
"""Waits for a quiet cluster, and prints failover times."""


from tests.e2e.lab import wait_installed

FIRST_ANNOUNCEMENT_S = 2  # A new VIP is announced only after kube-proxy has had time to sync.
PREEMPTION_S = 10  # how long after a speaker's start it may hand VIPs to a better-ranked node


def percentile(values, fraction):
    values = sorted(values)
    return values[min(len(values) - 1, int(len(values) * fraction))]


def print_percentiles(what, seconds):
    print(
        f"{what}: {len(seconds)} run(s), p50 {percentile(seconds, 0.5):.2f} s, "
        f"p99 {percentile(seconds, 0.99):.2f} s, max {max(seconds):.2f} s"
    )


def settle(lab, addresses):
    """Waits until all speakers are Ready and one node owns both VIPs."""
    wait_installed(lab.cluster)
    lab.wait(
        lambda: (owner := lab.owner(addresses[0])) is not None and owner is lab.owner(addresses[1]),
        30,
        "one node for both addresses",
    )
