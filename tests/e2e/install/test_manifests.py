# SPDX-License-Identifier: Apache-2.0
"""config/: the overlays apply, all RBAC permissions are used, and alerts and the dashboard refer to existing metrics."""

import collections
import itertools
import json
import pathlib
import re
import subprocess

import pytest
import yaml

from tests.cluster.images import PROJECT
from tests.e2e.docs.pages import read
from tests.e2e.lab import metrics_pods
from tests.e2e.monitoring.scraping import accounts_fixture, bearer, scrape  # noqa: F401
from tests.kubeadm import docs

ROOT = pathlib.Path(PROJECT)
CONFIG = ROOT / "config"
OVERLAYS = sorted(path.parent.name for path in CONFIG.glob("*/kustomization.yaml"))

# Minimal Prometheus Operator CRDs, enough to apply config/monitoring.
MONITORING_CRDS = "\n---\n".join(
    f"""\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {{name: {kind.lower()}s.monitoring.coreos.com}}
spec:
  group: monitoring.coreos.com
  names: {{kind: {kind}, plural: {kind.lower()}s}}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema: {{openAPIV3Schema: {{type: object, x-kubernetes-preserve-unknown-fields: true}}}}
"""
    for kind in ("PodMonitor", "PrometheusRule")
)


def kustomize(directory):
    result = subprocess.run(["kubectl", "kustomize", directory], capture_output=True, text=True, check=True)
    return [obj for obj in yaml.safe_load_all(result.stdout) if obj]


# ---- overlays ----


@pytest.fixture(scope="module")
def monitoring_kinds(cluster):
    cluster.kubectl("apply", "-f", "-", stdin=MONITORING_CRDS)
    cluster.wait_for(lambda: "podmonitors" in cluster.kubectl("api-resources", check=False), 20, "monitors served", 0.5)
    yield
    cluster.kubectl("delete", "-f", "-", stdin=MONITORING_CRDS)


@pytest.mark.parametrize("name", OVERLAYS)
def test_overlay_applies(cluster, monitoring_kinds, name):
    cluster.kubectl("apply", "--dry-run=server", "-k", CONFIG / name)


def test_kube_prometheus_stack_selects_the_monitoring_manifest(cluster, monitoring_kinds, tmp_path):
    file = tmp_path / "metallb-c-monitoring.yaml"
    file.write_text(yaml.safe_dump_all(kustomize(CONFIG / "monitoring")))
    try:
        for line in docs.commands("how-to/installation", "Set up monitoring"):
            subprocess.run(line, shell=True, cwd=tmp_path, env=cluster.kubectl_env(), check=True)
        listing = ("get", "podmonitors,prometheusrules", "-A", "-o", "name")
        assert cluster.kubectl(*listing, "-l", "release=kube-prometheus-stack") == cluster.kubectl(*listing) != ""
    finally:
        cluster.kubectl("delete", "--ignore-not-found", "-f", file)


def test_rendered_manifest_equals_the_default_overlay(cluster, tmp_path):
    file = tmp_path / "metallb.yaml"
    subprocess.run([ROOT / "hack/render", "--image", "registry.example.org/lb:1", file], check=True, capture_output=True)
    text = file.read_text()
    assert "metallb-c:latest" not in text
    found = list(yaml.safe_load_all(text.replace("registry.example.org/lb:1", "metallb-c:latest")))
    assert found == kustomize(CONFIG / "default")
    cluster.kubectl("apply", "--dry-run=server", "-f", file)


def test_switch_to_server_side_apply(lab):
    """The cluster was installed with client-side apply."""
    lab.cluster.kubectl("apply", "--server-side", "--dry-run=server", "-k", CONFIG / "default")


# ---- RBAC ----

