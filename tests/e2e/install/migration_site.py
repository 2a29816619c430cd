# SPDX-License-Identifier: Apache-2.0
"""A MetalLB installation with Services and a router, and what a migration must preserve. Run pytest with -s to see the longest gaps."""

import contextlib
import signal
import time

from tests.cluster import traffic
from tests.cluster.kube import ApiError
from tests.e2e.bgp.bgp_lab import MY_ASN, POOL4
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.install import stand_in_chart
from tests.e2e.install.bare import ROOT, addresses, custom, preassigned_ips, service
from tests.e2e.install.bystanders import Bystanders
from tests.e2e.install.chart_lab import speakers
from tests.e2e.install.old_metallb import FRR_K8S
from tests.e2e.install.old_peer import use_v1beta1_peer
from tests.e2e.lab import SYSTEM, pod_ready, repeat_write
from tests.support.bgp.routers import ASN, Frr

OURS, THEIRS = "metallb-c", "metallb/speaker"  # parts of the speakers' image names
STALL_S = 20  # longer than frr-k8s needs to close a session, and than a speaker waits for its sessions
GAP_S = STALL_S / 2  # tells a handover from an outage that lasts as long as a stall
BFD = " profile slow\n  receive-interval 1000\n  transmit-interval 1000\n !\n"
UNAUTHORIZED = "announce nothing after a restart"  # doctor about MetalLB's speakers
RELEASE_KINDS = "deployments,daemonsets,services,serviceaccounts,networkpolicies,roles,rolebindings,clusterroles,validatingadmissionpolicies"


