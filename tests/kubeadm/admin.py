# SPDX-License-Identifier: Apache-2.0
"""A cluster administrator who has the files of a release and follows the documentation."""

import shutil
import time

from tests.cluster.workloads import ready

from . import docs, release
from .cluster import in_parallel

SYSTEM = "metallb-system"
L2_VIP = "192.168.1.240"
TIMEOUT = 300  # seconds


class Admin:
    """Runs commands in a copy of one release's files below `home`. Starts with release.FIRST and Helm 4."""

    def __init__(self, cluster, home):
        self.cluster = cluster
        self.home = home
        self.bin = home / "bin"
        self.bin.mkdir()
        self.clone = None  # if set, the directory in which commands run instead
        self.use_release(release.FIRST)

    def use_release(self, version):
        """Switches to a release and imports its image on the nodes."""
        self.release = release.build(version)
        self.directory = shutil.copytree(self.release.directory, self.home / version, dirs_exist_ok=True)
        self.release.extract_cli(self.bin)
        (line,) = docs.commands("getting-started", "Import the image")
        in_parallel(lambda node: node.shell(line, {"VERSION": version}, cwd=self.directory), self.cluster.nodes)

    def use_helm3(self):
        (self.bin / "helm").symlink_to(self.cluster.assets / "helm3")

    def run(self, line):
        """Runs a command line and returns its output. Raises CommandError."""
        if (self.bin / "helm").exists():
            line = line.replace("--rollback-on-failure", "--atomic")  # as docs/how-to/upgrade.md says for Helm 3
        print(f"{time.strftime('%T')} $ {line}")
        env = {"VERSION": self.release.version, "RELEASE": str(self.directory),
               "CHART": str(self.directory / f"metallb-{self.release.version}.tgz"),
               "PATH": f"{self.bin}:{self.cluster.environment()['PATH']}"}
        return self.cluster.shell(line, env, cwd=self.clone or self.directory)

    def follow(self, page, heading, options=""):
        """Runs the commands under `heading` in docs/PAGE.md, each with `options` appended, and returns their output."""
        return "".join(self.run(f"{line} {options}") for line in docs.commands(page, heading))

    def wait(self, condition, what):
        return self.cluster.wait_for(condition, TIMEOUT, what)

    def publish_web(self):
        """Follows docs/how-to/manifest.md to create an address pool and the Service "web", and checks the HTTP reply."""
        (self.directory / "pool.yaml").write_text(docs.yaml_example("how-to/manifest", "Create an address pool"))
        self.follow("how-to/manifest", "Create an address pool")
        self.create_web()

    def create_web(self):
        """Follows docs/getting-started.md to create the Service "web", and checks the HTTP reply."""
        self.follow("getting-started", "Create a Service")
        self.wait_for_http(L2_VIP)
        # The guide's next commands show the ServiceL2Status, which the speaker writes only after it starts announcing.
        self.wait(lambda: any(item.get("status", {}).get("serviceName") == "web"
                              for item in self.cluster.api.list("ServiceL2Status", SYSTEM)), "the ServiceL2Status")
        assert self.follow("getting-started", "Send a request").startswith("web-")
        self.run("kubectl metallb why web --probe")

    def http(self, vip):
        """Returns the body of an HTTP reply after a fresh ARP resolution, or None."""
        self.cluster.client().flush_neighbors()
        return self.cluster.client().curl(vip)

    def wait_for_http(self, vip):
        return self.wait(lambda: self.http(vip), f"an HTTP reply from {vip}")

    def vip(self, service):
        ingress = self.cluster.get("Service", service, "default")["status"]["loadBalancer"].get("ingress")
        return ingress[0]["ip"] if ingress else None

    def ready_speakers(self):
        pods = self.cluster.pods(SYSTEM, component="speaker")
        return [pod for pod in pods if ready(pod) and "deletionTimestamp" not in pod["metadata"]]

    def speakers_run(self, expected):
        """Returns whether every node has a ready speaker of the Release `expected`, by image and by logged version."""
        pods = [pod for pod in self.ready_speakers() if pod["spec"]["containers"][0]["image"].endswith(expected.digest)]
        return len(pods) == len(self.cluster.nodes) and all(
            f'"version":"{expected.version}"' in self.cluster.kubectl("-n", SYSTEM, "logs", pod["metadata"]["name"])
            for pod in pods)

    def cluster_scoped_objects(self):
        """Returns KIND/NAME of everything that belongs to an installation outside of its namespace."""
        kinds = "validatingwebhookconfigurations,crds,clusterroles,clusterrolebindings,namespaces"
        return [name for name in self.cluster.kubectl("get", kinds, "-o", "name").split() if "metallb" in name]

    def namespaced_objects(self):
        """Returns KIND/NAME of everything in the installation's namespace, except Events and what Kubernetes puts there."""
        kinds = [kind for kind in self.cluster.kubectl("api-resources", "--namespaced", "--verbs=list", "-o", "name").split()
                 if not kind.startswith("events")]
        names = self.cluster.kubectl("-n", SYSTEM, "get", ",".join(kinds), "-o", "name").split()
        return set(names) - {"configmap/kube-root-ca.crt", "serviceaccount/default"}

    def reset(self):
        """Removes the metallb-c installation and the workloads that an earlier test left behind."""
        if not self.cluster.get("Namespace", SYSTEM) and not self.cluster.pods("default"):
            return
        # A running operator would recreate the DaemonSet.
        self.run(f"kubectl -n {SYSTEM} delete deployments --all")
        self.wait(lambda: not self.cluster.pods(SYSTEM, component="controller"), "deletion of the operator")
        self.run(f"kubectl -n {SYSTEM} delete deployments,daemonsets,jobs,pods --all --wait=false")
        self.run("kubectl delete deployments -l app; kubectl delete services --field-selector metadata.name!=kubernetes")
        self.wait(lambda: not self.cluster.pods(SYSTEM) and not self.cluster.pods("default"), "deletion of the pods")
        if self.cluster.get("MetalLB", "metallb", SYSTEM):
            self.cluster.api.patch("MetalLB", "metallb", {"metadata": {"finalizers": None}}, SYSTEM)
        if names := self.cluster_scoped_objects():
            self.cluster.kubectl("delete", "--ignore-not-found", *names)
