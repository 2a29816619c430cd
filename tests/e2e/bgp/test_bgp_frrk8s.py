# SPDX-License-Identifier: Apache-2.0
"""The frr-k8s backends: each speaker writes its node's advertisements to an FRRConfiguration.

frr-k8s itself does not run. The tests install its CRD, including the defaults, and configure FRR from the objects.
"""

import base64
import pathlib
import time
import urllib.request

import pytest

from tests.cluster.kube import ApiError
from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    MY_ASN, POOL4, POOL6, host_prefix, paths, peer, replace_speaker, router_fixture, serve, set_backend, statuses,
)
from tests.e2e.bgp.bgp_traffic import set_withdraw
from tests.e2e.bgp.frrk8s import NodeFrr
from tests.e2e.bgp.frrk8s_lab import CRD, KIND, crd_apply, set_external, set_internal
from tests.e2e.cli.dashboard_server import dashboard
from tests.e2e.cli.status_output import cli, wait_output
from tests.e2e.lab import SYSTEM

OTHER = "frr-k8s-system"
CONFLICT = "conflicting neighbor"
WRITE_S = 2  # for the other speakers to write their objects after the first has


@pytest.fixture(scope="module")
def backend(cluster):
    """Switches the speakers to the frr-k8s backend without installing its CRD."""
    set_backend(cluster, "frr-k8s")
    yield cluster
    set_backend(cluster, "")
    cluster.api.delete("CustomResourceDefinition", CRD)


@pytest.fixture
def crd_installed(backend):
    crd_apply(backend)
    return backend


def specs(lab, namespace=SYSTEM):
    """Returns {node: spec} for all FRRConfigurations."""
    found = lab.api.list(KIND, namespace)
    return {item["metadata"]["name"].removeprefix("metallb-"): item["spec"] for item in found}


def wait_specs(lab, condition, what, namespace=SYSTEM, timeout=10):
    """Waits until every node has an FRRConfiguration that satisfies the condition. Returns {node: spec}."""

    def matching():
        found = specs(lab, namespace)
        names = {node.name for node in lab.cluster.nodes}
        return found if set(found) == names and all(map(condition, found.values())) else None

    return lab.wait(matching, timeout, what)


def neighbor_of(spec):
    (bgp_router,) = spec["bgp"]["routers"]
    (neighbor,) = bgp_router["neighbors"]
    return neighbor


def prefixes_of(spec):
    return [bgp_router.get("prefixes", []) for bgp_router in spec["bgp"]["routers"]]


def expected_spec(node, address, prefixes, neighbor, advertise):
    """Returns the spec as the API server stores it, with the CRD's defaults."""
    allowed = {"mode": "filtered", "prefixes": prefixes} if prefixes else {"mode": "filtered"}
    full_neighbor = {
        "asn": 65000,
        "address": address,
        "port": 179,
        "passwordSecret": {},
        "disableMP": False,
        "dualStackAddressFamily": False,
        "toAdvertise": {"allowed": allowed, **advertise},
        "toReceive": {"allowed": {"mode": "filtered"}},
        **neighbor,
    }
    bgp_router = {"asn": MY_ASN, "neighbors": [full_neighbor]}
    if prefixes:
        bgp_router["prefixes"] = prefixes
    return {
        "bgp": {"routers": [bgp_router]},
        "raw": {},
        "nodeSelector": {"matchLabels": {"kubernetes.io/hostname": node}},
    }


def peer_events(lab, reason):
    found = lab.api.list("Event", SYSTEM)
    return [e for e in found if e["reason"] == reason and e["involvedObject"].get("kind") == "BGPPeer"]


def test_missing_crd_is_reported(backend, lab):
    """Each node emits an Event on the BGPPeer, and recovers when the CRD is installed."""
    peer(lab, "192.0.2.1")

    def reported():
        messages = " ".join(e["message"] for e in peer_events(lab, "FRRConfigurationMissing"))
        return all(f'node "{node.name}": no BGP session: ' in messages for node in lab.cluster.nodes)

    lab.wait(reported, 20, "an Event from each node")
    text = lab.cluster.kubectl("describe", "bgppeer", "tor", "-n", SYSTEM)
    assert "install frr-k8s, or use the native or frr backend" in text
    lab.wait(lambda: "install frr-k8s, or set spec.bgpBackend" in degraded(lab), 20, "the Degraded condition")
    lines = [line for _, line in lab.log_lines("speaker-") if isinstance(line, dict)]
    assert any(line["msg"] == "failed to write FRRConfiguration" for line in lines)
    crd_apply(lab.cluster)
    found = wait_specs(lab, neighbor_of, "an object for each node", timeout=50)
    for node, spec in found.items():
        assert spec == expected_spec(node, "192.0.2.1", [], {}, {})
    lab.wait(lambda: degraded(lab) == "", 20, "the Degraded condition to clear")


