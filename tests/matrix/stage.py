# SPDX-License-Identifier: Apache-2.0
"""A new cluster with the matrix's four Services, on which one event is measured."""

import collections
import contextlib
import hashlib
import ipaddress
import threading
import time

from tests.bench.compare.site import MY_ASN, Site
from tests.cluster import Cluster, traffic
from tests.cluster.images import helper_images
from tests.e2e.lab import SYSTEM, pod_ready, repeat_write
from tests.support.bgp.routers import ASN

from .cells import Key
from .clients import CLIENTS, PORT
from .events import DRAIN_S, EVENTS
from .router import POOL, Gateway

# A path is a pod and the node through which a flow reaches that pod.
Service = collections.namedtuple("Service", "pool policy paths vip", defaults=(None,))
SERVICES = {
    "layer 2, Cluster": Service("lan", "Cluster", 2),
    "layer 2, Local": Service("lan", "Local", 1),
    "BGP, Cluster": Service("routed", "Cluster", 6),
    "BGP, Local": Service("routed", "Local", 2),
}
PORTS = [{"name": "tcp", "port": PORT, "targetPort": 8080}, {"name": "udp", "protocol": "UDP", "port": PORT, "targetPort": 8080}]


class Stage(Site):
    """Three nodes, of which the first two run a pod. `container` has additional fields for the pods' container."""

    def __init__(self, cluster, system, stack, container):
        super().__init__(cluster, system, stack)
        self.node, self._container, self._revision = cluster.node(1), container, 0
        self.services, self.exits = {}, {}
        self.router = stack.enter_context(contextlib.closing(Gateway(cluster, MY_ASN)))
        # As with Flannel, a deleted pod's IP is still routed to a bridge, so the node reports no error for it.
        for node in cluster.nodes:
            node.ns.ip("link add cni0 up type bridge", f"route add {node.plan.pod_cidr4} dev cni0")

    def ready_pods(self):
        return self._ready_backends("web")

    def deploy(self, name, node):
        """Creates a Deployment with one pod on this node, or rolls it out, and waits until its old pod is deleted."""
        self._revision += 1
        labels = {"app": "web", "name": name, "revision": str(self._revision)}
        probe = {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1}
        spec = {"nodeSelector": {"kubernetes.io/hostname": node.name},
                "containers": [{"name": "web", "image": "backend", "readinessProbe": probe, **self._container}]}
        self.cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "namespace": self.namespace},
                            "spec": {"selector": {"matchLabels": {"name": name}}, "template": {"metadata": {"labels": labels}, "spec": spec}}})
        self.wait(lambda: [pod_ready(pod) and pod["metadata"]["labels"]["revision"] for pod in self.cluster.pods(self.namespace, name=name)]
                  == [labels["revision"]], 120, f"the rollout of {name}")

    @contextlib.contextmanager
    def recording_exits(self):
        """Keeps in `exits` when each pod that exits during the block got SIGTERM, and when it exited."""
        seen, done = {}, threading.Event()

        def running():
            return {item["pod"] for item in self.cluster.containers(self.namespace) if item["pid"]}

        def record():
            while not done.wait(0.2):
                seen.update(dict.fromkeys(running(), time.monotonic()))

        thread = threading.Thread(target=record)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
        self.exits |= {pod: (seen[pod] - DRAIN_S * ("env" in self._container), seen[pod]) for pod in seen.keys() - running()}

    def next_hops(self, name):
        return traffic.next_hops(self.router.ns, self.services[name].vip)

    def wait_routes(self):
        self.cluster.wait_for(lambda: [len(self.next_hops(name)) for name in ("BGP, Cluster", "BGP, Local")] == [3, 2], 150, "all routes", interval=0.3)

    def disable_data_plane(self):
        def flags():
            return [pod_ready(pod) and "--default-bypass" not in str(pod["spec"]) for pod in self.cluster.pods(SYSTEM, component="speaker")]

        repeat_write(lambda: self.api.patch("MetalLB", "metallb", {"spec": {"dataPlane": {"enabled": False}}}, SYSTEM))
        self.wait(lambda: flags() == [True] * 3, 180, "speakers without the data plane")

    def _free_vips(self, first):
        """Yields the IPs from `first` on for which MetalLB's election ranks the nodes by their names."""
        names = [node.name for node in self.cluster.nodes]
        for offset in range(250):
            vip = str(ipaddress.ip_address(first) + offset)
            if sorted(names, key=lambda name, vip=vip: hashlib.sha256(f"{name}#{vip}".encode()).digest()) == names:
                yield vip

    def expose(self):
        lan = self.cluster.plan.pool4(1, 250)
        vips = {"lan": self._free_vips(lan.partition("-")[0]), "routed": self._free_vips(ipaddress.ip_network(POOL)[1])}
        self.pool("lan", [lan])
        self.pool("routed", [POOL])
        self.l2(ipAddressPools=["lan"])
        self.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
        self.custom("BGPPeer", "router", {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": self.router.ip4}, "v1beta2")
        self.deploy("first", self.cluster.node(1))
        self.deploy("second", self.cluster.node(2))
        for name, service in SERVICES.items():
            self.services[name] = service = service._replace(vip=next(vips[service.pool]))
            self.service(f"{service.pool}-{service.policy.lower()}", {"metallb.io/loadBalancerIPs": service.vip},
                         selector={"app": "web"}, ports=PORTS, externalTrafficPolicy=service.policy)
        self.wait_routes()
        for service in self.services.values():
            self.wait(lambda service=service: service.pool != "lan" or self.owner(service.vip) is self.node, 60, f"node1 to own {service.vip}")
        time.sleep(3)  # for kube-proxy

    def settle(self, workers):
        """Waits until each flow has worked for another 2 s, has ended or hangs. A reset can take a retransmission."""
        since = time.monotonic() + 2
        self.cluster.wait_for(lambda: all(worker.is_settled(since) for worker in workers), 60, "the flows", interval=0.3)


@contextlib.contextmanager
def _running(workers):
    with contextlib.ExitStack() as stack:
        for worker in workers:
            stack.enter_context(worker)
        stack.callback(lambda: [worker.stopping.set() for worker in workers])  # all at once, because some take 20 s to stop
        yield


@contextlib.contextmanager
def create(system, container, data_plane=True):
    """Yields a Stage whose Services work."""
    # The speakers ignore interfaces with this name, as they do those of real CNI plugins.
    with Cluster(faults=False, images=system.images | helper_images(), pod_link="veth") as cluster, contextlib.ExitStack() as stack:
        stage = Stage(cluster, system, stack, container)
        stage.install()
        if not data_plane:
            stage.disable_data_plane()
        stage.expose()
        yield stage


def observe(stage, name, run):
    """Calls run(stage) while all clients use all Services. Returns {Key: Cell}."""
    machines = {"lan": stage.cluster.client(), "routed": stage.router.client}
    workers = {Key(name, title, client): start(machines[service.pool], service)
               for title, service in stage.services.items() for client, start in CLIENTS.items()}
    with _running(workers.values()):
        stage.settle(workers.values())
        broken = [key for key, worker in workers.items() if (cell := worker.cell({})).bad or cell.poor and key.client != "requests"]
        assert not broken, f"traffic failed before the event: {broken}"
        run(stage)
        stage.settle(workers.values())
    return {key: worker.cell(stage.exits) for key, worker in workers.items()}


def measure(system, name, data_plane=True):
    """Runs one of EVENTS on a new cluster. Returns {Key: Cell}."""
    with create(system, EVENTS[name].container, data_plane) as stage:
        return observe(stage, name, EVENTS[name].run)
