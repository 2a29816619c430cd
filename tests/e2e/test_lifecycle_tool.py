"""kubectl-metallb on a user's machine: shell completion, man page, credential plugins and the static binary."""

import base64
import json
import os
import re
import stat
import subprocess

import pytest

from tests.cluster.images import build_directory, find_program
from tests.kubeadm import release

SHELL = """source <(kubectl-metallb completion bash)
compopt() { :; }
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
_kubectl_metallb && echo "${COMPREPLY[@]}"
"""


def run(*words, env=None):
    return subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False, env=env)


def executable(path, text):
    path.write_text(text)
    path.chmod(path.stat().st_mode | stat.S_IXUSR)


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """Returns an environment with the CLI on the PATH."""
    folder = tmp_path_factory.mktemp("bin")
    (folder / "kubectl-metallb").symlink_to(find_program(build_directory(), "kubectl-metallb"))
    executable(folder / "kubectl_complete-metallb", run(folder / "kubectl-metallb", "completion", "kubectl").stdout)
    return {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}


@pytest.mark.parametrize("words, expected", [
    (["pl"], {"plan"}),
    (["plan", "--output", "j"], {"json"}),
    (["plan", "--output", ""], {"json", "yaml"}),
    (["validate", "--bef"], set()),
    (["plan", "--bef"], {"--before"}),
    (["-n", "plan", "do"], {"doctor"}),
])
def test_completion(installed, words, expected):
    offered = run("bash", "-c", SHELL, "bash", "kubectl-metallb", *words, env=installed)
    assert set(offered.stdout.split()) == expected, offered.stderr
    offered = run("kubectl", "__complete", "metallb", *words, env=installed)
    assert {line.split("\t")[0] for line in offered.stdout.splitlines()} == expected | {":4"}, offered.stderr


def test_files_complete_in_bash(installed, tmp_path):
    (tmp_path / "pools.yaml").touch()
    offered = run("bash", "-c", SHELL, "bash", "kubectl-metallb", "plan", f"{tmp_path}/po", env=installed)
    assert offered.stdout.split() == [f"{tmp_path}/pools.yaml"], offered.stderr


def test_the_manual_page_has_every_option(installed):
    page = run("kubectl-metallb", "completion", "man", env=installed).stdout.replace("\\-", "-")
    options = set(re.findall(r"--[a-z-]+", run("kubectl-metallb", "--help", env=installed).stdout))
    assert len(options) > 10 and not {option for option in options if option not in page}


def with_plugin(cluster, folder, script):
    """Writes an administrator kubeconfig whose client certificate comes from an exec plugin."""
    config = json.loads(cluster.kubeconfig.read_text())
    user = config["users"][0]["user"]
    status = {name: base64.b64decode(user[field]).decode() for name, field in (
        ("clientCertificateData", "client-certificate-data"), ("clientKeyData", "client-key-data"))}
    answer = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": status}
    (folder / "answer").write_text(json.dumps(answer))
    executable(folder / "login", "#!/bin/sh\n" + script)
    config["users"][0]["user"] = {"exec": {
        "apiVersion": "client.authentication.k8s.io/v1", "command": "./login", "args": [str(folder / "answer")],
        "env": [{"name": "GREETING", "value": "hello"}], "provideClusterInfo": True, "interactiveMode": "Never"}}
    (folder / "kubeconfig").write_text(json.dumps(config))
    return folder / "kubeconfig"


def test_a_credential_plugin_is_asked(cluster, installed, tmp_path):
    file = with_plugin(cluster, tmp_path, f'echo "$GREETING $KUBERNETES_EXEC_INFO" >{tmp_path}/asked\ncat "$1"\n')
    done = run("kubectl", "metallb", "doctor", "--kubeconfig", file, env=installed)
    assert "crds" in done.stdout and done.returncode in (0, 1), done.stderr
    greeting, asked = (tmp_path / "asked").read_text().split(" ", 1)
    assert greeting == "hello" and json.loads(asked)["spec"]["cluster"]["server"].startswith("https://")


@pytest.mark.parametrize("script, expected", [
    ("exit 3\n", "login: exit status 3"),
    ("echo no\n", "login: its answer has neither"),
])
def test_a_plugin_that_fails_is_named(cluster, installed, tmp_path, script, expected):
    done = run("kubectl-metallb", "doctor", "--kubeconfig", with_plugin(cluster, tmp_path, script), env=installed)
    assert done.returncode == 2 and expected in done.stderr


def test_one_file_is_enough(cluster, tmp_path):
    """It needs no C library or shell, and resolves names with /etc/hosts and DNS."""
    root = tmp_path / "root"
    (root / "etc").mkdir(parents=True)
    release.build().extract_cli(root)
    (root / "etc/nsswitch.conf").write_text("hosts: mdns4\n")  # a static program must not depend on the host's modules
    config = json.loads(cluster.kubeconfig.read_text())
    where = config["clusters"][0]["cluster"]
    host = re.match(r"https://([\d.]+):", where["server"])[1]
    (root / "etc/hosts").write_text(f"{host} api.example.org\n")
    where.update({"server": where["server"].replace(host, "api.example.org"), "tls-server-name": host})
    (root / "kubeconfig").write_text(json.dumps(config))
    done = run("chroot", root, "/kubectl-metallb", "doctor", "--kubeconfig", "/kubeconfig")
    assert "crds" in done.stdout and done.returncode in (0, 1), done.stderr
