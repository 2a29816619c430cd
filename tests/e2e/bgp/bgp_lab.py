# SPDX-License-Identifier: Apache-2.0
"""A router beside the test cluster, and helpers that configure and observe BGP."""

import base64
import contextlib
import ipaddress
import json
import threading

import pytest

from tests.e2e.install.metallb_resource import WEBHOOK_CONFIGURATION
from tests.e2e.lab import SYSTEM, pod_ready, wait_installed
from tests.e2e.monitoring.scraping import READER, bearer, scrape
from tests.support.bgp.routers import ASN, Frr

MY_ASN = 4200000001
POOL4, POOL6 = "198.51.100.0/24", "2001:db8:77::/120"
ESTABLISHED = "Established"


def speakers(cluster):
    return cluster.pods(SYSTEM, app="metallb", component="speaker")


def speakers_on(cluster, node):
    """Returns the node's speaker pods: zero to two during a replacement. New pods have no nodeName until they are
    scheduled.
    """
    return [pod for pod in speakers(cluster) if pod["spec"].get("nodeName") == node.name]


def replace_speaker(cluster, node, timeout=30):
    """Deletes the node's speaker pod and waits until its replacement is Ready."""
    (old,) = speakers_on(cluster, node)

    def replaced():
        pods = [pod for pod in speakers_on(cluster, node) if pod["metadata"]["uid"] != old["metadata"]["uid"]]
        return pods and pod_ready(pods[0])

    cluster.api.delete("Pod", old["metadata"]["name"], SYSTEM)
    cluster.wait_for(replaced, timeout, f"another speaker on {node.name}")


def backend_of(pod):
    env = pod["spec"]["containers"][0].get("env") or []
    return next((item["value"] for item in env if item["name"] == "METALLB_BGP_TYPE"), "native")


def set_backend(cluster, value):
    """Sets spec.bgpBackend of the MetalLB resource and waits until all speakers use it."""
    cluster.api.patch("MetalLB", "metallb", {"spec": {"bgpBackend": value or None}}, SYSTEM)

    def rolled_out():
        updated = [pod for pod in speakers(cluster) if backend_of(pod) == (value or "native") and pod_ready(pod)]
        return len(updated) == len(speakers(cluster)) == len(cluster.nodes)

    cluster.wait_for(rolled_out, 60, f"all speakers with bgpBackend {value}")


@pytest.fixture(name="router")
def router_fixture(lab):
    """Yields a function that starts FRR on a LAN host, with all speakers as neighbors."""
    routers = []

    def start(my_asn=MY_ASN, families="46", asn=ASN, machine="router", **neighbor):
        machine = lab.cluster.client(machine)
        neighbors = [
            {"address": n.plan.ip4, "local": machine.ip4, "asn": my_asn, "families": families, **neighbor}
            for n in lab.cluster.nodes
        ]
        frr = Frr(machine.ns, neighbors, asn=asn)
        routers.append(frr)
        frr.machine = machine
        frr.start()
        return frr

    yield start
    for frr in routers:
        frr.close()


