# SPDX-License-Identifier: Apache-2.0
"""A cluster with the image from hack/image but nothing installed, and the objects of an existing MetalLB installation."""

import hashlib
import pathlib

import pytest

from tests.cluster import Cluster
from tests.cluster.images import IMAGE_CONFIG, PROJECT, build_directory, built_image, helper_images, host_image
from tests.e2e.lab import SYSTEM, ingress_of
from tests.support import sanitizers
from tests.support.gossip.peers import build_mlpeer

ROOT = pathlib.Path(PROJECT)


def bare_images():
    """Returns our image, the test images, and stand-ins for MetalLB's images."""
    old = {"/speaker": str(ROOT / "tests/e2e/install/fake_metallb_speaker.py"), "/mlpeer": build_mlpeer()}
    return {
        "metallb-c": {**host_image(), **IMAGE_CONFIG} if sanitizers.is_used(build_directory()) else built_image(),
        "speaker": {"files": old, "entrypoint": ["/usr/bin/python3", "-I", "/speaker"]},
        "frr-k8s": {"files": {"/frr-k8s": str(ROOT / "tests/e2e/install/fake_frr_k8s.py")}, "entrypoint": ["/usr/bin/python3", "-I", "/frr-k8s"]},
        "controller": {"files": {}, "entrypoint": ["/usr/bin/sleep", "infinity"]},
        **helper_images(),
    }


def bare_cluster(other_images):
    """Returns a cluster with bare_images(), unless `other_images` replaces them."""
    return Cluster(nodes=2, images=bare_images() | other_images, faults=False)


@pytest.fixture(name="bare", scope="module")
def bare_fixture():
    with bare_cluster({}) as cluster:
        yield cluster


def workload(cluster, name, replicas=2):
    """Creates a Deployment of HTTP servers in the default namespace."""
    probe = {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1}
    container = {"name": "backend", "image": "backend", "readinessProbe": probe}
    template = {
        "metadata": {"labels": {"app": name}},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [container]},
    }
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    meta = {"name": name, "namespace": "default"}
    cluster.api.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": spec})


def service(cluster, name, address=None, app="web", namespace="default", **fields):
    """Creates a Service with these further fields of its spec. Writes `address` to its status, as MetalLB's controller would."""
    spec = {"type": "LoadBalancer", "selector": {"app": app}, "ports": [{"port": 80, "targetPort": 8080}], **fields}
    meta = {"name": name, "namespace": namespace}
    cluster.api.create({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec})
    if address:
        status = {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}
        cluster.api.patch("Service", name, status, namespace, "status")
        patch = {"metadata": {"annotations": {"metallb.universe.tf/ip-allocated-from-pool": "old"}}}
        cluster.api.patch("Service", name, patch, namespace)


def addresses(cluster, name):
    return ingress_of(cluster.get("Service", name, "default"))


def custom(cluster, kind, name, spec):
    meta = {"name": name, "namespace": SYSTEM}
    cluster.api.create({"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": meta, "spec": spec})


def preassigned_ips(cluster, count):
    """Returns `count` IPs from the middle of the LAN's range, which an allocator would not pick by coincidence."""
    base, _, last = cluster.plan.pool4(10, count).partition("-")[0].rpartition(".")
    return [f"{base}.{int(last) + i}" for i in range(count)]


def elected(cluster, address):
    """Returns the node that wins MetalLB's election for a VIP when all nodes run a speaker."""
    names = [node.name for node in cluster.nodes]
    return min(names, key=lambda name: hashlib.sha256(f"{name}#{address}".encode()).digest())
