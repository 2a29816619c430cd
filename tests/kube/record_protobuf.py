#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records a real API server's JSON and protobuf encodings of the same objects.

usage: tests/kube/record_protobuf.py    (KUBEBUILDER_ASSETS selects the version)

Writes lists of Services, EndpointSlices and Nodes, watch events and an error response to tests/vectors/protobuf/. File
names start with the server version.
"""

import pathlib
import subprocess
import sys
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.bench.scale import post_slice, slices_path
from tests.cluster import Cluster
from tests.cluster.images import PROJECT

ENCODINGS = {"json": "application/json", "pb": "application/vnd.kubernetes.protobuf"}
TIME = "2026-12-24T10:00:00Z"


def make_objects(api):
    """Creates objects that cover every field that this project reads, and some that it ignores."""
    meta = {"name": "full", "namespace": "default", "labels": {"app": "full", "empty": ""}, "annotations": {"metallb.io/address-pool": "ä\nb"}}
    ports = [{"name": "http", "port": 80}, {"name": "dns", "port": 53, "protocol": "UDP", "targetPort": "dns"}]
    spec = {"type": "LoadBalancer", "selector": {"app": "full"}, "ports": ports, "sessionAffinity": "ClientIP"}
    spec |= {"loadBalancerIP": "192.0.2.7", "externalTrafficPolicy": "Local", "loadBalancerClass": "example.org/lb"}
    api.create({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": spec})
    condition = {"type": "metallb.io/Assigned", "status": "True", "reason": "Fine", "message": "", "lastTransitionTime": TIME, "observedGeneration": 3}
    status = {"loadBalancer": {"ingress": [{"ip": "192.0.2.7"}, {"hostname": "lb.example.org"}]}, "conditions": [condition]}
    api.patch("Service", "full", {"status": status}, "default", "status")
    bare = {"name": "bare", "namespace": "default"}
    api.create({"apiVersion": "v1", "kind": "Service", "metadata": bare, "spec": {"clusterIP": "None", "ports": [{"port": 1}]}})
    path = slices_path(api, "default")
    conditions = ({"ready": True, "serving": True, "terminating": False}, {"ready": False}, {})
    endpoints = [
        {"addresses": [f"10.0.0.{n}"], "conditions": c, "nodeName": f"node{n}", "topology": {"kubernetes.io/hostname": f"node{n}", "zone": "a"}}
        for n, c in enumerate(conditions)
    ]
    named = {"name": "full-1", "labels": {"kubernetes.io/service-name": "full"}}
    post_slice(api, path, {"kind": "EndpointSlice", "metadata": named, "addressType": "IPv4", "endpoints": endpoints, "ports": [{"port": 8080}]})
    post_slice(api, path, {"kind": "EndpointSlice", "metadata": {"name": "empty"}, "addressType": "IPv6", "endpoints": []})
    spec = {"podCIDRs": ["10.1.0.0/24", "fd00::/64"], "podCIDR": "10.1.0.0/24", "unschedulable": True}
    api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node0", "labels": {"zone": "a"}}, "spec": spec})
    seen = {"lastHeartbeatTime": TIME, "lastTransitionTime": TIME, "reason": "Fine", "message": "fine"}
    conditions = [{"type": "NetworkUnavailable", "status": "True", **seen}, {"type": "Ready", "status": "True", **seen}]
    addresses = [{"type": "InternalIP", "address": "10.0.0.1"}, {"type": "ExternalIP", "address": "2001:db8::1"}, {"type": "Hostname", "address": "node0"}]
    status = {"conditions": conditions, "addresses": addresses, "capacity": {"cpu": "4"}, "images": [{"names": ["image"], "sizeBytes": 1}]}
    api.patch("Node", "node0", {"status": status}, subresource="status")
    return path


def fetch(cluster, path, encoding, params, out):
    """Saves a raw response. A watch is read until the server closes it."""
    keys = ["--cacert", cluster.pki.path("ca.crt"), "--cert", cluster.pki.path("admin.crt"), "--key", cluster.pki.path("admin.key")]
    url = f"{cluster.plan.api_url()}{path}?{urllib.parse.urlencode(params)}"
    subprocess.run(["curl", "-s", *keys, "-H", f"Accept: {ENCODINGS[encoding]}", "-o", out, url], check=True)


def main():
    with Cluster(nodes=0, images={}) as cluster:
        api = cluster.api
        cluster.control_plane.stop_controllers()
        slices = make_objects(api)
        version = ".".join(map(str, cluster.control_plane.version))
        out = pathlib.Path(PROJECT, "tests/vectors/protobuf")
        out.mkdir(parents=True, exist_ok=True)
        before = api.request("GET", "/api/v1/namespaces/default/services")["metadata"]["resourceVersion"]
        api.patch("Service", "full", {"metadata": {"labels": {"app": "other"}}}, "default")
        api.delete("Service", "bare", "default")
        watch = {"watch": "true", "resourceVersion": before, "timeoutSeconds": "1"}
        services = "/api/v1/namespaces/default/services"
        for encoding in ENCODINGS:
            for name, path, params in (
                ("services", services, {"limit": "1"}),
                ("endpointslices", slices, {}),
                ("nodes", "/api/v1/nodes", {}),
                ("watch", services, watch),
                ("bad-request", services, {"fieldSelector": "spec.ports=1"}),
            ):
                fetch(cluster, path, encoding, params, out / f"{version}-{name}.{encoding}")


if __name__ == "__main__":
    main()
