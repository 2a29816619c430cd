"""BGP session state in `kubectl get bgpsessions` and `kubectl get bgppeers`."""

import time

from tests.bgp.routers import ASN
from tests.e2e.lab import SYSTEM
from tests.e2e.test_bgp_speaker import peer, router, wait_sessions  # noqa: F401


def get(lab, kind):
    """Returns the rows of `kubectl get`, split into columns."""
    text = lab.cluster.kubectl("-n", SYSTEM, "get", kind)
    return [line.split() for line in text.splitlines()[1:]]


def sessions(lab):
    """Returns the BGPSession status by node name."""
    return {item["status"]["node"]: item["status"] for item in lab.api.list("BGPSession", SYSTEM)}


def wait_state(lab, state, words="", timeout=20):
    nodes = {node.name for node in lab.cluster.nodes}

    def reached():
        found = sessions(lab)
        right = [s for s in found.values() if s["state"] == state and words in s.get("lastError", "")]
        return found if set(found) == nodes and len(right) == len(nodes) else None

    try:
        return lab.wait(reached, timeout, f"all sessions {state} {words}")
    except TimeoutError:
        raise AssertionError(f"not {state} {words}: {sessions(lab)}") from None


def peers_show(lab, text):
    return any(text in line for line in get(lab, "bgppeers"))


def test_refused_then_wrong_as_then_up(lab, router):  # noqa: F811
    nobody = lab.cluster.client("nobody")
    peer(lab, nobody.ip4, connectTime="1s", peerASN=64999)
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
        assert node in {made.name for made in lab.cluster.nodes} and since.endswith("s"), lines

    before = {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in lab.api.list("BGPSession", SYSTEM)}
    time.sleep(5)  # unchanged objects must not be rewritten
    after = {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in lab.api.list("BGPSession", SYSTEM)}
    assert before == after

    frr.kill()
    found = wait_state(lab, "Down", timeout=40)
    lab.wait(lambda: peers_show(lab, "0/3"), 10, "0/3 sessions at the BGPPeer")
    lab.api.delete("BGPPeer", "tor", SYSTEM)
    lab.wait(lambda: not sessions(lab), 10, "no BGPSession without a BGPPeer")


def test_a_replaced_speaker_reports_anew(lab, router):  # noqa: F811
    """BGPSessions are owned by the speaker pod, so a new pod replaces them."""
    frr = router()
    peer(lab, frr.machine.ip4, connectTime="1s")
    wait_state(lab, "Established", timeout=40)
    node = lab.cluster.nodes[0].name
    (pod,) = [p for p in lab.cluster.pods(SYSTEM, component="speaker") if p["spec"]["nodeName"] == node]
    lab.api.delete("Pod", pod["metadata"]["name"], SYSTEM)

    def anew():
        mine = [item for item in lab.api.list("BGPSession", SYSTEM) if item["status"]["node"] == node]
        return len(mine) == 1 and mine[0]["status"]["state"] == "Established" and (
            mine[0]["metadata"]["ownerReferences"][0]["uid"] != pod["metadata"]["uid"]
        )

    lab.wait(anew, 60, "the session of the new speaker")
