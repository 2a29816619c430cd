# SPDX-License-Identifier: Apache-2.0
"""Runs the kubectl commands in docs/ on a cluster that has the objects they refer to.

Writes use --dry-run=server. Multi-step procedures are covered by tests/kubeadm, test_lifecycle_migration.py and
test_chart_cluster.py.
"""

import json
import os
import re
import subprocess

import pytest

from tests.cluster.images import plugin_path
from tests.e2e.cli.doctor import proxy_config_fixture  # noqa: F401
from tests.e2e.docs.pages import ROOT, read

PAGES = (
    "how-to/alerts", "how-to/bgp", "how-to/data-plane", "how-to/inspect", "how-to/maintenance", "how-to/troubleshooting",
    "reference/cli", "reference/settings",
)
WRITES = r"kubectl (?:-n \S+ )?(?:apply|annotate|create|delete|expose|label|patch|set) "
TESTED_ELSEWHERE = (
    "kubectl metallb dashboard",  # does not exit; see test_cli_dashboard.py
    "kubectl metallb rebalance",  # test_layer2_rebalance.py
    "kubectl metallb remove",  # test_docs_recovery.py
    "kubectl metallb wait",  # test_chart_cluster.py
    "kubectl drain",  # tests/kubeadm/test_install.py
    "kubectl uncordon",  # tests/kubeadm/test_install.py
    "kubectl get bgpsessionstates",  # needs the CRD; see test_bgp_frrk8s.py
    "kubectl get frrconfigurations",  # needs the CRD; see test_bgp_frrk8s.py
    "kubectl -n metallb-system exec",  # the node agent has no exec; see test_cli_status.py
    "kubectl -n metallb-system rollout restart",  # has no dry run; see test_lifecycle_resource.py
    "kubectl -n metallb-system rollout undo",  # needs an earlier revision; see test_return_gateway.py
)


def documented_commands():
    for name in PAGES:
        for line, _ in read(ROOT / "docs" / f"{name}.md").commands():
            synopsis = re.search(r"[A-Z]\||\[[A-Z-]|NEW", line)
            if re.match(r"kubectl[ -]", line) and not synopsis and not line.startswith(TESTED_ELSEWHERE):
                yield name, line


@pytest.fixture
def shell_env(lab, proxy_config, tmp_path):
    """Creates the objects that the pages refer to. Returns an environment in which kubectl defaults to their namespace."""
    lab.pool()
    lab.pool("dmz", ["198.51.100.0/30"], autoAssign=False)
    lab.l2("local")
    lab.backend("web")
    lab.service("web")
    lab.wait_addresses("web")
    lab.custom("BGPPeer", "tor", {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}, "v1beta2")
    page = read(ROOT / "docs/how-to/manifest.md")
    (pool,) = [text for text, _ in page.manifests() if "kind: IPAddressPool" in text]
    (tmp_path / "pool.yaml").write_text(pool.replace("192.168.1.240-192.168.1.242", "203.0.113.0/30"))
    config = json.loads(lab.cluster.kubeconfig.read_text())
    config["contexts"][0]["context"]["namespace"] = lab.namespace
    (tmp_path / "kubeconfig").write_text(json.dumps(config))
    path = f"{plugin_path().parent}:{os.environ['PATH']}"
    return {**lab.cluster.kubectl_env(), "KUBECONFIG": str(tmp_path / "kubeconfig"), "PATH": path}


def test_documented_commands_run(shell_env, tmp_path):
    failures, count = [], 0
    for page, line in documented_commands():
        command = line
        for placeholder, real in ((" NAME", " tor"), (" FILE", " pool.yaml"), ("-n default", ""), (" delete ", " delete --ignore-not-found ")):
            command = command.replace(placeholder, real)
        if re.match(WRITES, command):
            command = command.replace("kubectl ", "kubectl --dry-run=server ", 1)
        result = subprocess.run(["bash", "-c", command], capture_output=True, text=True, timeout=60, check=False, cwd=tmp_path, env=shell_env)
        count += 1
        # Exit status 1 means that the command found a problem or grep found no match.
        if result.returncode > 1 or re.search(r"^(error|Error|kubectl-metallb:)", result.stderr, re.MULTILINE):
            failures.append(f"docs/{page}.md: {line}\n{result.stdout[-300:]}{result.stderr}")
    assert count > 20
    assert not failures, "\n".join(failures)
