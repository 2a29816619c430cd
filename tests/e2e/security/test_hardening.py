# SPDX-License-Identifier: Apache-2.0
"""The hardening flags that the programs are built with. tests/kubeadm checks the running processes."""

import pathlib
import platform
import re
import subprocess

import pytest

from tests.cluster.images import PROGRAMS, PROJECT, host_image

pytestmark = pytest.mark.usefixtures("unsanitized")


def readelf(path, *options):
    return subprocess.check_output(["readelf", *options, path], text=True)


def assert_compiled_hardened(path):
    """Checks every compilation unit but those of the compiler's own runtime."""
    units = re.findall(r"DW_AT_producer.*?: (GNU C.*)", readelf(path, "--debug-dump=info", "--dwarf-depth=1"))
    units = [unit for unit in units if "-fbuilding-libgcc" not in unit]
    assert units, path
    for built_with in units:
        for flag in ("-fstack-protector-strong", "-fstack-clash-protection", "-ftrivial-auto-var-init=zero"):
            assert flag in built_with, (path, flag)
        assert "-fcf-protection" in built_with or "-mbranch-protection" in built_with, path
    assert re.search(r" __\w+_chk\b(?!_fail)", readelf(path, "--syms", "-W")), "no fortified function is called"


def test_programs_are_built_hardened():
    for name in PROGRAMS:
        path = host_image()["files"][f"/{name}"]
        assert_compiled_hardened(path)
        assert "BIND_NOW" in readelf(path, "-d") and "GNU_RELRO" in readelf(path, "-l") and "DYN" in readelf(path, "-h")


def test_libcurl_of_the_release_is_built_hardened():
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    sysroot = pathlib.Path(subprocess.check_output([PROJECT / "hack/sysroot", arch], text=True).strip())
    assert_compiled_hardened(sysroot / "usr/local/lib/libcurl.a")
