# SPDX-License-Identifier: Apache-2.0
"""Renders the custom resources in the values, and compares the chart's checks with those of the webhook."""

import json
import re

import pytest

from tests.helm.chart import ChartError, both_helms, objects, requires_helm, run
from tests.helm.inputs import resources, validate

pytestmark = requires_helm()

VALUES = {
    "ipAddressPools": {"lan": {"addresses": ["192.0.2.0/28"], "autoAssign": False, "labels": {"tier": 1}},
                       "wan": {"addresses": ["2001:db8::/120"], "avoidBuggyIPs": None, "annotations": {"note": "text"}}},
    "l2Advertisements": {"all": {}, "removed": None},
    "bgpAdvertisements": {"tiered": {"ipAddressPoolSelectors": [{"matchLabels": {"tier": "1"}}], "communities": ["local"]}},
    "bgpPeers": {"tor": {"myASN": 4200000001, "peerASN": 64513, "peerAddress": "192.0.2.99", "bfdProfile": "fast"}},
    "bfdProfiles": {"fast": {"receiveInterval": 100}},
    "communities": {"known": {"communities": [{"name": "local", "value": "65535:65281"}]}},
}


@both_helms
def test_every_kind(helm):
    found = resources(VALUES, helm=helm)
    assert set(found) == {"lan", "wan", "all", "tiered", "tor", "fast", "known"}
    assert not validate(*found.values())
    assert found["lan"]["spec"] == {"addresses": ["192.0.2.0/28"], "autoAssign": False}
    assert found["wan"]["spec"] == {"addresses": ["2001:db8::/120"]}
    assert json.dumps(found["tor"]["spec"], sort_keys=True) == json.dumps(VALUES["bgpPeers"]["tor"], sort_keys=True)
    assert found["lan"]["metadata"]["labels"]["tier"] == "1" and found["wan"]["metadata"]["annotations"]["note"] == "text"
    counts = {name: obj["metadata"]["annotations"]["metallb.io/revision-count"] for name, obj in found.items()}
    assert counts == dict.fromkeys(found, "7")
    assert {obj["metadata"]["annotations"]["metallb.io/revision-pools"] for obj in found.values()} == {"lan=192.0.2.0/28 wan=2001:db8::/120"}


def test_argo_cd_prunes_only_after_a_confirmation():
    for name, obj in resources(VALUES).items():
        assert "Prune=confirm" in obj["metadata"]["annotations"]["argocd.argoproj.io/sync-options"].split(","), name


def test_revision_depends_only_on_the_resources():
    def revision(change):
        (label,) = {obj["metadata"]["labels"]["metallb.io/revision"] for obj in resources(VALUES | change).values()}
        return label

    assert revision({}) == revision({"image": {"tag": "2"}}) != revision({"bfdProfiles": {"fast": {}}})


@both_helms
def test_template_includes_every_crd(helm):
    """A tool that prunes would otherwise delete the CRDs of MetalLB, and with them the pools."""
    def crds(*args, values=None):
        return {obj["metadata"]["name"] for obj in objects(run(*args, values=values, helm=helm)) if obj["kind"] == "CustomResourceDefinition"}

    assert crds() == crds("--include-crds") > {f"{key.lower()}.metallb.io" for key in VALUES}
    assert crds("--is-upgrade") == crds("--api-versions=metallb.io/v1beta1/IPAddressPool") == crds()
    assert crds(values={"crds": None}) == crds(values={"crds": {"enabled": None}}) == crds()
    assert not crds("--include-crds", values={"crds": {"enabled": False}})


def test_helm_deletes_no_crd():
    """Helm 4 can apply charts/crds over a CRD that a release owns. That release's next upgrade then no longer renders the CRD."""
    crds = [obj for obj in objects(run("--include-crds")) if obj["kind"] == "CustomResourceDefinition"]
    assert {crd["metadata"].get("annotations", {}).get("helm.sh/resource-policy") for crd in crds} == {"keep"}


@pytest.mark.parametrize("values, message", [
    ({"ipAddressPools": {"a": {}}}, "IPAddressPool a: spec.addresses: is required"),
    ({"ipAddressPools": {"a": {"addresses": "192.0.2.0/28"}}}, 'IPAddressPool a: spec.addresses: "192.0.2.0/28" must be of type array'),
    ({"ipAddressPools": {"a": {"addresses": [1]}}}, "IPAddressPool a: spec.addresses[0]: 1 must be of type string; put it in quotes"),
    ({"ipAddressPools": {"a": {"spec": {}}}}, "IPAddressPool a: spec.spec: the CRD has no such field"),
    ({"ipAddressPools": {"a": {"serviceAllocation": {"priority": "high"}}}}, 'spec.serviceAllocation.priority: "high" must be of type integer'),
    ({"ipAddressPools": {"My_Pool": {"addresses": ["192.0.2.0/28"]}}}, "My_Pool"),
    ({"ipAddressPools": [{"name": "a"}]}, "ipAddressPools"),
    ({"l2Advertisements": {"a": {"nodeSelectors": [{"matchLabel": {}}]}}}, "L2Advertisement a: spec.nodeSelectors[0].matchLabel: the CRD has no"),
])
def test_wrong_structure(values, message):
    with pytest.raises(ChartError, match=re.escape(message)):
        resources(values)


