# SPDX-License-Identifier: Apache-2.0
"""Scrapes the metrics endpoints."""


import pytest

READER = """
apiVersion: v1
kind: ServiceAccount
metadata: {name: scraper, namespace: %(ns)s}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: %(ns)s-scraper}
rules: [{nonResourceURLs: [/metrics], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %(ns)s-scraper}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %(ns)s-scraper}
subjects: [{kind: ServiceAccount, name: scraper, namespace: %(ns)s}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: nobody, namespace: %(ns)s}
"""


@pytest.fixture(name="accounts")
def accounts_fixture(lab):
    text = READER % {"ns": lab.namespace}
    lab.cluster.kubectl("apply", "-f", "-", stdin=text)
    yield lab
    lab.cluster.kubectl("delete", "-f", "-", "--ignore-not-found", stdin=text)


def scrape(cluster, address, *curl_args):
    """Fetches /metrics from `address`. Returns the HTTP status and the body."""
    url = f"https://{address}:9120/metrics"
    result = cluster.nodes[0].ns.run(["curl", "-sk", "-m", "10", "-w", "\n%{http_code}", *curl_args, url])
    body, _, status = result.stdout.rpartition("\n")
    return int(status), body + "\n"


def bearer(lab, account):
    return ("-H", "Authorization: Bearer " + lab.cluster.kubectl("create", "token", account, "-n", lab.namespace).strip())