class Site:
    """MetalLB with two layer 2 VIPs. With BGP, also a VIP that all nodes advertise, and one with policy Local for each node."""

    anycast = "198.51.100.100"

    def __init__(self, admin):
        self.admin, self.cluster = admin, admin.cluster
        self.machine = self.cluster.client("router")
        *self.layer2, self.spare = preassigned_ips(self.cluster, 3)
        self.local = {node.name: f"198.51.100.{101 + i}" for i, node in enumerate(self.cluster.nodes) if admin.bgp}
        self.vips = {f"layer2-{i}": ip for i, ip in enumerate(self.layer2)} | self.local | ({"anycast": self.anycast} if admin.bgp else {})
        self.has_bfd = admin.bgp == FRR_K8S
        neighbor = {"local": self.machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90, **({"bfd": "slow"} if self.has_bfd else {})}
        self.router = Frr(self.machine.ns, [{"address": node.plan.ip4, **neighbor} for node in self.cluster.nodes], bfd=BFD)
        self.original = None

    def frr_spec(self, node, *vips):
        router = {"asn": MY_ASN, "neighbors": [{"address": self.machine.ip4, "asn": ASN}], "prefixes": [f"{vip}/32" for vip in vips]}
        return {"nodeSelector": {"matchLabels": {"kubernetes.io/hostname": node}}, "bgp": {"routers": [router]}}

    def install(self):
        cluster, old = self.cluster, self.admin.old
        old.write_files(self)
        cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
        self.admin.install()
        old.start(cluster, self.admin.prefix)
        repeat_write(lambda: custom(cluster, "IPAddressPool", "old", {"addresses": ["-".join(self.layer2)]}))
        custom(cluster, "L2Advertisement", "old", {"ipAddressPools": ["old"]})
        if self.admin.bgp:
            self._configure_bgp()
        for node in cluster.nodes:
            meta = {"name": node.name, "namespace": "default", "labels": {"app": "web", "node": node.name}}
            cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": meta,
                           "spec": {"nodeName": node.name, "containers": [{"name": "backend", "image": "backend"}]}})
        for name, vip in self.vips.items():
            old.expose(cluster, name, vip)
        for name in self.local:
            cluster.api.patch("Service", name, {"spec": {"externalTrafficPolicy": "Local", "selector": {"node": name}}}, "default")
        self.wait_for(THEIRS)
        self.original = self.installation()

    def _configure_bgp(self):
        spec = {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": self.machine.ip4}
        self.router.start()
        custom(self.cluster, "IPAddressPool", "routed", {"addresses": [POOL4], "autoAssign": False})
        custom(self.cluster, "BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
        if self.has_bfd:
            custom(self.cluster, "BFDProfile", "slow", {"receiveInterval": 1000, "transmitInterval": 1000})
            spec["bfdProfile"] = "slow"
        self.cluster.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM}, "spec": spec})

    # Speakers and sessions.

    def nodes_with(self, image):
        """Returns the names of the nodes whose Ready speaker runs the image."""
        return {node for node, found in speakers(self.cluster).items() if image in found}

    def advertisers(self):
        hops = traffic.next_hops(self.machine, self.anycast)
        return {node.name for node in self.cluster.nodes if node.plan.ip4 in hops}

    def wait_for(self, image):
        """Waits until all speakers run the image, and all VIPs reply."""
        self.cluster.wait_for(lambda: len(self.nodes_with(image)) == len(self.cluster.nodes), 180, image)
        self.wait_for_vips()

    def wait_for_vips(self):
        everyone = {node.name for node in self.cluster.nodes}
        if self.admin.bgp:
            self.cluster.wait_for(lambda: self.advertisers() == everyone, 120, "the routes of all nodes", interval=1)
        self.machine.flush_neighbors()
        self.cluster.wait_for(lambda: all(self.machine.curl(vip, timeout=1) for vip in self.vips.values()), 60, "all VIPs")

    def restart_last_speaker(self):
        """Kills the container, as a crash or a reboot does, and waits until the node serves its VIPs again."""
        node = self.cluster.nodes[-1].name

        def restarts():
            (pod,) = [pod for pod in self.cluster.pods(SYSTEM) if pod["spec"]["nodeName"] == node and "speaker" in pod["metadata"]["name"]]
            return pod_ready(pod) and sum(status["restartCount"] for status in pod["status"]["containerStatuses"])

        containers = self.cluster.containers(SYSTEM, f"{self.admin.prefix}speaker", node)
        for container in containers:
            self.cluster.signal_container(container)
        self.cluster.wait_for(lambda: restarts() >= len(containers), 90, "the restart")
        self.wait_for_vips()

    def check_first_node(self):
        """Waits until the first node is back on MetalLB, and advertises its routes."""
        node = self.admin.node.name
        self.cluster.wait_for(lambda: node in self.nodes_with(THEIRS) & self.advertisers(), 120, "the routes of the first node", interval=1)

    def neighbors(self):
        return [self.router.neighbor(node.plan.ip4) for node in self.cluster.nodes if self.admin.bgp]

    def drops(self):
        return sum(neighbor["connectionsDropped"] for neighbor in self.neighbors())

    def wait_for_bfd(self):
        if self.has_bfd:
            self.cluster.wait_for(lambda: all(n["peerBfdInfo"]["status"] == "Up" for n in self.neighbors()), 60, "BFD", interval=1)

    @contextlib.contextmanager
    def refusing(self):
        """The router keeps its sessions, but accepts no new one."""
        self.machine.run(["nft", "add table ip refuse; add chain ip refuse input { type filter hook input priority 0; }; "
                                 "add rule ip refuse input tcp dport 179 tcp flags syn reject with tcp reset"])
        try:
            yield
        finally:
            self.machine.run(["nft", "delete table ip refuse"])

    # Checks.

    def doctor(self, status, *texts):
        code, output = run_doctor(self.cluster)
        assert code == status and all(text in output for text in texts), output
        return output

    def installation(self):
        """Returns what a rollback must restore: the set of objects, and the fields that decide whether the webhook works."""
        selector = self.cluster.get("Service", "metallb-webhook-service", SYSTEM)["spec"]["selector"]
        conversion = self.cluster.get("CustomResourceDefinition", "bgppeers.metallb.io")["spec"]["conversion"]["strategy"]
        return {*self.cluster.kubectl("get", RELEASE_KINDS, "-n", SYSTEM, "-o", "name").split(), f"selector {selector}", f"conversion {conversion}"}

    def rules_and_links(self):
        """Returns our nftables tables and network interfaces on the nodes."""
        return [f"{node.name}: {line}" for node in self.cluster.nodes
                for line in node.ns.run(["sh", "-c", "nft list tables; ip -brief link"]).stdout.splitlines() if "metallb" in line]

    def assert_usable(self):
        """Asserts that a pool can be edited, a bad pool is rejected, and a new Service is served."""
        cluster, bad = self.cluster, {"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": {"name": "bad"}, "spec": {"addresses": ["x"]}}

        def is_rejected():
            try:
                cluster.api.request("POST", f"/apis/metallb.io/v1beta1/namespaces/{SYSTEM}/ipaddresspools?dryRun=All", bad)
            except ApiError as error:
                return "denied the request" in str(error)
            return False

        cluster.wait_for(is_rejected, 120, "the webhook to reject a bad pool", interval=1)
        use_v1beta1_peer(cluster)
        repeat_write(lambda: cluster.api.patch("IPAddressPool", "old", {"spec": {"addresses": ["-".join(self.layer2), f"{self.spare}/32"]}}, SYSTEM))
        service(cluster, "new")
        cluster.wait_for(lambda: addresses(cluster, "new") == [self.spare], 60, "an IP for a new Service")
        self.machine.flush_neighbors()
        cluster.wait_for(lambda: self.machine.curl(self.spare, timeout=1), 60, "a response from the new Service")
        cluster.api.delete("Service", "new", "default")
        repeat_write(lambda: cluster.api.patch("IPAddressPool", "old", {"spec": {"addresses": ["-".join(self.layer2)]}}, SYSTEM))

    def _pools(self):
        return [pool["metadata"]["uid"] for pool in self.cluster.api.list("IPAddressPool", SYSTEM)]

    @contextlib.contextmanager
    def traffic(self, title, local_gap=GAP_S):
        """Asserts that the pools and IPs stay, that some node always has its BGP session, and that no VIP has a long gap."""
        pools = self._pools()
        with contextlib.ExitStack() as stack:
            arp = stack.enter_context(traffic.ArpProbe(self.cluster.client(), self.layer2, 0.2))
            loads = {name: stack.enter_context(traffic.Load(self.machine, [(vip, 80)], 5, 3)) for name, vip in self.vips.items()}
            routes = stack.enter_context(traffic.RouteMonitor(self.machine, [self.anycast]))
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
            assert all(routes.seen[self.anycast]), routes.seen


