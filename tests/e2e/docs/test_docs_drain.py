# SPDX-License-Identifier: Apache-2.0
"""Runs "Drain a node" of docs/how-to/maintenance.md as printed, while clients use layer 2 and BGP VIPs."""

import contextlib
import subprocess
import time

import pytest
import yaml

from tests.cluster.traffic import Load
from tests.e2e.bgp.bgp_lab import POOL4, host_prefix, peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.bgp.bgp_traffic import LABEL, client_behind, hops
from tests.e2e.install.metallb_resource import installed_fixture, patch, speaker_spec, speakers_rolled_out  # noqa: F401
from tests.e2e.lab import SYSTEM, pod_ready, repeat_write
from tests.e2e.layer2.announcements import statuses
from tests.kubeadm import docs

PAGE, PLAIN, IGNORED = "how-to/maintenance", "Drain a node", "Drain a node with ignoreExcludeLB"
START_S = 7  # longer than the 5 s for which an excluded node keeps its BGP routes
PRE_STOP_S = 15
SERVICES = {"local-l2": ("l2", "Local"), "local-bgp": ("bgp", "Local"), "cluster-l2": ("l2", "Cluster"), "cluster-bgp": ("bgp", "Cluster")}


class Drain:
    """One slowly starting pod on node2, behind SERVICES."""

    def __init__(self, lab, frr):
        self.lab, self.frr, self.cluster = lab, frr, lab.cluster
        self.node = next(node for node in lab.cluster.nodes if node.name == "node2")
        self.others = [node.name for node in lab.cluster.nodes if node is not self.node]
        peer(lab, frr.machine.ip4, connectTime="1s")
        lab.pool("l2", [lab.cluster.plan.pool4()])
        lab.pool("bgp", [POOL4])
        lab.l2(ipAddressPools=["l2"], nodeSelectors=[{"matchLabels": {"kubernetes.io/hostname": "node2"}}])
        lab.custom("BGPAdvertisement", "bgp", {"ipAddressPools": ["bgp"]})
        self._start_pod()
        for name, (pool, policy) in SERVICES.items():
            lab.service(name, {"metallb.io/address-pool": pool}, selector={"app": "web"}, externalTrafficPolicy=policy)
        self.vips = {name: lab.wait_addresses(name)[0] for name in SERVICES}
        wait_sessions(lab, frr)
        lab.wait(lambda: self.announced() == set(SERVICES), 30, "node2 to announce all Services")
        self.select_nodes({"nodeSelectors": None})  # node2 keeps its VIPs, because there is no preemption
        self.clients = {"l2": lab.cluster.client(), "bgp": client_behind(lab, frr)}
        lab.wait(lambda: all(self.clients[pool].curl(self.vips[name], timeout=1) for name, (pool, _) in SERVICES.items()), 30, "responses")

    def _start_pod(self):
        probe = {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1, "initialDelaySeconds": START_S}
        container = {"name": "backend", "image": "backend", "readinessProbe": probe, "lifecycle": {"preStop": {"sleep": {"seconds": PRE_STOP_S}}}}
        template = {"metadata": {"labels": {"app": "web"}}, "spec": {"terminationGracePeriodSeconds": PRE_STOP_S + 1, "containers": [container]}}
        self.cluster.kubectl("cordon", *self.others)
        self.create("apps/v1", "Deployment", {"template": template})
        self.lab.wait(lambda: any(map(pod_ready, self.cluster.pods(self.lab.namespace))), 60, "the pod")
        self.cluster.kubectl("uncordon", *self.others)

    def create(self, version, kind, spec):
        self.cluster.api.create({"apiVersion": version, "kind": kind, "metadata": {"name": "web", "namespace": self.lab.namespace},
                                 "spec": {"selector": {"matchLabels": {"app": "web"}}, **spec}})

    def select_nodes(self, spec):
        for kind, name in ("L2Advertisement", "l2"), ("BGPAdvertisement", "bgp"):
            repeat_write(lambda: self.cluster.api.patch(kind, name, {"spec": spec}, SYSTEM))

    def announced(self):
        """Returns the names of the Services that node2 announces."""
        return {name for name, vip in self.vips.items() if self.node.plan.ip4 in hops(self.frr, host_prefix(vip)) or
                any(item["status"].get("node") == "node2" for item in statuses(self.lab, name))}

    def run(self, lines, interrupt_after=120):
        """Runs the lines one after the other, as a shell runs pasted text. Interrupts each line as Ctrl-C would."""
        done = [subprocess.run(["timeout", "--signal=INT", str(interrupt_after), "bash", "-c", line], env=self.cluster.kubectl_env(),
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False) for line in lines]
        return all(each.returncode == 0 for each in done), "".join(each.stdout for each in done)

    @contextlib.contextmanager
    def no_request_fails(self):
        with contextlib.ExitStack() as stack:
            loads = {name: stack.enter_context(Load(self.clients[pool], [(self.vips[name], 80)], 10, timeout=3, retry_reset=True))
                     for name, (pool, _) in SERVICES.items()}
            yield
            time.sleep(1)
        assert all(len(load.requests) > 50 for load in loads.values())
        assert {name: len(load.failed()) for name, load in loads.items()} == dict.fromkeys(SERVICES, 0)


@pytest.fixture
def drain(lab, router):
    try:
        yield Drain(lab, router(families="4"))
    finally:
        for node in lab.cluster.nodes:
            lab.api.patch("Node", node.name, {"metadata": {"labels": {LABEL: None, "maintenance": None}}, "spec": {"unschedulable": None}})


@pytest.fixture
def ignore_label(installed):
    patch(installed, {"speakerConfig": {"ignoreExcludeLB": True}})
    installed.wait_for(lambda: "--ignore-exclude-lb=true" in speaker_spec(installed)["containers"][0]["args"], 30, "the flag")
    installed.wait_for(lambda: speakers_rolled_out(installed), 120, "speakers with the flag")


def steps(heading):
    """Returns the commands before the maintenance, and those after it."""
    lines = docs.commands(PAGE, heading)
    return lines[:-2], lines[-2:]


def assert_drains(drain, heading):
    before, after = steps(heading)
    with drain.no_request_fails():
        succeeded, output = drain.run(before)
        assert succeeded, output
        drain.lab.wait(lambda: not drain.announced(), 20, "node2 to announce nothing")
        succeeded, output = drain.run(after)
        assert succeeded, output
        drain.lab.wait(lambda: "cluster-bgp" in drain.announced(), 20, "the route of node2")


def test_drain(drain):
    assert_drains(drain, PLAIN)


def test_denied_eviction(drain):
    drain.create("policy/v1", "PodDisruptionBudget", {"minAvailable": 1})
    with drain.no_request_fails():
        succeeded, output = drain.run(steps(PLAIN)[0], interrupt_after=10)
        assert not succeeded and "disruption budget" in output, output
        time.sleep(START_S)
    assert drain.announced() == set(SERVICES)


def test_drain_with_ignore_exclude_lb(ignore_label, drain):
    drain.lab.api.patch("Node", "node2", {"metadata": {"labels": {LABEL: ""}}})
    drain.select_nodes(yaml.safe_load(docs.yaml_example(PAGE, IGNORED)))
    assert_drains(drain, IGNORED)
