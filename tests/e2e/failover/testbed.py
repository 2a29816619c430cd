# SPDX-License-Identifier: Apache-2.0
"""The testbed for failover tests and benchmarks, with default timers. cases.py lists the faults.

    node1   owns all layer 2 VIPs when a case starts
    node2   the bystander: runs a speaker, but owns no layer 2 VIP
    node3   runs the backend "web" and the operator

Every node has a pod of the backend "everywhere", the sysctls of kube-proxy's strictARP mode, the cluster network on eth0,
and a second network on eth1. The pod network is a VXLAN overlay. Results come from clients and routers outside the cluster.
"""

import concurrent.futures
import contextlib
import dataclasses
import json
import re
import subprocess
import time

from tests.cluster import Cluster, cni, netns, traffic, workloads
from tests.cluster.client import Client
from tests.cluster.images import plugin_path
from tests.e2e.lab import SYSTEM, Lab, install, pod_ready, set_node_checks, wait_installed
from tests.support import evidence
from tests.support.bgp.routers import ASN, Frr

SPEAKER_ASN = 64999
BGP_POOL = "198.51.100.0/24"
RATE = 10  # requests per second from each client to each of its VIPs
REQUEST_BYTES = 3000  # more than one MTU
STABLE_S = 2.5  # 25 requests: if one of three next hops is broken, the chance that all avoid it is 0.004%
OBSERVE_S = 8  # covers the slowest failover, so that a spurious one is detected
RECOVERY_TIMEOUT_S = 25  # half of the time until Kubernetes marks a node NotReady


@dataclasses.dataclass(frozen=True)
class Path:
    """A client and the VIP that it connects to. `router` is None in layer 2."""

    name: str
    client: Client = dataclasses.field(repr=False)
    vip: str
    router: Client = dataclasses.field(default=None, repr=False)

    def load(self, rate=RATE, timeout=0.5):
        return traffic.Load(self.client, [(self.vip, 80)], rate, timeout, padding=REQUEST_BYTES)

    def streams(self, count=10):
        return traffic.Streams(self.client, [(self.vip, 80)], count, timeout=30, interval=0.3)


class _ArpClaims(traffic.ArpProbe):
    """Records gratuitous ARP as well as replies."""

    def parse_reply(self, frame, at):
        seen = traffic.parse_arp(frame, at)
        return seen and (seen.sender_ip, seen.sender_mac)


class _NdpClaims(traffic.NdpProbe):
    """Records unsolicited as well as solicited advertisements."""

    def parse_reply(self, frame, at):
        seen = traffic.advertisement(frame)
        return seen and seen[1:]


def _only(node):
    return {"kubernetes.io/hostname": node.name}


def _frame_times(nodes):
    return {name: f"{len(times)} frames from {evidence.when(times[0])} to {evidence.when(times[-1])}" for name, times in nodes.items()}


def _second_ips(host):
    return f"192.0.2.{host}", f"2001:db8:2::{host}"


@contextlib.contextmanager
def create():
    """Starts a three-node cluster with clients and routers, and yields it as a FailoverTestbed."""
    with Cluster(nodes=3, overlay=True) as cluster, contextlib.ExitStack() as stack:
        yield FailoverTestbed(cluster, stack)


