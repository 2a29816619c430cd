# SPDX-License-Identifier: Apache-2.0
"""Installs, upgrades, rolls back and removes the output of hack/release with the documented commands."""

import contextlib
import json
import re
import shutil
import subprocess

import pytest
import yaml

from tests.cluster import real, traffic
from tests.cluster.images import PROJECT
from tests.cluster.markers import requires
from tests.cluster.workloads import ready, wait_established
from tests.e2e.data_plane.dataplane import pings
from tests.e2e.docs.documented_routers import DocumentedFrr
from tests.helm import metallb
from tests.support import crashes, sandbox
from tests.support.bgp.routers import Frr

from . import argocd, docs, images, node_loss, release
from .admin import L2_VIP, SYSTEM
from .cluster import unavailable
from .node import CommandError
from .node_loss import next_hops

pytestmark = requires(unavailable)

GITOPS, README = "how-to/gitops", "../README"
# runc cannot start a speaker with these resources.
UNSTARTABLE = {"requests": {"memory": "1Mi"}, "limits": {"memory": "1Mi"}}


def helm3_missing():
    return None if (real.assets_directory() / "helm3").exists() else "the Kubernetes assets have no helm3"


@pytest.fixture
def frr(kubeadm):
    """FRR on the router, configured as in docs/how-to/bgp.md."""
    with contextlib.closing(DocumentedFrr(kubeadm.router.ns, [{}], bfd=" ")) as router:
        router.start()
        yield router
    kubeadm.router.ns.ip("nexthop flush", "route flush proto bgp")


@pytest.fixture
def plain_router(kubeadm):
    """FRR on the router, without a password or filters."""
    neighbors = [{"address": node.bgp_ip4, "asn": 64512, "families": "4"} for node in kubeadm.nodes]
    with contextlib.closing(Frr(kubeadm.router.ns, neighbors, asn=64513)) as router:
        router.start()
        yield router
    kubeadm.router.ns.ip("nexthop flush", "route flush proto bgp")


def wait_for_bgp(admin, vip):
    workers = {node.bgp_ip4 for node in admin.cluster.nodes[1:]}
    admin.wait(lambda: next_hops(admin, vip) == workers, f"routes to {vip} through all workers")
    # A request that precedes the rules leaves a conntrack entry without NAT, which breaks a later request from the same port.
    admin.wait(lambda: all(node.has_proxy_rule(vip) for node in admin.cluster.nodes[1:]), "kube-proxy's rules")
    assert admin.wait(lambda: admin.cluster.router.curl(vip), f"an HTTP reply from {vip}").startswith("web-")


def publish_over_bgp(admin):
    """Applies the example of docs/how-to/bgp.md, exposes the web pods through its pool, and returns the VIP."""
    admin.cluster.apply(docs.yaml_example("how-to/bgp", "Peer with a router"))
    return expose_over_bgp(admin)


def expose_over_bgp(admin):
    vip = "203.0.113.1"
    admin.run(f"kubectl expose deployment web --name=routed --port=80 --type=LoadBalancer --load-balancer-ip={vip}")
    wait_for_bgp(admin, vip)
    return vip


@contextlib.contextmanager
def uninterrupted_traffic(admin, bgp_vip):
    """Asserts that, over layer 2 and BGP, every new request succeeds and open connections keep exchanging data."""
    paths = [(admin.cluster.client(), [(L2_VIP, 80)]), (admin.cluster.router, [(bgp_vip, 80)])]
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(traffic.Streams(*path, count=15, interval=0.5)) for path in paths]
        loads = [stack.enter_context(traffic.Load(*path, rate=10)) for path in paths]
        yield
    assert [(len(each.backends), each.broken) for each in streams] == [(15, {})] * 2
    assert all(load.requests for load in loads)
    assert [load.failed() for load in loads] == [[], []]


