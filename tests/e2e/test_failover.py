"""Failover as clients see it. The simulation checks exact time bounds, and `hack/bench failover` measures the outages."""

import os
import re

import pytest

from tests.e2e import failover_bed
from tests.e2e.failover_cases import BYSTANDER_DISTURBANCES, DISTURBANCES, FAULTS

DEFAULT_RUN = "pods unreachable", "carrier loss"


@pytest.fixture(name="bed", scope="module")
def _bed():
    with failover_bed.create() as bed:
        yield bed
        if directory := os.environ.get("METALLB_E2E_LOGS"):
            bed.cluster.save_logs(f"{directory}/failover")


@pytest.fixture(name="lab", autouse=True)
def _lab(bed):
    """Lets conftest.py attach the logs to a failure."""
    return bed.lab


def case(fault):
    return pytest.param(fault, id=re.sub(r"\W+", "_", fault.name), marks=[] if fault.name in DEFAULT_RUN else pytest.mark.full)


@pytest.mark.parametrize("fault", map(case, FAULTS))
def test_recovers(bed, fault):
    def names_cause(code, output):
        output = re.sub(r"\n +(?! |Fix:)", " ", output)  # joins the wrapped lines of each finding
        return code == 1 and re.search(rf"^BAD +node {bed.victim(fault).name} is .*({fault.cause})", output, re.M | re.I)

    with bed.suffer(fault) as outages:
        print("outage:", ", ".join(f"{path.name} {seconds:.1f} s" for path, seconds in outages.items()))
        if fault.cause:
            bed.wait_status(names_cause, 15)


@pytest.mark.full
@pytest.mark.parametrize("disturb", DISTURBANCES)
def test_nothing_moves(bed, disturb):
    bed.reset()
    with bed.undisturbed([*bed.layer2, bed.graceful]):
        disturb(bed)


@pytest.mark.full
@pytest.mark.parametrize("disturb", BYSTANDER_DISTURBANCES)
def test_bystander_does_no_harm(bed, disturb):
    bed.reset()
    with bed.undisturbed(bed.layer2):
        disturb(bed)