VALID = """
    0.0.0.1/32 10.0.0.9/024 10.0.1.0-10.0.1.0 10.0.1.1-10.0.1.255 255.255.255.254/31 ::ffff:10.0.2.1-10.0.2.9 ::/127 A00::/8
    2001:db8::1-2001:DB8::fF 2001:db8:0:0:0:0:0:100/120 1:2:3:4:5:6:7::/128 ::2:3:4:5:6:7:8/128 64:ff9b::10.0.0.0/120
    1:2:3:4:5:6:10.0.0.0/120""".split() + ["10.0.3.1 - 10.0.3.2"]
INVALID = """
    lan 10.0.0.1 fd00::1 10.0.0.0/33 10.0.0.0/ 10.0.0.0/+8 10.0.0.0/8/8 10.0.0/24 10.0.0.256/32 10.0.0.01/32 10.0.0.1-9 -10.0.0.1
    10.0.0.10-10.0.0.9 10.0.0.1-10.0.0.2-10.0.0.3 10.0.0.1-fd00::1 10.0.0.0/24-10.0.1.0/24 fd00::10-fd00::f fd00::/129 fd00:::1/128 fd00::1::/128
    fd00:/64 fd00::12345/128 fd00::g/128 1:2:3:4:5:6:7/128 1:2:3:4::5:6:7:8/128 10.0.0.0::/64 fe80::1%eth0/128 ::ffff:10.0.0.0/120""".split()


def errors_of(*specs):
    """Returns the errors of the chart and of the plugin for pools with these specs."""
    pools = {f"p{i}": spec for i, spec in enumerate(specs)}
    expected = validate(*({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "spec": spec,
                           "metadata": {"name": name, "namespace": "metallb-system"}} for name, spec in pools.items()))
    try:
        resources({"ipAddressPools": pools})
    except ChartError as error:
        return re.search(r"IPAddressPool p\d: (.*)", str(error))[1], expected
    return "", expected


def test_valid_ranges():
    assert errors_of({"addresses": VALID, "avoidAddresses": [*VALID, "10.0.0.1", "::1"]}) == ("", "")


@pytest.mark.parametrize("specs", [
    [{"addresses": []}],
    [{"addresses": ["10.0.0.0/24"], "avoidAddresses": ["10.0.0.1-9"]}],
    [{"addresses": ["10.0.0.0/24"]}, {"addresses": ["10.1.0.0/24", "10.0.0.255-10.0.1.1"]}],
    [{"addresses": ["fd00::5/128"]}, {"addresses": ["fd00::/64"]}],
    *(pytest.param([{"addresses": [text]}], id=text, marks=pytest.mark.full) for text in ["", " 10.0.0.0/24", *INVALID]),
])
def test_invalid_ranges_get_the_errors_of_the_webhook(specs):
    found, expected = errors_of(*specs)
    assert found and found in expected


def test_valid_gateways_and_selectors():
    selectors = [{}, {"matchLabels": {"example.org/A_b.c": "", "a": "b" * 63}},
                 {"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["b", "c"]}, {"key": "a", "operator": "Exists"}]}]
    assert errors_of({"addresses": ["10.0.0.0/24", "fd00::/64"], "avoidAddresses": ["10.0.0.1", "fd00::/126"],
                      "returnGateways": ["10.0.0.1", "10.0.1.0", "fd00::3", "fd01::1"],
                      "serviceAllocation": {"namespaces": ["a", "b"], "namespaceSelectors": selectors, "serviceSelectors": selectors}}) == ("", "")


def expression(operator, *values, key="a"):
    return {"key": key, "operator": operator, "values": values}


@pytest.mark.full
@pytest.mark.parametrize("fields", [
    *({"returnGateways": [text]} for text in
      "gateway 10.0.1.1/24 10.0.0.255 fd00::1 0.0.0.0 127.0.0.2 169.254.0.1 224.0.0.1 255.255.255.255 :: ::1 fe80::1 ff02::1".split()),
    {"serviceAllocation": {"namespaces": ["a", "b", "a"]}},
    {"serviceAllocation": {"namespaceSelectors": [{"matchLabels": {"a": "b"}}] * 2}},
    *({"serviceAllocation": {"serviceSelectors": [{}, selector]}} for selector in [
        *({"matchLabels": labels} for labels in [{"a b": "c"}, {"Example.org/a": "c"}, {"a/b/c": "d"}, {"a": "b,c"}, {"a": "b" * 64}]),
        *({"matchExpressions": expressions} for expressions in [
            [expression("in", "b")], [expression("In")], [expression("Exists", "b")], [expression("In", "b", "b")],
            [expression("In", "-b")], [expression("Exists", key="")], [expression("Exists")] * 2])]),
], ids=json.dumps)
def test_other_invalid_pools_fail_with_the_field(fields):
    found, expected = errors_of({"addresses": ["10.0.0.0/24"], **fields})
    assert expected and found.startswith(re.search(r"spec\.\S+(?=:)", expected)[0]), (found, expected)
