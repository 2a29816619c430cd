# SPDX-License-Identifier: Apache-2.0
"""Nothing that outlives the namespace or an interrupted uninstallation blocks the next installation."""

import json

import pytest

from tests.e2e.install.bare import addresses, bare_fixture, service, workload  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, is_registered, shell  # noqa: F401
from tests.e2e.lab import SYSTEM, wait_admission
from tests.helm import chart

pytestmark = [pytest.mark.full, chart.requires_helm()]


class Admin:
    """Installs with a pool, as the getting started guide does, and checks the result."""

    def __init__(self, cluster, directory):
        self.cluster, self.values, self.count = cluster, directory / "values.json", 0
        self.pool = {"addresses": [cluster.plan.pool4(32, 16)]}
        self.values.write_text(json.dumps({"ipAddressPools": {"lan": self.pool}, "l2Advertisements": {"all": {}}}))
        workload(cluster, "web")

    def helm(self, release="metallb", options="", namespace=SYSTEM):
        shell(self.cluster, f"helm install {release} config/helm -n {namespace} --create-namespace --wait -f {self.values} {options}")
        self.check(namespace)

    def manifest(self):
        shell(self.cluster, "kubectl apply -k config/default && kubectl metallb wait")
        for kind, spec in ("IPAddressPool", self.pool), ("L2Advertisement", {}):
            self.cluster.apply(json.dumps({"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": {"name": "lan", "namespace": SYSTEM}, "spec": spec}))
        self.check(SYSTEM)

    def check(self, namespace):
        self.count += 1
        name = f"web{self.count}"
        service(self.cluster, name)
        (address,) = self.cluster.wait_for(lambda: addresses(self.cluster, name), 60, "an address")
        self.cluster.wait_for(lambda: self.cluster.client().curl(address, timeout=1), 60, "a response")
        self.cluster.wait_for(lambda: is_registered(self.cluster), 60, "the webhooks to be registered")
        if namespace == SYSTEM:
            wait_admission(self.cluster)

    def delete_namespace(self):
        shell(self.cluster, f"kubectl delete namespace {SYSTEM}")


def test_after_deleting_the_namespace(cluster, tmp_path):
    """Covers each order of Helm and the manifest, and another release name."""
    admin = Admin(cluster, tmp_path)
    for install in admin.helm, admin.helm, admin.manifest, admin.manifest, admin.helm:
        install()
        admin.delete_namespace()
    admin.helm("lb")


def test_policies_of_another_installation_are_taken_over(cluster, tmp_path):
    admin, policies = Admin(cluster, tmp_path), "--set markPodsNotReady=true"
    admin.helm(options=policies)
    admin.delete_namespace()
    assert "invalid ownership metadata" in shell(cluster, f"! helm install lb config/helm -n net --create-namespace {policies} 2>&1")
    admin.helm("lb", f"{policies} --take-ownership", "net")


def test_after_an_interrupted_uninstallation(cluster, tmp_path):
    """The operator has lost its permissions and its pods, so it could not unregister the webhooks."""
    admin = Admin(cluster, tmp_path)
    for install, label in (admin.helm, "app.kubernetes.io/instance=metallb"), (admin.manifest, "app=metallb"):
        install()
        shell(cluster, f"kubectl delete clusterrolebindings -l {label} && kubectl -n {SYSTEM} delete deployments --all --cascade=foreground")
        assert is_registered(cluster)
        if install == admin.helm:
            shell(cluster, f"helm uninstall metallb -n {SYSTEM} --wait")
        install()
        admin.delete_namespace()
