"""Pools, advertisements and peers in the values of a Helm release, and the migration from MetalLB by server-side apply."""

import contextlib
import json
import re
import shlex

import pytest
import yaml

from tests.cluster import traffic
from tests.e2e.bare import ROOT, addresses, bare, custom, preassigned_ips, service, workload  # noqa: F401
from tests.e2e.lab import SYSTEM
from tests.e2e.test_chart_cluster import all_speakers_metallb_c, cluster, is_registered, shell  # noqa: F401
from tests.e2e.test_lifecycle_migration import metallb_objects
from tests.e2e.test_migration_preflight import documented
from tests.helm import chart, metallb
from tests.kubeadm import docs

pytestmark = [pytest.mark.full, chart.requires_helm()]

KINDS = "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers,bfdprofiles,communities"
SERVICES = ("a", "b", "c", "d")
BAD_PEER = {"bgpPeers": {"tor": {"myASN": 64512, "peerASN": 64513, "peerAddress": "router.lan"}}}  # only the webhook rejects it


class Release:
    """Runs Helm commands for the release "metallb"."""

    def __init__(self, cluster, helm, source="config/helm"):  # noqa: F811
        self.cluster, self.helm, self.source = cluster, helm, source
        self.atomic = "--atomic" if helm == "helm3" else "--rollback-on-failure"

    def command(self, values, options):
        return (f"echo {shlex.quote(json.dumps(values))} | "
                f"{self.helm} upgrade --install metallb {self.source} -n {SYSTEM} --create-namespace --values - {options} 2>&1")

    def apply(self, values, options=""):
        return shell(self.cluster, self.command(values, options))

    def error_of(self, values, options=""):
        return shell(self.cluster, f"! {self.command(values, options)}")

    def run(self, words):
        return shell(self.cluster, f"{self.helm} {words} -n {SYSTEM}")

    def objects(self):
        """Returns the sorted KIND/NAME of the configuration in the cluster."""
        return sorted(self.cluster.kubectl("-n", SYSTEM, "get", KINDS, "-o", "name").replace(".metallb.io", "").split())


def layer2(**pools):
    """Returns values with a pool and an L2Advertisement for each NAME=[IP, ...]."""
    return {"ipAddressPools": {name: {"addresses": [f"{ips[0]}-{ips[-1]}"]} for name, ips in pools.items()},
            "l2Advertisements": {name: {"ipAddressPools": [name]} for name in pools}}


def bgp(name, asn):
    """Returns values with two peers that must have the same ASN, and objects that refer to each other by `name`."""
    peer = {"myASN": asn, "peerASN": 64513, "bfdProfile": name}
    return {"bgpPeers": {"tor1": {**peer, "peerAddress": "192.0.2.1"}, "tor2": {**peer, "peerAddress": "192.0.2.2"}},
            "bfdProfiles": {name: {}},
            "communities": {name: {"communities": [{"name": "local", "value": "65535:65281"}]}},
            "bgpAdvertisements": {name: {"communities": ["local"], "localPref": asn % 1000}}}


def wait_for_pools(cluster, *pools):  # noqa: F811
    """Waits until each of SERVICES has an IP of the corresponding pool, or none for None."""
    def pool_of(name):
        annotations = cluster.get("Service", name, "default")["metadata"].get("annotations", {})
        return annotations.get("metallb.io/ip-allocated-from-pool")

    cluster.wait_for(lambda: tuple(map(pool_of, SERVICES)) == pools, 60, f"allocations from {pools}")


def assigned(cluster):  # noqa: F811
    return [addresses(cluster, name) for name in SERVICES]


def wait_for_http(cluster, ips):  # noqa: F811
    cluster.client().flush_neighbors()
    cluster.wait_for(lambda: all(cluster.client().curl(ip, timeout=1) for ip in ips), 60, "responses from all VIPs")


@contextlib.contextmanager
def undisturbed(cluster, ips):  # noqa: F811
    """Asserts that no request fails, and that no Service loses its IP even briefly."""
    def allocations():
        return {(event["metadata"]["uid"], event.get("count")) for event in cluster.api.list("Event", "default")
                if event["reason"] in ("IPAllocated", "ClearAssignment", "AllocationFailed")}

    wait_for_http(cluster, ips)
    before = assigned(cluster), allocations()
    with traffic.Load(cluster.client(), [(ip, 80) for ip in ips], 10) as load:
        yield
    assert not load.failed()
    assert (assigned(cluster), allocations()) == before


