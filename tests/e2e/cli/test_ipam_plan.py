# SPDX-License-Identifier: Apache-2.0
"""`kubectl metallb plan --cluster` and `why` agree with the running operator and speakers."""

import json
import random
import subprocess

from tests.e2e.cli.plugin import PROGRAM, why
from tests.e2e.lab import SYSTEM, ingress_of
from tests.e2e.layer2.announcements import EXCLUDE


def plan(lab, *args, stdin=None):
    command = [PROGRAM, "plan", "--cluster", "--kubeconfig", lab.cluster.kubeconfig, "-o", "json", *args]
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=60, check=True)
    assert result.stderr == ""
    report = json.loads(result.stdout)
    return {s["name"]: s for s in report["services"] if s["namespace"] == lab.namespace}


def test_plan_agrees_with_the_cluster(lab):
    lab.pool()
    lab.l2()
    lab.backend("web")
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address)
    planned = plan(lab)["web"]
    assert planned["addresses"] == [address]
    assert planned["pool"] == "pool"
    assert [(x["address"], x["node"], x["interfaces"]) for x in planned["layer2"]] == [(address, owner.name, "all")]


def test_plan_overlays_files_on_the_cluster(lab):
    lab.pool()
    lab.service("held")
    (assigned,) = lab.wait_addresses("held")
    waiting = lab.service_object("waiting", ipFamilies=["IPv4"], clusterIP="10.96.200.9", clusterIPs=["10.96.200.9"])
    planned = plan(lab, "-", stdin=json.dumps(waiting))
    assert planned["held"]["addresses"] == [assigned]
    assert len(planned["waiting"]["addresses"]) == 1 and planned["waiting"]["addresses"] != [assigned]


def edit_as_planned(lab, **spec):
    """Previews an edit of the pool, applies it, and checks that the operator ends with the predicted IPs. Returns those IPs."""

    def allocated():
        return {item["metadata"]["name"]: ingress_of(item) for item in lab.api.list("Service", lab.namespace)}

    planned = {name: item["addresses"] for name, item in plan(lab, "-", stdin=json.dumps(system("IPAddressPool", "pool", **spec))).items()}
    lab.api.patch("IPAddressPool", "pool", {"spec": spec}, SYSTEM)
    lab.wait(lambda: allocated() == planned, 20, f"the IPs {planned}")
    # The prediction may be only an intermediate state. The operator reconciles a new Service after those that are queued.
    for name in "marker1", "marker2":
        lab.service(name, {"metallb.io/address-pool": "absent"})
        wait_reconciled(lab, name)
        lab.api.delete("Service", name, lab.namespace)
    assert allocated() == planned
    return planned


def wait_reconciled(lab, name):
    lab.wait(lambda: lab.get(name)["status"].get("conditions"), 20, f"the condition of {name}")


def test_plan_predicts_random_pool_edits(lab):
    """Each edit renumbers one family. No released IP stays in the pool, so the order of the operator's writes does not matter."""
    rng, families = random.Random(1), (lab.cluster.plan.pool4, lab.cluster.plan.pool6)
    ranges = [family(0, 3) for family in families]
    lab.pool(addresses=ranges)
    for number in range(6):
        lab.service(f"s{number}", ipFamilies=[rng.choice(["IPv4", "IPv6"])], ipFamilyPolicy=rng.choice(["SingleStack", *2 * ["PreferDualStack"]]))
        wait_reconciled(lab, f"s{number}")
    counts = set()
    for step in range(1, 9):
        family = rng.randrange(2)
        ranges[family] = families[family](16 * step, rng.randint(1, 6))
        counts |= set(map(len, edit_as_planned(lab, addresses=ranges).values()))
    assert counts == {0, 1, 2}


