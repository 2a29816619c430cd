# SPDX-License-Identifier: Apache-2.0
"""The release files that hack/release builds are consistent and reproducible. tests/kubeadm tests their installation.

The full run also builds the image for the other architecture and runs it under QEMU, which does not support seccomp.
With METALLB_SOAK=1, the builds for both architectures must be reproducible.
"""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile

import pytest
import yaml

from tests.cluster import Cluster, real
from tests.cluster.images import PROJECT as ROOT
from tests.cluster.images import helper_images
from tests.e2e.install.bare import addresses, custom, service, workload
from tests.e2e.lab import SYSTEM
from tests.kubeadm.images import ARCH
from tests.kubeadm.release import Release, build

SOAK = os.environ.get("METALLB_SOAK") == "1"
VERSION = "1.2.3"
IMAGE = "registry.example.org/lb/metallb-c"


def release_from_clone(clone, *options, **env):
    subprocess.run(["git", "clone", "-q", ROOT, clone], check=True)
    subprocess.run([clone / "hack/release", VERSION, "--image", IMAGE, "--no-debian-sources", *options],
                   env={**os.environ, **env}, check=True)
    return clone / f"build/metallb-c-{VERSION}"


def assert_references(release, image, imported_as):
    """Asserts that the manifests and the chart refer to the release's image digest, and that every image archive gives
    containerd both the tag and the digest as image names.
    """
    chart = release.directory / f"metallb-{release.version}.tgz"
    texts = [(release.directory / "metallb-c.yaml").read_text()]
    texts.append(subprocess.check_output([real.assets_directory() / "helm", "template", chart], text=True))
    for text in texts:
        found = {name.replace(f":{release.version}@", "@") for name in re.findall(r' image: "?([^"\s]+)', text)}
        assert found == {f"{image}@{release.digest}"}
    archives = list(release.directory.glob("*.tar"))
    assert archives
    for path in archives:
        with tarfile.open(path) as archive:
            entries = json.load(archive.extractfile("index.json"))["manifests"]
        names = {entry["annotations"]["io.containerd.image.name"]: entry["digest"] for entry in entries}
        vip = names[f"{imported_as}:{release.version}-vip"]
        assert set(names) == {imported_as + end for end in (f":{release.version}", f"@{release.digest}", f":{release.version}-vip", f"@{vip}")}


def test_image_references():
    assert_references(build(), "metallb-c", "docker.io/library/metallb-c")


def test_the_control_plane_vip_has_its_own_image_id_and_the_same_layers():
    release = build()
    main, vip = (json.loads(subprocess.check_output(["skopeo", "inspect", "--raw", f"oci-archive:{release.image_archive}:metallb-c:{tag}"]))
                 for tag in (release.version, f"{release.version}-vip"))
    assert main["layers"] == vip["layers"] and main["config"]["digest"] != vip["config"]["digest"]


def test_links_to_the_repository():
    release, source = build(), "https://example.org/metallb-c"
    helm, chart = real.assets_directory() / "helm", release.directory / f"metallb-{release.version}.tgz"
    metadata = yaml.safe_load(subprocess.check_output([helm, "show", "chart", chart]))
    assert (metadata["home"], metadata["sources"]) == (source, [source])
    images, links = (yaml.safe_load(metadata["annotations"][f"artifacthub.io/{key}"]) for key in ("images", "links"))
    assert images == [{"name": "metallb-c", "image": f"metallb-c:{release.version}"}]
    assert links and all(link["url"].startswith(source) for link in links)
    rendered = subprocess.check_output([helm, "template", chart, "--set", "prometheus.prometheusRule.enabled=true"], text=True)
    for text in rendered, (release.directory / "metallb-c-monitoring.yaml").read_text():
        assert set(re.findall(r"runbook_url: ([^#]*)", text)) == {f"{source}/blob/v{release.version}/docs/how-to/alerts.md"}


def test_checksums():
    directory = build().directory
    subprocess.run(["sha256sum", "--quiet", "-c", "SHA256SUMS"], cwd=directory, check=True)
    sums = dict(reversed(line.split()) for line in (directory / "SHA256SUMS").read_text().splitlines())
    (platform,) = yaml.safe_load((directory / "krew.yaml").read_text())["spec"]["platforms"]
    assert sums[platform["uri"].rsplit("/", 1)[1]] == platform["sha256"]


@pytest.mark.parametrize("page", ["getting-started", "how-to/installation", "how-to/manifest", "how-to/upgrade", "how-to/migration-manifest",
                                  "how-to/migration-configmap", "how-to/migration-rollback"])
