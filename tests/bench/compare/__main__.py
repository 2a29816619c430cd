# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios for hack/compare, and writes and prints the results."""

import datetime
import itertools
import json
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


def measure(systems, options, data):
    """Adds the results to `data`, and saves it after each pair of measurements, so that an interruption loses little."""
    pairs = list(itertools.product(range(options.runs), dict.fromkeys(options.only or SCENARIOS)))
    start = time.monotonic()
    for step, (run, scenario) in enumerate(pairs, 1):
        for system in systems[::-1] if run % 2 else systems:  # alternates, in case the machine's speed drifts
            print(f"[{step}/{len(pairs)}, {(time.monotonic() - start) / 60:.0f} min] {scenario}, {system.name}:", end=" ", file=sys.stderr, flush=True)
            values = SCENARIOS[scenario](system, FULL)
            print(", ".join(f"{key} {report.label(key, value)}" for key, value in values.items()), file=sys.stderr)
            data["load"]["after"].setdefault(scenario, {}).setdefault(system.name, []).append(round(os.getloadavg()[0], 1))
            for key, value in values.items():
                data["results"].setdefault(key, {}).setdefault(system.name, []).append(round(value, 3))
        options.json.write_text(re.sub(r"\[[^][]*\]", lambda found: json.dumps(json.loads(found[0])), json.dumps(data, indent=2)) + "\n")


def main():
    options = parse()
    options.json = options.json or PROJECT / "build/comparison.json"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("hack/compare: terminated"))
    systems = [site.metallb_c(), site.metallb(options.upstream)]
    versions = {system.name: system.version for system in systems} | {"Kubernetes": program_version("kube-apiserver"), "etcd": program_version("etcd")}
    data = {"date": datetime.date.today().isoformat(), "versions": versions, "machine": describe_machine(), "runs": options.runs,
            "load": {"before": round(os.getloadavg()[0], 1), "after": {}}, "results": {}}
    measure(systems, options, data)
    print(report.readme_table(data), report.full_table(data), report.conditions(data), f"The results are in {options.json}.", sep="\n")


main()
