# SPDX-License-Identifier: Apache-2.0
"""Runs the matrix and the scenarios for hack/compare, and writes and prints the results."""

import datetime
import itertools
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import time

from tests.cluster import real
from tests.cluster.images import PROJECT
from tests.matrix import cells, stage

from . import report, site
from .options import parse
from .scenarios import FULL, SCENARIOS


def describe_machine():
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return {"cpu": model[1] if model else platform.machine(), "cores": len(os.sched_getaffinity(0)), "memoryGiB": round(memory / 2**30),
            "kernel": platform.release().partition("-")[0]}


def program_version(name):
    output = subprocess.run([real.assets_directory() / name, "--version"], capture_output=True, text=True, check=True).stdout
    return re.search(r"\d+\.\d+\.\d+", output)[0]


def measure_scenario(systems, name, data):
    for system in systems:
        values = SCENARIOS[name](system, FULL)
        print(f"  {system.name}:", ", ".join(f"{key} {report.label(key, value)}" for key, value in values.items()), file=sys.stderr)
        data["load"]["after"].setdefault(name, {}).setdefault(system.name, []).append(round(os.getloadavg()[0], 1))
        for key, value in values.items():
            data["results"].setdefault(key, {}).setdefault(system.name, []).append(round(value, 3))


def measure_event(systems, name, data):
    for system in systems:
        for column in (cells.DEFAULTS, cells.OFF) if system.name == report.OURS else (cells.METALLB,):
            report.add_cells(data, column, stage.measure(system, name, data_plane=column != cells.OFF))
            data["load"]["after"].setdefault(name, {}).setdefault(column, []).append(round(os.getloadavg()[0], 1))


def measure(systems, options, data):
    """Adds the results to `data`, and saves it after each step, so that an interruption loses little."""
    steps = list(itertools.product(range(options.runs), options.only))
    start = time.monotonic()
    for step, (run, name) in enumerate(steps, 1):
        print(f"[{step}/{len(steps)}, {(time.monotonic() - start) / 60:.0f} min] {name}", file=sys.stderr)
        in_order = systems[::-1] if run % 2 else systems  # alternates, in case the machine's speed drifts
        (measure_scenario if name in SCENARIOS else measure_event)(in_order, name, data)
        options.json.write_text(report.to_json(data))


def main():
    options = parse()
    options.json = options.json or PROJECT / "build/comparison.json"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("hack/compare: terminated"))
    systems = [site.metallb_c(), site.metallb(options.upstream)]
    versions = {system.name: system.version for system in systems} | {"Kubernetes": program_version("kube-apiserver"), "etcd": program_version("etcd")}
    data = {"date": datetime.date.today().isoformat(), "versions": versions, "machine": describe_machine(), "runs": options.runs,
            "load": {"before": round(os.getloadavg()[0], 1), "after": {}}, "results": {}, "matrix": {}}
    measure(systems, options, data)
    tables = [report.matrix_tables(data)] * bool(data["matrix"]) + [report.full_table(data)] * bool(SCENARIOS.keys() & options.only)
    print(*tables, report.readme_table(data), report.conditions(data), f"The results are in {options.json}.", sep="\n")


main()
