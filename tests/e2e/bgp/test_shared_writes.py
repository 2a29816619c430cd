# SPDX-License-Identifier: Apache-2.0
"""No object can invalidate a write that it shares with others, whatever its strings are and without the webhook.

The real API server validates the writes: the speakers' password Secret, ConfigurationStates, FRRConfigurations, the status
objects of Services and sessions, and Events. FRR receives the routes, which several advertisements share.
"""

import base64
import contextlib
import itertools

import pytest
import yaml

from tests.cluster import Cluster
from tests.cluster.api import KINDS
from tests.cluster.images import PROJECT
from tests.cluster.kube import ApiError
from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    MY_ASN, POOL4, kernel_hops, peer, replace_speaker, router_fixture, secret, serve, set_backend, tor_secret_fixture,
)
from tests.e2e.bgp.frrk8s_lab import crd_apply
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.install.metallb_resource import WEBHOOK_CONFIGURATION
from tests.e2e.lab import SHARING, SYSTEM, Lab, clean_up, install, wait_installed

COPY = "metallb-speaker-passwords"
LONGEST_NAME = ".".join(["n" * 51, "n" * 5, "n" * 4, "n" * 62, "n" * 63, "n" * 63])  # Truncation can end at a dot.
HUGE = "x" * 1_100_000  # fits into an object, but not into the data of a Secret
STRINGS = {"syntax": '../${NAME} "\\\n\x7f\u2028', "nul": "a\0b", "multibyte": "\u20ac" * 12_000, "huge": HUGE}
SPECS = {
    "IPAddressPool": {"addresses": ["203.0.113.0/28"]},
    "L2Advertisement": {"interfaces": ["eth0"]},
    "BGPAdvertisement": {},
    "BGPPeer": {"myASN": MY_ASN, "peerASN": 64999, "peerAddress": "192.0.2.9"},
    "Community": {},
}
SHARED_KINDS = "ConfigurationState", "FRRConfiguration", "ServiceL2Status", "ServiceBGPStatus", "BGPSession"
NUMBERS = itertools.count(1)


@pytest.fixture(name="bare", scope="module")
def _bare():
    with Cluster(nodes=1, faults=False) as cluster:
        install(cluster)
        crd_apply(cluster)
        cluster.kubectl("-n", SYSTEM, "scale", "deployment/webhook-server", "--replicas=0")
        cluster.kubectl("-n", SYSTEM, "patch", "deployment/controller", "--type=json", "-p",
                        '[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--webhook-mode=disabled"}]')
        cluster.kubectl("-n", SYSTEM, "rollout", "status", "deployment/controller")
        wait_installed(cluster)
        cluster.api.delete("ValidatingWebhookConfiguration", WEBHOOK_CONFIGURATION)
        yield cluster


@pytest.fixture(name="lab")
def _lab(bare):
    lab = Lab(bare)
    yield lab
    clean_up(bare, lab)


def variants(schema, text):
    """Yields one value for each string and each map key in the schema, with only that string set."""
    if schema["type"] == "string" and "enum" not in schema:
        yield text
    elif schema["type"] == "array":
        yield from ([item] for item in variants(schema["items"], text))
    elif "additionalProperties" in schema:
        yield from ({text: "value"}, {"key": text})
    required = {name: {"key": "key", "operator": "In", "weight": 1}.get(name) for name in schema.get("required", [])}
    for name, child in schema.get("properties", {}).items():
        yield from ({**required, name: item} for item in variants(child, text))


def hostile_specs(text):
    for path in sorted((PROJECT / "crds").glob("metallb.io_*.yaml")):
        crd = yaml.safe_load(path.read_text())["spec"]
        if (kind := crd["names"]["kind"]) not in SPECS:
            continue
        schema = next(version for version in crd["versions"] if version["storage"])["schema"]["openAPIV3Schema"]["properties"]["spec"]
        for spec in variants({**schema, "required": []}, text):
            spec.get("passwordSecret", {}).setdefault("name", "tor")
            yield kind, {**SPECS[kind], **({"peerAddress": None} if "interface" in spec else {}), **spec}


def create(lab, kind, name, spec):
    return lab.custom(kind, name, spec, KINDS[kind][0].partition("/")[2])


def errors(lab, component):
    return (lab.api.get("ConfigurationState", component, SYSTEM) or {}).get("status", {}).get("errors", [])


