# SPDX-License-Identifier: Apache-2.0
"""Objects, interfaces and connections come and go under ever new names, and no process grows.

METALLB_SOAK runs 8 rounds of 150 Services and 1,000 interfaces, instead of 2 small rounds.
"""

import contextlib
import itertools
import os
import pathlib
import re
import socket
import ssl
import subprocess
import time

import pytest

from tests.cluster import Cluster
from tests.cluster.images import helper_images, product_image
from tests.e2e.data_plane.dataplane import set_keep_connections
from tests.e2e.lab import SYSTEM, Lab, install, try_delete, wait_installed
from tests.e2e.monitoring import scraping
from tests.support.bgp.routers import ASN, Frr

ROUNDS, SERVICES, INTERFACES = (8, 150, 1000) if os.environ.get("METALLB_SOAK") else (2, 20, 200)
PENDING, PEERS, NODES = 5, 20, 10  # Services without a free IP, BGPPeers and Nodes per round
# The allowed growth during the second half of the rounds. Bounded caches are still filling, and a label value can occur late.
# Except for memory, a leak of one per object exceeds the limit within a round.
GROWTH_MAX = {"RSS in kB": 2000, "descriptors": 3, "series": 4, "objects": 0}
KINDS = ("ConfigMap", "Secret", "ConfigurationState", "BGPSession", "ServiceL2Status", "ServiceBGPStatus")
METRICS_PORT, WEBHOOK_PORT, HEALTH_PORT, GOSSIP_PORT = 9120, 9443, 17472, 7946


@pytest.fixture(name="lab")
def own_cluster(unsanitized):
    """A cluster with new processes, without ASan, whose quarantine would count as growth."""
    with Cluster(nodes=3, images={"metallb-c": product_image(), **helper_images()}) as cluster:
        install(cluster)
        set_keep_connections(cluster, True)
        yield Lab(cluster)


@pytest.fixture(name="router")
def peered_router(lab):
    machine = lab.cluster.client("router")
    neighbors = [{"address": node.plan.ip4, "local": machine.ip4, "asn": 64512, "families": "46"} for node in lab.cluster.nodes]
    with contextlib.closing(Frr(machine.ns, neighbors)) as router:
        router.start()
        lab.custom("BGPPeer", "router", {"myASN": 64512, "peerASN": ASN, "peerAddress": machine.ip4}, "v1beta2")
        yield router


def create_service(lab, name, **spec):
    """Creates a Service with an endpoint on each node, but without pods. kube-proxy ignores it."""
    labels = {"service.kubernetes.io/service-proxy-name": "none"}
    service = lab.service_object(name, selector=None, allocateLoadBalancerNodePorts=False, **spec)
    service["metadata"]["labels"] = labels
    lab.api.create(service)
    lab.api.create({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4", "ports": [{"port": 8080}],
        "metadata": {"name": name, "namespace": lab.namespace, "labels": {"kubernetes.io/service-name": name, **labels}},
        "endpoints": [{"addresses": [f"10.244.{node.plan.index}.200"], "nodeName": node.name} for node in lab.cluster.nodes]})


