# SPDX-License-Identifier: Apache-2.0
"""linkBandwidth: the router weights the ECMP paths of a Service with externalTrafficPolicy Local by ready pods per
node.
"""

import json
import re

from tests.e2e.bgp.bgp_lab import POOL4, host_prefix, paths, peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.lab import pod_ready


def add_pods(lab, node, names):
    """Creates additional backend pods on a node."""
    template = lab.api.get("Deployment", "web", lab.namespace)["spec"]["template"]
    spec = {key: value for key, value in template["spec"].items() if key != "affinity"}
    for name in names:
        meta = {"name": name, "namespace": lab.namespace, "labels": {"app": "web"}}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": {**spec, "nodeName": node.name}}
        lab.api.create(pod)
    lab.wait(
        lambda: all(pod_ready(lab.api.get("Pod", name, lab.namespace)) for name in names), 30, f"{names} on {node.name}"
    )


def bandwidths(frr, prefix):
    """Returns the advertised link bandwidth in Mbit/s, by next hop."""
    found = {}
    for path in paths(frr, prefix):
        text = path.get("extendedCommunity", {}).get("string", "")
        rate = re.search(r"LB:\d+:\d+ \(([\d.]+) Mbps\)", text)
        found[path["nexthops"][0]["ip"]] = float(rate[1]) if rate else None
    return found


def weights(frr, address):
    """Returns the next hop weights in the router's kernel."""
    routes = json.loads(frr.machine.run(["ip", "-json", "-4", "route", "show", address]).stdout or "[]")
    return {hop["gateway"]: hop["weight"] for route in routes for hop in route.get("nexthops", [])}


def test_weights_follow_ready_pods(lab, router):
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    lab.pool("routed", [POOL4])
    lab.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"], "linkBandwidth": "ReadyPods"})
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web", externalTrafficPolicy="Local")
    (address,) = lab.wait_addresses("web")
    wait_sessions(lab, frr)
    prefix = host_prefix(address)
    nodes = [node.plan.ip4 for node in lab.cluster.nodes]
    lab.wait(lambda: bandwidths(frr, prefix) == dict.fromkeys(nodes, 1.0), 10, f"one pod each: {paths(frr, prefix)}")
    add_pods(lab, lab.cluster.nodes[0], ["web-a", "web-b"])
    expected = dict(zip(nodes, (3.0, 1.0, 1.0)))
    lab.wait(lambda: bandwidths(frr, prefix) == expected, 15, "three pods on the first node")

    def weighted():
        """Checks the weights of the kernel route, which FRR updates shortly after its BGP table."""
        first, second, third = (weights(frr, address).get(node, 0) for node in nodes)
        return second and second == third and 2.8 < first / second < 3.2

    lab.wait(weighted, 5, "three times the traffic for the first node")
    print(f"advertised {bandwidths(frr, prefix)} Mbit/s, weights in the kernel {weights(frr, address)}")