def degraded(lab):
    """Returns the message of the MetalLB resource's Degraded condition, or "" if it is not degraded."""
    conditions = lab.api.get("MetalLB", "metallb", SYSTEM).get("status", {}).get("conditions", [])
    return next((c["message"] for c in conditions if (c["type"], c["status"]) == ("Degraded", "True")), "")


def test_one_frrconfiguration_per_node(crd_installed, lab):
    """Each FRRConfiguration lists its node's prefixes, is restored after drift, and is deleted with the last peer."""
    peer(lab, "192.0.2.1", dualStackAddressFamily=True, holdTime="90s", connectTime="10s", sourceAddress="192.0.2.9")
    addresses = serve(lab, communities=["65000:77", "large:65000:1:7"], localPref=150)
    prefixes = sorted(map(host_prefix, addresses))
    timers = {"holdTime": "1m30s", "keepaliveTime": "30s", "connectTime": "10s"}
    fields = {**timers, "dualStackAddressFamily": True, "sourceaddress": "192.0.2.9"}
    advertise = {
        "withLocalPref": [{"localPref": 150, "prefixes": prefixes}],
        "withCommunity": [
            {"community": "65000:77", "prefixes": prefixes},
            {"community": "large:65000:1:7", "prefixes": prefixes},
        ],
    }

    def check(found):
        for node, spec in found.items():
            assert spec == expected_spec(node, "192.0.2.1", prefixes, fields, advertise)

    check(wait_specs(lab, lambda spec: prefixes_of(spec) == [prefixes], "the prefixes in each object"))
    settled = versions(lab)
    # Edits to the spec are reverted, and foreign labels are preserved.
    name = f"metallb-{lab.cluster.nodes[0].name}"
    lab.cluster.kubectl(
        *("patch", "frrconfiguration", name, "-n", SYSTEM, "--type=merge", "-p"),
        '{"metadata": {"labels": {"mine": "yes"}}, "spec": {"raw": {"rawConfig": "log stdout"}, "bgp": {"routers": []}}}',
    )
    check(wait_specs(lab, lambda spec: spec["raw"] == {} and prefixes_of(spec) == [prefixes], "the edit reverted"))
    assert lab.api.get(KIND, name, SYSTEM)["metadata"]["labels"] == {"mine": "yes"}
    lab.api.delete(KIND, name, SYSTEM)
    check(wait_specs(lab, lambda spec: prefixes_of(spec) == [prefixes], "the object recreated"))
    # Unchanged objects were not rewritten.
    assert {n: v for n, v in versions(lab).items() if n != name} == {n: v for n, v in settled.items() if n != name}
    # An excluded node keeps its session.
    last = lab.cluster.nodes[-1].name
    label = "node.kubernetes.io/exclude-from-external-load-balancers"
    lab.cluster.kubectl("label", "node", last, f"{label}=yes")
    try:
        lab.wait(lambda: prefixes_of(specs(lab)[last]) == [[]], 10, "no prefixes on an excluded node")
        assert neighbor_of(specs(lab)[last])["address"] == "192.0.2.1"
    finally:
        lab.cluster.kubectl("label", "node", last, f"{label}-")
    lab.api.delete("Service", "web", lab.namespace)
    wait_specs(lab, lambda spec: prefixes_of(spec) == [[]], "no prefixes without the Service")
    lab.api.delete("BGPPeer", "tor", SYSTEM)
    lab.wait(lambda: specs(lab) == {}, 10, "no objects without peers")


def versions(lab):
    found = lab.api.list(KIND, SYSTEM)
    return {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in found}


def test_peer_with_node_selector(crd_installed, lab):
    """Only nodes that have a session get an FRRConfiguration."""
    chosen = lab.cluster.nodes[1].name
    selector = {"matchLabels": {"kubernetes.io/hostname": chosen}}
    peer(lab, "192.0.2.1", nodeSelectors=[selector])
    lab.wait(lambda: set(specs(lab)) == {chosen}, 10, "an FRRConfiguration for the selected node only")
    time.sleep(WRITE_S)
    assert set(specs(lab)) == {chosen}


