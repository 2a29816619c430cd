# SPDX-License-Identifier: Apache-2.0
"""Services shaped like those of Gateway API controllers, with the annotation from the guide. The controllers do not run."""

import pytest
import yaml

from tests.kubeadm import docs

LOCAL = {"externalTrafficPolicy": "Local"}
PREFER_DUAL = {"ipFamilyPolicy": "PreferDualStack"}
HTTP = {"name": "http", "port": 80, "targetPort": 8080}
SHAPES = {
    "envoy-gateway": {**LOCAL, "ports": [HTTP, {**HTTP, "name": "http3", "protocol": "UDP"}]},
    "istio": {**PREFER_DUAL, "ports": [{"name": "status-port", "port": 15021}, {**HTTP, "appProtocol": "http"}]},
    "nginx-gateway-fabric": {**LOCAL, **PREFER_DUAL, "ports": [HTTP]},
    "traefik": {"ports": [HTTP, {"name": "websecure", "port": 443, "targetPort": 8443}]},
}


def request(*ips):
    """Returns the annotations of the guide's Gateway, for these IPs."""
    gateway = yaml.safe_load(docs.yaml_example("how-to/gateway-api", "Give a Gateway a fixed address"))
    (key,) = gateway["spec"]["infrastructure"]["annotations"]
    return {key: ",".join(ips)}


def allocated(lab, name):
    return next(each for each in lab.get(name)["status"]["conditions"] if each["type"] == "metallb.io/Allocated")


@pytest.fixture(name="vips")
def _vips(lab):
    """Creates the proxy's pod, and a pool that is used only on request. Returns the pool's IPv4 and IPv6 addresses."""
    plan = lab.cluster.plan
    four, six = ([pool(index, 1).split("-")[0] for index in range(8, 12)] for pool in (plan.pool4, plan.pool6))
    lab.pool(addresses=[f"{ips[0]}-{ips[-1]}" for ips in (four, six)], autoAssign=False)
    lab.l2()
    lab.backend("proxy", replicas=1)
    return four, six


def test_fixed_address(lab, vips):
    for (name, shape), vip in zip(SHAPES.items(), vips[0]):
        lab.service(name, request(vip), selector={"app": "proxy"}, **shape)
        assert lab.wait_addresses(name) == [vip]
        assert allocated(lab, name)["reason"] == "Allocated"
        lab.wait_served(vip)


def test_request_changes_between_families(lab, vips):
    (four, *_), (six, *_) = vips
    lab.service("web", request(six), selector={"app": "proxy"}, **SHAPES["nginx-gateway-fabric"])
    for ips in [six], [four, six], [four]:
        lab.api.patch("Service", "web", {"metadata": {"annotations": request(*ips)}}, lab.namespace)
        lab.wait(lambda ips=ips: sorted(lab.addresses("web")) == sorted(ips), 20, f"the IPs {ips}")
        for ip in ips:
            lab.wait_served(ip)


def test_istio_with_gateway_addresses(lab, vips):
    """Istio copies the Gateway's address to loadBalancerIP."""
    vip = vips[0][0]
    lab.service("web", selector={"app": "proxy"}, loadBalancerIP=vip, **SHAPES["istio"])
    assert lab.wait_addresses("web") == [vip]
    lab.wait_served(vip)