def assert_confined(cluster):
    """Checks the user, capabilities, seccomp filters and core dump settings of the running processes."""
    seen = set()
    for pod in filter(ready, cluster.pods(SYSTEM, app="metallb")):
        component = pod["metadata"]["labels"]["component"]
        node, pid = cluster.process_of(pod)
        text = node.shell(f"cd /proc/{pid}; cat status limits; stat -c 'Owner: %u' environ")
        status = dict(re.findall(r"^(\w+):[ \t]+(\S+)", text, re.MULTILINE))
        assert (status["Uid"], sandbox.capabilities(text)) == ("0" if component == "speaker" else "65534", 0)
        if component == "speaker":
            helper = node.shell(f"cat /proc/$(pgrep -P {pid} -f 'metallb-helper sockets')/status")
            assert sandbox.capabilities(helper) == sandbox.NET_RAW
            if "--default-bypass=true" in pod["spec"]["containers"][0]["args"]:
                helper = node.shell(f"cat /proc/$(pgrep -P {pid} -f 'metallb-helper bypass')/status")
                assert sandbox.capabilities(helper) == sandbox.NET_RAW | sandbox.NET_ADMIN
        assert status["NoNewPrivs"] == "1" and int(status["Seccomp_filters"]) >= 2, "the runtime's filter and our own"
        assert re.search(r"^Max core file size +0 +0 ", text, re.MULTILINE)
        assert status["Owner"] == "0", f"{component} is dumpable"
        seen.add(component)
    assert seen == {"controller", "speaker", "webhook-server"}


def assert_withdrawn(admin, bgp_vip):
    # The timeout is shorter than the 120 s after which the router would drop the routes without a withdrawal.
    admin.cluster.wait_for(lambda: not next_hops(admin, bgp_vip), 60, "withdrawal of the routes")
    admin.wait(lambda: not admin.cluster.pods(SYSTEM, component="speaker"), "deletion of the speakers")
    assert not admin.http(L2_VIP)


def assert_vips_kept(admin, bgp_vip):
    assert (admin.vip("web"), admin.vip("routed")) == (L2_VIP, bgp_vip)


def configuration_objects(admin):
    """Returns KIND/NAME of the objects that the administrator has applied outside of the release."""
    text = docs.yaml_example("how-to/bgp", "Peer with a router")
    return admin.cluster.kubectl("get", "-f", "-", "-o", "name", stdin=text).split()


def assert_chart_removed(admin, configuration=()):
    """Asserts that only the documented objects and `configuration` (KIND/NAME) outlive the garbage collection."""
    kept = set(configuration)

    def is_removed():
        left = {name for name in admin.cluster_scoped_objects() if not name.startswith(("customresourcedefinition.", "namespace/"))}
        left |= admin.namespaced_objects() - kept
        print("not deleted yet:", left)
        return not left

    admin.wait(is_removed, "deletion of the chart's objects")
    assert admin.namespaced_objects() == kept
    assert {re.split("[./]", name)[0] for name in admin.cluster_scoped_objects()} == {"customresourcedefinition", "namespace"}


def assert_broken_speaker_reported(admin):
    """Asserts that a rollout of UNSTARTABLE stops at the first node, and that the documented command gives the cause."""
    def broken_pods():
        return [pod for pod in admin.cluster.pods(SYSTEM, component="speaker")
                if "nodeName" in pod["spec"] and pod["spec"]["containers"][0]["resources"].get("limits") == UNSTARTABLE["limits"]]

    def report():
        try:
            admin.follow("how-to/upgrade", "Diagnose a stalled rollout")
        except CommandError as error:
            return re.search(rf"pod {pod['metadata']['name']} on node {pod['spec']['nodeName']} is not Ready: \w+: .+", str(error))
        return None

    (pod,) = admin.wait(broken_pods, "the first broken speaker")
    print(admin.wait(report, "a report of the broken speaker and the cause")[0])
    assert len(admin.ready_speakers()) == len(admin.cluster.nodes) - 1


def test_getting_started_with_helm(admin):
    extract, version = docs.commands("getting-started", "Install the kubectl plugin")
    (admin.bin / "kubectl-metallb").unlink()
    admin.run(extract.removeprefix("sudo ").replace("/usr/local/bin", str(admin.bin)).replace("amd64", images.ARCH))
    assert release.FIRST in admin.run(version)

    assert f"mode: {admin.cluster.proxy_mode}" in admin.follow("how-to/platforms", "kube-proxy in IPVS mode")
    admin.follow("getting-started", "Install with Helm")
    assert admin.speakers_run(admin.release), "helm --wait returned before the speakers were ready"
    admin.create_web()
    assert_confined(admin.cluster)
    output = admin.follow("how-to/inspect", "Inspect without the plugin")
    assert all(word in output for word in (L2_VIP, "nodeAssigned", "local", "controller")), output

    admin.follow("how-to/helm", "Change a value", "--wait")
    admin.wait(lambda: pings(admin.cluster.client(), L2_VIP), "echo replies from the VIP")