VERBS = {
    "get": r"kube_client_get\(|WRITER_GET",
    "list": r"kube_client_list\(|WRITER_LIST|kube_informer_new\(",
    "watch": r"kube_informer_new\(",
    "create": r"kube_client_create(_named)?\(|KUBE_PATCH_APPLY|WRITER_(CREATE|APPLY)",
    "update": r"kube_client_update\(|WRITER_UPDATE",
    "patch": r"kube_client_(patch|create_named)\(|WRITER_(MERGE|JSON_PATCH|APPLY|CREATE_NAMED)",
    "delete": r"kube_client_delete\(|WRITER_DELETE",
}
# Permissions used through lib/: leader election, Events, metrics authorization, and the ConfigurationState and its
# owner pod (OpenShift requires delete to change an owner reference).
LIBRARY = {
    ("leases", "get"), ("leases", "list"), ("leases", "watch"), ("leases", "create"), ("leases", "update"),
    ("events", "create"), ("events", "patch"),
    ("pods", "get"), ("configurationstates", "create"), ("configurationstates", "patch"),
    ("configurationstates", "delete"),
    ("tokenreviews", "create"), ("subjectaccessreviews", "create"),
}
# Required when the operator adds the speakers to a ClusterRoleBinding.
LIBRARY.add(("clusterroles", "bind"))
# Writes without resourceNames: the user chooses the names, or the verb is create, which RBAC cannot restrict by name.
ANY_NAME = {
    ("events", "create"), ("events", "patch"), ("services/status", "patch"), ("ipaddresspools/status", "patch"),
    ("bgppeers/status", "patch"), ("metallbs/status", "patch"), ("metallbs", "create"), ("bgpsessions", "patch"), ("bgpsessions", "delete"),
    ("leases", "create"), ("tokenreviews", "create"), ("subjectaccessreviews", "create"),
}
MANIFESTS = sorted(ROOT.glob("operator/install/manifests/*.yaml"))
PLURALS = {"crds": "customresourcedefinitions", "validating_webhooks": "validatingwebhookconfigurations",
           "endpointslices_v1beta1": "endpointslices"}


def cached_resources(text):
    """Returns the resources that the cache watches for the kinds named in `text`."""
    table = dict(re.findall(r"\[(API_\w+)\] = \{(\{&.*?\})\},", (ROOT / "lib/kube/cache/cache.c").read_text(), re.DOTALL))
    names = re.findall(r"&kube_(\w+)", "".join(table.get(kind, "") for kind in re.findall(r"API_[A-Z0-9]+", text)))
    return {PLURALS.get(name, name) for name in names}


def used_permissions(program):
    """Estimates the RBAC permissions that a program uses, as {(resource, verb)}. Within each group of source files with
    a common name prefix, every resource that is mentioned is paired with all verbs called.
    """
    units = collections.defaultdict(str)
    for path in sorted(set(ROOT.glob(f"{program}/**/*.c")) - set(ROOT.glob("operator/cli/**/*.c"))):
        units[path.stem.partition("_")[0]] += path.read_text()
    used = set(LIBRARY)
    for text in units.values():
        plurals = {PLURALS.get(name, name) for name in re.findall(r"\bkube_([a-z][a-z0-9_]*s|[a-z_]+_v1beta1)\b", text)}
        plurals |= set(re.findall(r'"([a-z]+s)"', text))  # a kube_resource defined in the file
        if "embedded_manifests" in text or "install_plan.h" in text:
            kinds = re.findall(r"^kind: (\w+)$", "\n".join(p.read_text() for p in MANIFESTS), re.MULTILINE)
            plurals |= {re.sub("ys$", "ies", kind.lower() + "s") for kind in kinds}
        if "cache_resource(" in text:
            plurals |= cached_resources(text)
        verbs = {verb for verb, pattern in VERBS.items() if re.search(pattern, text)}
        used |= set(itertools.product(plurals, verbs))
        for kinds in re.findall(r"struct cache_subscription(?: \w+\[\w*\] = |\))\{(.*?)\};", text, re.DOTALL):
            used |= set(itertools.product(cached_resources(kinds), ("list", "watch")))
    return used


def granted_rules(account):
    objects = kustomize(CONFIG / "rbac")
    for binding in objects:
        names = {s["name"] for s in binding.get("subjects", ())}
        if account not in names:
            continue
        role = next(o for o in objects
                    if o["kind"] == binding["roleRef"]["kind"] and o["metadata"]["name"] == binding["roleRef"]["name"])
        yield from role["rules"]


def granted_permissions(account):
    for rule in granted_rules(account):
        for resource, verb in itertools.product(rule["resources"], rule["verbs"]):
            assert "*" not in (resource, verb)
            # A subresource counts as its parent resource.
            yield resource.partition("/")[0], verb