def test_withdraw_annotation_deletes_the_objects(crd_installed, lab):
    """The FRRConfigurations are deleted before the status objects. Removing the withdraw annotation restores the
    FRRConfigurations.
    """
    peer(lab, "192.0.2.1")
    serve(lab, [POOL4], "SingleStack")
    lab.wait(lambda: len(statuses(lab)) == 3, 10, "a ServiceBGPStatus for each node")
    set_withdraw(lab, "the test wants it")
    try:
        lab.wait(lambda: not statuses(lab), 10, "no status")
        assert specs(lab) == {}
    finally:
        set_withdraw(lab, None)
    wait_specs(lab, lambda spec: len(prefixes_of(spec)[0]) == 1, "the prefixes in each object again")


def test_frr_advertises_the_configured_routes(crd_installed, lab, router):
    """FRR runs on each node, configured from that node's FRRConfiguration. The router receives the expected routes."""
    tor = router()
    peer(lab, tor.machine.ip4, dualStackAddressFamily=True, connectTime="1s")
    addresses = serve(lab, (POOL4, POOL6), communities=["65000:77", "large:65000:1:7"], asPathPrepend=3)
    found = wait_specs(lab, lambda spec: len(prefixes_of(spec)[0]) == 2, "the prefixes in each object")
    daemons = []
    try:
        for number, node in enumerate(lab.cluster.nodes):
            frr = NodeFrr(node.ns, found[node.name], f"10.0.0.{number + 1}")
            daemons.append(frr)
            frr.start()
        for address in addresses:
            prefix = host_prefix(address)
            lab.wait(lambda: len(paths(tor, prefix)) == 3, 20, f"three paths for {prefix}: {daemons[0].logs()}")
            for path in paths(tor, prefix):
                assert path["aspath"]["string"].split() == [str(MY_ASN)] * 4
                assert path["community"]["list"] == ["65000:77"]
                assert path["largeCommunity"]["list"] == ["65000:1:7"]
    except TimeoutError as error:
        dumps = [frr.vtysh("show bgp summary", "show running-config") for frr in (tor, *daemons)]
        raise AssertionError("\n".join([str(error), *dumps])) from None
    finally:
        for frr in daemons:
            frr.close()


def test_ignored_attributes_are_named_and_not_shown_as_sent(crd_installed, lab):
    peer(lab, "192.0.2.1")
    serve(lab, [POOL4], "SingleStack", asPathPrepend=3, localPref=200, linkBandwidth="ReadyPods")
    wait_output(lab, ["doctor"], 1, "BGPAdvertisement routed: spec.linkBandwidth: is ignored")
    lab.wait(lambda: len(statuses(lab)) == 3, 30, "the routes")
    output = cli(lab.cluster, "why", f"{lab.namespace}/web")[1]
    assert "/32" in output and "asPathPrepend 3" in output and "localPref 200" not in output, output


def test_plugin_reports_the_session_states(crd_installed, lab):
    """The states are written here, in the form that frr-k8s 0.0.25 gives them."""
    crd, why = pathlib.Path(__file__).with_name("bgpsessionstates.yaml"), ["why", f"{lab.namespace}/web"]

    def report(state):
        lab.cluster.apply(*({"apiVersion": "frrk8s.metallb.io/v1beta1", "kind": "BGPSessionState", "metadata": {"name": node.name, "namespace": SYSTEM},
                             "status": {"node": node.name, "peer": "192.0.2.1", "bgpStatus": state, "bfdStatus": "N/A"}} for node in lab.cluster.nodes))

    peer(lab, "192.0.2.1")
    serve(lab, [POOL4], "SingleStack")
    wait_output(lab, ["status"], 0, "BGP 3 sessions not checked", "3 nodes to BGP peer tor")
    wait_output(lab, why, 0, "BGPPeer tor: session not checked on node1, node2, node3")
    lab.cluster.kubectl("apply", "-f", crd)
    try:
        lab.cluster.kubectl("wait", "--for=condition=Established", "-f", crd)
        report("Active")
        assert lab.cluster.kubectl("get", "bgpsessionstates", "-A").count(SYSTEM) == 3
        for command in ["status"], ["doctor"], why:
            wait_output(lab, command, 1, "BGPPeer tor: session down on node1, node2, node3: frr-k8s reports the state Active", "is not announced")
        report("Established")
        wait_output(lab, ["status"], 0, "BGP 3 of 3 sessions up")
        wait_output(lab, why, 0, "/32 to tor from node1, node2, node3")
    finally:
        lab.cluster.kubectl("delete", "-f", crd)


