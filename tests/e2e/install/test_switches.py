# SPDX-License-Identifier: Apache-2.0
"""Changes each setting that adds or removes a workload, a listener or a permission on a running installation, and changes it back."""

import contextlib
import json

import pytest

from tests.cluster import Cluster
from tests.e2e.bgp.frrk8s_lab import crd_apply
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.install.bare import addresses, custom, service, workload
from tests.e2e.install.chart_lab import is_registered, policies, shell
from tests.e2e.install.metallb_resource import patch
from tests.e2e.lab import SYSTEM, install, wait_admission
from tests.e2e.monitoring.prometheus import monitor_crd
from tests.helm import chart

VALUES = [
    "controller.webhookMode=disabled",
    "controller.webhookMode=onlywebhook",
    "controller.enabled=false",
    "controller.serviceAccount.name=other",
    "controller.serviceAccount.create=false",
    "controller.podDisruptionBudget.enabled=true",
    "controller.livenessProbe.port=17480",
    "speaker.enabled=false",
    "speaker.serviceAccount.name=other",
    "speaker.serviceAccount.create=false",
    "speaker.secretName=other",
    "speaker.livenessProbe.port=17480",
    "speaker.memberlist.enabled=false",
    "speaker.memberlist.mlBindPort=7947",
    "speaker.settings.heartbeatPort=0",
    "speaker.settings.bgpListenPort=179",
    "dataPlane.enabled=false",
    "dataPlane.enabled=true",
    "dataPlane.enabled=true,dataPlane.keepConnections=true",
    "nodeChecks.enabled=true",
    "markPodsNotReady=true",
    "frrk8s.external=true,frrk8s.namespace=default",
    "rbac.controlPlaneVIPs=false",
    "networkpolicies.enabled=false",
    "networkpolicies.enabled=true,networkpolicies.defaultDeny=true",
    "prometheus.metricsPort=0",
    "prometheus.podMonitor.enabled=true",
    "prometheus.serviceMonitor.enabled=true,prometheus.serviceAccount=prometheus,prometheus.namespace=default",
]
FIELDS = [
    {"nodeChecks": {"enabled": True}},
    {"dataPlane": {"enabled": False}},
    {"dataPlane": {"enabled": True}},
    {"dataPlane": {"enabled": True, "keepConnections": True}},
    {"markPodsNotReady": True},
    {"bgpBackend": "frr-k8s"},
    {"bgpBackend": "frr-k8s-external", "frrk8sConfig": {"namespace": "default"}},
    {"speakerConfig": {"bgpListenPort": 179}},
    {"speakerConfig": {"heartbeatPort": 0}},
]


@contextlib.contextmanager
def running(installer):
    with Cluster(nodes=2, faults=False) as cluster:
        crd_apply(cluster)
        cluster.apply(monitor_crd("PodMonitor"), monitor_crd("ServiceMonitor"))
        workload(cluster, "web")
        installer(cluster)
        custom(cluster, "IPAddressPool", "pool", {"addresses": [cluster.plan.pool4(10, 8)]})
        custom(cluster, "L2Advertisement", "all", {})
        service(cluster, "web")
        assert_works(cluster)
        yield cluster


def assert_works(cluster, allocates=True, announces=True, validates=True):
    """Checks that the rollouts end, and that the enabled components serve a new Service and validate a pool."""
    if allocates:
        shell(cluster, "timeout 150 kubectl-metallb wait")
        cluster.api.delete("Service", "web", "default")
        service(cluster, "web")
    (vip,) = cluster.wait_for(lambda: addresses(cluster, "web"), 60, "a VIP")
    if announces:
        client = cluster.client()
        client.flush_neighbors()
        cluster.wait_for(lambda: client.curl(vip, timeout=1), 60, "an HTTP response")
    if validates:
        cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
        wait_admission(cluster)
    else:
        cluster.wait_for(lambda: not policies(cluster), 60, "the webhooks to be unregistered")
    if allocates:
        status, found = doctor_findings(cluster)
        assert status == 0, json.dumps(found)


def inventory(cluster):
    """Returns the workloads, Services, policies and permissions by kind and name."""
    kinds = "deploy,ds,svc,netpol,pdb,sa,role,rolebinding,clusterrole,clusterrolebinding,podmonitor,servicemonitor"
    items = json.loads(cluster.kubectl("get", kinds, "-A", "-l", "app=metallb", "-o", "json"))["items"]
    return {
        (item["kind"], item["metadata"]["name"]): (item.get("spec", {}).get("template"), item.get("rules"), item.get("subjects"))
        for item in items
    }


@contextlib.contextmanager
def switched(cluster, undo):
    """Checks that the block changes the installation, and that undo() restores it."""
    before = inventory(cluster)
    try:
        yield
        assert inventory(cluster) != before
    finally:
        undo()
    assert_works(cluster)
    assert inventory(cluster) == before


def delete_certificate(cluster):
    """An installation that has never had a webhook has no certificate."""
    cluster.api.delete("Secret", "metallb-webhook-cert", SYSTEM)


def helm(cluster, values=""):
    shell(cluster, f"helm upgrade --install metallb $CHART -n {SYSTEM} --create-namespace --reset-values --wait --timeout 150s --set '{values}'")


@chart.requires_helm()
class TestChart:
    @pytest.fixture(name="bare", scope="class")
    def _bare(self):
        with running(helm) as cluster:
            yield cluster

    @pytest.mark.parametrize("values", VALUES)
    def test_value(self, bare, values):
        validates = values not in ("controller.enabled=false", "controller.webhookMode=disabled")
        allocates = values not in ("controller.enabled=false", "controller.webhookMode=onlywebhook")
        with switched(bare, lambda: helm(bare)):
            helm(bare, values)
            assert_works(bare, allocates, values != "speaker.enabled=false", validates)
            if not validates:
                delete_certificate(bare)

    def test_rbac_of_the_administrator(self, bare):
        """The chart's ClusterRole owns the operator's Secrets and Lease, which are garbage collected with it."""
        bare.kubectl("create", "clusterrolebinding", "own", "--clusterrole=cluster-admin", f"--group=system:serviceaccounts:{SYSTEM}")
        try:
            with switched(bare, lambda: helm(bare)):
                helm(bare, "rbac.create=false")
                assert_works(bare)
        finally:
            bare.api.delete("ClusterRoleBinding", "own")


class TestManifest:
    @pytest.fixture(name="bare", scope="class")
    def _bare(self):
        with running(install) as cluster:
            shell(cluster, "kubectl apply -k config/mark-pods-not-ready")
            yield cluster

    @pytest.mark.parametrize("spec", FIELDS, ids=json.dumps)
    def test_field(self, bare, spec):
        with switched(bare, lambda: patch(bare, dict.fromkeys(spec))):
            patch(bare, spec)
            assert_works(bare)

    @pytest.mark.parametrize("variable", ["DEPLOY_PODMONITORS", "DEPLOY_SERVICEMONITORS", "DISABLE_NETWORK_POLICIES"])
    def test_variable(self, bare, variable):
        with switched(bare, lambda: bare.kubectl("set", "env", "deployment/controller", f"{variable}-", "-n", SYSTEM)):
            bare.kubectl("set", "env", "deployment/controller", f"{variable}=true", "-n", SYSTEM)
            assert_works(bare)
