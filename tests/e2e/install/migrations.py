# SPDX-License-Identifier: Apache-2.0
"""Follows docs/how-to/migration.md with each tool. Flux and Argo CD are replayed with Helm and kubectl.

Every class has these steps: install MetalLB, prepare, upgrade (possibly to a missing image), finish, and roll back.
`bgp` says whether the cluster has BGPPeers.
"""

import json
import re

import yaml

from tests.e2e.cli.migration_guide import carry_over_settings
from tests.e2e.docs.steps import paste, step
from tests.e2e.install.chart_lab import environment
from tests.e2e.lab import SYSTEM
from tests.helm import chart, metallb
from tests.kubeadm import docs

PAGE = "how-to/migration"
MOVE, MOVE_BACK = "Move BGP from the bundled frr-k8s", "Move BGP back to the bundled frr-k8s"
PROTECT = "Protect frr-k8s from pruning"
TO_CHART, TO_MANIFESTS = "Roll back to MetalLB's chart", "Roll back to MetalLB's manifests"
OLD_CHART, OLD_MANIFEST = "metallb/metallb", "metallb-native.yaml"  # paths in the administrator's directory
TRACKING = "argocd.argoproj.io/tracking-id"


class Admin:
    """Pastes commands into a shell in `directory`."""

    helm, shell = "helm", "bash"

    def __init__(self, cluster, directory, bgp=False):
        self.cluster, self.directory, self.bgp = cluster, directory, bgp
        self.synced = {}

    def run(self, *lines):
        code = re.sub(r"(?m)^helm repo add .*", "", "\n".join(lines))
        if self.helm == "helm3":
            code = re.sub(r"(?m)^helm ", "helm3 ", code).replace(" --server-side=false", "")
        return paste(code, self.shell, {**environment(self.cluster), "OLD_VERSION": metallb.VERSION}, cwd=self.directory)

    def follow(self, heading, *numbers):
        """Runs the numbered steps of a section, or else its unnumbered commands."""
        return self.run(*([step(PAGE, heading, number) for number in numbers] or docs.commands(PAGE, heading)))

    def sync(self, objects):
        """Like Argo CD, applies the objects server-side, and prunes those of earlier syncs that it still tracks."""
        for obj in objects:
            obj["metadata"].setdefault("annotations", {})[TRACKING] = "metallb"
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
    def install(self):
        self.run(f"helm install metallb {OLD_CHART} -n {SYSTEM}")

    def _commands(self):
        return docs.commands(PAGE, "Migrate from MetalLB's chart")

    def prepare(self):
        if self.bgp:
            self.follow(MOVE, 1, 2, 3)
        else:
            self.run(*self._commands()[:-1])

    def start_upgrade(self, options=""):
        """Upgrades without waiting for the rollout."""
        line = step(PAGE, MOVE, 4).splitlines()[0] if self.bgp else self._commands()[-1]
        self.run(line.replace("--wait", options))

    def upgrade(self, image="metallb-c"):
        if image != "metallb-c":
            self.start_upgrade(f"--set image.repository={image}")
        else:
            self.run(step(PAGE, MOVE, 4) if self.bgp else self._commands()[-1])

    def finish(self):
        if self.bgp:
            self.follow(MOVE, 5)

    def roll_back(self):
        self.follow(TO_CHART, 1, 2)
        if self.bgp:
            self.follow(MOVE_BACK, 1, 2, 3)
        self.follow(TO_CHART, 3)


class Helm3(Helm):
    helm, shell = "helm3", "zsh"


class ArgoCd(Admin):
    finish = Helm.finish

    def reconcile(self, source, values):
        self.sync(chart.objects(chart.run(chart=source, values=values)))

    def install(self):
        self.reconcile(self.directory / OLD_CHART, {})

    def prepare(self):
        if self.bgp:
            (self.directory / "old-values.yaml").touch()
            self.follow(PROTECT, 1)
            self.follow(MOVE, 3)

    def upgrade(self, image="metallb-c"):
        values = yaml.safe_load(docs.yaml_example(PAGE, PROTECT)) if self.bgp else {}
        self.follow("Migrate with GitOps")
        self.reconcile(chart.CHART, values | {"image": {"repository": image}})

    def roll_back(self):
        self.follow("Roll back with GitOps")
        self.follow(TO_CHART, 2)
        if self.bgp:
            self.reconcile(self.directory / OLD_CHART, {"speaker": {"updateStrategy": {"type": "OnDelete"}}})
            self.run(step(PAGE, MOVE_BACK, 1).splitlines()[1])
            self.follow(MOVE_BACK, 2, 3)
        self.install()


class Flux(ArgoCd):
    def reconcile(self, source, values):
        """Like helm-controller, first uninstalls the release if the name of its chart changes."""
        name = yaml.safe_load((source / "Chart.yaml").read_text())["name"]
        for release in json.loads(self.run(f"helm list -n {SYSTEM} -o json")):
            if release["chart"].rpartition("-")[0] != name:
                self.run(f"helm uninstall metallb -n {SYSTEM} --wait")
        (self.directory / "values.json").write_text(json.dumps(values))
        self.run(f"helm upgrade --install metallb '{source}' -n {SYSTEM} --reset-values --values values.json --force-conflicts")


class Kubectl(Admin):
    def render(self, image):
        return self.run(f"'{chart.ROOT}/hack/render' --image {image}:latest -")

    def install(self):
        self.run(f"kubectl apply -f {OLD_MANIFEST}")

    def prepare(self):
        carry_over_settings(self.cluster)

    def upgrade(self, image="metallb-c"):
        (self.directory / "metallb-c.yaml").write_text(self.render(image))
        self.follow("Replace MetalLB", 1)
        apply, wait = step(PAGE, "Replace MetalLB", 3).splitlines()
        self.run(apply, wait if image == "metallb-c" else "")

    def finish(self):
        self.follow("Replace MetalLB", 4)

    def roll_back(self):
        self.follow(TO_MANIFESTS, 1, 3, 4)


class ManifestWithGitOps(Kubectl):
    def install(self):
        namespace = yaml.safe_load((chart.ROOT / "config/default/namespace.yaml").read_text())
        self.sync([namespace, *chart.objects((self.directory / OLD_MANIFEST).read_text())])

    def upgrade(self, image="metallb-c"):
        self.follow("Replace MetalLB", 1)
        self.follow("Migrate with GitOps")
        self.sync(chart.objects(self.render(image)))

    def finish(self):
        """Pruning has deleted MetalLB's RBAC permissions."""

    def roll_back(self):
        self.follow("Roll back with GitOps")
        self.follow(TO_MANIFESTS, 1)
        self.install()
