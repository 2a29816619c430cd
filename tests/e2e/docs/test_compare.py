# SPDX-License-Identifier: Apache-2.0
"""hack/compare without MetalLB: its checks of the directory, and each scenario with metallb-c at a small size."""

import io
import shutil
import subprocess
import tarfile

import pytest

from tests.bench.compare import report, site
from tests.bench.compare.scenarios import SCENARIOS, Size
from tests.cluster.images import PROJECT
from tests.matrix import cells
from tests.support.upstream import Upstream

SMALL = Size(services=20, pace=20, other_services=20, settle_s=3, idle_s=5)


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario_measures_its_rows(name):
    values = SCENARIOS[name](site.metallb_c(), SMALL)
    assert values.keys() == {key for key, row in report.ROWS.items() if row.scenario == name}
    assert all(value > 0 for value in values.values()), values


@pytest.mark.parametrize("ours,theirs,loses", [
    ([(1, 0, 0)], [(0, 18, 0)], True),  # A hang is worse than a reset.
    ([(0, 18, 7)], [(18, 0, 0)], False),
    ([(0, 18, 0)], [(9, 0, 0)], True),
    ([(0, 9, 0), (0, 12, 0)], [(0, 8, 0), (0, 9, 0)], False),  # The ranges touch.
    ([(0, 9, 6.5)], [(0, 9, 0.6)], True),
    ([(0, 9, 6.5)], [(0, 9, 5.5)], False),
])
def test_comparison_of_cells(ours, theirs, loses):
    assert cells.loses(*([cells.Cell(18, *run) for run in column] for column in (ours, theirs))) == loses


@pytest.fixture(name="directory")
def directory_fixture(tmp_path):
    for name in "controller", "speaker":
        shutil.copy("/bin/true", tmp_path / name)
    (tmp_path / "metallb-native.yaml").write_text("image: quay.io/metallb/speaker:v1.2.3\n")
    with tarfile.open(tmp_path / "metallb-1.2.3.tgz", "w:gz") as archive:
        text, member = b"version: 1.2.3\n", tarfile.TarInfo("metallb/Chart.yaml")
        member.size = len(text)
        archive.addfile(member, io.BytesIO(text))
    assert Upstream(tmp_path).version == "1.2.3"
    return tmp_path


def error_of(*arguments):
    done = subprocess.run([PROJECT / "hack/compare", *arguments], capture_output=True, text=True, check=False)
    (line,) = done.stderr.splitlines()
    assert done.returncode == 1 and not done.stdout and "Get MetalLB" in line
    return line


def test_missing_directory(tmp_path):
    assert "name the directory" in error_of()
    assert "is not a directory" in error_of(tmp_path / "absent")


@pytest.mark.parametrize("name", ["controller", "speaker", "metallb-native.yaml", "metallb-1.2.3.tgz"])
def test_wrong_or_missing_file(directory, name):
    (directory / name).write_text("404: Not Found")
    assert name in error_of(directory)
    (directory / name).unlink()
    assert name in error_of(directory)
