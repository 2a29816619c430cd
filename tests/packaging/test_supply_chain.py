# SPDX-License-Identifier: Apache-2.0
"""The licenses, notices, sources and SBOM of a release."""

import json
import pathlib
import re
import subprocess
import tarfile

import pytest

from tests.cluster.images import PROJECT as ROOT
from tests.kubeadm.images import ARCH
from tests.kubeadm.release import build
from tests.packaging.tools import tool


@pytest.fixture(scope="module")
def release():
    return build()


def sbom_path(release):
    return release.directory / f"metallb-c-{release.version}.spdx.json"


def linked(release):
    """Returns {the SPDX ID of a binary: (its SBOM entry, the entries of its libraries)}."""
    sbom = json.loads(sbom_path(release).read_text())
    packages, found = {package["SPDXID"]: package for package in sbom["packages"]}, {}
    for relation in sbom["relationships"]:
        if relation["relationshipType"].endswith("_LINK"):
            binary = packages[relation["spdxElementId"]]
            found.setdefault(binary["SPDXID"], (binary, []))[1].append(packages[relation["relatedSpdxElement"]])
    return found


def test_documents_state_the_license_of_each_binary(release):
    (table,) = re.findall(r"^\| Binary .*?\n\n", (release.directory / "NOTES.md").read_text(), re.M | re.S)
    assert table in (ROOT / "README.md").read_text()
    rows = set(re.findall(r"^\| `(.*)` \| .* \| (.*) \|$", table, re.M))
    assert rows == {(binary["name"], binary["licenseConcluded"]) for binary, _ in linked(release).values()}


def test_only_the_helper_is_under_the_gpl(release):
    for binary, libraries in linked(release).values():
        links_nftnl = any(library["name"].startswith("libnftnl") for library in libraries)
        assert links_nftnl == binary["licenseConcluded"].startswith("GPL") == (binary["name"] == "metallb-helper"), binary["name"]


def test_archives_carry_their_notices(release):
    with tarfile.open(release.directory / f"kubectl-metallb-{release.version}-linux-{ARCH}.tar.gz") as archive:
        assert "LICENSE" in archive.getnames()
        notices = archive.extractfile("THIRD-PARTY-NOTICES").read().decode()
    _, libraries = linked(release)[f"SPDXRef-kubectl-{ARCH}-kubectl-metallb"]
    names = {library["name"] for library in libraries} - {"libgcc"}
    assert {"libc6-dev", "libssl-dev", "libcurl4t64"} <= names
    assert not [name for name in names if f"== /usr/share/doc/{name}/copyright ==" not in notices]
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in notices
    with tarfile.open(release.directory / f"metallb-{release.version}.tgz") as archive:
        assert "metallb/LICENSE" in archive.getnames()


def listed_sources(release):
    """Returns the SOURCE=VERSION entries of the source archive. Test releases do not contain the packages themselves."""
    top = f"metallb-c-sources-{release.version}"
    with tarfile.open(release.directory / f"{top}.tar.gz") as archive:
        assert {f"{top}/metallb-c/CMakeLists.txt", f"{top}/README"} <= set(archive.getnames())
        return set(archive.extractfile(f"{top}/debian/PACKAGES").read().decode().split())


def test_sources_of_copyleft_packages(release):
    copyleft = {"=".join(package["sourceInfo"].split()[-2:]) for package in json.loads(sbom_path(release).read_text())["packages"]
                if "sourceInfo" in package and re.match("L?GPL|MPL", package["licenseDeclared"])}
    assert {"glibc", "libmnl", "libnftnl", "ca-certificates"} <= {source.partition("=")[0] for source in copyleft}
    assert copyleft <= listed_sources(release)


@pytest.mark.full
def test_source_download(release):
    """Downloads only one small source package."""
    (source,) = [entry for entry in listed_sources(release) if entry.startswith("ca-certificates=")]
    directory = pathlib.Path(subprocess.check_output([ROOT / "hack/sysroot", ARCH, source], text=True).strip())
    parts = re.findall(r"^ [0-9a-f]{64} \d+ (\S+)$", (directory / f"{source.replace('=', '_')}.dsc").read_text(), re.M)
    assert parts and all((directory / part).is_file() for part in parts)


def test_actions_are_pinned_to_commits():
    for path in (ROOT / ".github/workflows").iterdir():
        for action in re.findall(r"uses: (\S+)", path.read_text()):
            assert re.fullmatch(r"\./.*|.*@[0-9a-f]{40}", action), path.name


@pytest.mark.full
def test_trivy_recognizes_debian(release, tmp_path):
    """The license scanner reads the SBOM as the vulnerability scanner does, but needs no database."""
    command = [tool("trivy"), "sbom", "--cache-dir", tmp_path, "--skip-version-check", "--disable-telemetry", "--scanners",
               "license", "--format", "json", "--list-all-pkgs", sbom_path(release)]
    report = json.loads(subprocess.check_output(command))
    assert report["Metadata"]["OS"]["Family"] == "debian"
    found = {entry["PkgName"] for result in report["Results"] if result["Target"] == "OS Packages" for entry in result["Licenses"]}
    assert found == {package["name"] for package in json.loads(sbom_path(release).read_text())["packages"] if "sourceInfo" in package}
