"""The tables of `kubectl get`."""

import datetime
import re


def age(obj):
    created = datetime.datetime.fromisoformat(obj["metadata"]["creationTimestamp"].replace("Z", "+00:00"))
    seconds = int((datetime.datetime.now(datetime.timezone.utc) - created).total_seconds())
    for unit, size in ("d", 86400), ("h", 3600), ("m", 60):
        if seconds >= 2 * size:
            return f"{seconds // size}{unit}"
    return f"{seconds}s"


def _pod(obj):
    containers = obj["status"].get("containerStatuses") or []
    waiting = [container["state"]["waiting"].get("reason") for container in containers if "waiting" in container.get("state", {})]
    state = "Terminating" if obj["metadata"].get("deletionTimestamp") else next(filter(None, waiting), None)
    return {
        "Ready": f"{sum(container['ready'] for container in containers)}/{len(obj['spec']['containers'])}",
        "Status": state or obj["status"].get("phase", "Pending"),
        "Restarts": sum(container["restartCount"] for container in containers),
        "Age": age(obj),
        "IP": obj["status"].get("podIP", "<none>"),
        "Node": obj["spec"].get("nodeName", "<none>"),
    }


def _service(obj):
    spec, ingress = obj["spec"], (obj["status"].get("loadBalancer") or {}).get("ingress") or []
    placeholder = "<pending>" if spec["type"] == "LoadBalancer" else "<none>"
    node_ports = {port["port"]: f":{port['nodePort']}" for port in spec.get("ports") or [] if "nodePort" in port}
    return {
        "Type": spec["type"],
        "Cluster-IP": spec.get("clusterIP", "<none>"),
        "External-IP": ",".join(item["ip"] for item in ingress) or placeholder,
        "Port(s)": ",".join(f"{p['port']}{node_ports.get(p['port'], '')}/{p['protocol']}" for p in spec.get("ports") or []),
        "Age": age(obj),
    }


def _node(obj):
    ready = [item["status"] for item in obj["status"].get("conditions") or [] if item["type"] == "Ready"]
    info = obj["status"].get("nodeInfo") or {}
    return {
        "Status": "Ready" if ready == ["True"] else "NotReady",
        "Roles": "<none>",
        "Age": age(obj),
        "Version": info.get("kubeletVersion", ""),
    }


def _deployment(obj):
    status = obj["status"]
    return {
        "Ready": f"{status.get('readyReplicas', 0)}/{obj['spec'].get('replicas', 1)}",
        "Up-to-date": status.get("updatedReplicas", 0),
        "Available": status.get("availableReplicas", 0),
        "Age": age(obj),
    }


def _daemonset(obj):
    status = obj["status"]
    return {
        "Desired": status.get("desiredNumberScheduled", 0),
        "Ready": status.get("numberReady", 0),
        "Up-to-date": status.get("updatedNumberScheduled", 0),
        "Age": age(obj),
    }


def _event(obj):
    involved = obj.get("involvedObject") or {}
    return {
        "Type": obj.get("type", ""),
        "Reason": obj.get("reason", ""),
        "Object": f"{involved.get('kind', '').lower()}/{involved.get('name', '')}",
        "Message": obj.get("message", ""),
    }


CELLS = {
    "pods": _pod,
    "services": _service,
    "nodes": _node,
    "deployments": _deployment,
    "daemonsets": _daemonset,
    "events": _event,
}
WIDE = ("IP", "Node")


def _json_path(obj, path):
    """Evaluates a CRD's jsonPath. Supports fields and the filter `[?(@.type=='X')]`."""
    for field, kind in re.findall(r"\.(\w+)(?:\[\?\(@\.type=='(\w+)'\)\])?", path):
        obj = (obj or {}).get(field)
        if kind:
            obj = next((item for item in obj or [] if item["type"] == kind), None)
    return obj


def _custom(resource):
    def cells(obj):
        found = {name: _json_path(obj, path) for name, path in resource.columns if path != ".metadata.creationTimestamp"}
        return {**found, "Age": age(obj)}

    return cells


def table(resource, objects, version):
    """Returns the objects as a meta.k8s.io/v1 Table. `version` becomes the Table's resourceVersion."""
    cells = CELLS.get(resource.plural) or _custom(resource)
    rows = [{"Name": obj["metadata"]["name"], **cells(obj)} for obj in objects]
    names = list(rows[0]) if rows else ["Name"]
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": {"resourceVersion": str(version)},
        "columnDefinitions": [
            {"name": name, "type": "string", "format": "", "description": "", "priority": int(name in WIDE)}
            for name in names
        ],
        "rows": [
            {
                "cells": list(row.values()),
                "object": {"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": obj["metadata"]},
            }
            for row, obj in zip(rows, objects)
        ],
    }
