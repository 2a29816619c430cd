# SPDX-License-Identifier: Apache-2.0
"""Follows docs/how-to/migration*.md with each tool. Flux and Argo CD are replayed with Helm and kubectl.

Every class has these steps: install MetalLB, prepare, upgrade, finish, and roll back. The guide's commands run as printed,
except that MetalLB's chart is a directory, and that a wait which is meant to fail gets a short timeout.
"""

import json
import re
import shutil

import yaml

from tests.e2e.cli.migration_guide import INSTALL, REVOKE, STOP, carry_over_settings, page_of
from tests.e2e.docs.steps import paste, step
from tests.e2e.install.chart_lab import environment, speakers
from tests.e2e.install.old_metallb import FRR_K8S, NATIVE, OLD_CHART, OLD_MANIFEST
from tests.e2e.lab import SYSTEM
from tests.helm import chart
from tests.kubeadm import docs

ROLLBACK, ONE_NODE_BACK = "how-to/migration-rollback", "With BGPPeers, roll back one node"
SAVE, UPGRADE, SYNC = "Save the release", "Upgrade all nodes", "Commit and sync"
MOVE, MOVE_BACK = "Move BGP from the bundled frr-k8s", "Move BGP back to the bundled frr-k8s"
PROTECT = "Protect frr-k8s from pruning"
TO_CHART, TO_MANIFESTS, WITH_GITOPS = "Roll back to MetalLB's chart", "Roll back to MetalLB's manifests", "Roll back with GitOps"
ON_DELETE = {"speaker": {"updateStrategy": {"type": "OnDelete"}}}
TRACKING = "argocd.argoproj.io/tracking-id"


def inline(heading, start):
    """Returns the inline code in a section that begins with `start`, or ""."""
    return next((span for span in re.findall(r"`([^`\n]+)`", docs.section(page_of(heading), heading)) if span.startswith(start)), "")


def printed(heading, number=None):
    """Returns the lines of a numbered step, or else a section's unnumbered commands."""
    return step(page_of(heading), heading, number).splitlines() if number else docs.commands(page_of(heading), heading)


class Admin:
    """Pastes commands into a shell in `directory`. `old` is from old_metallb.py, and `bgp` is its backend, or None without BGPPeers."""

    helm, shell, release = "helm", "bash", "metallb"
    one_node = None  # the section that moves one node first

    def __init__(self, cluster, directory, old, bgp=None):
        self.cluster, self.directory, self.old, self.bgp = cluster, directory, old, bgp
        self.node = cluster.nodes[0]  # moves first
        self.chart, self.image = chart.CHART, "metallb-c"
        self.synced = {}
        (directory / "bin").mkdir()
        (directory / "bin/helm").symlink_to(chart.binary(self.helm))

    @property
    def prefix(self):
        """The prefix of the workloads' names."""
        return f"{self.release}-"

    def use_image(self, name):
        """Selects a release of metallb-c with this image. The nodes have only "metallb-c"."""
        self.chart, self.image = self.directory / f"chart-{name}", name
        if not self.chart.exists():
            shutil.copytree(chart.CHART, self.chart)
            values = self.chart / "values.yaml"
            values.write_text(values.read_text().replace("repository: metallb-c", f"repository: {name}"))

    def environment(self):
        env = environment(self.cluster)
        return env | {"PATH": f"{self.directory}/bin:{env['PATH']}", "CHART": str(self.chart), "OLD_VERSION": self.old.version, "NODE": self.node.name}

    def run(self, *lines):
        code = re.sub(r"(?m)^helm repo add .*", "", "\n".join(lines))
        if self.helm == "helm3":  # as the guide says
            code = code.replace(" --server-side=false", "")
        return paste(code, self.shell, self.environment(), cwd=self.directory)

    def run_failing(self, line):
        """Runs a command that must fail, and returns its output."""
        return self.run(f"if {line} 2>&1; then exit 1; fi")

    def follow(self, heading, *numbers):
        """Runs the numbered steps of a section, or else its unnumbered commands."""
        return self.run(*(line for number in numbers or [None] for line in printed(heading, number)))

    def wait(self, command):
        """Runs a guide's command that waits for the rollout, which cannot finish with a missing image."""
        if self.image == "metallb-c":
            return self.run(command)
        return self.run_failing(f"{command} --timeout=5s")

    def wait_for_first_speaker(self):
        self.cluster.wait_for(lambda: self.image in speakers(self.cluster).get(self.node.name, ""), 180, "the first new speaker")

    def check_sessions(self):
        self.wait_for_first_speaker()
        self.follow(self.one_node, 2)

    def upgrade(self):
        """Runs the migration. With native BGP, move_first_node() and move_other_nodes() are its two halves."""
        if self.bgp == NATIVE:
            self.move_first_node()
            self.check_sessions()
            self.move_other_nodes()
        else:
            self.move_all_nodes()

    def sync(self, objects):
        """Like Argo CD, applies the objects server-side, and prunes those of earlier syncs that it still tracks."""
        for obj in objects:
            obj["metadata"]["annotations"] = (obj["metadata"].get("annotations") or {}) | {TRACKING: "metallb"}
        self.cluster.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=gitops", "-f", "-",
                             stdin=yaml.safe_dump_all({**obj, "metadata": {"namespace": SYSTEM, **obj["metadata"]}} for obj in objects))
        wanted = chart.by_name(objects)
        for kind, name in self.synced.keys() - wanted.keys():
            target = "-n", self.synced[kind, name]["metadata"].get("namespace", SYSTEM), kind, name, "--ignore-not-found"
            annotations = json.loads(self.cluster.kubectl("get", *target, "-o", "jsonpath={.metadata.annotations}") or "{}")
            if TRACKING in annotations and "Prune=false" not in annotations.get("argocd.argoproj.io/sync-options", ""):
                self.cluster.kubectl("delete", *target, "--wait=false")
        self.synced = wanted


