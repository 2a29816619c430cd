# SPDX-License-Identifier: Apache-2.0
"""A release of the real MetalLB, which the user has copied to a directory. docs/benchmarks.md says how."""

import os
import pathlib
import platform
import re
import tarfile

PROGRAMS = "controller", "speaker"
MANIFEST = "metallb-native.yaml"
ADVICE = 'see "Get MetalLB" in docs/benchmarks.md'
ELF_MACHINES = {"x86_64": 62, "aarch64": 183}


class UpstreamError(Exception):
    """The directory is unusable. The message is one sentence for the user."""


def _is_program(path):
    """Returns whether the file is an executable for this machine's architecture."""
    with open(path, "rb") as file:
        header = file.read(20)
    return header.startswith(b"\x7fELF") and int.from_bytes(header[18:], "little") == ELF_MACHINES[platform.machine()]


class Upstream:
    """`manifest` and `chart` are paths, and `version` has no "v". The constructor raises UpstreamError."""

    def __init__(self, directory):
        if not directory:
            raise UpstreamError(f"name the directory with MetalLB's files; {ADVICE}")
        self.directory = pathlib.Path(directory).absolute()
        if not self.directory.is_dir():
            self._reject("is not a directory")
        for name in *PROGRAMS, MANIFEST:
            if not (self.directory / name).is_file():
                self._reject(f"has no file named {name}")
        for name in PROGRAMS:
            if not _is_program(self.directory / name) or self.directory.joinpath(name).stat().st_mode & 0o005 != 0o005:
                self._reject(f"has a file {name} that is not a program for {platform.machine()} with mode 755")
        self.manifest = self.directory / MANIFEST
        found = re.search(r"image: \S*metallb/speaker:v(\S+)", self.manifest.read_text(errors="replace"))
        if not found:
            self._reject(f"has a {MANIFEST} that names no release of MetalLB's speaker")
        self.version = found[1]
        self.chart = self.directory / f"metallb-{self.version}.tgz"
        if self._chart_version() != self.version:
            self._reject(f"has no Helm chart {self.chart.name} to match its manifest")

    def _reject(self, problem):
        raise UpstreamError(f"{self.directory} {problem}; {ADVICE}")

    def _chart_version(self):
        try:
            with tarfile.open(self.chart) as archive:
                found = re.search(rb"^version: (\S+)", archive.extractfile("metallb/Chart.yaml").read(), re.MULTILINE)
        except (OSError, EOFError, KeyError, tarfile.TarError):
            return None
        return found and found[1].decode(errors="replace")

    def images(self):
        """Returns MetalLB's images for tests.cluster.Cluster."""
        return {name: {"files": {f"/{name}": str(self.directory / name)}, "entrypoint": [f"/{name}"], "foreign": True} for name in PROGRAMS}


def from_environment():
    """Returns the release in $METALLB_UPSTREAM, or None if that variable is not set."""
    directory = os.environ.get("METALLB_UPSTREAM")
    return Upstream(directory) if directory else None
