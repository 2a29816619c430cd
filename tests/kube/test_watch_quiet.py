"""An idle watch on a server without bookmarks. Runs last, because the watch idles during the other tests."""
import time

QUIET_S = 75  # KUBE_WATCH_QUIET


def test_quiet_is_not_broken(quiet):
	api, probe, began = quiet
	time.sleep(max(0, began + QUIET_S + 5 - time.monotonic()))
	assert api.count(watch=False) == 1
	first, *questions = [query["timeoutSeconds"] for _, _, _, query in api.requests if "watch" in query]
	assert int(first) > 1 and set(questions) == {"1"}, "expected the original watch and periodic short probes"
	api.put("b")
	probe.wait("add ns/b")
	assert probe.seen == ["add ns/a", "synced 1", "add ns/b"]
	assert api.count(watch=True) == 1 + len(questions)
