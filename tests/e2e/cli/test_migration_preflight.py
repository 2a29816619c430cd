# SPDX-License-Identifier: Apache-2.0
"""`kubectl metallb doctor` on a cluster that still has MetalLB, and the documented migration from v0.9.

MetalLB's workloads and the Service status that it wrote exist in the API server, but its pods do not run.
"""

import json
import os
import re
import subprocess

import pytest

from tests.cluster import Cluster
from tests.cluster.workloads import wait_established
from tests.e2e.cli.doctor import doctor_findings, run_doctor, workload
from tests.e2e.cli.migration_guide import INSTALL, STOP, STOP_OLD, carry_over_settings, documented, run_with_release_files, sections
from tests.e2e.cli.plugin import PROGRAM, config_map, obj, slice_of
from tests.e2e.install.bare import ROOT, addresses, custom, preassigned_ips, service
from tests.e2e.lab import SYSTEM, Lab, wait_installed


def metallb_workload(kind, name):
    found = workload(kind, name, SYSTEM, f"quay.io/metallb/{name}")
    found["spec"]["selector"]["matchLabels"].update(app="metallb", component=name)
    found["metadata"]["labels"] = {"app": "metallb", "component": name}
    return found


@pytest.fixture
def old():
    with Cluster(nodes=1, faults=False) as cluster:
        cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
        cluster.api.create(metallb_workload("Deployment", "controller"))
        speaker = metallb_workload("DaemonSet", "speaker")
        speaker["spec"]["template"]["spec"]["nodeSelector"] = {"kubernetes.io/os": "none"}  # creates no pods
        cluster.api.create(speaker)
        yield cluster


def expect(cluster, status, *expected):
    """Checks doctor's exit status and the start of each of its migration findings, those that also concern the speakers first."""
    code, found = doctor_findings(cluster)
    lines = [f"{severity} speaker-only: {message}" for severity, message in found["speaker-only"] if "be replaced" not in message]
    lines += [f"{severity} {message}" for severity, message in found["migration"]]
    assert code == status and len(lines) == len(expected), found
    assert all(map(str.startswith, lines, expected)), lines


def add_endpoint(cluster, name):
    endpoints = slice_of(name, "node1")
    cluster.apply(json.dumps({**endpoints, "addressType": "IPv4"}))


def test_migration_from_a_configmap_keeps_every_ip(old):
    assigned = dict(zip(("web", "mail", "dns"), preassigned_ips(old, 3)))
    old.apply(config_map(f"address-pools: [{{name: old, protocol: layer2, addresses: [{old.plan.pool4()}]}}]"))
    for name, ip in assigned.items():
        service(old, name, ip)
    add_endpoint(old, "web")
    expect(old, 1, "bad ConfigMap config has not been converted")

    old.kubectl("-n", SYSTEM, "create", "secret", "generic", "memberlist", "--from-literal=secretkey=old")
    run_with_release_files(old, documented("Migrate from the ConfigMap of v0.9 to v0.12"))
    carry_over_settings(old)
    run_with_release_files(old, sections(STOP, STOP_OLD, INSTALL))
    wait_installed(old, 120)
    service(old, "new")
    assert old.wait_for(lambda: addresses(old, "new"), 60, "an IP for a new Service")[0] not in assigned.values()
    assert {name: addresses(old, name)[0] for name in assigned} == assigned
    Lab(old).wait_single_owner(assigned["web"])

    # The ConfigMap without pools is also what a new user gets from an old tutorial.
    assert "metallb convert" not in run_doctor(old)[1]
    old.kubectl("-n", SYSTEM, "delete", "ipaddresspool", "--all")
    command = re.search(r"Run: (.*metallb convert.*)", run_doctor(old)[1])[1]
    env = {**old.kubectl_env(), "PATH": f"{PROGRAM.absolute().parent}:{os.environ['PATH']}"}
    assert "kind: IPAddressPool" in subprocess.run(["bash", "-c", command], env=env, capture_output=True, text=True, check=True).stdout
    service(old, "pending")
    why = subprocess.run([PROGRAM, "why", "default/pending"], env=old.kubectl_env(), capture_output=True, text=True, check=False)
    assert f"Run: {command}\n" in why.stdout


