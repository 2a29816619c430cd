# SPDX-License-Identifier: Apache-2.0
"""Skipped tests, the recorded results, and what the scripts do to a user's system."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
import yaml

from tests.cluster.markers import requires_root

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
                            env={"CI": ci, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": ROOT})
    assert "no cluster" in result.stdout
    assert (result.returncode != 0) == bool(ci), result.stdout


@pytest.mark.parametrize(("name", "code", "error"), [
    ("hack/new", "def double(n): return 2 * n", "missing a type annotation"),
    ("config/new.py", "def double(n: int) -> str: return 2 * n", "Incompatible return value"),
    ("hack/new", "def double(n: int) -> int: return 2 * n", ""),
    ("hack/plot", "def double(n): return 2 * n", ""),
    ("tests/new.py", "def double(n): return 2 * n", ""),
])
def test_new_python_outside_the_tests_is_typed(tmp_path, name, code, error):
    for directory in "hack", "config", "tests":
        (tmp_path / directory).mkdir()
    for script in "hack/lint", "hack/lib.sh":
        shutil.copy(ROOT / script, tmp_path / script)
    (tmp_path / name).write_text(f"#!/usr/bin/python3\n{code}\n")
    subprocess.run("git init -q && git add .", shell=True, cwd=tmp_path, check=True)
    result = subprocess.run([tmp_path / "hack/lint", "types"], capture_output=True, text=True, check=False)
    assert (result.returncode != 0) == bool(error) and error in result.stdout, result


def test_the_summary_hides_no_result(tmp_path):
    """Runs a part with one test three times: the test cannot run, then fails, and then passes."""
    project = tmp_path / "project"
    for name in "hack/test", "hack/lib.sh", "tests/conftest.py", *(f"tests/support/{module}.py" for module in ("crashes", "evidence", "sanitizers")):
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, project / name)
    for name in "deps", "kube-assets", "toolchain", "cmake":
        (project / "hack" / name).symlink_to(shutil.which("true"))
    (project / "tests/helm").mkdir()

    def hack_test(*args):
        env = {"PATH": f"{project}/hack:{os.environ['PATH']}", "HOME": tmp_path, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        result = subprocess.run([project / "hack/test", *args], env=env, capture_output=True, text=True, check=False)
        return result.returncode, re.findall(r"^chart +(not run|\w+)", result.stdout, re.MULTILINE), result.stdout + result.stderr

    for body, status, word in ("pytest.skip('no cluster')", 0, "not run"), ("assert False", 1, "FAILED"), ("pass", 0, "passed"):
        (project / "tests/helm/test_it.py").write_text(f"import pytest\ndef test_a(): {body}\n")
        assert hack_test("chart")[:2] == (status, [word])
    hack_test("chart", "-k", "test_a")  # A selection of tests does not count as a run of the part.
    status, results, output = hack_test("summary")
    assert (status, results) == (1, ["not run", "FAILED", "passed"])
    assert "FAILED tests/helm/test_it.py::test_a" in output and "not run: lint unit client conformance smoke e2e" in output
    (failure,) = project.glob("build/test/*/logs/*/*")
    assert "assert False" in failure.read_text()

    (project / "tests/helm/test_it.py").write_text("def test_b(): assert False\n")
    hack_test("chart", "-k", "test_b")
    assert "FAILED tests/helm/test_it.py::test_b" in hack_test("summary")[2]


def test_the_nightly_run_has_a_job_for_each_part():
    jobs = yaml.safe_load((ROOT / ".github/workflows/full.yaml").read_text())["jobs"]
    assert jobs["test"]["strategy"]["matrix"]["part"] == re.search(r"full_run=\((.*)\)", (ROOT / "hack/test").read_text())[1].split()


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


@pytest.mark.parametrize("script", ["hack/demo", "hack/test"])
@pytest.mark.parametrize("system", ["Darwin", "Linux"])
def test_an_unsupported_system_gets_one_sentence(tmp_path, script, system):
    """Neither system has apt or a compiler."""
    for name in "bash dirname sort tr".split():
        (tmp_path / name).symlink_to(shutil.which(name))
    (tmp_path / "uname").write_text(f'#!/bin/sh\nif [ "$1" = -m ]; then echo x86_64; else echo {system}; fi\n')
    (tmp_path / "uname").chmod(0o755)
    result = subprocess.run([ROOT / script], env={"PATH": tmp_path, "HOME": tmp_path}, capture_output=True, text=True, check=False)
    sentence, command = result.stderr.splitlines()
    assert (result.returncode, result.stdout) == (1, "")
    assert sentence.endswith("use a container:") and command.split()[:2] == ["docker", "run"] and command.endswith(script)


@pytest.mark.parametrize("command", [["hack/release", "0.1.0", "--uncommitted", "--out"], ["hack/site"]], ids=["release", "site"])
def test_an_output_directory_keeps_its_files(tmp_path, command):
    (tmp_path / "notes.txt").write_text("mine")
    result = subprocess.run([*command, tmp_path], cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "is not an empty directory" in result.stderr, result.stderr
    assert os.listdir(tmp_path) == ["notes.txt"]


@requires_root
def test_deps_installs_nothing_if_apt_would_remove_a_package(tmp_path):
    (tmp_path / "dpkg-query").write_text("#!/bin/sh\n")
    (tmp_path / "apt-get").write_text(f"""#!/bin/sh
