# SPDX-License-Identifier: Apache-2.0
"""`validate` and `plan` read files as kubectl does, and pass nothing that a cluster would reject. No cluster is needed."""

import ipaddress
import json
import subprocess

import pytest
import yaml

from tests.cluster.images import build_directory
from tests.cluster.real import assets_directory
from tests.e2e.cli.manifest_cases import ACCEPTED, BOTH, POOL, REJECTED, SERVICE, VERSION_DEPENDENT, as_list, save
from tests.e2e.cli.plugin import PROGRAM, node, obj, pool, run, service, stream
from tests.support import sanitizers

both_commands = pytest.mark.parametrize("command", ["validate", "plan"])


def services(*args):
    status, out, err = run("plan", "-o", "json", *args)
    assert status == 0, out + err
    return json.loads(out)["services"]


def errors(command, objects):
    status, out, err = run(command, "-o", "json", "-", stdin="\n---\n".join(map(json.dumps, objects)))
    report = json.loads(out)
    found = [(f["name"], f["field"]) for f in (report["findings"] if command == "plan" else report) if f["severity"] == "error"]
    assert (status, err) == (int(bool(found)), "")
    return found


def peer(name, address="172.20.0.1", **spec):
    return obj("BGPPeer", name, {"myASN": 64512, "peerASN": 64513, "peerAddress": address, **spec}, "metallb.io/v1beta2")


def ip(start, offset):
    return str(ipaddress.ip_address(start) + offset)


@pytest.mark.parametrize("name", ACCEPTED)
def test_files_read_as_in_kubectl(tmp_path, name):
    path = save(tmp_path, ACCEPTED[name])
    argv = [assets_directory() / "kubectl", "label", "--local", "-f", path, "unused-", "-o", "jsonpath={@}{'\\n'}"]
    read = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=True).stdout
    (tmp_path / "read.json").write_text(as_list(*read.splitlines()))
    assert services(path) == services(tmp_path / "read.json") != []
    assert run("validate", path)[0] == 0


@both_commands
@pytest.mark.parametrize("name", REJECTED)
def test_rejected_files(tmp_path, command, name):
    content, expected, message = REJECTED[name]
    status, out, err = run(command, save(tmp_path, content))
    assert status == expected and message in out + err, out + err


@both_commands
@pytest.mark.parametrize("name", VERSION_DEPENDENT)
def test_service_that_some_version_accepts(command, name):
    status, out, err = run(command, "-", stdin=f"{POOL}---\n{VERSION_DEPENDENT[name]}")
    assert status == 0, out + err


@pytest.mark.parametrize("content", [f"{POOL}...\n{SERVICE}", "# two objects\n" + as_list() + "\n\n\n\n\n" + as_list()], ids=["yaml", "json"])
def test_text_that_kubectl_skips_is_an_error(content):
    status, _, err = run("validate", "-", stdin=content)
    assert status == 2 and "line 7: kubectl would skip this text" in err


@both_commands
def test_each_directory_needs_a_manifest(tmp_path, command):
    (tmp_path / "tree/pools.yaml").mkdir(parents=True)
    (tmp_path / "tree/kustomization.yaml").write_text("resources: [pools.yaml]")
    save(tmp_path / "tree/pools.yaml", POOL)
    status, _, err = run(command, save(tmp_path, BOTH), tmp_path / "tree")
    assert status == 2 and "tree: contains no manifest" in err
    assert run(command, tmp_path / "input.yaml", "-", stdin="# disabled\n")[0] == 0


@both_commands
def test_other_projects_kinds_are_ignored(command):
    kinds = {"projectcalico.org/v3": "BGPPeer", "metal.equinix.crossplane.io/v1": "BGPSession", "serving.knative.dev/v1": "Service",
             "frrk8s.metallb.io/v1beta1": "FRRConfiguration", "batch/v1": "Job", "v1": "Endpoints", "example.org/v1": "AccessList"}
    assert errors(command, [obj(kind, "a", {"any": 1}, version) for version, kind in kinds.items()]) == []


ORDERS = {
    "duplicate_peer": ([peer("b"), peer("a")], [("a", "spec")]),
    "duplicate_peer_without_profile": ([peer("b"), peer("a", bfdProfile="later")], [("a", "spec")]),
    "metallb": ([obj("MetalLB", "metallb", {"bgpBackend": "frr-k8s-external"})], [("metallb", "spec.frrk8sConfig.namespace")]),
    "ranges": ([pool("a", *(ip("10.0.0.0", 2 * i) + "/32" for i in range(4097)))], [("a", "spec.addresses")]),
    "repeated": ([peer("a"), pool("a", "10.0.0.0/24")] * 2, []),
    "invalid_then_corrected": ([pool("a", "x"), pool("a", "10.0.0.0/24")], [("a", "spec.addresses[0]")]),
    "shrink_then_create": ([pool("a", "10.0.0.0/24"), pool("a", "10.0.0.0/25"), pool("b", "10.0.0.128/25")], []),
    "create_then_shrink": ([pool("a", "10.0.0.0/24"), pool("b", "10.0.0.128/25"), pool("a", "10.0.0.0/25")], [("b", "spec.addresses[0]")]),
    "update_loses": ([peer("a", "172.20.0.2"), peer("b"), peer("a")], [("a", "spec")]),
}