def test_failing_frr_k8s_in_another_namespace_is_an_outage(crd_installed, lab):
    """The DaemonSet has the labels of frr-k8s's chart, and its pods keep exiting. A running watch follows the change of the namespace."""
    namespace, labels = f"{lab.namespace}-frr", {"app.kubernetes.io/name": "frr-k8s", "app.kubernetes.io/component": "frr-k8s"}
    pod = {"hostNetwork": True, "terminationGracePeriodSeconds": 0, "containers": [{"name": "frr", "image": "machine", "command": ["/bin/false"]}]}
    failure = "BGPPeer tor: session down on node1, node2, node3: the frr-k8s pod is not Ready"
    peer(lab, "192.0.2.1")
    serve(lab, [POOL4], "SingleStack")
    lab.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}},
                      {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "frr-k8s", "namespace": namespace, "labels": labels},
                       "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}})
    wait_output(lab, ["status"], 0, "BGP 3 sessions not checked")
    try:
        with dashboard(lab.cluster.kubeconfig) as url:
            set_external(lab.cluster, namespace)
            for command in ["status"], ["doctor"], ["why", f"{lab.namespace}/web"]:
                wait_output(lab, command, 1, failure, "is not announced")
            lab.wait(lambda: failure in urllib.request.urlopen(f"{url}why?{lab.namespace}/web", timeout=10).read().decode(), 30, "the failure in the dashboard")
    finally:
        lab.api.delete("DaemonSet", "frr-k8s", namespace)
        set_internal(lab.cluster)
        set_backend(lab.cluster, "frr-k8s")


def test_line_breaks_reach_no_frrconfiguration(crd_installed, lab):
    """The webhook rejects them in a BGPPeer, and the speakers in its Secret."""
    for field in "password", "vrf":
        with pytest.raises(ApiError, match=f"BGPPeer {SYSTEM}/tor: spec.{field}: contains a line break"):
            peer(lab, "192.0.2.1", **{field: "x\n exit"})
    lab.api.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "broken", "namespace": SYSTEM},
                    "type": "kubernetes.io/basic-auth", "stringData": {"password": "x\n exit"}})
    try:
        peer(lab, "192.0.2.1", passwordSecret={"name": "broken"})
        wait_output(lab, ["status"], 1, "speaker-node1, speaker-node2, speaker-node3 report: BGPPeer tor: ",
                    "spec.passwordSecret: the password in Secret broken contains a line break")
        lab.custom("BGPPeer", "other", {"myASN": MY_ASN, "peerASN": 65000, "peerAddress": "192.0.2.2"}, "v1beta2")
        assert {neighbor_of(spec)["address"] for spec in wait_specs(lab, bool, "the objects").values()} == {"192.0.2.2"}
    finally:
        lab.api.delete("Secret", "broken", SYSTEM)


@pytest.fixture
def conflicts_denied(crd_installed, lab):
    """Stands in for frr-k8s's webhook, which denies a neighbor that conflicts with another FRRConfiguration. Here, that is
    any neighbor with ebgpMultiHop. Yields a function that ends the conflict.
    """
    kinds = "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"
    rule = {"apiGroups": ["frrk8s.metallb.io"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "resources": ["frrconfigurations"]}
    check = {"expression": "!object.spec.bgp.routers.exists(r, r.neighbors.exists(n, has(n.ebgpMultiHop)))", "message": CONFLICT}
    parts = {"matchConstraints": {"resourceRules": [rule]}, "validations": [check]}, {"policyName": "conflict", "validationActions": ["Deny"]}
    lab.cluster.apply(*({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "conflict"}, "spec": spec}
                        for kind, spec in zip(kinds, parts)))
    time.sleep(3)  # The API server loads policies asynchronously.

    def resolve():
        lab.cluster.kubectl("delete", "--ignore-not-found", ",".join(kinds), "conflict")

    yield resolve
    resolve()


