"""A speaker that restarts during an API server outage resumes from its snapshot (an on-disk copy of its API objects),
unless the node has rebooted.
"""

import base64
import contextlib
import pathlib
import time

import pytest

from tests.cluster import traffic
from tests.e2e.failover_cases import firewall
from tests.e2e.lab import SYSTEM
from tests.e2e.test_bgp_speaker import (  # noqa: F401
    POOL4,
    check_metric,
    host_prefix,
    paths,
    peer,
    replace_speaker,
    router,
    serve,
    speakers_on,
    wait_sessions,
)

PASSWORD = "open-sesame"


@pytest.fixture(autouse=True)
def _reset_crash_backoff(lab):
    """Replaces speakers that earlier tests have killed, because each crash doubles a container's restart delay."""
    for node in lab.cluster.nodes:
        if speakers_on(lab.cluster, node)[0]["status"]["containerStatuses"][0]["restartCount"] > 1:
            replace_speaker(lab.cluster, node)


@contextlib.contextmanager
def api_outage(lab):
    """Makes all API requests from pods fail for the duration of the block."""
    lab.cluster.faults.set({"hang_up": True})
    try:
        yield
    finally:
        lab.cluster.faults.clear()


def crash(lab, node):
    """Sends SIGKILL to the node's speaker."""
    lab.cluster.signal_container(lab.speaker(node.name))


def status(lab, node):
    """Returns the speaker's /status response, or {} while it is not running."""
    try:
        return lab.speaker_status(node)
    except (OSError, RuntimeError, ValueError):
        return {}


def wait_stale(lab, nodes, expected=True, timeout=30):
    lab.wait(
        lambda: all(status(lab, node).get("stale") is expected and status(lab, node)["ready"] for node in nodes),
        timeout,
        f"stale={expected} on {[node.name for node in nodes]}",
    )


def wait_snapshots(lab):
    """Waits until every speaker has written a snapshot that has all changes made so far."""
    start = time.time()
    files = lambda: [path for node in lab.cluster.nodes for path in node.state.glob("pods/*/volumes/state/snapshot")]  # noqa: E731
    # A new object makes each speaker write a snapshot, even if its last one was already complete.
    lab.custom("Community", "snapshot-marker", {"communities": []})
    lab.wait(lambda: sum(path.stat().st_mtime > start for path in files()) >= len(lab.cluster.nodes), 30, "new snapshots")


def serve_l2(lab, *names):
    """Creates layer 2 Services. Returns their VIPs once they are in every node's snapshot."""
    lab.pool()
    lab.l2()
    for name in names:
        lab.backend(name)
        lab.service(name)
        lab.wait_single_owner(lab.wait_addresses(name)[0])
    wait_snapshots(lab)
    return [lab.addresses(name)[0] for name in names]


def test_one_speaker(lab):
    """The speaker reclaims its VIP, and applies missed changes as soon as the API server is reachable."""
    remaining, deleted = serve_l2(lab, "kept", "gone")
    node = lab.wait_single_owner(remaining)
    with api_outage(lab):
        crash(lab, node)
        wait_stale(lab, [node])
        lab.wait(lambda: lab.owner(remaining) == node, 10, "the VIP on its original node")
        lab.api.delete("Service", "gone", lab.namespace)
        time.sleep(1)
        assert lab.cluster.client().arping(deleted), "the VIP was released before the speakers could see the deletion"
    start = time.monotonic()
    wait_stale(lab, [node], False, 10)
    lab.wait(lambda: not lab.cluster.client().arping(deleted), 10, "release of the deleted Service's VIP")
    assert time.monotonic() - start < 8
    assert lab.owner(remaining) == node


def test_restored_speaker_stays_healthy(lab, router):  # noqa: F811
    """The snapshot omits the EndpointSlices of other Service types. That must not make the speaker's cache look older
    than the caches of its peers, or the speaker would withdraw its routes.
    """
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    (address,) = serve(lab, [POOL4], "SingleStack")
    prefix, node = host_prefix(address), lab.cluster.nodes[0]
    lab.wait(lambda: len(paths(frr, prefix)) == 3, 30, f"three paths for {prefix}")
    # A Service that changes its type brings an existing EndpointSlice into the snapshot, or takes it out.
    for name, old, new in ("promoted", "ClusterIP", "LoadBalancer"), ("demoted", "LoadBalancer", "NodePort"):
        lab.service(name, type=old)
        query = "-n", lab.namespace, "get", "endpointslices", "-o", "name", "-l", f"kubernetes.io/service-name={name}"
        lab.wait(lambda: lab.cluster.kubectl(*query), 10, f"an EndpointSlice for {name}")  # noqa: B023
        lab.api.patch("Service", name, {"spec": {"type": new}}, lab.namespace)
    lab.wait_addresses("promoted")
    lab.service("internal", type="ClusterIP")  # its EndpointSlice is newer than any in the snapshot
    wait_snapshots(lab)
    with api_outage(lab):
        crash(lab, node)
        wait_stale(lab, [node])
        lab.wait(lambda: len(paths(frr, prefix)) == 3, 10, f"three paths for {prefix} again")
        time.sleep(8)  # a stale cache becomes a fault after 5 s
        assert len(paths(frr, prefix)) == 3


def test_restored_speaker_notices_a_missed_endpoint_change(lab):
    serve_l2(lab, "web")
    node = lab.cluster.nodes[0]
    start = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())

    def stale_nodes():
        return {line["node"] for line in lab.node_transitions("Degraded") if line["ts"] >= start and "stale" in line["reason"]}

    with firewall(node.ns, "output", f"tcp dport {lab.cluster.pod_api_port} reject with tcp reset"):
        crash(lab, node)
        wait_stale(lab, [node])
        lab.api.patch("Deployment", "web", {"spec": {"replicas": 3}}, lab.namespace)
        assert lab.wait(stale_nodes, 30, "a report of the stale cache") == {node.name}


