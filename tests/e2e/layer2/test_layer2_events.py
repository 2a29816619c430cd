# SPDX-License-Identifier: Apache-2.0
"""A Service's Events record each move of its VIP, with the old node, the new node and the reason."""

import json
import shlex
import time

from tests.e2e.bgp.bgp_lab import replace_speaker
from tests.e2e.cli.plugin import why
from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.announcements import announce_service, label_node
from tests.kubeadm import docs


def moves(lab):
    """Returns the nodeAssigned Events in kubectl's order, as their messages followed by their annotations."""
    events = sorted(lab.events("web", "nodeAssigned"), key=lambda e: (e["lastTimestamp"], int(e["metadata"]["resourceVersion"])))
    found = []
    for event in events:
        # Floating IP controllers match MetalLB's whole sentence.
        assert event["message"] == f'announcing from node "{event["source"]["host"]}" with protocol "layer2"'
        notes = event["metadata"]["annotations"]
        found.append(f'{event["message"]}; moved from node "{notes["metallb.io/previous-node"]}": {notes["metallb.io/cause"]}')
    return found


def count(lab):
    """Returns how often nodeAssigned was emitted. A node repeats an Event that is no move by updating it."""
    return sum(event["count"] for event in lab.events("web", "nodeAssigned"))


def last_contains(lab, *words):
    found = moves(lab)
    return found if found and all(word in found[-1] for word in words) else None


def wait_last(lab, timeout, *words):
    try:
        return lab.wait(lambda: last_contains(lab, *words), timeout, f"a last event with {words}")
    except TimeoutError:
        raise AssertionError(f"{words} not in the last of {moves(lab)}") from None


def status_nodes(lab):
    """Returns the nodes in the ServiceL2Status objects."""
    return {(item.get("status") or {}).get("node") for item in lab.api.list("ServiceL2Status", SYSTEM)} - {None}


def test_move_by_exclude_label_and_reelection(lab):
    address = announce_service(lab)
    owner = lab.owner(address)
    wait_last(lab, 10, f'announcing from node "{owner.name}"')
    replace_speaker(lab.cluster, owner)  # a recent restart must not be given as the reason
    lab.wait(lambda: status_nodes(lab) == {owner.name}, 20, "the owner in the status")
    time.sleep(1)
    before = count(lab)
    label_node(lab, owner.name, "")
    try:
        found = wait_last(lab, 10, f'moved from node "{owner.name}"', "the node has the label")
        other = lab.wait_single_owner(address)
        assert other != owner and f'announcing from node "{other.name}"' in found[-1]
        assert count(lab) == before + 1

        def reported():
            return json.loads(why(lab, f"{lab.namespace}/web", "-o", "json").stdout)["reported"]["announcedBy"]

        (move,) = lab.wait(lambda: [by for by in reported() if by.get("from") == owner.name], 20, "the move in the plugin")
        assert "the node has the label" in move["why"]
    finally:
        label_node(lab, owner.name, None)
    lab.reelect("web")
    wait_last(lab, 20, f'announcing from node "{owner.name}"', f'moved from node "{other.name}"')
    assert count(lab) == before + 2
    line = docs.commands("how-to/inspect", "Find out why a VIP moved")[0]
    printed = lab.cluster.kubectl("-n", lab.namespace, *shlex.split(line)[1:])
    assert printed.splitlines()[-1].split()[1:3] == [owner.name, other.name], printed


def test_rejoining_node_emits_no_event(lab):
    """The node that took over during the partition keeps the VIP, and its Event remains the latest."""
    address = announce_service(lab)
    owner = lab.owner(address)
    wait_last(lab, 10, f'announcing from node "{owner.name}"')
    owner.isolate()
    try:
        messages = wait_last(lab, 20, f'moved from node "{owner.name}"', "no reply to heartbeats")
        lab.wait(lambda: status_nodes(lab) - {owner.name}, 10, "the other node in the status")
        time.sleep(7)  # After a shorter partition, as after a pause, the VIP returns.
    finally:
        owner.rejoin()
    other = lab.wait(lambda: (node := lab.owner(address)) is not owner and node, 20, "the new node as the only owner")
    time.sleep(5)
    assert lab.owner(address) is other
    assert moves(lab) == messages and f'announcing from node "{other.name}"' in messages[-1]
