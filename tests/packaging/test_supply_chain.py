"""The licenses, notices, sources, SBOM and signatures of a release."""

import base64
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tarfile

import pytest

from tests.cluster.images import PROJECT as ROOT
from tests.cluster.procs import wait_until
from tests.kubeadm.images import ARCH
from tests.kubeadm.release import build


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


def tool(name):
    return subprocess.check_output([ROOT / "hack/kube-assets", name], text=True).strip() + f"/{name}"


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
    assert {"libc6-dev", "libssl-dev", "libcurl4"} <= names
    assert not [name for name in names if f"== /usr/share/doc/{name}/copyright ==" not in notices]
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in notices
    with tarfile.open(release.directory / f"metallb-c-{release.version}.tgz") as archive:
        assert "metallb-c/LICENSE" in archive.getnames()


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
    """Downloads only the smallest source package."""
    (source,) = [entry for entry in listed_sources(release) if entry.startswith("base-files=")]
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


@pytest.fixture
def registry(tmp_path):
    """Yields the address of an empty container registry on the loopback interface."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = probe.getsockname()
    config = {"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": "%s:%d" % address}}
    (tmp_path / "registry.yaml").write_text(json.dumps(config))

    def listens():
        with socket.socket() as sock:
            return sock.connect_ex(address) == 0

    with subprocess.Popen(["docker-registry", "serve", tmp_path / "registry.yaml"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(listens, 30, "the registry")
            yield config["http"]["addr"]
        finally:
            process.kill()


@pytest.mark.full
def test_chart_in_an_oci_registry(release, registry):
    def helm(*words):
        return subprocess.check_output([tool("helm"), *words, "--plain-http"], text=True)

    helm("push", release.directory / f"metallb-c-{release.version}.tgz", f"oci://{registry}/metallb-c/charts")
    chart = f"oci://{registry}/metallb-c/charts/metallb-c", "--version", release.version
    assert release.digest in helm("template", *chart)
    assert "helm install" in helm("show", "readme", *chart)


@pytest.mark.full
def test_signatures(release, registry, tmp_path):
    directory, image, program = shutil.copytree(release.directory, tmp_path / "release"), f"{registry}/metallb-c", tool("cosign")
    env = {**os.environ, "COSIGN_PASSWORD": ""}

    def verifies(command, *words, key="signer"):
        return subprocess.run([program, command, "--key", tmp_path / f"{key}.pub", "--insecure-ignore-tlog", *words],
                              cwd=directory, check=False).returncode == 0

    for key in "signer", "other":
        subprocess.run([program, "generate-key-pair", "--output-key-prefix", tmp_path / key], env=env, check=True)
    subprocess.run(["skopeo", "--insecure-policy", "copy", "--all", "--preserve-digests", "--dest-tls-verify=false",
                    f"oci-archive:{release.image_archive}:metallb-c:{release.version}", f"docker://{image}:{release.version}"], check=True)
    subprocess.run([ROOT / "hack/sign", "--key", tmp_path / "signer.key", "--push-to", image, directory], env=env, check=True)
    chart, provenance = f"metallb-c-{release.version}.tgz", ["--type", "slsaprovenance1"]
    files = [["verify-blob", "--bundle", f"{name}.sigstore.json", name] for name in ("SHA256SUMS", chart)]
    files.append(["verify-blob-attestation", *provenance, "--bundle", "provenance.sigstore.json", "SHA256SUMS"])
    for command in *files, ["verify", f"{image}:{release.version}"], ["verify-attestation", *provenance, f"{image}:{release.version}"]:
        assert verifies(*command) and not verifies(*command, key="other"), command
    statement = json.loads(base64.b64decode(json.loads((directory / "provenance.sigstore.json").read_text())["dsseEnvelope"]["payload"]))
    (source,) = statement["predicate"]["buildDefinition"]["resolvedDependencies"]
    assert subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True).startswith(source["digest"]["gitCommit"])
    for name in "SHA256SUMS", chart:
        (directory / name).write_bytes((directory / name).read_bytes() + b"\n")
    assert not [command for command in files if verifies(*command)]
