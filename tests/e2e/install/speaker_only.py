# SPDX-License-Identifier: Apache-2.0
"""A MetalLB 0.16 installation on either test cluster, in which an administrator follows docs/how-to/speaker-only.md.

MetalLB is the release in $METALLB_UPSTREAM, or else a stand-in with its RBAC rules, CRDs and pod template. The stand-in has no BGP.
"""

import contextlib
import re
import signal
import time

import yaml

from tests.cluster import traffic
from tests.cluster.workloads import ready
from tests.e2e.docs.steps import paste
from tests.e2e.install.bare import ROOT, addresses, custom
from tests.e2e.install.metallb_objects import metallb_objects
from tests.e2e.install.old_metallb import OLD_CHART, OLD_MANIFEST, Real, StandIn
from tests.e2e.lab import SYSTEM, repeat_write
from tests.helm import chart, metallb
from tests.kubeadm import docs
from tests.support import upstream
from tests.support.bgp.routers import ASN, Frr

PAGE = "how-to/speaker-only"
MANIFEST, CHART = 0, 1  # the positions of each tool's command in a section of the guide
REPOSITORY = "quay.io/metallb/speaker"
MY_ASN, ROUTED_VIP = 64512, "198.51.100.100"


class ExactStandIn(StandIn):
    """Also has what our speaker depends on in MetalLB's DaemonSet: the pod template, and CRDs that lack our extensions."""

    def write_files(self, site):
        peers = [str(ip) for ip in site.node_ips]
        of_chart = [obj for obj in metallb.objects(SYSTEM, peers, site.layer2) if obj != metallb.frr_k8s()]
        directory = metallb.write_chart(site.directory / OLD_CHART, "metallb", self._adapt(of_chart, grace_period=0))
        template = directory / "templates/all.yaml"
        image = "{{ .Values.speaker.image.repository }}:{{ .Values.speaker.image.tag | default .Chart.AppVersion }}"
        template.write_text(template.read_text().replace(f"{REPOSITORY}:v{self.version}", image))
        values = {"speaker": {"updateStrategy": {"type": "RollingUpdate"}, "image": {"repository": REPOSITORY, "tag": None}}}
        (directory / "values.yaml").write_text(yaml.safe_dump(values))
        (site.directory / OLD_MANIFEST).write_text(yaml.safe_dump_all(self._adapt(metallb_objects(peers, site.layer2), grace_period=2)))

    def _adapt(self, objects, grace_period):
        for obj in objects:
            name = obj["metadata"]["name"]
            if name == "bgpsessions.metallb.io":
                continue
            if name == "configurationstates.metallb.io":
                status = obj["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]
                status["properties"] = {key: status["properties"][key] for key in ("conditions", "errorSummary", "result")}
            if obj["kind"] == "ValidatingWebhookConfiguration":
                obj["webhooks"][0]["failurePolicy"] = "Ignore"  # Nothing serves it, and the tests create a BGPPeer.
            if obj["kind"] == "Deployment":
                obj["spec"]["minReadySeconds"] = 10  # in place of the controller's readiness probe
            if obj["kind"] == "DaemonSet":
                self._complete_template(obj["spec"]["template"], grace_period)
            yield obj

    @staticmethod
    def _complete_template(template, grace_period):
        pod, labels = template["spec"], template["metadata"]["labels"]
        (container,) = pod["containers"]
        fields = {"METALLB_POD_NAME": "metadata.name", "METALLB_ML_BIND_ADDR": "status.podIP"}
        values = {"METALLB_ML_LABELS": ",".join(f"{key}={value}" for key, value in labels.items() if "instance" not in key),
                  "METALLB_ML_SECRET_KEY_PATH": "/etc/ml_secret_key"}
        container["env"] = [var for var in container["env"] if var["name"] not in values]
        container["env"] += [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in fields.items()]
        container["env"] += [{"name": name, "value": value} for name, value in values.items()]
        container["args"] = ["--port=9120", "--log-level=info"]
        container["securityContext"]["allowPrivilegeEscalation"] = False
        container["readinessProbe"] = {"httpGet": {"host": "127.0.0.1", "port": 17472, "path": "/readyz"}, "initialDelaySeconds": 10}
        container["volumeMounts"].append({"name": "metallb-excludel2", "mountPath": "/etc/metallb"})
        pod["volumes"].append({"name": "metallb-excludel2", "configMap": {"name": "metallb-excludel2", "defaultMode": 0o400}})
        pod["terminationGracePeriodSeconds"] = grace_period


UPSTREAM = upstream.from_environment()
OLD = Real(UPSTREAM) if UPSTREAM else ExactStandIn()
THEIRS = f"{REPOSITORY}:v{OLD.version}"


class Site:
    """Layer 2 VIPs, and one BGP VIP behind an FRR router. Commands run in `directory`, with `env`, and in the network namespace `ns`.

    `node_ips` are the IPs for gossip, `bgp_ips` those that reach `peer_ip`, the router's IP on `machine`. `layer2` is a range of VIPs.
    """

    def __init__(self, cluster, tool, directory, env, layer2, node_ips, bgp_ips, machine, peer_ip, ns=None):
        self.cluster, self.tool, self.directory, self.ns = cluster, tool, directory, ns
        self.layer2, self.node_ips, self.bgp_ips, self.machine, self.peer_ip = layer2, node_ips, bgp_ips, machine, peer_ip
        self.env = env | {"IMAGE": "registry.example:5000/balancer", "VERSION": "0.1.0", "OLD_VERSION": OLD.version, "NODE": cluster.nodes[1].name}
        self.prefix = "metallb-" if tool == CHART else ""
        self.router = Frr(machine.ns, [{"address": ip, "local": peer_ip, "asn": MY_ASN, "families": "4", "hold": 90} for ip in bgp_ips])
        self.admin = self  # for write_files() of old_metallb.py

    @contextlib.contextmanager
    def installed(self, backend):
        """Installs MetalLB. `backend` is the image of a web server for port 8080."""
        try:
            self.router.start()
            self._install()
            self._configure(backend)
            yield self
        finally:
            self.router.kill(signal.SIGTERM)  # removes its routes
            self.router.close()

    def _install(self):
        OLD.write_files(self)
        (self.directory / "values.yaml").write_text(yaml.safe_dump(OLD.values))
        self.run(f"kubectl apply -f {ROOT}/config/default/namespace.yaml")
        self.run(f"helm install metallb {OLD_CHART} -n {SYSTEM} --values values.yaml" if self.tool == CHART else f"kubectl apply -f {OLD_MANIFEST}")
        OLD.start(self.cluster, self.prefix)

    def _configure(self, backend):
        cluster = self.cluster
        repeat_write(lambda: custom(cluster, "IPAddressPool", "lan", {"addresses": [f"{self.layer2[0]}-{self.layer2[-1]}"]}))
        custom(cluster, "L2Advertisement", "lan", {"ipAddressPools": ["lan"]})
        custom(cluster, "IPAddressPool", "routed", {"addresses": [f"{ROUTED_VIP}/32"]})
        custom(cluster, "BGPAdvertisement", "routed", {"ipAddressPools": ["routed"]})
        cluster.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM},
                       "spec": {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": self.peer_ip}})
        for node in cluster.nodes:
            container = {"name": "backend", "image": backend, "env": [{"name": "PORT", "value": "8080"}]}
            cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": node.name, "namespace": "default", "labels": {"app": "web"}},
                           "spec": {"nodeName": node.name, "containers": [container]}})
        self.services = {f"layer2-{i}": vip for i, vip in enumerate(self.layer2)} | {"routed": ROUTED_VIP}
        for name, vip in self.services.items():
            OLD.expose(cluster, name, vip)
        self.wait_for(THEIRS)

    # The guide.

    @property
    def image(self):
        return f"{self.env['IMAGE']}:{self.env['VERSION']}"

    def run(self, *lines):
        return paste("\n".join(lines), "bash", self.env, self.ns, self.directory)

    def plugin(self, command):
        """Returns the exit status and the output of a command of the plugin."""
        output, _, status = self.run(f"kubectl metallb {command} && echo 0 || echo $?").rstrip().rpartition("\n")
        assert not re.search("(delet|remov).* MetalLB's", output), output
        return int(status), output

    def prepare(self):
        """Applies the manifest, and returns the output of doctor, which fails if a full migration needs preparation."""
        apply, doctor = docs.commands(PAGE, "Prepare")
        self.run(apply)
        return self.plugin(doctor.removeprefix("kubectl metallb "))[1]

    def replace_one(self):
        *change, check = docs.commands(PAGE, "Replace one pod first")
        # The stand-in writes no status objects, so its VIPs seem to be unannounced.
        output = self.run(*change, check if UPSTREAM else f"{check} || true")
        assert "its speaker pods with metallb-c's image: 1" in output and self.nodes_with(self.image) == {self.env["NODE"]}, output
        (request,) = re.findall(r"`(curl .*?)`", docs.section(PAGE, "Replace one pod first"))
        for vip in (vip for vip, owner in self.owners().items() if owner == self.env["NODE"]):
            paste(request, "bash", self.env | {"VIP": vip}, self.cluster.client().ns, self.directory)

    def replace_all(self):
        self.run(docs.commands(PAGE, "Replace all speakers")[self.tool])

    def go_back(self):
        self.run(docs.commands(PAGE, "Go back")[self.tool])

    # Observations.

    def speakers(self):
        """Returns {node: pod} for the speakers that are not being deleted."""
        return {pod["spec"].get("nodeName"): pod for pod in self.cluster.pods(SYSTEM)
                if pod["spec"]["containers"][0]["name"] == "speaker" and "deletionTimestamp" not in pod["metadata"]}

    def nodes_with(self, image):
        return {node for node, pod in self.speakers().items() if ready(pod) and pod["spec"]["containers"][0]["image"] == image}

    def advertisers(self):
        hops = traffic.next_hops(self.machine, ROUTED_VIP)
        return {node.name for node, ip in zip(self.cluster.nodes, self.bgp_ips) if ip in hops}

    def wait_for(self, image, nodes=None):
        """Waits until the speakers of these nodes, by default of all, run the image and announce the VIPs."""
        cluster = self.cluster
        nodes = {node.name for node in nodes or cluster.nodes}
        cluster.wait_for(lambda: self.nodes_with(image) == nodes, 240, image, interval=0.5)
        if UPSTREAM or image != THEIRS:
            cluster.wait_for(lambda: self.advertisers() >= nodes, 60, "the routes", interval=0.5)
        cluster.client().flush_neighbors()
        cluster.wait_for(lambda: all(cluster.client().curl(vip, timeout=1) for vip in self.layer2), 60, "the layer 2 VIPs")

    def owners(self):
        """Returns {VIP: name of its owner}, and asserts that exactly one node replies to ARP for each layer 2 VIP."""
        with traffic.ArpProbe(self.cluster.client(), self.layer2, 0.1) as arp:
            time.sleep(1.5)
        found = {vip: {self.cluster.node_of_mac(mac).name for _, mac in replies} for vip, replies in arp.replies.items()}
        assert all(len(names) == 1 for names in found.values()), found
        return {vip: names.pop() for vip, names in found.items()}

    def assert_healthy(self):
        for command in "status", "doctor", "why default/layer2-0", "why default/routed":
            status, output = self.plugin(command)
            print(output)
            assert status == 0, output

    def drops(self):
        return sum(self.router.neighbor(ip)["connectionsDropped"] for ip in self.bgp_ips)

    @contextlib.contextmanager
    def traffic(self, title):
        """Asserts that the layer 2 VIPs serve every request and end with one owner each, and that no IP changes. Use pytest -s for the figures."""
        client, drops = self.cluster.client(), self.drops()
        with contextlib.ExitStack() as stack:
            arp = stack.enter_context(traffic.ArpProbe(client, self.layer2, 0.1))
            layer2 = stack.enter_context(traffic.Load(client, [(vip, 80) for vip in self.layer2], 20, 3))
            routed = stack.enter_context(traffic.Load(self.machine, [(ROUTED_VIP, 80)], 10, 3)) if UPSTREAM else None
            yield
            time.sleep(2)
        overlap = max(map(arp.longest_overlap, self.layer2))
        figures = [f"{len(load.failed())} of {len(load.requests)} {name} requests failed" for name, load in (("layer 2", layer2), ("BGP", routed)) if load]
        print(f"\n{title}: {'; '.join(figures)}; {self.drops() - drops} sessions closed; two owners for {overlap:.1f} s")
        assert layer2.requests and not traffic.unserved(layer2.requests)
        assert {name: addresses(self.cluster, name) for name in self.services} == {name: [vip] for name, vip in self.services.items()}
        self.owners()


def write_manifest(directory):
    """Renders the release's manifest without building a release."""
    (directory / "metallb-c-speaker-only.yaml").write_text(yaml.safe_dump_all(chart.kustomized("speaker-only")))