@both_commands
@pytest.mark.parametrize("count", [0, 1000])
@pytest.mark.parametrize("name", ORDERS)
def test_other_documents_do_not_change_the_result(command, count, name):
    objects, expected = ORDERS[name]
    others = [each for i in range(count) for each in (pool(f"p{i}", ip("10.64.0.0", i) + "/32"), peer(f"r{i}", ip("172.21.0.1", i)))]
    assert errors(command, [*others[:count], objects[0], *others[count:], *objects[1:]]) == expected


@pytest.mark.parametrize("mistake", [pool("lan", "192.0.2.9-192.0.2.1"), pool("lan", "198.51.100.0/24", autoassign=True)])
def test_a_rejected_object_keeps_its_version_from_before(tmp_path, mistake):
    status, out, _ = run("plan", "-", "--before", save(tmp_path, BOTH), stdin=f"{stream(mistake)}---\n{SERVICE}")
    assert status == 1 and "error: IPAddressPool" in out and out.endswith("no change\n")


def run_in_one_gib(*args):
    """ASan reserves more address space than any limit allows."""
    limit = [] if sanitizers.is_used(build_directory()) else ["prlimit", f"--as={1 << 30}"]
    return subprocess.run([*limit, PROGRAM, *args], capture_output=True, text=True, timeout=600, check=False)


@pytest.mark.cpu_hog
@pytest.mark.parametrize("text", [
    f"a: &a {'x' * 100_000}\nb: [{'*a,' * 20_000}]\n",
    f"a: &a {{{'x' * 1000}: 1}}\nb: &b [{'{<<: *a},' * 1000}]\nc: [{'*b,' * 2000}]\n",
    f"a: &a [{'{},' * 300}]\nb: [{'*a,' * 100}]\n---\n" * 1000,
    f"a: [{'{},' * 2_000_000}]\n",
    f'{{"a": [{"{}," * 2_000_000}{{}}]}}',
    "{}" * 2_000_000,
], ids=["string", "key", "documents", "yaml", "json", "json_stream"])
def test_expansion_is_limited(tmp_path, text):
    done = run_in_one_gib("validate", *[save(tmp_path, text)] * 2)
    assert done.returncode == 2 and "expand to too much data" in done.stderr and ": line " in done.stderr


@pytest.mark.cpu_hog
def test_findings_are_limited(tmp_path):
    fields = ",".join(f"f{i}: 1" for i in range(100))
    text = f"{{apiVersion: v1, kind: List, items: [&a {{apiVersion: v1, kind: Service, metadata: {{{fields}}}}}{', *a' * 7000}]}}"
    done = run_in_one_gib("validate", save(tmp_path, text))
    assert done.returncode == 1 and done.stdout.endswith("too many findings; the rest is not checked\n")


def dumped_service():
    """Returns a Service of a Helm chart and its EndpointSlice, as kubectl prints them. Their names contain NUMBER."""
    labels = {f"app.kubernetes.io/{key}": "webNUMBER" for key in ("instance", "managed-by", "name", "version", "component")}
    meta = {"name": "webNUMBER", "namespace": "default", "labels": labels, "creationTimestamp": "2026-12-01T00:00:00Z",
            "resourceVersion": "123456", "uid": "00000000-0000-4000-8000-000000000000"}
    web = {**service("web", selector=dict(labels), externalTrafficPolicy="Cluster", sessionAffinity="None"), "metadata": meta}
    web["metadata"] = {**meta, "annotations": {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(web)}}
    endpoints = [{"addresses": [f"10.244.0.{i}"], "conditions": {"ready": True, "serving": True, "terminating": False}, "nodeName": "n1",
                  "targetRef": {"kind": "Pod", "name": f"webNUMBER-5d4f8b7c9d-{i}", "namespace": "default", "uid": meta["uid"]}}
                 for i in range(5)]
    return [web, {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4", "endpoints": endpoints,
                  "metadata": {**meta, "labels": {**labels, "kubernetes.io/service-name": "webNUMBER"}}, "ports": [{"port": 80}]}]


@pytest.mark.cpu_hog
@pytest.mark.parametrize("form", ["yaml", "json"])
def test_dump_of_ten_thousand_services(tmp_path, form):
    pair = json.loads(json.dumps(dumped_service()))  # without shared values, which become aliases
    text = yaml.safe_dump(pair) if form == "yaml" else json.dumps(pair, indent=6)[1:-1]
    items = [text.replace("NUMBER", str(i)) for i in range(10_000)]
    dump = save(tmp_path, f"apiVersion: v1\nitems:\n{''.join(items)}kind: List\n" if form == "yaml" else as_list(*items))
    (tmp_path / "config.yaml").write_text(stream(pool("all", "10.64.0.0/16"), obj("L2Advertisement", "all", {}), node("n1")))
    done = run_in_one_gib("plan", tmp_path / "config.yaml", dump)
    assert (done.returncode, done.stderr, done.stdout.count(" by n1 ")) == (0, "", 10_000)
