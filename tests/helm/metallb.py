# SPDX-License-Identifier: Apache-2.0
"""Generates a stand-in for MetalLB's Helm chart, with the same object names, labels, selectors and owners.

The stand-in's speakers run tests/e2e/install/fake_metallb_speaker.py, and its controller does nothing.
"""

import base64
import json
import re

import yaml

from tests.cluster.workloads import wait_established
from tests.helm.chart import ROOT

RBAC = "rbac.authorization.k8s.io/v1"
VERSION = "0.16.2"


def labels(component=None):
    found = {"app.kubernetes.io/name": "metallb", "app.kubernetes.io/instance": "metallb"}
    return {**found, "app.kubernetes.io/component": component} if component else found


def obj(version, kind, name, namespace, component=None, **rest):
    meta = {"name": name, "labels": {**labels(component), "app.kubernetes.io/managed-by": "Helm"}}
    if namespace:
        meta["namespace"] = namespace
    return {"apiVersion": version, "kind": kind, "metadata": meta, **rest}


def speaker_rules(kind):
    """Returns the rules of the Role or the ClusterRole that MetalLB grants to its speakers."""
    read, states = "get list watch", "servicel2statuses servicel2statuses/status configurationstates configurationstates/status"
    rules = {
        "Role": [("", "pods", "get list"), ("", "secrets configmaps", read), ("metallb.io", "servicebgpstatuses servicebgpstatuses/status", "*"),
                 ("metallb.io", "bfdprofiles bgpadvertisements bgppeers communities ipaddresspools l2advertisements", read)],
        "ClusterRole": [("", "services endpoints nodes namespaces", read), ("discovery.k8s.io", "endpointslices", read),
                        ("", "events", "create patch"), ("metallb.io", states, "*")],
    }
    return [{"apiGroups": [group], "resources": resources.split(), "verbs": verbs.split()} for group, resources, verbs in rules[kind]]


def accounts(ns):
    for program in ("controller", "speaker"):
        subject = {"kind": "ServiceAccount", "name": f"metallb-{program}", "namespace": ns}
        yield obj("v1", "ServiceAccount", f"metallb-{program}", ns, program)
        rules = [{"apiGroups": [""], "resources": ["services", "nodes"], "verbs": ["get", "list", "watch"]}]
        ref = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": f"metallb:{program}"}
        yield obj(RBAC, "ClusterRole", f"metallb:{program}", None, rules=speaker_rules("ClusterRole") if program == "speaker" else rules)
        yield obj(RBAC, "ClusterRoleBinding", f"metallb:{program}", None, roleRef=ref, subjects=[subject])
    for name, program in (("metallb-controller", "controller"), ("metallb-pod-lister", "speaker")):
        subject = {"kind": "ServiceAccount", "name": f"metallb-{program}", "namespace": ns}
        rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}]
        ref = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": name}
        yield obj(RBAC, "Role", name, ns, rules=speaker_rules("Role") if program == "speaker" else rules)
        yield obj(RBAC, "RoleBinding", name, ns, roleRef=ref, subjects=[subject])


def workload(kind, program, ns, pod, **spec):
    selector = labels(program)
    template = {"metadata": {"labels": selector}, "spec": {"serviceAccountName": f"metallb-{program}", **pod}}
    spec = {"selector": {"matchLabels": selector}, "template": template, **spec}
    return obj("apps/v1", kind, f"metallb-{program}", ns, program, spec=spec)


def programs(ns, peers, vips):
    field = lambda path: {"fieldRef": {"fieldPath": path}}  # noqa: E731
    controller = {
        "name": "controller",
        "image": f"quay.io/metallb/controller:v{VERSION}",
        "env": [{"name": "METALLB_ML_SECRET_NAME", "value": "metallb-memberlist"}],
        "securityContext": {"readOnlyRootFilesystem": True},
    }
    yield workload("Deployment", "controller", ns, {"containers": [controller], "terminationGracePeriodSeconds": 0},
                   strategy={"type": "RollingUpdate"})
    speaker = {
        "name": "speaker",
        "image": f"quay.io/metallb/speaker:v{VERSION}",
        "env": [
            {"name": "METALLB_NODE_NAME", "valueFrom": field("spec.nodeName")},
            {"name": "METALLB_HOST", "valueFrom": field("status.hostIP")},
            {"name": "ADDRESSES", "value": ",".join(vips)},
            {"name": "PEERS", "value": ",".join(peers)},
        ],
        "ports": [{"name": "memberlist-tcp", "containerPort": 7946}, {"name": "metricshttps", "containerPort": 9120}],
        "securityContext": {"capabilities": {"add": ["NET_RAW"], "drop": ["ALL"]}},
        "volumeMounts": [{"name": "memberlist", "mountPath": "/etc/ml_secret_key"}],
    }
    pod = {
        "hostNetwork": True,
        "terminationGracePeriodSeconds": 2,
        "containers": [speaker],
        "volumes": [{"name": "memberlist", "secret": {"secretName": "metallb-memberlist"}}],
    }
    yield workload("DaemonSet", "speaker", ns, pod, updateStrategy={"type": "RollingUpdate"})


