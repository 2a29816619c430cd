# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of the release workflow for a release candidate, against a registry and a Git repository on this machine.

Only GitHub can run the rest: the signatures use a key instead of the workflow's identity, and `gh` only records its arguments.
"""

import base64
import json
import os
import pathlib
import shutil
import socket
import subprocess

import pytest
import yaml

from tests.cluster.images import PROJECT as ROOT
from tests.cluster.pki import Pki
from tests.cluster.procs import wait_until
from tests.kubeadm.images import ARCH
from tests.kubeadm.release import Release
from tests.packaging.tools import tool

pytestmark = pytest.mark.full

VERSION = "0.1.0-rc.1"
SERVER, REPOSITORY = "https://git.example.org", "Someone/metallb-c"
USER, PASSWORD, BCRYPT_HASH = "someone", "secret", "$2b$04$ukwKnv/8oR9sXaistBeYP.f7uzNPO6.ofMb3PQ8YQLx2FhZccRCki"


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("home")


@pytest.fixture(scope="module")
def registry(home):
    """Yields the address of an empty container registry on the loopback interface, which requires TLS and a password."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = probe.getsockname()
    pki = Pki(home / "pki")
    pki.issue("registry", "registry", hosts=[address[0]])
    (home / "htpasswd").write_text(f"{USER}:{BCRYPT_HASH}\n")
    tls = {"certificate": str(pki.path("registry.crt")), "key": str(pki.path("registry.key"))}
    config = {"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": "%s:%d" % address, "tls": tls},
              "auth": {"htpasswd": {"realm": "test", "path": str(home / "htpasswd")}}}
    (home / "registry.yaml").write_text(json.dumps(config))

    def listens():
        with socket.socket() as sock:
            return sock.connect_ex(address) == 0

    with subprocess.Popen(["docker-registry", "serve", home / "registry.yaml"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(listens, 30, "the registry")
            yield config["http"]["addr"]
        finally:
            process.kill()


class Runner:
    """The environment of the workflow's job."""

    def __init__(self, home, registry):
        self.home, self.image = home, f"{registry}/{REPOSITORY.lower()}"
        self.release, self.remote = Release(VERSION, home / "release"), home / "remote.git"
        (home / "bin").mkdir()
        (home / "bin/gh").write_text('#!/bin/sh\nprintf "%s\\n" "$@" >"$HOME/gh-arguments"\n')
        (home / "bin/gh").chmod(0o755)
        self.env = {
            "XDG_CACHE_HOME": str(pathlib.Path.home() / ".cache"), **os.environ,
            "HOME": str(home), "RUNNER_TEMP": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}",
            "REGISTRY": registry, "SSL_CERT_DIR": str(home / "pki"), "COSIGN_PASSWORD": "", "GH_TOKEN": PASSWORD,
            "GITHUB_ACTOR": USER, "GITHUB_SERVER_URL": SERVER, "GITHUB_REPOSITORY": REPOSITORY,
            "GITHUB_REF_NAME": f"v{VERSION}", "GITHUB_REF": f"refs/tags/v{VERSION}", "GITHUB_RUN_ID": "7", "GITHUB_RUN_ATTEMPT": "1",
            "GITHUB_WORKFLOW_REF": f"{REPOSITORY}/.github/workflows/release.yaml@refs/tags/v{VERSION}",
        }
        self.run("git", "config", "--global", "safe.directory", ROOT)
        self.run("git", "config", "--global", f"url.{self.remote}.insteadOf", f"{SERVER}/{REPOSITORY}")
        self.run("git", "init", "--bare", self.remote)

    def run(self, *argv, **env):
        return subprocess.check_output(argv, cwd=ROOT, env={**self.env, **env}, text=True)

    def gh_arguments(self):
        return (self.home / "gh-arguments").read_text().splitlines()


@pytest.fixture(scope="module")
def runner(home, registry):
    """A Runner that has run the workflow's calls of hack/publish."""
    instance = Runner(home, registry)
    for key in "signer", "other":
        instance.run(tool("cosign"), "generate-key-pair", "--output-key-prefix", home / key)
    options = {"build": ["--arch", ARCH, "--uncommitted", "--no-debian-sources"], "sign": ["--key", home / "signer.key"]}
    for step in yaml.safe_load((ROOT / ".github/workflows/release.yaml").read_text())["jobs"]["release"]["steps"]:
        if "hack/" in step.get("run", ""):
            script, name = step["run"].split()
            instance.run(script, name, *options.get(name, []))
    return instance


def test_image(runner):
    found = json.loads(runner.run("skopeo", "inspect", f"docker://{runner.image}:{VERSION}"))
    assert found["Digest"] == runner.release.digest
    assert found["Labels"]["org.opencontainers.image.version"] == VERSION
    assert {tag for tag in found["RepoTags"] if not tag.startswith("sha256-")} == {VERSION, f"{VERSION}-vip"}  # the others are signatures
    assert f"image: {runner.image}:{VERSION}@{found['Digest']}\n" in (runner.release.directory / "metallb-c.yaml").read_text()


def test_chart(runner):
    helm, chart = tool("helm"), f"oci://{runner.image}/charts/metallb:{VERSION}"  # CHART in the guides
    assert f"{runner.image}:{VERSION}@{runner.release.digest}" in runner.run(helm, "template", chart)
    assert "helm install" in runner.run(helm, "show", "readme", chart)
    assert yaml.safe_load(runner.run(helm, "show", "chart", chart))["annotations"]["artifacthub.io/prerelease"] == "true"


def test_signatures(runner, tmp_path):
    directory, image = shutil.copytree(runner.release.directory, tmp_path / "release"), f"{runner.image}:{VERSION}"

    def verifies(command, *words, key="signer"):
        return subprocess.run([tool("cosign"), command, "--key", runner.home / f"{key}.pub", "--insecure-ignore-tlog", *words],
                              cwd=directory, env=runner.env, check=False).returncode == 0

    chart, provenance = f"metallb-{VERSION}.tgz", ["--type", "slsaprovenance1"]
    files = [["verify-blob", "--bundle", f"{name}.sigstore.json", name] for name in ("SHA256SUMS", chart)]
    files.append(["verify-blob-attestation", *provenance, "--bundle", "provenance.sigstore.json", "SHA256SUMS"])
    images = [[*command, image + suffix] for command in (["verify"], ["verify-attestation", *provenance]) for suffix in ("", "-vip")]
    for command in *files, *images:
        assert verifies(*command) and not verifies(*command, key="other"), command
    statement = json.loads(base64.b64decode(json.loads((directory / "provenance.sigstore.json").read_text())["dsseEnvelope"]["payload"]))
    (source,) = statement["predicate"]["buildDefinition"]["resolvedDependencies"]
    assert source == {"uri": f"git+{SERVER}/{REPOSITORY}@refs/tags/v{VERSION}",
                      "digest": {"gitCommit": runner.run("git", "rev-parse", "HEAD").strip()}}
    for name in "SHA256SUMS", chart:
        (directory / name).write_bytes((directory / name).read_bytes() + b"\n")
    assert not [command for command in files if verifies(*command)]


def test_only_a_final_release_becomes_the_latest_and_replaces_the_site(runner):
    assert {"--prerelease=true", *map(str, runner.release.directory.iterdir())} <= set(runner.gh_arguments())
    assert not runner.run("git", "-C", runner.remote, "branch")
    for step in "files", "site":
        runner.run("hack/publish", step, GITHUB_REF_NAME="v0.1.0")
    assert "--prerelease=false" in runner.gh_arguments()
    assert {".nojekyll", "index.html"} <= set(runner.run("git", "-C", runner.remote, "ls-tree", "--name-only", "gh-pages").split())
