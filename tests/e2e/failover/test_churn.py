# SPDX-License-Identifier: Apache-2.0
"""Random input from a compromised node and from a tenant, with all data plane features on.

The soak run uses the build with ASan and UBSan, where a memory error ends the process.
"""

import os
import random
import signal

from tests.e2e.data_plane.raw_frames import keep_connections_fixture  # noqa: F401
from tests.e2e.failover.outside_host import CompromisedNode, random_record
from tests.e2e.failover.random_services import random_write
from tests.e2e.lab import wait_installed

RECORDS, WRITES = (16000, 1000) if os.environ.get("METALLB_SOAK") else (3000, 150)


def test_random_records_and_objects(lab, keep_connections):
    """No process exits, and another Service is served once the node's real speaker is back."""
    cluster, rng, record_rng = lab.cluster, random.Random(1), random.Random(2)
    lab.pool(addresses=[cluster.plan.pool4(0, 5), cluster.plan.pool6(0, 5)])
    lab.l2(spreadConnections=True)
    lab.custom("BGPAdvertisement", "bgp", {})
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web")
    (vip,) = lab.wait_addresses("web")
    lab.wait_served(vip)
    vips = [pool(offset, 1).split("-")[0] for pool in (cluster.plan.pool4, cluster.plan.pool6) for offset in range(5)]
    names, compromised = [*(node.name for node in cluster.nodes), "ghost"], cluster.nodes[-1]

    def processes():
        speakers = [lab.speaker(node.name) for node in cluster.nodes[:-1]]
        return {item and item["pid"] for item in speakers + lab.operator_containers()}

    before, stopped, writes = processes(), lab.speaker(compromised.name)["pid"], 0

    def send_enough():
        nonlocal writes
        writes += random_write(rng, lab, names)
        assert processes() == before
        return writes >= WRITES and attacker.applied >= RECORDS

    os.kill(stopped, signal.SIGSTOP)
    try:
        with CompromisedNode(cluster, compromised, lambda: random_record(record_rng, names, vips)) as attacker:
            cluster.wait_for(send_enough, 600, "the records and writes", interval=0.03)
    finally:
        if (speaker := lab.speaker(compromised.name)) and speaker["pid"] == stopped:  # unless it has failed its liveness probe
            cluster.signal_container(speaker)
        cluster.kubectl("-n", lab.namespace, "delete", "endpointslices", "-l", "app=tenant")
    lab.wait(lambda: (lab.speaker(compromised.name) or {}).get("pid", stopped) != stopped, 120, "a new speaker")
    wait_installed(cluster)
    lab.wait_single_owner(vip)
    lab.wait(lambda: cluster.client().curl(vip), 60, "an HTTP reply")
    assert processes() == before
