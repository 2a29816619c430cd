# SPDX-License-Identifier: Apache-2.0
"""The procedures of docs/how-to/migration*.md: each VIP has one owner after every step.

MetalLB's speakers are simulated by fake_metallb_speaker.py, in a DaemonSet with MetalLB's name and labels. MetalLB's
controller is an idle Deployment, and the test writes the Service status and the gossip Secret.
"""

import json
import time

import pytest

from tests.cluster import traffic
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.cli.migration_guide import INSTALL, REVOKE, STOP, carry_over_settings, documented, run_with_release_files, sections
from tests.e2e.cli.status_output import cli
from tests.e2e.install.bare import addresses, bare_cluster, elected, preassigned_ips, service
from tests.e2e.install.metallb_objects import install_metallb, speakers
from tests.e2e.install.metallb_resource import assert_not_available
from tests.e2e.lab import SYSTEM
from tests.kubeadm import docs

SETTLE_S = 40
KEY_S = 25  # time for a speaker to load a new key, and for gossip to declare a node with the wrong key dead


class OwnerMonitor:
    """Checks which nodes reply to ARP for the VIPs."""

    def __init__(self, cluster, probe, vips):
        self.cluster, self.probe, self.vips = cluster, probe, vips
        self.expected = {}

    def settled(self, step, any_owner=False):
        """Waits until only the elected node has replied for each VIP for one second.

        Without MetalLB's speakers there is no preemption, so `any_owner` accepts any single owner.
        """
        self.expected = {a: {self.cluster.node(elected(self.cluster, a)).mac} for a in self.vips}
        end, since = time.monotonic() + SETTLE_S, None
        while since is None or time.monotonic() - since < 1:
            found = {a: set(self.probe.owner(a)) for a in self.vips}
            if any_owner and found != self.expected and all(len(macs) == 1 for macs in found.values()):
                self.expected, since = found, None
            if found != self.expected:
                since = None
            elif since is None:
                since = time.monotonic()
            assert time.monotonic() < end, (step, found, self.expected)
            time.sleep(0.05)
        self.check_discovery(step)

    def check_discovery(self, step):
        """Asserts that every speaker's peer selector (METALLB_ML_LABELS) matches all speaker pods. A speaker that found
        no peers would announce every VIP.
        """
        pods = self.cluster.pods(SYSTEM, component="speaker")
        variables = [item for pod in pods for item in pod["spec"]["containers"][0]["env"]]
        for selector in {item["value"] for item in variables if item["name"] == "METALLB_ML_LABELS"}:
            selected = {pod["metadata"]["name"] for pod in self.cluster.api.list("Pod", SYSTEM, labelSelector=selector)}
            missed = {pod["metadata"]["name"] for pod in pods} - selected
            assert not [name for name in missed if self.cluster.get("Pod", name, SYSTEM)], (step, selector)

    def stays(self, step, seconds):
        """Asserts that the owners do not change for `seconds`. Tolerates late replies on a loaded machine."""
        end, last = time.monotonic() + seconds, {a: time.monotonic() for a in self.vips}
        while time.monotonic() < end:
            for address in self.vips:
                found = set(self.probe.owner(address))
                last[address] = time.monotonic() if found else last[address]
                assert found in (self.expected[address], set()), (step, address, found, self.expected[address])
                assert time.monotonic() - last[address] < 1, (step, address, "no reply")
            time.sleep(0.05)


def bindings(cluster):
    """Returns the names of the role bindings that have a subject in the installation's namespace."""
    found = json.loads(cluster.kubectl("get", "rolebindings,clusterrolebindings", "-A", "-o", "json"))["items"]
    return {o["metadata"]["name"] for o in found if any(s.get("namespace") == SYSTEM for s in o.get("subjects") or [])}


def replace_speaker(cluster, node):
    pod = speakers(cluster, "metallb-c")[node.name]
    cluster.api.delete("Pod", pod, SYSTEM)
    cluster.wait_for(lambda: not cluster.get("Pod", pod, SYSTEM), 20, "deletion of the speaker pod")
    cluster.wait_for(lambda: node.name in speakers(cluster, "metallb-c"), 30, "the replacement speaker")


def change_key(cluster, monitor, node):
    """Changes the gossip key. MetalLB's speakers keep using the old key, so migrated speakers must too, even if they
    start after the change.
    """
    old = cluster.get("Secret", "memberlist", SYSTEM)["data"]["secretkey"]
    cluster.api.patch("Secret", "memberlist", {"stringData": {"secretkey": "another key"}}, SYSTEM)

    def in_keyring():
        return ((cluster.get("Secret", "memberlist-keys", SYSTEM) or {}).get("data") or {}).get("key2") == old

    cluster.wait_for(in_keyring, 10, "the old key in the keyring")
    monitor.stays("the key has changed", KEY_S)
    replace_speaker(cluster, node)
    monitor.settled("a speaker that started with the new key")
    monitor.stays("a speaker that started with the new key", KEY_S)


