# SPDX-License-Identifier: Apache-2.0
"""python3 -m tests.kubeadm.cleanup STATE CGROUP...: removes a cluster's files and cgroups when standard input closes.

As a separate process, it also cleans up after a test runner that was killed. The nodes and their network namespaces
need no cleanup, because they end with the runner.
"""

import pathlib
import subprocess
import sys

from . import cgroups


def main():
    state, *groups = map(pathlib.Path, sys.argv[1:])
    sys.stdin.read()
    if state.is_mount():
        subprocess.run(["umount", "--lazy", state], check=True)
    cgroups.remove(groups)
    state.rmdir()


if __name__ == "__main__":
    main()
