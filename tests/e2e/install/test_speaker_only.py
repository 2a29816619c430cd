# SPDX-License-Identifier: Apache-2.0
"""docs/how-to/speaker-only.md: our image in MetalLB's DaemonSet, there and back, and what cannot work there."""

import datetime
import json
import re
import time

import pytest

from tests.bench.compare.site import AuditedCluster
from tests.cluster import traffic
from tests.cluster.images import PROJECT
from tests.cluster.workloads import ready
from tests.e2e.install.bare import bare_images, elected, preassigned_ips
from tests.e2e.install.chart_lab import cluster_fixture, environment  # noqa: F401
from tests.e2e.install.migrations import Helm, Kubectl
from tests.e2e.install.speaker_only import CHART, MANIFEST, OLD, PAGE, REPOSITORY, THEIRS, UPSTREAM, Site, write_manifest
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.kubeadm import docs
from tests.support import crashes

pytestmark = chart.requires_helm()

STALL_S = 25  # longer than the two readiness probes after which a working speaker is Ready
both_tools = pytest.mark.parametrize("site", [MANIFEST, CHART], ids=["manifest", "chart"], indirect=True)


@pytest.fixture(name="bare", scope="module")
def bare_fixture():
    images = bare_images() | (UPSTREAM.images() if UPSTREAM else {})
    ours = dict.fromkeys(["balancer", "speaker:metallb-c"], images["metallb-c"])
    with AuditedCluster(nodes=3, images=images | ours, faults=False) as cluster:
        yield cluster


@pytest.fixture(name="site")
def site_fixture(request, cluster, tmp_path):
    """MetalLB with two layer 2 VIPs for each node, at least."""
    candidates = preassigned_ips(cluster, 60)
    count = next(n for n in range(6, 60) if all([elected(cluster, ip) for ip in candidates[:n]].count(node.name) >= 2 for node in cluster.nodes))
    ips, router = [node.plan.ip4 for node in cluster.nodes], cluster.client("router")
    write_manifest(tmp_path)
    site = Site(cluster, getattr(request, "param", MANIFEST), tmp_path, environment(cluster), candidates[:count], ips, ips, router, router.ip4)
    try:
        with site.installed("backend"):
            yield site
    finally:
        cluster.api.patch("Node", cluster.nodes[2].name, {"spec": {"taints": None}})


def container_of(site, node):
    (container,) = [item for item in site.cluster.containers(SYSTEM, node_name=node.name) if "speaker" in item["pod"] and item["pid"]]
    return container


def log_of(site, pod):
    return "".join(site.cluster.log(SYSTEM, pod["metadata"]["name"]).values())


def remove_speaker(site, node):
    """Leaves the node without a speaker until add_speaker(), so that the speakers which start meanwhile do not know it."""
    site.cluster.kubectl("taint", "node", node.name, "new=true:NoSchedule")
    site.cluster.kubectl("-n", SYSTEM, "delete", "pod", site.speakers()[node.name]["metadata"]["name"])
    site.cluster.wait_for(lambda: node.name not in site.advertisers(), 30, "the withdrawal of the routes")
    time.sleep(10)  # MetalLB's chart kills its speakers, and gossip needs this long to notice.


def add_speaker(site, node):
    site.cluster.kubectl("taint", "node", node.name, "new-")


def replace_all(site, nodes=None):
    site.prepare()
    site.replace_all()
    site.wait_for(site.image, nodes)


def requests_of_speakers(site, since):
    """Returns (time, verb, path, status code) for the requests of the current speaker pods."""
    pods = {pod["metadata"]["name"] for pod in site.speakers().values()}
    events = map(json.loads, (site.cluster.state / "audit").read_text().split("\n")[:-1])
    found = [(datetime.datetime.fromisoformat(event["requestReceivedTimestamp"]).timestamp(), event["verb"], event["requestURI"], event["responseStatus"]["code"])
             for event in events if event["user"]["extra"]["authentication.kubernetes.io/pod-name"][0] in pods]
    return [request for request in found if request[0] >= since]


