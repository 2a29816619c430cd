# SPDX-License-Identifier: Apache-2.0
"""One kubeadm cluster per test module. Each test starts without an installation.

A module that sets KEEP_CLUSTER passes its cluster on to the next module, which saves starting one.
"""

import pytest

from . import release
from .admin import SYSTEM, Admin
from .cluster import KubeadmCluster
from .node import CommandError


@pytest.fixture(scope="session")
def kept_clusters():
    clusters = []
    yield clusters
    for cluster in clusters:
        cluster.close()


@pytest.fixture(scope="module")
def kubeadm(request, kept_clusters):
    release.build()
    cluster = kept_clusters.pop() if kept_clusters else KubeadmCluster().__enter__()
    yield cluster
    if getattr(request.module, "KEEP_CLUSTER", False):
        kept_clusters.append(cluster)
    else:
        cluster.close()


@pytest.fixture
def admin(kubeadm, tmp_path):
    instance = Admin(kubeadm, tmp_path)
    instance.reset()
    return instance


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed and (cluster := item.funcargs.get("kubeadm")):
        try:
            objects = cluster.shell(f"kubectl get nodes,all -A -o wide; kubectl events -n {SYSTEM} | tail -n 40")
        except CommandError as error:
            objects = str(error)
        report.sections.append(("cluster", objects))
