# SPDX-License-Identifier: Apache-2.0
"""An idle watch on a server without bookmarks. Runs last, because the watch idles during the other tests."""
import time

QUIET_S = 75  # seconds without events after which the client probes the server with a second, short watch


def test_idle_watch_stays_open(quiet):
    api, probe, start = quiet
    time.sleep(max(0, start + QUIET_S + 5 - time.monotonic()))
    assert api.count(watch=False) == 1
    first, *probes = [query["timeoutSeconds"] for _, _, _, query in api.requests if "watch" in query]
    assert int(first) > 1 and set(probes) == {"1"}, "expected the original watch and periodic short probes"
    api.put("b")
    probe.wait("add ns/b")
    assert probe.seen == ["add ns/a", "synced 1", "add ns/b"]
    assert api.count(watch=True) == 1 + len(probes)