class FailoverTestbed:
    """The cluster and these paths:

    layer2           to "web" over IPv4 and IPv6 on both networks, and `local`; none of them depends on the bystander
    local            to "everywhere" with policy Local
    bfd, graceful    to "web" through a router with BFD, and through one with graceful restart
    graceful_local   to "everywhere" with policy Local, through the latter router
    everywhere       to "everywhere" with policy Cluster: in layer 2, and through the router with BFD
    """

    def __init__(self, cluster, stack):
        self.cluster, self.checks = cluster, False
        self.owner, self.bystander, self.worker = cluster.nodes
        self.api_ports = cni.nft_set([cluster.plan.api_port, cluster.pod_api_port])
        self.switch = stack.enter_context(contextlib.closing(netns.Bridge("second", "02:4e:00:00")))
        self.ports = {node: self._plug(node.ns, "eth1", node.plan.index) for node in cluster.nodes}
        for node in cluster.nodes:
            node.ns.sysctls({"net.ipv4.conf.all.arp_ignore": 1, "net.ipv4.conf.all.arp_announce": 2})
        self._cordon(True)
        self.install()
        self._cordon(False)
        self.lab = Lab(cluster)
        stack.enter_context(self.pods("web", self.worker))
        stack.enter_context(self.pods("everywhere"))
        self._create_layer2_paths()
        self._create_bgp_paths(stack)

    def install(self):
        install(self.cluster)

    def wait_installed(self):
        wait_installed(self.cluster, 120)

    def _cordon(self, cordoned):
        for node in self.owner, self.bystander:
            self.cluster.api.patch("Node", node.name, {"spec": {"unschedulable": cordoned}})

    def _plug(self, ns, ifname, host):
        ip4, ip6 = _second_ips(host)
        return self.switch.plug(ns, ifname, [f"{ip4}/24", f"{ip6}/64"])

    def _create_service(self, name, pool, app, **spec):
        self.lab.service(name, {"metallb.io/address-pool": pool}, selector={"app": app}, **spec)
        return self.lab.wait_addresses(name, 2 if "ipFamilyPolicy" in spec else 1)

    def _create_layer2_paths(self):
        plan, second = self.cluster.plan, self.cluster.client("second")
        self.cluster.lan.unplug(second.port)
        self._plug(second.ns, "eth0", 50)
        second.ip4, second.ip6 = _second_ips(50)
        self.client, self.layer2 = self.cluster.client("lan"), []
        for name, ranges in ("lan", [plan.pool4(), plan.pool6()]), ("second", [f"{ip}-{ip}" for ip in _second_ips(100)]):
            self.lab.pool(name, ranges)
            self.lab.l2(name, ipAddressPools=[name])
            vips = self._create_service(name, name, "web", ipFamilyPolicy="RequireDualStack")
            self.layer2 += [Path(f"{name} IPv{6 if ':' in vip else 4}", self.cluster.client(name), vip) for vip in vips]
        self.local = Path("policy Local", self.client, *self._create_service("local", "lan", "everywhere", externalTrafficPolicy="Local"))
        self.layer2.append(self.local)
        self.everywhere = [Path("pods everywhere", self.client, *self._create_service("everywhere", "lan", "everywhere"))]

    def _create_bgp_paths(self, stack):
        self.lab.pool("bgp", [BGP_POOL], avoidBuggyIPs=True)
        self.lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["bgp"]})
        self.lab.custom("BFDProfile", "bfd", {})
        (vip,) = self._create_service("bgp", "bgp", "web")
        # Without BFD, a router keeps a dead node's routes until the hold timer expires. Without graceful restart, it
        # drops the routes of a restarting speaker.
        self.bfd = self._bgp_path(stack, "bfd", vip, {"bfd": ""}, bfdProfile="bfd")
        self.graceful = self._bgp_path(stack, "graceful", vip, {}, enableGracefulRestart=True)
        (vip,) = self._create_service("bgp-local", "bgp", "everywhere", externalTrafficPolicy="Local")
        self.graceful_local = dataclasses.replace(self.graceful, name="BGP, policy Local", vip=vip)
        (vip,) = self._create_service("bgp-everywhere", "bgp", "everywhere")
        self.everywhere.append(dataclasses.replace(self.bfd, name="BGP, pods everywhere", vip=vip))

    def _bgp_path(self, stack, name, vip, options, **spec):
        router, client = self.cluster.client(f"router-{name}"), self.cluster.client(name)
        # Hash the 5-tuple. Policy 1 would use the sending socket's hash, which changes on retransmission.
        ecmp = {"net.ipv4.fib_multipath_hash_fields": 0x37, "net.ipv4.fib_multipath_hash_policy": 3}
        router.ns.sysctls({"net.ipv4.ip_forward": 1, **ecmp})
        common = {"local": router.ip4, "asn": SPEAKER_ASN, "families": "4", "hold": 90, **options}
        neighbors = [{"address": node.plan.ip4, **common} for node in self.cluster.nodes]
        stack.enter_context(contextlib.closing(Frr(router.ns, neighbors, bfd="!" if "bfd" in options else ""))).start()
        spec = {"myASN": SPEAKER_ASN, "peerASN": ASN, "peerAddress": router.ip4, "connectTime": "1s", **spec}
        self.lab.custom("BGPPeer", name, spec, "v1beta2")
        client.ns.ip(f"route add {BGP_POOL} via {router.ip4}")
        return Path(f"BGP, {name}", client, vip, router)

    # Objects that exist for the duration of a block.

    @contextlib.contextmanager
    def created(self, obj):
        """Creates an object, by default in the tenant's namespace, and yields it."""
        meta = {"namespace": self.lab.namespace, **obj["metadata"]}
        created = self.cluster.api.create({**obj, "metadata": meta})
        try:
            yield created
        finally:
            self.cluster.api.delete(obj["kind"], meta["name"], meta["namespace"])

    @contextlib.contextmanager
    def pods(self, name, node=None, labels=None, **container):
        """Runs a pod on `node`, or on every node. Waits until the pods are Ready."""
        obj = workloads.deployment(name, 1, **container) if node else workloads.daemon_set(name, **container)
        labels = labels or {"app": name}
        obj["spec"]["selector"]["matchLabels"] = obj["spec"]["template"]["metadata"]["labels"] = labels
        obj["spec"]["template"]["spec"]["nodeSelector"] = _only(node) if node else {}
        with self.created({**obj, "metadata": {"name": name}}):
            count = 1 if node else len(self.cluster.nodes)
            self.wait(lambda: sum(map(pod_ready, self.cluster.pods(self.lab.namespace, **labels))) == count, f"the pods of {name}")
            yield

    @contextlib.contextmanager
    def service(self, name, pool="lan", app="web", **spec):
        """Creates an IPv4 LoadBalancer Service and yields its Path. With the pool "bgp", the router has graceful restart."""
        try:
            (vip,) = self._create_service(name, pool, app, **spec)
            yield dataclasses.replace(self.graceful if pool == "bgp" else self.local, name=name, vip=vip)
        finally:
            self.cluster.api.delete("Service", name, self.lab.namespace)

    @contextlib.contextmanager
    def services(self, count, pool="lan", **spec):
        with contextlib.ExitStack() as stack:
            yield [stack.enter_context(self.service(f"{pool}{number}", pool, **spec)) for number in range(count)]

    # Actions and observations.

    def wait(self, condition, what, timeout=90):
        return self.cluster.wait_for(condition, timeout, what, interval=0.2)

    def set_checks(self, enabled):
        """Turns the node checks on or off."""
        if enabled != self.checks:
            self.checks = enabled
            set_node_checks(self.cluster, enabled)

    def advertise(self, name, **spec):
        self.cluster.api.patch("L2Advertisement", name, {"spec": spec}, SYSTEM)

    def expire_neighbors(self, seconds):
        """Makes the clients resolve the VIPs again, once per second."""
        for _ in range(seconds):
            for client in {path.client for path in self.layer2}:
                client.flush_neighbors()
            time.sleep(1)

    def plugin(self, *command):
        """Returns the exit code and the output of `kubectl metallb COMMAND`, with each finding on one line."""
        argv = [plugin_path(), *command]
        result = subprocess.run(argv, env=self.cluster.kubectl_env(), text=True, capture_output=True, timeout=90, check=False)
        return result.returncode, re.sub(r"\n +(?! |Fix:|Run:)", " ", result.stdout + result.stderr)

    def wait_plugin(self, command, accept, timeout):
        """Runs `kubectl metallb COMMAND` until accept(exit code, output) is true."""
        deadline = time.monotonic() + timeout
        while not accept(*(result := self.plugin(command))):
            assert time.monotonic() < deadline, "%s exits %d:\n%s" % (command, *result)
            time.sleep(0.5)

    def assert_healthy(self, timeout=10):
        """Asserts that `status` blames no node."""
        self.wait_plugin("status", lambda code, output: code == 0 and re.search(r"^nodes +3 Up\b", output, re.M), timeout)

    def wait_cause(self, node, cause):
        """Waits until `status` names the node and the cause, which is a regular expression."""
        line = rf"^BAD +node {node.name} is .*({cause})"
        self.wait_plugin("status", lambda code, output: code == 1 and re.search(line, output, re.M | re.I), 15)

    def next_hops(self, path):
        """Returns the nodes in the router's ECMP group."""
        ips = traffic.next_hops(path.router, path.vip)
        return {node for node in self.cluster.nodes if node.plan.ip4 in ips}

    def macs(self, node):
        return [link["address"] for link in json.loads(node.ns.run(["ip", "-json", "link"]).stdout) if link["ifname"].startswith(("eth", "sub"))]

    @contextlib.contextmanager
    def _watch_owners(self, paths):
        """Yields a dict that is filled on exit: for each layer 2 path, {node name: times of the announcements and of the
        ARP or NDP replies with that node's MAC address}.
        """
        names = {mac: node.name for node in self.cluster.nodes for mac in self.macs(node)}
        paths = [path for path in paths if not path.router]
        owners, observed = {}, {}
        with contextlib.ExitStack() as stack:
            for client, ipv6 in {(path.client, ":" in path.vip) for path in paths}:
                vips = {path.vip for path in paths if (path.client, ":" in path.vip) == (client, ipv6)}
                observed.update(stack.enter_context((_NdpClaims if ipv6 else _ArpClaims)(client, vips, interval=0.1)).replies)
            yield owners
        for path in paths:
            owners[path] = {}
            for at, mac in observed[path.vip]:
                owners[path].setdefault(names.get(mac, mac), []).append(at)

    def owners(self, paths):
        """Returns {layer 2 path: names of the nodes that reply for its VIP}."""
        with self._watch_owners(paths) as owners:
            time.sleep(0.3)
        return {path: set(nodes) for path, nodes in owners.items()}

    def wait_nodes_pass(self):
        summary = rf"^nodes +3 Up\nchecks +{'passing' if self.checks else 'the optional node checks are off'} on 3 nodes$"
        self.wait_plugin("status", lambda _, output: re.search(summary, output, re.M), 90)

    def wait_healthy(self):
        """Waits until all nodes are Up and advertising, serve their pods, and pass the node checks if those are on."""
        self.wait_installed()
        for ip in self.lab.get("lan")["spec"]["clusterIPs"]:
            self.lab.wait_served(ip)
        port = self.lab.get("local")["spec"]["ports"][0]["nodePort"]
        self.wait(lambda: all(self.bfd.client.curl(node.plan.ip4, port, timeout=1) for node in self.cluster.nodes), "a pod on every node")
        routed = self.bfd, self.graceful, self.graceful_local, self.everywhere[1]
        self.wait(lambda: all(len(self.next_hops(path)) == 3 for path in routed), "routes from all nodes")
        self.wait_nodes_pass()
        # For two minutes, conntrack would send a new connection from the port of a failed request to the same deleted pod.
        for node in self.cluster.nodes:
            for family in "ipv4", "ipv6":
                node.ns.run(["conntrack", "-D", "-f", family, "-p", "tcp", "--state", "SYN_SENT"], check=False)  # fails if none matches

    def reset(self, extra=()):
        """Waits until the cluster is healthy and serves the `extra` paths, and moves all layer 2 VIPs to node1."""
        def owned():
            return all(nodes == {self.owner.name} for nodes in self.owners([*self.layer2, *self.everywhere, *extra]).values())

        self.wait_healthy()
        if not owned():
            for selectors in [{"matchLabels": _only(self.owner)}], None:
                self.advertise("lan", nodeSelectors=selectors)
                self.advertise("second", nodeSelectors=selectors)
                self.wait(owned, f"all VIPs on {self.owner.name}")
        if extra:
            with loads(extra) as running:
                wait_stable(running, 1.5, "on new Services")

    # Assertions.

    @contextlib.contextmanager
    def undisturbed(self, paths=None, faulty=(), requests=True):
        """Asserts that no layer 2 VIP leaves node1, and that only the `faulty` nodes withdraw routes. On `paths`, open
        connections must survive and, with `requests`, new connections must succeed.
        """
        paths = paths or [*self.layer2, self.graceful, self.graceful_local]
        routed = {path.vip for path in (*paths, self.graceful, self.graceful_local) if path.router}
        failure = None
        with contextlib.ExitStack() as stack:
            owners = stack.enter_context(self._watch_owners([*self.layer2, *self.everywhere, *paths]))
            routes = stack.enter_context(traffic.RouteMonitor(self.graceful.router, routed))
            streams = stack.enter_context(connections(paths))
            running = stack.enter_context(loads(paths if requests else [], rate=3, timeout=20))
            try:
                yield
            except AssertionError as error:
                failure = error  # harm to clients is reported first
        healthy = [node for node in self.cluster.nodes if node not in faulty]
        harm = {
            "moved": {path.name: _frame_times(nodes) for path, nodes in owners.items() if set(nodes) != {self.owner.name}},
            "withdrawn": {(vip, node.name) for vip, seen in routes.seen.items() for ips in seen for node in healthy if node.plan.ip4 not in ips},
            "dropped connections": dropped(streams),
            "failed requests": {path.name: (len(failed), failed[0].error, evidence.when(failed[0].at))
                                for path, load in running.items() if (failed := load.failed())},
        }
        assert not any(harm.values()), "\n".join(f"{kind}: {found}" for kind, found in harm.items() if found)
        if failure:
            raise failure

    @contextlib.contextmanager
    def suffer(self, fault):
        """Injects a Fault and waits until requests succeed on all paths. Yields {path: outage in seconds} while the fault persists."""
        self.set_checks(fault.checks)
        self.reset()
        with fault.setup(self) as extra, contextlib.ExitStack() as repair:
            paths = [*self.layer2, self.bfd, *(extra or [])]
            with contextlib.ExitStack() as stack:
                if fault.on_bystander:
                    stack.enter_context(self.undisturbed(self.layer2, faulty=[self.bystander], requests=False))
                running = stack.enter_context(loads(paths))
                wait_stable(running, 0.5, "before the fault")
                start = time.monotonic()
                repair.enter_context(fault.inject(self, self.victim(fault)))
                wait_stable(running, STABLE_S, "after the fault")
            self.wait(lambda: all(len(nodes) == 1 for nodes in self.owners(paths).values()), "one owner for each VIP", 5)
            yield {path: outage(load, start) for path, load in running.items()}

    def victim(self, fault):
        return self.bystander if fault.on_bystander else self.owner


