# SPDX-License-Identifier: Apache-2.0
"""The procedures of the control plane VIP guide that start from a failure or from another VIP program."""

import json

import pytest

from tests.cluster import procs
from tests.cluster.procs import wait_until
from tests.e2e.docs.steps import paste, step
from tests.e2e.static_mode.static_lab import (  # noqa: F401
    TIMEOUT, VIPS, Member, get, net_fixture, new_key, open_idle_connections, served_by,
)
from tests.kubeadm import docs

GUIDE = "how-to/control-plane-vip"
MIGRATE, RETURN = "Migrate from kube-vip or keepalived", "Return to kube-vip"
ADDRESSES = [f"{VIPS[0]}/32", f"{VIPS[1]}/128"]


def add_addresses(member):
    """Does what kube-vip does on its leader."""
    member.ns.ip(f"address add {ADDRESSES[0]} dev eth0", f"address add {ADDRESSES[1]} dev eth0 nodad")


def has_addresses(member):
    listed = member.ns.run(["ip", "-brief", "address", "show", "dev", "eth0"]).stdout.split()
    return set(ADDRESSES) <= set(listed)


@pytest.mark.parametrize("shell", ["bash", "zsh"])
def test_from_kube_vip_and_back(net, tmp_path, shell):
    """kube-vip does not run, and the test starts and stops the speakers in place of the kubelet."""
    cp1, owner, cp3 = net.members

    def manifests(member):
        return tmp_path / member.name / "manifests"

    def follow(member, heading, number, **variables):
        code = step(GUIDE, heading, number).replace("/etc/kubernetes", str(manifests(member).parent))
        paste(code, shell, {**procs.environment(), **variables}, member.ns)
        return sorted(path.name for path in manifests(member).iterdir())

    add_addresses(owner)
    connections = open_idle_connections([net.client], owner)
    net.configure(restartGracePeriod="10s")
    for member in owner, cp1, cp3:
        manifests(member).mkdir(parents=True)
        for name in "kube-vip.yaml", "metallb-vip.yaml":
            (manifests(member) / name).touch()
        member.failed_check = None if member is owner else "ping"  # A late health check must not move the VIPs.
        member.speaker.start()
        member.wait_status("vips", "owner", ["cp2", "cp2"])
    for member in cp1, cp3, owner:
        assert follow(member, MIGRATE, 3) == ["metallb-vip.yaml"]
    for vip in VIPS:
        owner.wait_problem(f"VIP {vip} is also an address of interface eth0")
    assert has_addresses(owner), "the speaker must not remove another program's address"
    for address in ADDRESSES:
        follow(owner, MIGRATE, 4, ADDRESS=address, INTERFACE="eth0")
    for member in net.members:
        member.wait_status("problems", "type", [])
    assert [get(connection) for connection in connections] == ["cp2", "cp2"]

    add_addresses(owner)
    for member in owner, cp1, cp3:
        assert follow(member, RETURN, 1) == ["kube-vip.yaml", "metallb-vip.yaml"]
    for member in cp1, cp3, owner:
        assert follow(member, RETURN, 2) == ["kube-vip.yaml"]
        member.speaker.stop()
    wait_until(lambda: VIPS[0] not in owner.ns.run(["ip", "address", "show", "dev", "lo"]).stdout, TIMEOUT, "lease expiry")
    net.client.ip("neigh flush all")
    assert has_addresses(owner) and [served_by(net.client, vip) for vip in VIPS] == ["cp2", "cp2"]
    assert [get(connection) for connection in connections] == ["cp2", "cp2"]


def test_return_to_a_kube_vip_with_both_roles(net, tmp_path):
    """kube-vip's DaemonSet elects another node than the owner. The guide for the Services must leave only that node with the VIPs."""
    owner, leader, cp3 = net.start(only_first_ready=True, restartGracePeriod="5s")
    net.wait_served(owner)
    add_addresses(leader)
    assert all(member.is_local(vip) for member in (owner, leader) for vip in VIPS)

    manifest = tmp_path / "metallb-vip.yaml"
    code = step("how-to/kube-vip", RETURN, 3).replace("/etc/kubernetes/manifests", str(tmp_path))
    for member in leader, cp3, owner:
        manifest.touch()
        paste(code, "bash", procs.environment(), member.ns)
        assert not manifest.exists()
        member.speaker.stop()
    for vip in VIPS:
        wait_until(lambda: [member for member in net.members if member.is_local(vip)] == [leader], TIMEOUT, f"one owner of {vip}")
    net.client.ip("neigh flush all")
    net.wait_served(leader)


def test_status_while_the_api_is_down(net):
    cp1, _, _ = net.start()
    for member in net.members:
        member.stop_api()
    (command,) = [line for line in docs.commands(GUIDE, "Check the VIP") if line.startswith("curl ")]

    def states():
        reply = paste(command.replace("192.168.1.11", cp1.addresses[0]), "zsh", procs.environment(), net.client)
        return [member["apiServer"] for member in json.loads(reply)["members"]]

    wait_until(lambda: states() == ["Down"] * 3, TIMEOUT, "three API servers that are Down")


def test_replace_a_dead_node(net):
    cp1, cp2, cp3 = net.start(only_first_ready=True)
    net.bridge.port_block(cp1.port, True)
    cp1.speaker.kill()
    cp2.failed_check = None
    net.wait_served(cp2)
    connections = open_idle_connections([net.client], cp2)

    cp4 = Member(net, 4)
    net.members.append(cp4)
    cp4.failed_check = "ping"
    net.configure(members=[{"name": m.name, "address": m.addresses[0]} for m in (cp2, cp3, cp4)])
    cp4.speaker.start()
    for member in cp2, cp3, cp4:
        member.wait_status("members", "state", ["Up"] * 3)
        member.wait_status("problems", "type", [])
    assert [get(connection) for connection in connections] == ["cp2", "cp2"]
    cp2.failed_check, cp4.failed_check = "ping", None
    net.wait_served(cp4)


def test_rotate_the_key(net):
    cp1, _, cp3 = net.start(only_first_ready=True)
    connections = open_idle_connections([net.client], cp1)
    key = new_key()
    for text in net.key + key, key:
        for member in net.members:
            reloads = member.speaker.log.read_text().count("configuration reloaded")
            member.key_file.write_text(text)
            wait_until(lambda: member.speaker.log.read_text().count("configuration reloaded") > reloads, TIMEOUT, "the reload")
    for member in net.members:
        member.wait_status("members", "state", ["Up"] * 3)
        member.wait_status("problems", "type", [])
    assert [get(connection) for connection in connections] == ["cp1", "cp1"]

    cp3.key_file.write_text(net.key)
    cp1.wait_problem("heartbeats from cp3 fail authentication")
    # cp2 changed its key earlier, so a failure of the new key would have been reported by now.
    assert "heartbeats from cp2 fail authentication" not in "\n".join(cp1.status("problems", "message"))
