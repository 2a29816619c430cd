# SPDX-License-Identifier: Apache-2.0
"""A Service is pending before the installation, and the pool begins with the gateway and two other hosts."""

import ipaddress

from tests.cluster import traffic
from tests.e2e.install.bare import addresses, bare_fixture, service, workload  # noqa: F401
from tests.e2e.install.chart_lab import all_speakers_metallb_c, cluster_fixture, shell  # noqa: F401
from tests.e2e.lab import SYSTEM
from tests.e2e.layer2.other_hosts import configured_on
from tests.helm import chart

pytestmark = chart.requires_helm()


def test_pending_service_gets_a_working_ip(cluster):
    """Pod Security keeps the speakers from starting until the operator has allocated the gateway."""
    pool, client = cluster.plan.pool4(), cluster.client()
    *used, free = (str(ipaddress.ip_address(pool.split("-")[0]) + i) for i in range(4))
    helm, label = f"helm -n {SYSTEM}", f"kubectl label namespace {SYSTEM} --overwrite pod-security.kubernetes.io/enforce"
    for node in cluster.nodes:
        node.ns.ip(f"route add default via {used[0]} metric 500")
    workload(cluster, "web")
    service(cluster, "web")
    hosts = [configured_on(cluster.client(name), ip) for name, ip in zip(("gateway", "nas", "printer"), used)]
    with hosts[0], hosts[1], hosts[2], traffic.Sniffer(client.ns, protocol=traffic.ETH_P_ARP) as sniffer:
        shell(cluster, f"kubectl create namespace {SYSTEM} && {label}=baseline && {helm} install metallb $CHART "
                       f"--set 'ipAddressPools.local.addresses={{{pool}}}' --set 'l2Advertisements.local.ipAddressPools={{local}}'")
        assert cluster.wait_for(lambda: addresses(cluster, "web"), 120, "an IP") == used[:1]
        shell(cluster, f"{label}=privileged")
        cluster.wait_for(lambda: addresses(cluster, "web") == [free] and client.curl(free), 120, "a working IP")
        shell(cluster, f"{helm} upgrade metallb $CHART --reuse-values --set speaker.logLevel=debug --wait")
        shell(cluster, f"kubectl -n {SYSTEM} rollout status daemonset/metallb-speaker --timeout=120s")
        assert all_speakers_metallb_c(cluster) and addresses(cluster, "web") == [free] and client.curl(free)
        assert [len(set(client.arping(ip))) for ip in used] == [1, 1, 1]
    assert not [frame for ip in used for frame in sniffer.arp(ip) if cluster.node_of_mac(frame.sender_mac)]
