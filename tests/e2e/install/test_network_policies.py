# SPDX-License-Identifier: Apache-2.0
"""Installations in a namespace that denies all traffic by default."""

import concurrent.futures
import threading

import pytest

from tests.e2e.cli.migration_guide import documented
from tests.e2e.install.bare import addresses, bare_fixture, custom, service  # noqa: F401
from tests.e2e.install.chart_lab import cluster_fixture, is_registered, shell  # noqa: F401
from tests.e2e.lab import SYSTEM, repeat_write
from tests.helm.chart import requires_helm

KUBECTL = f"kubectl -n {SYSTEM}"
APPLY = "kubectl apply -k config/default"
HELM = f"helm upgrade --install metallb config/helm -n {SYSTEM}"
WAIT = "timeout 120 kubectl-metallb wait"


def policy(name, labels, **ports):
    spec = {"podSelector": {"matchLabels": labels}, "policyTypes": [direction.title() for direction in ports]}
    spec |= {direction: [{"ports": [{"port": port}]} for port in allowed] for direction, allowed in ports.items()}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name, "namespace": SYSTEM}, "spec": spec}


def allowed_ports(policies, pod, direction):
    """Yields the ports that the policies allow for an isolated pod. Supports only the selectors that these tests use."""
    labels = pod["metadata"]["labels"]
    names = {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0].get("ports", [])}
    for spec in (item["spec"] for item in policies):
        selector = spec["podSelector"]
        if (direction.title() in spec["policyTypes"] and selector.get("matchLabels", {}).items() <= labels.items()
                and all(labels.get(term["key"]) in term["values"] for term in selector.get("matchExpressions", []))):
            ports = [entry["port"] for rule in spec.get(direction, []) for entry in rule["ports"]]
            yield from (names.get(port, port) for port in ports if isinstance(port, int) or port in names)


def ruleset(cluster):
    """Translates the policies to nftables rules. They also apply to established TCP connections."""
    policies = cluster.api.list("NetworkPolicy", SYSTEM)
    accepted = "".join(
        f"ip {side} {pod['status']['podIP']} tcp dport {port} accept; "
        for pod in cluster.api.list("Pod", SYSTEM) if pod["status"].get("podIP")
        for side, direction in (("saddr", "egress"), ("daddr", "ingress")) for port in allowed_ports(policies, pod, direction))
    chain = f"type filter hook forward priority -5; {accepted} meta l4proto tcp ct direction original drop;"
    return f"table ip policies; flush table ip policies; table ip policies {{ chain forward {{ {chain} }}; }}"


@pytest.fixture(autouse=True)
def default_deny(cluster):
    """Enforces the policies, because the test cluster has no CNI plugin."""
    stop = threading.Event()

    def nft(text):
        for node in cluster.nodes:
            node.ns.run(["nft", text])
        return text

    def enforce(applied):
        while not stop.wait(0.3):
            if (text := ruleset(cluster)) != applied:
                applied = nft(text)

    cluster.kubectl("create", "namespace", SYSTEM)
    cluster.apply(policy("deny-all", {}, ingress=[], egress=[]))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        enforcer = pool.submit(enforce, nft(ruleset(cluster)))
        yield
        stop.set()
    nft("delete table ip policies")
    enforcer.result()


def assert_allocates(cluster, number):
    """Creates a pool, which needs the webhook server, and a Service, which needs the operator."""
    shell(cluster, WAIT)
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    repeat_write(lambda: custom(cluster, "IPAddressPool", f"pool{number}", {"addresses": [f"192.0.2.{number}/32"]}))
    service(cluster, f"web{number}")
    assert cluster.wait_for(lambda: addresses(cluster, f"web{number}"), 60, "an IP") == [f"192.0.2.{number}"]


def replace_pods(cluster):
    shell(cluster, f"{KUBECTL} delete pods -l 'component in (controller, webhook-server)'")


def test_manifest_keeps_the_exception_for_metallb(cluster):
    cluster.apply(policy("controller", {"app": "metallb", "component": "controller"}, ingress=[9120, 9443], egress=[6443]))
    original = cluster.api.list("NetworkPolicy", SYSTEM)
    shell(cluster, APPLY)
    assert_allocates(cluster, 1)
    shell(cluster, APPLY)
    replace_pods(cluster)
    assert_allocates(cluster, 2)
    heading = "Roll back to MetalLB's manifests"
    for line in *documented(heading, 1), f"{KUBECTL} delete pods -l component=speaker", *documented(heading, 4, 5):
        shell(cluster, line)
    assert cluster.api.list("NetworkPolicy", SYSTEM) == original


@requires_helm()
def test_chart_makes_the_exception_of_metallbs_chart(cluster):
    shell(cluster, f"{HELM} --set networkpolicies.enabled=true")
    assert_allocates(cluster, 1)
    shell(cluster, f"{HELM} --reset-then-reuse-values --set networkpolicies.defaultDeny=true")
    replace_pods(cluster)
    assert_allocates(cluster, 2)


def test_default_installation_needs_an_exception(cluster):
    """`wait` notices the operator's loss of the API server while its pods are still ready and its Lease is valid."""
    exception = policy("api-server", {"app": "metallb"}, egress=[6443])
    cluster.apply(exception)
    shell(cluster, APPLY)
    assert_allocates(cluster, 1)
    cluster.api.delete("NetworkPolicy", "api-server", SYSTEM)
    cluster.wait_for(lambda: not any("dport 6443" in node.ns.run(["nft", "list table ip policies"]).stdout for node in cluster.nodes),
                     30, "egress to be denied")
    assert "waiting for a ready operator" in shell(cluster, "! timeout 8 kubectl-metallb wait 2>&1")
    cluster.wait_for(lambda: "NetworkPolicies" in shell(cluster, "kubectl-metallb status || true"), 60, "the advice", interval=1)
    cluster.apply(exception)
    assert_allocates(cluster, 2)