@pytest.mark.full
def test_readme(admin, plain_router):
    """Follows the README in a copy of the source without Git, as from an archive."""
    def commands(heading):
        return [line.replace("sudo ", "") for line in docs.commands(README, heading)]

    def import_image(nodes):
        for node in nodes:
            node.shell(load, cwd=admin.clone / "build")

    def assert_stalled(component):
        pods = f"kubectl -n {SYSTEM} get pods -o wide"
        admin.wait(lambda: re.search(rf"^{component}-.*(ErrImagePull|ImagePullBackOff)", admin.run(pods), re.MULTILINE), f"a {component} without its image")
        # The printed timeouts would add 15 minutes to this test.
        with pytest.raises(CommandError, match="timed out"):
            admin.run(re.sub(r"--timeout=\w+", "--timeout=30s", wait))

    (admin.bin / "kubectl-metallb").unlink()
    admin.clone = shutil.copytree(PROJECT, admin.home / "source", symlinks=True, ignore=shutil.ignore_patterns(".git", "build"))
    build, load, *install, plugin = commands("Install")
    subprocess.run(build, shell=True, cwd=admin.clone, check=True)
    import_image(admin.cluster.nodes)
    for line in install:
        admin.run(line)

    manifest, example = admin.clone / "pool.yaml", docs.yaml_example(README, "Configure")
    manifest.write_text(example)
    assert [admin.run(line) for line in commands("Configure")][-1].startswith("web-")
    admin.wait(lambda: len(next_hops(admin, L2_VIP)) == len(admin.cluster.nodes) - 1, "routes through all workers")
    manifest.write_text(example.replace("192.168.1.242", "192.168.1.24"))
    with pytest.raises(CommandError) as rejection:
        admin.run(commands("Configure")[0])
    assert " ".join(re.search(r"```text(.*?)```", docs.section(README, "Configure"), re.DOTALL)[1].split()) in str(rejection.value)

    build, apply, wait = commands("Upgrade")
    subprocess.run(build, shell=True, cwd=admin.clone, check=True)
    with traffic.Load(admin.cluster.client(), [(L2_VIP, 80)], rate=10) as requests, contextlib.ExitStack() as stack:
        # On a cordoned node, only a speaker needs the new image.
        control_plane, *workers = admin.cluster.nodes
        admin.cluster.kubectl("cordon", control_plane.name)
        stack.callback(admin.cluster.kubectl, "uncordon", control_plane.name)
        admin.run(apply)
        assert_stalled("controller")
        import_image(workers)
        assert_stalled("speaker")
        import_image([control_plane])
        admin.run(wait)
    assert [pod["spec"]["containers"][0]["image"] for pod in admin.ready_speakers()] == [build.split()[-1]] * len(admin.cluster.nodes)
    assert requests.requests and not requests.failed()

    subprocess.run(plugin.replace("/usr/local/bin", str(admin.bin)), shell=True, cwd=admin.clone, check=True)
    assert L2_VIP in admin.run("kubectl metallb status")


def test_attacks_fail_inside_the_speaker(admin):
    admin.follow("getting-started", "Install with Helm")
    for node in admin.cluster.nodes:
        shutil.copy(sandbox.probe_library(), node.disk / "var/probe.so")
    container = {"name": "speaker", "env": [{"name": "LD_PRELOAD", "value": "/probe.so"}],
                 "volumeMounts": [{"name": "probe", "mountPath": "/probe.so", "readOnly": True}]}
    pod = {"containers": [container], "volumes": [{"name": "probe", "hostPath": {"path": "/var/probe.so"}}]}
    patch = json.dumps({"spec": {"template": {"spec": pod}}})
    admin.cluster.kubectl("-n", SYSTEM, "patch", "daemonset", "metallb-speaker", "-p", patch)
    admin.run(f"kubectl -n {SYSTEM} rollout status daemonset/metallb-speaker --timeout=3m")
    speakers = admin.ready_speakers()
    assert len(speakers) == len(admin.cluster.nodes)
    for speaker in speakers:
        log = admin.cluster.kubectl("-n", SYSTEM, "logs", speaker["metadata"]["name"])
        sandbox.assert_attacks_denied(log, has_packet_socket=True)
        assert "sandbox: " not in log, "a part of the sandbox is missing"
    assert_confined(admin.cluster)
    admin.create_web()


def assert_install_fails_under_pod_security(admin):
    admin.run(f"kubectl create namespace {SYSTEM}")
    admin.run(f"kubectl label namespace {SYSTEM} pod-security.kubernetes.io/enforce=baseline")
    with pytest.raises(CommandError, match="deadline exceeded|timed out"):
        admin.follow("getting-started", "Install with Helm", "--timeout 30s")
    assert "violates PodSecurity" in admin.run(f"kubectl events -n {SYSTEM}")
    admin.follow("how-to/upgrade", "Uninstall with Helm")
    admin.follow("how-to/platforms", "Pod Security")