def test_plan_predicts_a_second_reconciliation(lab):
    """The older Service loses its IP, and is pending until the other Service has released the only remaining IP."""
    lab.pool(addresses=[lab.cluster.plan.pool4(0, 2)])
    for name in "first", "second":
        lab.service(name)
        (address,) = lab.wait_addresses(name)
    lab.api.patch("Service", "first", {"metadata": {"labels": {"tier": "gold"}}}, lab.namespace)
    planned = edit_as_planned(lab, addresses=[f"{address}/32"], serviceAllocation={"serviceSelectors": [{"matchLabels": {"tier": "gold"}}]})
    assert planned == {"first": [address], "second": []}


def test_services_that_share_an_address_are_elected_together():
    """A shared IP has one owner. If no node can serve all of its Services, the oldest Service takes precedence."""
    ready = {"a": ["node1", "node2"], "b": ["node2", "node3"]}
    assert owners(ready) == {"a": ("node2", True), "b": ("node2", True)}
    disjoint = {"a": ["node1"], "b": ["node3"]}
    assert owners(disjoint) == {"a": ("node1", False), "b": ("node1", False)}
    alone = {"a": ["node1"]}
    assert owners(alone) == {"a": ("node1", None)}
    result = offline(manifests(ready))
    assert "    layer 2: elected together with default/b\n" in result.stdout
    result = offline(manifests(disjoint))
    assert "    layer 2: no node can also serve default/b; the oldest Service takes precedence\n" in result.stdout


def test_ips_from_two_pools():
    """Each IP uses its own pool's advertisements. An unannounced IP is listed with the reason."""
    pools = {"four": "192.168.1.0/24", "six": "2001:db8::/64"}
    objects = [item for item in manifests({"a": ["node1"]}) if item["kind"] in ("Node", "Service", "EndpointSlice")]
    for item in objects:
        if item["kind"] == "Service":
            item["spec"].update(externalTrafficPolicy="Cluster", ipFamilyPolicy="RequireDualStack")
    for name, addresses in pools.items():
        objects.append(system("IPAddressPool", name, addresses=[addresses]))
    result = offline([*objects, system("L2Advertisement", "all")], "-o", "json")
    (planned,) = json.loads(result.stdout)["services"]
    assert planned["addresses"] == ["192.168.1.0", "2001:db8::"] and planned["unannounced"] == []
    assert len({item["node"] for item in planned["layer2"]}) == 1 and len(planned["layer2"]) == 2
    result = offline([*objects, system("L2Advertisement", "one", ipAddressPools=["four"])])
    assert "    not announced by any node: 2001:db8::\n" in result.stdout
    assert "2001:db8::: no advertisement selects this Service on this node" in result.stdout


def test_excluded_nodes_are_named():
    """kubeadm sets the exclude label on control plane nodes, so the reason must name the label."""
    objects = manifests({"a": ["node1"]})
    for item in objects:
        if item["kind"] == "Node":
            item["metadata"]["labels"] = {EXCLUDE: ""}
    assert f"    no layer 2: the node has the label {EXCLUDE} (node1, node2, node3)\n" in offline(objects).stdout


