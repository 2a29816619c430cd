# SPDX-License-Identifier: Apache-2.0
"""find_hierarchies() locates a process's cgroups on cgroup v2, on hybrid hosts and in Docker."""

import pytest

from . import cgroups

V2 = "30 1 0:26 / /sys/fs/cgroup rw shared:9 - cgroup2 cgroup2 rw,nsdelegate"
HYBRID = """\
30 1 0:26 / /sys/fs/cgroup ro - tmpfs tmpfs ro,mode=755
31 30 0:27 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw
32 30 0:28 / /sys/fs/cgroup/systemd rw - cgroup cgroup rw,xattr,name=systemd
33 30 0:29 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset
34 30 0:30 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct"""
DOCKER = "33 30 0:29 /docker/a /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory"


@pytest.mark.parametrize("membership, mountinfo, expected", [
    ("1:net_cls:/\n0::/user.slice/a:b", V2, {"unified": "user.slice/a:b"}),
    ("4:rdma:/\n3:cpu,cpuacct:/a\n2:cpuset:/\n1:name=systemd:/b\n0::/b", HYBRID,
     {"cpu,cpuacct": "cpu,cpuacct/a", "cpuset": "cpuset", "name=systemd": "systemd/b"}),
    ("1:memory:/docker/a/b", DOCKER, {"memory": "memory/b"}),
], ids=["v2", "hybrid", "docker"])
def test_find_hierarchies(membership, mountinfo, expected):
    assert cgroups.find_hierarchies(membership, mountinfo) == {key: cgroups.ROOT / path for key, path in expected.items()}
