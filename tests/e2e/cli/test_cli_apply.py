# SPDX-License-Identifier: Apache-2.0
"""The plugin agrees with `kubectl apply` about manifests, and with kube-proxy about its configuration."""

import subprocess

import pytest
import yaml

from tests.e2e.admission.webhook import kubectl_try, wait_registered
from tests.e2e.cli.manifest_cases import ACCEPTED, REJECTED, save
from tests.e2e.cli.plugin import obj, plugin, pool, stream


def test_the_cases_are_what_kubectl_does(cluster, tmp_path):
    wait_registered(cluster)
    cases = {**ACCEPTED, **{name: content for name, (content, _, _) in REJECTED.items()}}
    results = {name: kubectl_try(cluster, "apply", "--dry-run=server", "-f", save(tmp_path, content)) for name, content in cases.items()}
    assert {name: text for name, (status, text) in results.items() if (status == 0) != (name in ACCEPTED)} == {}


def peer(name, address):
    return obj("BGPPeer", name, {"myASN": 64512, "peerASN": 64513, "peerAddress": address}, "metallb.io/v1beta2")


def aggregate(length):
    return obj("BGPAdvertisement", "all", {"aggregationLength": length})


STORED = [pool("a", "192.0.2.0/24"), aggregate(25), peer("a", "198.51.100.1")]


@pytest.mark.parametrize("objects, rejected", [
    (STORED, None),
    ([peer("b", "198.51.100.1")], "b"),
    ([pool("b", "192.0.2.128/25"), pool("a", "192.0.2.0/25")], "b"),
    ([pool("b", "203.0.113.0/28"), aggregate(32)], "b"),
    ([pool("a", "192.0.2.0/24", autoassign=False)], "a"),
], ids=["unchanged", "duplicate_peer", "create_then_shrink", "breaks_stored_object", "unknown_field"])
def test_plan_predicts_apply(lab, objects, rejected):
    wait_registered(lab.cluster)
    lab.cluster.apply(*STORED)
    conflicts = stream(pool("x", "192.0.2.0/24"), peer("x", "198.51.100.1"), obj("BGPAdvertisement", "x", {"aggregationLength": 25, "localPref": 7}))

    def apply(text):
        return kubectl_try(lab.cluster, "apply", "--dry-run=server", "-f", "-", stdin=text)

    lab.wait(lambda: apply(conflicts)[1].count("denied") == 3, 20, "the webhook's cache")
    done = plugin(lab, "plan", "--cluster", "-o", "yaml", "-", stdin=stream(*objects))
    found = [f["name"] for f in yaml.safe_load(done.stdout)["findings"] if f["severity"] == "error"]
    assert found == ([rejected] if rejected else [])
    assert done.returncode == apply(stream(*objects))[0]


def test_plan_needs_an_object_if_it_gets_input(lab):
    done = plugin(lab, "plan", "--cluster", "-", stdin="")
    assert done.returncode == 2 and "no objects in standard input" in done.stderr


PROXY = "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"


@pytest.fixture(name="configure_proxy")
def configure_proxy_fixture(cluster):
    meta = {"name": "kube-proxy", "namespace": "kube-system"}
    yield lambda data: cluster.api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": data})
    cluster.api.delete("ConfigMap", "kube-proxy", "kube-system")


@pytest.mark.parametrize("text", [
    'mode: ""\nmode: ipvs\n',
    "mode: ipvs\nipvs:\n  strictARP: true\n  strictARP: false\n",
    "ipvs:\n  strictARP: true\nmode: ipvs\nipvs:\n  scheduler: rr\n",
    "mode: iptables\n<<: {mode: ipvs}\n",
    "mode: ipvs\nipvs: {}\n---\nmode: iptables\n",
], ids=["mode", "strict_arp", "section", "merge_key", "second_document"])
def test_fix_is_what_kube_proxy_reads(lab, configure_proxy, tmp_path, text):
    def effective():
        stored = lab.cluster.get("ConfigMap", "kube-proxy", "kube-system")["data"]["config.conf"]
        argv = [lab.cluster.control_plane.assets / "kube-proxy", "--config", save(tmp_path, stored), "--write-config-to", tmp_path / "out"]
        subprocess.run(argv, capture_output=True, timeout=60, check=True)
        config = yaml.safe_load((tmp_path / "out").read_text())
        return config["mode"], config["ipvs"]["strictARP"]

    configure_proxy({"config.bak": PROXY, "config.conf": PROXY + text})
    assert effective() == ("ipvs", False)
    done = plugin(lab, "doctor", "--fix", "strict-arp")
    assert effective() == ("ipvs", True), done.stdout + done.stderr


def test_fix_fails_if_it_cannot_read_the_configuration(lab, configure_proxy):
    configure_proxy({"config.conf": PROXY + "mode: ipvs\n  ipvs: {}\n"})
    done = plugin(lab, "doctor", "--fix", "strict-arp")
    assert done.returncode == 2 and "config.conf: line 4: " in done.stderr