def migrate_one_node(cluster, monitor):
    """Starts the migration and pauses it. Returns the name of MetalLB's remaining pod."""
    first, last = cluster.nodes
    key = cluster.get("Secret", "memberlist", SYSTEM)["data"]
    assert doctor_findings(cluster)[0] == 1
    assert carry_over_settings(cluster) == 2
    assert doctor_findings(cluster)[0] == 0

    old = speakers(cluster, "metallb/speaker")
    run_with_release_files(cluster, sections(STOP))
    assert speakers(cluster, "metallb/speaker") == old
    monitor.settled("MetalLB's speakers without a DaemonSet")

    # Pause the rollout halfway: the new DaemonSet considers a pod with this label up to date.
    cluster.kubectl("-n", SYSTEM, "label", "pod", old[last.name], "pod-template-generation=1")
    run_with_release_files(cluster, sections(INSTALL)[:1])
    cluster.wait_for(lambda: first.name in speakers(cluster, "metallb-c"), 120, "the first new speaker")
    monitor.settled("both kinds of speakers")
    assert cluster.get("Secret", "memberlist", SYSTEM)["data"] == key
    assert speakers(cluster, "metallb/speaker") == {last.name: old[last.name]}
    assert_not_available(cluster, "MetalLB's speaker still runs on 1 node")
    return old[last.name]


def migrate(cluster, monitor):
    remaining = migrate_one_node(cluster, monitor)
    change_key(cluster, monitor, cluster.nodes[0])
    cluster.kubectl("-n", SYSTEM, "label", "pod", remaining, "pod-template-generation-")
    cluster.wait_for(lambda: not cluster.get("Pod", remaining, SYSTEM), 60, "the rollout to continue")
    run_with_release_files(cluster, sections(INSTALL, REVOKE))
    assert len(speakers(cluster, "metallb-c")) == len(cluster.nodes)
    monitor.settled("migrated", any_owner=True)
    assert "^storage0$" in cluster.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"]["excludel2.yaml"]
    assert not bindings(cluster) & {"pod-lister", "metallb-system:speaker"}


def roll_back(cluster, monitor, files):
    ours = speakers(cluster, "metallb-c")
    run_with_release_files(cluster, documented("Roll back to MetalLB's manifests", 1))
    assert speakers(cluster, "metallb-c") == ours
    monitor.settled("our speakers without a DaemonSet", any_owner=True)
    run_with_release_files(cluster, documented("Roll back to MetalLB's manifests", 3, 4, 5), files)
    assert len(speakers(cluster, "metallb/speaker")) == len(cluster.nodes)
    monitor.settled("rolled back")
    assert cluster.get("ConfigMap", "metallb-excludel2", SYSTEM) and not cluster.kubectl("get", "pdb", "-n", SYSTEM, "-o", "name")


@pytest.fixture(name="bare")
def bare_fixture():
    with bare_cluster({}) as cluster:
        yield cluster


@pytest.mark.parametrize("speaker_env", [[{"name": "PADS_KEY", "value": "1"}], []], ids=["0.16.1", "0.16.2"])
def test_migrate_and_roll_back(bare, speaker_env):
    vips = preassigned_ips(bare, 4)
    bare.kubectl("taint", "node", bare.nodes[-1].name, "dedicated=edge:NoSchedule")
    files = install_metallb(bare, vips, speaker_env)
    bare.wait_for(lambda: len(speakers(bare, "metallb/speaker")) == len(bare.nodes), 120, "MetalLB's speakers")
    before = bindings(bare)
    with traffic.ArpProbe(bare.client(), vips) as probe:
        monitor = OwnerMonitor(bare, probe, vips)
        monitor.settled("MetalLB alone")
        migrate_one_node(bare, monitor)
        roll_back(bare, monitor, files)
        migrate(bare, monitor)
        service(bare, "new")
        assert bare.wait_for(lambda: addresses(bare, "new"), 60, "an IP for a new Service")[0] not in vips
        for heading in "Mark pods not ready", "Turn the setting off":  # The rollback starts with the second procedure.
            run_with_release_files(bare, docs.commands("how-to/dead-nodes", heading))
        run_with_release_files(bare, ["kubectl metallb wait"])
        roll_back(bare, monitor, files)
    assert [addresses(bare, f"old-{i}") for i in range(len(vips))] == [[address] for address in vips]
    assert bindings(bare) == before
    assert all(bare.client().curl(address) for address in vips)


def test_split_brain_fails_status_and_doctor(bare):
    """Revokes the key that MetalLB's remaining speaker uses."""
    def results():
        return [(status, "does not gossip with the new speakers" in output) for status, output in (cli(bare, "status"), cli(bare, "doctor"))]

    vips = preassigned_ips(bare, 4)
    bare.kubectl("taint", "node", bare.nodes[-1].name, "dedicated=edge:NoSchedule")
    install_metallb(bare, vips)
    bare.wait_for(lambda: len(speakers(bare, "metallb/speaker")) == len(bare.nodes), 120, "MetalLB's speakers")
    with traffic.ArpProbe(bare.client(), vips) as probe:
        monitor = OwnerMonitor(bare, probe, vips)
        remaining = migrate_one_node(bare, monitor)
        assert not any(is_named for _, is_named in results())
        rotate, revoke, _ = docs.commands("how-to/maintenance", "Rotate the gossip key")
        run_with_release_files(bare, [rotate, revoke])
        replace_speaker(bare, bare.nodes[0])
        bare.wait_for(lambda: any(len(set(probe.owner(vip))) == 2 for vip in vips), 60, "the split brain")
        bare.wait_for(lambda: results() == [(1, True)] * 2, 60, "both commands to fail", interval=2)
        bare.kubectl("-n", SYSTEM, "label", "pod", remaining, "pod-template-generation-")
        bare.wait_for(lambda: len(speakers(bare, "metallb-c")) == len(bare.nodes), 120, "the rollout")
        monitor.settled("migrated", any_owner=True)
        assert not any(is_named for _, is_named in results())
