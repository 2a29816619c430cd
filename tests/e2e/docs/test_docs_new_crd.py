# SPDX-License-Identifier: Apache-2.0
"""The migration guide's commands wait for a CRD that is so new that it has no conditions.

A real API server stays in that state for only milliseconds, so a stub holds it until kubectl watches the CRD.
"""

import http.server
import json
import threading

import pytest

from tests.cluster.real import assets_directory
from tests.e2e.cli.migration_guide import documented
from tests.kubeadm.node import run_shell

VERSION = "apiextensions.k8s.io/v1"
CRD = {"apiVersion": VERSION, "kind": "CustomResourceDefinition", "metadata": {"name": "metallbs.metallb.io", "resourceVersion": "1"}}
NAMES = {"kind": "MetalLB", "listKind": "MetalLBList", "plural": "metallbs"}
STATUSES = (
    {"acceptedNames": {"kind": "", "plural": ""}, "conditions": None},
    *({"acceptedNames": NAMES, "conditions": [{"type": "Established", "status": status}]} for status in ("False", "True")),
)
DISCOVERY = {
    "/api": {"versions": []},
    "/apis": {"groups": [{"name": "apiextensions.k8s.io", "versions": [{"groupVersion": VERSION, "version": "v1"}]}]},
    f"/apis/{VERSION}": {"groupVersion": VERSION, "resources": [{"name": "customresourcedefinitions", "kind": CRD["kind"]}]},
}


class Stub(http.server.BaseHTTPRequestHandler):
    """Each watch advances the CRD to the next of the server's `statuses`."""

    def do_GET(self):
        path, statuses = self.path.partition("?")[0], self.server.statuses
        if "watch=true" in self.path and len(statuses) > 1:
            statuses.pop(0)
        body = crd = {**CRD, "status": statuses[0]}
        if "watch=true" in self.path:
            body = {"type": "MODIFIED", "object": crd}
        elif path.endswith("/customresourcedefinitions"):
            body = {**CRD, "kind": f"{CRD['kind']}List", "items": [crd]}
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(DISCOVERY.get(path, body)).encode())


@pytest.mark.parametrize("heading", ["Carry over the settings", "Migrate from the ConfigMap of v0.9 to v0.12"])
def test_wait_for_a_new_crd(heading, tmp_path):
    waits = [line for line in documented(heading) if line.startswith("kubectl wait")]
    (tmp_path / waits[0].split()[-1]).write_text(json.dumps(CRD))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Stub) as server:
        server.statuses = list(STATUSES)
        threading.Thread(target=server.serve_forever).start()
        try:
            for line in waits:
                run_shell([], f"{assets_directory()}/{line} --server=http://127.0.0.1:{server.server_port}",
                          {"HOME": str(tmp_path), "KUBECONFIG": "/dev/null"}, cwd=tmp_path)
        finally:
            server.shutdown()
    assert server.statuses == [STATUSES[-1]]
