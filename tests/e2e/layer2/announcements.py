# SPDX-License-Identifier: Apache-2.0
"""Announces a Service in layer 2, and moves it."""


from tests.e2e.lab import SYSTEM

EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"


def announce_service(lab, **service):
    """Creates a Service with three backends. Returns its first VIP once a node replies for it."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=3)
    lab.service("web", **service)
    address = lab.wait_addresses("web", 2 if service.get("ipFamilyPolicy") else 1)[0]
    lab.wait_single_owner(address)
    return address


def statuses(lab, name="web"):
    found = lab.api.list("ServiceL2Status", SYSTEM)
    return [item for item in found if item.get("status", {}).get("serviceName") == name]


def label_node(lab, name, value):
    lab.api.patch("Node", name, {"metadata": {"labels": {EXCLUDE: value}}})
