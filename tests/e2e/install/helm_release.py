# SPDX-License-Identifier: Apache-2.0
"""A Helm release with pools in its values, and four Services that use them."""

import contextlib
import json
import shlex

from tests.cluster import traffic
from tests.e2e.install.bare import addresses, service, workload
from tests.e2e.install.chart_lab import is_registered, shell
from tests.e2e.lab import SYSTEM

KINDS = "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers,bfdprofiles,communities"
SERVICES = ("a", "b", "c", "d")


class Release:
    """Runs Helm commands for the release "metallb"."""

    def __init__(self, cluster, helm, source="config/helm"):
        self.cluster, self.helm, self.source = cluster, helm, source
        self.atomic = "--atomic" if helm == "helm3" else "--rollback-on-failure"

    def command(self, values, options):
        return (f"echo {shlex.quote(json.dumps(values))} | "
                f"{self.helm} upgrade --install metallb {self.source} -n {SYSTEM} --create-namespace --values - {options} 2>&1")

    def apply(self, values, options=""):
        return shell(self.cluster, self.command(values, options))

    def error_of(self, values, options=""):
        return shell(self.cluster, f"! {self.command(values, options)}")

    def run(self, words):
        return shell(self.cluster, f"{self.helm} {words} -n {SYSTEM}")

    def apply_template(self, values):
        """Returns a command that applies the values' resources without Helm, and prunes nothing."""
        return (f"echo {shlex.quote(json.dumps(values))} | {self.helm} template metallb {self.source} -n {SYSTEM} --values - "
                "--show-only templates/configuration.yaml | kubectl apply -f - 2>&1")

    def objects(self):
        """Returns the sorted KIND/NAME of the configuration in the cluster."""
        return sorted(self.cluster.kubectl("-n", SYSTEM, "get", KINDS, "-o", "name").replace(".metallb.io", "").split())


def layer2(**pools):
    """Returns values with a pool and an L2Advertisement for each NAME=[IP, ...]."""
    return {"ipAddressPools": {name: {"addresses": [f"{ips[0]}-{ips[-1]}"]} for name, ips in pools.items()},
            "l2Advertisements": {name: {"ipAddressPools": [name]} for name in pools}}


def bgp(name, community):
    """Returns values with objects that refer to each other by `name`."""
    return {"bgpPeers": {"tor": {"myASN": 4200000001, "peerASN": 64513, "peerAddress": "192.0.2.1", "bfdProfile": name}},
            "bfdProfiles": {name: {}},
            "communities": {name: {"communities": [{"name": name, "value": community}]}},
            "bgpAdvertisements": {"all": {"communities": [name]}}}


def assigned(cluster):
    return [addresses(cluster, name) for name in SERVICES]


def wait_for_http(cluster, ips):
    cluster.client().flush_neighbors()
    cluster.wait_for(lambda: all(cluster.client().curl(ip, timeout=1) for ip in ips), 60, "responses from all VIPs")


def allocations(cluster):
    return {(event["metadata"]["uid"], event.get("count")) for event in cluster.api.list("Event", "default")
            if event["reason"] in ("IPAllocated", "ClearAssignment", "AllocationFailed")}


@contextlib.contextmanager
def undisturbed(cluster, ips):
    """Asserts that no request fails, and that no Service loses its IP even briefly."""
    wait_for_http(cluster, ips)
    before = assigned(cluster), allocations(cluster)
    with traffic.Load(cluster.client(), [(ip, 80) for ip in ips], 10) as load:
        yield
    assert not load.failed()
    assert (assigned(cluster), allocations(cluster)) == before


def serve_four(cluster, ips):
    """Creates SERVICES, which get the first of `ips`, and waits for the webhooks."""
    workload(cluster, "web")
    for name in SERVICES:
        service(cluster, name)
        cluster.wait_for(lambda: addresses(cluster, name), 60, "an IP")
    assert assigned(cluster) == [[ip] for ip in ips[:4]]
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
