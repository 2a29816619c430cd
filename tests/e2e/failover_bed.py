"""The test bed for failover tests and benchmarks, with default timers. failover_cases.py lists the faults.

    node1   owns all layer 2 VIPs when a case starts
    node2   the bystander: runs a speaker, but owns no layer 2 VIP
    node3   runs the backend "web" and the operator

Every node has a pod of the backend "everywhere", the sysctls of kube-proxy's strictARP mode, the cluster network on eth0,
and a second network on eth1. The pod network is a VXLAN overlay.
"""

import concurrent.futures
import contextlib
import dataclasses
import json
import re
import subprocess
import time

from tests.bgp.routers import Frr
from tests.cluster import Cluster, netns, traffic, workloads
from tests.cluster.client import Client
from tests.cluster.images import build_directory
from tests.e2e.lab import SYSTEM, Lab, install, wait_installed
from tests.e2e.test_bgp_speaker import MY_ASN, peer

BGP_VIP = "198.51.100.1"
RATE = 10  # requests per second from each client to each of its VIPs
STABLE_S = 2.5  # 25 requests: if one of three next hops is broken, the chance that all avoid it is 0.004%
RECOVERY_TIMEOUT_S = 25  # half of the time until Kubernetes marks a node NotReady


@dataclasses.dataclass(frozen=True)
class Path:
    """A client and the VIP that it connects to."""

    name: str
    client: Client = dataclasses.field(repr=False)
    vip: str


def _only(node):
    return {"kubernetes.io/hostname": node.name}


def _second_ips(host):
    return f"192.0.2.{host}", f"2001:db8:2::{host}"


@contextlib.contextmanager
def create():
    """Starts a three-node cluster with clients and routers, and yields it as a Bed."""
    with Cluster(nodes=3, faults=False, overlay=True, fast_proxy=False) as cluster, contextlib.ExitStack() as stack:
        yield Bed(cluster, stack)