def assert_quiet(site):
    """Asserts that idle speakers neither write nor warn. Only the search for a leftover FRRConfiguration at their start may be denied."""
    time.sleep(15)
    start, logs = time.time(), {node: log_of(site, pod) for node, pod in site.speakers().items()}
    time.sleep(35)
    denied = [path for _, _, path, code in requests_of_speakers(site, 0) if code == 403]
    assert len(denied) <= len(logs) and all("/frrconfigurations?" in path for path in denied), denied
    assert requests_of_speakers(site, 0)
    assert not [request for request in requests_of_speakers(site, start) if request[1] not in ("get", "list", "watch")]
    for node, pod in site.speakers().items():
        assert not re.findall(r'.*"level":"(?:warn|error).*', log_of(site, pod).removeprefix(logs[node]))


def assert_fails_over_by_heartbeats(site):
    """Cuts off an owner. Gossip alone would need several seconds, and would give another reason."""
    cluster, node = site.cluster, site.cluster.nodes[2]
    vip, mac = next(vip for vip, name in site.owners().items() if name == node.name), node.mac
    with traffic.ArpProbe(cluster.client(), [vip], 0.02) as arp:
        cluster.lan.port_set(node.port, False)
        start = time.monotonic()
        moved = cluster.wait_for(lambda: arp.first_reply_after(vip, start, mac), 20, "another owner")
    cluster.lan.port_set(node.port, True)
    print(f"\nfailover: {moved - start:.2f} s")
    assert re.search(rf'"node":"{node.name}","from":"Suspect","to":"Down"', log_of(site, site.speakers()[cluster.nodes[0].name]))
    time.sleep(10)
    site.wait_for(site.image)


def assert_restart_moves_nothing(site):
    owners = site.owners()
    vip, name = next(iter(owners.items()))
    with site.traffic("restart"), traffic.Streams(site.cluster.client(), [(vip, 80)], count=6, interval=0.3) as streams:
        site.cluster.kubectl("-n", SYSTEM, "delete", "pod", site.speakers()[name]["metadata"]["name"])
        site.wait_for(site.image)
    assert (site.owners(), streams.broken) == (owners, {})


@both_tools
def test_there_and_back(site):
    assert re.search(r"^ok +speaker-only +MetalLB's speakers can be replaced$", site.prepare(), re.MULTILINE)
    with site.traffic("one pod"):
        site.replace_one()
    with site.traffic("there"):
        site.replace_all()
        (watch,) = re.findall(r"`(kubectl .* rollout status .*?)`", docs.section(PAGE, "Replace all speakers"))
        site.run(watch)
        assert len(site.nodes_with(site.image)) == len(site.cluster.nodes)
        site.wait_for(site.image)
    assert_quiet(site)
    site.assert_healthy()
    assert_restart_moves_nothing(site)
    assert_fails_over_by_heartbeats(site)
    site.env["VERSION"], owners = "0.1.1", site.owners()
    with site.traffic("upgrade"):
        site.replace_all()
        site.wait_for(site.image)
    assert site.owners() == owners
    with site.traffic("back"):
        site.go_back()
        site.wait_for(THEIRS)
    assert "MetalLB's speakers can be replaced\n" in site.plugin("doctor")[1]
    assert not site.cluster.api.list("BGPSession", SYSTEM)


def test_readme_and_undoing_one_pod(site):
    site.prepare()
    site.replace_one()
    (undo,) = re.findall(r"`(kubectl .* delete .*?)`", docs.section(PAGE, "Replace one pod first"))
    site.run(docs.commands(PAGE, "Replace one pod first")[0], undo)
    site.wait_for(THEIRS)
    *there, back = docs.commands("../README", "Try it in MetalLB")
    site.run("kubectl delete -f metallb-c-speaker-only.yaml", f"cd {PROJECT}", *there)
    site.wait_for("metallb-c:latest")  # what the README's hack/image builds
    # A kubelet would try to pull that tag, unless the DaemonSet keeps the policy that its first image implied.
    assert {pod["spec"]["containers"][0]["imagePullPolicy"] for pod in site.speakers().values()} == {"IfNotPresent"}
    site.run(back)
    site.wait_for(THEIRS)


