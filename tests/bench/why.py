# SPDX-License-Identifier: Apache-2.0
"""Measures `kubectl metallb why` beside many unrelated Services, each with an EndpointSlice.

    python3 -m tests.bench.why [--runs N] [SERVICES]

The unrelated Services are first of type ClusterIP, and then of type LoadBalancer with a VIP and a ServiceL2Status. They are
written straight to etcd, and only the API server runs during the measurement. Prints one JSON object per result.
"""

import argparse
import copy
import ipaddress
import subprocess
import time

from tests.cluster import Cluster
from tests.cluster.images import build_directory, find_program
from tests.e2e.lab import SYSTEM, Lab, install
from tests.e2e.stored import store
from tests.results import print_result


def renamed(obj, name):
    result = copy.deepcopy(obj)
    result["metadata"]["name"] = name
    del result["metadata"]["resourceVersion"]
    return result


def unrelated(lab, count, with_vips):
    """Returns {etcd key: object} for copies of the Service "web"."""
    web, namespace, objects = lab.get("web"), lab.namespace, {}
    (slice_,) = lab.api.list("EndpointSlice", namespace, labelSelector="kubernetes.io/service-name=web")
    slice_ |= {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice"}  # A list of a built-in kind omits them.
    (status,) = lab.api.list("ServiceL2Status", SYSTEM, labelSelector="metallb.io/service-name=web")
    for number in range(count):
        name, cluster_ip = f"s{number}", str(ipaddress.ip_address("10.96.1.0") + number)
        service = objects[f"services/specs/{namespace}/{name}"] = renamed(web, name)
        service["spec"].update(clusterIP=cluster_ip, clusterIPs=[cluster_ip])
        managed = {"ipaddress.kubernetes.io/ip-family": "IPv4", "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"}
        objects[f"ipaddresses/{cluster_ip}"] = {
            "apiVersion": "networking.k8s.io/v1", "kind": "IPAddress", "metadata": {"name": cluster_ip, "labels": managed},
            "spec": {"parentRef": {"group": "", "resource": "services", "namespace": namespace, "name": name}}}
        own = objects[f"endpointslices/{namespace}/{name}"] = renamed(slice_, name)
        own["metadata"]["labels"]["kubernetes.io/service-name"] = name
        if with_vips:
            ingress = service["status"]["loadBalancer"]["ingress"][0]
            ingress["ip"] = str(ipaddress.ip_address(ingress["ip"]) + 1 + number)
            own = objects[f"metallb.io/servicel2statuses/{SYSTEM}/{name}"] = renamed(status, name)
            own["metadata"]["labels"]["metallb.io/service-name"] = own["status"]["serviceName"] = name
        else:
            service["spec"].update(type="ClusterIP", allocateLoadBalancerNodePorts=None, externalTrafficPolicy=None)
            service["status"] = {}
    return objects


def measure(lab, name, summary):
    """Returns {(metric, unit): value} for one run. GNU time keeps this process's memory out of the peak RSS."""
    argv = ["/usr/bin/time", "-f", "%U %S %M", find_program(build_directory(), "kubectl-metallb"), "why", f"{lab.namespace}/{name}"]
    start = time.monotonic()
    result = subprocess.run(argv, env=lab.cluster.kubectl_env(), capture_output=True, text=True, check=False)
    elapsed = time.monotonic() - start
    assert result.stdout.startswith(f"{lab.namespace}/{name} {summary}") and "\n?" not in result.stdout, result
    user, system, kib = map(float, result.stderr.splitlines()[-1].split())
    return {("CPU time", "s"): user + system, ("peak RSS", "MiB"): kib / 1024, ("elapsed time", "s"): elapsed}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("services", nargs="?", type=int, default=20000)
    options = parser.parse_args()
    with Cluster(nodes=3, faults=False) as cluster:
        install(cluster)
        lab = Lab(cluster)
        lab.pool("pool", [cluster.plan.pool4(count=options.services + 2)])
        lab.l2()
        lab.backend("web", replicas=3)
        lab.service("web", allocateLoadBalancerNodePorts=False)
        lab.service("pending", {"metallb.io/address-pool": "none"})
        # A speaker creates the object first, and then writes its status.
        lab.wait(lambda: any("status" in item for item in lab.api.list("ServiceL2Status", SYSTEM)), 60, "the announcement")
        lab.wait(lambda: lab.get("pending")["status"].get("conditions"), 60, "the pending Service's condition")
        cluster.control_plane.stop_controllers()
        for node in cluster.nodes:
            node.kill()
        lab.service("unseen")
        for kind in "ClusterIP", "LoadBalancer":
            store(cluster, unrelated(lab, options.services, kind == "LoadBalancer"))
            for name, title, summary in (("web", "announced", "is announced"), ("pending", "pending", "has no external IP"),
                                         ("unseen", "pending without an operator", "has no external IP")):
                runs = [measure(lab, name, summary) for _ in range(options.runs)]
                for metric, unit in runs[0]:
                    label = f"{options.services} {kind} Services, {title}: {metric}"
                    print_result("why", label, unit, [run[metric, unit] for run in runs])


if __name__ == "__main__":
    main()