def test_namespaces_have_their_name_as_label():
    """`plan` adds the label kubernetes.io/metadata.name to Namespaces, as the API server does. Pools select on this
    label, but manifests rarely contain it.
    """
    objects = [item for item in manifests({"a": ["node1"]}) if item["kind"] != "IPAddressPool"]
    objects.append({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default"}})
    selectors = [{"matchLabels": {"kubernetes.io/metadata.name": "default"}}]
    pool = system("IPAddressPool", "p", addresses=["192.168.1.7/32"], serviceAllocation={"namespaceSelectors": selectors})
    (planned,) = json.loads(offline([*objects, pool], "-o", "json").stdout)["services"]
    assert planned["addresses"] == ["192.168.1.7"]


def system(kind, name, **spec):
    meta = {"name": name, "namespace": SYSTEM}
    return {"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": meta, "spec": spec}


def offline(objects, *args):
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    return subprocess.run([PROGRAM, "plan", "-", *args], input=text, capture_output=True, text=True, timeout=60, check=False)


def owners(ready):
    """Runs `plan` on manifests(ready). Returns {Service name: (owner node, the output's electedTogether field)}."""
    result = offline(manifests(ready), "-o", "json")
    assert result.returncode == 0, result.stderr
    return {s["name"]: (s["layer2"][0]["node"], s.get("electedTogether")) for s in json.loads(result.stdout)["services"]}


def manifests(ready):
    """Returns Services with externalTrafficPolicy Local that share one IP. `ready` maps each Service to the nodes with
    endpoints.
    """

    def obj(version, kind, name, namespace=None, **rest):
        meta = {"name": name, **({"namespace": namespace} if namespace else {}), **rest.pop("meta", {})}
        return {"apiVersion": version, "kind": kind, "metadata": meta, **rest}

    objects = [obj("v1", "Node", f"node{n}") for n in (1, 2, 3)]
    objects.append(obj("metallb.io/v1beta1", "IPAddressPool", "p", SYSTEM, spec={"addresses": ["192.168.1.240/32"]}))
    objects.append(obj("metallb.io/v1beta1", "L2Advertisement", "l", SYSTEM))
    for number, (name, nodes) in enumerate(ready.items()):
        spec = {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "ports": [{"port": 80 + number}]}
        spec["selector"] = {"app": "both"}
        meta = {"annotations": {"metallb.io/allow-shared-ip": "k"}}
        objects.append(obj("v1", "Service", name, "default", meta=meta, spec=spec))
        endpoints = [{"addresses": ["10.0.0.1"], "nodeName": n, "conditions": {"ready": True}} for n in nodes]
        meta = {"labels": {"kubernetes.io/service-name": name}}
        slice_ = obj("discovery.k8s.io/v1", "EndpointSlice", name, "default", meta=meta)
        objects.append({**slice_, "addressType": "IPv4", "endpoints": endpoints})
    return objects


def test_why_for_an_announced_service(lab):
    """The output gives the owner, its reported status, and why the other nodes do not announce."""
    lab.pool()
    lab.l2()
    lab.backend("web")
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address).name
    others = sorted(node.name for node in lab.cluster.nodes if node.name != owner)
    lab.wait(lambda: lab.api.list("ServiceL2Status", SYSTEM), 10, "the status")
    result = why(lab, "web", "-n", lab.namespace)
    assert (result.returncode, result.stderr) == (0, "")
    lines = result.stdout.splitlines()
    assert lines[:4] == [
        f"{lab.namespace}/web is announced",
        f"    address: {address} from pool pool",
        f"    layer 2: {address} by {owner} on the default interfaces",
        f"    layer 2: node {owner} reports announcing",
    ]
    assert f"    no layer 2 on other nodes: node {owner} is elected ({', '.join(others)})" in lines
    assert "no bgp" not in result.stdout
    report = json.loads(why(lab, f"{lab.namespace}/web", "-o", "json").stdout)
    assert [(by["node"], by["interfaces"]) for by in report["reported"]["announcedBy"]] == [(owner, [])]
    assert [item["node"] for item in report["layer2"]] == [owner]

    lab.api.patch("Service", "web", {"spec": {"selector": {"app": "wep"}}}, lab.namespace)
    lab.wait(lambda: "spec.selector matches no running pod" in " ".join(why(lab, "web", "-n", lab.namespace).stdout.split()), 30, "the cause")
    result = why(lab, "web", "-n", lab.namespace)
    assert result.returncode == 1 and result.stdout.startswith(f"{lab.namespace}/web is not announced\n")
    assert f"kubectl -n {lab.namespace} get pods -l app=wep " in " ".join(result.stdout.split())
    assert "    no bgp: no advertisement for the pool" in result.stdout


def test_a_node_without_a_speaker_is_no_candidate(lab):
    """The `plan` and `why` commands both report that the node cannot announce because it has no speaker."""
    lab.pool()
    lab.l2()
    lab.backend("web")
    lab.service("web")
    lab.wait_addresses("web")
    lab.wait(lambda: "reports announcing" in why(lab, "web", "-n", lab.namespace).stdout, 30, "the announcement")
    taints = [{"key": "metallb.io/test", "effect": "NoSchedule"}]
    lab.api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "bare"}, "spec": {"taints": taints}})
    try:
        for report in (json.loads(why(lab, "web", "-n", lab.namespace, "-o", "json").stdout), plan(lab)["web"]):
            assert report["layer2Reasons"]["the node has no Ready speaker"] == ["bare"]
            assert report["bgpReasons"]["the node has no Ready speaker"] == ["bare"]
            assert len(report["layer2"]) == 1
    finally:
        lab.api.delete("Node", "bare")