@contextlib.contextmanager
def installed(admin):
    site = Site(admin)
    try:
        site.install()
        bystanders = Bystanders(admin.cluster, admin.node.name)
        yield site
        bystanders.assert_unchanged()
    finally:
        site.router.kill(signal.SIGTERM)  # removes its routes
        site.router.close()


def stall(site):
    """Starts the migration with an image that the nodes lack. With BGP, the installation must use frr-k8s."""
    cluster, drops = site.cluster, site.drops()
    site.admin.prepare()
    site.doctor(0)
    site.admin.use_image("missing")
    with site.traffic("stalled"):
        site.admin.upgrade()
        cluster.wait_for(lambda: "ErrImagePull" in str(cluster.pods(SYSTEM)), 60, "the stall")
        time.sleep(STALL_S)
    site.admin.use_image(OURS)
    assert site.drops() == drops
    output = site.doctor(1, "ErrImagePull", "MetalLB's speaker still runs on", "may be announced by")
    assert not [text for text in ("delete frr", "is not announced", "MetalLB is not running") if text in output], output
    assert UNAUTHORIZED in output or not site.admin.prefix, output
    if site.admin.bgp:  # A reader may paste the last step too early.
        with contextlib.suppress(AssertionError):
            site.admin.finish()
        assert cluster.get("DaemonSet", stand_in_chart.NAME, SYSTEM)


def migrate(site):
    with site.traffic("forward"):
        site.admin.upgrade()
        site.wait_for(OURS)
        if site.has_bfd:
            site.doctor(1, "DaemonSet metallb-frr-k8s is left over")
        site.admin.finish()
        site.wait_for_bfd()
    assert not site.cluster.get("DaemonSet", stand_in_chart.NAME, SYSTEM)
    site.assert_usable()


def roll_back(site, title):
    """Follows the rollback, and asserts that MetalLB works as before."""
    def controller_is_ready():
        return any(pod_ready(pod) and "metallb/controller" in str(pod["spec"]) for pod in site.cluster.pods(SYSTEM))

    def changes():
        changed = site.installation() ^ site.original
        if not site.admin.prefix:  # kubectl leaves unbound roles and ServiceAccounts.
            changed = {item for item in changed if not item.startswith(("role.", "clusterrole.", "serviceaccount/"))}
        return changed

    with site.traffic(title, local_gap=45):  # shorter than the start of frr-k8s's webhook
        site.admin.roll_back(site.check_first_node)
        site.wait_for(THEIRS)
        site.wait_for_bfd()
        site.admin.finish_rollback()
    site.cluster.wait_for(controller_is_ready, 60, "MetalLB's controller")
    assert not [secret for secret in site.cluster.api.list("Secret", SYSTEM) if secret["metadata"]["name"].endswith("-keys")]
    with contextlib.suppress(TimeoutError):  # The assertion below names the objects.
        site.cluster.wait_for(lambda: not changes(), 120, "the garbage collector", interval=1)
    assert not changes(), changes()
    assert not site.rules_and_links()
    if site.admin.old.has_controller:
        site.assert_usable()
