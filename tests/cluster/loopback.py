# SPDX-License-Identifier: Apache-2.0
"""etcd, the API server, the operator, one speaker and BIRD as ordinary processes that communicate over loopback.

This is what the demo and the smoke tests can run where no network namespace can be created. There are no pods and no traffic.
"""

import base64
import contextlib
import itertools
import random
import socket
import subprocess

from tests.e2e.lab import SYSTEM, wait_admission

from . import procs
from .cluster import Cluster
from .images import PROJECT, build_directory, find_program
from .plan import Plan

NODE = "node1"
LOCALHOST, ROUTER = "127.0.0.1", "127.0.0.2"
MY_ASN, ROUTER_ASN = 64512, 65000


def unused_ports():
    """Yields ports below the ephemeral range, and below the maximum of a BGPPeer's peerPort."""
    for port in random.sample(range(11000, 16000), 1000):
        with contextlib.suppress(OSError):
            socket.create_server(("", port)).close()
            yield port


class LoopbackPlan(Plan):
    """A Plan with unused ports, because the machine may run its own etcd or API server."""

    api_bind_address = LOCALHOST

    def __init__(self):
        super().__init__(tag=1)
        self.control4 = LOCALHOST
        self.api_port, self.etcd_port, self.etcd_peer_port, self.webhook_port, self.bgp_port = itertools.islice(unused_ports(), 5)


class LoopbackCluster(Cluster):
    """A Cluster without nodes and clients, on which metallb-c is already running. `peer` is the spec of a BGPPeer for BIRD."""

    def __init__(self):
        super().__init__(nodes=0, images={}, faults=False, plan=LoopbackPlan())
        self.peer = {"myASN": MY_ASN, "peerASN": ROUTER_ASN, "peerAddress": ROUTER, "peerPort": self.plan.bgp_port}

    def start(self):
        self._create_state()
        # Kubernetes rejects a loopback address as the endpoint of the Service "kubernetes".
        self._start_api(None, "--endpoint-reconciler-type=none")
        self.kubectl("apply", "-k", PROJECT / "crds")
        self.kubectl("wait", "--for=condition=Established", "crds", "--all")
        self.kubectl("create", "namespace", SYSTEM)
        self.api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE}})
        self._start_bird()
        self.pki.issue("tls", "webhook", hosts=[LOCALHOST])
        self._run_ours("operator", f"--webhook-port={self.plan.webhook_port}", "--disable-cert-rotation", f"--cert-dir={self.pki.directory}")
        self._run_ours("speaker", f"--node-name={NODE}")
        self._register_webhook()

    def _run(self, name, *argv):
        self._undo.append(procs.Process(name, argv, log=self.state / f"{name}.log").start().kill)

    def _run_ours(self, name, *flags):
        self._run(name, find_program(build_directory(), name), f"--kubeconfig={self.kubeconfig}", f"--namespace={SYSTEM}",
                  "--port=0", "--health-probe-port=0", *flags)

    def _start_bird(self):
        (self.state / "bird.conf").write_text(f"""log stderr all; router id 192.0.2.1;
            protocol bgp {NODE} {{
                local {ROUTER} port {self.plan.bgp_port} as {ROUTER_ASN}; strict bind;
                neighbor {LOCALHOST} as {MY_ASN}; multihop; passive;
                ipv4 {{ import all; export none; }};
            }}""")
        self._run("bird", "bird", "-f", "-c", self.state / "bird.conf", "-s", self.state / "bird.ctl")
        self.wait_for(lambda: "Passive" in self.birdc("show", "protocols"), 30, "BIRD")

    def _register_webhook(self):
        """The operator registers its webhooks through a Service, which needs a pod network. This registration has a URL instead."""
        webhook = {
            "name": "pools.metallb.io", "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "rules": [{"apiGroups": ["metallb.io"], "apiVersions": ["v1beta1"], "resources": ["ipaddresspools"], "operations": ["CREATE", "UPDATE"]}],
            "clientConfig": {"url": f"https://{LOCALHOST}:{self.plan.webhook_port}/validate-metallb-io-v1beta1-ipaddresspool",
                             "caBundle": base64.b64encode(self.pki.path("ca.crt").read_bytes()).decode()},
        }
        self.api.create({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
                         "metadata": {"name": "loopback"}, "webhooks": [webhook]})
        wait_admission(self)

    def birdc(self, *words):
        return subprocess.run(["birdc", "-s", self.state / "bird.ctl", *words], capture_output=True, text=True, check=False).stdout

    def route(self, vip):
        """Returns the BGP attributes of BIRD's route to `vip` as text, or "" if BIRD has no such route."""
        return "\n".join(line.strip() for line in self.birdc("show", "route", f"{vip}/32", "all").splitlines() if "BGP." in line)

    def create_service(self, name):
        """Creates a Service without a selector, and a ready endpoint for it, without which no speaker would advertise it."""
        meta = {"name": name, "namespace": "default"}
        version = "v1" if self.control_plane.version >= (1, 21) else "v1beta1"
        self.apply({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}},
                   {"apiVersion": f"discovery.k8s.io/{version}", "kind": "EndpointSlice", "addressType": "IPv4", "ports": [{"port": 80}],
                    "metadata": {**meta, "labels": {"kubernetes.io/service-name": name}}, "endpoints": [{"addresses": ["192.0.2.80"]}]})