def peer(lab, address, name="tor", **spec):
    full_spec = {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": address, **spec}
    return lab.custom("BGPPeer", name, full_spec, "v1beta2")


def serve(lab, pool=(POOL4, POOL6), policy="RequireDualStack", **advertisement):
    """Creates a pool, a BGPAdvertisement and a Service with three backends. Returns the VIPs, IPv4 first."""
    lab.pool("routed", list(pool))
    lab.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"], **advertisement})
    lab.backend("web", replicas=3)
    lab.service("web", ipFamilyPolicy=policy)
    return sorted(lab.wait_addresses("web", len(pool)), key=lambda text: ":" in text)


def host_prefix(address):
    return f"{address}/{ipaddress.ip_address(address).max_prefixlen}"


def state(frr, node):
    return frr.neighbor(node.plan.ip4).get("bgpState")


def wait_sessions(lab, frr):
    lab.wait(lambda: all(state(frr, n) == ESTABLISHED for n in lab.cluster.nodes), 20, f"sessions: {frr.logs()}")


def paths(frr, prefix):
    """Returns FRR's paths for a prefix."""
    family = "ipv6" if ":" in prefix else "ipv4"
    text = frr.vtysh(f"show bgp {family} unicast {prefix} json").strip()
    return json.loads(text).get("paths", []) if text else []


def global_hops(found):
    """Returns the next hops of the BGP paths in `found`, without the additional link-local ones that FRR shows for
    IPv6.
    """
    return {hop["ip"] for path in found for hop in path["nexthops"] if hop.get("scope") != "link-local"}


def kernel_hops(frr, prefix):
    """Returns the route's gateways in the router's kernel."""
    option = "-6" if ":" in prefix else "-4"
    routes = json.loads(frr.machine.run(["ip", "-json", option, "route", "show", prefix]).stdout or "[]")
    hops = [hop for route in routes for hop in route.get("nexthops", [route])]
    return {hop["gateway"] for hop in hops if "gateway" in hop}


def statuses(lab):
    found = lab.api.list("ServiceBGPStatus", SYSTEM)
    return {item["status"]["node"]: item for item in found if item.get("status", {}).get("serviceName") == "web"}


def check_metric(lab, line):
    text = READER % {"ns": lab.namespace}
    lab.cluster.kubectl("apply", "-f", "-", stdin=text)
    try:
        status, body = scrape(lab.cluster, lab.cluster.nodes[0].plan.ip4, *bearer(lab, "scraper"))
    finally:
        lab.cluster.kubectl("delete", "-f", "-", "--ignore-not-found", stdin=text)
    assert status == 200
    assert line in body.splitlines()


class RouteWatch(threading.Thread):
    """Polls a route in the router's kernel and records each set of gateways."""

    def __init__(self, frr, address):
        super().__init__(daemon=True)
        self.seen = []
        self._frr, self._address = frr, address
        self._stopping = threading.Event()

    def run(self):
        while not self._stopping.is_set():
            self.seen.append(kernel_hops(self._frr, self._address))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *exc):
        was_polling = self.is_alive()
        self._stopping.set()
        self.join()
        assert was_polling, "an exception ended the polling of the route"


def peer_events(lab, name, *words):
    """Returns the messages of a BGPPeer's Events that contain all of these words."""
    events = [e for e in lab.api.list("Event", SYSTEM) if e["involvedObject"].get("kind") == "BGPPeer"]
    messages = [e["message"] for e in events if e["involvedObject"]["name"] == name]
    return [message for message in messages if all(word in message for word in words)]


def label(lab, node, labels):
    lab.api.patch("Node", node.name, {"metadata": {"labels": labels}})


def drops(frr, lab):
    return [frr.neighbor(node.plan.ip4)["connectionsDropped"] for node in lab.cluster.nodes]


@contextlib.contextmanager
def no_admission(cluster):
    """Stops the operator, which unregisters the webhook, so that invalid objects can be created."""
    cluster.kubectl("scale", "deployment/controller", "--replicas=0", "-n", SYSTEM)
    cluster.wait_for(lambda: not cluster.pods(SYSTEM, component="controller"), 30, "no operator")
    cluster.wait_for(lambda: not cluster.get("ValidatingWebhookConfiguration", WEBHOOK_CONFIGURATION), 10, "no webhook")
    try:
        yield
    finally:
        cluster.kubectl("scale", "deployment/controller", "--replicas=2", "-n", SYSTEM)
        wait_installed(cluster)


def secret(lab, password):
    """Creates or updates the Secret `tor`."""
    data = {"password": base64.b64encode(password.encode()).decode()}
    meta = {"name": "tor", "namespace": SYSTEM}
    if lab.api.get("Secret", "tor", SYSTEM):
        lab.api.patch("Secret", "tor", {"data": data}, SYSTEM)
    else:
        lab.api.create(
            {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/basic-auth", "metadata": meta, "data": data}
        )


@pytest.fixture(name="tor_secret")
def tor_secret_fixture(lab):
    """Creates the Secret `tor` with the BGP password "right"."""
    secret(lab, "right")
    yield
    lab.api.delete("Secret", "tor", SYSTEM)
