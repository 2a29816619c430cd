# SPDX-License-Identifier: Apache-2.0
"""Object builders and wait helpers for the test harness's own tests."""


def ready(pod):
    conditions = pod.get("status", {}).get("conditions") or []
    return any(item["type"] == "Ready" and item["status"] == "True" for item in conditions)


def deployment(name, replicas=3, **container):
    container = {
        "name": name,
        "image": "backend",
        "readinessProbe": {"httpGet": {"path": "/healthz", "port": 8080}, "periodSeconds": 1},
        **container,
    }
    template = {
        "metadata": {"labels": {"app": name}},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [container]},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template},
    }


def daemon_set(name, **container):
    """Returns a DaemonSet with a backend on every node."""
    obj = deployment(name, **{"readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 5}, **container})
    del obj["spec"]["replicas"]
    return {**obj, "kind": "DaemonSet"}


def service(name, **spec):
    desired = {"type": "LoadBalancer", "selector": {"app": name}, "ports": [{"port": 80, "targetPort": 8080}]}
    meta = {"name": name, "namespace": "default"}
    return {"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": {**desired, **spec}}


def pod(name, script, node=None, **spec):
    """Returns a Pod that runs a shell script with the host's binaries."""
    container = {"name": "main", "image": "machine", "command": ["/bin/sh", "-c", script]}
    container.update(spec.pop("container", {}))
    desired = {"containers": [container], "terminationGracePeriodSeconds": 1, "restartPolicy": "Never", **spec}
    if node:
        desired["nodeName"] = node
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "labels": {"app": name}},
        "spec": desired,
    }


def wait_ready(cluster, name, count, timeout=20):
    """Waits until exactly `count` Pods with the label app=`name` are Ready, and returns those Pods."""

    def found():
        pods = [item for item in cluster.pods("default", app=name) if ready(item)]
        return pods if len(pods) == count else None

    return cluster.wait_for(found, timeout, f"{count} Pods of {name} Ready")


def wait_phase(cluster, name, phase, timeout=20):
    def found():
        obj = cluster.get("Pod", name, "default")
        return obj if obj and obj["status"].get("phase") == phase else None

    return cluster.wait_for(found, timeout, f"Pod {name} {phase}")


def run_script(cluster, name, script, **spec):
    """Runs a script in a Pod to completion and returns its output."""
    cluster.api.create(pod(name, script, **spec))
    try:
        node = wait_phase(cluster, name, "Succeeded")["spec"]["nodeName"]
        # Another node may still have the log of an earlier Pod of this name.
        return next(text for key, text in cluster.log("default", name).items() if key.startswith(f"{node}/"))
    finally:
        cluster.api.delete("Pod", name, "default")


def publish(cluster, name, addresses, node):
    """Publishes VIPs without MetalLB: sets the Service status and the client's neighbor entries."""
    ingress = [{"ip": address} for address in addresses]
    cluster.api.patch("Service", name, {"status": {"loadBalancer": {"ingress": ingress}}}, "default", "status")
    set_neighbors(cluster, addresses, node)


def set_neighbors(cluster, addresses, node):
    """Adds static neighbor entries on the client that map the addresses to a node."""
    mac = node.mac
    prefix = {address: "-6 " if ":" in address else "" for address in addresses}
    cluster.client().ns.ip(*(f"{flag}neigh replace {a} lladdr {mac} dev eth0" for a, flag in prefix.items()))


def remove(cluster, *names):
    for name in names:
        cluster.api.delete("Service", name, "default")
        cluster.api.delete("Deployment", name, "default")
        cluster.api.delete("Pod", name, "default")
    cluster.wait_for(
        lambda: not any(cluster.pods("default", app=name) for name in names), 30, f"deletion of the pods of {names}"
    )


def wait_established(cluster, *crds):
    """Waits for the CRDs that kubectl's arguments `crds` select. kubectl cannot wait for a condition until a CRD has one."""
    for condition in "jsonpath={.status.acceptedNames.listKind}", "condition=Established":
        cluster.kubectl("wait", f"--for={condition}", *crds)
