# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of the migration guide."""

import os
import pathlib
import re
import shutil
import tempfile

from tests.cluster.images import PROJECT
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.cli.plugin import PROGRAM
from tests.kubeadm import docs, release
from tests.kubeadm.node import run_shell

# The sections that replace MetalLB's manifests.
STOP, STOP_OLD = "Delete MetalLB's controller", "Before v0.14.2, delete the speakers"
INSTALL, REVOKE = "Install metallb-c", "Delete MetalLB's permissions"


def page_of(heading):
    """Returns the page of the migration guide that has this section."""
    (page,) = (path for path in PROJECT.glob("docs/how-to/migration*.md") if re.search(rf"(?m)^#+ (\d\. )?{re.escape(heading)}$", path.read_text()))
    return f"how-to/{page.stem}"


def documented(heading, *steps):
    """Returns the commands of a section of the migration guide, or only those of its numbered `steps`."""
    found = docs.steps(page_of(heading), heading)
    return [line for step in steps or found for line in found[step] if line.startswith(("kubectl ", "if kubectl "))]


def sections(*headings):
    """Returns the commands of these sections."""
    return [line for heading in headings for line in documented(heading)]


def run_with_release_files(cluster, lines, files=None):
    """Runs shell commands in a directory that contains only the files of a release and `files`, {name: text}."""
    env = cluster.kubectl_env()
    env["PATH"] = f"{PROGRAM.absolute().parent}:{os.environ['PATH']}"
    assert lines
    with tempfile.TemporaryDirectory() as directory:
        shutil.copytree(release.build().directory, directory, dirs_exist_ok=True)
        for name, text in (files or {}).items():
            pathlib.Path(directory, name).write_text(text)
        for line in lines:
            run_shell([], line, env, cwd=directory)


def carry_over_settings(cluster):
    """Creates the MetalLB resource as documented, and runs the commands that doctor prints. Returns their number."""
    heading = "Carry over the settings"
    run_with_release_files(cluster, documented(heading), {"settings.yaml": docs.yaml_example(page_of(heading), heading)})
    fixes = re.findall(r"Fix: (kubectl -n \S+ patch metallb .*)", run_doctor(cluster)[1])
    for fix in fixes:
        run_shell([], fix, cluster.kubectl_env())
    return len(fixes)
