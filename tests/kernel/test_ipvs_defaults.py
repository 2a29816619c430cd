# SPDX-License-Identifier: Apache-2.0
"""A pause, a rollout and a dead node cost no traffic with the default settings, when one of two nodes runs kube-proxy in
IPVS mode. Only heartbeatTimeout is longer, because that node is emulated.
"""

import contextlib
import socket

import pytest

from tests.cluster import traffic
from tests.cluster.markers import requires
from tests.e2e.lab import SYSTEM
from tests.kernel import debian, vm
from tests.kernel.checks import (  # noqa: F401
    announce_from, assert_bypasses_dead_node, guest_pod_fixture, started_lab, streams, wait_backends, wait_served,
)
from tests.kernel.node import NICS, GuestNode

pytestmark = [pytest.mark.full, requires(vm.unavailable)]

READY, UNREADY = ({"ready": ready, "serving": ready, "terminating": False} for ready in (True, False))
TERMINATING = {"ready": False, "serving": True, "terminating": True}


@pytest.fixture(name="lab", scope="module")
def _lab():
    with started_lab("2s", keep_connections=False) as lab:
        yield lab


@pytest.fixture(name="guest", scope="module")
def _guest(lab):
    cluster = lab.cluster
    with vm.boot(cluster.lan.ns, cluster.state, NICS, debian.current_kernel()) as machine:
        guest = GuestNode(cluster, machine)
        guest.join()
        guest.use_proxy("ipvs")
        yield guest


def set_policy(lab, guest, policy):
    """Sets externalTrafficPolicy, and makes the guest the owner of the VIPs, which the other node may take over."""
    lab.api.patch("Service", "lan", {"spec": {"externalTrafficPolicy": policy}}, lab.namespace)
    announce_from(lab, guest, guest)
    lab.api.patch("L2Advertisement", "lan", {"spec": {"nodeSelectors": None}}, SYSTEM)
    wait_backends(lab, guest, 1 if policy == "Local" else 2)
    wait_owner(lab, guest, guest)


def wait_owner(lab, guest, node):
    for address in lab.addresses("lan"):
        wait_served(guest, lab.cluster.client(), address, node)


def set_endpoints(lab, node, conditions):
    """Changes the conditions of the node's endpoints, as the EndpointSlice controller does."""
    path = f"/apis/discovery.k8s.io/v1/namespaces/{lab.namespace}/endpointslices"
    for item in lab.api.request("GET", f"{path}?labelSelector=kubernetes.io/service-name=lan")["items"]:
        for endpoint in item["endpoints"]:
            if endpoint["nodeName"] == node.name:
                endpoint["conditions"] = conditions
                lab.api.request("PUT", f"{path}/{item['metadata']['name']}", item)


def join_session(address):
    session = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    session.settimeout(30)
    session.connect((address, 80))
    session.send(b"session join")
    session.recv(100)
    return session


def test_pause(lab, guest, guest_pod):
    address = lab.addresses("lan")[0]
    set_policy(lab, guest, "Cluster")
    with streams(lab, guest) as connections, contextlib.closing(lab.cluster.client().ns.call(lambda: join_session(address))) as session:
        with traffic.ArpProbe(lab.cluster.client(), [address], interval=0.2) as probe:
            guest.stall(4)
        assert lab.cluster.nodes[0].mac in {mac for _, mac in probe.replies[address]}, "the VIP did not move"
        wait_owner(lab, guest, guest)
        session.send(b"session ping")
        assert session.recv(100)
    assert not connections.broken


def test_rollout(lab, guest, guest_pod):
    """The VIPs leave the node of a terminating pod: first the IPVS node, and then the other one. The connections end with that pod."""
    native = lab.cluster.nodes[0]
    set_policy(lab, guest, "Local")
    for owner, successor in (guest, native), (native, guest):
        try:
            with streams(lab, guest) as connections:
                set_endpoints(lab, owner, TERMINATING)
                wait_owner(lab, guest, successor)
                assert not connections.verify(), f"after the move to {successor.name}"
                # Another pod is still terminating, so only the node that tracks the connections can end them.
                set_endpoints(lab, successor, TERMINATING)
                set_endpoints(lab, owner, UNREADY)
                guest.wait(lambda: len(connections.broken) == len(connections.backends), "the end of the connections")
        finally:
            for node in successor, owner:
                set_endpoints(lab, node, READY)
        assert all("Reset" in why for _, why in connections.broken.values()), connections.broken


@pytest.mark.spoils_cluster
def test_dead_node(lab, guest, guest_pod):
    set_policy(lab, guest, "Cluster")
    assert_bypasses_dead_node(lab, guest, guest_pod)
