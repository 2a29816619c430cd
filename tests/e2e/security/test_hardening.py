# SPDX-License-Identifier: Apache-2.0
"""The hardening flags that the programs are built with. tests/kubeadm checks the running processes."""

import re
import subprocess

import pytest

from tests.cluster.images import PROGRAMS, host_image

pytestmark = pytest.mark.usefixtures("unsanitized")


def test_programs_are_built_hardened():
    for name in PROGRAMS:
        path = host_image()["files"][f"/{name}"]
        read = lambda *args: subprocess.run(["readelf", *args, path], capture_output=True, text=True).stdout  # noqa: E731
        built_with = re.search(r"DW_AT_producer.*?: (GNU C.*)", read("--debug-dump=info"))[1]
        for flag in ("-fstack-protector-strong", "-fstack-clash-protection", "-ftrivial-auto-var-init=zero"):
            assert flag in built_with, (name, flag)
        assert "-fcf-protection" in built_with or "-mbranch-protection" in built_with, name
        assert "BIND_NOW" in read("-d") and "GNU_RELRO" in read("-l") and "DYN" in read("-h")
        assert re.search(r"_chk@GLIBC", read("--dyn-syms", "-W")), "no fortified function is called"
