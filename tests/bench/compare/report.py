# SPDX-License-Identifier: Apache-2.0
"""Formats the JSON file of hack/compare. In that file, results[row][system] lists the value of each run, and
matrix["event/service/client"][column] its Cell.
"""

import collections
import json
import re
import statistics

from tests.matrix import cells
from tests.matrix.cells import Cell, Key

# `cell` is the key of the matrix from which the row takes its count of failed, slow, hung or reset requests or flows.
Row = collections.namedtuple("Row", "scenario unit in_readme title cell", defaults=(None,))

ROWS = {
    "power_loss": Row("matrix", "", True, "Layer 2: failed or slow requests after a node loses power", Key("power-loss", "layer 2, Cluster", "requests")),
    "reboot": Row("matrix", "", True, "Layer 2: failed or slow requests when a node reboots", Key("reboot", "layer 2, Cluster", "requests")),
    "rollout": Row("matrix", "", True, "Layer 2: failed or slow requests in a pod rollout", Key("rollout", "layer 2, Local", "requests")),
    "bgp_rollout": Row("matrix", "", True, "BGP: broken downloads in a pod rollout", Key("rollout", "BGP, Local", "new downloads")),
    "bgp_upgrade": Row("matrix", "", True, "BGP: broken connections in an upgrade, of 18", Key("upgrade", "BGP, Cluster", "busy connections")),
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
            for key, values in medians(data, False) if not ROWS[key].cell]
    return _table(["Measurement", OURS, THEIRS, "Scenario"], rows)


def to_json(data):
    """Returns the text of the JSON file, in which each object that has only lists takes one line."""
    return re.sub(r"\{[^{}]*\]\s*\}", lambda found: json.dumps(json.loads(found[0])), json.dumps(data, indent=2)) + "\n"


def add_cells(data, column, measured):
    """Adds one run of an event, which is {Key: Cell}, to the matrix and to the rows that are taken from it."""
    for key, cell in measured.items():
        data["matrix"].setdefault("/".join(key), {}).setdefault(column, []).append(cell)
    system = {cells.DEFAULTS: OURS, cells.METALLB: THEIRS}.get(column)
    for name, row in ROWS.items():
        if system and row.cell in measured:
            data["results"].setdefault(name, {}).setdefault(system, []).append(measured[row.cell].bad + measured[row.cell].poor)


def matrix_tables(data):
    """Returns the cells that our defaults lose, and then a table for each event. A row in which all is ok is omitted."""
    lost, events = [], {}
    for text, columns in data["matrix"].items():
        key, runs = Key(*text.split("/")), [[Cell(*cell) for cell in columns[name]] for name in cells.COLUMNS]
        row = [key.service, key.client, *(cells.describe(key.client, column) for column in runs)]
        events.setdefault(key.event, []).extend([row] * (set(row[2:]) != {"ok"}))
        if any(cells.loses(runs[0], other) for other in runs[1:]):
            lost.append([f"`{key.event}`", *row])
    header = ["Service", "Clients", "Defaults", f"`{cells.OFF}`", THEIRS]
    sections = {"Cells that the defaults lose": lost and _table(["Event", *header], lost) or "There are none.\n"}
    sections |= {f"Event `{event}`": rows and _table(header, rows) or "All cells are ok.\n" for event, rows in events.items()}
    return "\n".join(f"## {title}\n\n{text}" for title, text in sections.items())


def conditions(data):
    """Returns one sentence."""
    versions, machine, runs = data["versions"], data["machine"], data["runs"]
    return (f"Measured on {data['date']} with {OURS} {versions[OURS]}, {THEIRS} {versions[THEIRS]} and Kubernetes {versions['Kubernetes']}, "
            f"{'once' if runs == 1 else f'{runs} times'}, on {machine['cores']} cores ({machine['cpu']}).")
