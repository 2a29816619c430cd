# SPDX-License-Identifier: Apache-2.0
"""The builds that test_version_skew.py runs together: the oldest version that can be upgraded, the previous release, this tree,
and a stand-in for the next release.

All but this tree are built in build/versions with the options of the build under test. hack/test builds them before
any test starts, by running this module, and then sets METALLB_VERSIONS_BUILT.
"""

import dataclasses
import functools
import os
import pathlib
import re
import shutil
import subprocess

import yaml

from tests.cluster.images import PROGRAMS, PROJECT, build_directory

# Takes the place of the previous release until a tag exists.
PINNED_COMMIT = "620e26dec5c76211e0200da8abef78732d651a51"
# The oldest version in docs/reference/changes.md. Its speakers have no NET_ADMIN by default.
OLDEST_COMMIT = "ea21d55ef0c7056b76d9d6174e5227c0fb3ab0fe"
DIRECTORY = PROJECT / "build/versions"


@dataclasses.dataclass(frozen=True)
class Version:
    name: str
    source: pathlib.Path
    programs: pathlib.Path  # the build directory

    @property
    def repository(self):
        return f"metallb-c-{self.name}"


def _run(*argv, **options):
    done = subprocess.run(argv, cwd=PROJECT, capture_output=True, check=False, **options)
    assert done.returncode == 0, f"{' '.join(map(str, argv))}\n{(done.stdout + done.stderr).decode()[-4000:]}"
    return done.stdout


def _git(*words):
    return _run("git", *words).decode().strip()


def _build(name, directory, *overrides):
    cache = (build_directory() / "CMakeCache.txt").read_text()
    names = "BUILD_TESTING|CMAKE_BUILD_TYPE|CMAKE_C_FLAGS_DEBUG|CMAKE_C_FLAGS_RELEASE|METALLB_SANITIZE|METALLB_WERROR"
    options = [f"-D{line}" for line in re.findall(rf"^(?:{names}):.*", cache, re.MULTILINE)]
    # With the same options and relative paths, the compiler cache already has the objects of all unchanged files.
    programs = directory / "build" / build_directory().name
    env = {**os.environ, "CCACHE_BASEDIR": str(directory), "CCACHE_NOHASHDIR": "1"}
    _run("cmake", "-G", "Ninja", "-S", directory, "-B", programs, f"-DMETALLB_RELEASE=0.0.0-{name}", *options, *overrides, env=env)
    _run("cmake", "--build", programs, "-j", str(os.cpu_count()), "--target", *PROGRAMS, env=env)
    return Version(name, directory, programs)


def current():
    return Version("current", PROJECT, build_directory())


# The earlier versions.


def _previous_revision():
    """Returns the newest tag before HEAD, which may be a release candidate, or else PINNED_COMMIT."""
    tags = _git("-c", "versionsort.suffix=-", "tag", "--list", "v[0-9]*", "--merged", "HEAD", "--no-contains", "HEAD",
                "--sort=-version:refname").split()
    return f"{tags[0] if tags else PINNED_COMMIT}^{{commit}}"


def _exists(revision):
    return subprocess.run(["git", "cat-file", "-e", revision], cwd=PROJECT, capture_output=True, check=False).returncode == 0


def history_missing():
    if not (PROJECT / ".git").exists():
        return "a source archive lacks the previous release; use a clone"
    if _git("rev-parse", "--is-shallow-repository") == "true":
        return "a shallow clone lacks the previous release; run `git fetch --unshallow --tags`"
    if not _exists(_previous_revision()):
        return "the history has neither an earlier tag nor PINNED_COMMIT; tag a release candidate"
    return None


def oldest_missing():
    return history_missing() or (None if _exists(OLDEST_COMMIT) else "the history lacks OLDEST_COMMIT")


def previous_commit():
    return _git("rev-parse", "--verify", _previous_revision())


def _build_commit(name, commit):
    """The source and the build are kept for later runs."""
    directory = DIRECTORY / commit
    if not directory.exists():
        partial = directory.with_suffix(".partial")
        partial.mkdir(parents=True, exist_ok=True)
        _run("tar", "-x", "-C", partial, input=_run("git", "archive", directory.name))
        partial.rename(directory)
    # A sanitizer report or a newer compiler's warning would fail the tests, and a released version cannot be fixed.
    return _build(name, directory, "-DMETALLB_SANITIZE=OFF", "-DMETALLB_WERROR=OFF")


@functools.cache
def previous():
    return _build_commit("previous", previous_commit())


@functools.cache
def oldest():
    return _build_commit("oldest", OLDEST_COMMIT)


# The stand-in for the next release.

NEXT_POLICY, NEXT_FIELD = "Defend", "addedLater"
UNASSIGNED = 200  # as a record type and as a reason
L2_CRD = "crds/metallb.io_l2advertisements.yaml"
# What a release may add: (the addition, the directory with its C file, a pattern that matches once there, the replacement).
# The patterns rely on names only, so that they survive edits of the surrounding code.
ADDITIONS = [
    ("a heartbeat record", "speaker", r"^void health_set_status\(struct health \*(\w+),[^;{]*\{",
     rf'\g<0> health_publish(\1, {UNASSIGNED}, "later", "value", 5);'),
    ("a reason for every handover", "speaker", r"^(\w+ vip_encode_claim\([^;{]*\{(?:(?!^\}).)*?)\w+->reason\b", rf"\g<1>{UNASSIGNED}"),
    ("a header version", "speaker", r"(wr_u8\(&\w+, HEARTBEAT_VERSION)\)", r"\1 + 1)"),
    ("a value of conflictPolicy", "lib", r'"Warn",\s*"Yield"', rf'\g<0>, "{NEXT_POLICY}"'),
]


def next_edits():
    """Returns {path in the tree: new contents} for the files in which the stand-in differs from this tree."""
    edits = {}
    for addition, folder, pattern, replacement in ADDITIONS:
        matches = 0
        for path in (PROJECT / folder).rglob("*.c"):
            name = str(path.relative_to(PROJECT))
            text, count = re.subn(pattern, replacement, edits.get(name) or path.read_text(), flags=re.MULTILINE | re.DOTALL)
            matches += count
            if count:
                edits[name] = text
        assert matches == 1, f"update ADDITIONS in {__file__}: the pattern for {addition} matches {matches} times in {folder}/"
    crd = yaml.safe_load((PROJECT / L2_CRD).read_text())
    for version in crd["spec"]["versions"]:
        fields = version["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]
        fields["conflictPolicy"]["enum"].append(NEXT_POLICY)
        fields[NEXT_FIELD] = {"type": "boolean"}
    return {**edits, L2_CRD: yaml.safe_dump(crd, sort_keys=False)}


@functools.cache
def following():
    directory = DIRECTORY / "next"
    if os.environ.get("METALLB_VERSIONS_BUILT"):
        return _build("next", directory)
    shutil.rmtree(directory, ignore_errors=True)
    for name in _git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if name and os.path.lexists(PROJECT / name):
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(PROJECT / name, directory / name, follow_symlinks=False)
    for name, text in next_edits().items():
        (directory / name).write_text(text)
    return _build("next", directory)


if __name__ == "__main__":
    following()
    if not history_missing():
        previous()
    if not oldest_missing():
        oldest()