def wait_for_helm(admin, target):
    """Asserts that Helm has rolled out a Release. Helm 3 does not wait for the last speaker."""
    if admin.run("helm version --short").startswith("v3."):
        admin.run(f"kubectl -n {SYSTEM} rollout status daemonset/metallb-speaker --timeout=2m")
    assert admin.speakers_run(target)


@pytest.mark.full
@pytest.mark.parametrize("helm", [4, pytest.param(3, marks=requires(helm3_missing))])
def test_helm_lifecycle(admin, frr, helm):
    first = admin.release
    if helm == 3:
        admin.use_helm3()
    assert admin.run("helm version --short").startswith(f"v{helm}.")
    assert_install_fails_under_pod_security(admin)
    admin.follow("getting-started", "Install with Helm")
    wait_for_helm(admin, first)
    admin.create_web()
    bgp_vip = publish_over_bgp(admin)

    admin.use_release(release.SECOND)
    with uninterrupted_traffic(admin, bgp_vip):
        admin.follow("how-to/upgrade", "Upgrade with Helm")
        wait_for_helm(admin, admin.release)
        admin.follow("how-to/upgrade", "Roll back with Helm")
        wait_for_helm(admin, first)

    # runc cannot start a speaker with a memory limit of 1Mi. The upgrade changes nothing else, because the rollback
    # must also finish within --timeout.
    admin.use_release(release.FIRST)
    broken = "--set speaker.resources.limits.memory=1Mi,speaker.resources.requests.memory=1Mi"
    with pytest.raises(CommandError, match="has been rolled back"):
        admin.follow("how-to/upgrade", "Upgrade with Helm", f"{broken} --timeout 60s")
    wait_for_helm(admin, first)
    admin.wait_for_http(L2_VIP)
    wait_for_bgp(admin, bgp_vip)

    admin.follow("how-to/upgrade", "Uninstall with Helm")
    assert_withdrawn(admin, bgp_vip)
    assert_vips_kept(admin, bgp_vip)
    assert_chart_removed(admin, configuration_objects(admin))

    admin.follow("getting-started", "Install with Helm")
    wait_for_helm(admin, admin.release)
    admin.wait_for_http(L2_VIP)
    wait_for_bgp(admin, bgp_vip)


def assert_drain_restores_the_nodes(admin):
    def nodes():
        return [(node["metadata"]["labels"], node["spec"].get("unschedulable")) for node in admin.cluster.api.list("Node")]

    before = nodes()
    assert "drained" in admin.follow("how-to/maintenance", "Drain a node")
    assert nodes() == before
    admin.wait_for_http(L2_VIP)


@pytest.mark.full
def test_guides_in_order(admin):
    """Follows getting started, Services, Gateway API, production, a drain and the upgrade with Helm 4, and then reinstalls."""
    def apply_example(heading, vip):
        admin.cluster.apply(docs.yaml_example("how-to/services", heading))
        admin.wait(lambda: admin.vip("web") == vip, f"the VIP {vip}")
        admin.wait_for_http(vip)

    shutil.copy(admin.release.image_archive, admin.cluster.nodes[0].disk / "var/image.tar")
    admin.cluster.nodes[0].shell("ctr -n kind images import --all-platforms --digests /var/image.tar")  # as `kind load` does
    admin.follow("getting-started", "Install with Helm")
    admin.create_web()
    admin.follow("how-to/helm", "Change a value", "--wait")

    apply_example("Request a specific IP", "192.168.1.241")
    apply_example("Share an IP between Services", "192.168.1.242")
    admin.wait(lambda: admin.vip("mail") == "192.168.1.242", "the shared IP")
    admin.follow("how-to/services", "Create a dual-stack Service")
    apply_example("Create a dual-stack Service", L2_VIP)

    # A Gateway controller copies these annotations to its Service.
    gateway = yaml.safe_load(docs.yaml_example("how-to/gateway-api", "Give a Gateway a fixed address"))
    annotations = gateway["spec"]["infrastructure"]["annotations"]
    admin.cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "gateway", "annotations": annotations},
                         "spec": {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}})
    admin.wait_for_http("192.168.1.241")

    admin.follow("how-to/production", "Prepare for production")
    assert_drain_restores_the_nodes(admin)
    first = admin.release
    admin.use_release(release.SECOND)
    admin.follow("how-to/upgrade", "Upgrade with Helm")
    wait_for_helm(admin, admin.release)
    admin.follow("how-to/upgrade", "Roll back with Helm")
    wait_for_helm(admin, first)
    for vip in L2_VIP, "192.168.1.241":
        admin.wait_for_http(vip)

    admin.follow("how-to/upgrade", "Uninstall with Helm")
    admin.follow("getting-started", "Install with Helm")
    lease = admin.cluster.get("Lease", "metallb-controller", SYSTEM)
    assert lease["spec"].get("leaseTransitions", 0) == 0, "the new operator had to take over the old Lease"
    admin.wait_for_http(L2_VIP)


