# SPDX-License-Identifier: Apache-2.0
"""Formats the JSON file of hack/compare. In that file, results[row][system] lists the value of each run."""

import collections
import statistics

Row = collections.namedtuple("Row", "scenario unit in_readme title")

ROWS = {
    "power_failed": Row("power", "", True, "Failed requests after a node loses power, of about 700"),
    "power_slow": Row("power", "", False, "Successful requests that took over 1 s after that power loss"),
    "power_total": Row("power", "", False, "All requests after that power loss"),
    "power_reset": Row("power", "s", False, "Time until the dead owner's open connections are reset"),
    "power_hung": Row("power", "", False, "Connections that hang for 20 s instead, of 20"),
    "reboot_failed": Row("reboot", "", True, "Failed requests when a node reboots, of about 400"),
    "reboot_slow": Row("reboot", "", False, "Successful requests that took over 1 s in that reboot"),
    "reboot_total": Row("reboot", "", False, "All requests in that reboot"),
    "pause_broken": Row("pause", "", True, "Broken connections when a node pauses for 2 s, of 20"),
    "failover": Row("failover", "s", True, "Layer 2 failover after a link failure"),
    "allocation": Row("allocation", "s", True, "Time to assign IPs to 1,000 Services"),
    "allocation_cpu": Row("allocation", "s", False, "CPU time of all controller pods to assign those IPs"),
    "burst_cpu": Row("burst", "s", True, "Speaker CPU time for 1,000 new BGP Services"),
    "burst_duration": Row("burst", "s", False, "Time until the last of those routes, at 20 new Services per second"),
    "burst_memory": Row("burst", "MiB", True, "Speaker memory with 1,000 BGP Services"),
    "crowd_memory": Row("crowd", "MiB", True, "Speaker memory among 3,000 other Services"),
    "crowd_cpu": Row("crowd", "s", False, "Speaker CPU time to start among those Services"),
    "idle_memory": Row("idle", "MiB", True, "Total memory on three idle nodes"),
    "idle_speaker_cpu": Row("idle", "ms", False, "CPU time per second of an idle speaker"),
    "hook_requests": Row("rollout", "", True, "Failed or slow requests in pod rollouts, of about 600"),
    "hook_downloads": Row("rollout", "", True, "Broken downloads in pod rollouts, of about 50"),
    "hook_requests_total": Row("rollout", "", False, "All requests in those rollouts"),
    "hook_downloads_total": Row("rollout", "", False, "All downloads in those rollouts"),
    "no_hook_requests": Row("rollout", "", False, "Failed or slow requests in rollouts without a preStop hook"),
    "no_hook_downloads": Row("rollout", "", False, "Broken downloads in rollouts without a preStop hook"),
    "connections": Row("idle", "", True, "API server connections on three idle nodes"),
    "speaker_connections": Row("idle", "", False, "API server connections of one speaker"),
    "requests": Row("idle", "", True, "API requests per hour on three idle nodes"),
    "speaker_requests": Row("idle", "", False, "API requests per hour of one speaker"),
    "packets": Row("idle", "", True, "Packets per second from an idle node"),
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


def _wins(own, other):
    """Reports whether every run in `own` has a lower value than every run in `other`. One run says nothing about the noise, so it never wins."""
    return min(len(own), len(other)) > 1 and max(own) < min(other)


def readme_table(data):
    """Returns the main rows. The lower value is bold if the ranges of the runs do not overlap."""
    rows = []
    for key, values in medians(data, True):
        labels, runs = [label(key, value) for value in values], [data["results"][key][name] for name in (OURS, THEIRS)]
        cells = [f"**{text}**" if _wins(own, other) and labels[0] != labels[1] else text for text, own, other in zip(labels, runs, runs[::-1])]
        rows.append([ROWS[key].title, *cells])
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
