# SPDX-License-Identifier: Apache-2.0
"""The chart accepts values files written for MetalLB's chart. Every value either takes effect or causes a warning in
the notes that Helm prints after an installation.
"""

import collections
import json
import re
import shutil

import pytest
import yaml

from tests.helm.chart import CHART, VALUES, ChartError, both_helms, container, pod, pod_template, render, requires_helm, run, warnings
from tests.helm.inputs import nest

pytestmark = requires_helm()

# The values of MetalLB's chart from 0.12 to 0.16, in shell brace notation, by type.
METALLB = {
    bool: """
        {rbac,psp}.create crds.enabled networkpolicies.{enabled,defaultDeny} frrk8s.{enabled,external,secretPassthrough}
        frr-k8s.prometheus.serviceMonitor.enabled prometheus.{scrapeAnnotations,rbacPrometheus}
        prometheus.{podMonitor,serviceMonitor,prometheusRule}.enabled
        prometheus.prometheusRule.{staleConfig,configNotLoaded,addressPoolExhausted,addressPoolUsage,bgpSessionDown}.enabled
        {controller,speaker}.{enabled,serviceAccount.create,livenessProbe.enabled,readinessProbe.enabled}
        speaker.{tolerateMaster,ignoreExcludeLB,wanConfig} speaker.{memberlist,excludeInterfaces,startupProbe,frr}.enabled""",
    int: """
        networkpolicies.apiPort {prometheus,speaker.frr}.{metricsPort,secureMetricsPort} prometheus.{pod,service}Monitor.interval
        {controller,speaker}.{liveness,readiness}Probe.{port,{failure,success}Threshold,{initialDelay,period,timeout}Seconds}
        speaker.startupProbe.{failureThreshold,periodSeconds}
        speaker.{memberlist.mlBindPort,bgpDebounceTimeout,gratuitousARPInterval}""",
    str: """
        {name,fullname}Override loadBalancerClass existingConfigMap crds.validationFailurePolicy frrk8s.namespace
        tls.{cipherSuites,curvePreferences,minVersion} {tls,prometheus}.{controller,speaker}MetricsTLSSecret
        prometheus.{serviceAccount,namespace,{pod,service}Monitor.jobLabel}
        prometheus.prometheusRule.addressPool{Exhausted,Usage}.excludePools
        {{controller,speaker,speaker.frr}.image,prometheus.rbacProxy}.{repository,tag,pullPolicy}
        {controller,speaker}.{logLevel,command,serviceAccount.name,priorityClassName,runtimeClassName}
        controller.{webhookMode,tlsMinVersion,tlsCipherSuites,strategy.type}
        speaker.{secretName,frr.logLevel,updateStrategy.type,memberlist.{mlBindAddrOverride,mlSecretKeyPath}}""",
    dict: """
        prometheus.{podMonitor,serviceMonitor.{controller,speaker}}.{additionalLabels,annotations,tlsConfig}
        prometheus.prometheusRule.{additionalLabels,annotations}
        prometheus.prometheusRule.{staleConfig,configNotLoaded,addressPoolExhausted,bgpSessionDown}.labels
        {controller,speaker}.{serviceAccount.annotations,securityContext,resources,nodeSelector,affinity,podAnnotations,labels}
        speaker.{frr,reloader,frrMetrics,initContainers.{cpFrrFiles,cpReloader,cpMetrics}}.resources""",
    list: """
        imagePullSecrets prometheus.{pod,service}Monitor.{relabelings,metricRelabelings}
        prometheus.prometheusRule.{extraAlerts,addressPoolUsage.thresholds} {controller,speaker}.{tolerations,extraContainers}""",
}
MARK = 4321
SAMPLES = {int: MARK, str: f"x{MARK}", dict: {"key": f"x{MARK}"}, list: [{"name": f"x{MARK}", "percent": MARK}]}
# Samples for the values that accept only certain contents, by the last part of the path.
ENUMS = {"logLevel": "debug", "webhookMode": "disabled", "validationFailurePolicy": "Ignore", "timeout": f"{MARK}ms"}
ENUMS |= dict.fromkeys(("bgpGracefulShutdownTime", "l2GracefulRestartTime", "heartbeatTimeout"), f"{MARK}ms")
ENUMS |= dict.fromkeys(("minVersion", "tlsMinVersion"), "VersionTLS12") | {"curvePreferences": "29", "mlBindAddrOverride": f"{MARK}::1"}
ENUMS |= dict.fromkeys(("cipherSuites", "tlsCipherSuites"), "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")
ENUMS |= {key: {f"x{MARK}": {}} for key in ("l2Advertisements", "bgpAdvertisements", "bfdProfiles", "communities")}
ENUMS |= {"ipAddressPools": {"a": {"addresses": [f"{MARK}::/64"]}}, "bgpPeers": {"a": {"myASN": MARK}}}
# Base values for the tests. They enable the features that other values depend on, and disable the CRDs, which are slow
# to render and depend on no other value.
BASE = {
    "crds.enabled": False, "nodeChecks.enabled": True, "prometheus.serviceAccount": "scraper", "prometheus.namespace": "watch",
    **{f"prometheus.{feature}.enabled": True for feature in ("podMonitor", "serviceMonitor", "prometheusRule", "grafanaDashboard")},
}


