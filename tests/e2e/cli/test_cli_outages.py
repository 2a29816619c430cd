# SPDX-License-Identifier: Apache-2.0
"""For each injected outage, the first five lines of `kubectl metallb status` give the cause and the fix."""

import contextlib
import json
import subprocess

import pytest
import yaml

from tests.cluster.images import PROJECT
from tests.e2e.bgp.bgp_lab import peer, router_fixture  # noqa: F401
from tests.e2e.cli.doctor import workload
from tests.e2e.cli.outages import EXCLUDE, operator_down, status_head, strict_arp_off, webhook_down
from tests.e2e.cli.plugin import PROGRAM, ROOT
from tests.e2e.cli.status_output import wait_output
from tests.e2e.install.metallb_resource import set_speaker_env
from tests.e2e.lab import SYSTEM, install, wait_installed
from tests.e2e.layer2.firewall import GOSSIP, GOSSIP_TCP, HEARTBEATS, blocked_ports
from tests.e2e.layer2.other_hosts import configured_on, interface_mac
from tests.support import crashes


def announce(lab, name="web", **service):
    """Creates a Service and returns its IP."""
    lab.service(name, selector={"app": "web"}, **service)
    return lab.wait_addresses(name)[0]


# ---- outages: context managers that expect the pool "pool" and the backend "web" ----


@contextlib.contextmanager
def all_nodes_excluded(lab):
    lab.l2()
    announce(lab)
    for node in lab.cluster.nodes:
        lab.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: ""}}})
    try:
        yield
    finally:
        for node in lab.cluster.nodes:
            lab.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: None}}})


@contextlib.contextmanager
def no_advertisement(lab):
    announce(lab)
    yield


@contextlib.contextmanager
def no_such_node(lab):
    lab.l2(nodeSelectors=[{"matchLabels": {"rack": "9"}}])
    announce(lab)
    yield


@contextlib.contextmanager
def no_such_interface(lab):
    lab.l2(interfaces=["eth9"])
    announce(lab)
    yield