@chart.both_helms
def test_lifecycle(cluster, helm):  # noqa: F811
    release, ips = Release(cluster, helm), preassigned_ips(cluster, 8)
    first = layer2(lan=ips) | bgp("old", 4200000001)
    assert 'IPAddressPool lan: spec.addresses[0]: "' in release.error_of(layer2(lan=ips[::-1]))
    release.apply(first, release.atomic)
    installed = release.objects()
    assert len(installed) == 7
    workload(cluster, "web")
    for name in SERVICES:
        service(cluster, name)
        cluster.wait_for(lambda: addresses(cluster, name), 60, "an IP")  # noqa: B023
    expected = [[ip] for ip in ips[:4]]
    assert assigned(cluster) == expected
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")

    with undisturbed(cluster, ips[:4]):
        release.apply(layer2(renamed=ips) | bgp("new", 4200000002))
        wait_for_pools(cluster, *["renamed"] * 4)
        assert release.objects() == [name.replace("old", "new").replace("lan", "renamed") for name in installed]
        # Helm shrinks the pool before it creates the other half.
        release.apply(layer2(renamed=ips[:2], upper=ips[2:]), "--wait")
        wait_for_pools(cluster, "renamed", "renamed", "upper", "upper")
        assert len(release.objects()) == 4
        release.run("rollback metallb 1")
        wait_for_pools(cluster, *["lan"] * 4)
        assert release.objects() == installed

        # Only the webhook detects this mistake, after Helm has already shrunk the pool.
        broken = layer2(lan=ips[:2], upper=ips[2:]) | bgp("old", 4200000001)
        broken["l2Advertisements"]["upper"]["ipAddressPools"] *= 2
        assert f"L2Advertisement {SYSTEM}/upper: spec.ipAddressPools" in release.error_of(broken, release.atomic)
        assert release.objects() == installed

        # A pool that overlaps one outside the release fails the upgrade before Helm shrinks the other pool.
        custom(cluster, "IPAddressPool", "other", {"addresses": ["192.0.2.8/32"]})
        broken = layer2(lan=ips[:2], upper=ips[2:])
        broken["ipAddressPools"]["upper"]["addresses"].append("192.0.2.8/30")
        assert 'overlaps "192.0.2.8/32" of IPAddressPool other' in release.error_of(broken)
        assert cluster.get("IPAddressPool", "lan", SYSTEM)["spec"]["addresses"] == first["ipAddressPools"]["lan"]["addresses"]
        cluster.api.delete("IPAddressPool", "other", SYSTEM)

    release.apply(layer2(lan=ips[:2]))
    wait_for_pools(cluster, "lan", "lan", None, None)
    assert release.objects() == ["ipaddresspool/lan", "l2advertisement/lan"]
    release.run("rollback metallb 1")
    cluster.wait_for(lambda: assigned(cluster) == expected, 60, "the previous IPs")

    cluster.api.delete("Service", "a", "default")  # so that a new allocation would give the others different IPs
    release.run("uninstall metallb --wait")
    assert not release.objects()
    cluster.wait_for(lambda: not cluster.pods(SYSTEM), 60, "all pods to be deleted")
    custom(cluster, "IPAddressPool", "other", {"addresses": [f"{ips[7]}/32"]})
    assert f'overlaps "{ips[7]}/32" of IPAddressPool other' in release.error_of(first)
    cluster.api.delete("IPAddressPool", "other", SYSTEM)
    release.apply(first, "--wait")
    service(cluster, "a")
    cluster.wait_for(lambda: assigned(cluster) == expected, 60, "the same IPs")
    wait_for_http(cluster, ips[:4])


def serve_four(cluster, ips):  # noqa: F811
    """Creates SERVICES, which get the first of `ips`, and waits for the webhooks."""
    workload(cluster, "web")
    for name in SERVICES:
        service(cluster, name)
        cluster.wait_for(lambda: addresses(cluster, name), 60, "an IP")  # noqa: B023
    assert assigned(cluster) == [[ip] for ip in ips[:4]]
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")


def follow_advice(cluster, error):  # noqa: F811
    """Runs the command that an error of the chart asks for."""
    shell(cluster, re.search(r"First: (kubectl .*)", error)[1])


