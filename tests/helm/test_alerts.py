# SPDX-License-Identifier: Apache-2.0
"""The chart's alerts. tests/e2e/monitoring/alerts.yaml tests when each rule fires."""

import shutil
import subprocess

import pytest
import yaml

from tests.helm.chart import CHART, ROOT, both_helms, container, kustomized, render, requires_helm

pytestmark = requires_helm()

DEFAULTS = yaml.safe_load((CHART / "values.yaml").read_text())
KEYS = [key for key, value in DEFAULTS["prometheus"]["prometheusRule"].items() if isinstance(value, dict) and value]
SHIPPED = {rule["alert"] for rule in yaml.safe_load((ROOT / "config/monitoring/prometheus_rule.yaml").read_text())["spec"]["groups"][0]["rules"]}
EXHAUSTED, FAMILY = {"MetalLBAddressPoolExhausted"}, {"MetalLBAddressFamilyNearlyExhausted"}
USAGE = {f"MetalLBAddressPoolUsage{percent}Percent" for percent in (75, 85, 95)}


def alerts(rule=None, values=None, **options):
    """Returns the rules by name. `rule` has the values under prometheus.prometheusRule."""
    values = {"crds": {"enabled": False}, "prometheus": {"prometheusRule": {"enabled": True, **(rule or {})}}, **(values or {})}
    (group,) = render(values, **options)["PrometheusRule", "metallb"]["spec"]["groups"]
    return {item["alert"]: item for item in group["rules"]}


@both_helms
def test_every_alert_has_labels_and_can_be_disabled(helm):
    found = alerts({key: {"labels": {"severity": key, "page": False}} for key in KEYS}, helm=helm)
    assert found.keys() == SHIPPED
    for name, rule in found.items():
        assert name.lower().startswith("metallb" + rule["labels"]["severity"].lower()) and rule["labels"]["page"] == "false"
    disabled = KEYS[::2]
    kept = {name for name, rule in found.items() if rule["labels"]["severity"] not in disabled}
    assert alerts({key: {"enabled": False} for key in disabled}, helm=helm).keys() - FAMILY == kept - FAMILY
    assert not alerts({key: {"enabled": False} for key in KEYS}, helm=helm)


def test_labels_of_an_alert_that_reused_values_lack(tmp_path):
    """With --reuse-values, Helm replaces the chart's defaults with those of the previous chart."""
    chart = shutil.copytree(CHART, tmp_path / "chart")
    (chart / "values.yaml").write_text("{}")
    found = alerts({"servicePending": {"labels": {"severity": "info"}}}, chart=chart)
    assert found.keys() == SHIPPED and found["MetalLBServicePending"]["labels"] == {"severity": "info"}


def test_thresholds_and_extra_alerts():
    found = alerts({"addressPoolUsage": {"thresholds": [{"percent": 60, "labels": {"severity": "low"}}]}, "extraAlerts": [{"alert": "Mine"}]})
    assert found.keys() == SHIPPED - USAGE | {"MetalLBAddressPoolUsage60Percent", "Mine"}
    usage = found["MetalLBAddressPoolUsage60Percent"]
    assert usage["expr"].strip().endswith("> 60") and usage["labels"] == {"severity": "low"}


@pytest.mark.parametrize("component, alert", [("speaker", "MetalLBSpeakersDown"), ("controller", "MetalLBNoLeader")])
def test_disabled_component_raises_no_alert(component, alert):
    assert alerts(values={component: {"enabled": False}}).keys() == SHIPPED - {alert}


def assert_firing(directory, rules, series, selector, expected):
    """Evaluates the rules with promtool, for constant `series`. `expected` has the names of the alerts that match `selector`."""
    check = {"expr": f'group by (alertname) (ALERTS{{alertstate="firing",{selector}}})', "eval_time": "5m",
             "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in expected]}
    test = {"interval": "1m", "input_series": [{"series": name, "values": f"{value}x5"} for name, value in series.items()],
            "promql_expr_test": [check]}
    (directory / "rules.yaml").write_text(yaml.safe_dump({"groups": [{"name": "alerts", "rules": list(rules.values())}]}))
    (directory / "test.yaml").write_text(yaml.safe_dump({"rule_files": ["rules.yaml"], "tests": [test]}))
    result = subprocess.run(["promtool", "test", "rules", "test.yaml"], cwd=directory, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("rule, expected", [
    ({"addressPoolExhausted": {"excludePools": r"lab\d|x"}}, USAGE),
    ({"addressPoolUsage": {"excludePools": "lab.*"}}, EXHAUSTED),
    ({"addressPoolExhausted": {"excludePools": "lab"}, "addressFamilyNearlyExhausted": {"excludePools": "lab1"}}, EXHAUSTED | USAGE),
    ({"addressPoolExhausted": {"excludePools": "lab1"}, "addressPoolUsage": {"excludePools": "lab1"}}, set()),
    ({"addressPoolExhausted": {"excludePools": "a"}, "addressPoolUsage": {"excludePools": "b"}}, EXHAUSTED | USAGE | FAMILY),
    ({"addressPoolExhausted": {"enabled": False}, "addressPoolUsage": {"enabled": False}}, set()),
])
def test_alerts_for_a_full_pool(tmp_path, rule, expected):
    series = {f'metallb_allocator_{family}addresses_{kind}total{{pool="lab1"}}': size
              for family, size in (("", 8), ("ipv4_", 4), ("ipv6_", 4)) for kind in ("", "in_use_")}
    assert_firing(tmp_path, alerts(rule), series, 'pool="lab1"', expected)


def test_scrape_alert_matches_every_monitor(tmp_path):
    """The Prometheus Operator labels a target with the names of its container and port."""
    chart = render({"prometheus": {"podMonitor": {"enabled": True}, "serviceMonitor": {"enabled": True}}})
    managed = {path.stem: yaml.safe_load(path.read_text()) for path in (ROOT / "operator/install/manifests").glob("*speaker.yaml")}
    (manifest,) = [item for item in kustomized("monitoring") if (item["kind"], item["metadata"]["name"]) == ("PodMonitor", "speaker")]
    monitors = chart["PodMonitor", "metallb-speaker"], chart["ServiceMonitor", "metallb-speaker-monitor"], manifest
    monitors += managed["pod_monitor_speaker"], managed["service_monitor_speaker"]
    (port,) = {endpoint["port"] for item in monitors for endpoint in item["spec"].get("endpoints") or item["spec"]["podMetricsEndpoints"]}
    (name,) = {container(chart, "speaker")["name"], managed["speaker"]["spec"]["template"]["spec"]["containers"][0]["name"]}
    series = {f'up{{job="any",container="{name}",endpoint="{port}"}}': 0}
    assert_firing(tmp_path, alerts(), series, 'job="any"', {"MetalLBSpeakerScrapeFailed"})
