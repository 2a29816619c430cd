# SPDX-License-Identifier: Apache-2.0
"""The kubeadm cluster notices and names every kind of crash; see journal.py."""

import pytest

from tests.cluster.markers import requires
from tests.support import crashes

from .admin import SYSTEM
from .cluster import unavailable

pytestmark = [requires(unavailable), pytest.mark.full]


def test_crashes_are_named(admin):
    cluster = admin.cluster

    def assert_noticed(message):
        with pytest.raises(crashes.Crash, match=message):
            admin.wait(crashes.check, "the report of the crash")

    admin.follow("how-to/manifest", "Install with the manifest")
    first, second, third = admin.ready_speakers()
    for pod, command, message in (
        (first, "kill -SEGV {}", "was killed by SIGSEGV"),
        (second, "kill -SYS $(pgrep -P {})", "exited with status 1 .*metallb-helper has exited.*Bad system call"),
        (cluster.pods(SYSTEM, component="controller")[0], "kill -KILL {}", "was killed by SIGKILL"),
        (third, "kill -STOP {}", ".* and was restarted by the kubelet"),
    ):
        node, pid = cluster.process_of(pod)
        node.shell(command.format(pid))
        assert_noticed(f"(?s)in pod {pod['metadata']['name']} on {node.name} {message}")
    admin.reset()
    kept = cluster.state.glob(f"node*/var/log/kept/*_{first['metadata']['name']}_*/*/*.log")
    assert ["speaker starting" in path.read_text() for path in kept] == [True, True]
