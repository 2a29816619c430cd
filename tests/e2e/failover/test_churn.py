# SPDX-License-Identifier: Apache-2.0
"""Random input from a compromised node and from a tenant, with all data plane features on.

The soak run uses the build with ASan and UBSan, where a memory error ends the process.
"""

import os
import random
import signal

from tests.cluster.kube import ApiError
from tests.e2e.data_plane.raw_frames import keep_connections_fixture  # noqa: F401
from tests.e2e.failover.outside_host import CompromisedNode, random_record
from tests.e2e.lab import wait_installed

RECORDS, WRITES = (16000, 1000) if os.environ.get("METALLB_SOAK") else (3000, 150)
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


def test_random_records_and_objects(lab, keep_connections):
    """No process exits, and another Service is served once the node's real speaker is back."""
    cluster, rng, record_rng = lab.cluster, random.Random(1), random.Random(2)
    lab.pool(addresses=[cluster.plan.pool4(0, 5), cluster.plan.pool6(0, 5)])
    lab.l2(spreadConnections=True)
    lab.custom("BGPAdvertisement", "bgp", {})
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web")
    (vip,) = lab.wait_addresses("web")
    lab.wait_served(vip)
    vips = [pool(offset, 1).split("-")[0] for pool in (cluster.plan.pool4, cluster.plan.pool6) for offset in range(5)]
    names, compromised = [*(node.name for node in cluster.nodes), "ghost"], cluster.nodes[-1]

    def processes():
        speakers = [lab.speaker(node.name) for node in cluster.nodes[:-1]]
        return {item and item["pid"] for item in speakers + lab.operator_containers()}

    before, stopped, writes = processes(), lab.speaker(compromised.name)["pid"], 0

    def send_enough():
        nonlocal writes
        writes += random_write(rng, lab, names)
        assert processes() == before
        return writes >= WRITES and attacker.applied >= RECORDS

    os.kill(stopped, signal.SIGSTOP)
    try:
        with CompromisedNode(cluster, compromised, lambda: random_record(record_rng, names, vips)) as attacker:
            cluster.wait_for(send_enough, 600, "the records and writes", interval=0.03)
    finally:
        if (speaker := lab.speaker(compromised.name)) and speaker["pid"] == stopped:  # unless it has failed its liveness probe
            cluster.signal_container(speaker)
        cluster.kubectl("-n", lab.namespace, "delete", "endpointslices", "-l", "app=tenant")
    lab.wait(lambda: (lab.speaker(compromised.name) or {}).get("pid", stopped) != stopped, 120, "a new speaker")
    wait_installed(cluster)
    lab.wait_single_owner(vip)
    lab.wait(lambda: cluster.client().curl(vip), 60, "an HTTP reply")
    assert processes() == before
