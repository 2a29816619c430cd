# SPDX-License-Identifier: Apache-2.0
"""The releases that the tests install. `python3 -m tests.kubeadm.release` builds them ahead of time.

They are built from the working tree by hack/release, and differ in the version that is compiled into the programs.
"""

import dataclasses
import fcntl
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import tarfile

from tests.cluster.images import PROJECT

from .images import ARCH

FIRST, SECOND = "0.0.1-rc.1", "0.0.2"
DIRECTORY = PROJECT / "build/test-releases"


@dataclasses.dataclass(frozen=True)
class Release:
    version: str
    directory: pathlib.Path

    @property
    def image_archive(self):
        return self.directory / f"metallb-c-image-{self.version}.tar"

    @property
    def digest(self):
        with tarfile.open(self.image_archive) as archive:
            return json.load(archive.extractfile("index.json"))["manifests"][0]["digest"]

    def extract_cli(self, directory):
        with tarfile.open(self.directory / f"kubectl-metallb-{self.version}-linux-{ARCH}.tar.gz") as archive:
            archive.extract("kubectl-metallb", directory)


def _git(*words):
    return subprocess.run(["git", *words], cwd=PROJECT, stdout=subprocess.PIPE, check=True).stdout


def _fingerprint():
    """Returns a hash of the commit and of all files that a release can depend on."""
    digest = hashlib.sha256(_git("rev-parse", "HEAD") + pathlib.Path(__file__).read_bytes())
    for name in _git("ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!tests", ":!docs").split(b"\0"):
        if (path := PROJECT / os.fsdecode(name)).is_file():
            digest.update(name + b"\0" + path.read_bytes())
    return digest.hexdigest()


def build(version=FIRST):
    """Returns a Release, building it if it is missing or stale. Several processes may call this at once."""
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    out, stamp = DIRECTORY / version, DIRECTORY / f"{version}.fingerprint"
    with open(DIRECTORY / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        fingerprint = _fingerprint()
        if not (out.exists() and stamp.exists() and stamp.read_text() == fingerprint):
            stamp.unlink(missing_ok=True)
            shutil.rmtree(out, ignore_errors=True)
            subprocess.run([PROJECT / "hack/release", version, "--arch", ARCH, "--uncommitted", "--no-debian-sources",
                            "--out", out, "--source", "https://example.org/metallb-c"],
                           stdout=subprocess.DEVNULL, check=True)
            stamp.write_text(fingerprint)
    return Release(version, out)


if __name__ == "__main__":
    for each in (FIRST, SECOND):
        print(build(each).directory)