case $* in
--simulate*) echo 'Remv libcurl4-gnutls-dev [7.88.1]' ;;
*install*) touch {tmp_path}/installed ;;
esac
""")
    for fake in tmp_path.iterdir():
        fake.chmod(0o755)
    result = subprocess.run([ROOT / "hack/deps", "build"], env={**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"},
                            capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "conflicting packages: libcurl4-gnutls-dev" in result.stderr, result.stderr
    assert not (tmp_path / "installed").exists()


@pytest.mark.parametrize("state", ["installed", "config-files"])
def test_deps_accepts_virtual_packages(tmp_path, state):
    """dpkg's database has one package, which provides the whole set unless it has been removed."""
    (tmp_path / "status").write_text(f"Package: renamed\nStatus: install ok {state}\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n"
                                     "Provides: debootstrap (= 1), debian-archive-keyring\n")
    (tmp_path / "apt-get").symlink_to(shutil.which("false"))
    env = {**os.environ, "DPKG_ADMINDIR": tmp_path, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    result = subprocess.run([ROOT / "hack/deps", "debootstrap"], env=env, capture_output=True, text=True, check=False)
    assert (result.returncode == 0) == (state == "installed"), result.stderr


@pytest.mark.parametrize("step", ["--checks", "--getting-started"])
def test_the_steps_of_test_debian_do_not_run_on_the_host(tmp_path, step):
    """They install packages and commit the working tree. The empty PATH keeps a regression from doing so."""
    for name in "bash dirname nproc".split():
        (tmp_path / name).symlink_to(shutil.which(name))
    result = subprocess.run([ROOT / "hack/test-debian", step], env={"PATH": tmp_path, "HOME": tmp_path}, cwd=tmp_path,
                            capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "runs only inside the temporary system" in result.stderr, result.stderr


@pytest.mark.parametrize("arguments", [["--help"], ["-h"], ["unit", "--help"]], ids=" ".join)
@pytest.mark.parametrize("script", sorted(path.name for path in (ROOT / "hack").iterdir() if path.is_file() and os.access(path, os.X_OK)))
def test_help_comes_before_any_work(tmp_path, script, arguments):
    """The script runs in a copy of the scripts, and can start no program that would build or install anything."""
    project, programs = tmp_path / "project", tmp_path / "bin"
    for directory in "hack", "tests/bench/compare", "tests/matrix":
        shutil.copytree(ROOT / directory, project / directory)
    programs.mkdir()
    for name in "bash dirname sed".split():
        (programs / name).symlink_to(shutil.which(name))
    (programs / "python3").symlink_to(sys.executable)
    before = sorted(tmp_path.rglob("*"))
    result = subprocess.run([project / "hack" / script, *arguments], env={"PATH": programs, "HOME": tmp_path, "PYTHONDONTWRITEBYTECODE": "1"},
                            cwd=tmp_path, capture_output=True, text=True, check=False, timeout=60)
    summary = (ROOT / "hack" / script).read_text().splitlines()[2].strip('#" ')
    assert (result.returncode, result.stderr) == (0, "")
    assert summary in " ".join(result.stdout.split())
    assert sorted(tmp_path.rglob("*")) == before
