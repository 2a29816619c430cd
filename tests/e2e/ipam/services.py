# SPDX-License-Identifier: Apache-2.0
"""Reads the IPs of a test's Services."""

from tests.e2e.lab import ingress_of


def allocation(lab):
    return {item["metadata"]["name"]: ingress_of(item) for item in lab.api.list("Service", lab.namespace)}
