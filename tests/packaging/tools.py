# SPDX-License-Identifier: Apache-2.0
"""Finds the supply chain tools."""

import subprocess

from tests.cluster.images import PROJECT as ROOT


def tool(name):
    return subprocess.check_output([ROOT / "hack/kube-assets", name], text=True).strip() + f"/{name}"
