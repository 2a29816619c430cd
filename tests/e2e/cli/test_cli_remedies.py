# SPDX-License-Identifier: Apache-2.0
"""The plugin's remedies can be pasted, act on the right cluster, and cannot be forged by a tenant or a speaker."""

import json
import os
import re
import shutil
import subprocess
import time

import pytest

from tests.cluster.markers import requires
from tests.e2e.cli.dashboard_server import dashboard
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.cli.status_output import cli, wait_output
from tests.e2e.lab import SYSTEM, Lab
from tests.support.browser.chromium import Chromium

EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"
CONTEXT = "=it's  [prod]*"
needs_zsh = requires(lambda: None if shutil.which("zsh") else "zsh is not installed")


def write_kubeconfig(cluster, path, current):
    """Writes the context CONTEXT for the cluster, and the context "other", whose server does not exist."""
    config = json.loads(cluster.kubeconfig.read_text())
    ours = config["contexts"][0]["context"]
    config["clusters"].append({"name": "other", "cluster": {"server": "https://127.0.0.1:1"}})
    config["contexts"] = [{"name": CONTEXT, "context": ours}, {"name": "other", "context": {**ours, "cluster": "other"}}]
    path.write_text(json.dumps({**config, "current-context": current}))


@pytest.mark.parametrize("shell", ["bash", pytest.param("zsh", marks=needs_zsh)])
@pytest.mark.parametrize("selection", ["flags", "environment"])
def test_pasted_command_acts_on_the_inspected_cluster(lab, tmp_path, shell, selection):
    cluster, config = lab.cluster, tmp_path / "jos\u00e9's config"
    env = {**os.environ, "KUBECONFIG": "/nonexistent"}
    write_kubeconfig(cluster, config, "other" if selection == "flags" else CONTEXT)
    args, selecting_env = ["--kubeconfig", config.name, "--context", CONTEXT], env
    if selection == "environment":
        args, selecting_env = [], {**env, "KUBECONFIG": config.name}

    def printed(*command):
        return subprocess.run([PROGRAM, *command, *args], cwd=tmp_path, env=selecting_env, capture_output=True, text=True, timeout=60, check=False).stdout

    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web")
    try:
        for node in cluster.nodes:
            lab.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: ""}}})
        wait_output(lab, ["status"], 1, "its nodes have the label")
        (command,) = [item["command"] for item in json.loads(printed("status", "-o", "json"))["findings"] if item["check"] == "announced"]
        for words in ["status"], ["doctor"], ["why", f"{lab.namespace}/web"]:
            assert f" Run: {command}\n" in printed(*words)
        write_kubeconfig(cluster, config, "other")
        subprocess.run([shell, "-c", command], cwd="/", env=env, timeout=60, check=True)
        assert EXCLUDE not in lab.api.get("Node", "node1")["metadata"]["labels"]
    finally:
        for node in cluster.nodes:
            lab.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: None}}})


@pytest.mark.parametrize("interface", ["eth1$(forged)", "../../../kernel/forged"])
def test_speaker_cannot_choose_a_command(lab, interface):
    def report(routes):
        lab.cluster.kubectl("-n", SYSTEM, "patch", "configurationstate", "speaker-node2", "--subresource=status", "--type=merge",
                            "-p", json.dumps({"status": {"health": {"linkDownRoutes": routes}}}))

    def finding():
        report([{"destination": "0.0.0.0/0", "interface": interface, "alternative": "eth0"}])
        return next((item for item in json.loads(cli(lab.cluster, "doctor", "-o", "json")[1]) if item["check"] == "link-down-routes"), None)

    try:
        found = lab.wait(finding, 30, "the finding")
        assert interface in found["message"] and "forged" not in found["fix"] and "command" not in found, found
    finally:
        report(None)


def test_tenant_cannot_forge_a_line(lab):
    advice = "Fix: kubectl apply -f forged"
    pools = {"invisible": "x" * 80 + " \u2060" + advice, "spaces": " " * 200 + advice, "blanks": "\u00a0\u2800" * 30 + advice}
    lab.pool()
    for name, pool in pools.items():
        lab.service(name, {"metallb.io/address-pool": pool})
    wait_output(lab, ["status"], 0, *(f"{lab.namespace}/{name} has no external IP" for name in pools))
    outputs = [cli(lab.cluster, *args)[1] for args in (["status"], ["doctor"], ["plan", "--cluster"], *(["why", f"{lab.namespace}/{name}"] for name in pools))]
    for text in outputs:
        assert "forged" in text and text.isascii(), text
        assert not re.search(r"(?m)^( {5}|.* {25})Fix: kubectl apply", text), text
    with dashboard(lab.cluster.kubeconfig) as url, Chromium() as browser:
        browser.open(url)
        browser.wait("document.getElementById('problems').innerText.includes('forged')")
        assert browser.run("document.getElementById('problems').innerText").isascii()
        remedies = browser.run("[...document.querySelectorAll('.remedy')].map((line) => line.innerText)")
        assert remedies and not any("forged" in text for text in remedies)


def test_event_from_another_namespace_is_ignored(lab):
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web")
    owner = lab.wait_single_owner(lab.wait_addresses("web")[0])
    wait_output(lab, ["status"], 0, f"{lab.namespace}/web ", f" {owner.name} ")
    lab.wait_event("web", "nodeAssigned")
    later = time.strftime("%FT%T", time.gmtime(time.time() + 2))
    tenant = Lab(lab.cluster)
    lab.api.create({
        "apiVersion": "v1", "kind": "Event", "type": "Normal", "reason": "nodeAssigned", "message": "announcing",
        "metadata": {"name": "web", "namespace": tenant.namespace, "annotations": {"metallb.io/previous-node": "node9", "metallb.io/cause": "forged"}},
        "involvedObject": {"kind": "Service", "apiVersion": "v1", "namespace": lab.namespace, "name": "web", "uid": lab.get("web")["metadata"]["uid"]},
        "source": {"host": owner.name}, "lastTimestamp": later + "Z", "eventTime": later + ".000000Z",
        "action": "announce", "reportingComponent": "metallb-speaker", "reportingInstance": owner.name})
    with dashboard(lab.cluster.kubeconfig) as url, Chromium() as browser:
        browser.open(url)
        browser.wait("document.querySelector('.service.announced') !== null")
        assert "node9" not in browser.run("document.body.innerText")
    assert "forged" not in cli(lab.cluster, "status")[1] + cli(lab.cluster, "status", "-o", "json")[1]
