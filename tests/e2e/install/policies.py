# SPDX-License-Identifier: Apache-2.0
"""An admission webhook that stands in for a policy engine, such as Kyverno."""

import base64
import contextlib
import http.server
import json
import ssl
import threading

from tests.cluster.api import path_of
from tests.e2e.lab import SYSTEM


class Denied(Exception):
    """Rejects the request with the status code in the argument."""


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        item, response = request["object"], {"uid": request["uid"], "allowed": True}
        try:
            if request["dryRun"]:
                item["metadata"]["labels"] = {"policy": "active"}
            else:
                self.server.rule(item, request["oldObject"])
            patch = json.dumps([{"op": "add", "path": f"/{key}", "value": value} for key, value in item.items()])
            response.update(patchType="JSONPatch", patch=base64.b64encode(patch.encode()).decode())
        except Denied as denial:
            response.update(allowed=False, status={"code": denial.args[0], "message": "against the policy"})
        body = json.dumps({**review, "response": response}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


@contextlib.contextmanager
def admission_policy(cluster, rule):
    """Calls rule(object, old object) for the writes in the installation's namespace. The rule edits the object or raises Denied."""
    host, pki = cluster.plan.host4, cluster.pki

    def is_active():
        probe = {"metadata": {"name": "probe"}}
        return "labels" in cluster.api.request("POST", path_of("ConfigMap", namespace=SYSTEM) + "?dryRun=All", probe)["metadata"]

    pki.issue("policy", "policy", hosts=[host])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(pki.path("policy.crt"), pki.path("policy.key"))
    with http.server.ThreadingHTTPServer((host, 0), _Handler) as server, contextlib.ExitStack() as undo:
        server.socket, server.rule = tls.wrap_socket(server.socket, server_side=True), rule
        threading.Thread(target=server.serve_forever, daemon=True).start()
        undo.callback(server.shutdown)
        bundle = base64.b64encode(pki.path("ca.crt").read_bytes()).decode()
        resources = ["configmaps", "daemonsets", "deployments", "networkpolicies", "pods", "secrets", "services"]
        webhook = {
            "name": "policy.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": SYSTEM}},
            "clientConfig": {"url": f"https://{host}:{server.server_port}/", "caBundle": bundle},
            "rules": [{"apiGroups": ["*"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": resources}],
        }
        kind = "MutatingWebhookConfiguration"
        cluster.apply({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "policy"}, "webhooks": [webhook]})
        undo.callback(cluster.wait_for, lambda: not is_active(), 30, "the removal of the policy")
        undo.callback(cluster.kubectl, "delete", kind, "policy")
        cluster.wait_for(is_active, 30, "the policy")
        yield