@chart.both_helms
def test_adopted_resources_survive_helm(cluster, helm):  # noqa: F811
    release, ips = Release(cluster, helm), preassigned_ips(cluster, 4)
    values, adopted = layer2(lan=ips), ["ipaddresspool/lan", "l2advertisement/lan"]
    release.apply({}, "--wait")
    custom(cluster, "IPAddressPool", "lan", values["ipAddressPools"]["lan"])
    custom(cluster, "L2Advertisement", "lan", values["l2Advertisements"]["lan"])
    serve_four(cluster, ips)

    with undisturbed(cluster, ips):
        error = release.error_of(values | BAD_PEER, f"--take-ownership {release.atomic}")
        # The other way to adopt a resource.
        cluster.kubectl("-n", SYSTEM, "label", *adopted, "app.kubernetes.io/managed-by=Helm")
        cluster.kubectl("-n", SYSTEM, "annotate", *adopted, "meta.helm.sh/release-name=metallb", f"meta.helm.sh/release-namespace={SYSTEM}")
        assert release.error_of(values | BAD_PEER, release.atomic) == error
        follow_advice(cluster, error)
        assert "router.lan" in release.error_of(values | BAD_PEER, f"{release.atomic} --cleanup-on-fail")
        assert release.objects() == adopted
        release.apply(values | {"bfdProfiles": {"new": {}}})
        release.run("rollback metallb 1")
        assert release.objects() == adopted
        release.apply(values)

    release.run("uninstall metallb --wait")
    assert release.objects() == adopted
    # Helm uninstalls a release whose installation fails.
    unready = values | {"speaker": {"priorityClassName": "missing"}}
    assert "uninstalled" in release.error_of(unready, f"--take-ownership {release.atomic} --timeout 5s")
    assert release.objects() == adopted

    release.apply(values, "--wait")
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    cluster.kubectl("-n", SYSTEM, "annotate", *adopted, "helm.sh/resource-policy-")
    release.apply(values)
    # A copy has the annotations of a resource that Helm created.
    original = cluster.get("L2Advertisement", "lan", SYSTEM)
    meta = {key: original["metadata"][key] for key in ("namespace", "labels", "annotations")}
    cluster.api.create(original | {"metadata": meta | {"name": "copy"}})
    assert "annotate l2advertisements.metallb.io/copy helm.sh" in release.error_of(values | {"l2Advertisements": {"copy": {}}})
    release.run("uninstall metallb --wait")
    assert release.objects() == ["l2advertisement/copy"]


@chart.both_helms
def test_parent_chart(cluster, tmp_path, helm):  # noqa: F811
    """The values are under the documented alias, and the parent has a resource of its own."""
    (dependency,) = yaml.safe_load(docs.yaml_example("how-to/migration", "Migrate with GitOps"))["dependencies"]
    (tmp_path / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [dependency]}))
    shell(cluster, f"{helm} package config/helm --destination {tmp_path / 'charts'}")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/own.yaml").write_text("{apiVersion: metallb.io/v1beta1, kind: BFDProfile, metadata: {name: own}}")
    release, values = Release(cluster, helm, tmp_path), layer2(lan=preassigned_ips(cluster, 2))
    assert "ensure CRDs are installed first" in release.error_of({"metallb": values | {"crds": {"enabled": False}}})
    assert not cluster.api.list("CustomResourceDefinition")
    release.apply({"metallb": values})
    assert release.objects() == ["bfdprofile/own", "ipaddresspool/lan", "l2advertisement/lan"]


def sync(cluster, objects, previous=()):  # noqa: F811
    """Acts like a GitOps tool: requires a clean dry run, applies the objects server-side, and prunes."""
    text = "".join(f"---\n{json.dumps(obj)}\n" for obj in objects)
    for dry_run in "server", "none":
        cluster.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=gitops", f"--dry-run={dry_run}", "-f", "-", stdin=text)
    for kind, name in chart.by_name(previous).keys() - chart.by_name(objects).keys():
        cluster.kubectl("-n", SYSTEM, "delete", kind, name)


@pytest.mark.parametrize("source", ["chart", "manifests"])
def test_migrate_with_gitops(cluster, source):  # noqa: F811
    ips = preassigned_ips(cluster, len(SERVICES))
    if source == "chart":
        old, new = metallb.objects(SYSTEM, [str(plan.ip4) for plan in cluster.node_plans], ips), chart.objects(chart.run())
    else:
        old, new = list(metallb_objects(cluster, ips)), chart.kustomized("default")
    cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
    sync(cluster, old)
    metallb.act_as_controller(cluster, SYSTEM, "metallb-" if source == "chart" else "")
    custom(cluster, "IPAddressPool", "old", {"addresses": [f"{ips[0]}-{ips[-1]}"]})
    custom(cluster, "L2Advertisement", "old", {})
    workload(cluster, "web")
    for name, ip in zip(SERVICES, reversed(ips)):
        service(cluster, name, ip)
    wait_for_http(cluster, ips)
    before = assigned(cluster)

    with pytest.raises(Exception, match="spec.conversion.strategy: Required value"):
        sync(cluster, new, old)
    (command,) = documented("Migrate with GitOps")
    shell(cluster, command)
    sync(cluster, new, old)
    cluster.wait_for(lambda: all_speakers_metallb_c(cluster) and is_registered(cluster), 180, "the rollout")
    sync(cluster, new)
    wait_for_http(cluster, ips)
    assert assigned(cluster) == before
