# SPDX-License-Identifier: Apache-2.0
"""The MetalLB from which a migration starts: the real one, or a stand-in. Both classes have the same interface."""

import shutil
import tarfile

import yaml

from tests.e2e.install import stand_in_chart
from tests.e2e.install.bare import addresses, service
from tests.e2e.install.metallb_objects import metallb_objects
from tests.e2e.lab import SYSTEM
from tests.helm import metallb

OLD_CHART, OLD_MANIFEST = "metallb/metallb", "metallb-native.yaml"  # paths in the administrator's directory
NATIVE, FRR_K8S = "native", "frr-k8s"  # MetalLB's BGP backends


class StandIn:
    """Has real gossip, ARP, BGP and BFD. Its announcements are fixed, and its controller does nothing."""

    version, values, has_controller = metallb.VERSION, {}, False

    def write_files(self, site):
        """Writes the chart and the manifest to the administrator's directory."""
        specs = {node: site.frr_spec(node, site.anycast, vip) for node, vip in site.local.items()}
        stand_in_chart.write(site.admin.directory / OLD_CHART, site.cluster, site.layer2, specs, site.admin.bgp == NATIVE)
        objects = list(metallb_objects([plan.ip4 for plan in site.cluster.node_plans], site.layer2))
        if specs:
            by_kind = {obj["kind"]: obj for obj in objects}
            by_kind["DaemonSet"]["spec"]["template"]["spec"]["containers"].append(stand_in_chart.sidecar(specs))
            by_kind["ValidatingWebhookConfiguration"]["webhooks"][0]["failurePolicy"] = "Ignore"  # Nothing serves it, and the test creates a BGPPeer.
        (site.admin.directory / OLD_MANIFEST).write_text(yaml.safe_dump_all(objects))

    def start(self, cluster, prefix):
        """Completes the installation, whose workloads' names have this prefix."""
        metallb.act_as_controller(cluster, SYSTEM, prefix)

    def expose(self, cluster, name, vip):
        service(cluster, name, vip)


class Real:
    """The programs, chart and manifest of a tests.support.upstream.Upstream, with native BGP."""

    values, has_controller = {"frrk8s": {"enabled": False}}, True

    def __init__(self, upstream):
        self.upstream, self.version = upstream, upstream.version

    def write_files(self, site):
        with tarfile.open(self.upstream.chart) as archive:
            archive.extractall((site.admin.directory / OLD_CHART).parent)
        shutil.copy(self.upstream.manifest, site.admin.directory / OLD_MANIFEST)

    def start(self, cluster, prefix):
        cluster.kubectl("-n", SYSTEM, "rollout", "status", f"deployment/{prefix}controller", timeout=180)

    def expose(self, cluster, name, vip):
        """Requests the VIP only until it is assigned, so that nothing but the Service's status preserves it."""
        service(cluster, name, loadBalancerIP=vip)
        cluster.wait_for(lambda: addresses(cluster, name) == [vip], 60, f"the IP of {name}")
        cluster.api.patch("Service", name, {"spec": {"loadBalancerIP": None}}, "default")