def assert_password_is_copied(lab):
    password = f"password-{next(NUMBERS)}"
    secret(lab, password)
    lab.wait(lambda: base64.b64decode((lab.api.get("Secret", COPY, SYSTEM) or {}).get("data", {}).get("tor", "")).endswith(password.encode()),
             20, "the new password")


def invalid_spec(kind, text):
    """Returns a spec whose error quotes the text."""
    fields = {"IPAddressPool": {"addresses": [text]}, "BGPPeer": {"peerAddress": text}, "Community": {"communities": [{"value": text}]}}
    return {**SPECS[kind], **fields.get(kind, {"ipAddressPools": [text, text]})}


def assert_writes_work(lab, backend, hostile_kind):
    """Edits other objects, and waits for each edit in the shared object."""
    barrier, number = f"typo-{next(NUMBERS)}", next(NUMBERS)
    # Only objects of one kind arrive in order.
    lab.api.patch(hostile_kind, "witness", {"spec": invalid_spec(hostile_kind, barrier)}, SYSTEM)
    lab.wait(lambda: barrier in str(errors(lab, "speaker-node1")), 20, "the speaker's error")
    lab.api.patch("IPAddressPool", "witness", {"spec": invalid_spec("IPAddressPool", f"typo-{number}")}, SYSTEM)
    lab.api.patch("L2Advertisement", "l2", {"spec": {"interfaces": ["eth0", f"if-{number}"]}}, SYSTEM)
    expected = {"ConfigurationState": f"typo-{number}", "ServiceL2Status": f"if-{number}", "ServiceBGPStatus": "'tor'"}
    if backend:
        lab.api.patch("BGPPeer", "tor", {"spec": {"peerPort": number}}, SYSTEM)
        expected["FRRConfiguration"] = f"'port': {number},"
    assert_password_is_copied(lab)
    for kind, text in expected.items():
        lab.wait(lambda: {text in str(item) for item in lab.api.list(kind, SYSTEM)} == {True}, 20, f"{text} in each {kind}")
    # An object that grows with one string reaches the API server's limit with a slightly longer one.
    assert not [kind for kind in SHARED_KINDS for item in lab.api.list(kind, SYSTEM) if len(str(item)) > 30_000]


@pytest.fixture(name="backend", params=["", "frr-k8s"], ids=["native", "frr-k8s"])
def _backend(request, lab, tor_secret):
    """Creates the objects that share their writes with the hostile one."""
    set_backend(lab.cluster, request.param)
    peer(lab, "192.0.2.1", passwordSecret={"name": "tor"})
    lab.l2(interfaces=["eth0"])
    serve(lab, [POOL4], "SingleStack")
    for kind in SPECS:
        create(lab, kind, "witness", invalid_spec(kind, "typo"))
    yield request.param
    for kind in SPECS:
        lab.api.delete(kind, "witness", SYSTEM)
    set_backend(lab.cluster, "")


@pytest.mark.parametrize("name", STRINGS)
def test_any_string_in_any_field(lab, backend, name):
    stored, failures = 0, []
    for kind, spec in hostile_specs(STRINGS[name]):
        try:
            create(lab, kind, "hostile", spec)
        except ApiError as error:
            assert error.status == 422 or "large" in str(error), str(error)[:200]
            continue
        stored += 1
        try:
            assert_writes_work(lab, backend, kind)
        except (TimeoutError, AssertionError) as error:
            failures.append(f"{kind} {str(spec)[:130]}: {str(error)[:80]}")
        lab.api.delete(kind, "hostile", SYSTEM)
    assert not failures, "\n".join(failures)
    assert stored > 50


def test_longest_names(lab, backend):
    for kind, spec in {**SPECS, "BFDProfile": {}}.items():
        create(lab, kind, LONGEST_NAME, spec)
    lab.service("s" * 63, {"metallb.io/address-pool": LONGEST_NAME, SHARING: "k" * 200_000}, selector={"app": "web"})
    expected = {"ServiceL2Status": "s" * 63, "ServiceBGPStatus": "s" * 63, "FRRConfiguration" if backend else "BGPSession": LONGEST_NAME}
    for kind, text in expected.items():
        lab.wait(lambda: text in str(lab.api.list(kind, SYSTEM)), 30, f"the name in a {kind}")
    lab.api.patch("BGPPeer", LONGEST_NAME, {"spec": {"passwordSecret": {"name": LONGEST_NAME}}}, SYSTEM)
    lab.wait(lambda: LONGEST_NAME in lab.api.get("Secret", COPY, SYSTEM)["data"], 20, "the key")
    lab.wait(lambda: lab.api.list("Event", SYSTEM, fieldSelector=f"involvedObject.name={LONGEST_NAME},reason=ConfigurationError"), 30, "the Event")
    lab.api.delete("BGPPeer", LONGEST_NAME, SYSTEM)


