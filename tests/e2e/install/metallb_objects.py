"""Lists the objects of a MetalLB installation."""


from tests.e2e.lab import SYSTEM
from tests.helm import metallb

TOLERATION = {"key": "dedicated", "operator": "Exists"}


def metallb_objects(cluster, vips):
    """Yields the objects of MetalLB's manifest, with a toleration and an excluded interface added."""
    def obj(version, kind, name, **rest):
        return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}, **rest}

    yield from metallb.crds(SYSTEM)
    for program, kind, role in (
        ("controller", "Role", "controller"), ("controller", "ClusterRole", "metallb-system:controller"),
        ("speaker", "Role", "pod-lister"), ("speaker", "ClusterRole", "metallb-system:speaker"),
    ):
        yield obj(metallb.RBAC, kind, role, rules=[{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}])
        yield obj(metallb.RBAC, f"{kind}Binding", role, roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": role},
                  subjects=[{"kind": "ServiceAccount", "name": program, "namespace": SYSTEM}])
    yield obj("v1", "Secret", "metallb-webhook-cert")
    yield obj("v1", "ConfigMap", "metallb-excludel2", data={"excludel2.yaml": "announcedInterfacesToExclude: ['^lo$', '^storage0$']"})
    yield obj("v1", "Service", "metallb-webhook-service",
              spec={"ports": [{"port": 443, "targetPort": 9443}], "selector": {"component": "controller"}})
    yield metallb.webhooks(SYSTEM)
    for of_chart in metallb.programs(SYSTEM, [str(plan.ip4) for plan in cluster.node_plans], vips):
        pod = of_chart["spec"]["template"]["spec"]
        name = pod["serviceAccountName"] = pod["containers"][0]["name"]
        if name == "speaker":
            pod.update(tolerations=[TOLERATION], volumes=[{"name": "memberlist", "secret": {"secretName": "memberlist"}}])
            pod["containers"][0]["env"].append({"name": "METALLB_ML_LABELS", "value": "app=metallb,component=speaker"})
        else:
            pod["containers"][0]["env"] = [{"name": "METALLB_ML_SECRET_NAME", "value": "memberlist"}]
        labels = {"app": "metallb", "component": name}
        yield obj("v1", "ServiceAccount", name)
        yield obj("apps/v1", of_chart["kind"], name,
                  spec={"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}})
