# SPDX-License-Identifier: Apache-2.0
"""The sources of the builds that tests/e2e/install/test_version_skew.py compares."""

import subprocess

from tests.e2e.install import versions


def test_the_stand_in_for_the_next_release_still_applies():
    assert len(versions.next_edits()) > 1


def test_previous_release(tmp_path, monkeypatch):
    def git(*words):
        identity = "-c", "user.name=test", "-c", "user.email=test@example.org"
        return subprocess.check_output(["git", *identity, *words], cwd=tmp_path, text=True).strip()

    def commit(tag):
        git("commit", "--allow-empty", "-m", tag)
        git("tag", tag)
        return git("rev-parse", "HEAD")

    git("init")
    monkeypatch.setattr(versions, "PROJECT", tmp_path)
    monkeypatch.setattr(versions, "PINNED_COMMIT", commit("pinned"))
    candidate = commit("v0.9.0-rc.1")
    assert versions.previous_commit() == versions.PINNED_COMMIT
    monkeypatch.setattr(versions, "PINNED_COMMIT", "0" * 40)
    assert "neither an earlier tag" in versions.history_missing()
    first = commit("v0.9.0")
    assert versions.previous_commit() == candidate
    second = commit("v0.10.0")
    assert versions.previous_commit() == first
    commit("v0.11.0-rc.1")
    assert versions.previous_commit() == second

    assert versions.history_missing() is None
    assert "OLDEST_COMMIT" in versions.oldest_missing()
    monkeypatch.setattr(versions, "OLDEST_COMMIT", candidate)
    assert versions.oldest_missing() is None
    git("clone", "--depth=1", f"file://{tmp_path}", "shallow")
    monkeypatch.setattr(versions, "PROJECT", tmp_path / "shallow")
    assert "--unshallow" in versions.history_missing()