@pytest.mark.parametrize(
    "account, program", [("controller", "operator"), ("node-speaker", "speaker"), ("webhook-server", "operator")]
)
def test_no_unused_permissions(account, program):
    granted = set(granted_permissions(account))
    assert len(granted) > 10
    unused = granted - used_permissions(program)
    assert not unused, sorted(unused)


def list_permissions():
    """Yields a line for each rule of each binding in config/, except for reads of metallb.io resources."""
    found = {(o["kind"], o["metadata"]["name"]): o for part in ("rbac", "mark-pods-not-ready", "monitoring") for o in kustomize(CONFIG / part)}
    bound = {(o["roleRef"]["kind"], o["roleRef"]["name"]) for o in found.values() if "roleRef" in o}
    unbound = [{"metadata": o["metadata"], "roleRef": {"kind": key[0], "name": key[1]}, "subjects": [{"name": key[1]}]}
               for key, o in found.items() if key[0].endswith("Role") and key not in bound]
    for binding in *found.values(), *unbound:
        for subject in binding.get("subjects", ()):
            for rule in found[binding["roleRef"]["kind"], binding["roleRef"]["name"]]["rules"]:
                if rule.get("apiGroups") != ["metallb.io"] or set(rule["verbs"]) - {"get", "list", "watch"}:
                    fields = (",".join(rule.get(key, ())) for key in ("verbs", "apiGroups", "resources", "nonResourceURLs", "resourceNames"))
                    yield " ".join([subject["name"], binding["metadata"].get("namespace", "*"), *filter(None, fields)])


def test_every_permission_is_reviewed():
    """tests/helm/test_parity.py extends this to the chart."""
    reviewed = pathlib.Path(__file__).with_name("permissions.txt").read_text().splitlines()
    assert set(list_permissions()) == {line for line in reviewed if not line.startswith("#")}


def test_all_objects_are_in_one_namespace():
    """The manifests must use a single namespace, because a kustomize overlay that sets `namespace` moves every object.
    The one exception is optional; see test_allocation_without_the_role_in_kube_system().
    """
    elsewhere = [o for o in kustomize(CONFIG / "default") if o["metadata"].get("namespace") not in ("metallb-system", None)]
    assert {o["metadata"]["name"] for o in elsewhere} == {"metallb-system:control-plane-vips"}


def test_operator_writes_are_restricted_by_name():
    written = {
        (resource, verb)
        for rule in granted_rules("controller")
        if not rule.get("resourceNames")
        for resource, verb in itertools.product(rule["resources"], rule["verbs"])
        if verb not in ("get", "list", "watch")
    }
    assert written == ANY_NAME


def test_webhook_server_is_read_only():
    verbs = {(resource, verb) for resource, verb in granted_permissions("webhook-server") if verb not in ("list", "watch")}
    assert verbs == {("tokenreviews", "create"), ("subjectaccessreviews", "create")}


# ---- monitoring ----

METALLB_ALERTS = {"MetalLBStaleConfig", "MetalLBConfigNotLoaded", "MetalLBAddressPoolExhausted", "MetalLBBGPSessionDown",
                  *(f"MetalLBAddressPoolUsage{n}Percent" for n in (75, 85, 95))}


def rule_file(tmp_path):
    (rule,) = [o for o in kustomize(CONFIG / "monitoring") if o["kind"] == "PrometheusRule"]
    path = tmp_path / "rules.yaml"
    path.write_text(yaml.safe_dump(rule["spec"]))
    return path, [r for group in rule["spec"]["groups"] for r in group["rules"]]