def test_documented_files_are_in_the_release(page):
    release = build()
    text = (ROOT / f"docs/{page}.md").read_text().replace("$VERSION", release.version).replace("amd64", ARCH)
    named = set(re.findall(r"(?:kubectl-metallb|metallb-c|metallb-\d)[\w.-]*\.(?:yaml|tgz|gz|tar)", text))
    assert named and named <= {path.name for path in release.directory.iterdir()}
    assert not re.findall(r"^ +(?:kubectl|helm).* config/.*", text, re.MULTILINE), "these commands need a checkout"


@pytest.mark.full
def test_reproducible(tmp_path):
    """The output depends on neither the paths of the clone and the sysroot, the language, nor the contents of the compiler cache."""
    # The second build downloads the newest packages, so make the first check for them too.
    sysroot = pathlib.Path(subprocess.check_output([ROOT / "hack/sysroot", ARCH], text=True).strip())
    for stamp in sysroot.parents[1].glob("sysroot-*/latest"):
        os.utime(stamp, (0, 0))
    options = [] if SOAK else ["--arch", ARCH]
    first = release_from_clone(tmp_path / "a", *options)
    second = release_from_clone(tmp_path / "another/my clone", *options, CCACHE_DIR=str(tmp_path / "ccache"),
                                XDG_CACHE_HOME=str(tmp_path / "my cache"), LC_ALL="", LANG="C.UTF-8", LANGUAGE="fr")
    assert (first / "SHA256SUMS").read_text() == (second / "SHA256SUMS").read_text()
    assert_references(Release(VERSION, first), IMAGE, IMAGE)


def unpack(release, arch, root):
    """Extracts the root file system of the `arch` image from the multi-architecture archive into `root`. Returns `root`."""
    with tarfile.open(release / f"metallb-c-image-{VERSION}.tar") as archive:
        def read(descriptor):
            return archive.extractfile(descriptor["digest"].replace("sha256:", "blobs/sha256/"))

        top = json.load(archive.extractfile("index.json"))["manifests"][0]
        top, = [entry for entry in json.load(read(top))["manifests"] if entry["platform"]["architecture"] == arch]
        for layer in json.load(read(top))["layers"]:
            with tarfile.open(fileobj=read(layer), mode="r:gz") as files:
                files.extractall(root)
    return root


def emulate(root, arch):
    """Wraps the image's programs so that they run under QEMU. metallb-helper stays native, because it locks its socket
    filters with SO_LOCK_FILTER, which QEMU's user mode lacks. hack/release has already started the foreign helper.
    """
    machine = {"arm64": "aarch64", "amd64": "x86_64"}[arch]
    shutil.copy(shutil.which(f"qemu-{machine}-static") or shutil.which(f"qemu-{machine}"), root / "qemu")
    for name in ("operator", "speaker", "metallb-canary", "kubectl-metallb"):
        (root / name).rename(root / f"{name}.arm64")
        subprocess.run(["gcc", "-static", "-o", root / name, ROOT / "tests/packaging/emulate.c"], check=True)


@pytest.mark.full
def test_foreign_architecture_serves_traffic(tmp_path):
    (arch,) = {"amd64", "arm64"} - {ARCH}
    release = release_from_clone(tmp_path / "clone")
    root = unpack(release, ARCH, tmp_path / "root")
    native_helper = (root / "metallb-helper").read_bytes()
    unpack(release, arch, root)
    (root / "metallb-helper").write_bytes(native_helper)
    root.chmod(0o755)
    emulate(root, arch)
    images = {"metallb-c": {"rootfs": str(root), "entrypoint": ["/operator"], "user": 65534}, **helper_images()}
    with Cluster(nodes=2, images=images, faults=False) as cluster:
        cluster.kubectl("apply", "-f", release / "metallb-c.yaml")
        cluster.kubectl("-n", SYSTEM, "wait", "--for=create", "metallb/metallb", "--timeout=120s", timeout=130)
        cluster.kubectl("-n", SYSTEM, "wait", "--for=condition=Available", "metallb/metallb", "--timeout=120s", timeout=130)
        custom(cluster, "IPAddressPool", "a", {"addresses": [cluster.plan.pool4(32, 16)]})
        custom(cluster, "L2Advertisement", "a", {})
        workload(cluster, "web")
        service(cluster, "web")
        address, = cluster.wait_for(lambda: addresses(cluster, "web"), 60, "an external IP")
        client = cluster.client()
        cluster.wait_for(lambda: client.curl(address), 60, "an HTTP response from the VIP")
        log = cluster.kubectl("-n", SYSTEM, "logs", "-l", "component=speaker", "--tail=-1")
        assert f'"version":"{VERSION}"' in log
