# SPDX-License-Identifier: Apache-2.0
"""kubectl-metallb validate and plan on manifest files. No cluster is needed.

METALLB_BUILD selects the build directory, build/release by default.
"""

import json
import subprocess

import pytest
import yaml

from tests.e2e.cli.plugin import NS, PROGRAM, ROOT, findings, node, obj, pool, run, service, slice_of, stream


def plan(*objects, args=()):
    status, out, err = run("plan", "-o", "json", *args, "-", stdin=stream(*objects))
    report = json.loads(out)
    assert (status, err) == (int(any(f["severity"] == "error" for f in report["findings"])), "")
    return {s["name"]: s for s in report["services"]}, [f for f in report["findings"] if f["severity"] != "note"]


def test_version_and_help():
    assert run("--version")[1].startswith("kubectl-metallb ")
    assert "validate" in run("--help")[1]


@pytest.mark.parametrize("args", [[], ["dance"], ["validate"], ["plan"], ["validate", "-o", "xml", "-"], ["--frob"]])
def test_usage_errors(args):
    status, out, err = run(*args)
    assert status == 2 and out == "" and "kubectl" in err


def test_valid_manifests_pass():
    status, out, err = run("validate", "-", stdin=stream(pool("a", "10.0.0.0/24"), obj("L2Advertisement", "b", {})))
    assert (status, out, err) == (0, "", "")


@pytest.mark.parametrize(
    "objects, expected",
    [
        ([pool("a", "10.0.0.9-10.0.0.1")], ("error", "IPAddressPool", "a", "spec.addresses[0]")),
        ([pool("a", "10.0.0.0/24"), pool("b", "10.0.0.9/32")], ("error", "IPAddressPool", "b", "spec.addresses[0]")),
        ([pool("b", "10.0.0.0/24"), pool("a", "10.0.0.9/32")], ("error", "IPAddressPool", "a", "spec.addresses[0]")),
        ([obj("IPAddressPool", "a", {})], ("error", "IPAddressPool", "a", "spec.addresses")),
        ([obj("IPAddressPool", "A b", {"addresses": []})], ("error", "IPAddressPool", "A b", "metadata.name")),
        ([obj("IPAddressPool", "a", {"addresses": ["10.0.0.0/24"]}, ns="default")],
         ("error", "IPAddressPool", "a", "metadata.namespace")),
        ([obj("L2Advertisement", "a", {"interfaces": "eth0"})], ("error", "L2Advertisement", "a", "spec.interfaces")),
        ([obj("BGPAdvertisement", "a", {"aggregationLength": 24, "serviceSelectors": [{}]})],
         ("error", "BGPAdvertisement", "a", "spec")),
        ([obj("BGPPeer", "a", {"myASN": 1, "peerASN": 2, "peerAddress": "10.9.9.9", "connectTime": "1.5s"},
              "metallb.io/v1beta2")], ("error", "BGPPeer", "a", "spec.connectTime")),
        ([obj("BGPPeer", "a", {"myASN": 1, "peerASN": 2, "peerAddress": "10.9.9.9", "bfdProfile": "x"},
              "metallb.io/v1beta2")], ("warning", "BGPPeer", "a", "spec.bfdProfile")),
        ([obj("AddressPool", "a", {})], ("error", "AddressPool", "a", "")),
        ([pool("a", "10.0.0.0/24", autoAssing=True)], ("error", "IPAddressPool", "a", "spec.autoAssing")),
        ([obj("IPAddressPool", "a", {"addresses": ["10.0.0.0/24"]}, ns="")],
         ("warning", "IPAddressPool", "a", "metadata.namespace")),
        ([pool("a", "10.0.0.0/24"), *(obj("BGPAdvertisement", n, {"localPref": i}) for i, n in enumerate("bc"))],
         ("error", "BGPAdvertisement", "c", "spec.localPref")),
    ],
)
def test_validate_names_object_and_field(objects, expected):
    status, found = findings(*objects)
    assert found == [expected]
    assert status == (1 if expected[0] == "error" else 0)


def test_update_is_validated_against_the_previous_version():
    peer = {"myASN": 1, "peerASN": 2, "peerAddress": "10.9.9.9", "enableGracefulRestart": True}
    before = obj("BGPPeer", "a", peer, "metallb.io/v1beta2")
    after = obj("BGPPeer", "a", {**peer, "enableGracefulRestart": False}, "metallb.io/v1beta2")
    assert findings(before, after)[1] == [("error", "BGPPeer", "a", "spec.enableGracefulRestart")]
    assert findings(pool("a", "10.0.0.0/24"), pool("a", "10.0.0.0/23"))[0] == 0


