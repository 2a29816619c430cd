# SPDX-License-Identifier: Apache-2.0
"""Each procedure of docs/how-to/migration.md under traffic: forward, stalled on a missing image, and back.

MetalLB and frr-k8s are stand-ins with real gossip, BGP and BFD. Run pytest with -s to see the longest gaps.
"""

import contextlib
import re
import signal
import time

import pytest
import yaml

from tests.cluster import traffic
from tests.e2e.bgp.bgp_lab import MY_ASN, POOL4
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.install import frr_k8s_chart, migrations
from tests.e2e.install.bare import ROOT, addresses, bare_fixture, custom, preassigned_ips, service  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, speakers  # noqa: F401
from tests.e2e.install.metallb_objects import metallb_objects
from tests.e2e.install.migrations import MOVE, ArgoCd, Flux, Helm, Helm3, Kubectl, ManifestWithGitOps
from tests.e2e.lab import SYSTEM
from tests.helm import chart, metallb
from tests.kubeadm import docs
from tests.support.bgp.daemon import CONFIRM_S
from tests.support.bgp.routers import ASN, Frr

pytestmark = [chart.requires_helm(), chart.requires_helm("helm3")]

ANYCAST = "198.51.100.100"  # the VIP with policy Cluster
STALL_S = 20  # longer than frr-k8s needs to close a session, and than a speaker waits for its sessions
GAP_S = STALL_S / 2  # tells a handover from an outage that lasts as long as a stall
MARK = r"Run: (kubectl .* annotate frrconfiguration metallb-(\S+) .*)"
BFD = " profile slow\n  receive-interval 1000\n  transmit-interval 1000\n !\n"


