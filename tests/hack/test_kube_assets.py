# SPDX-License-Identifier: Apache-2.0
"""hack/kube-assets: the order of sources, versions and checksums, with release downloads from a local HTTP server."""

import functools
import hashlib
import http.server
import io
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile
import threading

import pytest

HACK = pathlib.Path(__file__).resolve().parents[2] / "hack"
SCRIPT = (HACK / "kube-assets").read_text()
VERSIONS = dict(re.findall(r"\[(\w+)\]=(\d+\.\d+\.\d+)", SCRIPT))
STORED_CHECKSUM = re.compile(r"\[(\w+)-([\d.]+)-(\w+)\]=[0-9a-f]{64}\n")
ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
OLDEST = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubectl"]
DEFAULT = [*OLDEST, "kubeadm", "kubelet", "helm"]
FULL = [*DEFAULT, "helm3", "actionlint", "argocd"]
# The only programs in the PATH of hack/kube-assets during the tests, so that it cannot find the host's micromamba.
UTILITIES = "awk bash chmod curl cut dirname flock gzip ln mkdir mktemp nproc realpath rm sed sha256sum sort tail tar tee touch uname"


def script(command):
    return f"#!/bin/sh\n{command}\n".encode()


def write(path, data):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
    path.chmod(0o755)


def publish_archive(path, checksums, member, program):
    data = script(f"echo release {program}")
    path.parent.mkdir(parents=True, exist_ok=True)
    with tarfile.open(path, "w:gz") as archive:
        info = tarfile.TarInfo(member)
        info.size = len(data)
        archive.addfile(info, io.BytesIO(data))
    digest = hashlib.sha256(path.read_bytes()).hexdigest()
    path.with_name(checksums).write_text(f"{'0' * 64}  other.zip\n{digest}  {path.name}\n")


def publish(site):
    """Creates the files of all releases in the layout of the projects' download sites."""
    for name in (name for name in DEFAULT if name.startswith("kube")):
        path = site / f"dl.k8s.io/release/v{VERSIONS['kubernetes']}/bin/linux/{ARCH}/{name}"
        write(path, script(f"echo release {name}"))
        path.with_suffix(".sha256").write_text(hashlib.sha256(path.read_bytes()).hexdigest())
    for name in ("helm", "helm3"):
        path = site / f"get.helm.sh/helm-v{VERSIONS[name]}-linux-{ARCH}.tar.gz"
        publish_archive(path, f"{path.name}.sha256sum", f"linux-{ARCH}/helm", name)
    name = f"etcd-v{VERSIONS['etcd']}-linux-{ARCH}"
    path = site / f"github.com/etcd-io/etcd/releases/download/v{VERSIONS['etcd']}/{name}.tar.gz"
    publish_archive(path, "SHA256SUMS", f"{name}/etcd", "etcd")
    name = f"actionlint_{VERSIONS['actionlint']}"
    path = site / f"github.com/rhysd/actionlint/releases/download/v{VERSIONS['actionlint']}/{name}_linux_{ARCH}.tar.gz"
    publish_archive(path, f"{name}_checksums.txt", "actionlint", "actionlint")
    path = site / f"github.com/argoproj/argo-cd/releases/download/v{VERSIONS['argocd']}/argocd-linux-{ARCH}"
    write(path, script("echo release argocd"))
    path.with_name("cli_checksums.txt").write_text(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n")


@pytest.fixture
def assets(tmp_path):
    """Yields a function that runs a copy of hack/kube-assets against a local mirror, which serves tmp_path/site.

    The copy has no stored checksums, because those are the real programs'.
    """
    publish(tmp_path / "site")
    write(tmp_path / "hack/lib.sh", (HACK / "lib.sh").read_bytes())
    write(tmp_path / "hack/kube-assets", STORED_CHECKSUM.sub("", SCRIPT).encode())
    write(tmp_path / "hack/kube-from-debian", script(f"echo {tmp_path}/debian"))
    for name in OLDEST[1:]:
        write(tmp_path / "debian" / name, script(f"echo debian {name}"))
    (tmp_path / "bin").mkdir()
    for name in UTILITIES.split():
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))

    def run(*args, **env):
        env.update(PATH=tmp_path / "bin", HOME=tmp_path, KUBE_ASSETS_MIRROR=f"http://127.0.0.1:{server.server_port}")
        argv = [tmp_path / "hack/kube-assets", *args]
        return subprocess.run(argv, env=env, capture_output=True, text=True, timeout=120, check=False)

    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path / "site")
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield run
        server.shutdown()


def sources(result):
    """Runs each stub program in the directory that hack/kube-assets printed. Returns {program: where it came from}."""
    assert result.returncode == 0, result.stderr
    found = {}
    for path in pathlib.Path(result.stdout.strip()).iterdir():
        source, name = subprocess.check_output([path], text=True).split()
        assert name == path.name
        found[name] = source
    return found


def test_downloads_are_cached(assets, tmp_path):
    assert sources(assets()) == dict.fromkeys(DEFAULT, "release")
    assert sources(assets("--full")) == dict.fromkeys(FULL, "release")
    shutil.rmtree(tmp_path / "site")
    assert sources(assets("--full")) == dict.fromkeys(FULL, "release")


@pytest.mark.parametrize("pattern", ["kubelet", "kubectl.sha256", "SHA256SUMS", "helm-v4*.gz"])
def test_bad_checksum_is_fatal_and_not_cached(assets, tmp_path, pattern):
    next((tmp_path / "site").rglob(pattern)).write_bytes(b"")
    result = assets()
    assert (result.returncode, result.stdout) == (1, "")
    assert "checksum mismatch" in result.stderr
    publish(tmp_path / "site")
    assert sources(assets()) == dict.fromkeys(DEFAULT, "release")


