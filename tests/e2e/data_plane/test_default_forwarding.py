# SPDX-License-Identifier: Apache-2.0
"""Cases of the default flow forwarding that the matrix (tests/e2e/matrix) lacks. The rules of a move outlast it, so each test gets new speakers."""

import contextlib
import time

import pytest

from tests.cluster import cni, traffic
from tests.cluster.node import Node
from tests.e2e.bgp.bgp_traffic import set_label
from tests.e2e.data_plane.dataplane import counters, move, wait_owner
from tests.e2e.data_plane.defaults import TIMEOUT, create_lab, expose, our_tables, replace_speakers, requests, wait_no_rules
from tests.e2e.lab import SYSTEM, wait_installed

COUNT = 20


@pytest.fixture(name="shared_lab", scope="module")
def _shared_lab():
    with create_lab() as lab:
        yield lab


@pytest.fixture(name="lab")
def _lab(shared_lab, request):
    if shared_lab.api.list("Service", shared_lab.namespace):
        shared_lab.cluster.kubectl("-n", shared_lab.namespace, "delete", "services", "--all")
        replace_speakers(shared_lab, {"dataPlane": None, "speakerConfig": {"annotations": {"test": request.node.name}}})
    return shared_lab


def connections(lab, vips, interval=0.05):
    return traffic.Streams(lab.cluster.client(), [(vip, 80) for vip in vips], COUNT, timeout=30, interval=interval)


def pause(lab, vip, seconds, fault=Node.paused):
    """Pauses the VIP's owner for at least as long as the failover takes. Returns that node, and the owner 3 s after the pause."""
    old = wait_owner(lab, vip)
    with fault(old):
        end = time.monotonic() + seconds
        lab.wait(lambda: lab.cluster.client().neighbor(vip) != old.mac, TIMEOUT, "the failover")
        time.sleep(max(0, end - time.monotonic()))
    time.sleep(3)
    return old, wait_owner(lab, vip)


@contextlib.contextmanager
def without_carrier(node):
    node.partition()
    try:
        yield
    finally:
        node.heal()


def assert_all_reset(streams):
    assert len(streams.broken) == COUNT and not [why for _, why in streams.broken.values() if why.startswith("no reply")]


def drain(lab, vips):
    with connections(lab, vips) as streams:
        set_label(lab, move(lab, vips[0]), None)
    assert_all_reset(streams)


def test_drain_needs_no_rules(lab):
    drain(lab, expose(lab))
    assert not any(map(our_tables, lab.cluster.nodes))


@pytest.mark.full
def test_dead_owner(lab):
    """The connections get their reset when the node can no longer be paused, and no rule for forwarding stays."""
    vips = expose(lab, externalTrafficPolicy="Local", pods=1)
    owner = wait_owner(lab, vips[0])
    with connections(lab, vips) as streams:
        owner.kill()
        lab.wait(lambda: len(streams.broken) == COUNT, TIMEOUT, "the end of all connections")
    assert_all_reset(streams)
    assert not any("metallb-flows" in our_tables(node) for node in lab.cluster.nodes)
    owner.start()
    wait_installed(lab.cluster)
    lab.wait(lambda: lab._ready_backends("web") == 3, TIMEOUT, "the pods")
    wait_no_rules(lab)


@pytest.mark.full
def test_other_subnet_gets_a_reset(lab):
    """The connections are reset while their node is still paused. The VIPs do not return, which would reset the newer ones."""
    vips, gateway = expose(lab, externalTrafficPolicy="Local", pods=1), lab.cluster.client("gateway")
    gateway.ns.sysctls({"net.ipv4.ip_forward": 1, "net.ipv6.conf.all.forwarding": 1, "net.ipv4.conf.all.send_redirects": 0,
                        "net.ipv4.conf.eth0.send_redirects": 0})
    with contextlib.ExitStack() as stack:
        for node in lab.cluster.nodes:
            node.leave_subnet(gateway)
            stack.callback(node.return_to_subnet)
        time.sleep(4)
        owner = wait_owner(lab, vips[0])
        with connections(lab, vips[:1]) as streams, owner.paused():
            lab.wait(lambda: streams.broken, TIMEOUT, "a reset")
            assert not any("metallb-flows" in our_tables(node) for node in lab.cluster.nodes)
        assert_all_reset(streams)
        time.sleep(6)  # The VIPs can return for 5 s.
        assert owner not in [wait_owner(lab, vip) for vip in vips]
    wait_no_rules(lab)