@contextlib.contextmanager
def local_policy(lab):
    """The Service's pods run only on nodes that the advertisement does not select."""
    pods = lab.cluster.pods(lab.namespace, app="web")
    with_pod = {pod["spec"]["nodeName"] for pod in pods}
    other = next(node.name for node in lab.cluster.nodes if node.name not in with_pod)
    lab.l2(nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": other}}])
    announce(lab, externalTrafficPolicy="Local")
    yield


@contextlib.contextmanager
def pool_exhausted(lab):
    lab.custom("IPAddressPool", "small", {"addresses": ["198.51.100.1/32"], "autoAssign": False})
    lab.l2()
    small = {"metallb.io/address-pool": "small"}
    announce(lab, annotations=small)
    lab.service("late", annotations=small)
    yield


@contextlib.contextmanager
def no_such_pool(lab):
    lab.service("late", annotations={"metallb.io/address-pool": "publik"})
    yield


@contextlib.contextmanager
def address_taken(lab):
    lab.l2()
    address = announce(lab)
    lab.service("late", annotations={"metallb.io/loadBalancerIPs": address})
    yield


@contextlib.contextmanager
def foreign_class(lab):
    """The operator requires a loadBalancerClass that the Service does not have."""
    lab.api.patch("MetalLB", "metallb", {"spec": {"loadBalancerClass": "example.org/metallb"}}, SYSTEM)
    lab.service("late")
    try:
        yield
    finally:
        lab.api.patch("MetalLB", "metallb", {"spec": {"loadBalancerClass": None}}, SYSTEM)
        lab.wait_addresses("late")
        wait_installed(lab.cluster)


@contextlib.contextmanager
def address_in_use(lab):
    """Another host on the LAN has the VIP."""
    other_host = lab.cluster.client("outsider")
    lab.l2(conflictPolicy="Yield")
    with configured_on(other_host, lab.cluster.plan.pool4().split("-")[0]):
        announce(lab)
        yield interface_mac(other_host)


@contextlib.contextmanager
def closed_ports(lab):
    lab.l2()
    announce(lab)
    with blocked_ports(lab.cluster.nodes[:1], [HEARTBEATS, GOSSIP, GOSSIP_TCP], ["input"]):
        yield


@contextlib.contextmanager
def refused_session(lab):
    lab.custom("BGPAdvertisement", "all", {})
    peer(lab, lab.cluster.client("nobody").ip4, connectTime="1s")
    announce(lab)
    yield


@contextlib.contextmanager
def no_route(lab):
    peer(lab, "203.0.113.9", connectTime="1s")
    yield


@contextlib.contextmanager
def dead_node(lab):
    lab.cluster.nodes[2].kill()
    lab.cluster.nodes[2].set_not_ready()
    try:
        yield
    finally:
        lab.cluster.nodes[2].start()
        wait_installed(lab.cluster)


@contextlib.contextmanager
def foreign_controller(lab):
    lab.api.create(workload("Deployment", "controller", lab.namespace, "quay.io/metallb/controller:v0.14.9"))
    yield


WEB = "{ns}/web ({address}) is not announced: "
OUTAGES = {
    all_nodes_excluded: (WEB + "its nodes have the label " + EXCLUDE, "Fix: set speaker.ignoreExcludeLB"),
    no_advertisement: (WEB + "no L2Advertisement or BGPAdvertisement selects pool pool",
                       "Fix: create an L2Advertisement with spec.ipAddressPools: [pool]"),
    no_such_node: (WEB + "no advertisement selects both the Service and a node with a Ready speaker", "Fix: check nodeSelectors"),
    no_such_interface: (WEB, "has no usable interface named eth9; it has eth0",
                        "Fix: correct spec.interfaces of the L2Advertisement"),
    local_policy: (WEB + "externalTrafficPolicy is Local", "Fix: run a pod on such a node"),
    pool_exhausted: ("{ns}/late has no external IP: ", "small", "1 of 1", "Fix: add addresses to the pool"),
    no_such_pool: ("WARN {ns}/late has no external IP: ", "publik", "does not exist Fix: correct metallb.io/address-pool"),
    address_taken: ("WARN {ns}/late has no external IP: ", "{ns}/web", "Fix: choose another IP"),
    foreign_class: ("WARN {ns}/late has no external IP: this installation manages only loadBalancerClass example.org/metallb",
                    "Fix: recreate the Service with spec.loadBalancerClass: example.org/metallb"),
    address_in_use: (WEB + "address in use: ", "{found}", "Fix: give the Service another IP"),
    closed_ports: (" between node1 and ", "allow TCP and UDP port 7946"),
    refused_session: ("BGPPeer tor: session down on node1, node2, node3: connection refused", "BGP is not listening"),
    no_route: ("BGPPeer tor: session down on node1, node2, node3: no route to 203.0.113.9", "check spec.peerAddress"),
    webhook_down: ("the webhook server has spec.replicas: 0", "Fix: kubectl -n metallb-system scale deployment webhook-server"),
    operator_down: ("the operator has spec.replicas: 0", "Fix: kubectl -n metallb-system scale deployment controller"),
    dead_node: ("node node3 is Down: ", "node node3 is not Ready", "Fix: check the node's power"),
    foreign_controller: ("WARN MetalLB's controller is also running: {ns}/controller", "Fix: finish the migration"),
    strict_arp_off: ("IPVS without strictARP on node1", "Fix: kubectl metallb doctor --fix strict-arp"),
}  # fmt: skip


def check(lab, templates, found=None):
    """Waits up to 30 s until the first five lines of `status` contain every text in `templates`."""
    address = (lab.addresses("web") if lab.get("web") else None) or [""]
    texts = [text.format(ns=lab.namespace, address=address[0], found=found) for text in templates]

    def reported():
        code, out = status_head(lab.cluster.kubeconfig)
        expected = (0, "WARN") if texts[0].startswith("WARN ") else (1, "BAD ")
        return (code, out[:4]) == expected and all(text in out for text in texts)

    try:
        lab.wait(reported, 30, "the diagnosis")
    except TimeoutError:
        raise AssertionError(f"{texts} not in {status_head(lab.cluster.kubeconfig)}") from None


@pytest.mark.parametrize("outage", OUTAGES, ids=lambda outage: outage.__name__)
def test_cause_and_fix_are_reported(lab, outage):
    lab.pool()
    lab.backend("web", replicas=1)
    with outage(lab) as found:
        check(lab, OUTAGES[outage], found)
        if OUTAGES[outage][0].startswith(WEB):
            argv = [PROGRAM, "why", f"{lab.namespace}/web", "--kubeconfig", lab.cluster.kubeconfig]
            result = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
            assert result.returncode == 1 and "is not announced: " in result.stdout, result.stdout + result.stderr


def test_why_does_not_present_a_predicted_ip_as_allocated(lab):
    lab.pool()
    lab.l2()
    with operator_down(lab):
        lab.wait(lambda: not lab.cluster.pods(SYSTEM, component="controller"), 60, "deletion of the operator pods")
        lab.service("late")
        argv = [PROGRAM, "why", f"{lab.namespace}/late", "--kubeconfig", lab.cluster.kubeconfig]
        result = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 1
    assert "address: none\n    pending: the operator has not allocated an IP" in result.stdout


def test_as_mismatch(lab, router):
    frr = router(families="4", asn=64999)
    peer(lab, frr.machine.ip4, connectTime="1s")
    check(lab, ("BGPPeer tor: session down on node1, node2, node3: AS mismatch: the peer is in AS 64999", "(spec.peerASN)"))


def test_speaker_crash_loop(lab):
    """An invalid environment variable in the DaemonSet makes the speaker crash repeatedly."""
    set_speaker_env(lab.cluster, "true", {"METALLB_HEARTBEAT_PORT": "none"}, wait=False)
    try:
        check(lab, ("pod speaker-", "is not Ready: CrashLoopBackOff", "Fix: kubectl -n metallb-system logs speaker-", "--previous"))
    finally:
        for pod in lab.cluster.pods(SYSTEM, component="speaker"):
            if {"name": "METALLB_HEARTBEAT_PORT", "value": "none"} in pod["spec"]["containers"][0]["env"]:
                crashes.expect(pod["metadata"]["name"], 1)
        set_speaker_env(lab.cluster, None, {"METALLB_HEARTBEAT_PORT": "7947"})


def test_service_without_pods_is_not_an_outage(lab):
    lab.pool()
    lab.l2()
    announce(lab)
    argv = [PROGRAM, "status", "--kubeconfig", lab.cluster.kubeconfig]
    lab.wait(lambda: status_head(lab.cluster.kubeconfig)[0] == 0, 30, "exit status 0")
    out = subprocess.run(argv, capture_output=True, text=True, check=True).stdout
    assert f"not announced because no pod is ready:\n  {lab.namespace}/web" in out


def test_without_permissions(cluster, tmp_path):
    cluster.pki.issue("guest", "guest")
    config = tmp_path / "kubeconfig"
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), "guest")
    code, out = status_head(config)
    assert code == 2 and out.startswith("? no permission to read ") and "Fix: ask an administrator" in out, out