def test_alert_rules_are_valid(tmp_path):
    path, rules = rule_file(tmp_path)
    result = subprocess.run(["promtool", "check", "rules", path], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert METALLB_ALERTS <= {r["alert"] for r in rules}


def test_migration_guide_lists_the_added_alerts(tmp_path):
    rows = re.findall(r"^\| `(critical|warning)` \|(.*)", read(ROOT / "docs/how-to/migration.md").text, re.MULTILINE)
    listed = {name: severity for severity, names in rows for name in re.findall(r"\w+", names)}
    assert listed == {r["alert"]: r["labels"]["severity"] for r in rule_file(tmp_path)[1] if r["alert"] not in METALLB_ALERTS}


def test_alerts_have_a_summary_and_a_runbook(tmp_path):
    for rule in rule_file(tmp_path)[1]:
        page, _, anchor = rule["annotations"]["runbook_url"].partition("#")
        assert rule["annotations"]["summary"]
        assert anchor in read(ROOT / page).anchors() and rule["alert"].lower().startswith(anchor)


def test_alerts_fire(tmp_path):
    """Runs the promtool unit tests in alerts.yaml, which expect only the annotation `message`."""
    path, rules = rule_file(tmp_path)
    rules = [{**rule, "annotations": {"message": rule["annotations"]["message"]}} for rule in rules]
    path.write_text(yaml.safe_dump({"groups": [{"name": "alerts", "rules": rules}]}))
    tests = yaml.safe_load((ROOT / "tests/e2e/monitoring/alerts.yaml").read_text())
    (tmp_path / "tests.yaml").write_text(yaml.safe_dump({**tests, "rule_files": [str(path)]}))
    result = subprocess.run(["promtool", "test", "rules", tmp_path / "tests.yaml"], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_grafana_dashboard_is_valid(tmp_path):
    """Every expression is valid PromQL, and no panels overlap."""
    dashboard = json.loads((CONFIG / "monitoring" / "dashboard.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    assert all("metallb_" in query for query in queries), "other programs export the same metric"
    assert [list(o["data"]) for o in kustomize(CONFIG / "monitoring") if o["kind"] == "ConfigMap"] == [["metallb-c.json"]]
    rules = [{"record": f"panel:{i}", "expr": e.replace("$__range", "3h")} for i, e in enumerate(queries)]
    path = tmp_path / "dashboard.yaml"
    path.write_text(yaml.safe_dump({"groups": [{"name": "dashboard", "rules": rules}]}))
    result = subprocess.run(["promtool", "check", "rules", path], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    positions = [panel["gridPos"] for panel in dashboard["panels"]]
    cells = [(x, y) for p in positions for x in range(p["x"], p["x"] + p["w"]) for y in range(p["y"], p["y"] + p["h"])]
    assert len(cells) == len(set(cells)), "panels overlap"


def referenced_metrics(tmp_path):
    """Returns the metrics that the rules and the dashboard refer to."""
    dashboard = json.loads((CONFIG / "monitoring" / "dashboard.json").read_text())
    texts = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    texts += [r["expr"] for r in rule_file(tmp_path)[1]]
    assert len(texts) > 20
    found = set(re.findall(r"\b(?:metallb|rest_client)_[a-z0-9_]+\b", "\n".join(texts)))
    return {re.sub(r"_bucket$", "", name) for name in found}


def test_referenced_metrics_are_exported(accounts, tmp_path):
    cluster = accounts.cluster
    auth = bearer(accounts, "scraper")
    # Some series exist only with a pool, an announced Service, a BGP peer or an invalid object.
    accounts.pool()
    accounts.l2()
    accounts.backend("web", replicas=1)
    accounts.service("web")
    accounts.wait_single_owner(accounts.wait_addresses("web")[0])
    accounts.custom("BGPPeer", "nobody", {"myASN": 1, "peerASN": 2, "peerAddress": "192.0.2.1"}, "v1beta2")
    accounts.custom("BGPAdvertisement", "invalid", {"communities": ["undefined"]})

    def served():
        found = set()
        for pod in metrics_pods(cluster):
            status, body = scrape(cluster, pod["status"]["podIP"], *auth)
            assert status == 200
            found |= set(re.findall(r"^# TYPE (\S+)", body, re.MULTILINE))
        return found

    referenced = referenced_metrics(tmp_path)
    declared = "".join(p.read_text() for d in ("operator", "speaker", "lib") for p in ROOT.glob(f"{d}/**/*.c"))
    assert all(f'"{name}"' in declared for name in referenced)
    referenced -= {"metallb_speaker_node_fault", "metallb_speaker_vip_fault"}  # only during a fault
    referenced -= {"metallb_allocator_service_pending", "metallb_speaker_announcement_blocked"}  # test_cli_probe.py has their alerts
    # These features are off in this cluster, so their metrics are checked only against the source.
    referenced = {name for name in referenced if not name.startswith(("metallb_bfd_", "metallb_data_plane_", "metallb_static_"))}
    try:
        cluster.wait_for(lambda: referenced <= served(), 15, "all referenced metrics", 0.5)
    except TimeoutError:
        raise AssertionError(sorted(referenced - served())) from None
