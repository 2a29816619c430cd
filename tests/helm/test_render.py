"""Renders the chart without a cluster: parity with config/default, and the effects of values."""

import fnmatch
import shutil

import pytest

from tests.helm.chart import CHART, ChartError, container, kustomized, pod, render, requires_helm, settings

pytestmark = requires_helm()

# Names in config/default -> names in the release "metallb".
NAMES = {
    ("Deployment", "controller"): "metallb-controller",
    ("Deployment", "webhook-server"): "metallb-webhook-server",
    ("ServiceAccount", "controller"): "metallb-controller",
    ("ServiceAccount", "node-speaker"): "metallb-speaker",
    ("ServiceAccount", "webhook-server"): "metallb-webhook-server",
    ("Role", "controller"): "metallb-controller",
    ("Role", "node-speaker"): "metallb-pod-lister",
    ("Role", "webhook-server"): "metallb-webhook-server",
    ("ClusterRole", "metallb-system:controller"): "metallb:controller",
    ("ClusterRole", "metallb-system:node-speaker"): "metallb:speaker",
    ("ClusterRole", "metallb-system:webhook-server"): "metallb:webhook-server",
}

# Intended differences between the chart and config/default: (object pattern, field path pattern, reason).
DIFFERENCES = [
    ("*", "metadata.labels.app.kubernetes.io/*", "Helm's labels"),
    ("*", "metadata.labels.helm.sh/chart", "Helm's labels"),
    ("CustomResourceDefinition *", "metadata.labels", "Helm's labels"),
    ("CustomResourceDefinition *", "metadata.annotations.helm.sh/resource-policy", "pools outlive the chart"),
    ("Deployment *", "spec.selector.matchLabels.*", "MetalLB's chart has this selector, which can't change"),
    ("Deployment *", "spec.template.metadata.labels.app.kubernetes.io/*", "the same"),
    ("Deployment *", "spec.template.spec.containers.0.image", "the version and not latest"),
    ("Deployment *", "spec.template.metadata.annotations", "prometheus.scrapeAnnotations is false"),
    ("Deployment *", "spec.template.spec.containers.0.args", "values are passed as flags"),
    ("Deployment *", "spec.template.spec.containers.0.env*", "names of this release"),
    ("Deployment *", "spec.template.spec.containers.0.*Probe.successThreshold", "an explicit default"),
    ("Deployment webhook-server", "metadata.annotations", "its image is set by Helm, not by the operator"),
    ("Role controller", "rules*", "names of this release, and permissions for the hooks"),
    ("Role node-speaker", "rules.*.resourceNames.*", "names of this release"),
]
# Objects that the chart has and config/default lacks. `helm template` must not render the hook Jobs, because `kubectl
# apply` would run them.
ADDED = {
    ("ConfigMap", "metallb-settings"),
    ("NetworkPolicy", "controller"),
    ("ValidatingWebhookConfiguration", "metallb-webhook-configuration"),
}


def differences(a, b, path=""):
    """Yields the dotted paths of the fields in which `a` and `b` differ."""
    if isinstance(a, dict) and isinstance(b, dict):
        for key in sorted({*a, *b}):
            yield from differences(a.get(key), b.get(key), f"{path}.{key}" if path else key)
    elif isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        for i, (x, y) in enumerate(zip(a, b)):
            yield from differences(x, y, f"{path}.{i}")
    elif a != b:
        yield path


def renamed(obj):
    """Renames an object of config/default, and its references, as in the Helm release "metallb". Returns the object."""
    kind, meta = obj["kind"], obj["metadata"]
    meta["name"] = NAMES.get((kind.replace("Binding", ""), meta["name"]), meta["name"])
    for ref in [obj["roleRef"], *obj.get("subjects", [])] if "roleRef" in obj else []:
        ref["name"] = NAMES.get((ref["kind"], ref["name"]), ref["name"])
    if kind == "Deployment":
        spec = obj["spec"]["template"]["spec"]
        spec["serviceAccountName"] = NAMES["ServiceAccount", spec["serviceAccountName"]]
    return obj


def test_default_values_render_config_default():
    chart, used = render(), set()
    for obj in kustomized("default"):
        if obj["kind"] == "Namespace":
            continue  # a chart cannot create its release namespace
        title = f"{obj['kind']} {obj['metadata']['name']}"
        rendered = chart.pop((obj["kind"], renamed(obj)["metadata"]["name"]))
        for path in differences(obj, rendered):
            intended = [d for d in DIFFERENCES if fnmatch.fnmatch(title, d[0]) and fnmatch.fnmatch(path, d[1])]
            assert intended, f"{title}: {path} differs in the chart"
            used.update(intended)
    assert set(chart) == ADDED
    assert used == set(DIFFERENCES), "DIFFERENCES has obsolete entries"