def test_new_node(site):
    *others, new = site.cluster.nodes
    remove_speaker(site, new)
    replace_all(site, others)
    with site.traffic("new node"):
        add_speaker(site, new)
        site.wait_for(site.image)
    site.assert_healthy()


@both_tools
def test_full_migration_afterward(site):
    replace_all(site)
    site.owners()  # asserts that each VIP has one owner
    admin = {MANIFEST: Kubectl, CHART: Helm}[site.tool](site.cluster, site.directory, OLD)
    with site.traffic("full migration"):
        admin.prepare()
        admin.upgrade()
        site.cluster.wait_for(lambda: all(pod["spec"]["containers"][0].get("command") and ready(pod) for pod in site.speakers().values()), 120, "our pods")
        admin.finish()
    site.cluster.wait_for(lambda: site.plugin("status")[0] == 0, 60, "a healthy installation", interval=2)


def test_mirror_with_both_implementations_in_one_repository(site):
    """Our speakers then expect heartbeats from MetalLB's, and must still elect the same owners as those."""
    site.env |= {"IMAGE": REPOSITORY, "VERSION": "metallb-c"}
    owners = site.owners()
    site.prepare()
    with site.traffic("one pod"):
        site.replace_one()
    assert site.owners() == owners
    # Our own election does not preempt, so it would keep the VIPs that MetalLB's speaker takes back.
    other = site.cluster.nodes[2]
    remove_speaker(site, other)
    add_speaker(site, other)
    site.cluster.wait_for(lambda: other.name in site.nodes_with(THEIRS), 60, "MetalLB's speaker")
    assert site.owners() == owners
    for title, change, image in ("there", site.replace_all, site.image), ("back", site.go_back, THEIRS):
        with site.traffic(title):
            change()
            site.wait_for(image)


# ---- what cannot work ----


def wait_for_stall(site):
    """Returns the only pod with our image, after asserting that the rollout stops there."""
    def ours():
        return [pod for pod in site.speakers().values() if pod["spec"]["containers"][0]["image"] == site.image]

    site.cluster.wait_for(ours, 60, "a pod with our image")
    time.sleep(STALL_S)
    (pod,) = ours()
    assert not ready(pod) and len(site.nodes_with(THEIRS)) == len(site.speakers()) - 1
    return pod


def test_missing_role(site):
    *others, new = site.cluster.nodes
    remove_speaker(site, new)
    with site.traffic("without the Role"):
        site.replace_all()
        assert "apply metallb-c-speaker-only.yaml" in log_of(site, wait_for_stall(site))
    for command in "status", "doctor":
        status, output = site.plugin(command)
        assert status == 1 and "metallb-c-speaker-only.yaml" in output, output
    if UPSTREAM:  # The stand-in writes no status objects.
        assert "NOT ANNOUNCED" not in site.plugin("status")[1]
    # The first speaker cannot see the new pod, whose node wins some of its VIPs.
    with site.traffic("new node"):
        add_speaker(site, new)
        time.sleep(STALL_S)
    assert new.name in site.owners().values() and not site.nodes_with(site.image)
    site.prepare()
    site.wait_for(site.image)
    site.cluster.wait_for(lambda: site.plugin("status")[0] == 0, 30, "a healthy installation", interval=2)