class Bed:
    def __init__(self, cluster, stack):
        self.cluster = cluster
        self.owner, self.bystander, self.worker = cluster.nodes
        self.switch = stack.enter_context(contextlib.closing(netns.Bridge("second", "02:4e:00:00")))
        self.ports = {node: self._plug(node.ns, "eth1", node.plan.index) for node in cluster.nodes}
        for node in cluster.nodes:
            node.ns.sysctls({"net.ipv4.conf.all.arp_ignore": 1, "net.ipv4.conf.all.arp_announce": 2})
        self._cordon(True)
        install(cluster)
        self.lab = Lab(cluster)
        self.lab.backend("web", replicas=1)
        self._cordon(False)
        cluster.api.create({**workloads.daemon_set("everywhere"), "metadata": {"name": "everywhere", "namespace": self.lab.namespace}})
        self.layer2 = self._layer2_paths()
        self._service("bgp", [f"{BGP_VIP}/32"])
        self.lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["bgp"]})
        self.lab.custom("BFDProfile", "bfd", {})
        # Without BFD, a router keeps a dead node's routes until the hold timer expires. Without graceful restart, it
        # drops the routes of a restarting speaker.
        self.bfd = self._bgp_path(stack, "bfd", {"bfd": ""}, bfdProfile="bfd")
        self.graceful = self._bgp_path(stack, "graceful", {}, enableGracefulRestart=True)

    def _cordon(self, cordoned):
        for node in self.owner, self.bystander:
            self.cluster.api.patch("Node", node.name, {"spec": {"unschedulable": cordoned}})

    def _plug(self, ns, ifname, host):
        ip4, ip6 = _second_ips(host)
        return self.switch.plug(ns, ifname, [f"{ip4}/24", f"{ip6}/64"])

    def _service(self, name, ranges):
        self.lab.pool(name, ranges)
        policy = "RequireDualStack" if len(ranges) == 2 else "SingleStack"
        self.lab.service(name, {"metallb.io/address-pool": name}, selector={"app": "web"}, ipFamilyPolicy=policy)
        return self.lab.wait_addresses(name, len(ranges))

    def _layer2_paths(self):
        plan, second = self.cluster.plan, self.cluster.client("second")
        self.cluster.lan.unplug(second.port)
        self._plug(second.ns, "eth0", 50)
        second.ip4, second.ip6 = _second_ips(50)
        paths = []
        for name, ranges in ("lan", [plan.pool4(), plan.pool6()]), ("second", [f"{ip}-{ip}" for ip in _second_ips(100)]):
            vips = self._service(name, ranges)
            self.lab.l2(name, ipAddressPools=[name])
            paths += [Path(f"{name} IPv{6 if ':' in vip else 4}", self.cluster.client(name), vip) for vip in vips]
        self.lab.service("local", {"metallb.io/address-pool": "lan"}, selector={"app": "everywhere"}, externalTrafficPolicy="Local")
        return [*paths, Path("policy Local", self.cluster.client("lan"), *self.lab.wait_addresses("local"))]

    def _bgp_path(self, stack, name, options, **spec):
        router, client = self.cluster.client(f"router-{name}"), self.cluster.client(name)
        # Hash the 5-tuple. Policy 1 would use the sending socket's hash, which changes on retransmission.
        ecmp = {"net.ipv4.fib_multipath_hash_fields": 0x37, "net.ipv4.fib_multipath_hash_policy": 3}
        router.ns.sysctls({"net.ipv4.ip_forward": 1, **ecmp})
        common = {"local": router.ip4, "asn": MY_ASN, "families": "4", "hold": 90, **options}
        neighbors = [{"address": node.plan.ip4, **common} for node in self.cluster.nodes]
        stack.enter_context(contextlib.closing(Frr(router.ns, neighbors, bfd="!" if "bfd" in options else ""))).start()
        peer(self.lab, router.ip4, name, connectTime="1s", **spec)
        client.ns.ip(f"route add {BGP_VIP} via {router.ip4}")
        return Path("BGP", client, BGP_VIP)

    def wait(self, condition, what, timeout=90):
        return self.cluster.wait_for(condition, timeout, what, interval=0.2)

    def advertise(self, name, **spec):
        self.cluster.api.patch("L2Advertisement", name, {"spec": spec}, SYSTEM)

    def replace_backend(self):
        """Replaces the backend Pod so that its IP changes, and waits until the old Pod is deleted."""
        namespace = self.lab.namespace
        (old,) = self.cluster.pods(namespace, app="web")
        template = {"metadata": {"labels": {"replaces": old["metadata"]["uid"]}}, "spec": {"nodeSelector": _only(self.worker)}}
        self.cluster.api.patch("Deployment", "web", {"spec": {"template": template}}, namespace)
        self.wait(lambda: not self.cluster.get("Pod", old["metadata"]["name"], namespace), "a new backend")

    def expire_neighbors(self, seconds):
        """Makes the clients resolve the VIPs again, once per second."""
        for _ in range(seconds):
            for client in {path.client for path in self.layer2}:
                client.flush_neighbors()
            time.sleep(1)

    def status(self):
        """Returns the exit code and the output of `kubectl metallb status`."""
        argv = [build_directory() / "operator/cli/kubectl-metallb", "status"]
        result = subprocess.run(argv, env=self.cluster.kubectl_env(), text=True, capture_output=True, timeout=90, check=False)
        return result.returncode, result.stdout + result.stderr

    def next_hops(self, path):
        """Returns the nodes in the router's ECMP group."""
        words = self.cluster.client(f"router-{path.client.name}").run(["ip", "route", "show", path.vip]).stdout.split()
        return {node for node in self.cluster.nodes if node.plan.ip4 in words}

    @contextlib.contextmanager
    def _watch_owners(self):
        """Yields a dict that is filled on exit: for each VIP, the names of the nodes whose MAC was in an ARP or NDP reply."""
        names = {
            link.get("address"): node.name
            for node in self.cluster.nodes
            for link in json.loads(node.ns.run(["ip", "-json", "link"]).stdout)
        }
        owners, observed = {}, {}
        with contextlib.ExitStack() as stack:
            for path in self.layer2:
                probe = (traffic.NdpProbe if ":" in path.vip else traffic.ArpProbe)(path.client, [path.vip], interval=0.1)
                observed.update(stack.enter_context(probe).replies)
            yield owners
        owners.update({vip: {names[mac] for _, mac in replies} for vip, replies in observed.items()})

    def owners(self):
        with self._watch_owners() as owners:
            time.sleep(0.3)
        return list(owners.values())

    def reset(self):
        """Waits until the cluster is healthy, and moves all layer 2 VIPs to node1."""
        def owned():
            return all(nodes == {self.owner.name} for nodes in self.owners())

        wait_installed(self.cluster, 120)
        for ip in self.lab.get("lan")["spec"]["clusterIPs"]:
            self.lab.wait_served(ip)
        port = self.lab.get("local")["spec"]["ports"][0]["nodePort"]
        self.wait(lambda: all(self.bfd.client.curl(node.plan.ip4, port, timeout=1) for node in self.cluster.nodes), "a pod on every node")
        self.wait(lambda: len(self.next_hops(self.bfd) & self.next_hops(self.graceful)) == 3, "routes from all nodes")
        self.wait_status(lambda _, output: re.search(r"^nodes +3 Up$", output, re.M), 60)
        # For two minutes, conntrack would send a new connection from the port of a failed request to the same deleted pod.
        for node in self.cluster.nodes:
            for family in "ipv4", "ipv6":
                node.ns.run(["conntrack", "-D", "-f", family, "-p", "tcp", "--state", "SYN_SENT"], check=False)  # fails if none matches
        if not owned():
            for selectors in [{"matchLabels": _only(self.owner)}], None:
                self.advertise("lan", nodeSelectors=selectors)
                self.advertise("second", nodeSelectors=selectors)
                self.wait(owned, f"all VIPs on {self.owner.name}")

    def wait_status(self, accept, timeout):
        """Polls `kubectl metallb status` until accept(exit code, output) is true."""
        deadline = time.monotonic() + timeout
        while not accept(*(result := self.status())):
            assert time.monotonic() < deadline, "status exits %d:\n%s" % result
            time.sleep(0.5)

    @contextlib.contextmanager
    def undisturbed(self, paths):
        """Asserts that no layer 2 VIP leaves node1 and that open connections on these paths survive."""
        with self._watch_owners() as owners, contextlib.ExitStack() as stack:
            streams = {path: traffic.Streams(path.client, [(path.vip, 80)], 10, timeout=30, interval=0.3) for path in paths}
            # Each path's connections are verified for two seconds before they close, so close all paths in parallel.
            pool, closed = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(paths))), []
            for item in streams.values():
                stack.callback(lambda opened: closed.append(pool.submit(opened.__exit__, None)), item.__enter__())
            yield
        for future in closed:
            future.result()
        assert all(nodes == {self.owner.name} for nodes in owners.values()), f"a VIP moved: {owners}"
        broken = {path.name: item.broken for path, item in streams.items() if item.broken}
        assert not broken, f"connections were dropped: {broken}"

    @contextlib.contextmanager
    def suffer(self, fault):
        """Injects a Fault and waits until HTTP works on all paths. Yields {path: outage in seconds} while the fault persists."""
        loads = {path: traffic.Load(path.client, [(path.vip, 80)], RATE, timeout=0.5) for path in (*self.layer2, self.bfd)}
        self.reset()
        with fault.setup(self), contextlib.ExitStack() as repair:
            with contextlib.ExitStack() as stack:
                if fault.on_bystander:
                    stack.enter_context(self.undisturbed(self.layer2))
                for load in loads.values():
                    stack.enter_context(load)
                _wait_stable(loads, 0.5, "before the fault")
                start = time.monotonic()
                repair.enter_context(fault.inject(self, self.victim(fault)))
                _wait_stable(loads, STABLE_S, "after the fault")
            self.wait(lambda: all(len(nodes) == 1 for nodes in self.owners()), "one owner for each VIP", 5)
            yield {path: _outage(load, start) for path, load in loads.items()}

    def victim(self, fault):
        return self.bystander if fault.on_bystander else self.owner


def _wait_stable(loads, seconds, when):
    """Waits until every path has served all new requests for `seconds`."""
    start, count = time.monotonic(), int(seconds * RATE)

    def stable(load):
        latest = [request.ok for request in load.requests if request.at > start][-count:]
        return sum(latest) == count

    while failing := [path.name for path, load in loads.items() if not stable(load)]:
        assert time.monotonic() < start + RECOVERY_TIMEOUT_S, f"HTTP fails {when}: {failing}"
        time.sleep(0.1)


def _outage(load, since):
    """Returns the seconds from the first failed request to the request after the last failed one."""
    times = [request.at for request in load.failed() if request.at >= since]
    return max(times) - min(times) + 1 / RATE if times else 0.0
