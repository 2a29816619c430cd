# SPDX-License-Identifier: Apache-2.0
"""Pools, advertisements and peers in the values of a Helm release, and the migration from MetalLB by server-side apply."""

import contextlib
import copy
import json
import re
import subprocess

import pytest
import yaml

from tests.cluster import cni
from tests.e2e.cli.migration_guide import documented
from tests.e2e.install.bare import ROOT, bare_fixture, custom, preassigned_ips, service, workload  # noqa: F401
from tests.e2e.install.chart_lab import all_speakers_metallb_c, cluster_fixture, is_registered, policies, shell, speakers  # noqa: F401
from tests.e2e.install.helm_release import SERVICES, Release, allocations, assigned, bgp, layer2, serve_four, undisturbed, wait_for_http
from tests.e2e.install.metallb_objects import metallb_objects
from tests.e2e.lab import SYSTEM, pod_ready
from tests.helm import chart, metallb
from tests.kubeadm import docs

pytestmark = [pytest.mark.full, chart.requires_helm()]

MOVE = "in the cluster; to move addresses to another pool, follow the steps in docs/how-to/pools.md"
MOVE_GUIDE = "how-to/pools", "Rename, split or merge pools"
BAD_PEER = {"bgpPeers": {"tor": {"myASN": 64512, "peerASN": 64513, "peerAddress": "router.lan"}}}  # only the webhook rejects it


def wait_for_pools(cluster, *pools):
    """Waits until each of SERVICES has an IP of the corresponding pool, or none for None."""
    def pool_of(name):
        annotations = cluster.get("Service", name, "default")["metadata"].get("annotations", {})
        return annotations.get("metallb.io/ip-allocated-from-pool")

    cluster.wait_for(lambda: tuple(map(pool_of, SERVICES)) == pools, 60, f"allocations from {pools}")


def restart_pods(cluster):
    """Deletes all pods of the release at once, and waits until their successors run and one operator leads."""
    def leader():
        return cluster.get("Lease", "metallb-controller", SYSTEM)["spec"].get("holderIdentity")

    old, old_leader = {pod["metadata"]["name"] for pod in cluster.pods(SYSTEM)}, leader()
    cluster.kubectl("-n", SYSTEM, "delete", "pods", *old, timeout=120)
    cluster.wait_for(lambda: sum(map(pod_ready, cluster.pods(SYSTEM))) == len(old), 120, "the new pods")
    cluster.wait_for(lambda: leader() not in (None, "", old_leader), 60, "a new leader")


def set_value(release, assignment):
    (line,) = docs.commands("how-to/helm", "Change a value")
    shell(release.cluster, re.sub("^helm (.*) --set .*", rf"{release.helm} \1 --set {assignment}", line))


def helm_findings(cluster):
    """Returns {message: fix} for what `kubectl metallb status` reports about Helm."""
    report = json.loads(shell(cluster, "kubectl-metallb status -o json || test $? = 1"))
    return {finding["message"]: finding["fix"] for finding in report["findings"] if "Helm values" in finding["message"]}


def remove_leftovers(cluster, kind, *names):
    """Asserts that `status` names exactly these objects, and runs its commands."""
    findings = helm_findings(cluster)
    assert sorted(message.partition(" is left over")[0] for message in findings) == [f"{kind} {name}" for name in names]
    for fix in findings.values():
        shell(cluster, fix)
    assert not any(cluster.get(kind, name, SYSTEM) for name in names) and not helm_findings(cluster)