def environment(chart, component="controller"):
    return {item["name"]: item.get("value") for item in container(chart, component)["env"]}


def backends(chart):
    return {environment(chart, component)["METALLB_BGP_TYPE"] for component in ("controller", "webhook-server")} | {
        settings(chart)["bgpBackend"]}


def test_speaker_values():
    speaker = {
        "nodeSelector": {"edge": True},
        "tolerations": [{"key": "edge", "operator": "Exists"}],
        "dataPlane": {"enabled": True, "keepConnections": True},
        "settings": {"memberlistWAN": False, "heartbeatPort": 0},
    }
    chart = render({"speaker": speaker, "loadBalancerClass": "lan"})
    spec, main = pod(chart, "speaker"), container(chart, "speaker")
    assert spec["nodeSelector"] == {"kubernetes.io/os": "linux", "edge": "true"}
    assert spec["tolerations"][2:] == speaker["tolerations"]
    assert {"--lb-class=lan", "--ml-wan-config=false", "--heartbeat-port=0"} <= set(main["args"])
    assert settings(chart) == {"bgpBackend": "frr", "dataPlane": {"enabled": True, "keepConnections": True}, "loadBalancerClass": "lan"}
    assert "heartbeat" not in [port["name"] for port in main["ports"]]


@pytest.mark.parametrize("image, expected", [
    ({"tag": "1.0.0"}, "metallb-c@sha256:1"),
    ({"tag": "1.0.1"}, "metallb-c:1.0.1"),
    ({"tag": "1.0.0", "repository": "mirror/metallb-c"}, "mirror/metallb-c:1.0.0"),
])
def test_released_digest_applies_only_to_the_released_image(tmp_path, image, expected):
    metadata = shutil.copytree(CHART, tmp_path / "chart") / "Chart.yaml"
    metadata.write_text(metadata.read_text().replace('metallb.io/image: ""', "metallb.io/image: metallb-c:1.0.0@sha256:1"))
    chart = render({"image": image}, chart=metadata.parent)
    assert container(chart)["image"] == container(chart, "speaker")["image"] == expected


@pytest.mark.parametrize(
    "frr, frrk8s, backend",
    [
        (None, None, "frr"),
        (True, None, "frr"),
        (False, True, "frr"),  # all defaults of MetalLB 0.16, written out
        (True, False, "frr"),  # the defaults of MetalLB 0.15
        (False, None, "native"),
        (None, False, "native"),
        (False, False, "native"),
    ],
)
def test_backend(frr, frrk8s, backend):
    values = {"speaker": {"frr": {"enabled": frr}} if frr is not None else {}, "frrk8s": {"enabled": frrk8s} if frrk8s is not None else {}}
    assert backends(render(values)) == {backend}


def test_external_frr_k8s():
    values = {"frrk8s": {"enabled": False, "external": True, "namespace": "frr", "secretPassthrough": True}}
    chart = render(values)
    assert backends(chart) == {"frr-k8s-external"}
    assert settings(chart)["frrk8sConfig"] == {"namespace": "frr", "secretPassthrough": True}


