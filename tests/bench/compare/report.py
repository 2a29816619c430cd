# SPDX-License-Identifier: Apache-2.0
"""Formats the JSON file of hack/compare. In that file, results[row][system] lists the value of each run."""

import collections
import statistics

Row = collections.namedtuple("Row", "scenario unit in_readme title")

ROWS = {
    "failover": Row("failover", "s", True, "Failover of a layer 2 VIP after a link failure"),
    "allocation": Row("allocation", "s", True, "Time to assign IPs to 1,000 Services"),
    "allocation_cpu": Row("allocation", "s", False, "CPU time of all controller pods for that"),
    "burst_cpu": Row("burst", "s", True, "CPU time per node for 1,000 new BGP Services"),
    "burst_duration": Row("burst", "s", False, "Time until the last route, at 20 Services per second"),
    "burst_memory": Row("burst", "MiB", True, "Memory per node with 1,000 BGP Services"),
    "crowd_memory": Row("crowd", "MiB", True, "Memory per node among 3,000 other Services"),
    "crowd_cpu": Row("crowd", "s", False, "CPU time per node to start among them"),
    "idle_memory": Row("idle", "MiB", True, "Memory of all pods on three nodes"),
    "idle_speaker_cpu": Row("idle", "ms", False, "CPU time per second of an idle node"),
    "hook_requests": Row("rollout", "", True, "Failed or slow requests in `Local` rollouts with a preStop hook"),
    "no_hook_requests": Row("rollout", "", True, "The same without a hook"),
    "hook_downloads": Row("rollout", "", True, "Broken downloads in the rollouts with the hook"),
    "no_hook_downloads": Row("rollout", "", False, "Broken downloads in the rollouts without a hook"),
    "connections": Row("idle", "", True, "API connections of all pods on three nodes"),
    "speaker_connections": Row("idle", "", False, "API connections of one speaker"),
    "requests": Row("idle", "", True, "API requests per hour of all pods on three nodes"),
    "speaker_requests": Row("idle", "", False, "API requests per hour of one speaker"),
    "packets": Row("idle", "", True, "Packets per second from each of three idle nodes"),
}
OURS, THEIRS = "metallb-c", "MetalLB"


def number(value):
    """Rounds to two significant digits, but keeps all digits before the decimal point."""
    return f"{value:,.0f}" if value >= 9.95 or value == int(value) else f"{value:.1f}" if value >= 0.995 else f"{value:.2f}"


def label(key, value):
    return f"{number(value)} {ROWS[key].unit}".rstrip()


def medians(data, readme_only):
    """Yields (key, [our median, MetalLB's]) for each row that was measured."""
    for key, row in ROWS.items():
        if key in data["results"] and (row.in_readme or not readme_only):
            yield key, [statistics.median(data["results"][key][name]) for name in (OURS, THEIRS)]


def _table(header, rows):
    return "".join(f"| {' | '.join(cells)} |\n" for cells in [header, *rows]).replace("\n", f"\n|{'---|' * len(header)}\n", 1)


def readme_table(data):
    """Returns the main rows, with the lower value in bold."""
    rows = []
    for key, values in medians(data, True):
        labels = [label(key, value) for value in values]
        rows.append([ROWS[key].title, *(f"**{text}**" if value == min(values) and len(set(labels)) > 1 else text for text, value in zip(labels, values))])
    return _table(["Measurement (lower is better)", OURS, f"{THEIRS} {data['versions'][THEIRS]}"], rows)


def full_table(data):
    """Returns all rows, with the range of their runs."""
    def cell(key, name, median):
        low, high = (number(extreme(data["results"][key][name])) for extreme in (min, max))
        return label(key, median) + (f" ({low} to {high})" if low != high else "")

    rows = [[ROWS[key].title, *(cell(key, name, value) for name, value in zip((OURS, THEIRS), values)), f"`{ROWS[key].scenario}`"]
            for key, values in medians(data, False)]
    return _table(["Measurement", OURS, THEIRS, "Scenario"], rows)


def conditions(data):
    """Returns one sentence."""
    versions, machine, runs = data["versions"], data["machine"], data["runs"]
    return (f"Measured on {data['date']} with {OURS} {versions[OURS]}, {THEIRS} {versions[THEIRS]} and Kubernetes {versions['Kubernetes']}, "
            f"{'once' if runs == 1 else f'{runs} times'}, on {machine['cores']} cores ({machine['cpu']}).")