def test_frr_k8s_restrictions_apply_only_to_that_backend():
    peers = [obj("BGPPeer", n, {"myASN": 1, "peerASN": 2, "peerAddress": "10.9.9.9", "peerPort": port}, "metallb.io/v1beta2")
             for n, port in (("a", 179), ("b", 180))]
    assert findings(*peers)[0] == 0
    status, found = findings(*peers, args=["--backend", "frr-k8s"])
    assert status == 1 and found == [("error", "BGPPeer", "b", "spec.peerAddress")]


def test_lines_files_and_directories(tmp_path):
    (tmp_path / "a.yaml").write_text("# nothing\n---\n" + stream(pool("a", "10.0.0.0/24"), pool("b", "10.0.0.1")))
    (tmp_path / "notes.txt").write_text("not YAML: [")
    status, out, _ = run("validate", tmp_path)
    assert status == 1
    where, line, rest = out.split(":", 2)
    assert where.endswith("a.yaml") and rest.startswith(" error: IPAddressPool metallb-system/b: spec.addresses[0]: ")
    assert (tmp_path / "a.yaml").read_text().splitlines()[int(line) - 1].startswith("apiVersion")


@pytest.mark.parametrize("text", ["a: [", "a: 1\n b: 2\n", "\t- x"])
def test_invalid_yaml_is_reported(text):
    status, out, err = run("validate", "-", stdin=text)
    assert status == 2 and out == "" and "line" in err


def test_missing_file():
    assert run("validate", "/no/such/file")[0] == 2


def test_overlap_among_ten_thousand_pools():
    many = "".join(
        f"---\n{{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {{name: p{i}, namespace: {NS}}},"
        f" spec: {{addresses: [10.{i // 256}.{i % 256}.0/24]}}}}\n"
        for i in range(10_000)
    )
    status, out, _ = run("validate", "-", stdin=many + "---\n" + stream(pool("last", "10.3.4.5/32")))
    assert status == 1 and out.count("\n") == 2 and "overlaps" in out and "and 9999 other pools" in out


NODES = [node("n1", rack="a"), node("n2", rack="b")]


def test_plan_assigns_ips_and_explains_failures():
    services, found = plan(pool("p", "192.0.2.1/32"), obj("L2Advertisement", "l", {}), *NODES,
                           service("one"), service("two"), slice_of("one", "n1"))
    assert found == []
    assert services["one"]["addresses"] == ["192.0.2.1"] and services["one"]["pool"] == "p"
    assert [x["node"] for x in services["one"]["layer2"]] in (["n1"], ["n2"])
    assert services["two"]["addresses"] == [] and "1 of 1 IPv4 in use" in services["two"]["reason"]


def test_likely_mistakes_get_notes():
    typo = service("web")
    typo["metadata"]["annotations"] = {"metallb.io/loadBalancerIP": "192.0.2.9"}
    inside = {**node("n1"), "status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.7"}]}}
    objects = stream(pool("p", "192.0.2.0/28"), typo, inside, service("other", loadBalancerClass="example.org/lb"))
    expected = [
        "note: IPAddressPool metallb-system/p: no L2Advertisement or BGPAdvertisement in the input selects this pool",
        "note: Service default/web: metadata.annotations: unknown annotation metallb.io/loadBalancerIP: "
        "did you mean metallb.io/loadBalancerIPs?",
        "note: Node /n1: status.addresses: 192.0.2.7 is in IPAddressPool p",
    ]
    status, out, _ = run("validate", "-", stdin=objects)
    assert status == 0 and all(text.replace("/n1", "n1") in out for text in expected), out
    status, out, _ = run("plan", "-", stdin=objects)
    assert status == 0 and all(text.replace("/n1", "n1") in out for text in expected), out
    assert "Service default/other: spec.loadBalancerClass: ignored: this installation manages only" in out


def test_plan_without_nodes_or_endpoints():
    objects = [pool("p", "192.0.2.0/28"), obj("L2Advertisement", "l", {}), service("web")]
    assert "cannot be predicted without Nodes" in run("plan", "-", stdin=stream(*objects))[1]
    out = run("plan", "-", stdin=stream(*objects, node("n1")))[1]
    assert "each Service is assumed to have a ready pod on each node" in out and "192.0.2.0 by n1" in out


def test_did_you_mean():
    assert "spec.autoAsign: unknown field: did you mean autoAssign?" in run(
        "validate", "-", stdin=stream(pool("a", "10.0.0.0/24", autoAsign=True)))[1]
    assert "Did you mean validate?" in run("validat", "-")[2]


def test_plan_keeps_assigned_ips():
    services, _ = plan(pool("p", "192.0.2.0/29"), service("new"), service("old", ip="192.0.2.0"))
    assert services["old"]["addresses"] == ["192.0.2.0"] and services["new"]["addresses"] == ["192.0.2.1"]


