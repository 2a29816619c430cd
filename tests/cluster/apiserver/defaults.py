"""Server-side defaulting, limited to the fields that the demo uses."""

import base64
import ipaddress
import itertools

CLUSTER_IPS = {"IPv4": ipaddress.ip_network("10.96.0.0/16"), "IPv6": ipaddress.ip_network("fd00:96::/112")}
_numbers = itertools.count(1)


def _service(spec):
    number = next(_numbers)
    families = spec.get("ipFamilies") or ["IPv4"]
    if spec.get("ipFamilyPolicy", "SingleStack") != "SingleStack" and len(families) == 1:
        families = [*families, "IPv6" if families == ["IPv4"] else "IPv4"]
    cluster = ["None"] if spec.get("clusterIP") == "None" else [str(CLUSTER_IPS[f][number]) for f in families]
    policy = "SingleStack" if len(families) == 1 else "PreferDualStack"
    defaulted = {"type": "ClusterIP", "sessionAffinity": "None", "ipFamilyPolicy": policy, **spec}
    ports = [{"protocol": "TCP", "targetPort": port["port"], **port} for port in spec.get("ports") or []]
    if defaulted["type"] == "LoadBalancer":
        defaulted = {"allocateLoadBalancerNodePorts": True, **defaulted}
    if defaulted["type"] in ("LoadBalancer", "NodePort"):
        defaulted = {"externalTrafficPolicy": "Cluster", **defaulted}
        ports = [{"nodePort": 30000 + 16 * number + index, **port} for index, port in enumerate(ports)]
    return {**defaulted, "ipFamilies": families, "clusterIP": cluster[0], "clusterIPs": cluster, "ports": ports}


def fill(resource, obj):
    """Returns the object with defaults applied."""
    if resource.plural == "services":
        return {**obj, "spec": _service(obj["spec"])}
    if resource.plural == "deployments":
        return {**obj, "spec": {"replicas": 1, **obj["spec"]}}
    if resource.plural == "secrets" and "stringData" in obj:
        texts = {key: base64.b64encode(text.encode()).decode() for key, text in obj["stringData"].items()}
        return {**{k: v for k, v in obj.items() if k != "stringData"}, "data": {**(obj.get("data") or {}), **texts}}
    return obj