@pytest.mark.full
def test_longest_pause(lab):
    """Connections from before and during the pause survive the VIPs' return, in both IP families."""
    vips = expose(lab)
    old = wait_owner(lab, vips[0])
    with connections(lab, vips) as before, contextlib.ExitStack() as stack:
        with old.paused():
            end = time.monotonic() + 5
            lab.wait(lambda: all(lab.cluster.client().neighbor(vip) != old.mac for vip in vips), TIMEOUT, "the failover")
            during = stack.enter_context(connections(lab, vips))
            time.sleep(max(0, end - time.monotonic()))
        lab.wait(lambda: all(lab.cluster.client().neighbor(vip) == old.mac for vip in vips), TIMEOUT, "the return")
    assert not before.broken and not during.broken and counters(old)["forwarded"] > 0
    assert sum(bool(our_tables(node)) for node in lab.cluster.nodes) == 2


@pytest.mark.full
def test_drain_beside_forwarded_flows(lab):
    """The rules of a pause do not apply to another VIP."""
    pause(lab, expose(lab)[0], 1)
    drain(lab, expose(lab))


@pytest.mark.full
@pytest.mark.parametrize("fault", [Node.paused, without_carrier])
def test_flapping_node_gets_its_vips_back_once(lab, fault):
    vips = expose(lab)
    with contextlib.ExitStack() as stack:
        groups, returned = [], []
        for _ in range(2):
            groups.append(stack.enter_context(connections(lab, vips)))
            old, new = pause(lab, vips[0], 2, fault)
            returned.append(old is new)
        with traffic.ArpProbe(lab.cluster.client(), vips[:1], 0.05) as arp:
            for _ in range(3):
                with fault(old):
                    time.sleep(1.5)
                time.sleep(2)
    assert returned == [True, False] and {mac for _, mac in arp.replies[vips[0]]} == {new.mac}
    assert not [group.broken for group in groups if group.broken]


@pytest.mark.full
def test_previous_owners_speaker_is_replaced(lab):
    vips = expose(lab)
    pause(lab, vips[0], 1)
    with connections(lab, vips) as streams:
        old, new = pause(lab, vips[0], 1)
        pod = lab.speaker(old.name)["pod"]
        lab.api.delete("Pod", pod, SYSTEM)
        lab.wait(lambda: (lab.speaker(old.name) or {"pod": pod})["pod"] != pod, TIMEOUT, "the new speaker")
        wait_installed(lab.cluster)
    assert new is not old and not streams.broken


@pytest.mark.full
def test_source_guard_gets_a_reset(lab):
    """The switch drops the copies, because they have the client's source IP."""
    vips = expose(lab)
    with contextlib.ExitStack() as stack:
        for node in lab.cluster.nodes:
            stack.enter_context(cni.rules(lab.cluster.lan.ns, f"ingress device {node.port}", f"ip saddr {lab.cluster.client().ip4} drop", "netdev"))
        pause(lab, vips[0], 1)  # After a first pause, the VIP returns.
        with connections(lab, vips[:1]) as streams:
            pause(lab, vips[0], 1)
    assert_all_reset(streams)


def test_rollout(lab):
    """The pod moves twice in quick succession, so the first pod's connections reach it from a third node.

    Each IP family has its own Service, because kube-proxy's health check of a dual-stack Service covers only one (Kubernetes issue 114702).
    """
    def roll_to(node):
        container = {"name": "web", "image": "backend", "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1},
                     "lifecycle": {"preStop": {"sleep": {"seconds": TIMEOUT}}}}
        pod = {"nodeSelector": {"kubernetes.io/hostname": node.name}, "terminationGracePeriodSeconds": TIMEOUT, "containers": [container]}
        lab.cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "rolling", "namespace": lab.namespace},
                           "spec": {"selector": {"matchLabels": {"app": "rolling"}}, "template": {"metadata": {"labels": {"app": "rolling"}}, "spec": pod}}})

    roll_to(lab.cluster.nodes[0])
    vips = [vip for family in ("IPv4", "IPv6") for vip in expose(lab, "rolling", 1, [family], externalTrafficPolicy="Local")]
    with contextlib.ExitStack() as stack:
        load, groups = stack.enter_context(requests(lab, vips)), []
        for node in lab.cluster.nodes[1:]:
            groups.append(stack.enter_context(connections(lab, vips, interval=0.01)))
            roll_to(node)
            lab.wait(lambda node=node: all(lab.cluster.client().neighbor(vip) == node.mac for vip in vips), TIMEOUT, "the move")
    assert not load.failed() and not [group.broken for group in groups if group.broken]


@pytest.mark.full
@pytest.mark.parametrize("spec,survives", [({"enabled": True}, True), ({"keepConnections": True}, True), ({"keepConnections": False}, False)])
def test_settings(lab, spec, survives):
    replace_speakers(lab, {"dataPlane": {"enabled": None, "keepConnections": None, **spec}})
    vips = expose(lab)
    assert {"metallb-flows" in our_tables(node) for node in lab.cluster.nodes} == {spec.get("keepConnections", False)}
    with connections(lab, vips) as streams:
        old, new = pause(lab, vips[0], 2)
    assert (len(streams.broken), new is old) == (0 if survives else COUNT, survives)