@pytest.mark.full
@pytest.mark.parametrize("helm", [4, pytest.param(3, marks=requires(helm3_missing))])
def test_renumber_and_switch_to_bgp_with_helm(admin, plain_router, helm):
    renumber, switch = docs.steps("how-to/pools", "Renumber a pool"), docs.steps("how-to/helm", "Switch from layer 2 to BGP")
    add_range, remove_range = docs.commands("how-to/pools", "Renumber a pool with Helm")
    vip = "192.168.1.200"
    if helm == 3:
        admin.use_helm3()
    admin.follow("getting-started", "Install with Helm")
    admin.create_web()
    for line in add_range, *renumber[2]:
        admin.run(line)
    for each in L2_VIP, vip:
        admin.wait_for_http(each)
    for line in *renumber[4], remove_range:
        admin.run(line)
    admin.wait_for_http(vip)

    admin.run(*switch[1])
    wait_for_bgp(admin, vip)
    delete, upgrade = switch[3]
    with traffic.Load(admin.cluster.router, [(vip, 80)], rate=10) as load:
        with pytest.raises(CommandError, match="have no l2Advertisements.local, so"):
            admin.run(upgrade)
        admin.run(delete)
        admin.run(upgrade)
        admin.wait(lambda: not admin.cluster.api.list("ServiceL2Status", SYSTEM), "the end of the layer 2 announcement")
    assert load.requests and not load.failed()
    # The next upgrade must not restore the advertisement.
    admin.follow("how-to/upgrade", "Upgrade with Helm")
    assert not admin.cluster.api.list("L2Advertisement", SYSTEM) and admin.vip("web-new") == vip


def kill_leader(admin):
    holder = admin.cluster.get("Lease", "metallb-controller", SYSTEM)["spec"]["holderIdentity"]
    (pod,) = [pod for pod in admin.cluster.pods(SYSTEM) if holder.startswith(pod["metadata"]["name"])]
    node, pid = admin.cluster.process_of(pod)
    crashes.expect(f"{node.name}/{pid}", crashes.KILLED)
    node.shell(f"kill -KILL {pid}")


def wait_for_rollout(admin, target):
    """Waits for the speakers of a Release, and asserts that they are replaced one at a time."""

    def done():
        assert len(admin.ready_speakers()) >= len(admin.cluster.nodes) - 1
        return admin.speakers_run(target) and condition(admin, "Progressing")["status"] == "False"

    admin.wait(done, f"speakers of {target.version}")


def condition(admin, name):
    conditions = admin.cluster.get("MetalLB", "metallb", SYSTEM)["status"]["conditions"]
    return next(item for item in conditions if item["type"] == name)


def set_speaker_resources(admin, resources):
    admin.cluster.api.patch("MetalLB", "metallb", {"spec": {"speakerConfig": {"resources": resources}}}, SYSTEM)


@pytest.mark.full
def test_manifest_lifecycle(admin, frr):
    first = admin.release
    admin.follow("how-to/manifest", "Install with the manifest")
    assert admin.speakers_run(first)
    admin.follow("how-to/installation", "Add PodDisruptionBudgets")
    admin.run(f"kubectl -n {SYSTEM} wait --timeout=5m --for=jsonpath={{.status.disruptionsAllowed}}=1 pdb/controller pdb/webhook-server")
    admin.publish_web()
    assert_confined(admin.cluster)
    bgp_vip = publish_over_bgp(admin)

    admin.follow("how-to/upgrade", "Upgrade")
    admin.use_release(release.SECOND)
    with uninterrupted_traffic(admin, bgp_vip):
        admin.follow("how-to/upgrade", "Upgrade with the manifest")
        admin.wait(lambda: admin.release.digest in json.dumps(admin.cluster.pods(SYSTEM, component="speaker")),
                   "the first new speaker")
        kill_leader(admin)
        wait_for_rollout(admin, admin.release)

        admin.use_release(release.FIRST)
        admin.follow("how-to/upgrade", "Upgrade with the manifest")
        admin.follow("how-to/upgrade", "Wait for the rollout")
        assert admin.speakers_run(first)

    set_speaker_resources(admin, UNSTARTABLE)
    assert_broken_speaker_reported(admin)
    admin.wait(lambda: condition(admin, "Available")["status"] == "False", "the condition Available to become False")
    set_speaker_resources(admin, None)
    admin.wait(lambda: admin.speakers_run(first), "the repaired speaker")
    wait_for_bgp(admin, bgp_vip)

    *withdraw, delete = docs.commands("how-to/upgrade", "Uninstall with the manifest")
    for line in withdraw:
        admin.run(line)
    assert_withdrawn(admin, bgp_vip)
    assert_vips_kept(admin, bgp_vip)
    admin.run(delete)
    admin.wait(lambda: not admin.cluster_scoped_objects(), "deletion of all cluster-scoped objects")
    assert_reinstall_adopts_existing_objects(admin)


