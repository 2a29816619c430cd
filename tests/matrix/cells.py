# SPDX-License-Identifier: Apache-2.0
"""The cells of the matrix and their comparison. Needs only Python's standard library."""

import collections

# Of `total` requests or flows, `bad` have failed or hung, and `poor` were slow or reset. `wait` is the longest time, in seconds,
# for which a flow waited in vain before its reset.
Cell = collections.namedtuple("Cell", "total bad poor wait", defaults=(0,))
Key = collections.namedtuple("Key", "event service client")

DEFAULTS, OFF, METALLB = COLUMNS = "defaults", "dataPlane.enabled: false", "MetalLB"
# Clients send at intervals and TCP backs off, so a smaller difference between two waits means nothing.
WAIT_TOLERANCE_S = 2
# The words for `bad` and `poor`, where they differ from those for connections.
WORDS = {"requests": ("failed", "slow"), "new downloads": ("broken", None), "UDP sessions": ("lost", None)}


def loses(ours, theirs):
    """Reports whether every Cell in `ours` is worse than every Cell in `theirs`, in the same respect. A hang is worse than a reset."""
    def exceeds(measure, tolerance=0):
        return min(map(measure, ours)) > max(map(measure, theirs)) + tolerance

    # A late reset is better than a hang.
    is_later = exceeds(lambda cell: cell.wait, WAIT_TOLERANCE_S) and max(cell.bad for cell in ours) >= min(cell.bad for cell in theirs)
    return exceeds(lambda cell: cell.bad) or exceeds(lambda cell: cell.bad + cell.poor) or is_later


def describe(client, runs):
    """Returns the text for the Cells of several runs, such as "2 to 4 hung, 9 reset, wait 6.5 s"."""
    def span(values):
        low, high = (f"{extreme(values):g}" for extreme in (min, max))
        return low if low == high else f"{low} to {high}"

    columns = zip(([cell.bad for cell in runs], [cell.poor for cell in runs]), WORDS.get(client, ("hung", "reset")))
    parts = [f"{span(counts)} {word}" for counts, word in columns if any(counts)]
    waits = [round(cell.wait, 1) for cell in runs]
    return ", ".join(parts + [f"wait {span(waits)} s"] * (max(waits) >= WAIT_TOLERANCE_S)) or "ok"
