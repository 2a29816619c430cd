"""The node-by-node migration from MetalLB in docs/how-to/migration.md: each VIP has one owner at every step.

MetalLB's speakers are simulated by fake_metallb_speaker.py, in a DaemonSet with MetalLB's name and labels. MetalLB's
controller is an idle Deployment, and the test writes the Service status. METALLB_SOAK also runs the second half of the
procedure, which switches from the temporary metallb-c-* object names to those of a default installation.
"""

import os
import re
import time

from tests.cluster import traffic
from tests.e2e.bare import (  # noqa: F401
    ROOT,
    addresses,
    bare,
    elected,
    preassigned_ips,
    create_metallb_objects,
    service,
)
from tests.e2e.lab import SYSTEM, pod_ready, component_ready
from tests.e2e.test_migration_preflight import run_with_release_files

LABELS = {"app": "metallb", "component": "speaker"}
SETTLE_S = 40
KEY_S = 25  # time for a speaker to load a new key, and for gossip to declare a node with the wrong key dead


def install_metallb(cluster, vips):
    """Creates the workloads and the webhook configuration of MetalLB's manifests."""
    field = lambda path: {"fieldRef": {"fieldPath": path}}  # noqa: E731
    peers = ",".join(str(plan.ip4) for plan in cluster.node_plans)
    env = [
        {"name": "METALLB_NODE_NAME", "valueFrom": field("spec.nodeName")},
        {"name": "METALLB_HOST", "valueFrom": field("status.hostIP")},
        {"name": "METALLB_ML_LABELS", "value": "app=metallb,component=speaker"},
        {"name": "ADDRESSES", "value": ",".join(vips)},
        {"name": "PEERS", "value": peers},
    ]
    speaker = {
        "name": "speaker",
        "image": "quay.io/metallb/speaker:v0.14.9",
        "env": env,
        "securityContext": {"capabilities": {"add": ["NET_RAW"]}},
        "volumeMounts": [{"name": "memberlist", "mountPath": "/etc/ml_secret_key"}],
    }
    pod = {
        "hostNetwork": True,
        "terminationGracePeriodSeconds": 2,
        "containers": [speaker],
        "volumes": [{"name": "memberlist", "secret": {"secretName": "memberlist"}}],
    }
    meta = {"name": "speaker", "namespace": SYSTEM, "labels": LABELS}
    spec = {"selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": pod}}
    cluster.api.create({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": meta, "spec": spec})

    labels = {"app": "metallb", "component": "controller"}
    controller = {
        "name": "controller",
        "image": "quay.io/metallb/controller:v0.14.9",
        "env": [{"name": "METALLB_ML_SECRET_NAME", "value": "memberlist"}],
    }
    template = {"metadata": {"labels": labels}, "spec": {"containers": [controller], "terminationGracePeriodSeconds": 1}}
    meta = {"name": "controller", "namespace": SYSTEM, "labels": labels}
    spec = {"replicas": 1, "selector": {"matchLabels": labels}, "template": template}
    cluster.api.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": spec})

    meta = {"name": "metallb-webhook-configuration"}
    version = "admissionregistration.k8s.io/v1"
    cluster.api.create({"apiVersion": version, "kind": "ValidatingWebhookConfiguration", "metadata": meta, "webhooks": []})


class OwnerMonitor:
    """Checks which nodes reply to ARP for the VIPs."""

    def __init__(self, cluster, probe, vips):
        self.cluster, self.probe, self.vips = cluster, probe, vips
        self.expected = {a: {cluster.node(elected(cluster, a)).mac} for a in vips}
        self.all_migrated = False

    def settled(self, step):
        """Waits until only the elected node has replied for each VIP for one second.

        Once all speakers are migrated there is no preemption, so any single owner is accepted.
        """
        end, since = time.monotonic() + SETTLE_S, None
        while since is None or time.monotonic() - since < 1:
            found = {a: set(self.probe.owner(a)) for a in self.vips}
            if self.all_migrated and found != self.expected and all(len(macs) == 1 for macs in found.values()):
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


def rolled_out(cluster, name):
    """Returns whether all pods of a DaemonSet are up to date and Ready."""
    obj = cluster.get("DaemonSet", name, SYSTEM)
    status, nodes = obj["status"], len(cluster.nodes)
    seen = status.get("observedGeneration") == obj["metadata"]["generation"]
    return seen and status.get("updatedNumberScheduled") == status.get("numberReady") == nodes


def pods_of(cluster, app):
    return {p["spec"]["nodeName"]: p for p in cluster.pods(SYSTEM, app=app, component="speaker") if pod_ready(p)}


def versions(cluster):
    """Returns the resourceVersions of objects that must not change while MetalLB's controller is active."""
    objects = [cluster.get("Secret", "memberlist", SYSTEM)]
    objects.append(cluster.get("ValidatingWebhookConfiguration", "metallb-webhook-configuration"))
    objects += cluster.api.list("CustomResourceDefinition")
    return {o["metadata"]["name"]: o["metadata"]["resourceVersion"] for o in objects}


def standby_condition(cluster):
    """Returns the MetalLB resource's standby condition, or None."""
    found = (cluster.get("MetalLB", "metallb", SYSTEM).get("status") or {}).get("conditions") or []
    return next((item for item in found if item["type"] == "Standby"), None)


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
    pod = pods_of(cluster, "metallb-c")[node.name]["metadata"]["name"]
    cluster.api.delete("Pod", pod, SYSTEM)
    cluster.wait_for(lambda: not cluster.get("Pod", pod, SYSTEM), 20, "deletion of the speaker pod")
    cluster.wait_for(lambda: node.name in pods_of(cluster, "metallb-c"), 30, "the replacement speaker")
    monitor.settled("a speaker that started with the new key")
    monitor.stays("a speaker that started with the new key", KEY_S)


def documented(number):
    """Returns the commands of step `number` in docs/how-to/migration.md."""
    text = (ROOT / "docs/how-to/migration.md").read_text()
    part = re.search(rf"^{number}\. (.*?)(?=^\d\. |^## |\Z)", text, re.MULTILINE | re.DOTALL)[1]
    return re.findall(r"^ {7}(kubectl .*)$", part, re.MULTILINE)


def run_step(cluster, number, **names):
    lines = documented(number)
    for name, value in names.items():
        lines = [line.replace(name, value) for line in lines]
    run_with_release_files(cluster, lines)


def test_node_by_node(bare):  # noqa: F811
    vips = preassigned_ips(bare, 4)
    create_metallb_objects(bare, vips)
    install_metallb(bare, vips)
    with traffic.ArpProbe(bare.client(), vips) as probe:
        migrate(bare, vips, OwnerMonitor(bare, probe, vips))


def migrate(cluster, vips, monitor):
    monitor.settled("MetalLB alone")

    # The operator starts in standby.
    before = versions(cluster)
    cluster.kubectl("apply", "-f", ROOT / "config/migration/metallb.yaml")
    run_step(cluster, 1)
    cluster.wait_for(
        lambda: any(e["reason"] == "MetalLBControllerRunning" for e in cluster.api.list("Event", SYSTEM)), 30, "the standby Event")
    condition = cluster.wait_for(lambda: standby_condition(cluster), 10, "the condition")
    assert (condition["status"], condition["reason"]) == ("True", "MetalLBControllerRunning")
    assert f"MetalLB's controller {SYSTEM}/controller is running" in condition["message"]
    service(cluster, "new")
    time.sleep(2)
    assert addresses(cluster, "new") == [] and versions(cluster) == before
    assert not pods_of(cluster, "metallb-c")
    monitor.settled("operator in standby")

    run_step(cluster, 2)
    cluster.wait_for(lambda: rolled_out(cluster, "speaker"), 40, "MetalLB's speakers rolled")
    monitor.settled("MetalLB excluded from labeled nodes")

    for node in cluster.nodes:
        run_step(cluster, 3, NODE=node.name)
        cluster.wait_for(lambda: node.name in pods_of(cluster, "metallb-c"), 30, f"our speaker on {node.name}")
        cluster.wait_for(lambda: node.name not in pods_of(cluster, "metallb"), 30, f"removal of MetalLB's speaker from {node.name}")
        monitor.all_migrated = node is cluster.nodes[-1]
        monitor.settled(f"{node.name} migrated")
        if node is cluster.nodes[0]:
            change_key(cluster, monitor, node)
            before = versions(cluster)
    assert addresses(cluster, "new") == [] and versions(cluster) == before

    # After MetalLB is removed, assigned IPs stay and pending Services get one.
    run_step(cluster, 4)
    cluster.wait_for(lambda: addresses(cluster, "new"), 30, "an IP for the pending Service")
    assert addresses(cluster, "new")[0] not in vips
    assert [addresses(cluster, f"old-{i}") for i in range(4)] == [[a] for a in vips]
    cluster.wait_for(lambda: not standby_condition(cluster), 10, "the condition to clear")
    monitor.settled("MetalLB is gone")
    if os.environ.get("METALLB_SOAK"):
        adopt_default_names(cluster, vips, monitor)


def adopt_default_names(cluster, vips, monitor):
    """Switches to the object names of a default installation."""
    run_step(cluster, 5)
    cluster.wait_for(lambda: component_ready(cluster, "controller", 2), 60, "the operator of the default installation")
    monitor.settled("the default operator")
    for node in cluster.nodes:
        run_step(cluster, 6, NODE=node.name)
        cluster.wait_for(lambda: node.name in pods_of(cluster, "metallb"), 60, f"the default speaker on {node.name}")
        monitor.settled(f"{node.name} on the default DaemonSet")
    run_step(cluster, 7)
    cluster.wait_for(lambda: rolled_out(cluster, "speaker"), 60, "the speakers without a selector")
    monitor.settled("done")
    assert [addresses(cluster, f"old-{i}") for i in range(4)] == [[a] for a in vips]
    left = cluster.kubectl("get", "all,roles,rolebindings", "-n", SYSTEM, "-o", "name")
    assert "metallb-c-" not in left, left