def assert_reinstall_adopts_existing_objects(admin):
    """Installs over what MetalLB would leave behind: CRDs, a pool, the memberlist key, and a Service with a VIP."""
    vip = "192.168.1.242"  # not the address that a new allocation would pick
    admin.run(f"kubectl delete service routed; kubectl create namespace {SYSTEM}")
    admin.run("kubectl apply -f metallb-c-crds.yaml")
    wait_established(admin.cluster, "crd", "--all")
    admin.run("kubectl apply -f pool.yaml")
    admin.run(f"kubectl -n {SYSTEM} create secret generic memberlist --from-literal=secretkey='a key that MetalLB created'")
    admin.cluster.api.patch("Service", "web", {"status": {"loadBalancer": {"ingress": [{"ip": vip}]}}}, "default", "status")
    before = admin.cluster.get("Secret", "memberlist", SYSTEM)

    admin.follow("how-to/manifest", "Install with the manifest")
    admin.wait_for_http(vip)
    admin.wait(lambda: admin.cluster.get("IPAddressPool", "local", SYSTEM).get("status", {}).get("assignedIPv4") == 1,
               "the VIP in the pool's status")
    after = admin.cluster.get("Secret", "memberlist", SYSTEM)
    assert (admin.vip("web"), after["metadata"]["uid"], after["data"]) == (vip, before["metadata"]["uid"], before["data"])


@pytest.fixture
def argo(admin):
    with argocd.ArgoCd(admin.cluster, admin.home / "argocd") as instance:
        admin.clone = instance.clone
        yield instance


def wait_for_argo_cd(admin):
    admin.follow(GITOPS, "Wait for the rollout")
    assert admin.speakers_run(admin.release), "the Application was Healthy before the speakers were ready"


def install_with_argo_cd(admin, argo, values):
    files = argo.clone / "metallb"
    admin.follow(GITOPS, "Add the chart")
    (files / "values.yaml").write_text(yaml.safe_dump(values))
    (files / "application.yaml").write_text(
        docs.yaml_example(GITOPS, "Create the Application").replace("https://git.example.org/cluster.git", argo.url))
    admin.follow(GITOPS, "Create the Application")
    wait_for_argo_cd(admin)


def push_values(admin, values):
    (admin.clone / "metallb/values.yaml").write_text(yaml.safe_dump(values))
    admin.follow(GITOPS, "Push a change")


def pending_deletions(admin):
    """Waits until the sync of the last commit asks for a confirmation, and returns KIND/NAME of what it would delete."""
    revision = admin.run("git rev-parse HEAD").strip()

    def is_waiting():
        status = json.loads(admin.cluster.kubectl("-n", argocd.NAMESPACE, "get", "application", "metallb", "-o", "json"))["status"]
        state = status.get("operationState", {})
        if not status["sync"].get("revision") == state.get("syncResult", {}).get("revision") == revision:
            return False
        assert state["phase"] == "Running", state.get("message")
        # The message first appears in the dry run, before the rest of the commit is applied.
        is_applied = all(each.get("requiresPruning") or each["status"] == "Synced" for each in status["resources"])
        return is_applied and "Waiting for pruning confirmation" in state.get("message", "")

    admin.wait(is_waiting, "the request for a confirmation")
    return admin.follow(GITOPS, "Review a deletion").split()


def nftables_tables(admin):
    return [node.name for node in admin.cluster.nodes if "metallb" in node.shell("nft list tables")]


