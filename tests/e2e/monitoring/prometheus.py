# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus scrapes the pods that config/monitoring selects and evaluates its alerting rules."""

import base64
import contextlib
import json
import urllib.parse

import pytest
import yaml

from tests.cluster import procs
from tests.cluster.images import PROJECT
from tests.e2e.lab import SYSTEM

MONITORING = PROJECT / "config/monitoring"


def scrape_config(cluster, monitor):
    """Translates a PodMonitor into a scrape job for the pods that exist now, with the Prometheus Operator's labels."""
    spec = monitor["spec"]
    (endpoint,) = spec["podMetricsEndpoints"]
    terms = [f"{key}={value}" for key, value in spec["selector"]["matchLabels"].items()]
    for term in spec["selector"].get("matchExpressions", []):
        terms.append(f"{term['key']} {term['operator'].lower()} ({','.join(term['values'])})")
    targets = []
    (namespace,) = spec.get("namespaceSelector", {"matchNames": [SYSTEM]})["matchNames"]
    for pod in cluster.api.list("Pod", namespace, labelSelector=",".join(terms)):
        container = pod["spec"]["containers"][0]
        (port,) = [p["containerPort"] for p in container["ports"] if p["name"] == endpoint["port"]]
        labels = {"namespace": namespace, "pod": pod["metadata"]["name"], "container": container["name"], "endpoint": endpoint["port"]}
        targets.append({"targets": [f"{pod['status']['podIP']}:{port}"], "labels": labels})
    name = monitor["metadata"]["labels"].get("component", monitor["metadata"]["name"])
    job = {"job_name": name, "scheme": endpoint["scheme"], "metrics_path": endpoint["path"], "static_configs": targets}
    if not (secret := endpoint.get("bearerTokenSecret")):
        return job
    data = cluster.wait_for(lambda: cluster.get("Secret", secret["name"], SYSTEM).get("data"), 30, "the metrics token")
    return {
        **job,
        "tls_config": {"insecure_skip_verify": endpoint["tlsConfig"]["insecureSkipVerify"]},
        "authorization": {"credentials": base64.b64decode(data[secret["key"]]).decode()},
    }


def monitor_crd(kind):
    """Returns a minimal Prometheus Operator CRD."""
    plural = kind.lower() + "s"
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": kind, "listKind": kind + "List", "plural": plural, "singular": kind.lower()}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.monitoring.coreos.com"},
        "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": names, "versions": [version]},
    }


def shipped():
    """Returns the spec of the PrometheusRule and the PodMonitors of config/monitoring."""
    rules = yaml.safe_load((MONITORING / "prometheus_rule.yaml").read_text())["spec"]
    return rules, list(yaml.safe_load_all((MONITORING / "pod_monitor.yaml").read_text()))


@pytest.fixture(name="query")
def query_fixture(cluster, tmp_path):
    with prometheus(cluster, tmp_path, *shipped()) as query:
        yield query


@contextlib.contextmanager
def prometheus(cluster, tmp_path, rules, monitors):
    """Starts Prometheus. Yields a function that returns the label sets of an instant query's result."""
    cluster.kubectl("apply", "-f", MONITORING / "reader.yaml")
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": ["rules.yaml"],
        "scrape_configs": [scrape_config(cluster, monitor) for monitor in monitors],
    }
    (tmp_path / "rules.yaml").write_text(yaml.safe_dump(rules))
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    argv = ["prometheus", "--config.file=config.yaml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090"]
    server = procs.Process("prometheus", argv, ns=cluster.control, log=tmp_path / "log", cwd=tmp_path).start()

    def get(path, check=True):
        server.check()
        return cluster.control.run(["curl", "-sf", "-m", "10", f"http://127.0.0.1:9090/{path}"], check=check).stdout

    def run(expression):
        reply = json.loads(get("api/v1/query?" + urllib.parse.urlencode({"query": expression})))
        return [sample["metric"] for sample in reply["data"]["result"]]

    try:
        cluster.wait_for(lambda: get("-/ready", check=False), 60, "Prometheus ready")
        yield run
    finally:
        server.kill()
        # Kubernetes deletes the token together with its ServiceAccount.
        cluster.kubectl("delete", "--ignore-not-found", "-f", MONITORING / "reader.yaml")


def lasting_alerts(query):
    """Returns the names of the alerts whose condition has held for several scrapes, even if they are still pending."""
    return {labels["alertname"] for labels in query("ALERTS and ignoring(alertstate) (time() - ALERTS_FOR_STATE > 3)")}