def test_one_resource_cannot_be_listed(lab):
    """The speaker cannot list one resource type, as happens with a missing RBAC permission or a broken conversion
    webhook.
    """
    (address,) = serve_l2(lab, "web")
    node = lab.cluster.nodes[0]
    lab.cluster.faults.set({"match": {"path": "/bfdprofiles"}, "respond": {"status": 500}})
    crash(lab, node)
    wait_stale(lab, [node])
    check_metric(lab, "metallb_k8s_client_cache_stale 1")
    lab.cluster.faults.clear()
    wait_stale(lab, [node], False)
    check_metric(lab, "metallb_k8s_client_cache_stale 0")
    assert lab.owner(address)


def test_all_speakers_at_once(lab):
    (address,) = serve_l2(lab, "web")
    with api_outage(lab), traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
        time.sleep(0.5)
        for node in lab.cluster.nodes:
            crash(lab, node)
        wait_stale(lab, lab.cluster.nodes)
        lab.wait(lambda: lab.owner(address), 10, "one node replying")
        lab.wait(lambda: lab.cluster.client().curl(address), 10, "an HTTP response")
    gap = probe.longest_gap(address)
    print(f"all speakers killed, API server unreachable: no ARP reply for {gap:.1f} s")
    assert gap < 15  # includes one second for the container restart


def test_live_configuration_replaces_the_snapshot_atomically(lab):
    """A pool's labels and the matching selector both change, and the API server is slow to list L2Advertisements. The
    speaker keeps using its snapshot until both changes have arrived.
    """
    labels = {"metadata": {"labels": {"team": "old"}}}
    lab.pool()
    lab.api.patch("IPAddressPool", "pool", labels, SYSTEM)
    lab.l2(ipAddressPoolSelectors=[{"matchLabels": {"team": "old"}}])
    lab.backend("web")
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    lab.wait_single_owner(address)
    wait_snapshots(lab)
    with api_outage(lab):
        for node in lab.cluster.nodes:
            crash(lab, node)
        wait_stale(lab, lab.cluster.nodes)
        lab.wait_single_owner(address)
        lab.api.patch("IPAddressPool", "pool", {"metadata": {"labels": {"team": "new"}}}, SYSTEM)
        selectors = [{"matchLabels": {"team": "new"}}]
        lab.api.patch("L2Advertisement", "l2", {"spec": {"ipAddressPoolSelectors": selectors}}, SYSTEM)
        with traffic.ArpProbe(lab.cluster.client(), [address]) as probe:
            lab.cluster.faults.set({"match": {"path": "/l2advertisements"}, "delay": 3})
            wait_stale(lab, lab.cluster.nodes, False)
            time.sleep(1)
    assert probe.longest_gap(address) < 1.5
    assert lab.owner(address)


def test_bgp(lab, router):
    """Sessions with a password are restored with their routes. The snapshot does not contain the plaintext password."""
    frr = router(families="4", password=PASSWORD)
    secret = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "md5", "namespace": SYSTEM},
        "type": "kubernetes.io/basic-auth",
        "data": {"password": base64.b64encode(PASSWORD.encode()).decode()},
    }
    lab.api.create(secret)
    try:
        peer(lab, frr.machine.ip4, passwordSecret={"name": "md5"}, connectTime="1s")
        (address,) = serve(lab, [POOL4], "SingleStack")
        wait_sessions(lab, frr)
        prefix = host_prefix(address)
        lab.wait(lambda: len(paths(frr, prefix)) == 3, 10, f"three paths for {prefix}")
        wait_snapshots(lab)
        files = [path for node in lab.cluster.nodes for path in node.state.glob("pods/*/volumes/state/snapshot")]
        assert len(files) == 3
        for path in files:
            text = pathlib.Path(path).read_bytes()
            assert len(text) > 1000 and PASSWORD.encode() not in text
            assert secret["data"]["password"].encode() not in text
        with api_outage(lab):
            for node in lab.cluster.nodes:
                crash(lab, node)
            lab.wait(lambda: len(paths(frr, prefix)) < 3, 10, "sessions lost")
            wait_stale(lab, lab.cluster.nodes)
            wait_sessions(lab, frr)
            lab.wait(lambda: len(paths(frr, prefix)) == 3, 10, f"three paths for {prefix} again")
    finally:
        lab.api.delete("Secret", "md5", SYSTEM)


def test_snapshot_is_ignored_after_a_reboot(lab):
    """kube-proxy has no rules after a reboot, so the node must not announce from its snapshot."""
    (address,) = serve_l2(lab, "web")
    node = lab.wait_single_owner(address)

    def rejections():
        return sum("written before the last boot" in str(line) for _, line in lab.log_lines("speaker-"))

    node.kill()
    before = rejections()
    with api_outage(lab):
        node.start()
        lab.wait(lambda: rejections() > before, 30, "the log line")
        time.sleep(3)
        assert status(lab, node)["services"] == []
        lab.wait(lambda: lab.owner(address) not in (None, node), 10, "another node replying")
    wait_stale(lab, [node], False)
    # The rebooted node or its successor may own the VIP now, because the status objects date from before the outage.
    lab.wait_single_owner(address)
    lab.wait(lambda: lab.cluster.client().curl(address), 10, "an HTTP response")