def test_service_annotations(lab):
    lab.pool()
    keys = "metallb.io/address-pool", "metallb.io/loadBalancerIPs", SHARING
    for number, (key, text) in enumerate(itertools.product(keys, (text for text in STRINGS.values() if "\0" not in text))):
        lab.service(f"web{number}", {key: text[:200_000]})
        lab.wait(lambda: lab.get(f"web{number}")["status"].get("conditions"), 20, f"the status with {key}: {text[:20]}")


@pytest.mark.parametrize("name", [f"{SYSTEM}/tor", COPY, "huge-type"])
def test_new_speaker_beside_an_unusable_secret(lab, router, tor_secret, name, request):
    lab.api.create({"apiVersion": "v1", "kind": "Secret", "type": HUGE, "metadata": {"name": "huge-type", "namespace": SYSTEM}})
    request.addfinalizer(lambda: lab.api.delete("Secret", "huge-type", SYSTEM))
    peer(lab, "192.0.2.9", "spare", passwordSecret={"name": name})
    frr = router(families="4", password="right")
    peer(lab, frr.machine.ip4, connectTime="1s", passwordSecret={"name": "tor"})
    (vip,) = serve(lab, [POOL4], "SingleStack")
    replace_speaker(lab.cluster, lab.cluster.nodes[0], 60)
    lab.wait(lambda: kernel_hops(frr, vip), 30, "the route")
    lab.wait(lambda: [error["name"] for error in errors(lab, "speaker-node1")] == ["spare"], 20, "the error")


def test_interface_name_in_the_faults_of_several_vips(lab):
    lab.pool()
    lab.l2(interfaces=["absent"])
    lab.l2("hostile", interfaces=[HUGE])
    lab.backend("web", replicas=1)
    for number in range(3):
        lab.service(f"web{number}", selector={"app": "web"})
    lab.wait(lambda: str(lab.api.get("ConfigurationState", "speaker-node1", SYSTEM)).count("NoInterface") == 3, 30, "the faults")


def test_too_many_communities(lab, router):
    frr = router(families="4")
    peer(lab, frr.machine.ip4, connectTime="1s")
    communities = [f"64512:{number}" for number in range(257)]
    lab.custom("BGPAdvertisement", "hostile", {"communities": communities})
    (vip,) = serve(lab, [POOL4], "SingleStack", communities=communities[:-1])
    lab.wait(lambda: kernel_hops(frr, vip), 30, "the route")
    assert [error["name"] for error in errors(lab, "speaker-node1")] == ["hostile"]


def immutable_copy(lab, undo):
    lab.api.patch("Secret", COPY, {"immutable": True}, SYSTEM)
    undo.callback(lab.api.delete, "Secret", COPY, SYSTEM)


def unreadable_secrets(lab, undo):
    rules = lab.api.get("Role", "controller", SYSTEM)["rules"]
    lab.api.patch("Role", "controller", {"rules": [rule for rule in rules if "secrets" not in rule["resources"] or "resourceNames" in rule]}, SYSTEM)
    undo.callback(lab.api.patch, "Role", "controller", {"rules": rules}, SYSTEM)
    lab.api.delete("Pod", lab.leader()["pod"], SYSTEM)


@pytest.mark.parametrize("fault, cause", [(immutable_copy, "immutable"), (unreadable_secrets, "forbidden")])
def test_doctor_names_a_failed_copy(lab, tor_secret, fault, cause):
    def failures():
        return "".join(message for severity, message in doctor_findings(lab.cluster)[1]["configuration"] if severity == "bad")

    peer(lab, "192.0.2.1", passwordSecret={"name": "tor"})
    assert_password_is_copied(lab)
    with contextlib.ExitStack() as undo:
        fault(lab, undo)
        secret(lab, "rotated")
        lab.wait(lambda: f"Secret {COPY}: cannot copy" in (text := failures()) and cause in text, 30, "the finding")
    lab.wait(lambda: not failures(), 60, "the end of the finding")
    assert_password_is_copied(lab)
