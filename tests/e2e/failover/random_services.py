# SPDX-License-Identifier: Apache-2.0
"""A tenant's random Services and EndpointSlices."""

from tests.cluster.kube import ApiError

RANGES = ["0.0.0.0/0", " 10.1.2.3/8 ", "10.0.0.0/8", "::/0", "fd00::1/128"]


def random_service(rng, name, ports):
    annotations = {"metallb.io/allow-shared-ip": rng.choice(["a", "a", "b", ""]), "metallb.io/re-elect": str(rng.random())}
    spec = {"type": "LoadBalancer", "allocateLoadBalancerNodePorts": False, "selector": {"app": "tenant"},
            "ports": [{"name": f"p{port}", "port": port} for port in ports],
            "externalTrafficPolicy": rng.choice(["Local", "Cluster"]), "sessionAffinity": rng.choice(["None", "ClientIP"]),
            "ipFamilyPolicy": rng.choice(["SingleStack", "PreferDualStack"]),
            "loadBalancerSourceRanges": rng.sample(RANGES, rng.randrange(4))}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "annotations": annotations}, "spec": spec}


def random_slice(rng, name, ports, nodes):
    endpoints = [{"addresses": [f"10.99.0.{rng.randrange(1, 6)}"], "nodeName": rng.choice(nodes), "conditions": {"ready": True}}
                 for _ in range(rng.randrange(6))]
    return {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
            "metadata": {"name": name + rng.choice(["", "-b"]), "labels": {"kubernetes.io/service-name": name, "app": "tenant"}},
            "ports": [{"name": f"p{port}", "port": 8080} for port in ports], "endpoints": endpoints}


def random_write(rng, lab, nodes):
    """Creates or changes one of six Services or their EndpointSlices. Returns whether the API server accepted the change."""
    name, ports = f"s{rng.randrange(6)}", rng.sample([80, 81, 82, 83, 7947], rng.randrange(1, 4))
    obj = random_service(rng, name, ports) if rng.random() < 0.5 else random_slice(rng, name, ports, nodes)
    obj["metadata"]["namespace"] = lab.namespace
    try:
        if rng.random() < 0.1:
            lab.api.delete("Service", name, lab.namespace)
        if lab.api.get(obj["kind"], obj["metadata"]["name"], lab.namespace):
            lab.api.patch(obj["kind"], obj["metadata"]["name"], obj, lab.namespace)
        else:
            lab.api.create(obj)
    except ApiError as error:
        if error.status not in (404, 409, 422):  # a deletion in progress, or an invalid combination of fields
            raise
        return False
    return True