def crds(ns):
    for path in sorted((ROOT / "crds").glob("metallb.io_*.yaml")):
        found = yaml.safe_load(path.read_text())
        if "metallbs" in path.name:
            continue  # the operator's CRD is not in MetalLB's chart
        del found["metadata"]["annotations"]  # MetalLB sets no resource policy
        if "bgppeers" in path.name:
            service = {"name": "metallb-webhook-service", "namespace": ns, "path": "/convert"}
            webhook = {"conversionReviewVersions": ["v1", "v1beta1"], "clientConfig": {"service": service}}
            found["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
        yield found


def frr_k8s():
    """Returns the FRRConfiguration CRD of MetalLB's frr-k8s subchart. Users may have created objects of this kind."""
    names = {"kind": "FRRConfiguration", "plural": "frrconfigurations", "singular": "frrconfiguration"}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1beta1", "served": True, "storage": True, "schema": schema}
    spec = {"group": "frrk8s.metallb.io", "scope": "Namespaced", "names": names, "versions": [version]}
    return obj("apiextensions.k8s.io/v1", "CustomResourceDefinition", "frrconfigurations.frrk8s.metallb.io", None, spec=spec)


def webhooks(ns):
    """Returns the ValidatingWebhookConfiguration. Its webhook is unreachable, like MetalLB's while its controller is replaced."""
    rule = {"apiGroups": ["metallb.io"], "apiVersions": ["v1beta2"], "operations": ["CREATE", "UPDATE"], "resources": ["bgppeers"]}
    service = {"name": "metallb-webhook-service", "namespace": ns, "path": "/validate-metallb-io-v1beta2-bgppeer"}
    webhook = {"name": "bgppeervalidationwebhook.metallb.io", "clientConfig": {"service": service}, "rules": [rule],
               "failurePolicy": "Fail", "sideEffects": "None", "admissionReviewVersions": ["v1"]}
    return obj("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "metallb-webhook-configuration", None,
               webhooks=[webhook])


def act_as_controller(cluster, ns, prefix):
    """Does what MetalLB's controller does at startup: creates the gossip Secret, and adds its CA to the webhooks."""
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": f"{prefix}controller"}
    owner["uid"] = cluster.get("Deployment", owner["name"], ns)["metadata"]["uid"]
    meta = {"name": f"{prefix}memberlist", "namespace": ns, "ownerReferences": [owner]}
    cluster.api.create({"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": {"secretkey": "a key"}})
    wait_established(cluster, "crd", "--all")
    bundle = base64.b64encode(cluster.get("ConfigMap", "kube-root-ca.crt", "default")["data"]["ca.crt"].encode()).decode()
    for name, path in (("crd/bgppeers.metallb.io", "/spec/conversion/webhook"),
                       ("validatingwebhookconfiguration/metallb-webhook-configuration", "/webhooks/0")):
        patch = [{"op": "add", "path": f"{path}/clientConfig/caBundle", "value": bundle}]
        cluster.kubectl("patch", name, "--field-manager=controller", "--type=json", "-p", json.dumps(patch))


def objects(ns, peers, vips):
    service = {"ports": [{"port": 443, "targetPort": 9443, "protocol": "TCP"}], "selector": labels("controller")}
    return [
        *crds(ns),
        frr_k8s(),
        *accounts(ns),
        *programs(ns, peers, vips),
        obj("v1", "Service", "metallb-webhook-service", ns, spec=service),
        obj("v1", "Secret", "metallb-webhook-cert", ns),
        obj("v1", "ConfigMap", "metallb-excludel2", ns, data={"excludel2.yaml": "announcedInterfacesToExclude: []\n"}),
        webhooks(ns),
    ]


def write_chart(directory, name, items):
    """Writes a chart of these objects and returns its directory. Only the release's name and the value speaker.updateStrategy have an effect."""
    text = "".join(f"---\n{json.dumps(item)}\n" for item in items)
    text = text.replace('"updateStrategy": {"type": "RollingUpdate"}', '"updateStrategy": {{ toJson .Values.speaker.updateStrategy }} ')
    text = re.sub(r'"metallb(?=[-:](controller|speaker|pod-lister|memberlist)")|(?<=/instance": )"metallb', '"{{ .Release.Name }}', text)
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text(f"apiVersion: v2\nname: {name}\nversion: {VERSION}\nappVersion: v{VERSION}\n")
    (directory / "values.yaml").write_text("speaker: {updateStrategy: {type: RollingUpdate}}\n")
    (directory / "templates" / "all.yaml").write_text(text)
    return directory


def write(directory, ns, peers, vips):
    """Writes MetalLB's chart and returns its directory."""
    return write_chart(directory, "metallb", objects(ns, peers, vips))
