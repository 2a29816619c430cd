# SPDX-License-Identifier: Apache-2.0
"""A Helm upgrade that omits the release's pools, advertisements or peers takes no VIP down."""

import json
import re

import pytest

from tests.cluster import Cluster
from tests.e2e.install.bare import bare_fixture, preassigned_ips, service  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, shell  # noqa: F401
from tests.e2e.install.helm_release import KINDS, Release, bgp, layer2, serve_four, undisturbed
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.helm.inputs import tenants
from tests.kubeadm import docs

pytestmark = [pytest.mark.full, chart.requires_helm()]

QUIET = {"controller": {"webhookMode": "disabled"}}
LAN = layer2(lan=["192.0.2.8", "192.0.2.15"])
STAY = "The existing IPAddressPools stay in use"


def advice(error, program):
    return re.search(rf"^  ({program} .*)", error, re.MULTILINE)[1]


@chart.both_helms
def test_set_after_getting_started(cluster, helm):
    release, ips = Release(cluster, helm), preassigned_ips(cluster, 4)

    def command(line):
        return helm + line.removeprefix("helm")

    (install,) = docs.commands("getting-started", "Install with Helm")
    shell(cluster, command(install.replace("192.168.1.240-192.168.1.242", f"{ips[0]}-{ips[-1]}")))
    serve_four(cluster, ips)
    cluster.wait_for(lambda: cluster.get("IPAddressPool", "local", SYSTEM).get("status", {}).get("assignedIPv4"), 30, "the pool's status")
    change, objects, history = "--set controller.logLevel=debug", release.objects(), release.run("history metallb")
    forgetful = f'{helm} upgrade metallb "$CHART" -n {SYSTEM} {change} {release.atomic} 2>&1'
    with undisturbed(cluster, ips):
        error = shell(cluster, f"! {forgetful}")
        assert "no l2Advertisements.local, ipAddressPools.local, so" in error and release.run("history metallb") == history
        second = "--set 'ipAddressPools.second.addresses={192.0.2.8/29}' --set 'l2Advertisements.second.ipAddressPools={second}'"
        assert "no l2Advertisements.local, ipAddressPools.local, so" in shell(cluster, f"! {forgetful} {second}")
        shell(cluster, f"{command(advice(error, 'helm'))} {change} --wait")
        assert release.objects() == objects and "logLevel: debug" in release.run("get values metallb")
    shell(cluster, advice(error, "kubectl"))
    assert STAY not in shell(cluster, forgetful) and not release.objects()


@pytest.fixture(name="control_plane", scope="module")
def control_plane_fixture():
    with Cluster(nodes=0, images={}, faults=False) as cluster:
        yield cluster


@pytest.fixture(name="release")
def release_fixture(control_plane, helm):
    """A release without running pods. The tests write the status that the operator would."""
    release = Release(control_plane, helm)
    yield release
    release.run("uninstall metallb")
    control_plane.kubectl("-n", SYSTEM, "delete", KINDS, "--all")
    control_plane.kubectl("delete", "service", "web", "--ignore-not-found")


def report(release, pool="lan", ipv4=0, ipv6=0):
    status = {"assignedIPv4": ipv4, "assignedIPv6": ipv6, "availableIPv4": 1, "availableIPv6": 1}
    release.cluster.api.patch("IPAddressPool", pool, {"status": status}, SYSTEM, "status")


def without(values, *keys):
    return {key: value for key, value in values.items() if key not in keys}


@chart.both_helms
def test_each_omission(release):
    values = QUIET | LAN | bgp("a", "65535:1")
    release.apply(values)
    report(release, ipv6=1)
    history = release.run("history metallb")
    for key, entries in without(values, *QUIET).items():
        assert f"have no {key}.{next(iter(entries))}, so" in release.error_of(without(values, key))
    assert "have no bgpPeers.tor, so" in release.error_of(values | {"bgpPeers": {"tor": None}})
    assert release.run("history metallb") == history

    release.apply(values | {"bgpPeers": {"renamed": values["bgpPeers"]["tor"]}})
    assert "bgppeer/renamed" in release.objects() and "bgppeer/tor" not in release.objects()
    report(release)
    assert STAY not in release.apply(QUIET) and not release.objects()


@chart.both_helms
def test_one_of_several_pools(release):
    pools = {name: [f"192.0.2.{host}"] for host, name in enumerate(["lan", "v4", "v6", "unused"], 1)}
    release.apply(QUIET | layer2(**pools))
    for name, counts in {"lan": {}, "v4": {"ipv4": 1}, "v6": {"ipv6": 1}, "unused": {}}.items():
        report(release, name, **counts)
    rest = QUIET | layer2(lan=pools["lan"])
    error = release.error_of(rest)
    assert "have no l2Advertisements.v4, l2Advertisements.v6, ipAddressPools.v4, ipAddressPools.v6, so" in error

    # A move needs a deletion that interrupts traffic, so its error must not hide another one.
    moved = release.error_of(QUIET | layer2(renamed=pools["v4"]))
    assert "of IPAddressPool v4 in the cluster; to move" in moved and "ipAddressPools.v6" in moved
    assert "have no" not in release.error_of(rest | {"bfdProfiles": {"typo": {"echo": True}}})

    shell(release.cluster, advice(error, "kubectl"))
    release.apply(rest)
    assert release.objects() == ["ipaddresspool/lan", "l2advertisement/lan"]


