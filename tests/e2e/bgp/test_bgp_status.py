# SPDX-License-Identifier: Apache-2.0
"""BGP session state in `kubectl get bgpsessions` and `kubectl get bgppeers`."""

import time

from tests.e2e.bgp.bgp_lab import peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.lab import SYSTEM
from tests.support.bgp.routers import ASN


def get(lab, kind):
    """Returns the rows of `kubectl get`, split into columns."""
    text = lab.cluster.kubectl("-n", SYSTEM, "get", kind)
    return [line.split() for line in text.splitlines()[1:]]


def sessions(lab):
    """Returns the BGPSession status by node name."""
    return {item["status"]["node"]: item["status"] for item in lab.api.list("BGPSession", SYSTEM)}


def wait_state(lab, state, error="", timeout=20):
    nodes = {node.name for node in lab.cluster.nodes}

    def reached():
        found = sessions(lab)
        matching = [s for s in found.values() if s["state"] == state and error in s.get("lastError", "")]
        return found if set(found) == nodes and len(matching) == len(nodes) else None

    try:
        return lab.wait(reached, timeout, f"all sessions {state} {error}")
    except TimeoutError:
        raise AssertionError(f"not {state} {error}: {sessions(lab)}") from None


def peers_show(lab, text):
    """`text` is the columns ESTABLISHED and SESSIONS, joined by a slash."""
    return any("/".join(line[3:5]) == text for line in get(lab, "bgppeers"))


def test_refused_then_wrong_as_then_up(lab, router):
    plain_host = lab.cluster.client("nobody")
    peer(lab, plain_host.ip4, connectTime="1s", peerASN=64999)
    wait_state(lab, "Down", "connection refused")
    lab.wait(lambda: peers_show(lab, "0/3"), 10, "0/3 sessions at the BGPPeer")

    frr = router()
    lab.api.patch("BGPPeer", "tor", {"spec": {"peerAddress": frr.machine.ip4}}, SYSTEM)
    found = wait_state(lab, "Down", "64999", 40)
    assert all(str(ASN) in item["lastError"] for item in found.values())
    assert all(item["address"] == frr.machine.ip4 for item in found.values())

    lab.api.patch("BGPPeer", "tor", {"spec": {"peerASN": ASN}}, SYSTEM)
    wait_sessions(lab, frr)
    wait_state(lab, "Established", timeout=40)
    lab.wait(lambda: peers_show(lab, "3/3"), 10, "3/3 sessions at the BGPPeer")
    lines = get(lab, "bgpsessions")
    assert len(lines) == 3
    for _, node, name, address, state, since, *_ in lines:
        assert (name, address, state) == ("tor", frr.machine.ip4, "Established"), lines
        assert node in {member.name for member in lab.cluster.nodes} and since.endswith("s"), lines

    before = {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in lab.api.list("BGPSession", SYSTEM)}
    time.sleep(5)  # unchanged objects must not be rewritten
    after = {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in lab.api.list("BGPSession", SYSTEM)}
    assert before == after

    frr.kill()
    found = wait_state(lab, "Down", timeout=40)
    lab.wait(lambda: peers_show(lab, "0/3"), 10, "0/3 sessions at the BGPPeer")
    lab.api.delete("BGPPeer", "tor", SYSTEM)
    lab.wait(lambda: not sessions(lab), 10, "no BGPSession without a BGPPeer")


def test_only_a_lost_session_is_logged_as_an_error(lab, router):
    def levels(name):
        lines = [line for _, line in lab.log_lines("speaker-") if isinstance(line, dict)]
        return {line["level"] for line in lines if line.get("event") == "sessionDown" and line["peer"] == name}

    frr = router()
    peer(lab, frr.machine.ip4, "removed")
    wait_state(lab, "Established", timeout=40)
    earlier = levels("removed")
    lab.api.delete("BGPPeer", "removed", SYSTEM)
    lab.wait(lambda: not sessions(lab), 20, "no BGPSession without a BGPPeer")
    assert lab.wait(lambda: levels("removed") - earlier, 20, "the log entries") == {"info"}
    peer(lab, frr.machine.ip4, "lost")
    wait_state(lab, "Established", timeout=40)
    frr.kill()
    assert lab.wait(lambda: levels("lost"), 20, "the log entries") == {"error"}


def test_replaced_speaker_recreates_its_sessions(lab, router):
    """BGPSessions are owned by the speaker pod, so a new pod replaces them."""
    frr = router()
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_state(lab, "Established", timeout=40)
    node = lab.cluster.nodes[0].name
    (pod,) = [p for p in lab.cluster.pods(SYSTEM, component="speaker") if p["spec"]["nodeName"] == node]
    lab.api.delete("Pod", pod["metadata"]["name"], SYSTEM)

    def recreated():
        on_node = [item for item in lab.api.list("BGPSession", SYSTEM) if item["status"]["node"] == node]
        return len(on_node) == 1 and on_node[0]["status"]["state"] == "Established" and (
            on_node[0]["metadata"]["ownerReferences"][0]["uid"] != pod["metadata"]["uid"]
        )

    lab.wait(recreated, 60, "the session of the new speaker")