def test_plan_shows_routes_with_their_attributes():
    peer = {"myASN": 64512, "peerASN": 64512, "peerAddress": "10.9.9.9", "nodeSelectors": [{"matchLabels": {"rack": "a"}}]}
    services, _ = plan(
        pool("p", "192.0.2.0/28"), *NODES, service("web"), slice_of("web", "n1", "n2"),
        obj("BGPPeer", "tor", peer, "metallb.io/v1beta2"),
        obj("Community", "names", {"communities": [{"name": "gold", "value": "65000:7"}]}),
        obj("BGPAdvertisement", "adv", {"aggregationLength": 28, "localPref": 100, "communities": ["gold"]}),
    )
    assert services["web"]["bgp"] == [
        {"prefix": "192.0.2.0/28", "peer": "tor", "localPref": 100, "communities": ["65000:7"], "nodes": ["n1"]}
    ]
    assert services["web"]["layer2"] == [] and services["web"]["layer2Reasons"]


def test_plan_skips_invalid_objects():
    services, found = plan(pool("bad", "x"), pool("good", "192.0.2.0/28"), service("web"))
    assert services["web"]["pool"] == "good"
    assert [(f["kind"], f["name"], f["field"]) for f in found] == [("IPAddressPool", "bad", "spec.addresses[0]")]


@pytest.mark.parametrize("good, version", [(pool("p", "192.0.2.0/28"), "metallb.io/v1"), (service("web"), "v2")])
def test_unserved_api_version_is_reported(good, version):
    """An object with an unsupported apiVersion is reported as an error, because `plan` has to ignore it."""
    bad = {**good, "apiVersion": version}
    _, found = plan(bad)
    assert [(f["severity"], f["kind"], f["name"]) for f in found] == [("error", good["kind"], good["metadata"]["name"])]
    assert found[0]["reason"] == f"there is no kind {good['kind']} in {version}: use apiVersion: {good['apiVersion']}"
    assert findings(bad)[0] == 1


def test_plan_before_shows_what_moves(tmp_path):
    before, after = tmp_path / "before", tmp_path / "after"
    for directory, addresses in ((before, "192.0.2.0/28"), (after, "198.51.100.0/28")):
        directory.mkdir()
        (directory / "all.yaml").write_text(stream(pool("p", addresses), service("web"), *NODES))
    status, out, _ = run("plan", after, "--before", before, "-o", "json")
    assert status == 1
    assert [(c["name"], c["what"], c["before"], c["after"]) for c in json.loads(out)] == [
        ("web", "addresses", "192.0.2.0", "198.51.100.0")
    ]
    status, out, _ = run("plan", after, "--before", after)
    assert (status, out) == (0, "no change\n")


@pytest.mark.parametrize("output", [[], ["-o", "json"]])
@pytest.mark.parametrize("bad", [pool("p", "10.0.0.9-10.0.0.1"), obj("IPAddressPool", "p", {})])
def test_plan_fails_after_an_error(tmp_path, bad, output):
    (tmp_path / "bad.yaml").write_text(stream(bad))
    for args in ([], ["--before", tmp_path]):
        status, out, err = run("plan", tmp_path, *args, *output)
        assert status == 1 and "error" in (out + err).replace(str(tmp_path), "")


@pytest.mark.parametrize("args", [["--version"], ["vip", "key"], ["completion", "man"]])
def test_a_failed_write_is_an_error(args):
    with open("/dev/full", "wb") as full:
        result = subprocess.run([PROGRAM, *args], stdout=full, stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    assert result.returncode == 2 and "failed to write" in result.stderr


def test_yaml_and_json_output_match():
    objects = stream(pool("p", "192.0.2.0/28", "2001:db8::/120"), *NODES, service("web"), slice_of("web", "n2"))
    as_json = json.loads(run("plan", "-o", "json", "-", stdin=objects)[1])
    assert yaml.safe_load(run("plan", "-o", "yaml", "-", stdin=objects)[1]) == as_json


def test_plan_cluster_requires_a_kubeconfig(tmp_path):
    status, out, err = run("plan", "--cluster", "--kubeconfig", tmp_path / "none")
    assert status == 2 and out == "" and "none" in err


def test_samples_are_valid():
    """config/samples passes validation, and the plan assigns both IP families to the Service."""
    samples = sorted((ROOT / "config" / "samples").glob("*.yaml"))
    assert len(samples) >= 3
    status, out, err = run("validate", *samples)
    assert status == 0, out + err
    objects = [o for sample in samples for o in yaml.safe_load_all(sample.read_text())]
    used = {o["spec"].get("bfdProfile") for o in objects if o["kind"] == "BGPPeer"}
    assert {o["metadata"]["name"] for o in objects if o["kind"] == "BFDProfile"} == used
    status, out, err = run("plan", *samples)
    assert "192.168.1.240, fd00:1:2:3::240" in out, out + err