@chart.both_helms
def test_one_of_several_advertisements(release):
    def values(key, **advertisements):
        pools = layer2(lan=["192.0.2.1"], dmz=["192.0.2.2"], unused=["192.0.2.3"])["ipAddressPools"]
        return QUIET | {"ipAddressPools": pools, key: {"lan": {"ipAddressPools": ["lan"]}} | advertisements}

    dmz, unused, labeled = {"ipAddressPools": ["dmz"]}, {"ipAddressPools": ["unused"]}, {"ipAddressPoolSelectors": [{"matchLabels": {"a": "b"}}]}
    for key in "l2Advertisements", "bgpAdvertisements":
        release.apply(values(key, dmz=dmz, unused=unused, labeled=labeled, every={}))
        for name, count in {"lan": 1, "dmz": 1, "unused": 0}.items():
            report(release, name, count)
        assert f"have no {key}.dmz, {key}.every, {key}.labeled, so" in release.error_of(values(key, a=unused, b=unused, c=unused, d=unused))
        release.apply(values(key, dmz2=dmz, labeled2=labeled, every2={}))
        release.apply(values(key, lan={"ipAddressPools": ["lan", "dmz"]}, labeled2=labeled, every2={}))
        shell(release.cluster, advice(release.error_of(QUIET), r"kubectl .* annotate"))
        objects = release.objects()
        release.apply(QUIET)
        assert release.objects() == objects
        release.cluster.kubectl("-n", SYSTEM, "delete", KINDS, "--all")


@chart.both_helms
def test_preview(release):
    """The release does not own the CRDs that `helm install` creates from charts/crds."""
    release.apply(QUIET | LAN)
    report(release, ipv4=1)
    for line in docs.commands("how-to/helm", "Preview an upgrade"):
        assert "kind: IPAddressPool" in shell(release.cluster, release.helm + line.removeprefix("helm"))
    assert "have no l2Advertisements.lan" in release.error_of(QUIET, "--dry-run=server")

    # Without lookups, an installation looks like Argo CD's `helm template`, which needs the CRDs. Only Helm 3 checks their owner then.
    release.run("uninstall metallb")
    if release.helm == "helm3":
        assert "invalid ownership metadata" in release.error_of(QUIET | LAN, "--dry-run")
    else:
        release.apply(QUIET | LAN, "--dry-run")
    release.apply(QUIET | LAN, "--dry-run=server")
    release.apply(QUIET)


@chart.both_helms
def test_resources_that_helm_does_not_delete(release):
    cluster = release.cluster
    release.apply(QUIET)
    release.apply(QUIET | LAN)
    report(release, ipv4=1)
    original = cluster.get("L2Advertisement", "lan", SYSTEM)
    meta = {key: original["metadata"][key] for key in ("namespace", "labels", "annotations")}
    cluster.api.create(original | {"metadata": meta | {"name": "copy"}})
    cluster.kubectl("-n", SYSTEM, "annotate", "ipaddresspool/lan", "helm.sh/resource-policy=keep")
    assert advice(release.error_of(QUIET), "kubectl").endswith(" delete l2advertisements.metallb.io/lan")
    release.run("rollback metallb 1")
    assert STAY in release.apply(QUIET)
    assert release.objects() == ["ipaddresspool/lan", "l2advertisement/copy"]


@chart.both_helms
def test_pool_without_a_status(release):
    """The operator is stopped while addresses move to a new pool."""
    release.apply(QUIET | LAN)
    service(release.cluster, "web", "192.0.2.8")
    release.cluster.kubectl("annotate", "service", "web", "metallb.io/ip-allocated-from-pool=old")
    assert "have no l2Advertisements.lan, ipAddressPools.lan, so" in release.error_of(QUIET | layer2(other=["192.0.2.1"]))
    release.cluster.kubectl("delete", "service", "web")
    release.apply(QUIET)


@chart.both_helms
def test_thousand_pools(release, tmp_path):
    (tmp_path / "pools.json").write_text(json.dumps(tenants(1000) | {"l2Advertisements": {"all": {}}}))
    release.apply(QUIET, f"--values {tmp_path / 'pools.json'}")
    assert len(release.cluster.api.list("IPAddressPool", SYSTEM)) == 1000
