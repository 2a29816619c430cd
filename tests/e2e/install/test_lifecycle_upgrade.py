# SPDX-License-Identifier: Apache-2.0
"""A stalled speaker rollout under traffic, and the Prometheus PodMonitors and ServiceMonitors that the operator
manages.

tests/kubeadm covers successful upgrades and rollbacks. METALLB_SOAK=1 sends 200 requests per second to 20 Services.
"""

import contextlib
import os
import time

import pytest

from tests.cluster import traffic
from tests.e2e.bgp.bgp_lab import kernel_hops, peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.install.metallb_resource import (
    conditions, operator_rolled_out, speaker_daemonset, speakers_rolled_out, true_condition, wait_available,
)
from tests.e2e.lab import SYSTEM, pod_ready, wait_installed
from tests.e2e.monitoring.prometheus import monitor_crd
from tests.support.bgp.routers import ignore_transient_unreachable

pytestmark = pytest.mark.full
SOAK = os.environ.get("METALLB_SOAK") == "1"
SERVICES, RATE = (20, 200) if SOAK else (6, 60)
ROUTED = "198.51.100.0/24"
ORIGINAL, STUCK = "metallb-c:latest", "metallb-c-stuck:1"


def image_of(cluster):
    return speaker_daemonset(cluster)["spec"]["template"]["spec"]["containers"][0]["image"]


def speakers(cluster):
    """Returns {node: (image, uid, ready)}."""
    return {
        pod["spec"].get("nodeName"): (
            pod["spec"]["containers"][0]["image"],
            pod["metadata"]["uid"],
            pod_ready(pod) and not pod["metadata"].get("deletionTimestamp"),
        )
        for pod in cluster.pods(SYSTEM, app="metallb", component="speaker")
    }


VARIABLES = ("METALLB_PROGRESS_DEADLINE_SECONDS", "DEPLOY_PODMONITORS", "DEPLOY_SERVICEMONITORS")


def set_operator(cluster, image, **variables):
    """Sets the operator's image and these environment variables, and unsets the rest of VARIABLES."""
    env = [
        {"name": name, "value": str(variables[name])} if name in variables else {"name": name, "$patch": "delete"}
        for name in VARIABLES
    ]
    container = {"name": "controller", "image": image, "env": env}
    body = {"spec": {"template": {"spec": {"containers": [container]}}}}
    path = f"/apis/apps/v1/namespaces/{SYSTEM}/deployments/controller"
    cluster.api.request("PATCH", path, body, content_type="application/strategic-merge-patch+json")


def wait_upgraded(cluster, image, timeout=180):
    cluster.wait_for(lambda: operator_rolled_out(cluster), timeout, f"operators running {image}")
    cluster.wait_for(lambda: image_of(cluster) == image and speakers_rolled_out(cluster), timeout, f"speakers running {image}")
    wait_available(cluster)


@pytest.fixture(scope="module")
def monitors(cluster):
    """Installs the PodMonitor and ServiceMonitor CRDs. Yields a function that lists the object names of a resource."""
    for kind in ("PodMonitor", "ServiceMonitor"):
        cluster.api.create(monitor_crd(kind))

    def names(plural):
        path = f"/apis/monitoring.coreos.com/v1/namespaces/{SYSTEM}/{plural}"
        return sorted(item["metadata"]["name"] for item in cluster.api.request("GET", path)["items"])

    yield names
    for kind in ("podmonitors", "servicemonitors"):
        cluster.api.delete("CustomResourceDefinition", f"{kind}.monitoring.coreos.com")
    for name in ("controller-monitor-service", "speaker-monitor-service"):
        cluster.api.delete("Service", name, SYSTEM)