class Churn:
    """Each kind of churn ends in the state in which it began. The first node's speaker is scraped meanwhile, to create its series."""

    def __init__(self, lab, router):
        self.lab, self.cluster, self.api, self.router = lab, lab.cluster, lab.api, router
        self.node, self.serial = lab.cluster.nodes[0], itertools.count()
        self.cluster.apply(scraping.READER % {"ns": lab.namespace})
        self.token = scraping.bearer(lab, "scraper")

    def scrape(self):
        status, body = scraping.scrape(self.cluster, self.node.plan.ip4, *self.token)
        assert status == 200
        return dict(line.rsplit(" ", 1) for line in body.splitlines() if line and not line.startswith("#"))

    def names(self, prefix, count):
        return [f"{prefix}{next(self.serial)}" for _ in range(count)]

    def unused_ip(self):
        high, low = divmod(next(self.serial), 250)
        return f"10.{self.cluster.plan.second_byte}.{20 + high}.{1 + low}"

    def wait_announced(self, count):
        def announced(kind):
            return len({item.get("status", {}).get("serviceName") for item in self.api.list(kind, SYSTEM)})

        self.cluster.wait_for(lambda: announced("ServiceL2Status") == announced("ServiceBGPStatus") == count,
                              120, f"{count} announced Services", 1)

    def services(self, number):
        """Dual-stack Services in layer 2 and BGP, on IPs that were never used."""
        names, plan = self.names("s", SERVICES), self.cluster.plan
        self.lab.pool(f"p{number}", [pool(16 + SERVICES * number, SERVICES - PENDING) for pool in (plan.pool4, plan.pool6)])
        for i, name in enumerate(names):
            create_service(self.lab, name, ipFamilyPolicy="RequireDualStack", externalTrafficPolicy="Cluster" if i % 5 else "Local")
        self.wait_announced(1 + SERVICES - PENDING)
        self.scrape()
        for name, kind in itertools.product(names, ("EndpointSlice", "Service")):
            self.api.delete(kind, name, self.lab.namespace)
        self.lab.wait(lambda: try_delete(self.cluster, "IPAddressPool", f"p{number}"), 30, "the pool's deletion")
        self.wait_announced(1)

    def peers(self):
        """Unreachable BGPPeers with BFD and a password, half of which fail to bind, and resets of the working sessions."""
        names = self.names("r", PEERS)
        for i, name in enumerate(names):
            spec = {"myASN": 64512, "peerASN": ASN, "peerAddress": self.unused_ip(), "bfdProfile": "bfd", "password": name}
            self.lab.custom("BGPPeer", name, spec | ({"sourceAddress": "192.0.2.77"} if i % 2 else {}), "v1beta2")
        for _ in range(3):
            self.router.vtysh("clear bgp *")
            time.sleep(1)
        self.scrape()
        for name in names:
            self.api.delete("BGPPeer", name, SYSTEM)

    def interfaces(self):
        """Interfaces that are renamed while they are down, as a CNI plugin does. Some then come up with a subnet."""
        ip, names = self.node.ns.ip, self.names("tmp", 100)
        ip(*(f"link add {a} group 7 type veth peer name {b} group 7" for a, b in zip(names[::2], names[1::2])))
        for _ in range(INTERFACES // len(names)):
            previous, names = names, self.names("tmp", len(names))
            ip(*(f"link set {old} name {new}" for old, new in zip(previous, names)))
            time.sleep(0.4)
        for i, name in enumerate(names[:20]):
            ip(f"link set {name} up", f"address add 172.20.{i}.1/24 dev {name}")
        time.sleep(2)
        self.scrape()
        ip("link delete group 7")

    def nodes(self):
        """Nodes whose speakers never reply, and a replacement of the last node's speaker."""
        names = self.names("n", NODES)
        status = {"conditions": [{"type": "Ready", "status": "True"}], "allocatable": {"cpu": "1", "memory": "1Gi", "pods": "9"}}

        def pods():
            return [pod["metadata"]["name"] for pod in self.cluster.pods(SYSTEM, component="speaker")
                    if pod["spec"].get("nodeName") in names]

        def delete_pods():
            """The DaemonSet controller recreates a pod until it has seen the deletion of the Node."""
            return [self.api.delete("Pod", pod, SYSTEM, 0) for pod in pods()]

        for name in names:
            self.api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": {"kubernetes.io/os": "linux"}}})
            self.api.patch("Node", name, {"status": status}, None, "status")
            self.api.patch("Node", name, {"spec": {"taints": None, "unschedulable": True}})
        self.cluster.wait_for(lambda: len(pods()) == NODES, 60, "the speaker pods", 1)
        for pod in pods():
            self.api.patch("Pod", pod, {"status": {"podIP": self.unused_ip()}}, SYSTEM, "status")
        time.sleep(2)
        self.scrape()
        for name in names:
            self.api.delete("Node", name)
        self.cluster.wait_for(lambda: not delete_pods(), 60, "the deletion of the speaker pods", 1)
        replaced = self.lab.speaker(self.cluster.nodes[-1].name)["pod"]
        self.api.delete("Pod", replaced, SYSTEM)
        self.lab.wait(lambda: not self.api.get("Pod", replaced, SYSTEM), 60, "the speaker's exit")
        wait_installed(self.cluster, 120)

    def connections(self, webhook_ip):
        """Connections to each listener that end at various stages, and cuts of all API connections."""
        listeners = [(self.node.plan.ip4, METRICS_PORT), (webhook_ip, WEBHOOK_PORT),
                     ("127.0.0.1", HEALTH_PORT), (self.node.plan.ip4, GOSSIP_PORT)]
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE

        def connect(host, port, stage):
            request = f"GET /{'healthz' if port == HEALTH_PORT else 'metrics'} HTTP/1.1\r\nHost: x\r\n{self.token[1]}\r\n\r\n".encode()
            encrypt = port in (METRICS_PORT, WEBHOOK_PORT) and stage != "cleartext"
            # A server may reset a connection that it has accepted.
            with socket.create_connection((host, port), 30) as raw, contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                with tls.wrap_socket(raw) if encrypt else raw as sock:
                    sock.sendall(request[:20] if stage == "partial" else request)
                    if stage == "complete":
                        sock.recv(65536)

        for stage, listener in itertools.product(("cleartext", "partial", "unread", "complete") * 25, listeners):
            self.node.ns.call(lambda: connect(*listener, stage))
        for _ in range(3):
            self.cluster.faults.cut()
            time.sleep(2)

    def usage(self, processes):
        """Returns {(subject, a key of GROWTH_MAX): amount}. Fails if a process has exited."""
        usage = {(kind, "objects"): len(self.api.list(kind, SYSTEM)) for kind in KINDS}
        for name, pid in processes.items():
            usage[name, "RSS in kB"] = int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1])
            usage[name, "descriptors"] = len(os.listdir(f"/proc/{pid}/fd"))
        series = self.scrape()
        return usage | {("metrics", "series"): len(series), ("metrics", "descriptors"): int(series["process_open_fds"])}


