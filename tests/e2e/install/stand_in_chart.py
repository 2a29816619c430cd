# SPDX-License-Identifier: Apache-2.0
"""Generates a stand-in for MetalLB's chart with BGP, which by default bundles frr-k8s. fake_frr_k8s.py has the programs."""

import base64
import json

from tests.e2e.lab import SYSTEM
from tests.helm import chart, metallb

NAME, SERVICE, CERT = "metallb-frr-k8s", "frr-k8s-webhook-service", "frr-k8s-webhook-server-cert"
LABELS = {"app.kubernetes.io/name": "frr-k8s", "app.kubernetes.io/instance": "metallb"}
RESOURCE = {"apiGroups": ["frrk8s.metallb.io"], "resources": ["frrconfigurations"]}


def _obj(version, kind, name, **rest):
    """Like the real subchart, omits the namespace."""
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": LABELS}, **rest}


def _container(program, **variables):
    env = [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in (("NODE", "spec.nodeName"), ("HOST", "status.hostIP"))]
    env += [{"name": name, "value": value} for name, value in variables.items()]
    return {"name": program, "image": "frr-k8s", "args": [program], "env": env}


def _workload(kind, name, component, container, **pod):
    labels = {**LABELS, "app.kubernetes.io/component": component}
    probe = {"exec": {"command": ["test", "-e", "/tmp/ready"]}, "initialDelaySeconds": 10, "periodSeconds": 2, "timeoutSeconds": 5}
    pod.update(serviceAccountName=NAME, terminationGracePeriodSeconds=0, containers=[{**container, "readinessProbe": probe}])
    return _obj("apps/v1", kind, name, spec={"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}})


def _subchart(pki):
    def encoded(name):
        return base64.b64encode(pki.path(name).read_bytes()).decode()

    pki.issue(NAME, SERVICE, [f"{SERVICE}.{SYSTEM}.svc"])
    yield metallb.frr_k8s()
    yield _obj("v1", "ServiceAccount", NAME)
    yield _obj(metallb.RBAC, "ClusterRole", NAME, rules=[{**RESOURCE, "verbs": ["list"]}])
    yield _obj(metallb.RBAC, "ClusterRoleBinding", NAME, roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": NAME},
               subjects=[{"kind": "ServiceAccount", "name": NAME, "namespace": SYSTEM}])
    yield _workload("DaemonSet", NAME, "frr-k8s", {**_container("daemon"), "securityContext": {"capabilities": {"add": ["NET_ADMIN"]}}}, hostNetwork=True)
    yield _obj("v1", "Secret", CERT, data={"tls.crt": encoded(f"{NAME}.crt"), "tls.key": encoded(f"{NAME}.key")})
    server = {**_container("webhook"), "volumeMounts": [{"name": "cert", "mountPath": "/cert"}]}
    yield _workload("Deployment", f"{NAME}-statuscleaner", "statuscleaner", server, volumes=[{"name": "cert", "secret": {"secretName": CERT}}])
    yield _obj("v1", "Service", SERVICE, spec={"ports": [{"port": 443, "targetPort": 9443}], "selector": {"app.kubernetes.io/component": "statuscleaner"}})
    webhook = {"name": "frrconfigurationsvalidationwebhook.metallb.io", "sideEffects": "None", "admissionReviewVersions": ["v1"],
               "clientConfig": {"service": {"name": SERVICE, "namespace": SYSTEM}, "caBundle": encoded("ca.crt")},
               "rules": [{**RESOURCE, "apiVersions": ["v1beta1"], "operations": ["CREATE", "UPDATE"]}]}
    yield _obj("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "frr-k8s-validating-webhook-configuration", webhooks=[webhook])


def sidecar(specs):
    """Returns a container for the speaker's pod that runs the BGP sessions, which thus end with the pod."""
    return {**_container("sidecar", SPECS=json.dumps(specs)), "securityContext": {"capabilities": {"add": ["NET_ADMIN"]}}}


def write(directory, cluster, layer2_vips, specs, native=False):
    """Writes the chart and returns its directory. `specs` has the spec of each node's FRRConfiguration, and is empty without BGPPeers.

    With `native`, the speakers have these sessions themselves, and there is no frr-k8s.
    """
    objects = chart.by_name(metallb.objects(SYSTEM, [str(plan.ip4) for plan in cluster.node_plans], layer2_vips))
    del objects["CustomResourceDefinition", "frrconfigurations.frrk8s.metallb.io"]
    objects["ClusterRole", "metallb:speaker"]["rules"].append({**RESOURCE, "verbs": ["list", "create"]})
    # The controller serves no webhook, but the tests create BGPPeers.
    objects["ValidatingWebhookConfiguration", "metallb-webhook-configuration"]["webhooks"][0]["failurePolicy"] = "Ignore"
    if native:
        chart.pod(objects, "speaker")["containers"].append(sidecar(specs))
        return metallb.write_chart(directory, "metallb", objects.values())
    chart.container(objects, "speaker")["env"].append({"name": "METALLB_BGP_TYPE", "value": "frr-k8s"})
    if specs:
        chart.pod(objects, "speaker")["containers"].append(_container("writer", SPECS=json.dumps(specs)))
    metallb.write_chart(directory / "charts/frr-k8s", "frr-k8s", _subchart(cluster.pki))
    return metallb.write_chart(directory, "metallb", objects.values())
