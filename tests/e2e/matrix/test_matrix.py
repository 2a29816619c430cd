# SPDX-License-Identifier: Apache-2.0
"""The column of our defaults in the matrix of everyday events (tests/matrix)."""

import time

import pytest

from tests.bench.compare import site
from tests.cluster.images import product_image
from tests.matrix import cells, stage
from tests.matrix.clients import CLIENTS
from tests.matrix.events import EVENTS

# For each event and Service, the worst permitted outcome of each kind of client, in the order of CLIENTS: requests, new downloads, busy and
# keep-alive connections, slow downloads, senders, and UDP sessions. "A/B" permits A that fail or hang, and B that do so or are slow or reset.
# Requests can be slow on a busy machine, and a router's rehash hits flows by chance.
OK = "0/10 0/0 0/0 0/0 0/0 0/0 0/0"
EXPECTED = {
    "power-loss": ["3/20 10/10 0/18 0/18 18/18 0/18 18/18", "3/20 10/10 0/18 0/18 18/18 0/18 18/18",
                   "200/250 20/20 15/18 15/18 18/18 15/18 18/18", "300/350 20/20 9/9 9/9 9/9 9/9 9/9"],
    "reboot": ["15/25 10/10 0/18 0/18 9/18 0/18 18/18", "15/25 10/10 0/18 0/18 0/18 0/18 18/18",
               "15/25 16/16 0/18 0/18 9/18 0/18 18/18", "30/40 16/16 0/9 0/9 0/9 0/9 9/9"],
    "pause": ["0/20 0/0 0/0 0/0 0/0 0/0 0/0"] * 2 + ["0/30 0/0 0/0 0/0 0/0 0/0 0/0"] * 2,
    "drain": ["2/10 10/10 0/9 0/9 9/18 9/18 9/9", "0/10 0/0 0/0 0/0 0/0 0/0 18/18",
              "2/10 10/10 0/9 0/9 9/18 9/18 9/9", "0/10 0/0 0/0 0/0 0/0 0/0 9/9"],
    # A connection hangs, as without us, if its pod is deleted while the traffic stays on its node.
    "rollout": ["0/10 0/0 0/0 0/0 18/18 18/18 0/0", "0/10 0/0 0/0 0/0 0/0 0/0 18/18",
                "0/10 0/0 0/0 0/0 18/18 18/18 0/0", "0/10 0/0 0/0 0/0 9/9 9/9 18/18"],
    "rollout-without-hook": ["30/40 16/16 0/0 0/0 18/18 18/18 0/0", "30/40 16/16 0/0 0/0 18/18 18/18 0/0",
                             "30/40 16/16 0/0 0/0 18/18 18/18 0/0", "30/40 16/16 0/0 0/0 18/18 18/18 18/18"],
    "hung-pod": ["80/90 10/10 9/9 9/9 9/9 9/9 9/9", "80/110 10/10 0/18 0/18 0/18 0/18 18/18",
                 "80/90 10/10 9/9 9/9 9/9 9/9 9/9", "80/90 10/10 0/9 0/9 0/9 0/9 9/9"],
    # Whether the new speaker is back within the restart time of 2 s depends on the machine.
    "speaker-crash": [OK, OK, "3/10 16/16 0/18 0/18 0/18 0/18 18/18", "3/10 16/16 0/9 0/9 0/9 0/9 9/9"],
    "upgrade": [OK] * 4,
    "router-reboot": [OK, OK, "120/170 16/16 0/18 0/18 0/18 0/18 18/18", "120/170 16/16 0/18 0/18 0/18 0/18 18/18"],
}
EXPECTED["control-plane-reboot"] = EXPECTED["reboot"]
IN_CI = "pause", "rollout", "hung-pod", "upgrade"


@pytest.fixture(name="system")
def _system():
    return site.metallb_c(product_image())


@pytest.mark.parametrize("event", [pytest.param(name, marks=[pytest.mark.full] * (name not in IN_CI)) for name in EVENTS])
def test_event(system, event):
    limits = {cells.Key(event, service, client): [int(count) for count in limit.split("/")]
              for service, row in zip(stage.SERVICES, EXPECTED[event], strict=True) for client, limit in zip(CLIENTS, row.split(), strict=True)}
    measured = stage.measure(system, event)
    assert measured.keys() == limits.keys() and all(cell.total for cell in measured.values())
    assert not [f"{key.service}, {key.client}: {cells.describe(key.client, [cell])}" for key, cell in measured.items()
                if cell.bad > limits[key][0] or cell.bad + cell.poor > limits[key][1]]


@pytest.mark.full
@pytest.mark.parametrize("off_s,is_replaced", [(5, False), (40, False), (40, True)])
def test_routes_return_with_the_router(system, off_s, is_replaced):
    """The router closes no session. In the longer outages, each speaker has a KEEPALIVE to retransmit."""
    with stage.create(system, {}) as lab:
        lab.router.power_off()
        time.sleep(off_s)
        lab.router.power_on(is_replaced)
        since = time.monotonic()
        lab.wait_routes()
        assert time.monotonic() - since < 10