class Site:
    """MetalLB with two layer 2 VIPs. With BGP, also a VIP that all nodes advertise, and one with policy Local for each node."""

    def __init__(self, admin):
        self.admin, self.cluster = admin, admin.cluster
        self.machine = self.cluster.client("router")
        self.layer2 = preassigned_ips(self.cluster, 2)
        self.local = {node.name: f"198.51.100.{101 + i}" for i, node in enumerate(self.cluster.nodes) if admin.bgp}
        self.vips = {f"layer2-{i}": ip for i, ip in enumerate(self.layer2)} | self.local | ({"anycast": ANYCAST} if admin.bgp else {})
        neighbor = {"local": self.machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90, "bfd": "slow"}
        self.router = Frr(self.machine.ns, [{"address": node.plan.ip4, **neighbor} for node in self.cluster.nodes], bfd=BFD)

    def frr_spec(self, node, *vips):
        router = {"asn": MY_ASN, "neighbors": [{"address": self.machine.ip4, "asn": ASN}], "prefixes": [f"{vip}/32" for vip in vips]}
        return {"nodeSelector": {"matchLabels": {"kubernetes.io/hostname": node}}, "bgp": {"routers": [router]}}

    def install(self):
        cluster, directory = self.cluster, self.admin.directory
        specs = {node: self.frr_spec(node, ANYCAST, vip) for node, vip in self.local.items()}
        frr_k8s_chart.write(directory / migrations.OLD_CHART, cluster, self.layer2, specs)
        (directory / migrations.OLD_MANIFEST).write_text(yaml.safe_dump_all(metallb_objects(cluster, self.layer2)))
        cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
        self.admin.install()
        metallb.act_as_controller(cluster, SYSTEM, "" if isinstance(self.admin, Kubectl) else "metallb-")
        custom(cluster, "IPAddressPool", "old", {"addresses": ["-".join(self.layer2)]})
        custom(cluster, "L2Advertisement", "old", {"ipAddressPools": ["old"]})
        if self.admin.bgp:
            self._configure_bgp()
        for node in cluster.nodes:
            meta = {"name": node.name, "namespace": "default", "labels": {"app": "web", "node": node.name}}
            cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": meta,
                           "spec": {"nodeName": node.name, "containers": [{"name": "backend", "image": "backend"}]}})
        for name, vip in self.vips.items():
            service(cluster, name, vip)
        for name in self.local:
            cluster.api.patch("Service", name, {"spec": {"externalTrafficPolicy": "Local", "selector": {"node": name}}}, "default")
        self.wait_for("metallb/speaker")

    def _configure_bgp(self):
        self.router.start()
        custom(self.cluster, "IPAddressPool", "routed", {"addresses": [POOL4]})
        custom(self.cluster, "BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
        custom(self.cluster, "BFDProfile", "slow", {"receiveInterval": 1000, "transmitInterval": 1000})
        self.cluster.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM},
                            "spec": {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": self.machine.ip4, "bfdProfile": "slow"}})

    def wait_for(self, image):
        """Waits until all speakers run the image, and all VIPs reply."""
        nodes = self.cluster.nodes
        self.cluster.wait_for(lambda: [image in found for found in speakers(self.cluster).values()] == [True] * len(nodes), 180, image)
        if self.admin.bgp:
            self.cluster.wait_for(lambda: len(traffic.next_hops(self.machine, ANYCAST)) == len(nodes), 120, "the routes of all nodes", interval=1)
        self.machine.flush_neighbors()
        self.cluster.wait_for(lambda: all(self.machine.curl(vip, timeout=1) for vip in self.vips.values()), 60, "all VIPs")

    def neighbors(self):
        return [self.router.neighbor(node.plan.ip4) for node in self.cluster.nodes if self.admin.bgp]

    def drops(self):
        return sum(neighbor["connectionsDropped"] for neighbor in self.neighbors())

    def wait_for_bfd(self):
        self.cluster.wait_for(lambda: all(n["peerBfdInfo"]["status"] == "Up" for n in self.neighbors()), 60, "BFD", interval=1)

    def doctor(self, status, *texts):
        code, output = run_doctor(self.cluster)
        assert code == status and all(text in output for text in texts), output
        return output

    def _pools(self):
        return [pool["metadata"]["uid"] for pool in self.cluster.api.list("IPAddressPool", SYSTEM)]

    @contextlib.contextmanager
    def traffic(self, title, local_gap=GAP_S):
        """Asserts that the pools and IPs stay, that some node always has its BGP session, and that no VIP has a long gap."""
        pools = self._pools()
        with contextlib.ExitStack() as stack:
            arp = stack.enter_context(traffic.ArpProbe(self.cluster.client(), self.layer2, 0.2))
            loads = {name: stack.enter_context(traffic.Load(self.machine, [(vip, 80)], 5, 3)) for name, vip in self.vips.items()}
            routes = stack.enter_context(traffic.RouteMonitor(self.machine, [ANYCAST]))
            start = time.monotonic()
            yield
            end = time.monotonic()
        assert self._pools() == pools
        assert {name: addresses(self.cluster, name) for name in self.vips} == {name: [vip] for name, vip in self.vips.items()}

        def gap(times):
            times = sorted([start, *times, end])
            return round(max(later - earlier for earlier, later in zip(times, times[1:])), 1)

        gaps = {name: gap(r.at + r.seconds for r in load.requests if r.ok) for name, load in loads.items()}
        gaps["ARP"] = max(gap(at for at, _ in arp.replies[vip]) for vip in self.layer2)
        print(f"\n{type(self.admin).__name__}, {title}: longest gaps in seconds: {gaps}")
        assert all(seconds < (local_gap if name in self.local else GAP_S) for name, seconds in gaps.items()), gaps
        if self.admin.bgp:
            assert all(routes.seen[ANYCAST]), routes.seen


@contextlib.contextmanager
def installed(admin):
    site = Site(admin)
    try:
        site.install()
        yield site
    finally:
        site.router.kill(signal.SIGTERM)  # removes its routes
        site.router.close()


def stall(site):
    cluster, drops = site.cluster, site.drops()
    site.admin.prepare()
    site.doctor(0)
    with site.traffic("stalled"):
        site.admin.upgrade("missing")
        cluster.wait_for(lambda: "ErrImagePull" in str(cluster.pods(SYSTEM)), 60, "the stall")
        time.sleep(STALL_S)
    assert site.drops() == drops
    assert "delete frr" not in site.doctor(1, "ErrImagePull")
    if site.admin.bgp:  # A reader may paste the last step too early.
        with contextlib.suppress(AssertionError):
            site.admin.finish()
        assert cluster.get("DaemonSet", frr_k8s_chart.NAME, SYSTEM)


def migrate(site):
    with site.traffic("forward"):
        site.admin.upgrade()
        site.wait_for("metallb-c")
        if site.admin.bgp:
            site.doctor(1, "DaemonSet metallb-frr-k8s is left over")
        site.admin.finish()
        site.wait_for_bfd()
    assert not site.cluster.get("DaemonSet", frr_k8s_chart.NAME, SYSTEM)


def roll_back(site, title):
    with site.traffic(title, local_gap=45):  # shorter than the start of frr-k8s's webhook
        site.admin.roll_back()
        site.wait_for("metallb/speaker")
        site.wait_for_bfd()


@pytest.mark.parametrize("tool, bgp", [(Helm, True), (Helm3, True), (Flux, True), (ArgoCd, True),
                                       (Helm, False), (Flux, False), (Kubectl, False), (ManifestWithGitOps, False)])
def test_there_and_back(cluster, tmp_path, tool, bgp):
    with installed(tool(cluster, tmp_path, bgp)) as site:
        stall(site)
        roll_back(site, "back from the stall")
        if bgp:
            site.doctor(1, "the upgrade would delete DaemonSet metallb-frr-k8s")
        site.admin.prepare()
        migrate(site)
        roll_back(site, "back")


def assert_rejected(site, message, heading=MOVE):
    for helm in "helm", "helm3":
        assert message in site.admin.run(f'! {helm} upgrade metallb "$CHART" -n {SYSTEM} 2>&1')
    assert not site.cluster.get("Secret", "sh.helm.release.v1.metallb.v2", SYSTEM)
    site.doctor(1, heading)


def test_unprepared_upgrade_and_slow_frr_k8s(cluster, tmp_path):
    def signal_frr_k8s(number):
        for container in cluster.containers(SYSTEM, frr_k8s_chart.NAME):
            if "statuscleaner" not in container["pod"]:
                cluster.signal_container(container, number)

    with installed(Helm(cluster, tmp_path, bgp=True)) as site:
        assert_rejected(site, "Helm would delete DaemonSet metallb-frr-k8s")
        cluster.kubectl("-n", SYSTEM, "annotate", "daemonset", frr_k8s_chart.NAME, "helm.sh/resource-policy=keep")
        assert_rejected(site, "Helm would delete CustomResourceDefinition")
        site.admin.follow(MOVE, 1, 2)
        assert_rejected(site, "frr-k8s would not hand over")
        stall(site)

        with site.traffic("slow frr-k8s"):
            signal_frr_k8s(signal.SIGSTOP)  # BIRD keeps running.
            try:
                site.admin.start_upgrade()
                cluster.wait_for(lambda: len(cluster.api.list("FRRConfiguration", SYSTEM)) < len(cluster.nodes), 120, "the first takeover")
                time.sleep(2 * CONFIRM_S)
                assert len(cluster.api.list("FRRConfiguration", SYSTEM)) == len(cluster.nodes) - 1, "the rollout did not wait"
            finally:
                signal_frr_k8s(signal.SIGCONT)
            site.wait_for("metallb-c")


def test_rollout_stops_at_a_session_that_does_not_move(cluster, tmp_path):
    """First the FRRConfigurations are not marked, which the chart cannot detect with Argo CD. Then the router rejects the speaker."""
    def assert_stopped():
        time.sleep(STALL_S)
        assert ["metallb/speaker" in image for image in speakers(cluster).values()] == [True] * (len(cluster.nodes) - 1)
        assert site.machine.curl(ANYCAST)

    def reported(pattern):
        return cluster.wait_for(lambda: re.search(pattern, run_doctor(cluster)[1]), 90, pattern, interval=2)

    with installed(ArgoCd(cluster, tmp_path, bgp=True)) as site:
        site.admin.prepare()
        cluster.kubectl("-n", SYSTEM, "annotate", "frrconfigurations", "--all", "metallb.io/written-by-")
        cluster.api.patch("BGPPeer", "tor", {"spec": {"myASN": MY_ASN + 1}}, SYSTEM)  # The stand-in does not follow this edit.
        site.admin.upgrade()
        node = reported(MARK)[2]
        assert_stopped()
        (container,) = cluster.containers(SYSTEM, "metallb-speaker", node)
        cluster.kubectl("-n", SYSTEM, "delete", "frrconfiguration", f"metallb-{node}")
        reported(f"the unready speaker on {node} cannot connect to BGPPeer tor: AS mismatch")
        cluster.signal_container(container)
        assert_stopped()

        cluster.api.patch("BGPPeer", "tor", {"spec": {"myASN": MY_ASN}}, SYSTEM)
        cluster.wait_for(lambda: site.machine.curl(site.local[node], timeout=1), 60, "the first node's routes")
        with site.traffic("doctor's fix"):
            mark, node = reported(MARK).groups()
            reported("has a BGP session with")
            site.admin.run(mark, f"kubectl -n {SYSTEM} delete pod -l component=speaker --field-selector spec.nodeName={node}")
            site.wait_for("metallb-c")


def test_own_frr_configuration_is_untouched(cluster, tmp_path):
    """The object has MetalLB's prefix and node selector, and shares MetalLB's session."""
    node = cluster.nodes[0].name
    with installed(Helm(cluster, tmp_path, bgp=True)) as site:
        meta = {"name": f"metallb-{node}-import", "namespace": SYSTEM}
        own = cluster.api.create({"apiVersion": "frrk8s.metallb.io/v1beta1", "kind": "FRRConfiguration", "metadata": meta, "spec": site.frr_spec(node)})
        site.admin.prepare()
        heading, drops = "Keep your own FRRConfigurations", site.drops()
        assert_rejected(site, "would keep the session of BGPPeer tor", heading)
        (tmp_path / "keep.yaml").write_text(docs.yaml_example(migrations.PAGE, heading))
        with site.traffic("keeping frr-k8s"):
            site.admin.follow(heading)
            site.wait_for("metallb-c")
            time.sleep(STALL_S)
        assert site.drops() == drops
        site.doctor(0)
        roll_back(site, "back with frr-k8s kept")
        assert cluster.get("FRRConfiguration", meta["name"], SYSTEM) == own