@chart.both_helms
def test_lifecycle(cluster, helm):
    release, ips = Release(cluster, helm), preassigned_ips(cluster, 8)
    first = layer2(lan=ips) | bgp("old", "65535:1")
    assert 'IPAddressPool lan: spec.addresses[0]: "' in release.error_of(layer2(lan=ips[::-1]))
    release.apply(first, release.atomic)
    installed = release.objects()
    assert len(installed) == 6
    serve_four(cluster, ips)
    expected = assigned(cluster)

    with undisturbed(cluster, ips[:4]):
        output = release.apply(layer2(lan=ips[:6]) | {"l2Advertisements": {"renamed": {}}} | bgp("new", "65535:2"))
        assert "lose" not in output and "Community resource" not in output
        assert release.objects() == [name.replace("old", "new").replace("ment/lan", "ment/renamed") for name in installed]
        release.run("rollback metallb 1")
        assert release.objects() == installed

        # Only the webhook detects this mistake.
        broken = first | layer2(lan=ips[:6], upper=[f"192.0.2.{host}" for host in (8, 9)])
        broken["l2Advertisements"]["upper"]["ipAddressPools"] *= 2
        assert f"L2Advertisement {SYSTEM}/upper: spec.ipAddressPools" in release.error_of(broken, release.atomic)
        assert release.objects() == installed

        history = release.run("history metallb")
        for values in first | layer2(renamed=ips), first | layer2(lan=ips[:2], upper=ips[2:]):
            assert f"of IPAddressPool lan {MOVE}" in release.error_of(values)
        two_mistakes = first | layer2(renamed=ips)
        two_mistakes["l2Advertisements"]["renamed"]["interface"] = ["eth0"]
        assert MOVE not in release.error_of(two_mistakes)
        # A pool that started as a copy has Helm's metadata, but Helm will not delete it.
        original = cluster.get("IPAddressPool", "lan", SYSTEM)
        meta = {key: original["metadata"][key] for key in ("namespace", "labels", "annotations")}
        cluster.api.create(original | {"metadata": meta | {"name": "copy"}, "spec": {"addresses": ["192.0.2.8/32"]}})
        broken = first | layer2(lan=ips)
        broken["ipAddressPools"]["lan"]["addresses"].append("192.0.2.8/30")
        assert 'overlaps "192.0.2.8/32" of IPAddressPool copy' in release.error_of(broken)
        cluster.api.delete("IPAddressPool", "copy", SYSTEM)
        assert release.run("history metallb") == history

    cluster.api.delete("IPAddressPool", "lan", SYSTEM)
    release.apply(first | layer2(lower=ips[:2], upper=ips[2:]))
    wait_for_pools(cluster, "lower", "lower", "upper", "upper")
    assert assigned(cluster) == expected
    with undisturbed(cluster, ips[:4]):
        assert "overlaps" in shell(cluster, f"! {helm} rollback metallb 1 -n {SYSTEM} 2>&1")
    cluster.kubectl("-n", SYSTEM, "delete", "ipaddresspool", "lower", "upper")

    release.apply(layer2(lan=ips[:2]))
    wait_for_pools(cluster, "lan", "lan", None, None)
    # Helm compares with the failed rollback, and so forgets the advertisements of the revision before it.
    remove_leftovers(cluster, "L2Advertisement", "lower", "upper")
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


@chart.both_helms
def test_failed_and_interrupted_upgrades(cluster, tmp_path, helm):
    """The values move the pool to a new advertisement, whose name sorts after the existing one."""
    release, ips = Release(cluster, helm), preassigned_ips(cluster, 4)
    first = layer2(lan=ips) | bgp("old", "65535:1")
    moved = first | {"l2Advertisements": {"lan": {"ipAddressPools": ["none"]}, "new": {"ipAddressPools": ["lan"]}}}
    release.apply(first, "--wait")
    serve_four(cluster, ips)
    expected = assigned(cluster)

    with undisturbed(cluster, ips):
        assert "router.lan" in release.error_of(moved | BAD_PEER)
        assert list(helm_findings(cluster)) == ["the Helm values are only partly applied"]
        if helm == "helm3":  # It would not repair custom resources whose values are those of the last good revision.
            release.run("rollback metallb 1")
            assert not helm_findings(cluster) and not cluster.get("L2Advertisement", "new", SYSTEM)
        else:
            release.apply(first)
            remove_leftovers(cluster, "L2Advertisement", "new")

        broken = copy.deepcopy(moved) | bgp("new", "65535:2")
        broken["l2Advertisements"]["new"]["ipAddressPools"] *= 2
        assert f"L2Advertisement {SYSTEM}/new: spec.ipAddressPools" in release.error_of(broken)
        assert cluster.get("BGPAdvertisement", "all", SYSTEM)["spec"]["communities"] == ["old"]

        moved["l2Advertisements"] |= {f"m{i}": {"ipAddressPools": ["none"]} for i in range(100)}
        (tmp_path / "values.json").write_text(json.dumps(moved))
        argv = [chart.binary(helm), "upgrade", "metallb", chart.CHART, "-n", SYSTEM, "--values", tmp_path / "values.json"]
        with subprocess.Popen(argv, env=cluster.kubectl_env()) as process:
            try:
                cluster.wait_for(lambda: cluster.get("L2Advertisement", "m0", SYSTEM), 120, "the first new advertisement", 0.01)
            finally:
                process.kill()
        assert not cluster.get("L2Advertisement", "new", SYSTEM)
        wait_for_http(cluster, ips)

    restart_pods(cluster)
    wait_for_http(cluster, ips)
    assert assigned(cluster) == expected