class Helm(Admin):
    one_node = "With BGPPeers, upgrade one node"

    def install(self):
        (self.directory / "values.json").write_text(json.dumps(self.old.values))
        self.run(f"helm install metallb {OLD_CHART} -n {SYSTEM} --values values.json")

    def prepare(self):
        self.run(*printed(MOVE, 1) if self.bgp == FRR_K8S else printed(SAVE))

    def commands(self):
        """Returns the guide's upgrade, and its command that waits."""
        return printed(MOVE, 2) if self.bgp == FRR_K8S else printed(UPGRADE)

    def move_all_nodes(self):
        upgrade, wait = self.commands()
        self.run(upgrade)
        self.wait(wait)

    move_other_nodes = move_all_nodes

    def move_first_node(self):
        self.follow(self.one_node, 1)

    def finish(self):
        if self.bgp == FRR_K8S:
            self.follow(MOVE, 3)

    def roll_back(self, check_first_node):
        """With native BGP, calls check_first_node() where the guide says to look at the router."""
        self.follow(TO_CHART, 1, 2)
        if self.bgp == FRR_K8S:
            self.follow(MOVE_BACK, 1, 2, 3)
        if self.bgp == NATIVE:
            self.run(f"{step(ROLLBACK, TO_CHART, 3).strip()} {inline(ONE_NODE_BACK, '--set')}", *printed(ONE_NODE_BACK, 1))
            check_first_node()
        self.follow(TO_CHART, 3)

    def finish_rollback(self):
        self.follow(TO_CHART, 4)


class Helm3(Helm):
    helm, shell = "helm3", "zsh"


class ArgoCd(Admin):
    one_node = "With BGPPeers, sync one node"
    finish, finish_rollback = Helm.finish, Helm.finish_rollback

    def reconcile(self, source, values):
        """Syncs a chart with these values in addition to MetalLB's."""
        self.sync(chart.objects(chart.run(chart=source, values=self.old.values | values, release=self.release)))

    def install(self):
        self.reconcile(self.directory / OLD_CHART, {})

    revert = install

    def prepare(self):
        if self.bgp == FRR_K8S:
            (self.directory / "old-values.yaml").write_text(json.dumps(self.old.values))
            self.follow(PROTECT, 1)

    def move_all_nodes(self, values=None):
        self.follow(SYNC)
        self.reconcile(self.chart, yaml.safe_load(docs.yaml_example(page_of(PROTECT), PROTECT)) if self.bgp == FRR_K8S else values or {})

    def move_first_node(self):
        self.move_all_nodes(ON_DELETE)
        self.follow(self.one_node, 1)

    def move_other_nodes(self):
        self.reconcile(self.chart, {})

    def roll_back(self, check_first_node):
        self.follow(WITH_GITOPS)
        self.follow(TO_CHART, 2)
        if self.bgp:
            self.reconcile(self.directory / OLD_CHART, ON_DELETE)
        if self.bgp == FRR_K8S:
            self.run(step(ROLLBACK, MOVE_BACK, 1).splitlines()[1])
            self.follow(MOVE_BACK, 2, 3)
        if self.bgp == NATIVE:
            self.follow(ONE_NODE_BACK, 1)
            check_first_node()
        self.revert()