def test_controller_values():
    values = {
        "controller": {
            "logLevel": "debug",
            "livenessProbe": {"port": 1234, "initialDelaySeconds": 0},
            "securityContext": {"runAsUser": 0},
            "readinessProbe": {"enabled": False},
            "resources": {"limits": {"cpu": "1"}},
            "nodeSelector": {"a": "b"},
            "extraContainers": [{"name": "more", "image": "x"}],
            "image": {"pullPolicy": "Always"},
        },
        "image": {"repository": "mirror/metallb-c", "digest": "sha256:1"},
        "prometheus": {"metricsPort": 7472},
        "tls": {"minVersion": "VersionTLS12", "controllerMetricsTLSSecret": "certs"},
        "speaker": {"secretName": "key", "memberlist": {"mlBindPort": 7000}, "serviceAccount": {"name": "me"}},
    }
    chart = render(values)
    main, spec = container(chart), pod(chart)
    assert (main["image"], main["imagePullPolicy"]) == ("mirror/metallb-c@sha256:1", "Always")
    assert {"--port=7472", "--log-level=debug", "--health-probe-port=1234",
            "--tls-min-version=VersionTLS12", "--metrics-cert-dir=/etc/metrics"} <= set(main["args"])
    assert main["livenessProbe"]["httpGet"]["port"] == 1234 and "initialDelaySeconds" not in main["livenessProbe"]
    assert spec["securityContext"]["runAsUser"] == 0 and spec["securityContext"]["runAsNonRoot"] is True
    assert "readinessProbe" not in main and main["resources"] == {"limits": {"cpu": "1"}}
    assert spec["nodeSelector"] == {"kubernetes.io/os": "linux", "a": "b"} and spec["containers"][1]["name"] == "more"
    assert (environment(chart)["METALLB_ML_SECRET_NAME"], pod(chart, "speaker")["serviceAccountName"]) == ("key", "me")
    names = [name for rule in chart["Role", "metallb-controller"]["rules"] for name in rule.get("resourceNames", [])]
    assert {"key", "key-keys"} <= set(names)


def test_legacy_values():
    chart = render({"controller": {"tlsMinVersion": "VersionTLS12"}, "prometheus": {"controllerMetricsTLSSecret": "old"}})
    assert {"--tls-min-version=VersionTLS12", "--metrics-cert-dir=/etc/metrics"} <= set(container(chart)["args"])
    assert chart["Deployment", "metallb-controller"]["spec"]["template"]["spec"]["volumes"][0]["secret"] == {"secretName": "old"}


def test_webhook_modes():
    off = render({"controller": {"webhookMode": "disabled"}})
    assert ("Deployment", "metallb-webhook-server") not in off and ("Service", "metallb-webhook-service") not in off
    assert "--webhook-mode=disabled" in container(off)["args"]
    rendered = render({"controller": {"webhookMode": "onlywebhook"}})
    assert ("Deployment", "metallb-webhook-server") not in rendered and ("Service", "metallb-webhook-service") in rendered
    assert [port["containerPort"] for port in container(rendered)["ports"]] == [9120, 9443]


def test_monitors_and_alerts():
    rule = {
        "enabled": True,
        "staleConfig": {"enabled": False},
        "addressPoolExhausted": {"excludePools": "lab.*"},
        "addressPoolUsage": {"thresholds": [{"percent": 60, "labels": {"severity": "low"}}]},
        "extraAlerts": [{"alert": "Mine"}],
    }
    chart = render({"prometheus": {"podMonitor": {"enabled": True, "interval": 15}, "prometheusRule": rule}})
    assert chart["PodMonitor", "metallb-speaker"]["spec"]["podMetricsEndpoints"][0]["interval"] == "15s"
    assert ("Secret", "metrics-token") in chart
    alerts = {a["alert"]: a for a in chart["PrometheusRule", "metallb"]["spec"]["groups"][0]["rules"]}
    assert "MetalLBStaleConfig" not in alerts and "Mine" in alerts and "MetalLBNoLeader" in alerts
    assert [name for name in alerts if "Usage" in name] == ["MetalLBAddressPoolUsage60Percent"]
    assert alerts["MetalLBAddressPoolUsage60Percent"]["expr"].endswith("> 60")
    assert '{pool!~"lab.*"}' in alerts["MetalLBAddressPoolExhausted"]["expr"]


def test_names_match_metallb_chart():
    assert ("Deployment", "lb-metallb-controller") in render(release="lb")
    assert ("Deployment", "x-controller") in render({"fullnameOverride": "x"})
    chart = render({}, "--namespace=lb", release="metallb-system")
    assert chart["ClusterRoleBinding", "metallb-system:speaker"]["subjects"][0]["namespace"] == "lb"


@pytest.mark.parametrize(
    "values, message",
    [
        ({"speaker": {"settings": {"heartbeatPort": 7946}}}, "use different ports"),
        ({"prometheus": {"metricsPort": "many"}}, "prometheus.metricsPort"),
        ({"controller": {"logLevel": "loud"}}, "controller.logLevel"),
        ({"frrk8s": {"enabled": True}, "speaker": {"frr": {"enabled": True}}}, "exclude each other"),
        ({"frrk8s": {"external": True}}, "frrk8s.namespace is required"),
        ({"configInline": {"address-pools": []}}, "kubectl metallb convert"),
    ],
)
def test_invalid_values_are_rejected(values, message):
    with pytest.raises(ChartError, match=message):
        render(values)
