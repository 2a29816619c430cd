# SPDX-License-Identifier: Apache-2.0
"""The cgroups of a cluster, on cgroup v1 (also hybrid, and with co-mounted controllers) and on cgroup v2."""

import errno
import os
import pathlib

from tests.cluster.procs import wait_until

ROOT = pathlib.Path("/sys/fs/cgroup")
KUBELET_CONTROLLERS = {"cpu", "cpuset", "memory", "pids"}
UNIFIED = "unified"
# With the default CPU weight, a single concurrent compiler would get as much CPU time as the whole cluster.
WEIGHTS = {"cpu.shares": "4096", "cpu.weight": "400"}


def find_hierarchies(membership, mountinfo):
    """Returns {controllers: directory} of a process's cgroups, given its /proc files `cgroup` and `mountinfo`.

    The keys are as in /proc ("cpu,cpuacct", "name=systemd"). On a host with only cgroup v2, the only key is UNIFIED.
    """
    paths = dict(line.split(":", 2)[1:] for line in membership.splitlines())
    found = {}
    for line in mountinfo.splitlines():
        mount, _, filesystem = line.partition(" - ")
        root, point = mount.split()[3:5]
        kind, *_, options = filesystem.split()
        for controllers, path in paths.items():
            v1 = kind == "cgroup" and controllers.split(",")[0] in options.split(",")
            v2 = kind == "cgroup2" and not controllers and point == str(ROOT)
            if (v1 or v2) and pathlib.Path(path).is_relative_to(root):
                found.setdefault(controllers or UNIFIED, point / pathlib.Path(path).relative_to(root))
    return {UNIFIED: found[UNIFIED]} if UNIFIED in found else found


def _words(path):
    return set(path.read_text().split())


def _delegates(group):
    return KUBELET_CONTROLLERS <= _words(group / "cgroup.subtree_control")


def parents():
    """Returns {controllers: directory} of the parents for a cluster's cgroups. Each parent is this process's cgroup or
    its nearest usable ancestor, so that existing resource limits also apply to the cluster.
    """
    own = find_hierarchies(*(pathlib.Path("/proc/self", name).read_text() for name in ("cgroup", "mountinfo")))
    if UNIFIED not in own:
        return own
    # A v2 cgroup that contains processes cannot delegate controllers.
    group = own[UNIFIED]
    while group != ROOT and not _delegates(group):
        group = group.parent
    return {UNIFIED: group}


def unavailable():
    """Returns why a kubelet cannot get its cgroups on this machine, or None."""
    groups = parents()
    unified = groups.get(UNIFIED)
    present = _words(unified / "cgroup.controllers") if unified else set(",".join(groups).split(","))
    if missing := KUBELET_CONTROLLERS - present:
        return f"missing cgroup controllers: {', '.join(sorted(missing))}"
    if not all(os.access(group, os.W_OK) for group in groups.values()):
        return f"{ROOT} is not writable"
    # Only the host's root cgroup, which has no cgroup.type, may both contain processes and delegate controllers.
    if unified and (unified / "cgroup.type").exists() and _words(unified / "cgroup.procs"):
        return "the container's root cgroup contains processes; run it in the host's cgroup namespace"
    return None


def _delegate(group, controllers):
    (group / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in controllers))


def create(groups):
    """Creates a cluster's cgroups, {controllers: directory}, so that a subdirectory of each can hold a node."""
    for controllers, group in groups.items():
        group.mkdir()
        if controllers == UNIFIED:
            if not _delegates(group.parent):
                _delegate(group.parent, KUBELET_CONTROLLERS)
            _delegate(group, _words(group / "cgroup.controllers"))
        elif "cpuset" in controllers.split(","):
            # A new v1 cpuset is empty and accepts no process.
            for name in ("cpuset.cpus", "cpuset.mems"):
                (group / name).write_text((group.parent / name).read_text())
            (group / "cgroup.clone_children").write_text("1")
        for name, weight in WEIGHTS.items():
            if (group / name).exists():
                (group / name).write_text(weight)


def _try_remove(group):
    # runc freezes a container briefly to update it, and on v1 a frozen process does not act on SIGKILL.
    for state in group.rglob("freezer.state"):
        state.write_text("THAWED")
    try:
        for directory, _, _ in os.walk(group, topdown=False):
            os.rmdir(directory)
    except OSError as error:
        if error.errno != errno.EBUSY:
            raise
    return not group.exists()


def remove(groups):
    """Removes cgroup directories recursively, waiting for their killed processes to exit."""
    wait_until(lambda: all([_try_remove(group) for group in groups]), 120, "removal of the cgroups")
