# SPDX-License-Identifier: Apache-2.0
"""Builds values for the chart, and validates the resources that it renders."""

import ipaddress
import json
import subprocess

from tests.cluster.images import build_directory, find_program
from tests.helm.chart import render


def nest(flat):
    values = {}
    for path, value in flat.items():
        *parents, key = path.split(".")
        level = values
        for parent in parents:
            level = level.setdefault(parent, {})
        level[key] = value
    return values


def resources(values, **options):
    found = render({"crds": {"enabled": False}, **values}, **options)
    return {name: obj for (_, name), obj in found.items() if obj["apiVersion"].startswith("metallb.io/")}


def validate(*found):
    """Returns the errors of `kubectl metallb validate`."""
    done = subprocess.run([find_program(build_directory(), "kubectl-metallb"), "validate", "-"], capture_output=True, text=True,
                          input="".join(f"---\n{json.dumps(obj)}\n" for obj in found), check=False)
    return done.stdout + done.stderr if done.returncode else ""


def tenants(count):
    """Returns values with a dual-stack pool and an advertisement for each of `count` tenants."""
    first = ipaddress.ip_address("10.64.0.0")
    pools = {f"tenant-{i:04}": {"addresses": [f"{first + 16 * i}-{first + 16 * i + 15}", f"2001:db8:4d:{i:x}::/124"]} for i in range(count)}
    return {"ipAddressPools": pools, "l2Advertisements": {name: {"ipAddressPools": [name]} for name in pools}}