@pytest.mark.full
@requires(argocd.unavailable)
def test_argo_cd_lifecycle(admin, frr, argo):
    values = yaml.safe_load(docs.yaml_example(GITOPS, "Add the chart"))
    bgp = {obj["kind"]: obj for obj in yaml.safe_load_all(docs.yaml_example("how-to/bgp", "Peer with a router"))}
    for key, kind in (("ipAddressPools", "IPAddressPool"), ("bgpAdvertisements", "BGPAdvertisement"),
                      ("bfdProfiles", "BFDProfile"), ("bgpPeers", "BGPPeer")):
        values.setdefault(key, {})[bgp[kind]["metadata"]["name"]] = bgp[kind]["spec"]
    install_with_argo_cd(admin, argo, values)
    admin.cluster.apply(bgp["Secret"])
    admin.create_web()
    bgp_vip = expose_over_bgp(admin)

    admin.use_release(release.SECOND)
    with uninterrupted_traffic(admin, bgp_vip):
        admin.follow(GITOPS, "Upgrade")
        admin.follow(GITOPS, "Push a change")
        wait_for_argo_cd(admin)

        values["l2Advertisements"]["renamed"] = values["l2Advertisements"].pop("local")
        push_values(admin, values)
        assert pending_deletions(admin) == ["L2Advertisement/local"]
        admin.follow(GITOPS, "Confirm a deletion")
        wait_for_argo_cd(admin)
        assert not admin.cluster.get("L2Advertisement", "local", SYSTEM)

    push_values(admin, values | {"speaker": {"resources": UNSTARTABLE}})
    *wait_until_synced, _ = docs.commands(GITOPS, "Wait for the rollout")
    for line in wait_until_synced:
        admin.run(line)
    assert_broken_speaker_reported(admin)
    assert admin.follow(GITOPS, "Diagnose a stalled rollout") == "Progressing"
    admin.follow(GITOPS, "Roll back")
    admin.follow(GITOPS, "Push a change")
    wait_for_argo_cd(admin)
    admin.wait_for_http(L2_VIP)
    wait_for_bgp(admin, bgp_vip)

    # The uninstallation must remove a webhook that fails closed, and the rules of the data plane.
    webhooks = admin.cluster.get("ValidatingWebhookConfiguration", "metallb-webhook-configuration")["webhooks"]
    assert "Fail" in {webhook["failurePolicy"] for webhook in webhooks}
    assert nftables_tables(admin)

    admin.follow(GITOPS, "Uninstall")
    assert_withdrawn(admin, bgp_vip)
    assert_chart_removed(admin, ["secret/tor-password"])
    assert not nftables_tables(admin)


@pytest.mark.full
@requires(argocd.unavailable)
def test_argo_cd_deletes_a_pool_only_after_a_confirmation(admin, argo):
    """Renames the pool as documented, and then misspells a key. The first confirmation must not cover the second deletion."""
    steps = docs.steps("how-to/pools", "Rename, split or merge pools")
    values = yaml.safe_load(docs.yaml_example(GITOPS, "Add the chart"))
    install_with_argo_cd(admin, argo, values)
    admin.create_web()

    with traffic.Load(admin.cluster.client(), [(L2_VIP, 80)], rate=10) as load:
        for change in {"l2Advertisements": {"local": {"ipAddressPools": ["local", "lan"]}}}, {"controller": {"replicas": 0}}:
            values |= change
            push_values(admin, values)
            wait_for_argo_cd(admin)
        admin.run(steps[2][1])
        values["ipAddressPools"]["lan"] = values["ipAddressPools"].pop("local")
        push_values(admin, values)
        assert pending_deletions(admin) == ["IPAddressPool/local"]
        admin.follow(GITOPS, "Confirm a deletion")
        wait_for_argo_cd(admin)
        assert L2_VIP in admin.run(*steps[4])
        del values["controller"]
        push_values(admin, values)
        wait_for_argo_cd(admin)

        values["ipAddresspools"] = values.pop("ipAddressPools")
        push_values(admin, values)
        assert pending_deletions(admin) == ["IPAddressPool/lan"]
        for heading in "Cancel a deletion", "Roll back", "Push a change":
            admin.follow(GITOPS, heading)
        wait_for_argo_cd(admin)
    assert load.requests and not load.failed()
    assert [pool["metadata"]["name"] for pool in admin.cluster.api.list("IPAddressPool", SYSTEM)] == ["lan"]
    admin.follow(GITOPS, "Uninstall")


