# SPDX-License-Identifier: Apache-2.0
"""The data paths of cni.py, with an unprivileged pod on every node."""

import pytest

from tests.cluster import Cluster, cni, traffic, workloads
from tests.cluster.images import helper_images


@pytest.fixture(name="cluster", scope="module")
def _cluster():
    with Cluster(nodes=3, images=helper_images(), faults=False, overlay=True) as cluster:
        context = {"runAsNonRoot": True, "runAsUser": 65534, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}
        cluster.api.create(workloads.daemon_set("web", securityContext=context))
        cluster.api.create(workloads.service("web", type="NodePort", externalTrafficPolicy="Local", ipFamilyPolicy="PreferDualStack"))
        workloads.wait_ready(cluster, "web", 3, timeout=60)
        for node in cluster.nodes:
            for ip in node.plan.ip4, node.plan.ip6:
                cluster.wait_for(lambda: cluster.client().curl(ip, node_port(cluster)), 60, f"the NodePort on {ip}")
        yield cluster


def node_port(cluster):
    return cluster.get("Service", "web", "default")["spec"]["ports"][0]["nodePort"]


def pod_on(node):
    """Returns the name and the IPs of the node's pod."""
    (pod,) = (pod for pod in node.cluster.pods("default", app="web") if pod["spec"]["nodeName"] == node.name)
    return pod["metadata"]["name"], [item["ip"] for item in pod["status"]["podIPs"]]


def request(machine, ip, port, timeout=10):
    """Sends a request that is larger than the MTU. Returns the pod and the source IP that the pod saw, or None."""
    url = f"http://[{ip}]:{port}/" if ":" in ip else f"http://{ip}:{port}/"
    words = machine.ns.run(["curl", "-gsf", f"-m{timeout}", "-H", "Padding: " + "x" * 3000, url], check=False).stdout.split()
    return (words[0], words[1].removeprefix("::ffff:")) if words else None


def test_node_reaches_remote_pod_from_its_tunnel_ip(cluster):
    source, target, _ = cluster.nodes
    name, ips = pod_on(target)
    assert [request(source, ip, 8080) for ip in ips] == [(name, ip) for ip in cni.tunnel_ips(source.plan)]


def test_node_port_with_policy_local_works_from_other_nodes(cluster):
    source, *targets = cluster.nodes
    for target in targets:
        for ip, source_ip in (target.plan.ip4, source.plan.ip4), (target.plan.ip6, source.plan.ip6):
            assert request(source, ip, node_port(cluster)) == (pod_on(target)[0], source_ip)


def test_pod_traffic_is_masqueraded(cluster):
    source, target, _ = cluster.nodes
    text = workloads.run_script(cluster, "visitor", f"curl -sSf -m10 http://{target.plan.ip4}:{node_port(cluster)}/", node=source.name)
    assert text.split()[1] == f"::ffff:{source.plan.ip4}"


def test_network_policy_depends_on_the_source(cluster):
    source, target, _ = cluster.nodes
    with cni.network_policy(target, [cluster.plan.pod_cidr4, cluster.plan.pod_cidr6]):
        assert all(request(source, ip, 8080) for ip in pod_on(target)[1])
        assert not any(request(source, ip, node_port(cluster), 1) for ip in (target.plan.ip4, target.plan.ip6))


def test_direct_server_return_replies_from_every_node(cluster):
    vip, client = cluster.plan.pool4().split("-")[0], cluster.client()
    workloads.set_neighbors(cluster, [vip], cluster.node(1))
    with cni.direct_server_return([vip], {node: pod_on(node)[1][0] for node in cluster.nodes}), traffic.Sniffer(client.ns) as sniffer:
        with traffic.Load(client, [(vip, 80)]) as load:
            cluster.wait_for(lambda: len({item.backend for item in load.requests if item.ok}) == 3, 30, "replies from all pods")
    assert not load.failed()
    assert {traffic.mac_text(frame[6:12]) for _, frame in sniffer.frames if b"200 OK" in frame} == {node.mac for node in cluster.nodes}