def test_doctor_lists_what_would_change(old):
    old.kubectl("apply", "-k", ROOT / "crds")
    wait_established(old, "crd", "--all")
    custom(old, "IPAddressPool", "old", {"addresses": ["198.51.100.0/24"], "autoAssign": False})
    custom(old, "BGPAdvertisement", "all", {})
    peer = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}
    old.api.create(obj("BGPPeer", "tor", peer, "metallb.io/v1beta2"))
    service(old, "web", "198.51.100.7")
    add_endpoint(old, "web")
    expect(old, 0, "ok no Service or BGPPeer would behave differently")

    for name, namespace, port in (("a", "default", 81), ("b", "kube-public", 82)):
        service(old, name, "198.51.100.8", namespace=namespace)
        spec = {"externalTrafficPolicy": "Local", "selector": None, "ports": [{"port": port}]}
        old.api.patch("Service", name, {"metadata": {"annotations": {"metallb.io/allow-shared-ip": "k"}}, "spec": spec}, namespace)
    old.kubectl("-n", SYSTEM, "set", "env", "daemonset/speaker", "METALLB_BGP_TYPE=frr")
    old.kubectl("-n", SYSTEM, "create", "configmap", "bgpextras", "--from-literal=extras=router bgp 64512")
    old.api.patch("BGPPeer", "tor", {"spec": {"holdTime": "24h"}}, SYSTEM)
    no_match = {"namespaceSelectors": [{"matchLabels": {"no": "match"}}]}
    custom(old, "IPAddressPool", "unselected", {"addresses": ["203.0.113.0/24"], "serviceAllocation": no_match})
    service(old, "named", "203.0.113.7")
    expect(old, 1,
           "bad speaker-only: BGPPeer tor would be rejected: spec.holdTime",
           "warning speaker-only: Service default/web: 198.51.100.7 would not be announced",
           "bad BGPPeer tor: the raw FRR configuration",
           "warning BGPPeer tor: the native backend has different defaults",
           "warning BGPPeer tor: the router ID",
           "warning Service default/a could not share",
           "bad Service default/named would lose 203.0.113.7",
           "warning Service kube-public/b could not share")


def test_the_fixes_of_doctor_carry_over_every_setting(old):
    term = {"matchExpressions": [{"key": "rack", "operator": "NotIn", "values": ["lab"]}]}
    flags = ["--lb-class", "example.org/lb", "-ignore-exclude-lb", "--ml-wan-config=true", "--gratuitous-arp-interval=30",
             "--log-level=debug", "--frrk8s-secret-passthrough"]
    env = [{"name": "METALLB_BGP_TYPE", "value": "frr-k8s"}, {"name": "FRRK8S_NAMESPACE", "value": "frr"}]
    pod = {
        "tolerations": [{"key": "dedicated", "operator": "Exists"}],
        "nodeSelector": {"edge": "true"},
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}},
        "priorityClassName": "high",
        "runtimeClassName": "runc",
        "containers": [{"name": "main", "resources": {"limits": {"memory": "100Mi"}}}],
    }
    old.apply({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000},
              {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "runc"}, "handler": "runc"})
    template = {"metadata": {"annotations": {"example.org/owner": "it's $(mine)"}}, "spec": pod}
    old.kubectl("-n", SYSTEM, "patch", "deployment/controller", "-p", json.dumps({"spec": {"template": template}}))
    pod["containers"][0].update(args=flags, env=env)
    old.kubectl("-n", SYSTEM, "patch", "daemonset/speaker", "-p", json.dumps({"spec": {"template": template}}))
    old.kubectl("-n", SYSTEM, "create", "configmap", "metallb-excludel2",
                "--from-literal=excludel2.yaml=announcedInterfacesToExclude: ['^storage0$']")
    old.kubectl("apply", "-k", ROOT / "crds")
    wait_established(old, "crd", "--all")
    peer = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}
    old.api.create(obj("BGPPeer", "tor", peer, "metallb.io/v1beta2"))

    assert carry_over_settings(old) == 23
    expect(old, 0, "ok no Service or BGPPeer would behave differently")
    assert old.get("MetalLB", "metallb", SYSTEM)["spec"]["speakerConfig"]["annotations"] == template["metadata"]["annotations"]
