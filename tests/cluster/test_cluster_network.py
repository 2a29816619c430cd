# SPDX-License-Identifier: Apache-2.0
"""Services reach their backends, wherever the connection enters and wherever the backend runs."""

import time

import pytest

from tests.cluster import traffic, workloads


def addresses(cluster):
    return [cluster.plan.pool4().split("-", maxsplit=1)[0], cluster.plan.pool6().split("-", maxsplit=1)[0]]


@pytest.fixture(scope="module", name="web")
def _web(cluster):
    """Three backends behind a dual-stack Service whose VIPs resolve to node1."""
    cluster.apply(workloads.deployment("web"), workloads.service("web", ipFamilyPolicy="PreferDualStack"))
    workloads.wait_ready(cluster, "web", 3)
    workloads.publish(cluster, "web", addresses(cluster), cluster.node(1))
    for address in addresses(cluster):
        cluster.wait_for(lambda a=address: cluster.client().curl(a), 10, f"a response from {address}")
    yield "web"
    workloads.remove(cluster, "web")


def responding_backends(cluster, address, count=24):
    """Returns the names of the backends that responded."""
    responses = [cluster.client().curl(address) for _ in range(count)]
    assert None not in responses
    return {text.split()[0] for text in responses}


def test_all_backends_respond(cluster, web):
    for address in addresses(cluster):
        seen = responding_backends(cluster, address)
        assert len(seen) == 3, f"{web} behind {address}: {seen}"


def test_cluster_ip_works_from_nodes_and_pods(cluster, web):
    address = cluster.get("Service", web, "default")["spec"]["clusterIP"]
    for node in cluster.nodes:
        assert web in node.ns.run(["curl", "-sf", "-m", "3", f"http://{address}/"]).stdout
    text = workloads.run_script(cluster, "visitor", f"for i in 1 2 3 4 5 6; do curl -sSf -m 3 http://{address}/ 2>&1; done")
    assert len([line for line in text.splitlines() if line.startswith(web)]) == 6, text


def test_local_policy_uses_local_backends_and_preserves_source_ip(cluster, web):
    pods = {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in cluster.pods("default", app=web)}
    node, client = cluster.node(next(iter(pods.values()))), cluster.client()
    address = addresses(cluster)[0]
    cluster.api.patch("Service", web, {"spec": {"externalTrafficPolicy": "Local"}}, "default")
    workloads.set_neighbors(cluster, [address], node)

    def only_local():
        seen = [text.split() for text in (client.curl(address, timeout=1) for _ in range(8)) if text]
        return {(pods[name], source) for name, source, _port in seen} == {(node.name, f"::ffff:{client.ip4}")}

    cluster.wait_for(only_local, 10, "only local backends, with the client's source IP")
    cluster.api.patch("Service", web, {"spec": {"externalTrafficPolicy": "Cluster"}}, "default")
    workloads.set_neighbors(cluster, [address], cluster.node(1))
    # Until kube-proxy has seen the change, a node without a local backend drops the requests.
    cluster.wait_for(lambda: client.curl(address, timeout=1), 10, "a reply through node1")
    cluster.wait_for(lambda: len(responding_backends(cluster, address)) == 3, 10, "responses from all backends")


def test_load_measures_an_outage(cluster, web):
    """During a link outage, traffic.Load records failed requests, and its longest_gap() matches the outage's length."""
    address = addresses(cluster)[0]
    node = cluster.node(1)
    with traffic.Load(cluster.client(), [(address, 80)], rate=40, timeout=0.5) as load:
        time.sleep(0.5)
        node.partition()
        time.sleep(1.5)
        node.heal()
        cluster.wait_for(lambda: load.requests and load.requests[-1].ok, 10, f"{web} to recover")
    assert load.failed()
    assert 1.2 < load.longest_gap() < 4


def test_probes_and_sniffer(cluster):
    node = cluster.node(3)
    with traffic.NdpProbe(cluster.client(), [node.plan.ip6]) as probe:
        time.sleep(0.4)
        assert probe.owner(node.plan.ip6) == {node.mac}
    with traffic.Sniffer(cluster.client("watcher").ns) as sniffer:
        with traffic.ArpProbe(cluster.client(), [node.plan.ip4]) as probe:
            time.sleep(0.4)
            assert probe.owner(node.plan.ip4) == {node.mac}
    assert probe.longest_gap(node.plan.ip4) < 2
    requests = [frame for frame in sniffer.arp(cluster.client().ip4) if frame.target_ip == node.plan.ip4]
    assert len(requests) > 20
