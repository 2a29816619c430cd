# SPDX-License-Identifier: Apache-2.0
"""Argo CD's application controller and repo server, with Redis and a Git repository, on the cluster's client machine.

The programs run outside the cluster, which has no registry and no DNS, and use the administrator's credentials. Argo CD's
binary does not contain its CRDs, so the ones here have no schema. The controller polls every 20 s instead of every two to three
minutes, because it can report a new CRD as not established until its next poll.
"""

import contextlib
import shutil

from tests.cluster import procs, real
from tests.cluster.workloads import wait_established

NAMESPACE = "argocd"
REDIS, REPO_SERVER = "127.0.0.1:6379", "127.0.0.1:8081"


def unavailable():
    """Returns why this machine cannot run Argo CD, or None."""
    assets = real.assets_directory()
    if missing := [name for name in ("argocd", "helm3") if not (assets / name).exists()]:
        return f"{assets} has no {', '.join(missing)} (see hack/kube-assets)"
    return None if shutil.which("redis-server") else "not installed: redis-server (see hack/deps)"


def _crd(kind):
    plural = f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.argoproj.io"},
            "spec": {"group": "argoproj.io", "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}]}}


def _install(cluster):
    """Creates the objects that Argo CD's manifest and its API server would create."""
    def meta(name):
        return {"name": name, "namespace": NAMESPACE, "labels": {"app.kubernetes.io/part-of": "argocd"}}

    cluster.apply(_crd("Application"), _crd("AppProject"),
                  {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}},
                  {"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta("argocd-cm")},
                  {"apiVersion": "v1", "kind": "Secret", "metadata": meta("argocd-secret"), "stringData": {"server.secretkey": "key"}})
    wait_established(cluster, "crd/applications.argoproj.io", "crd/appprojects.argoproj.io")
    cluster.apply({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject", "metadata": meta("default"),
                   "spec": {"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}],
                            "clusterResourceWhitelist": [{"group": "*", "kind": "*"}]}})


class ArgoCd:
    """A context manager that runs Argo CD and keeps its files in the new directory `home`.

    `url` is an empty Git repository, and `clone` is the path of a clone of that repository.
    """

    def __init__(self, cluster, home):
        self._cluster = cluster
        self._home = home
        self._undo = contextlib.ExitStack()
        self.url = f"file://{home}/cluster.git"
        self.clone = home / "clone"

    def __enter__(self):
        (self._home / "bin").mkdir(parents=True)
        (self._home / "bin/helm").symlink_to(self._cluster.assets / "helm3")  # Argo CD's image contains Helm 3.
        self._cluster.shell(f"git init --bare cluster.git; git clone -c user.name=Admin -c user.email=admin@example.org {self.url} clone",
                            cwd=self._home)
        _install(self._cluster)
        argocd = self._cluster.assets / "argocd"
        with self._undo:
            self._start("redis", 6379, "redis-server", "--bind", "127.0.0.1", "--save", "")
            self._start("argocd-repo-server", 8081, argocd, "--redis", REDIS, "--address", "127.0.0.1")
            self._start("argocd-application-controller", 8082, argocd, "--redis", REDIS, "--repo-server", REPO_SERVER,
                        "--namespace", NAMESPACE, "--app-resync", "20", "--app-resync-jitter", "0")
            self._undo = self._undo.pop_all()
        return self

    def __exit__(self, *exc):
        self._undo.close()

    def _start(self, name, port, *argv):
        """Starts a program and waits until it listens on `port`."""
        env = self._cluster.environment()
        env.update(PATH=f"{self._home}/bin:{env['PATH']}", TMPDIR=str(self._home), ARGOCD_BINARY_NAME=name,
                   ARGOCD_FAKE_IN_CLUSTER="true", ARGOCD_GPG_ENABLED="false", ARGOCD_PLUGINSOCKFILEPATH=str(self._home / "bin"))
        process = procs.Process(name, argv, self._cluster.client().ns, self._home / f"{name}.log", env, self._home).start()
        self._undo.callback(lambda: print(f"--- {name}\n{process.tail(5)}"))
        self._undo.callback(process.kill)
        self._cluster.wait_for(lambda: process.check() or self._cluster.shell(f"ss -Hltn sport = {port}"), 120, name)