def test_why_for_a_service_without_an_ip(lab):
    """The output gives a reason for each pool, and explains Services that the operator does not manage."""
    lab.pool("small", ["192.0.2.7/32"])
    lab.pool("manual", ["192.0.2.8/32"], autoAssign=False)
    lab.l2()
    lab.service("first")
    lab.wait_addresses("first")
    lab.service("second")
    result = why(lab, "second", "-n", lab.namespace)
    assert result.returncode == 1
    reason = " ".join(result.stdout.split())
    assert "pool small: 1 of 1 IPv4 in use" in reason and "pool manual: autoAssign is false" in reason
    assert "    address: none\n" in result.stdout
    lab.service("inside", type="ClusterIP")
    result = why(lab, "inside", "-n", lab.namespace)
    assert (result.returncode, "is of type ClusterIP" in result.stdout) == (1, True)
    result = why(lab, "nothing", "-n", lab.namespace)
    assert (result.returncode, result.stderr) == (2, f"kubectl-metallb: Service {lab.namespace}/nothing not found\n")
    result = why(lab, "first", "-n", lab.namespace, "--lb-class", "other")
    assert (result.returncode, "this installation manages only Services with loadBalancerClass" in result.stdout) == (1, True)
    assert why(lab).returncode == 2


def test_pool_change_serves_allocated_services_first():
    """As in the operator, a Service that loses its IP to a pool change gets a new one before an older pending Service."""
    objects = manifests({"pending": ["node1"], "allocated": ["node1"]})
    for day, service in enumerate((item for item in objects if item["kind"] == "Service"), 1):
        service["metadata"].update(annotations={}, creationTimestamp=f"2026-01-0{day}T00:00:00Z")
    service["metadata"]["annotations"]["metallb.io/ip-allocated-from-pool"] = "p"
    service["status"] = {"loadBalancer": {"ingress": [{"ip": "192.168.2.1"}]}}
    planned = json.loads(offline(objects, "-o", "json").stdout)["services"]
    assert {s["name"]: s["addresses"] for s in planned} == {"allocated": ["192.168.1.240"], "pending": []}


def test_error_names_the_object_once():
    output = offline([system("IPAddressPool", "empty")]).stdout
    assert f"error: IPAddressPool {SYSTEM}/empty: spec.addresses: is required\n" in output


def test_why_reports_a_misspelled_annotation(lab):
    lab.pool()
    for name in ("web", "other"):
        lab.service(name, {"metallb.io/loadBalancerIP": "192.0.2.1"})
    lab.wait_addresses("web")
    output = why(lab, f"{lab.namespace}/web").stdout
    assert " ".join(output.split()).count("did you mean metallb.io/loadBalancerIPs?") == 1, output


def test_manifests_do_not_displace_existing_services(lab):
    """A reapplied Service keeps its IP, and a new Service ranks behind one that is already pending."""
    lab.pool(addresses=[lab.cluster.plan.pool4(0, 1)])
    lab.service("held")
    (address,) = lab.wait_addresses("held")
    lab.service("waiting")
    lab.wait_event("waiting", "AllocationFailed")
    files = [system("IPAddressPool", "pool", addresses=[lab.cluster.plan.pool4(0, 2)]), *map(lab.service_object, ("new", "held"))]
    planned = plan(lab, "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": files}))
    assert planned["held"]["addresses"] == [address]
    assert len(planned["waiting"]["addresses"]) == 1 and planned["new"]["addresses"] == []
