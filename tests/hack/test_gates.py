"""Skipped tests in CI, and hack/deps on a system without dpkg."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SKIPS = {
    "marker": "@pytest.mark.requires.with_args(lambda: 'no cluster')\ndef test_a(): pass",
    "test": "def test_a(): pytest.skip('no cluster')",
    "module": "pytest.skip('no cluster', allow_module_level=True)",
}


@pytest.mark.parametrize("ci", ["", "true"])
@pytest.mark.parametrize("skip", SKIPS)
def test_a_skip_fails_only_in_ci(tmp_path, skip, ci):
    shutil.copy(ROOT / "tests/conftest.py", tmp_path)
    (tmp_path / "test_skips.py").write_text(f"import pytest\n{SKIPS[skip]}\n")
    (tmp_path / "test_passes.py").write_text("def test_b(): pass\n")
    result = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True, check=False,
                            env={"CI": ci, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})
    assert "no cluster" in result.stdout
    assert (result.returncode != 0) == bool(ci), result.stdout


def test_deps_without_dpkg(tmp_path):
    for name in "cmake dirname gcc ninja nproc pkg-config sort tr".split():
        (tmp_path / name).symlink_to(shutil.which(name))

    def warnings():
        return subprocess.run([ROOT / "hack/deps", "build"], env={"PATH": tmp_path, "HOME": tmp_path}, capture_output=True, text=True, check=True).stderr

    assert warnings() == ""
    os.remove(tmp_path / "ninja")
    assert warnings() == "hack/deps: warning: missing ninja (Debian package ninja-build)\n"
    os.remove(tmp_path / "gcc")
    assert "missing yaml.h (Debian package libyaml-dev)" in warnings()