def test_churn_leaves_nothing_behind(lab, router):
    cluster, churn = lab.cluster, Churn(lab, router)
    lab.custom("BFDProfile", "bfd", {})
    lab.custom("BGPAdvertisement", "bgp", {})
    lab.pool(addresses=[cluster.plan.pool4(0, 1)])
    lab.l2()
    create_service(lab, "steady")
    (vip,) = lab.wait_addresses("steady")
    webhook = cluster.containers(SYSTEM, "webhook-server")[0]
    processes = {node.name: lab.speaker(node.name)["pid"] for node in cluster.nodes[:-1]}
    helpers = subprocess.check_output(["ps", "-o", "pid=", "--ppid", str(processes[churn.node.name])], text=True).split()
    processes |= {"operator": lab.leader()["pid"], "webhook": webhook["pid"], **{f"helper {pid}": pid for pid in helpers}}

    samples = []
    for number in range(ROUNDS):
        churn.services(number)
        churn.peers()
        churn.interfaces()
        churn.nodes()
        churn.connections(lab.api.get("Pod", webhook["pod"], SYSTEM)["status"]["podIP"])
        time.sleep(12)  # The programs return free memory every 10 s.
        samples.append(churn.usage(processes))
        print(f"round {number}: {samples[-1]}")

    def excess():
        before = samples[ROUNDS // 2 - 1]
        return {key: (before[key], now) for key, now in churn.usage(processes).items() if now - before[key] > GROWTH_MAX[key[1]]}

    deadline = time.monotonic() + 60  # for timeouts and for the garbage collector
    while (grown := excess()) and time.monotonic() < deadline:
        time.sleep(2)
    assert not grown
    lab.wait_single_owner(vip)