def expand(pattern):
    group = re.search(r"\{([^{}]*)\}", pattern)
    if not group:
        return {pattern}
    return {path for part in group[1].split(",") for path in expand(pattern.replace(group[0], part, 1))}


def flatten(values, prefix=""):
    for key, value in values.items():
        if value and isinstance(value, dict):
            yield from flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


DEFAULTS = dict(flatten(yaml.safe_load((CHART / "values.yaml").read_text())))


def changes():
    """Yields (path, a non-default value) for every value of this project's chart and of MetalLB's chart."""
    types = {path: type(value) for path, value in DEFAULTS.items()} | {"dataPlane.enabled": bool, "dataPlane.keepConnections": bool}
    types |= {f"speaker.settings.{field}": int for field in re.findall(r"^(\w+): ", (CHART / "templates/_speaker.tpl").read_text(), re.M)}
    types |= {path: kind for kind, text in METALLB.items() for pattern in text.split() for path in expand(pattern)}
    for path, kind in sorted(types.items()):
        if kind is bool:
            yield from ((path, value) for value in (True, False) if value != (DEFAULTS | BASE).get(path))
        else:
            yield path, ENUMS.get(path.rpartition(".")[2], SAMPLES[kind])


def render_many(directory, cases, helm):
    """Renders the chart once per set of values in `cases`, as subcharts in a single Helm run. Returns (manifest, paths
    of the values that caused warnings) for each set.
    """
    names = [f"case{i:03}" for i in range(len(cases))]
    shutil.copytree(CHART, directory / "charts/metallb")
    dependencies = [{"name": "metallb", "version": "*", "alias": name} for name in names]
    (directory / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "all", "version": "1.0.0", "dependencies": dependencies}))
    (directory / "charts/metallb/templates/warnings.yaml").write_text('warnings: {{ include "metallb.warnings" . | toJson }}')
    output = run(chart=directory, values=dict(zip(names, cases)), helm=helm)
    manifests, warned = collections.defaultdict(list), {}
    for document in output.split("---\n# Source: all/charts/")[1:]:
        name, text = document.partition("/")[0], document.partition("\n")[2].strip()
        if text.startswith("warnings: "):
            warned[name] = re.findall(r"^  (\S+): ", yaml.safe_load(text)["warnings"], re.MULTILINE)
        else:
            manifests[name].append(re.sub(rf"{name}|[0-9a-f]{{64}}", "", text))
    return [("\n".join(sorted(manifests[name])), warned[name]) for name in names]


@both_helms
@pytest.mark.full
def test_every_value_takes_effect_or_is_named(tmp_path, helm):
    cases = list(changes())
    needed = {"frrk8s.external": {"frrk8s.namespace": "frr"}}
    values = [nest({**BASE, **needed.get(path, {}), path: value}) for path, value in cases]
    base, again, *results = render_many(tmp_path, [nest(BASE), nest(BASE), *values], helm)
    assert base == again and not base[1] and str(MARK) not in base[0]
    wrong = []
    for (path, value), (manifest, warned) in zip(cases, results, strict=True):
        effective = str(MARK) in manifest if str(MARK) in str(value) else manifest != base[0]
        effective &= not path.endswith("ipherSuites") or value in manifest
        named = any(f"{path}.key.".startswith(f"{warning}.") for warning in warned)
        if effective == named:
            wrong.append((path, value, "has an effect, yet is named" if named else "is silently ignored"))
    assert not wrong


@both_helms
def test_null_selects_the_default(helm):
    nulls = {path: None for path, value in DEFAULTS.items() if not isinstance(value, bool)}
    expected = render(nest(BASE), helm=helm)
    assert render(nest(nulls | BASE), helm=helm) == expected
    assert render({**nest(BASE), "tls": None, "image": None, "speaker": {"memberlist": None}}, helm=helm) == expected


@both_helms
def test_text_is_no_boolean(helm):
    """In a template, any text is true, also "false"."""
    unset = ["networkpolicies.enabled", "frrk8s.enabled", "speaker.frr.enabled", "dataPlane.enabled"]
    paths = [path for path, value in DEFAULTS.items() if isinstance(value, bool)] + unset
    with pytest.raises(ChartError) as error:
        render(nest(dict.fromkeys(paths, "false")), helm=helm)
    named = {path.replace("/", ".") for path in re.findall(r"- at '/(.*)': got string, want null or boolean$", str(error.value), re.MULTILINE)}
    assert named == set(paths)