def test_permissions_lost_later(site):
    *others, new = site.cluster.nodes
    remove_speaker(site, new)
    replace_all(site, others)
    owners = site.owners()
    site.cluster.kubectl("-n", SYSTEM, "delete", "rolebinding", "metallb-c-speaker-only")
    assert "cannot watch pods" in site.plugin("doctor")[1]
    with site.traffic("permissions lost"):
        site.cluster.restart_api()  # An open watch is not authorized again.
        site.cluster.wait_for(lambda: "no RBAC permission" in site.plugin("status -o json")[1], 90, "the fault", interval=2)
        time.sleep(STALL_S)
    assert site.owners() == owners and site.advertisers() == site.nodes_with(site.image) == {node.name for node in others}
    with site.traffic("new node"):
        add_speaker(site, new)
        time.sleep(STALL_S)


def without(*names):
    return {"env": [{"name": name, "$patch": "delete"} for name in names]}


OLD_PORT = {"ports": [{"containerPort": 9120, "name": "monitoring"}]}
OLD_PROBE = {"readinessProbe": {"httpGet": {"host": None, "path": "/metrics", "port": "monitoring"}}}
# The difference in MetalLB's speaker container, and the fix in the log and in the output of doctor.
UNSUPPORTED = {
    "no memberlist": (without("METALLB_ML_BIND_ADDR", "METALLB_ML_LABELS"), "enable memberlist", "enable memberlist"),
    "no bind address": (without("METALLB_ML_BIND_ADDR"), "enable memberlist", "enable memberlist"),
    "FRR sidecar": ({"env": [{"name": "FRR_CONFIG_FILE", "value": "/etc/frr_reloader/frr.conf"}]}, "switch to frr-k8s", "switch from the FRR sidecar"),
    "0.13": (without("METALLB_POD_NAME") | OLD_PORT | OLD_PROBE, "upgrade MetalLB to 0.16", "upgrade MetalLB to 0.16"),
    "0.15": (OLD_PORT | OLD_PROBE, "", "upgrade MetalLB to 0.16"),
}


def expect_exits(site, component):
    """Lets the pods with our image exit with an error. Only a pod that exists can be named, so this does not poll with wait_for()."""
    for _ in range(600):
        for pod in site.cluster.pods(SYSTEM, component=component):
            if pod["spec"]["containers"][0]["image"] == site.image:
                return crashes.expect(pod["metadata"]["name"], 1)
        time.sleep(0.1)
    raise TimeoutError(f"no {component} with our image")


@pytest.mark.parametrize("case", UNSUPPORTED)
def test_unsupported_daemonset(site, case):
    difference, in_log, in_doctor = UNSUPPORTED[case]
    patch = {"spec": {"template": {"spec": {"containers": [{"name": "speaker", "image": site.image, **difference}]}}}}
    site.prepare()
    with site.traffic(case):
        site.cluster.kubectl("-n", SYSTEM, "patch", "daemonset", "speaker", "-p", json.dumps(patch))
        expect_exits(site, "speaker")
        pod = wait_for_stall(site)
        assert in_log in log_of(site, pod)
    status, output = site.plugin("doctor")
    assert status == 1 and f"speakers cannot be replaced until you {in_doctor}" in output and "first restore MetalLB's image" in output, output

    def status_names_the_pod():
        status, output = site.plugin("status")
        return status == 1 and f"pod {pod['metadata']['name']} " in output

    if case == "0.15":  # The pod keeps running, and counts as starting for two minutes.
        site.cluster.wait_for(status_names_the_pod, 150, "the pod in status", interval=3)
    else:
        assert status_names_the_pod()


def test_image_in_the_controller(site):
    site.prepare()
    site.cluster.kubectl("-n", SYSTEM, "set", "image", "deployment/controller", f"controller={site.image}")
    expect_exits(site, "controller")
    time.sleep(STALL_S)
    pods = {pod["spec"]["containers"][0]["image"] == site.image: pod for pod in site.cluster.pods(SYSTEM, component="controller")}
    assert ready(pods[False]) and not ready(pods[True])
    assert "if this is MetalLB's controller, restore its image" in log_of(site, pods[True])
