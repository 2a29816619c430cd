# SPDX-License-Identifier: Apache-2.0
"""A user with only the viewer ClusterRole sees what an administrator sees in status, why and the dashboard."""

import json
import subprocess

import pytest

from tests.e2e.cli.dashboard_server import dashboard
from tests.e2e.cli.plugin import plugin
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.kubeadm import docs
from tests.support.browser.chromium import Chromium

VIEWER = ("--as", "jane", "--as-group", "network-team")
TIMEOUT = 120


def may(lab, *words):
    return lab.cluster.kubectl("auth", "can-i", *words, *VIEWER, check=False).strip() == "yes"


@pytest.fixture(params=["metallb-system:viewer", "metallb:viewer"], ids=["manifest", "chart"])
def viewer(request, lab):
    """Binds the role with the guide's command."""
    if request.param == "metallb:viewer":
        lab.cluster.apply(chart.render()["ClusterRole", request.param])
    lab.wait(lambda: not may(lab, "list", "nodes"), TIMEOUT, "a user without permissions")
    line = docs.commands("how-to/inspect", "Grant read access")[0].replace("metallb-system:viewer", request.param)
    subprocess.run(line, shell=True, env=lab.cluster.kubectl_env(), check=True)
    lab.wait(lambda: may(lab, "list", "nodes"), TIMEOUT, "the binding")
    yield
    lab.api.delete("ClusterRoleBinding", "metallb-viewers")
    lab.api.delete("ClusterRole", "metallb:viewer")


@pytest.fixture
def services(lab):
    """Creates an announced Service, a pending one, and a BGPPeer with a password Secret whose router does not exist."""
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("web")
    owner = lab.wait_single_owner(lab.wait_addresses("web")[0])
    lab.wait_event("web", "nodeAssigned")
    lab.service("pending", loadBalancerIP="203.0.113.1")
    lab.cluster.kubectl("-n", SYSTEM, "create", "secret", "generic", "tor", "--type=kubernetes.io/basic-auth", "--from-literal=password=x")
    spec = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "passwordSecret": {"name": "tor"}, "nodeSelectors": [{"matchLabels": {"a": "b"}}]}
    lab.custom("BGPPeer", "tor", spec, "v1beta2")
    yield owner
    lab.api.delete("Secret", "tor", SYSTEM)


def assert_like_an_administrator(lab, *args):
    """The cluster can change between the two runs, so they repeat until they agree."""
    results = []

    def agree():
        results[:] = [(done.returncode, done.stderr, json.loads(done.stdout)) for done in (plugin(lab, *args, "-o", "json", *user) for user in ((), VIEWER))]
        return results[0] == results[1]

    try:
        lab.wait(agree, TIMEOUT, "equal reports")
    except TimeoutError:
        assert results[1] == results[0]
    return results[1][2]


def test_viewer(lab, viewer, services):
    assert assert_like_an_administrator(lab, "status")["complete"]
    assert "nodeAssigned" in json.dumps(assert_like_an_administrator(lab, "why", f"{lab.namespace}/web"))
    assert_like_an_administrator(lab, "why", f"{lab.namespace}/pending")

    with dashboard(lab.cluster.kubeconfig, *VIEWER) as url, Chromium() as browser:
        browser.open(url)
        browser.wait(f"document.querySelector('.service[data-key=\"{lab.namespace}/web\"]')?.innerText.includes('{services.name}')")
        selector = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "NotIn", "values": [services.name]}]}
        lab.api.patch("L2Advertisement", "l2", {"spec": {"nodeSelectors": [selector]}}, SYSTEM)
        browser.wait(f"document.getElementById('moves').innerText.includes('{lab.namespace}/web')")
        assert not browser.run("/^(incomplete|not up to date)/.test(document.title)") and browser.errors == []

    for denied in "get secrets", "list secrets", "get configmaps/config", "get pods --subresource=proxy", "patch services":
        assert not may(lab, *denied.split(), "-n", SYSTEM), denied
