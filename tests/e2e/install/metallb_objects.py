# SPDX-License-Identifier: Apache-2.0
"""Lists the objects of a MetalLB installation, and installs them."""

import json

from tests.cluster.workloads import wait_established
from tests.e2e.cli.migration_guide import run_with_release_files
from tests.e2e.install.bare import ROOT, custom, service, workload
from tests.e2e.lab import SYSTEM, pod_ready
from tests.helm import metallb

TOLERATION = {"key": "dedicated", "operator": "Exists"}


def metallb_objects(node_ips, vips, speaker_env=()):
    """Yields the objects of MetalLB's manifest, with a toleration, an excluded interface and `speaker_env` added."""
    def obj(version, kind, name, **rest):
        return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}, **rest}

    yield from metallb.crds(SYSTEM)
    for program, kind, role in (
        ("controller", "Role", "controller"), ("controller", "ClusterRole", "metallb-system:controller"),
        ("speaker", "Role", "pod-lister"), ("speaker", "ClusterRole", "metallb-system:speaker"),
    ):
        rules = metallb.speaker_rules(kind) if program == "speaker" else [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}]
        yield obj(metallb.RBAC, kind, role, rules=rules)
        yield obj(metallb.RBAC, f"{kind}Binding", role, roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role},
                  subjects=[{"kind": "ServiceAccount", "name": program, "namespace": SYSTEM}])
    yield obj("v1", "Secret", "metallb-webhook-cert")
    yield obj("v1", "ConfigMap", "metallb-excludel2", data={"excludel2.yaml": "announcedInterfacesToExclude: ['^lo$', '^storage0$']"})
    yield obj("v1", "Service", "metallb-webhook-service",
              spec={"ports": [{"port": 443, "targetPort": 9443}], "selector": {"component": "controller"}})
    yield metallb.webhooks(SYSTEM)
    for of_chart in metallb.programs(SYSTEM, node_ips, vips):
        pod = of_chart["spec"]["template"]["spec"]
        name = pod["serviceAccountName"] = pod["containers"][0]["name"]
        if name == "speaker":
            pod.update(tolerations=[TOLERATION], volumes=[{"name": "memberlist", "secret": {"secretName": "memberlist"}}])
            pod["containers"][0]["env"] += [{"name": "METALLB_ML_LABELS", "value": "app=metallb,component=speaker"}, *speaker_env]
        else:
            pod["containers"][0]["env"] = [{"name": "METALLB_ML_SECRET_NAME", "value": "memberlist"}]
        labels = {"app": "metallb", "component": name}
        yield obj("v1", "ServiceAccount", name)
        yield obj("apps/v1", of_chart["kind"], name, metadata={"name": name, "namespace": SYSTEM, "labels": labels},
                  spec={"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}})


def install_metallb(cluster, vips, speaker_env=()):
    """Installs MetalLB with a pool and one Service per VIP. Returns its manifest as {file name: text}."""
    node_ips = [plan.ip4 for plan in cluster.node_plans]
    files = {"metallb-native.yaml": "".join(f"---\n{json.dumps(item)}\n" for item in metallb_objects(node_ips, vips, speaker_env))}
    cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
    run_with_release_files(cluster, ["kubectl apply -f metallb-native.yaml"], files)
    wait_established(cluster, "crd", "--all")
    # MetalLB's controller creates the Secret with this owner, so the Secret is deleted with the Deployment.
    uid = cluster.get("Deployment", "controller", SYSTEM)["metadata"]["uid"]
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "controller", "uid": uid}
    meta = {"name": "memberlist", "namespace": SYSTEM, "ownerReferences": [owner]}
    cluster.api.create({"apiVersion": "v1", "kind": "Secret", "metadata": meta, "stringData": {"secretkey": "MetalLB's key, which is longer than an AES key"}})
    custom(cluster, "IPAddressPool", "old", {"addresses": [f"{vips[0]}-{vips[-1]}", cluster.plan.pool4(32, 16)]})
    custom(cluster, "L2Advertisement", "old", {})
    workload(cluster, "web")
    for i, address in enumerate(vips):
        service(cluster, f"old-{i}", address)
    return files


def speakers(cluster, image):
    """Returns {node: pod name} for the Ready speakers whose image name contains `image`."""
    pods = [pod for pod in cluster.pods(SYSTEM, component="speaker") if pod_ready(pod)]
    return {pod["spec"]["nodeName"]: pod["metadata"]["name"] for pod in pods if image in pod["spec"]["containers"][0]["image"]}