@contextlib.contextmanager
def loads(paths, rate=RATE, timeout=0.5):
    """Sends requests on each path. Yields {path: Load}."""
    with contextlib.ExitStack() as stack:
        running = {path: stack.enter_context(path.load(rate, timeout)) for path in paths}
        yield running
        for load in running.values():
            load.stopping.set()


@contextlib.contextmanager
def connections(paths, count=10):
    """Keeps connections open on each path. Yields {path: Streams}; their `broken` is conclusive after the block."""
    streams, closed = {path: path.streams(count) for path in paths}, []
    with contextlib.ExitStack() as stack:
        # Each path's connections are verified for two seconds before they close, so close all paths in parallel.
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(streams)))
        for item in streams.values():
            stack.callback(lambda opened: closed.append(pool.submit(opened.__exit__, None)), item.__enter__())
        yield streams
    for future in closed:
        future.result()


def dropped(streams):
    """Returns {path name: (number of broken connections, the first one's reason, its time)} for the result of connections()."""
    first = {path: min(item.broken.values()) for path, item in streams.items() if item.broken}
    return {path.name: (len(streams[path].broken), reason, evidence.when(at)) for path, (at, reason) in first.items()}


def wait_stable(running, seconds, when):
    """Waits until every path has served all new requests for `seconds`. `running` is the result of loads()."""
    start, count = time.monotonic(), int(seconds * RATE)

    def stable(load):
        latest = [request.ok for request in load.requests if request.at > start][-count:]
        return sum(latest) == count

    def last_error(load):
        return next((request.error for request in reversed(load.failed())), "too few requests")

    while failing := {path.name: last_error(load) for path, load in running.items() if not stable(load)}:
        assert time.monotonic() < start + RECOVERY_TIMEOUT_S, f"requests fail {when}: {failing}"
        time.sleep(0.1)


def outage(load, since):
    """Returns the seconds from the first failed request to the request after the last failed one."""
    times = [request.at for request in load.failed() if request.at >= since]
    return max(times) - min(times) + 1 / RATE if times else 0.0


def print_outages(outages):
    print("outage:", "; ".join(f"{path.name} {seconds:.1f} s" for path, seconds in outages.items()))


def restart_speakers(testbed):
    def names():
        return {pod["metadata"]["name"] for pod in testbed.cluster.pods(SYSTEM, component="speaker")}

    old = names()
    testbed.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
    testbed.wait(lambda: testbed.expire_neighbors(1) or not old & names(), "new speakers", 120)
    wait_installed(testbed.cluster)
