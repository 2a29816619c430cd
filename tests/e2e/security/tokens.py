# SPDX-License-Identifier: Apache-2.0
"""API requests with the ServiceAccount tokens of the running components."""

import http.client
import itertools
import json
import pathlib
import ssl
import time
from urllib.parse import urlencode

from tests.cluster.api import path_of
from tests.cluster.kube import retry_delay
from tests.e2e.lab import SYSTEM

TOKEN = "/run/secrets/kubernetes.io/serviceaccount/token"
PATCH = "application/merge-patch+json"


class Token:
    """Probes what an attacker could do with a component's token. All writes are dry runs."""

    def __init__(self, cluster, pod_prefix=None, account=None):
        """Reads the token of a pod, or requests one for a ServiceAccount."""
        if account:
            self.text = cluster.kubectl("-n", SYSTEM, "create", "token", account).strip()
        else:
            container = next(item for item in cluster.containers(SYSTEM, pod_prefix) if item["pid"])
            self.text = pathlib.Path(f"/proc/{container['pid']}/root{TOKEN}").read_text().strip()
        assert self.text, pod_prefix
        self.cluster = cluster
        self.context = ssl.create_default_context(cafile=cluster.pki.path("ca.crt"))

    def request(self, method, path, body=None, content_type="application/json", **params):
        """Sends an API request with the token. Returns the HTTP status and the decoded body."""
        plan = self.cluster.plan
        connection = http.client.HTTPSConnection(plan.control4, plan.api_port, timeout=20, context=self.context)
        if method not in ("GET",):
            params["dryRun"] = "All"
        headers = {"Authorization": f"Bearer {self.text}", "Content-Type": content_type}
        data = None if body is None else json.dumps(body)
        try:
            for retries in itertools.count():
                connection.request(method, f"{path}?{urlencode(params)}", data, headers)
                response = connection.getresponse()
                text = response.read()
                if (delay := retry_delay(response.status, response.headers, retries)) is None:
                    return response.status, json.loads(text) if text.startswith(b"{") else {}
                time.sleep(delay)
        finally:
            connection.close()

    def reads(self, kind, name, namespace=SYSTEM):
        """Returns whether the token can read the object with get or list."""
        found, _ = self.request("GET", path_of(kind, name, namespace))
        listed, response = self.request("GET", path_of(kind, None, namespace), fieldSelector=f"metadata.name={name}")
        return found == 200 or listed == 200 and bool(response["items"])

    def may_list(self, kind, namespace=SYSTEM):
        return self.request("GET", path_of(kind, None, namespace))[0] == 200

    def may_create(self, obj):
        """Returns whether the token may create `obj`. Tries both POST and server-side apply, which are authorized with
        different verbs.
        """
        meta = obj["metadata"]
        created, _ = self.request("POST", path_of(obj["kind"], None, meta.get("namespace")), obj)
        path = path_of(obj["kind"], meta["name"], meta.get("namespace"))
        applied, _ = self.request("PATCH", path, obj, "application/apply-patch+yaml", fieldManager="thief")
        assert {created, applied} <= {200, 201, 403, 409}, (created, applied, obj)
        return created != 403 or applied != 403

    def may_patch(self, kind, name, namespace=SYSTEM, subresource=""):
        body = {"metadata": {"labels": {"stolen": "true"}}}
        status, response = self.request("PATCH", path_of(kind, name, namespace) + subresource, body, PATCH)
        assert status in (200, 403, 404), response
        return status != 403

    def may_delete(self, kind, name, namespace=SYSTEM):
        return self.request("DELETE", path_of(kind, name, namespace))[0] != 403
