# SPDX-License-Identifier: Apache-2.0
"""Objects of other owners that resemble ours, and that no command of the migration guide may change."""

import base64
import gzip
import json

from tests.e2e.lab import SYSTEM

OTHER_NAMESPACE = "net"  # The fixture `cluster` deletes it.


def _obj(version, kind, name, metadata, **rest):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": SYSTEM, **metadata}, **rest}


def _revision(release, namespace, status, manifest):
    """Returns a Secret in which Helm could have stored a revision."""
    content = {"name": release, "info": {"status": status}, "chart": {"metadata": {"name": release, "version": "1.0.0"}},
               "manifest": manifest, "version": 1, "namespace": namespace}
    encoded = base64.b64encode(gzip.compress(json.dumps(content, separators=(",", ":")).encode())).decode()
    labels = {"owner": "helm", "name": release, "status": status, "version": "1"}
    return _obj("v1", "Secret", f"sh.helm.release.v1.{release}.v1", {"namespace": namespace, "labels": labels}, stringData={"release": encoded})


def _objects(node):
    owner = {"apiVersion": "v1", "kind": "Node", "name": node["metadata"]["name"], "uid": node["metadata"]["uid"]}
    labels = {"app.kubernetes.io/name": "audio", "app.kubernetes.io/component": "speaker"}
    yield _obj("metallb.io/v1beta1", "Community", "of-another-release", {}, spec={"communities": [{"name": "own", "value": "64512:1"}]})
    yield _obj("v1", "Secret", "object-store", {"ownerReferences": [owner]}, stringData={"secretkey": "not for gossip"})
    yield _obj("v1", "Pod", "audio", {"labels": labels},
               spec={"nodeName": owner["name"], "terminationGracePeriodSeconds": 0, "containers": [{"name": "backend", "image": "backend"}]})
    yield _obj("policy/v1", "PodDisruptionBudget", "own", {"labels": {"app": "metallb"}}, spec={"maxUnavailable": 1, "selector": {"matchLabels": {"app": "none"}}})
    yield _revision("stuck", SYSTEM, "pending-upgrade", "")
    yield _revision("broken", SYSTEM, "failed", "")
    yield _revision("metallb", OTHER_NAMESPACE, "failed", "metallb.io/version: 0.1.0")


class Bystanders:
    """Creates the objects."""

    def __init__(self, cluster, node_name):
        self.cluster = cluster
        cluster.kubectl("create", "namespace", OTHER_NAMESPACE)
        self.created = [(obj["kind"], cluster.api.create(obj)["metadata"]) for obj in _objects(cluster.get("Node", node_name))]

    def assert_unchanged(self):
        def identity(metadata):
            return {key: metadata.get(key) for key in ("name", "uid", "labels", "annotations", "ownerReferences", "deletionTimestamp")}

        found = [(self.cluster.get(kind, metadata["name"], metadata["namespace"]) or {}).get("metadata", {}) for kind, metadata in self.created]
        changed = [(before["name"], identity(after)) for (_, before), after in zip(self.created, found) if identity(before) != identity(after)]
        assert not changed, changed
