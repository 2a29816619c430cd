# SPDX-License-Identifier: Apache-2.0
"""Helpers for end-to-end tests: installation, and a per-test namespace with its objects."""

import contextlib
import ipaddress
import itertools
import json
import pathlib
import signal
import time

from tests.cluster.images import PROJECT
from tests.cluster.kube import ApiError

SHARING = "metallb.io/allow-shared-ip"
SYSTEM = "metallb-system"
CONFIG_KINDS = (
    "IPAddressPool",
    "L2Advertisement",
    "BGPAdvertisement",
    "BGPPeer",
    "BFDProfile",
    "Community",
)
_numbers = itertools.count(1)


def pod_ready(pod):
    conditions = pod.get("status", {}).get("conditions") or []
    return any(item["type"] == "Ready" and item["status"] == "True" for item in conditions)


def metrics_pods(cluster):
    """Returns the installation's pods that serve metrics, which are all but the canaries."""
    return [pod for pod in cluster.pods(SYSTEM, app="metallb") if pod["metadata"]["labels"]["component"] != "canary"]


def component_ready(cluster, component, count):
    """Returns whether the component has exactly `count` pods and all of them are Ready."""
    pods = cluster.pods(SYSTEM, app="metallb", component=component)
    return len(pods) == count and all(map(pod_ready, pods))


def wait_installed(cluster, timeout=60):
    nodes = sum(node.agent.alive() for node in cluster.nodes)
    for name in ("webhook-server", "controller"):
        replicas = cluster.get("Deployment", name, SYSTEM)["spec"]["replicas"]
        cluster.wait_for(lambda: component_ready(cluster, name, replicas), timeout, f"{name} Ready")
    cluster.wait_for(lambda: component_ready(cluster, "speaker", nodes), timeout, "all speakers Ready")


def install(cluster):
    """Applies config/default with kubectl and waits until all pods are Ready."""
    cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "config", "default"))
    wait_installed(cluster)


def wait_admission(cluster):
    """Waits until the API server calls the webhook, which is registered only after its pods are Ready."""
    pool = {"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": {"name": "empty"}, "spec": {"addresses": []}}

    def is_denied():
        try:
            cluster.api.request("POST", f"/apis/metallb.io/v1beta1/namespaces/{SYSTEM}/ipaddresspools?dryRun=All", pool)
        except ApiError as error:
            return "the pool has no addresses" in str(error)
        return False

    cluster.wait_for(is_denied, 60, "the admission webhook")


def set_node_checks(cluster, enabled):
    """Sets spec.nodeChecks of the MetalLB resource, and waits until the canaries are Ready or deleted."""
    cluster.api.patch("MetalLB", "metallb", {"spec": {"nodeChecks": {"enabled": True} if enabled else None}}, SYSTEM)
    cluster.wait_for(lambda: component_ready(cluster, "canary", len(cluster.nodes) if enabled else 0), 90, "the canaries")


def ingress_of(service):
    """Returns the load balancer IPs in a Service's status."""
    ingress = ((service or {}).get("status", {}).get("loadBalancer") or {}).get("ingress") or []
    return [item["ip"] for item in ingress if "ip" in item]


def set_network(cluster, node, available):
    """Sets the node's NetworkUnavailable condition, as a CNI plugin would."""
    condition = {"type": "NetworkUnavailable", "status": str(not available), "reason": "Test"}
    body = {"status": {"conditions": [condition]}}
    path = f"/api/v1/nodes/{node.name}/status"
    cluster.api.request("PATCH", path, body, content_type="application/strategic-merge-patch+json")


def repeat_write(write):
    """Returns write()'s result. Repeats the call for up to 30 s while the API server cannot reach a webhook replica."""
    start = time.monotonic()
    while True:
        try:
            return write()
        except ApiError as error:
            if "failed calling webhook" not in str(error) or time.monotonic() > start + 30:
                raise
        time.sleep(0.1)


def clean_up(cluster, lab):
    """Clears injected faults, starts stopped nodes, and deletes the configuration and the test's Services and
    workloads.

    The empty namespace remains, because deleting a namespace makes Kubernetes list every resource type.
    """
    if cluster.faults:
        cluster.faults.clear()
    cluster.control_plane.restart_stale_controllers()
    for node in cluster.nodes:
        if not node.agent.alive():
            node.start()
        elif node.proxy.alive() and node.proxy.started_at < cluster.control_plane.api_started_at:
            # After an API server outage, its watches back off for up to a minute and would miss the next test's Services.
            node.proxy.kill()
            node.proxy.start()
    for kind in ("Service", "Deployment", "Pod"):
        for obj in cluster.api.list(kind, lab.namespace):
            if obj["metadata"].get("ownerReferences"):
                continue
            cluster.api.delete(kind, obj["metadata"]["name"], lab.namespace)
    for kind in CONFIG_KINDS:
        for obj in _list_if_served(cluster, kind):
            cluster.wait_for(lambda: try_delete(cluster, kind, obj["metadata"]["name"]), 10, f"{kind} deleted")
    cluster.wait_for(lambda: not cluster.api.list("Service", lab.namespace), 20, "deletion of the test's Services")
    for node in cluster.nodes:
        node.flush_client_conntrack()  # the next test reuses the IPs and ports
    for client in cluster.clients.values():
        client.flush_neighbors()  # a node would serve a client that still has its MAC address for a reused VIP
    wait_installed(cluster)


