# SPDX-License-Identifier: Apache-2.0
"""Renumbering a pool: the steps of docs/how-to/pools.md, a new IPv6 prefix, and a pool on request on the freed range."""

import ipaddress
import json
import os
import pathlib
import time

from tests.e2e.cli.plugin import plugin
from tests.e2e.docs.steps import paste, step
from tests.e2e.ipam.services import allocation
from tests.e2e.lab import SHARING, SYSTEM, in_range


def set_addresses(lab, name, *addresses):
    lab.api.patch("IPAddressPool", name, {"spec": {"addresses": addresses}}, SYSTEM)


def test_guide(lab):
    first = ipaddress.ip_address(lab.cluster.plan.pool4().partition("-")[0])
    old, new = f"{first}-{first + 2}", f"{first + 4}-{first + 6}"
    env = {**lab.cluster.kubectl_env(), "PATH": f"{pathlib.Path(lab.cluster.kubectl_path).parent}:{os.environ['PATH']}"}
    client = lab.cluster.client()

    def follow(number):
        code = step("how-to/pools", "Renumber a pool", number)
        code = code.replace("192.168.1.240-192.168.1.242", old).replace("192.168.1.200-192.168.1.209", new)
        code = code.replace("--target-port=80", "--target-port=8080")
        paste(f'kubectl() {{ command kubectl -n {lab.namespace} "$@"; }}\n{code}', "bash", env)

    def assert_served(*vips):
        for _ in range(10):
            assert all(client.curl(vip) for vip in vips)
            time.sleep(0.2)

    lab.pool("local", [old])
    lab.l2()
    lab.backend("web")
    lab.service("web")
    (before,) = lab.wait_addresses("web")
    lab.wait_served(before)
    lab.wait_single_owner(before)
    follow(1)
    assert_served(before)
    follow(2)
    (after,) = lab.addresses("web-new")
    assert after == str(first + 4)
    lab.wait_served(after)
    lab.wait_single_owner(after)
    assert_served(before, after)
    for number in (4, 5):
        follow(number)
        assert_served(after)
    assert allocation(lab) == {"web": [], "web-new": [after]}


def test_new_ipv6_prefix(lab):
    lab.pool("lan", ["10.210.0.0/29", "fd00:210::/125"])
    services = {"gone": None, "z": None, "y": None, "web": {SHARING: "k"}, "tls": {SHARING: "k"}}
    for port, (name, annotations) in enumerate(services.items(), 80):
        lab.service(name, annotations, port=port, ipFamilyPolicy="PreferDualStack" if name == "y" else "RequireDualStack")
        lab.wait_addresses(name, 2)
    lab.api.delete("Service", "gone", lab.namespace)  # A reallocation would now change the IPv4 addresses.
    before = allocation(lab)

    pool = lab.api.get("IPAddressPool", "lan", SYSTEM)
    pool["spec"]["addresses"][1] = "fd00:211::/125"
    plan = json.loads(plugin(lab, "plan", "--cluster", "-", "-o", "json", stdin=json.dumps(pool)).stdout)
    predicted = {item["name"]: item["addresses"] for item in plan["services"]}
    assert {name: ips[0] for name, ips in predicted.items()} == {name: ips[0] for name, ips in before.items()}
    assert all(in_range(ips[1], "fd00:211::/125") for ips in predicted.values()) and predicted["web"] == predicted["tls"]
    set_addresses(lab, "lan", *pool["spec"]["addresses"])
    lab.wait(lambda: allocation(lab) == predicted, 20, "the predicted IPs")

    set_addresses(lab, "lan", "10.210.0.0/29", "fd00:210::/125")
    lab.wait(lambda: allocation(lab) == before, 20, "the previous IPs")


def test_pool_on_request_takes_no_running_service(lab):
    lab.pool("lan", ["10.212.0.0/30"])
    lab.service("shop")
    lab.wait_addresses("shop")
    set_addresses(lab, "lan", "10.212.1.0/30")
    lab.wait(lambda: lab.addresses("shop") == ["10.212.1.0"], 20, "the new IP")
    lab.pool("fixed", ["10.212.0.0/30"], autoAssign=False)
    lab.service("asked", loadBalancerIP="10.212.0.1")
    lab.wait_addresses("asked")
    assert lab.addresses("shop") == ["10.212.1.0"]


def test_undo_in_a_pool_on_request(lab):
    """The Service got its IP before the pool's autoAssign became false."""
    lab.pool("lan", ["10.213.0.0/30"])
    lab.service("shop")
    before = lab.wait_addresses("shop")
    lab.pool("other", ["10.213.2.0/30"])
    lab.api.patch("IPAddressPool", "lan", {"spec": {"autoAssign": False}}, SYSTEM)
    set_addresses(lab, "lan", "10.213.1.0/30")
    lab.wait(lambda: lab.addresses("shop") == ["10.213.2.0"], 20, "an IP of the other pool")
    set_addresses(lab, "lan", "10.213.0.0/30")
    lab.wait(lambda: lab.addresses("shop") == before, 20, "the previous IP")
