# SPDX-License-Identifier: Apache-2.0
"""kubectl-metallb on a user's machine: shell completion, man page, credential plugins and the static binary."""

import base64
import json
import os
import re
import stat
import subprocess

import pytest

from tests.cluster.images import plugin_path
from tests.kubeadm import release

SHELL = """source <(kubectl-metallb completion bash)
compopt() { :; }
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
_kubectl_metallb && echo "${COMPREPLY[@]}"
"""


def run(*argv, env=None):
    return subprocess.run(list(map(str, argv)), capture_output=True, text=True, check=False, env=env)


def executable(path, text):
    path.write_text(text)
    path.chmod(path.stat().st_mode | stat.S_IXUSR)


@pytest.fixture(scope="module")
def cli_env(tmp_path_factory):
    """Returns an environment with the CLI on the PATH."""
    directory = tmp_path_factory.mktemp("bin")
    (directory / "kubectl-metallb").symlink_to(plugin_path())
    executable(directory / "kubectl_complete-metallb", run(directory / "kubectl-metallb", "completion", "kubectl").stdout)
    return {**os.environ, "PATH": f"{directory}:{os.environ['PATH']}"}


@pytest.mark.parametrize("words, expected", [
    (["pl"], {"plan"}),
    (["plan", "--output", "j"], {"json"}),
    (["plan", "--output", ""], {"json", "yaml"}),
    (["validate", "--bef"], set()),
    (["plan", "--bef"], {"--before"}),
    (["-n", "plan", "do"], {"doctor"}),
])
def test_completion(cli_env, words, expected):
    result = run("bash", "-c", SHELL, "bash", "kubectl-metallb", *words, env=cli_env)
    assert set(result.stdout.split()) == expected, result.stderr
    result = run("kubectl", "__complete", "metallb", *words, env=cli_env)
    assert {line.split("\t")[0] for line in result.stdout.splitlines()} == expected | {":4"}, result.stderr


def test_files_complete_in_bash(cli_env, tmp_path):
    (tmp_path / "pools.yaml").touch()
    result = run("bash", "-c", SHELL, "bash", "kubectl-metallb", "plan", f"{tmp_path}/po", env=cli_env)
    assert result.stdout.split() == [f"{tmp_path}/pools.yaml"], result.stderr


def test_the_manual_page_has_every_option(cli_env):
    page = run("kubectl-metallb", "completion", "man", env=cli_env).stdout.replace("\\-", "-")
    options = set(re.findall(r"--[a-z-]+", run("kubectl-metallb", "--help", env=cli_env).stdout))
    assert len(options) > 10 and not {option for option in options if option not in page}


def with_plugin(cluster, directory, script):
    """Writes an administrator kubeconfig whose client certificate comes from an exec plugin."""
    config = json.loads(cluster.kubeconfig.read_text())
    user = config["users"][0]["user"]
    status = {name: base64.b64decode(user[field]).decode() for name, field in (
        ("clientCertificateData", "client-certificate-data"), ("clientKeyData", "client-key-data"))}
    credential = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": status}
    (directory / "answer").write_text(json.dumps(credential))
    executable(directory / "login", "#!/bin/sh\n" + script)
    config["users"][0]["user"] = {"exec": {
        "apiVersion": "client.authentication.k8s.io/v1", "command": "./login", "args": [str(directory / "answer")],
        "env": [{"name": "GREETING", "value": "hello"}], "provideClusterInfo": True, "interactiveMode": "Never"}}
    (directory / "kubeconfig").write_text(json.dumps(config))
    return directory / "kubeconfig"


def test_credential_plugin(cluster, cli_env, tmp_path):
    file = with_plugin(cluster, tmp_path, f'echo "$GREETING $KUBERNETES_EXEC_INFO" >{tmp_path}/asked\ncat "$1"\n')
    result = run("kubectl", "metallb", "doctor", "--kubeconfig", file, env=cli_env)
    assert "crds" in result.stdout and result.returncode in (0, 1), result.stderr
    greeting, exec_info = (tmp_path / "asked").read_text().split(" ", 1)
    assert greeting == "hello" and json.loads(exec_info)["spec"]["cluster"]["server"].startswith("https://")


@pytest.mark.parametrize("script, expected", [
    ("exit 3\n", "login failed with exit code 3"),
    ("echo no\n", "getting credentials: decoding stdout"),
])
def test_credential_plugin_failure_is_reported(cluster, cli_env, tmp_path, script, expected):
    result = run("kubectl-metallb", "doctor", "--kubeconfig", with_plugin(cluster, tmp_path, script), env=cli_env)
    assert result.returncode == 2 and expected in result.stderr


def test_static_binary_runs_in_an_empty_root(cluster, tmp_path):
    """The static binary needs no C library or shell, and resolves names with /etc/hosts and DNS."""
    root = tmp_path / "root"
    (root / "etc").mkdir(parents=True)
    release.build().extract_cli(root)
    (root / "etc/nsswitch.conf").write_text("hosts: mdns4\n")  # a static program must not depend on the host's modules
    config = json.loads(cluster.kubeconfig.read_text())
    entry = config["clusters"][0]["cluster"]
    host = re.match(r"https://([\d.]+):", entry["server"])[1]
    (root / "etc/hosts").write_text(f"{host} api.example.org\n")
    entry.update({"server": entry["server"].replace(host, "api.example.org"), "tls-server-name": host})
    (root / "kubeconfig").write_text(json.dumps(config))
    result = run("chroot", root, "/kubectl-metallb", "doctor", "--kubeconfig", "/kubeconfig")
    assert "crds" in result.stdout and result.returncode in (0, 1), result.stderr