def try_delete(cluster, kind, name):
    """Deletes an object. Returns False if the webhook denies the deletion, which can happen while the webhook's cache
    still holds another, already deleted object that refers to `name`.
    """
    try:
        repeat_write(lambda: cluster.api.delete(kind, name, SYSTEM))
    except ApiError as error:
        if error.status != 403:
            raise
        return False
    return True


def _list_if_served(cluster, kind):
    try:
        return cluster.api.list(kind, SYSTEM)
    except ApiError as error:
        if error.status == 404:
            return []
        raise


class Lab:
    """One test's namespace. Default pools use the LAN's range for load balancer IPs."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.api = cluster.api
        self.namespace = f"e2e-{next(_numbers)}"
        self.api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}})

    # Configuration.

    def custom(self, kind, name, spec, version="v1beta1"):
        """Creates a metallb.io resource, even if an earlier test has just stopped the node of a webhook replica."""
        obj = {"apiVersion": f"metallb.io/{version}", "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}}
        return repeat_write(lambda: self.api.create({**obj, "spec": spec}))

    def pool(self, name="pool", addresses=None, **spec):
        """Creates an IPAddressPool, by default with 64 IPv4 and 64 IPv6 addresses on the LAN."""
        if addresses is None:
            addresses = [self.cluster.plan.pool4(), self.cluster.plan.pool6()]
        return self.custom("IPAddressPool", name, {"addresses": addresses, **spec})

    def l2(self, name="l2", **spec):
        return self.custom("L2Advertisement", name, spec)

    # Services and backends.

    def service_object(self, name, port=80, **spec):
        defaults = {"type": "LoadBalancer", "selector": {"app": name}, "ports": [{"port": port, "targetPort": 8080}]}
        meta = {"name": name, "namespace": self.namespace}
        return {"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": {**defaults, **spec}}

    def reelect(self, name):
        """Requests a re-election, which moves the Service's VIPs to the preferred node."""
        time.sleep(1)  # the timestamp has a resolution of one second
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        patch = {"metadata": {"annotations": {"metallb.io/re-elect": now}}}
        self.api.patch("Service", name, patch, self.namespace)

    def service(self, name, annotations=None, **spec):
        obj = self.service_object(name, **spec)
        obj["metadata"]["annotations"] = annotations or {}
        return self.api.create(obj)

    def backend(self, name, replicas=2, wait=True, anti_affinity=False):
        """Creates HTTP servers for the Service of the same name. anti_affinity allows at most one per node."""
        container = {
            "name": "backend",
            "image": "backend",
            "ports": [{"name": "http", "containerPort": 8080}],
            "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1},
        }
        template = {
            "metadata": {"labels": {"app": name}},
            "spec": {"terminationGracePeriodSeconds": 1, "containers": [container]},
        }
        if anti_affinity:
            term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": name}}}
            affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
            template["spec"]["affinity"] = affinity
        spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
        meta = {"name": name, "namespace": self.namespace}
        self.api.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": spec})
        if wait:
            self.wait(lambda: self._ready_backends(name) == replicas, 30, f"{replicas} backends of {name}")

    def _ready_backends(self, name):
        return sum(map(pod_ready, self.cluster.pods(self.namespace, app=name)))

    def wait(self, condition, timeout, what):
        return self.cluster.wait_for(condition, timeout, what)

    def get(self, name):
        return self.api.get("Service", name, self.namespace)

    def addresses(self, name):
        return ingress_of(self.get(name))

    def wait_addresses(self, name, count=1, timeout=30):
        """Waits until the Service has `count` load balancer IPs, and returns them."""

        def found():
            addresses = self.addresses(name)
            return addresses if len(addresses) == count else None

        return self.wait(found, timeout, f"{count} address(es) for Service {name}")

    def stays_pending(self, name, seconds=1.0):
        """Returns whether the Service still has no IP after `seconds`."""
        try:
            self.wait(lambda: self.addresses(name), seconds, name)
        except TimeoutError:
            return True
        return False

    def events(self, name, reason=None):
        """Returns the Events of a Service in the test's namespace."""
        found = self.api.list("Event", self.namespace)
        return [
            event
            for event in found
            if event["involvedObject"].get("name") == name and reason in (None, event["reason"])
        ]

    def wait_event(self, name, reason, timeout=10):
        return self.wait(lambda: self.events(name, reason), timeout, f"event {reason} for {name}")[0]

    # Operator and speakers.

    def operator_containers(self):
        return self.cluster.containers(SYSTEM, "controller-")

    def leader(self):
        """Returns the running container of the leading operator replica, or None."""
        for lease in self.api.list("Lease", SYSTEM):
            holder = lease["spec"].get("holderIdentity") or ""
            for item in self.operator_containers():
                if item["pid"] and holder.startswith(item["pod"]):
                    return item
        return None

    def holder(self):
        """Returns the Lease's holderIdentity, which changes with every process start, or "" if there is no leader."""
        lease = self.api.get("Lease", "metallb-controller", SYSTEM)
        return ((lease or {}).get("spec") or {}).get("holderIdentity") or ""

    def wait_other_holder(self, old, timeout):
        """Waits for a new leader. Returns its identity and the elapsed seconds."""
        start = time.monotonic()
        found = self.cluster.wait_for(
            lambda: (now := self.holder()) not in ("", old) and now, timeout, f"a leader after {old}", interval=0.01
        )
        return found, time.monotonic() - start

    @contextlib.contextmanager
    def hand_over(self):
        """Sends SIGTERM to the leader and yields its identity.

        The leader's pod is replaced on exit. Otherwise its shutdown delay and restart backoff would leave the next
        leader without a standby.
        """
        leader, old = self.wait(self.leader, 20, "a leader"), self.holder()
        self.cluster.signal_container(leader, signal.SIGTERM)
        try:
            yield old
        finally:
            self.api.delete("Pod", leader["pod"], SYSTEM)
            self.wait(lambda: not self.api.get("Pod", leader["pod"], SYSTEM), 30, "deletion of the old leader's pod")
            wait_installed(self.cluster)

    def speaker(self, node):
        """Returns the running speaker container on the named node, or None."""
        return next((i for i in self.cluster.containers(SYSTEM, "speaker-", node) if i["pid"]), None)

    def speaker_status(self, node):
        """Returns the speaker's /status response."""
        return json.loads(node.ns.run(["curl", "-sf", "-m", "5", "http://127.0.0.1:17472/status"]).stdout)

    def peer_health(self, node):
        """Returns the other nodes' health as this node's speaker reports it, by node name."""
        return {peer["node"]: peer for peer in self.speaker_status(node)["health"]["peers"]}

    def node_transitions(self, *states):
        """Returns the log entries of all speakers about nodes that entered one of these states."""
        lines = [line for _, line in self.log_lines("speaker-") if isinstance(line, dict)]
        return [line for line in lines if line["msg"] == "node state changed" and line["to"] in states]

    def log_lines(self, pod_prefix):
        """Returns [(source, line)] for all pods with this name prefix. JSON lines are decoded."""
        lines = []
        for source, text in self.cluster.log(SYSTEM, pod_prefix).items():
            for line in text.splitlines():
                try:
                    lines.append((source, json.loads(line)))
                except ValueError:
                    lines.append((source, line))
        return lines

    # Network probes.

    def owner(self, address, client=None):
        """Resolves a VIP with ARP or NDP. Returns the node that replies, or None unless exactly one does."""
        client = client or self.cluster.client()
        macs = set(client.ndisc(address) if ":" in address else client.arping(address))
        return self.cluster.node_of_mac(macs.pop()) if len(macs) == 1 else None

    def wait_single_owner(self, address, timeout=45):
        return self.wait(lambda: self.owner(address), timeout, f"one node replying for {address}")

    def wait_served(self, address, timeout=30):
        """Waits until kube-proxy on every node serves the IP. An earlier connection would leave a stale conntrack entry
        for minutes.
        """
        url = f"http://[{address}]/" if ":" in address else f"http://{address}/"
        for node in self.cluster.nodes:
            served = lambda: node.ns.run(["curl", "-gsfm1", url], check=False).returncode == 0  # noqa: E731
            self.wait(served, timeout, f"{address} served on {node.name}")

    def wait_forwarded(self, address, timeout=30):
        """Like wait_served(), for a BGP VIP to which the nodes have no route. A speaker can advertise a new VIP before
        kube-proxy has its rules.
        """
        client = self.cluster.client("forwarding-check")
        for node in self.cluster.nodes:
            client.ns.ip(f"route replace {address} via {node.plan.ip6 if ':' in address else node.plan.ip4}")
            self.wait(lambda: client.curl(address, timeout=1), timeout, f"{address} served through {node.name}")


def in_range(address, text):
    """Returns whether an IP is in a "first-last" range or a CIDR."""
    address = ipaddress.ip_address(address)
    if "/" in text:
        return address in ipaddress.ip_network(text)
    first, last = (ipaddress.ip_address(part.strip()) for part in text.split("-"))
    return address.version == first.version and first <= address <= last