def test_a_label_may_be_named_enabled():
    labels = {"enabled": "true"}
    found = render(nest({**BASE, "prometheus.prometheusRule.additionalLabels": labels, "prometheus.prometheusRule.annotations": labels}))
    (rule,) = [obj["metadata"] for (kind, _), obj in found.items() if kind == "PrometheusRule"]
    assert rule["labels"]["enabled"] == rule["annotations"]["enabled"] == "true"


def test_node_checks_are_off_by_default():
    assert not [name for _, name in render(nest({"crds.enabled": False})) if "canary" in name]


def test_canary_follows_the_other_pods():
    """MetalLB's instructions for OpenShift remove the operator's user ID, and a quota may require limits."""
    limits = {"limits": {"memory": "64Mi"}}
    found = render(nest({**BASE, "controller.securityContext": {"runAsUser": None, "fsGroup": None}, "speaker.resources": limits}))
    assert not pod(found, "canary")["securityContext"].get("runAsUser") and not pod(found, "canary")["securityContext"].get("fsGroup")
    assert container(found, "canary")["resources"] == limits


@pytest.mark.parametrize("proxy, flags", [("kube-proxy", {"--data-plane=true", "--keep-connections=true", "--mark-pods-not-ready=true"}),
                                          ("ebpf", {"--mark-pods-not-ready=true"})])
def test_production_values(proxy, flags):
    values = yaml.safe_load((CHART / f"production-{proxy}.yaml").read_text())
    found = render(values)
    assert not warnings(values)
    assert flags <= set(container(found, "speaker")["args"])
    assert ("NET_ADMIN" in container(found, "speaker")["securityContext"]["capabilities"]["add"]) == (proxy == "kube-proxy")
    assert found["Service", "metallb-canary"]["spec"]["ports"][0]["nodePort"] == 30049


# ---- the files in values/; the first line of each states the expected result ----


def file(name):
    return yaml.safe_load((VALUES / f"{name}.yaml").read_text())


@both_helms
def test_defaults(helm):
    assert "metrics-certs" not in run(values=file("defaults"), helm=helm)


@pytest.mark.parametrize("name, paths", [
    ("defaults", set()),
    ("as-dependency", {"enabled"}),
    ("bitnami", {"speaker.metrics"}),
    ("unknown-keys", {"lanRange", "controller.replicaCount"}),
])
def test_unknown_keys_are_warnings(name, paths):
    found = warnings(file(name))
    assert set(found) == paths and all(text.startswith("unused") for text in found.values())


def test_gossip_on_the_heartbeat_port():
    speaker = container(render(file("gossip-7947")), "speaker")
    assert [port["containerPort"] for port in speaker["ports"] if port["protocol"] == "UDP"] == [7947, 7949]
    assert "--heartbeat-port=7949" in speaker["args"]


def test_webhook_failure_policy():
    assert "--webhook-failure-policy=Ignore" in container(render(file("ignore-webhook")))["args"]


def test_job_label_and_target_discovery():
    chart = render(file("job-label"), "--namespace=lb")
    for component in ("controller", "webhook-server", "speaker"):
        labels, monitor = pod_template(chart, component)["metadata"]["labels"], chart["PodMonitor", f"metallb-{component}"]["spec"]
        assert monitor["selector"]["matchLabels"].items() <= labels.items()
        assert labels[monitor["jobLabel"]] == "metallb"
    binding = chart["RoleBinding", "metallb-prometheus"]
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": "scraper", "namespace": "watch"}]
    assert "pods" in chart["Role", binding["roleRef"]["name"]]["rules"][0]["resources"]
    assert chart["ClusterRoleBinding", "metallb-system:metrics-reader"]["subjects"][0]["namespace"] == "lb"


def test_metrics_off():
    chart = render(file("metrics-off"))
    for component in ("controller", "webhook-server", "speaker"):
        assert "--port=0" in container(chart, component)["args"]
        assert "metricshttps" not in str(pod(chart, component))


def test_service_monitor_labels():
    chart = render(file("monitor-labels"))
    monitor, service = chart["ServiceMonitor", "metallb-speaker-monitor"], chart["Service", "metallb-speaker-monitor-service"]
    assert monitor["metadata"]["labels"]["team"] == "net"
    assert monitor["spec"]["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()
    assert service["metadata"]["labels"][monitor["spec"]["jobLabel"]] == "metallb"


def test_speaker_probe():
    assert "livenessProbe" not in container(render(file("speaker-probe")), "speaker")
