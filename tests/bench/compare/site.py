# SPDX-License-Identifier: Apache-2.0
"""A new cluster on which one of the two systems is installed from its default manifest."""

import collections
import contextlib
import datetime
import json
import subprocess
import time
import urllib.parse

import yaml

from tests.cluster import Cluster, real
from tests.cluster.images import PROJECT, built_image, helper_images
from tests.e2e.lab import SYSTEM, Lab, pod_ready, repeat_write
from tests.support import usage
from tests.support.bgp.routers import ASN, Bird

MY_ASN = 64512
AUDIT_POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
                "rules": [{"level": "Metadata", "userGroups": [f"system:serviceaccounts:{SYSTEM}"]}]}

# `objects` is the parsed manifest, and `images` is for Cluster.
System = collections.namedtuple("System", "name version objects images")
# `watch_timeout` is the timeoutSeconds of a watch, or None. `at` is a wall-clock time.
Request = collections.namedtuple("Request", "at pod watch_timeout is_open")


def _output(*argv):
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


def _parse(manifest):
    return [obj for obj in yaml.load_all(manifest, yaml.CSafeLoader) if obj]


def metallb_c(image=None):
    """Returns this tree's config/default, by default with the release image."""
    image = image or built_image()
    version = _output("git", "-C", PROJECT, "describe", "--always", "--dirty", "--abbrev=8").strip() if (PROJECT / ".git").exists() else "unknown"
    manifest = _output(real.assets_directory() / "kubectl", "kustomize", PROJECT / "config/default")
    return System("metallb-c", version, _parse(manifest), {"metallb-c": image})


def metallb(upstream):
    """Returns a tests.support.upstream.Upstream, with the manifest for native BGP."""
    return System("MetalLB", upstream.version, _parse(upstream.manifest.read_text()), upstream.images())


class AuditedCluster(Cluster):
    """Logs the requests of the installation's pods."""

    def _start_api(self, ns):
        (self.state / "audit.json").write_text(json.dumps(AUDIT_POLICY))
        super()._start_api(ns, f"--audit-policy-file={self.state}/audit.json", f"--audit-log-path={self.state}/audit")

    def requests(self):
        found = {}
        for line in (self.state / "audit").read_text().split("\n")[:-1]:  # without an incomplete last line
            event = json.loads(line)
            query = dict(urllib.parse.parse_qsl(event["requestURI"].partition("?")[2]))
            found[event["auditID"]] = Request(
                datetime.datetime.fromisoformat(event["requestReceivedTimestamp"]).timestamp(),
                event["user"]["extra"]["authentication.kubernetes.io/pod-name"][0],
                int(query["timeoutSeconds"]) if event["verb"] == "watch" and "timeoutSeconds" in query else None,
                event["stage"] != "ResponseComplete")
        return list(found.values())


class Site(Lab):
    """A Lab that works with either system. Both have the same names and labels."""

    def __init__(self, cluster, system, stack):
        super().__init__(cluster)
        self.system, self._stack = system, stack
        self.router = None

    def install(self, speakers=True):
        """Applies the manifest, and waits for its pods. Without `speakers`, a taint keeps the DaemonSet off all nodes."""
        objects = json.loads(json.dumps(self.system.objects))
        if not speakers:
            for node in self.cluster.nodes:
                self.api.patch("Node", node.name, {"spec": {"taints": [{"key": "no-speakers", "effect": "NoSchedule"}]}})
            for obj in objects:
                if obj["kind"] == "Deployment":
                    obj["spec"]["template"]["spec"].setdefault("tolerations", []).append({"key": "no-speakers", "operator": "Exists"})
        self.cluster.apply(*objects)
        count = sum(obj["spec"].get("replicas", 1) for obj in objects if obj["kind"] == "Deployment") + speakers * len(self.cluster.nodes)
        self.wait(lambda: [pod_ready(pod) for pod in self.cluster.pods(SYSTEM)] == [True] * count, 180, f"the pods of {self.system.name}")

    def configure_layer2(self):
        self.pool(addresses=[self.cluster.plan.pool4()])
        self.l2()

    def configure_bgp(self):
        machine = self.cluster.client("router")
        neighbors = [{"address": node.plan.ip4, "local": machine.ip4, "asn": MY_ASN, "families": "4", "hold": 90} for node in self.cluster.nodes]
        self.router = self._stack.enter_context(contextlib.closing(Bird(machine.ns, neighbors)))
        self.router.start()
        self.pool(addresses=["172.21.0.0/16"])
        self.custom("BGPAdvertisement", "all", {})
        self.custom("BGPPeer", "router", {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": machine.ip4}, "v1beta2")
        self.wait(lambda: self.router.birdc("show", "protocols").count("Established") == len(neighbors), 120, "the BGP sessions")

    def wait_routes(self, count):
        def received():
            return int(self.router.birdc("show", "route", "table", "master4", "where", "source", "=", "RTS_BGP", "count").split("\n")[1].split()[0])

        self.cluster.wait_for(lambda: received() == count, 300, f"{count} routes", interval=0.5)

    def service_with_endpoints(self, name, endpoints=2, **spec):
        """Creates a Service and its EndpointSlice, whose pods do not exist."""
        listed = [{"addresses": [f"10.244.1.{100 + i}"], "conditions": {"ready": True}, "nodeName": "node1",
                   "targetRef": {"kind": "Pod", "namespace": self.namespace, "name": f"{name}-7d9f8c6b54-{i:05x}"}} for i in range(endpoints)]
        meta = {"name": name, "namespace": self.namespace, "labels": {"kubernetes.io/service-name": name}}
        self.api.create({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": meta, "addressType": "IPv4",
                         "ports": [{"name": "", "port": 8080}], "endpoints": listed})
        self.service(name, selector=None, **spec)

    def scale_controller(self, replicas):
        repeat_write(lambda: self.api.patch("Deployment", "controller", {"spec": {"replicas": replicas}}, SYSTEM))

    def running(self, pod_prefix=""):
        """Returns the running containers of the installation."""
        return [item for item in self.cluster.containers(SYSTEM, pod_prefix) if item["pid"]]

    def total(self, measure, pod_prefix=""):
        """Returns the sum of measure(pid) over all processes of these pods, including a speaker's helper."""
        return sum(measure(pid) for item in self.running(pod_prefix) for pid in usage.with_children(item["pid"]))

    def wait_quiet(self):
        """Waits until the speakers use less than 2% of a core."""
        def is_quiet():
            before = self.total(usage.cpu_seconds, "speaker-")
            time.sleep(2)
            return self.total(usage.cpu_seconds, "speaker-") - before < 0.04

        self.wait(is_quiet, 300, "the speakers to become idle")


@contextlib.contextmanager
def site(system, nodes, kind=Cluster):
    with kind(nodes=nodes, faults=False, images=system.images | helper_images()) as cluster, contextlib.ExitStack() as stack:
        yield Site(cluster, system, stack)
