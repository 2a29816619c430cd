# SPDX-License-Identifier: Apache-2.0
"""One invalid or unreachable BGPPeer must not affect other sessions, restarts or rollouts."""

import contextlib

from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    ESTABLISHED, POOL4, drops, host_prefix, no_admission, paths, peer, peer_events, replace_speaker, router_fixture, secret, serve,
    speakers, state, statuses, tor_secret_fixture, wait_sessions,
)
from tests.e2e.install.metallb_resource import speakers_rolled_out
from tests.e2e.lab import SYSTEM


def summaries(lab):
    """Returns the errorSummary of each speaker's ConfigurationState."""
    found = lab.api.list("ConfigurationState", SYSTEM)
    return [
        obj.get("status", {}).get("errorSummary") or ""
        for obj in found
        if obj["metadata"]["name"].startswith("speaker-")
    ]


def wait_reported(lab, name, *words):
    """Waits until every node reports the peer's error in an Event and in its ConfigurationState."""
    for node in lab.cluster.nodes:
        lab.wait(lambda target=node.name: peer_events(lab, name, target, *words), 15, f"{name}: an Event from {node.name}")

    def in_all():
        texts = summaries(lab)
        return len(texts) == len(lab.cluster.nodes) and all(
            any(f"BGPPeer {name}:" in line and all(word in line for word in words) for line in text.splitlines())
            for text in texts
        )

    lab.wait(in_all, 15, f"{name} in all ConfigurationStates")


def test_invalid_peer_affects_only_its_own_session(lab, router, tor_secret):
    good, with_md5 = router(families="4"), router(families="4", machine="guarded", password="right")
    peer(lab, good.machine.ip4, "good", connectTime="1s")
    peer(lab, with_md5.machine.ip4, "guarded", connectTime="1s", passwordSecret={"name": "tor"})
    (address,) = serve(lab, [POOL4], "SingleStack")
    wait_sessions(lab, good)
    wait_sessions(lab, with_md5)
    lab.wait(lambda: len(statuses(lab)) == 3, 10, "a ServiceBGPStatus for each node")

    # With an invalid password, the BGPPeer "guarded" keeps its sessions until a speaker restarts.
    secret(lab, "x" * 81)
    wait_reported(lab, "guarded", "spec.passwordSecret", "80 bytes", "previous version")

    # Two more invalid peers bypass admission. A restarted speaker still establishes the valid session.
    with no_admission(lab.cluster):
        peer(lab, "fe80::1", "link-local")
        peer(lab, "192.0.2.1", "two-families", sourceAddress="2001:db8::1")
        wait_reported(lab, "link-local", "spec.peerAddress", "spec.interface")
        wait_reported(lab, "two-families", "spec.sourceAddress")
    replace_speaker(lab.cluster, lab.cluster.nodes[0])
    assert state(good, lab.cluster.nodes[0]) == ESTABLISHED
    assert [state(with_md5, node) == ESTABLISHED for node in lab.cluster.nodes] == [False, True, True]
    assert len(paths(good, host_prefix(address))) == 3

    # Other peers can still be changed, and fixing the password restores the session.
    peer(lab, "192.0.2.2", "late")
    lab.wait(lambda: ["late" in item["status"]["peers"] for item in statuses(lab).values()] == [True] * 3, 10, "the added peer")
    lab.api.delete("BGPPeer", "late", SYSTEM)
    lab.wait(lambda: ["late" in item["status"]["peers"] for item in statuses(lab).values()] == [False] * 3, 10, "removal of the peer")
    secret(lab, "right")
    wait_sessions(lab, with_md5)
    assert drops(good, lab) == drops(with_md5, lab) == [1, 0, 0]


def restart_all(cluster):
    cluster.kubectl("rollout", "restart", "daemonset/speaker", "-n", SYSTEM)


@contextlib.contextmanager
def no_new_sessions(frr):
    """Blocks new connections to the router. Established sessions are unaffected."""
    table = "table inet shut { chain in { type filter hook input priority 0; tcp dport 179 tcp flags syn drop; }; }"
    frr.machine.ns.run(["nft", "-f", "-"], input=table)
    try:
        yield
    finally:
        frr.machine.ns.run(["nft", "delete", "table", "inet", "shut"])


def test_rollout_pauses_for_a_session_that_was_up(lab, router):
    """The rollout pauses after the first node until that node's new speaker has reestablished its BGP session."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_sessions(lab, frr)
    before = {pod["metadata"]["uid"] for pod in speakers(lab.cluster)}
    with no_new_sessions(frr):
        restart_all(lab.cluster)
        lab.wait(lambda: peer_events(lab, "tor", "blocks the rollout"), 60, "the reason as an event")
        after = {pod["metadata"]["uid"] for pod in speakers(lab.cluster)}
        assert len(before & after) == 2
        assert sum(state(frr, node) == ESTABLISHED for node in lab.cluster.nodes) == 2
    lab.wait(lambda: speakers_rolled_out(lab.cluster), 60, "completion of the rollout")
    assert not before & {pod["metadata"]["uid"] for pod in speakers(lab.cluster)}
    wait_sessions(lab, frr)


def test_rollout_resumes_without_the_peer(lab, router):
    """Follows docs/how-to/troubleshooting.md. The BGPPeer stops selecting the first node, and is deleted at the second."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, "gone", connectTime="1s")
    wait_sessions(lab, frr)

    def blocked():
        return {node.name for node in lab.cluster.nodes if peer_events(lab, "gone", "blocks the rollout", node.name)}

    with no_new_sessions(frr):
        restart_all(lab.cluster)
        (first,) = lab.wait(blocked, 60, "a stalled rollout")
        others = {"key": "kubernetes.io/hostname", "operator": "NotIn", "values": [first]}
        lab.api.patch("BGPPeer", "gone", {"spec": {"nodeSelectors": [{"matchExpressions": [others]}]}}, SYSTEM)
        lab.wait(lambda: len(blocked()) == 2, 60, "a stall at the next node")
        lab.api.delete("BGPPeer", "gone", SYSTEM)
        lab.wait(lambda: speakers_rolled_out(lab.cluster), 60, "completion of the rollout")


def test_rollout_ignores_a_session_that_was_down(lab, router):
    """Speakers do not wait for a router that was already unreachable."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    peer(lab, lab.cluster.client("nobody").ip4, "away", connectTime="1s")
    wait_sessions(lab, frr)
    before = {pod["metadata"]["uid"] for pod in speakers(lab.cluster)}
    restart_all(lab.cluster)
    lab.wait(
        lambda: speakers_rolled_out(lab.cluster) and not before & {pod["metadata"]["uid"] for pod in speakers(lab.cluster)},
        120,
        "all speakers replaced",
    )
    assert not peer_events(lab, "away", "blocks the rollout")
    wait_sessions(lab, frr)
