# SPDX-License-Identifier: Apache-2.0
"""A router and profiles for tests of BFD."""


import pytest

from tests.e2e.bgp.bgp_lab import MY_ASN
from tests.support.bgp.routers import ASN, Frr

# The detection time of 0.9 s exceeds the scheduling delays on a machine that runs several clusters.
PROFILE = {"receiveInterval": 300, "transmitInterval": 300}
FRR_PROFILE = " profile fast\n  receive-interval 300\n  transmit-interval 300\n !\n"


@pytest.fixture(name="router")
def router_fixture(lab):
    """Yields a function that starts FRR with bgpd and bfdd on a LAN host."""
    machine = lab.cluster.client("bfd-router")
    routers = []

    def start(**neighbor):
        neighbors = [
            {"address": n.plan.ip4, "local": machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90,
             "bfd": "fast", **neighbor}
            for n in lab.cluster.nodes
        ]
        frr = Frr(machine.ns, neighbors, asn=ASN, bfd=FRR_PROFILE)
        routers.append(frr)
        frr.machine = machine
        frr.start()
        return frr

    yield start
    for frr in routers:
        frr.close()