@pytest.mark.parametrize("program", ["etcd", "helm", "helm3", "actionlint", "kubectl"])
def test_stored_checksum_overrides_the_published_one(assets, tmp_path, program):
    """A compromised download site publishes matching checksums."""
    write(tmp_path / "hack/kube-assets", SCRIPT.encode())
    result = assets(program)
    assert (result.returncode, result.stdout) == (1, "")
    assert "checksum mismatch" in result.stderr


def test_stored_checksum_needs_no_published_one(assets, tmp_path):
    archive = next((tmp_path / "site").rglob("helm-v4*.gz"))
    archive.with_name(f"{archive.name}.sha256sum").unlink()
    entry = f"[helm-{VERSIONS['helm']}-{ARCH}]="
    write(tmp_path / "hack/kube-assets", re.sub(re.escape(entry) + r"\w+", entry + hashlib.sha256(archive.read_bytes()).hexdigest(), SCRIPT).encode())
    assert sources(assets("helm")) == {"helm": "release"}


def test_stored_checksums_follow_the_versions():
    programs = ["actionlint", "cosign", "etcd", "helm", "helm3", "kubeadm", "kubectl", "kubelet", "trivy"]
    assert set(STORED_CHECKSUM.findall(SCRIPT)) >= {
        (name, VERSIONS.get(name, VERSIONS["kubernetes"]), arch) for name in programs for arch in ("amd64", "arm64")
    }


def test_download_without_checksum_is_not_used(assets, tmp_path):
    next((tmp_path / "site").rglob("actionlint_*_checksums.txt")).unlink()
    result = assets("actionlint")
    assert (result.returncode, result.stdout) == (1, "")


@pytest.mark.parametrize("given", [["etcd", "kube-apiserver", "kubectl"], DEFAULT])
def test_given_programs_take_precedence(assets, tmp_path, given):
    for name in given:
        write(tmp_path / "given" / name, script(f"echo given {name}"))
    found = sources(assets(KUBEBUILDER_ASSETS=tmp_path / "given"))
    assert found == {name: "given" if name in given else "release" for name in DEFAULT}


@pytest.mark.parametrize("version", ["1.99.1", "v1.99.1", "latest"])
def test_other_kubernetes_version(assets, tmp_path, version):
    """The selected version is used, or the script fails. No other version takes its place."""
    assert sources(assets()) == dict.fromkeys(DEFAULT, "release")
    releases = tmp_path / "site/dl.k8s.io/release"
    assert assets(METALLB_KUBERNETES=version).returncode == 1
    (releases / "stable.txt").write_text("v1.99.1")
    assert assets(METALLB_KUBERNETES=version).returncode == 1
    (releases / f"v{VERSIONS['kubernetes']}").rename(releases / "v1.99.1")
    directory = pathlib.Path(assets(METALLB_KUBERNETES=version).stdout.strip())
    assert "kubernetes-1.99.1" in (directory / "kube-apiserver").resolve().parts


def test_micromamba_failure_falls_back_to_downloads(assets, tmp_path):
    write(tmp_path / "bin/micromamba", script("echo no such package; exit 1"))
    result = assets("helm")
    assert sources(result) == {"helm": "release"}
    assert "no such package" in result.stderr


def test_conda_gets_the_same_versions(assets, tmp_path):
    write(tmp_path / "bin/micromamba", script(f'echo "$@" >>{tmp_path}/calls; exit 1'))
    assert sources(assets("--full")) == dict.fromkeys(FULL, "release")
    packages = [word for line in (tmp_path / "calls").read_text().splitlines() for word in line.partition("conda-forge")[2].split()]
    assert {package.partition("=")[2] for package in packages} == {
        VERSIONS[name] for name in ("kubernetes", "helm", "helm3", "actionlint", "argocd")
    }


def test_oldest(assets, tmp_path):
    for name in DEFAULT:
        write(tmp_path / "given" / name, script(f"echo given {name}"))
    assert sources(assets("--oldest")) == {**dict.fromkeys(OLDEST, "debian"), "etcd": "release"}
    assert sources(assets("--oldest", KUBEBUILDER_ASSETS=tmp_path / "given")) == {**dict.fromkeys(OLDEST, "debian"), "etcd": "given"}


@pytest.mark.parametrize("args", [[], ["--minimal"]])
def test_debian_is_the_last_fallback(assets, tmp_path, args):
    for site in ("dl.k8s.io", "get.helm.sh"):
        shutil.rmtree(tmp_path / "site" / site)
    result = assets(*args)
    assert sources(result) == {**dict.fromkeys(OLDEST, "debian"), "etcd": "release"}
    assert result.stderr.count("using Debian's Kubernetes 1.20 instead") == 1
    assert ("helm is unavailable" in result.stderr) == (not args)


def test_versions_are_those_that_the_programs_report(assets, tmp_path):
    write(tmp_path / "given/etcd", script("echo etcd Version: 3.4.16; echo Go Version: go1.16.4"))
    write(tmp_path / "given/kube-apiserver", script("echo Kubernetes v1.31.0"))
    assert assets("--versions", tmp_path / "given").stdout == "kube-apiserver 1.31.0, etcd 3.4.16\n"


@pytest.mark.parametrize("site", ["dl.k8s.io", "get.helm.sh"])
def test_no_fallback_in_ci(assets, tmp_path, site):
    shutil.rmtree(tmp_path / "site" / site)
    result = assets(CI="true")
    assert (result.returncode, result.stdout) == (1, "")
    assert "is unavailable" in result.stderr