class Flux(ArgoCd):
    """`options` are for Helm. By default, this class does not wait, as with a HelmRelease's disableWait."""

    options = ""
    applied = None  # the chart and values of the newest revision

    def reconcile(self, source, values, forced=False):
        """Like helm-controller, compares the chart and values with the newest revision, whatever has happened to the cluster."""
        values, metadata = self.old.values | values, yaml.safe_load((source / "Chart.yaml").read_text())
        for release in json.loads(self.run(f"helm list -n {SYSTEM} --filter '^{self.release}$' -o json")):
            if release["chart"].rpartition("-")[0] != metadata["name"]:
                self.run(f"helm uninstall {self.release} -n {SYSTEM} --wait")
            elif not forced and self.applied == (source, values):
                return
        (self.directory / "values.json").write_text(json.dumps(values))
        try:
            self.run(f"helm upgrade --install {self.release} '{source}' -n {SYSTEM} --reset-values --values values.json --force-conflicts {self.options}")
        finally:
            (revision,) = json.loads(self.run(f"helm history {self.release} -n {SYSTEM} --max 1 -o json"))
            if revision["chart"] == f"{metadata['name']}-{metadata['version']}":
                self.applied = source, values

    def revert(self):
        self.reconcile(self.directory / OLD_CHART, {}, forced="--force" in inline(WITH_GITOPS, "flux reconcile"))


class FluxWithoutReleaseName(Flux):
    """Flux prefixes the HelmRelease's name with its targetNamespace."""

    release = f"{SYSTEM}-metallb"


class Kubectl(Admin):
    prefix, one_node = "", "With BGPPeers, install on one node"

    def render(self):
        return self.run(f"'{chart.ROOT}/hack/render' --image {self.image}:latest -")

    def install(self):
        self.run(f"kubectl apply -f {OLD_MANIFEST}")

    def prepare(self):
        carry_over_settings(self.cluster)

    def apply(self, command):
        (self.directory / "metallb-c.yaml").write_text(self.render())
        self.run(command)

    def move_all_nodes(self):
        apply, wait = printed(INSTALL)
        self.follow(STOP)
        self.apply(apply)
        self.wait(wait)

    def move_first_node(self):
        hold, apply = printed(self.one_node, 1)
        self.run(*printed(STOP), hold)
        self.apply(apply)

    def move_other_nodes(self):
        self.follow(self.one_node, 3)
        self.apply(printed(INSTALL)[0])

    def finish(self):
        self.follow(REVOKE)

    def revert(self):
        self.follow(TO_MANIFESTS, 3)

    def roll_back(self, check_first_node):
        self.follow(TO_MANIFESTS, 1)
        if self.bgp:
            self.follow(ONE_NODE_BACK, 2)
        self.revert()
        if self.bgp:
            check_first_node()
            self.follow(ONE_NODE_BACK, 3)

    def finish_rollback(self):
        self.follow(TO_MANIFESTS, 4, 5)


def wait_for_garbage_collector(cluster):
    """Waits until the garbage collector watches MetalLB resources, which can take a minute after their CRD is created.

    If the CRD is deleted sooner than that, the collector misses the resource's deletion, and deletes its dependents late, if at all.
    A foreground deletion ends only when the collector has seen it.
    """
    cluster.api.create({"apiVersion": "metallb.io/v1beta1", "kind": "MetalLB", "metadata": {"name": "probe", "namespace": "default"}})
    cluster.kubectl("delete", "metallb", "probe", "-n", "default", "--cascade=foreground", "--wait=false")
    cluster.wait_for(lambda: not cluster.get("MetalLB", "probe", "default"), 180, "the garbage collector to watch MetalLB resources", interval=1)


class ManifestWithGitOps(Kubectl):
    def install(self):
        namespace = yaml.safe_load((chart.ROOT / "config/default/namespace.yaml").read_text())
        self.sync([namespace, *(obj for obj in chart.objects((self.directory / OLD_MANIFEST).read_text()) if obj["kind"] != "Namespace")])

    revert = install

    def prepare(self):
        super().prepare()
        wait_for_garbage_collector(self.cluster)  # The rollback prunes the CRD.

    def apply(self, command):
        self.follow(SYNC)
        self.sync(chart.objects(self.render()))

    def move_all_nodes(self):
        self.follow(STOP)
        self.apply(None)

    def finish(self):
        """Pruning has deleted MetalLB's RBAC permissions."""

    def roll_back(self, check_first_node):
        self.follow(WITH_GITOPS)
        super().roll_back(check_first_node)

    def finish_rollback(self):
        self.follow(TO_MANIFESTS, 4)