@pytest.mark.full
@requires(argocd.unavailable)
def test_argo_cd_rollback_to_metallb_keeps_the_pools(admin, argo):
    """MetalLB's chart has no values for pools, so they leave the Application."""
    def set_automated_sync(policy):
        patch = json.dumps({"spec": {"syncPolicy": {"automated": policy}}})
        admin.cluster.kubectl("-n", argocd.NAMESPACE, "patch", "application", "metallb", "--type=merge", "-p", patch)

    values = yaml.safe_load(docs.yaml_example(GITOPS, "Add the chart"))
    values.pop("dataPlane", None)  # Its rules would outlive the test.
    install_with_argo_cd(admin, argo, values)
    options = "argocd.argoproj.io/sync-options"
    admin.cluster.apply({"apiVersion": "metallb.io/v1beta1", "kind": "BFDProfile",
                         "metadata": {"name": "own", "namespace": SYSTEM, "annotations": {options: "Delete=false"}}})
    set_automated_sync(None)
    admin.follow("how-to/migration-rollback", "Roll back with GitOps")
    assert admin.cluster.get("BFDProfile", "own", SYSTEM)["metadata"]["annotations"][options] == "Delete=false"
    for line in docs.steps("how-to/migration-rollback", "Roll back to MetalLB's chart")[2]:
        admin.run(line)
    shutil.rmtree(argo.clone / "metallb/chart")
    chart = metallb.write(argo.clone / "metallb/chart", SYSTEM, [], [])
    # The nodes lack MetalLB's images, and the sync would wait for its workloads.
    objects = [obj for obj in metallb.objects(SYSTEM, [], []) if obj["apiVersion"] != "apps/v1"]
    (chart / "templates/all.yaml").write_text(yaml.safe_dump_all(objects))
    admin.follow(GITOPS, "Push a change")
    set_automated_sync({"prune": True, "selfHeal": True})
    for field, value in ("syncResult.revision", "$(git rev-parse HEAD)"), ("phase", "Succeeded"):
        admin.run(f"kubectl -n argocd wait application/metallb --timeout=5m --for=jsonpath='{{.status.operationState.{field}}}'={value}")

    assert not admin.cluster.get("ServiceAccount", "metallb-webhook-server", SYSTEM), "Argo CD has not pruned"
    assert admin.cluster.get("IPAddressPool", "local", SYSTEM) and admin.cluster.get("L2Advertisement", "local", SYSTEM)
    admin.run("kubectl -n argocd wait application/metallb --timeout=5m --for=jsonpath='{.status.sync.status}'=OutOfSync")
    admin.follow(GITOPS, "Uninstall")


@pytest.mark.full
def test_control_plane_node_alone_and_power_cycle(admin, request):
    """Without its NoSchedule taint and its exclude-from-external-load-balancers label, the control plane node runs the
    workload and serves the VIP by itself.
    """
    cluster = admin.cluster
    control_plane, *workers = cluster.nodes
    request.addfinalizer(lambda: admin.run(
        "kubectl uncordon node2 node3; kubectl taint node node1 --overwrite node-role.kubernetes.io/control-plane:NoSchedule;"
        "kubectl label node node1 node.kubernetes.io/exclude-from-external-load-balancers="))
    admin.run("kubectl cordon node2 node3")
    admin.follow("how-to/platforms", "Clusters without worker nodes")
    admin.follow("how-to/manifest", "Install with the manifest")
    admin.publish_web()

    try:
        for node in workers:
            node.power_off()
        admin.follow("how-to/dead-nodes", "Use the Local traffic policy")
        admin.wait(lambda: cluster.client().ip4 in (admin.http(L2_VIP) or ""), "a reply with the client's source IP")
        assert cluster.node_of_mac(cluster.client().neighbor(L2_VIP)) is control_plane
    finally:
        for node in workers:
            node.power_on()
    admin.wait(lambda: {pod["spec"]["nodeName"] for pod in admin.ready_speakers()
                        if pod["status"]["containerStatuses"][0]["restartCount"]} == {node.name for node in workers},
               "restarted speakers on the workers")


@pytest.mark.full
@pytest.mark.spoils_cluster
def test_node_loss(admin):
    """With default settings, requests succeed again within 1 s after any node is powered off.

    Only the first power-off lasts until Kubernetes marks the node NotReady.
    """
    with node_loss.prepared(admin, node_loss.DEFAULT) as router:
        for role in node_loss.ROLES:
            with traffic.Load(admin.cluster.client("outsider"), [(L2_VIP, 80)], rate=5, timeout=1) as blocked:
                results = node_loss.power_off(admin, router, role, until_caught_up=role == node_loss.ROLES[0])
            print(role, results)
            assert all(result.requests and result.last_failure <= 1 for result in results.values())
            assert blocked.requests and blocked.failed() == blocked.requests
