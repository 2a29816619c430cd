# SPDX-License-Identifier: Apache-2.0
"""The migration from the MetalLB Operator, and the way back, under traffic.

The Operator is a stand-in with the real one's names, labels and owners. Its pods do nothing, so the test creates the workloads.
"""

import copy

import yaml

from tests.cluster.workloads import wait_established
from tests.e2e.cli.doctor import run_doctor
from tests.e2e.install.bare import ROOT, bare_fixture, custom  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture  # noqa: F401
from tests.e2e.install.migration_site import OURS, installed, migrate, roll_back
from tests.e2e.install.migrations import INSTALL, ROLLBACK, TO_MANIFESTS, Kubectl, printed
from tests.e2e.install.old_metallb import OLD_MANIFEST, StandIn
from tests.e2e.lab import SYSTEM
from tests.helm import chart, metallb
from tests.kubeadm import docs

pytestmark = chart.requires_helm()

FROM_OPERATOR, TO_OPERATOR = "Migrate from the MetalLB Operator", "Roll back to the MetalLB Operator"
MANAGER, BINDING, GOSSIP_SECRET = "metallb-operator-controller-manager", "metallb-manager-rolebinding", "metallb-memberlist"


def operator_objects(controller):
    """Yields what metallb-operator.yaml has in addition to MetalLB's CRDs, webhooks and RBAC objects."""
    yield yaml.safe_load((ROOT / "crds/metallb.io_metallbs.yaml").read_text())
    for name, labels, image in ((MANAGER, {"control-plane": "controller-manager"}, "backend"),
                                ("metallb-operator-webhook-server", {"app": "metallb", "component": "webhook-server"}, "metallb/controller")):
        pod = {"terminationGracePeriodSeconds": 0, "containers": [{"name": "idle", "image": image}]}
        yield {**controller, "metadata": {"name": name, "namespace": SYSTEM, "labels": labels},
               "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}}
    for kind in "RoleBinding", "ClusterRoleBinding":
        yield metallb.obj(metallb.RBAC, kind, BINDING, SYSTEM, roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"})
    registration = metallb.webhooks(SYSTEM)
    registration["metadata"]["name"] = "metallb-operator-webhook-configuration"
    registration["webhooks"][0]["rules"][0].update(apiVersions=["v1beta1"], operations=["UPDATE"], resources=["metallbs"])
    yield registration


class OperatorStandIn(StandIn):
    def start(self, cluster, prefix):
        metallb.act_as_controller(cluster, SYSTEM, prefix)
        secret = cluster.get("Secret", "memberlist", SYSTEM)
        cluster.api.delete("Secret", "memberlist", SYSTEM)
        cluster.api.create({**secret, "metadata": {"name": GOSSIP_SECRET, "namespace": SYSTEM, "ownerReferences": secret["metadata"]["ownerReferences"]}})


class Operator(Kubectl):
    workloads = None

    def reconcile(self):
        """Does the Operator's work."""
        owner = {"apiVersion": "metallb.io/v1beta1", "kind": "MetalLB", "name": "metallb", "uid": self.resource()["metadata"]["uid"]}
        objects = copy.deepcopy(self.workloads)
        for obj in objects:
            obj["metadata"]["ownerReferences"] = [owner]
            obj["metadata"]["labels"] = obj["metadata"].get("labels", {}) | {"app.kubernetes.io/managed-by": "Helm"}
        self.cluster.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", stdin=yaml.safe_dump_all(objects))

    def resource(self):
        return self.cluster.get("MetalLB", "metallb", SYSTEM)

    def install(self):
        text = (self.directory / OLD_MANIFEST).read_text().replace("secretName: memberlist", f"secretName: {GOSSIP_SECRET}")
        objects = chart.by_name(chart.objects(text.replace("value: memberlist", f"value: {GOSSIP_SECRET}")))
        self.workloads = [objects.pop(key) for key in (("Deployment", "controller"), ("DaemonSet", "speaker"), ("ConfigMap", "metallb-excludel2"))]
        policy = {"podSelector": {"matchLabels": {"component": "controller"}}, "egress": [{"ports": [{"port": 6443}]}]}
        self.workloads.append(metallb.obj("networking.k8s.io/v1", "NetworkPolicy", "controller", SYSTEM, spec=policy))
        (self.directory / "metallb-operator.yaml").write_text(yaml.safe_dump_all([*objects.values(), *operator_objects(self.workloads[0])]))
        self.run("kubectl apply -f metallb-operator.yaml")
        wait_established(self.cluster, "crd", "--all")
        tolerations = self.workloads[1]["spec"]["template"]["spec"]["tolerations"]
        custom(self.cluster, "MetalLB", "metallb", {"speakerTolerations": tolerations})
        self.reconcile()

    def move_all_nodes(self):
        self.follow(FROM_OPERATOR, 1, 1)  # A reader may repeat a step.
        super().move_all_nodes()

    def finish(self):
        super().finish()
        self.follow(FROM_OPERATOR, 3)

    def revert(self):
        *start, created, rolled_out = docs.commands(ROLLBACK, TO_OPERATOR)
        self.run(*start)
        self.reconcile()
        self.run(created, rolled_out)

    def finish_rollback(self):
        self.follow(TO_MANIFESTS, 4)


def key(cluster, secret):
    return cluster.get("Secret", secret, SYSTEM)["data"]["secretkey"]


def test_there_and_back(cluster, tmp_path):
    with installed(Operator(cluster, tmp_path, OperatorStandIn())) as site:
        uid = site.admin.resource()["metadata"]["uid"]
        assert site.doctor(1, FROM_OPERATOR).count("BAD") == 1
        migrate(site)
        assert site.admin.resource()["spec"]["bgpBackend"] == "frr"
        assert key(cluster, "memberlist") == key(cluster, GOSSIP_SECRET)
        assert not cluster.get("ClusterRoleBinding", BINDING)
        cluster.api.patch("Secret", "memberlist", {"stringData": {"secretkey": "a rotated key"}}, SYSTEM)
        roll_back(site, "back")
        assert key(cluster, "memberlist") == key(cluster, GOSSIP_SECRET)
        assert site.admin.resource()["metadata"]["uid"] == uid


def test_manifest_applied_over_the_operator(cluster, tmp_path):
    with installed(Operator(cluster, tmp_path, OperatorStandIn())) as site:
        site.admin.apply(printed(INSTALL)[0])
        cluster.wait_for(lambda: cluster.get("Secret", "memberlist-keys", SYSTEM), 120, "our operator's own gossip key")
        site.admin.reconcile()
        assert site.doctor(1, f'"{FROM_OPERATOR}" in the migration guide, from its first step').count("Fix:") == 1
        site.admin.move_all_nodes()
        site.admin.finish()
        site.wait_for(OURS)
        site.assert_usable()
        cluster.wait_for(lambda: run_doctor(cluster)[0] == 0, 60, "doctor to pass after the last handover", interval=2)
