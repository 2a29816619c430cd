# SPDX-License-Identifier: Apache-2.0
"""hack/toolchain's choice of programs. `hack/test debian` and test_dockerfile.py build with the ones that it downloads."""

import json
import pathlib
import platform
import re
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
HOST, OTHER = ("amd64", "arm64") if platform.machine() == "x86_64" else ("arm64", "amd64")
MISSING = "hack/toolchain: requires GCC 16 and CMake 4.4 on the PATH\n"


@pytest.fixture
def toolchain(tmp_path):
    """Returns a function that runs hack/toolchain with these versions on the PATH, and without apt."""
    for name in "bash dirname flock mkdir sort uname".split():
        (tmp_path / name).symlink_to(shutil.which(name))

    def run(gcc, cmake, *args):
        (tmp_path / "gcc").write_text(f'#!/bin/sh\nif [ "$1" = -dumpversion ]; then echo {gcc}; else echo {platform.machine()}-linux; fi\n')
        (tmp_path / "cmake").write_text(f"#!/bin/sh\necho cmake version {cmake}\n")
        for name in "gcc", "cmake":
            (tmp_path / name).chmod(0o755)
        return subprocess.run([ROOT / "hack/toolchain", *args], env={"PATH": tmp_path, "HOME": tmp_path}, capture_output=True, text=True, check=False)

    return run


@pytest.mark.parametrize(("gcc", "cmake"), [("16", "4.4.0"), ("16.2.0", "4.10.1"), ("17-posix", "5.0.0-rc1")])
def test_recent_programs_are_used(toolchain, tmp_path, gcc, cmake):
    result = toolchain(gcc, cmake)
    assert (result.returncode, result.stderr) == (0, "")
    assert list(pathlib.Path(result.stdout.strip()).iterdir()) == []
    assert toolchain(gcc, cmake, HOST).stdout == f"{tmp_path}/gcc\n"


@pytest.mark.parametrize(("gcc", "cmake", "args"), [("15.2.0", "4.4.0", []), ("9", "4.4.0", [HOST]), ("16", "4.3.4", []),
                                                    ("16", "3.31.6", []), ("16", "4.4.0", [OTHER])])
def test_other_programs_are_not_used(toolchain, gcc, cmake, args):
    result = toolchain(gcc, cmake, *args)
    assert (result.returncode, result.stdout, result.stderr) == (1, "", MISSING)


def test_the_build_files_require_the_same_versions():
    gcc, cmake = re.search(r"^GCC_VERSION=(\S+) CMAKE_VERSION=(\S+)$", (ROOT / "hack/lib.sh").read_text(), re.MULTILINE).groups()
    lists = (ROOT / "CMakeLists.txt").read_text()
    assert f"set(minimum_GNU {gcc})" in lists and f"cmake_minimum_required(VERSION {cmake})" in lists
    assert "{major}.{minor}".format(**json.loads((ROOT / "CMakePresets.json").read_text())["cmakeMinimumRequired"]) == cmake