def advertised(pools, *names):
    """Returns values with `pools`, {name: [IP, ...]}, and one advertisement that selects them and `names`."""
    return layer2(**pools) | {"l2Advertisements": {"all": {"ipAddressPools": sorted({*pools, *names})}}}


def plan_keeps_ips(cluster, command):
    planned = json.loads(shell(cluster, f"{command} -o json"))["services"]
    return [item["addresses"] for item in planned] == assigned(cluster)


def serve_four_beside_a_pool(cluster, ips):
    """Like serve_four(), but also creates a pool to which the Services could fall back."""
    serve_four(cluster, ips)
    custom(cluster, "IPAddressPool", "public", {"addresses": ["192.0.2.8/29"]})


def test_move_addresses_with_kubectl(cluster, tmp_path):
    """Renames, splits and merges pools as documented. No request fails."""
    steps, ips = docs.steps(*MOVE_GUIDE), preassigned_ips(cluster, 4)

    def objects(kind, entries):
        return [{"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}, "spec": spec}
                for name, spec in entries.items()]

    def advertise(*names):
        cluster.apply(*objects("L2Advertisement", advertised({}, *names)["l2Advertisements"]))

    def replace_pools(pools, deleted):
        items = objects("IPAddressPool", layer2(**pools)["ipAddressPools"])
        (tmp_path / "pools.yaml").write_text(yaml.safe_dump_all(items))
        shell(cluster, f"cd {tmp_path} && {steps[3][0].replace('local', deleted)}")

    shell(cluster, "kubectl apply -k config/default && kubectl metallb wait")
    old = {"local": ips}
    cluster.apply(*objects("IPAddressPool", layer2(**old)["ipAddressPools"]))
    advertise(*old)
    serve_four_beside_a_pool(cluster, ips)
    with undisturbed(cluster, ips):
        for new in {"lan": ips}, {"lower": ips[:2], "upper": ips[2:]}, {"local": ips}:
            advertise(*old, *new)
            for line in steps[2]:
                shell(cluster, line)
            replace_pools(new, " ".join(old))
            assert plan_keeps_ips(cluster, *steps[4])
            shell(cluster, *steps[5])
            wait_for_pools(cluster, *(name for name, members in new.items() for _ in members))
            cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
            advertise(*new)
            old = new

    # Step 4 shows a wrong range before it costs a Service its IP.
    for line in steps[2]:
        shell(cluster, line)
    replace_pools({"lan": ips[:3]}, "local")
    assert not plan_keeps_ips(cluster, *steps[4])

    # It also reports an invalid advertisement, which the stopped webhook lets in, although every Service keeps its IP.
    replace_pools({"local": ips}, "lan")
    selector = {"matchExpressions": [{"key": "rack", "operator": "in", "values": ["1"]}]}
    cluster.apply(*objects("L2Advertisement", {"typo": {"nodeSelectors": [selector]}}))
    output = shell(cluster, f"! {steps[4][0]} 2>&1")
    assert all(text in output for text in ("error", "typo", *ips)), output


@chart.both_helms
def test_move_addresses_with_helm(cluster, tmp_path, helm):
    """Renames a pool as documented, with an upgrade that fails, and renames it back after a rejected rollback."""
    steps, release, ips = docs.steps(*MOVE_GUIDE), Release(cluster, helm), preassigned_ips(cluster, 4)
    _, delete, upgrade = steps[3]
    upgrade = f"cd {tmp_path} && {helm}{upgrade.removeprefix('helm')} 2>&1"

    def rename(old, new, fail):
        release.apply(advertised({old: ips}, new), release.atomic)
        set_value(release, "controller.replicas=0")
        shell(cluster, steps[2][1])
        (tmp_path / "values.yaml").write_text(json.dumps(advertised({new: ips}, old)))
        error = shell(cluster, f"! ({upgrade})")
        assert MOVE in error and f"have no ipAddressPools.{old}, so" in error
        wait_for_http(cluster, ips)
        shell(cluster, delete.replace("local", old))
        if fail:
            cluster.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=count/ipaddresspools.metallb.io=0")
            cluster.wait_for(lambda: cluster.get("ResourceQuota", "none", SYSTEM).get("status"), 30, "the quota's status")
            assert "quota" in shell(cluster, f"! ({upgrade})")
            cluster.kubectl("-n", SYSTEM, "delete", "quota", "none")
        shell(cluster, upgrade)
        assert plan_keeps_ips(cluster, *steps[4])
        set_value(release, "controller.replicas=2")
        wait_for_pools(cluster, *[new] * len(SERVICES))
        cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
        release.apply(advertised({new: ips}), release.atomic)
        wait_for_http(cluster, ips)
        assert (assigned(cluster), allocations(cluster)) == before and not helm_findings(cluster)

    release.apply(advertised({"local": ips}), "--wait")
    serve_four_beside_a_pool(cluster, ips)
    wait_for_http(cluster, ips)
    before = assigned(cluster), allocations(cluster)
    rename("local", "lan", fail=True)
    assert "overlaps" in shell(cluster, f"! {helm} rollback metallb 1 -n {SYSTEM} 2>&1")
    rename("lan", "local", fail=False)


@chart.both_helms
def test_recover_without_the_pod_network(cluster, helm):
    """The advice for Helm in docs/how-to/troubleshooting.md, while the webhook is registered but unreachable."""
    release, values = Release(cluster, helm), layer2(lan=preassigned_ips(cluster, 2))
    (ignore,) = re.findall(r"With Helm, set `(.*?)`", docs.section("how-to/troubleshooting", 'Writes fail with "failed calling webhook"'))

    def wait_for_listeners(count):
        cluster.wait_for(lambda: sum(":1790 " in node.ns.run(["ss", "-ltn"]).stdout for node in cluster.nodes) == count
                         and all_speakers_metallb_c(cluster), 120, f"{count} speakers with the setting")

    release.apply(values, "--wait")
    set_value(release, "speaker.settings.bgpListenPort=1790")
    wait_for_listeners(len(cluster.nodes))
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    edit = f"kubectl -n {SYSTEM} patch ipaddresspool lan --type=merge -p '{json.dumps({'spec': {'autoAssign': False}})}' 2>&1"
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            stack.enter_context(cni.rules(node.ns, "forward", 'iifname "pod*" drop', "inet", -400))  # The kubelet's probes still pass.
        assert "failed calling webhook" in shell(cluster, f"! {edit}")
        release.run("rollback metallb")
        wait_for_listeners(0)
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            stack.enter_context(cni.rules(node.ns, "prerouting", "tcp dport 9443 drop", "inet", -400))
        assert "failed calling webhook" in shell(cluster, f"! {edit}")
        set_value(release, ignore)
        cluster.wait_for(lambda: policies(cluster) == {"Ignore"}, 120, "the new failure policy")
        shell(cluster, edit)


def test_template_without_pruning(cluster):
    release, ips = Release(cluster, "helm"), preassigned_ips(cluster, 8)

    def values(advertisement, **pools):
        return layer2(**pools) | {"l2Advertisements": {advertisement: {"ipAddressPools": list(pools)}}}

    release.apply({}, "--wait")
    shell(cluster, release.apply_template(values("first", lan=ips[:4])))
    serve_four(cluster, ips)
    with undisturbed(cluster, ips[:4]):
        for pools in {"renamed": ips[:4]}, {"lan": ips[:2], "upper": ips[2:4]}:
            assert f"of IPAddressPool lan {MOVE}" in shell(cluster, f"! {release.apply_template(values('first', **pools))}")
            assert release.objects() == ["ipaddresspool/lan", "l2advertisement/first"]
            wait_for_http(cluster, ips[:4])
        assert not helm_findings(cluster)

    shell(cluster, release.apply_template(values("second", lan=ips[4:])))
    wait_for_http(cluster, ips[4:])
    remove_leftovers(cluster, "L2Advertisement", "first")


def follow_advice(cluster, error):
    """Runs the command that an error of the chart asks for."""
    shell(cluster, re.search(r"First: (kubectl .*)", error)[1])


@chart.both_helms
def test_adopted_resources_survive_helm(cluster, helm):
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
def test_parent_chart(cluster, tmp_path, helm):
    """The dependency and its values keep MetalLB's name, and the parent has a resource of its own."""
    dependency = {"name": "metallb", "version": "*"}
    (tmp_path / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [dependency]}))
    shell(cluster, f"{helm} package config/helm --destination {tmp_path / 'charts'}")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/own.yaml").write_text("{apiVersion: metallb.io/v1beta1, kind: BFDProfile, metadata: {name: own}}")
    release, values = Release(cluster, helm, tmp_path), layer2(lan=preassigned_ips(cluster, 2))
    assert "ensure CRDs are installed first" in release.error_of({"metallb": values | {"crds": {"enabled": False}}})
    assert not cluster.api.list("CustomResourceDefinition")
    release.apply({"metallb": values})
    assert release.objects() == ["bfdprofile/own", "ipaddresspool/lan", "l2advertisement/lan"]