def test_api_server_unreachable(cluster, tmp_path):
    config = tmp_path / "kubeconfig"
    cluster.pki.kubeconfig(config, "https://127.0.0.1:1", "admin")
    code, out = status_head(config)
    assert code == 2 and "https://127.0.0.1:1: dial tcp 127.0.0.1:1: connect: connection refused" in out, out
    assert "Fix: check that the API server is running" in out, out


def test_without_a_crd(lab):
    """`status` reports a missing CRD."""
    cluster = lab.cluster
    cluster.kubectl("delete", "crd", "l2advertisements.metallb.io")
    try:
        check(lab, ("missing CRDs: l2advertisements", "Fix: apply metallb-c-crds.yaml"))
    finally:
        cluster.kubectl("apply", "-k", PROJECT / "crds")
        install(cluster)
    lab.wait(lambda: status_head(cluster.kubeconfig)[0] == 0, 30, "a healthy cluster")


def test_crd_that_prunes_the_node_health(lab):
    path = "/spec/versions/0/schema/openAPIV3Schema/properties/status/properties/health"
    crd = yaml.safe_load((ROOT / "crds/metallb.io_configurationstates.yaml").read_text())
    schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]["properties"]["health"]

    def patch(**operation):
        lab.cluster.kubectl("patch", "crd", crd["metadata"]["name"], "--type=json", "-p", json.dumps([{"path": path, **operation}]))

    patch(op="remove")
    try:
        wait_output(lab, ["status"], 2, "? cannot see the health of the nodes", "Fix: apply metallb-c-crds.yaml")
    finally:
        patch(op="add", value=schema)
    wait_output(lab, ["status"], 0, "nodes 3 Up")
