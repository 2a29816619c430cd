# SPDX-License-Identifier: Apache-2.0
"""After etcd is restored from a backup, the operator and the speakers follow the restored state without a restart."""

import signal

import pytest

from tests.e2e.bgp.bgp_lab import host_prefix, router_fixture  # noqa: F401
from tests.e2e.bgp.bgp_traffic import advertise_service, hops

LOST_WRITES = 1500  # more than the restored cluster makes during the test, so the watches resume from a future version


@pytest.fixture(autouse=True)
def _reboot_nodes(lab):
    """kube-proxy and the node agents do not notice a restore, and later tests share the cluster."""
    yield
    for node in lab.cluster.nodes:
        node.kill()
        node.start()


def test_restore(lab, router, tmp_path):
    frr, _, kept = advertise_service(lab, router)

    def advertise(name):
        lab.service(name, selector={"app": "web"})
        (address,) = lab.wait_addresses(name, timeout=60)
        lab.wait(lambda: len(hops(frr, host_prefix(address))) == 3, 30, f"three paths to {name}")
        return host_prefix(address)

    lab.cluster.control_plane.back_up(tmp_path / "backup")
    lost = {advertise("lost1"), advertise("lost2")}
    for number in range(LOST_WRITES):
        lab.api.patch("Namespace", lab.namespace, {"metadata": {"annotations": {"write": str(number)}}})
    lost.add(advertise("lost3"))
    speakers = [lab.speaker(node.name) for node in lab.cluster.nodes]
    # A paused speaker sees its connections break, but no outage.
    lab.cluster.signal_container(speakers[0], signal.SIGSTOP)
    try:
        lab.cluster.control_plane.restore(tmp_path / "backup")
    finally:
        lab.cluster.signal_container(speakers[0], signal.SIGCONT)

    lab.wait(lambda: not any(hops(frr, prefix) for prefix in lost), 60, "the lost Services to be withdrawn")
    advertise("new")
    assert len(hops(frr, kept)) == 3
    assert [lab.speaker(node.name)["pid"] for node in lab.cluster.nodes] == [item["pid"] for item in speakers]