@pytest.fixture
def loads(lab, router):
    """Returns a context manager that sends HTTP traffic, half over layer 2 and half over BGP with graceful restart."""
    frr = router(families="4")
    peer(lab, frr.machine.ip4, enableGracefulRestart=True, connectTime="1s")
    lab.pool("near")
    lab.l2("near", ipAddressPools=["near"])
    lab.pool("routed", [ROUTED])
    lab.custom("BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
    lab.backend("web", replicas=3)
    addresses = {"near": [], "routed": []}
    for number in range(SERVICES):
        pool = ("near", "routed")[number % 2]
        name = f"web{number}"
        lab.service(name, {"metallb.io/address-pool": pool}, selector={"app": "web"})
        addresses[pool] += lab.wait_addresses(name)
    wait_sessions(lab, frr)
    for address in addresses["routed"]:
        lab.wait(lambda a=address: len(kernel_hops(frr, f"{a}/32")) == 3, 20, f"three next hops for {address}")
        lab.wait_forwarded(address)
    for address in addresses["near"]:
        lab.wait_single_owner(address)

    @contextlib.contextmanager
    def run():
        layer2 = [(address, 80) for address in addresses["near"]]
        routed = [(address, 80) for address in addresses["routed"]]
        with contextlib.ExitStack() as stack:
            generators = [
                stack.enter_context(traffic.Load(lab.cluster.client(), layer2, rate=RATE / 2)),
                stack.enter_context(traffic.Load(frr.machine, routed, rate=RATE / 2)),
            ]
            yield generators
        for load in generators:
            assert len(load.requests) > RATE, "too few requests"
            failed = ignore_transient_unreachable(traffic.unserved(load.requests))
            print(f"{len(load.requests)} requests, longest gap {load.longest_gap():.3f} s")
            assert not failed, f"{len(failed)} of {len(load.requests)} failed, first: {failed[:3]}"

    return run


@pytest.fixture(scope="module")
def upgradable(cluster):
    """The shared cluster. Afterward, restores the original image."""
    try:
        yield cluster
    finally:
        set_operator(cluster, ORIGINAL)
        wait_upgraded(cluster, ORIGINAL)
        wait_installed(cluster)


def test_stalled_rollout(lab, monitors, upgradable, loads):
    """The rollout stops after one node and reports the node and the cause. Restoring the image restores the speaker."""
    cluster = upgradable
    set_operator(cluster, ORIGINAL)
    wait_upgraded(cluster, ORIGINAL)
    before = speakers(cluster)

    def stalled_on_a_running_pod():
        """The short deadline can also expire before the new pod has started."""
        found = true_condition(cluster, "Degraded", "RolloutStalled")
        return found and "pod is running" in found["message"] and found

    with loads():
        set_operator(cluster, STUCK, METALLB_PROGRESS_DEADLINE_SECONDS=4, DEPLOY_SERVICEMONITORS="true")
        degraded = cluster.wait_for(stalled_on_a_running_pod, 90, "RolloutStalled")
        after = speakers(cluster)
        (node,) = [name for name, speaker in after.items() if speaker[0] == STUCK]
        assert {name: speaker for name, speaker in after.items() if name != node} == {
            name: speaker for name, speaker in before.items() if name != node
        }
        assert f"speaker not ready on {node}: pod is running but not ready" in degraded["message"]
        assert conditions(cluster)["Upgradeable"]["status"] == "False"
        assert monitors("servicemonitors") == ["controller-monitor", "speaker-monitor"]
        set_operator(cluster, ORIGINAL)
        wait_upgraded(cluster, ORIGINAL)


def test_disabled_monitors_are_deleted(monitors, upgradable):
    """Disabled Prometheus monitors are deleted together with their Services. Monitors marked as unmanaged remain."""
    cluster = upgradable
    set_operator(cluster, ORIGINAL, DEPLOY_SERVICEMONITORS="true")
    both = ["controller-monitor", "speaker-monitor"]
    cluster.wait_for(lambda: monitors("servicemonitors") == both, 90, "the ServiceMonitors")
    assert cluster.get("Service", "speaker-monitor-service", SYSTEM)
    set_operator(cluster, ORIGINAL, DEPLOY_PODMONITORS="true")
    cluster.wait_for(lambda: monitors("podmonitors") == ["controller", "speaker"], 90, "the PodMonitors")
    cluster.wait_for(lambda: not monitors("servicemonitors"), 30, "deletion of the ServiceMonitors")
    for name in ("controller-monitor-service", "speaker-monitor-service"):
        cluster.wait_for(lambda name=name: not cluster.get("Service", name, SYSTEM), 10, f"deletion of {name}")
    path = f"/apis/monitoring.coreos.com/v1/namespaces/{SYSTEM}/podmonitors/speaker"
    unmanaged = {"metadata": {"annotations": {"metallb.io/unmanaged": "true"}}}
    cluster.api.request("PATCH", path, unmanaged, content_type="application/merge-patch+json")
    set_operator(cluster, ORIGINAL)
    cluster.wait_for(lambda: monitors("podmonitors") == ["speaker"], 90, "deletion of the managed PodMonitor")
    wait_upgraded(cluster, ORIGINAL)
    time.sleep(2)
    assert monitors("podmonitors") == ["speaker"]
    cluster.api.request("DELETE", path)
