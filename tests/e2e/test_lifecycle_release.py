"""hack/release: what it makes is installed as it is, and is the same each time.

For this machine's architecture; METALLB_SOAK=1: for both, the other one emulated, and twice from clean clones. The
emulator has no seccomp, so there the programs run without their filter of system calls.
"""

import json
import os
import pathlib
import shutil
import subprocess
import tarfile

import pytest
import yaml

from tests.cluster import Cluster
from tests.cluster.images import PROJECT, helper_images
from tests.e2e.bare import addresses, custom, service, workload
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.helm.chart import objects

ROOT = pathlib.Path(PROJECT)
SOAK = os.environ.get("METALLB_SOAK") == "1"
OWN = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True, check=True).stdout.strip()
ARCHS = ["amd64", "arm64"] if SOAK else [OWN]
VERSION = "1.2.3"
IMAGE = "registry.example.org/lb/metallb-c"
SOURCE = "https://example.org/metallb-c"


def make(root, out, *words):
    done = subprocess.run([root / "hack/release", VERSION, "--image", IMAGE, "--source", SOURCE, "--out", out, *words],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return out


def clone(target):
    subprocess.run(["git", "clone", "-q", ROOT, target], check=True)
    return target


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    if SOAK:
        return make(clone(folder / "clone"), folder / "out")
    return make(ROOT, folder / "out", "--uncommitted", "--arch", OWN)


@pytest.fixture(scope="module")
def reference(release):
    """The image as the manifest names it."""
    with tarfile.open(release / f"metallb-c-image-{VERSION}.tar") as archive:
        top = json.load(archive.extractfile("index.json"))["manifests"][0]
    return f"{IMAGE}:{VERSION}@{top['digest']}"


def test_checksums_and_references(release, reference):
    subprocess.run(["sha256sum", "--quiet", "-c", "SHA256SUMS"], cwd=release, check=True)
    deployments = [item for item in objects((release / "metallb-c.yaml").read_text()) if item["kind"] == "Deployment"]
    found = {box["image"] for item in deployments for box in item["spec"]["template"]["spec"]["containers"]}
    assert found == {reference}
    krew = yaml.safe_load((release / "krew.yaml").read_text())
    sums = dict(reversed(line.split()) for line in (release / "SHA256SUMS").read_text().splitlines())
    for platform in krew["spec"]["platforms"]:
        assert sums[platform["uri"].rsplit("/", 1)[1]] == platform["sha256"]
    assert len(krew["spec"]["platforms"]) == len(ARCHS)


@chart.requires_helm()
def test_the_chart_has_the_image(release, reference, tmp_path):
    with tarfile.open(release / f"metallb-c-{VERSION}.tgz") as archive:
        archive.extractall(tmp_path)
    found = objects(chart.run(chart=tmp_path / "metallb-c"))
    boxes = [box for item in found if item["kind"] == "Deployment"
             for box in item["spec"]["template"]["spec"]["containers"]]
    assert {box["image"] for box in boxes} == {reference.replace(f":{VERSION}@", "@")}


def unpack(release, arch, root):
    """The root file system of an image, from the archive for all architectures."""
    with tarfile.open(release / f"metallb-c-image-{VERSION}.tar") as archive:
        def read(descriptor):
            return archive.extractfile(descriptor["digest"].replace("sha256:", "blobs/sha256/"))

        top = json.load(archive.extractfile("index.json"))["manifests"][0]
        if len(ARCHS) > 1:
            top, = [one for one in json.load(read(top))["manifests"] if one["platform"]["architecture"] == arch]
        for layer in json.load(read(top))["layers"]:
            with tarfile.open(fileobj=read(layer), mode="r:gz") as files:
                files.extractall(root)
    return root


def emulate(root, arch):
    """Let the programs be run by QEMU, which Kubernetes would not do by itself."""
    machine = {"arm64": "aarch64", "amd64": "x86_64"}[arch]
    (root / "arm64").mkdir()
    shutil.copy(f"/usr/bin/qemu-{machine}-static", root / "qemu")
    for name in ("operator", "speaker", "kubectl-metallb"):
        (root / name).rename(root / "arm64" / name)
        subprocess.run(["gcc", "-static", "-o", root / name, ROOT / "tests/e2e/emulate.c"], check=True)


@pytest.mark.parametrize("arch", ARCHS)
def test_it_serves(release, tmp_path, arch):
    root = unpack(release, arch, tmp_path / "root")
    root.chmod(0o755)
    if arch != OWN:
        emulate(root, arch)
    images = {"metallb-c": {"rootfs": str(root), "entrypoint": ["/operator"], "user": 65534}, **helper_images()}
    with Cluster(nodes=2, images=images, faults=False) as cluster:
        cluster.kubectl("apply", "-f", release / "metallb-c.yaml")
        cluster.kubectl("-n", SYSTEM, "wait", "--for=create", "metallb/metallb", "--timeout=120s")
        cluster.kubectl("-n", SYSTEM, "wait", "--for=condition=Available", "metallb/metallb", "--timeout=120s")
        custom(cluster, "IPAddressPool", "a", {"addresses": [cluster.plan.pool4(32, 16)]})
        custom(cluster, "L2Advertisement", "a", {})
        workload(cluster, "web")
        service(cluster, "web")
        address, = cluster.wait_for(lambda: addresses(cluster, "web"), 60, "an address")
        client = cluster.client()
        cluster.wait_for(lambda: client.curl(address), 60, "HTTP through the address, which ARP has to find")
        log = cluster.kubectl("-n", SYSTEM, "logs", "-l", "component=speaker", "--tail=-1")
        assert f'"version":"{VERSION}"' in log


if SOAK:

    def test_the_same_again(release, tmp_path):
        again = make(clone(tmp_path / "elsewhere"), tmp_path / "out")
        assert (again / "SHA256SUMS").read_text() == (release / "SHA256SUMS").read_text()
