# SPDX-License-Identifier: Apache-2.0
"""Failover with the data plane, as clients see it. See testbed.py."""

import contextlib
import os
import random
import re
import socket
import time

import pytest

from tests.cluster import traffic
from tests.e2e.data_plane.dataplane import set_data_plane, wait_rules
from tests.e2e.failover import cases, nemesis
from tests.e2e.failover.testbed import STABLE_S, connections, dropped, loads, outage, print_outages, wait_stable

NEMESIS_ROUNDS = 50 if os.environ.get("METALLB_SOAK") else 10
NEMESIS_SEED = int(os.environ.get("METALLB_NEMESIS_SEED", "1"))
CNI_DELAY_S = 8


@pytest.mark.parametrize("fault", cases.DATA_PLANE_FAULTS, ids=lambda fault: re.sub(r"\W+", "_", fault.name))
def test_recovers(testbed, fault):
    set_data_plane(testbed.cluster, True)
    with testbed.suffer(fault) as outages:
        print_outages(outages)
        testbed.wait_cause(testbed.victim(fault), fault.cause)
        # The node still reaches its own pods.
        assert testbed.owners([testbed.local]) == {testbed.local: {testbed.owner.name}}
        assert len(testbed.next_hops(testbed.graceful_local)) == 3


def test_quick_reboot(testbed):
    """The node boots before Kubernetes marks it NotReady. Its speaker starts long before its pods, whose old endpoints
    are still ready.
    """
    set_data_plane(testbed.cluster, True)
    testbed.set_checks(True)
    testbed.reset()
    with loads(testbed.everywhere, timeout=2) as running:
        start = time.monotonic()
        with cases.power_loss(testbed, testbed.bystander, cni_delay_s=CNI_DELAY_S):
            wait_stable(running, STABLE_S, "after the power loss")
            booted = time.monotonic()
        testbed.wait_healthy()
        wait_stable(running, STABLE_S, "after the reboot")
    print_outages({path: outage(load, start) for path, load in running.items()})
    failed = {path.name: traffic.unserved([request for request in load.requests if request.at > booted]) for path, load in running.items()}
    assert not {name: (len(requests), f"{requests[0].at - booted:.1f} s", requests[0].error) for name, requests in failed.items() if requests}


def test_nemesis(testbed):
    """After every round the cluster recovers completely, and connections that used no faulty node have survived."""
    set_data_plane(testbed.cluster, True)
    testbed.set_checks(True)
    testbed.wait_healthy()
    rng, results = random.Random(NEMESIS_SEED), {}
    with testbed.services(6, app="everywhere", externalTrafficPolicy="Local") as extra:
        paths = [*testbed.layer2, testbed.everywhere[0], *extra]
        with loads(extra) as running:
            wait_stable(running, 1.5, "on new Services")
        for number, faults in zip(range(NEMESIS_ROUNDS), nemesis.schedule(rng, testbed.cluster.nodes)):
            seconds, hang_api = rng.choice((1, 3, 7)), rng.random() < 0.15
            title = f"round {number}: " + " + ".join([*(f"{name} on {node.name}" for name, node in faults), *["API server hangs"] * hang_api])
            print(f"{title} for {seconds} s", end="", flush=True)
            recovery_s, results[title] = nemesis.run_round(testbed, paths, faults, seconds, hang_api)
            resets = sum(map(bool, results[title].values()))
            print(f": recovered in {recovery_s:.0f} s; {resets} of {len(results[title])} connections through healthy nodes dropped")
    assert any(results.values()), "every connection used a faulty node"
    assert not [title for title, result in results.items() if any(result.values())]


def keep_connections(testbed):
    """Turns keepConnections on, and moves the VIPs to node1.

    Also deletes the conntrack entries of earlier tests' requests. If a connection reuses the source port of such a
    request, the node that served the request takes the connection's segments for invalid, and never resets it.
    """
    set_data_plane(testbed.cluster, True, keep_connections=True)
    wait_rules(testbed.cluster)
    testbed.reset()
    for node in testbed.cluster.nodes:
        for path in testbed.layer2:
            node.ns.run(["conntrack", "-D", "-d", path.vip], check=False)  # fails if no entry matches


@pytest.mark.parametrize("seconds", [1, 5])
def test_pause_with_keep_connections(testbed, seconds):
    """Open connections survive a pause of the owner, while new connections fail over."""
    keep_connections(testbed)
    paths = [*testbed.layer2, testbed.bfd]
    with connections(paths) as streams, loads(paths) as running:
        wait_stable(running, 0.5, "before the pause")
        start = time.monotonic()
        with cases.paused(testbed, testbed.owner):
            time.sleep(seconds)
            end = time.monotonic()
        wait_stable(running, STABLE_S, "after the pause")
    print_outages({path: outage(load, start) for path, load in running.items()})
    assert not dropped(streams)
    if seconds > 1:
        for path, load in running.items():
            assert any(request.ok and start + 1 < request.at < end - 0.5 for request in load.requests), f"{path.name} did not fail over"


def test_dead_owner_with_keep_connections(testbed):
    """The clients of a dead owner get a reset after the pause grace: an idle one for its first keepalive probe."""
    keep_connections(testbed)
    client, target = testbed.local.client, (testbed.local.vip, 80)
    with client.ns.call(lambda: socket.create_connection(target, 30)) as idle, contextlib.ExitStack() as outage_ends:
        with traffic.Streams(client, [target], 10, timeout=30, interval=0.5) as active:
            outage_ends.enter_context(cases.power_loss(testbed, testbed.owner))
            testbed.wait(lambda: len(active.broken) == 10, "the end of all active connections", 40)
        assert not [why for _, why in active.broken.values() if why.startswith("no reply")]
        for option, value in (socket.TCP_KEEPCNT, 1), (socket.TCP_KEEPINTVL, 10), (socket.TCP_KEEPIDLE, 1):
            idle.setsockopt(socket.IPPROTO_TCP, option, value)
        idle.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        with pytest.raises(ConnectionResetError):
            idle.recv(1)
    testbed.wait_healthy()


def test_failed_link_with_keep_connections(testbed):
    """The previous owner tracks the connections but cannot reach their clients, so it must not claim them."""
    keep_connections(testbed)
    with connections(testbed.layer2) as streams:
        with cases.carrier_loss(testbed, testbed.owner):
            for item in streams.values():
                item.verify()
    assert not [why for item in streams.values() for _, why in item.broken.values() if why.startswith("no reply")]
    testbed.wait_healthy()