def sync(cluster, objects, previous=()):
    """Acts like a GitOps tool: requires a clean dry run, applies the objects server-side, and prunes."""
    text = "".join(f"---\n{json.dumps(obj)}\n" for obj in objects)
    for dry_run in "server", "none":
        cluster.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=gitops", f"--dry-run={dry_run}", "-f", "-", stdin=text)
    for kind, name in chart.by_name(previous).keys() - chart.by_name(objects).keys():
        target = "-n", SYSTEM, kind, name, "--ignore-not-found"
        # A tool prunes only what it applied, not an object of the same name that the operator has created since.
        if "gitops" in cluster.kubectl("get", *target, "-o", "jsonpath={.metadata.managedFields[*].manager}").split():
            cluster.kubectl("delete", *target, "--wait=false")


@pytest.mark.parametrize("source", ["chart", "manifests"])
def test_migrate_with_gitops(cluster, source):
    ips = preassigned_ips(cluster, len(SERVICES))
    if source == "chart":
        old, new = metallb.objects(SYSTEM, [str(plan.ip4) for plan in cluster.node_plans], ips), chart.objects(chart.run())
    else:
        old, new = list(metallb_objects([plan.ip4 for plan in cluster.node_plans], ips)), chart.kustomized("default")
        old += [obj for obj in new if obj["kind"] == "Namespace"]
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
    (command,) = documented("Commit and sync")
    shell(cluster, command)
    sync(cluster, new, old)
    cluster.wait_for(lambda: all_speakers_metallb_c(cluster) and is_registered(cluster), 180, "the rollout")
    sync(cluster, new)
    wait_for_http(cluster, ips)
    assert assigned(cluster) == before

    rollback = f"Roll back to MetalLB's {source}"
    steps = documented(rollback, 2 if source == "chart" else 1)
    for target, previous, image in (new, old, "metallb-c"), (old, new, "metallb/speaker"):  # first the recovery from a failure
        for line in steps:
            shell(cluster, line)
        sync(cluster, target, previous)
        cluster.wait_for(lambda: [image in found for found in speakers(cluster).values()] == [True] * len(cluster.nodes)
                         and (target is old or is_registered(cluster)), 180, f"speakers from {image}")
        wait_for_http(cluster, ips)
        assert assigned(cluster) == before
    for line in documented(rollback, 4):
        shell(cluster, line)
    assert not [secret for secret in cluster.api.list("Secret", SYSTEM) if secret["metadata"]["name"].endswith("memberlist-keys")]