def edit_peer(lab, name="tor", **spec):
    lab.api.patch("BGPPeer", name, {"spec": spec}, SYSTEM)


def test_reverted_edit_clears_its_error(conflicts_denied, lab):
    peer(lab, "192.0.2.1")
    serve(lab, [POOL4], "SingleStack")
    wait_specs(lab, lambda spec: prefixes_of(spec) != [[]], "the route")
    edit_peer(lab, ebgpMultiHop=True)
    wait_output(lab, ["status"], 1, CONFLICT)
    edit_peer(lab, ebgpMultiHop=None)
    wait_output(lab, ["status"], 0, "3 nodes to BGP peer tor")


def test_denied_peer_blocks_no_other_change(conflicts_denied, lab):
    def wait_neighbors(expected, timeout=20):
        def found(spec):
            return {n["address"]: (n["toAdvertise"]["allowed"].get("prefixes", []), "ebgpMultiHop" in n)
                    for bgp_router in spec["bgp"]["routers"] for n in bgp_router["neighbors"]}

        wait_specs(lab, lambda spec: found(spec) == expected, f"the neighbors {expected}", timeout=timeout)

    peer(lab, "192.0.2.1")
    wait_neighbors({"192.0.2.1": ([], False)})
    edit_peer(lab, ebgpMultiHop=True)
    wait_output(lab, ["status"], 1, CONFLICT)
    routes = [host_prefix(vip) for vip in serve(lab, [POOL4], "SingleStack")]
    wait_neighbors({"192.0.2.1": (routes, False)})
    wait_output(lab, ["status"], 1, "a BGPPeer change is not applied", CONFLICT, "3 nodes to BGP peer tor")
    assert "is not announced" not in cli(lab.cluster, "status")[1]
    peer(lab, "192.0.2.2", "second")
    wait_neighbors({"192.0.2.1": (routes, False), "192.0.2.2": (routes, False)})
    replace_speaker(lab.cluster, lab.cluster.nodes[0], 60)
    lab.api.delete("Service", "web", lab.namespace)
    wait_neighbors({"192.0.2.1": ([], False), "192.0.2.2": ([], False)})
    wait_output(lab, ["status"], 1, CONFLICT)
    conflicts_denied()
    wait_neighbors({"192.0.2.1": ([], True), "192.0.2.2": ([], False)}, 60)
    wait_output(lab, ["status"], 0)


def test_external_namespace_and_another_backend(crd_installed, lab, router):
    """Changing the frr-k8s namespace moves the FRRConfigurations. Changing the backend deletes them, so this test comes last."""
    tor = router(families="4", password="open-sesame")  # native speakers need their sessions to become Ready
    secret = {"name": "md5", "namespace": SYSTEM}
    data = {"password": base64.b64encode(b"open-sesame").decode()}
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": secret, "type": "kubernetes.io/basic-auth", "data": data}
    lab.api.create(body)
    peer(lab, tor.machine.ip4, passwordSecret={"name": "md5"}, connectTime="1s")
    try:
        found = wait_specs(lab, neighbor_of, "objects in the speakers' namespace")
        assert {neighbor_of(spec)["passwordSecret"]["name"] for spec in found.values()} == {"md5"}
        set_external(lab.cluster, OTHER)
        cause = f'namespaces "{OTHER}" not found'
        lab.wait(lambda: any(cause in e["message"] for e in peer_events(lab, "FRRConfigurationRejected")), 60, "an Event for the rejected write")
        lab.api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": OTHER}})
        found = wait_specs(lab, neighbor_of, "objects in the other namespace", OTHER, 60)
        # frr-k8s cannot read the Secret from another namespace, so the password is inlined.
        assert {neighbor_of(spec)["password"] for spec in found.values()} == {"open-sesame"}
        assert all(neighbor_of(spec)["passwordSecret"] == {} for spec in found.values())
        lab.wait(lambda: specs(lab) == {}, 10, "no objects in the speakers' namespace")
        for _, line in lab.log_lines("speaker-"):
            assert "open-sesame" not in str(line)
        set_internal(lab.cluster)
        set_backend(lab.cluster, "")
        lab.wait(lambda: lab.api.list(KIND) == [], 20, "deletion of all FRRConfigurations")
    finally:
        set_internal(lab.cluster)
        lab.api.delete("Secret", "md5", SYSTEM)
        lab.api.delete("Namespace", OTHER)
