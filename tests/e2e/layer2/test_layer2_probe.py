# SPDX-License-Identifier: Apache-2.0
"""The conflict probe finds only real hosts, and disturbs none."""

import contextlib

import pytest

from tests.cluster import traffic
from tests.e2e.layer2.other_hosts import configured_on, interface_mac

SUPPRESSED = "AnnouncementSuppressed"


def first_ips(lab):
    return [text.split("-")[0] for text in (lab.cluster.plan.pool4(), lab.cluster.plan.pool6())]


def expose(lab, ips):
    lab.pool()
    lab.l2(conflictPolicy="Yield")
    lab.backend("web", replicas=1)
    lab.service("web", ipFamilyPolicy="RequireDualStack")
    assert lab.wait_addresses("web", 2) == ips


def wait_suppressed(lab, ips, mac):
    for ip in ips:
        lab.wait(lambda ip=ip: [e for e in lab.events("web", SUPPRESSED) if ip in e["message"] and mac in e["message"]], 20, f"an Event about {ip}")


@contextlib.contextmanager
def cached_by_the_switch(lab, host, ips):
    """Enables ARP and NDP suppression on the host's port, with entries that map the IPs to the host."""
    switch, client, mac = lab.cluster.lan.ns, lab.cluster.client(), interface_mac(host)
    with contextlib.ExitStack() as undo:
        switch.ip(f"link set {host.port} type bridge_slave neigh_suppress on")
        undo.callback(switch.ip, f"link set {host.port} type bridge_slave neigh_suppress off")
        host.arping(client.ip4)  # The switch replies only if it knows the port of the MAC address.
        for ip in ips:
            switch.ip(f"neigh replace {ip} lladdr {mac} dev br0 nud permanent")
            undo.callback(switch.ip, f"neigh del {ip} dev br0")
        assert set(client.arping(ips[0])) == set(client.ndisc(ips[1])) == {mac}
        if not client.run(["arping", "-0", "-c", "1", "-w", "1", "-I", "eth0", ips[0]], check=False).stdout.count(mac):
            pytest.skip("this kernel's bridge does not reply to ARP probes")
        yield mac


def test_a_switch_cache_is_no_host(lab):
    ips = first_ips(lab)
    with cached_by_the_switch(lab, lab.cluster.client("previous"), ips):
        expose(lab, ips)
        lab.wait(lambda: lab.events("web", "nodeAssigned") or lab.events("web", SUPPRESSED), 20, "the probes' results")
        assert lab.events("web", SUPPRESSED) == []
    for ip in ips:
        lab.wait_single_owner(ip)
    assert lab.events("web", SUPPRESSED) == []


def test_a_host_behind_a_switch_cache_keeps_its_ips(lab):
    host, ips = lab.cluster.client("cached"), first_ips(lab)
    with cached_by_the_switch(lab, host, ips) as mac, configured_on(host, *ips):
        expose(lab, ips)
        wait_suppressed(lab, ips, mac)
        assert lab.events("web", "nodeAssigned") == []


def test_other_hosts_see_probes_only_for_the_vip(lab):
    """The host is a router with Linux's proxy ARP, which would look like a proxy to requests from a node IP."""
    router, ips = lab.cluster.client("gateway"), first_ips(lab)
    router.ns.ip("link add wan type veth peer name isp", "link set isp up", "link set wan up", "route add default dev wan")
    router.ns.sysctl(net__ipv4__conf__eth0__proxy_arp=1, net__ipv4__conf__eth0__forwarding=1)
    try:
        with configured_on(router, *ips), traffic.Sniffer(lab.cluster.client().ns, protocol=traffic.ETH_P_ARP) as sniffer:
            expose(lab, ips)
            wait_suppressed(lab, ips, interface_mac(router))
    finally:
        router.ns.ip("link del wan")
    assert {item.target_ip for item in sniffer.arp("0.0.0.0")} == {ips[0]}
