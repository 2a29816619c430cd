# SPDX-License-Identifier: Apache-2.0
"""The bypass with default settings. node1 owns the VIPs, and node3 fails."""

import contextlib
import subprocess
import time

import pytest

from tests.cluster import traffic
from tests.cluster.images import plugin_path
from tests.e2e.data_plane.dataplane import bypasses, pings
from tests.e2e.data_plane.defaults import OneWayFlows, create_lab, expose, wait_no_rules
from tests.e2e.data_plane.spread import UdpFlows, pod_nodes
from tests.e2e.install.metallb_resource import conditions
from tests.e2e.lab import SYSTEM

TIMEOUT = 60


@pytest.fixture(name="lab", scope="module")
def _lab():
    with create_lab(owner="node1") as lab:
        lab.vips, lab.pods = expose(lab), pod_nodes(lab)
        yield lab


def test_healthy_cluster_has_no_rules(lab):
    wait_no_rules(lab)
    assert not pings(lab.cluster.client(), lab.vips[0])


def test_short_pause_moves_no_udp_flow(lab):
    owner, _, paused = lab.cluster.nodes
    with contextlib.closing(UdpFlows(lab.cluster.client(), lab.vips[0], 40)) as flows, OneWayFlows(lab, lab.vips[0]) as one_way:
        before, before_one_way = flows.pods(), one_way.nodes()
        assert paused.name in before_one_way
        assert paused.name in {lab.pods[pod] for pod in before}
        paused.isolate()
        try:
            lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
            time.sleep(0.5)
        finally:
            paused.rejoin()
        wait_no_rules(lab)
        assert (flows.pods(), one_way.nodes()) == (before, before_one_way)


def test_unavailability_is_no_fault(lab):
    node = lab.cluster.nodes[1]

    def reported():
        states = lab.api.request("GET", f"/apis/metallb.io/v1beta1/namespaces/{SYSTEM}/configurationstates")["items"]
        return [item["feature"] for state in states for item in state.get("status", {}).get("unavailableFeatures", [])]

    node.ns.ip("link add bpfin.cali type bridge")
    try:
        lab.wait(lambda: reported() == ["DefaultBypass"], TIMEOUT, "the report")
        for command in "status", "doctor":
            argv = [plugin_path(), command, "--kubeconfig", lab.cluster.kubeconfig]
            lab.wait(lambda argv=argv: subprocess.run(argv, capture_output=True, check=False).returncode == 0, TIMEOUT, f"a passing {command}")
        assert not [name for name in conditions(lab.cluster) if name.endswith("Unavailable")]
        lines = [line for _, line in lab.log_lines("speaker-") if "bypass" in str(line).lower()]
        assert lines and {line["level"] for line in lines} == {"info"}
    finally:
        node.ns.ip("link delete bpfin.cali")
    lab.wait(lambda: not reported(), TIMEOUT, "the end of the report")


@pytest.mark.spoils_cluster
def test_dead_node_costs_no_request(lab):
    owner, _, victim = lab.cluster.nodes
    victim.isolate()
    with traffic.Load(lab.cluster.client(), [(vip, 80) for vip in lab.vips], rate=20, timeout=20) as load:
        victim.kill()
        lab.wait(lambda: bypasses(owner), TIMEOUT, "the bypass")
        time.sleep(2)
    assert len(load.requests) > 20 and not load.failed()
    assert {line.split()[-1] for line in owner.ns.run(["nft", "list", "tables"]).stdout.splitlines() if "metallb" in line} == {"metallb-bypass"}
