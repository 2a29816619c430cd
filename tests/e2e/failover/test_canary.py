# SPDX-License-Identifier: Apache-2.0
"""The canary's lifecycle under the operator. test_node_checks.py covers its effect on traffic."""

import pytest

from tests.e2e.install.metallb_resource import (  # noqa: F401
    installed_fixture, patch, speaker_daemonset, true_condition, wait_available,
)
from tests.e2e.lab import SYSTEM, component_ready

NODE_PORT = 30949
OBJECTS = (("DaemonSet", "canary"), ("Service", "canary"), ("NetworkPolicy", "canary"))
ECHO = """
import socket, sys
data = bytes(range(256)) * 64
with socket.create_connection((sys.argv[1], int(sys.argv[2])), 1) as connection:
    connection.sendall(data)
    print(connection.makefile("rb").read(256 + len(data)) == sys.argv[3].encode().ljust(256, b"\\0") + data)
"""


def uids(cluster):
    return [(cluster.get(kind, name, SYSTEM) or {}).get("metadata", {}).get("uid") for kind, name in OBJECTS]


def wait_canary(cluster):
    cluster.wait_for(lambda: all(uids(cluster)) and component_ready(cluster, "canary", len(cluster.nodes)), 60, "the canary")


@pytest.fixture
def canary(installed):
    patch(installed, {"nodeChecks": {"enabled": True, "nodePort": NODE_PORT}})
    wait_canary(installed)
    return installed


def test_node_port_names_each_node_and_echoes(canary):
    for node, ip in ((node, ip) for node in canary.nodes for ip in (node.plan.ip4, node.plan.ip6)):
        argv = ["/usr/bin/python3", "-I", "-c", ECHO, ip, str(NODE_PORT), node.name]
        canary.wait_for(lambda: "True" in canary.client().ns.run(argv, check=False).stdout, 20, f"an echo from {ip}")


def test_deleted_objects_are_restored(canary):
    before = set(uids(canary))
    for kind, name in OBJECTS:
        canary.api.delete(kind, name, SYSTEM)
    wait_canary(canary)
    assert before.isdisjoint(uids(canary))


def test_switch_does_not_replace_the_speakers(canary):
    generation = speaker_daemonset(canary)["metadata"]["generation"]
    patch(canary, {"nodeChecks": None})
    canary.wait_for(lambda: not any(uids(canary)), 20, "deletion of the canary")
    patch(canary, {"nodeChecks": {"enabled": True}})
    wait_canary(canary)
    assert speaker_daemonset(canary)["metadata"]["generation"] == generation


def test_rejected_canary_does_not_block_the_speakers(canary):
    def message():
        return (true_condition(canary, "Available") or {}).get("message", "")

    metadata = {"name": "no-node-ports", "namespace": SYSTEM}
    canary.api.create({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata, "spec": {"hard": {"services.nodeports": "0"}}})
    try:
        canary.wait_for(lambda: canary.get("ResourceQuota", metadata["name"], SYSTEM).get("status"), 30, "the quota's status")
        canary.api.delete("Service", "canary", SYSTEM)
        canary.wait_for(lambda: "failed to install the canary" in message() and "quota" in message(), 30, "the note")
        patch(canary, {"logLevel": "debug"})
        wait_available(canary)
        assert "--log-level=debug" in speaker_daemonset(canary)["spec"]["template"]["spec"]["containers"][0]["args"]
    finally:
        canary.api.delete("ResourceQuota", metadata["name"], SYSTEM)
    wait_canary(canary)
    canary.wait_for(lambda: message() and "canary" not in message(), 30, "removal of the note")
