# SPDX-License-Identifier: Apache-2.0
"""Admission through the API server, with kubectl.

tests/unit/operator/webhook/admit_cases_test.c checks every rule of webhook_cases.yaml. A sample of those cases shows here that
each kind and operation reaches the webhook.
"""

import json
import pathlib
import re
import time

import pytest
import yaml

from tests.e2e.admission.webhook import apply_try, kubectl_try, wait_registered
from tests.e2e.lab import CONFIG_KINDS, SYSTEM

TABLE = yaml.safe_load(pathlib.Path(__file__).with_name("webhook_cases.yaml").read_text())
VERSIONS = {"BGPPeer": "metallb.io/v1beta2", "Secret": "v1"}


@pytest.fixture(scope="module")
def registered(cluster):
    wait_registered(cluster)
    return cluster


@pytest.fixture
def cleanup(registered):
    """Yields a list of objects to delete after the test."""
    created = []
    yield created
    # BFDProfiles last, because a profile in use cannot be deleted.
    for obj in sorted(created, key=lambda obj: obj["kind"] == "BFDProfile"):
        meta = obj["metadata"]
        registered.api.delete(obj["kind"], meta["name"], meta["namespace"])


def manifest(kind, name, body, meta=None, version=None):
    api = f"metallb.io/{version}" if version else VERSIONS.get(kind, "metallb.io/v1beta1")
    obj = {"apiVersion": api, "kind": kind, "metadata": {"name": name, "namespace": SYSTEM, **(meta or {})}}
    return {**obj, **{key: value for key, value in body.items() if value is not None}}


def given_objects(row):
    for item in row.get("given", []):
        body = {key: value for key, value in item.items() if key not in ("kind", "name")}
        yield manifest(item["kind"], item["name"], body)


def row_object(row, which, meta):
    return manifest(row["kind"], row["id"], {"spec": row[which]}, row.get(meta), row.get("version"))


def create(cluster, created, objects):
    """Creates the objects that a test case depends on, and gives the webhook's cache time to see them."""
    objects = list(objects)
    for obj in objects:
        cluster.apply(obj)
        created.append(obj)
    if objects:
        time.sleep(0.3)


def expected(row):
    """Returns the expected error text. For schema errors, whose wording depends on the server version, only the field
    name.
    """
    if not row.get("schema"):
        return row["message"]
    return re.sub(r"\[\d+\]$", "", row["message"]).split(".")[-1]


def apply(cluster, row, obj):
    return apply_try(cluster, json.dumps(obj), *(["--dry-run=server"] if row.get("dryRun") else []))


def sample_rows():
    """Returns the first case of each kind and version that the webhook denies, of an update, and of a schema error."""
    sample = {}
    for row in TABLE:
        if not row.get("delete"):
            sample.setdefault("schema" if row.get("schema") else "update" if "old" in row else (row["kind"], row.get("version")), row)
    return sample.values()


@pytest.mark.parametrize("row", sample_rows(), ids=lambda row: row["id"])
def test_create_or_update(registered, cleanup, row):
    create(registered, cleanup, given_objects(row))
    if "old" in row:
        create(registered, cleanup, [row_object(row, "old", "oldMeta")])
    code, text = apply(registered, row, row_object(row, "bad", "badMeta"))
    assert code != 0, f"accepted: {text}"
    assert expected(row) in text
    good = row_object(row, "good", "goodMeta")
    code, text = apply(registered, row, good)
    if not row.get("dryRun") and "old" not in row:
        cleanup.append(good)
    assert code == 0, text


@pytest.mark.parametrize("row", [row for row in TABLE if row.get("delete")], ids=lambda row: row["id"])
def test_delete(registered, cleanup, row):
    obj = row_object(row, "good", "goodMeta")
    create(registered, cleanup, [*given_objects(row), obj])
    code, text = kubectl_try(registered, "delete", row["kind"], row["id"], "-n", SYSTEM)
    assert code != 0 and row["message"] in text
    while len(cleanup) > 1:
        other = cleanup.pop(0)
        registered.api.delete(other["kind"], other["metadata"]["name"], SYSTEM)
    code, text = kubectl_try(registered, "delete", row["kind"], row["id"], "-n", SYSTEM)
    assert code == 0, text


def test_table_is_long_enough():
    assert len(TABLE) >= 120
    assert len({row["id"] for row in TABLE}) == len(TABLE)
    assert {row["kind"] for row in TABLE} >= set(CONFIG_KINDS)


def test_dry_run(registered):
    """A server-side dry run is validated like a real write and stores nothing."""
    row = next(row for row in TABLE if row["id"] == "pool-mask-too-long")
    for which, rejected in (("bad", 1), ("good", 0)):
        code, text = apply(registered, {"dryRun": True}, row_object(row, which, None))
        assert (code != 0) == bool(rejected), text
    assert registered.get("IPAddressPool", row["id"], SYSTEM) is None


def test_overlap_within_one_apply(registered, cleanup):
    """The second of two overlapping pools is rejected, however quickly it follows the first."""
    for number in range(10):
        spec = {"spec": {"addresses": [f"198.18.{number}.0/24"]}}
        pools = [manifest("IPAddressPool", f"twin{word}{number}", spec) for word in "ab"]
        cleanup.extend(pools)
        code, text = apply_try(registered, "".join(f"---\n{json.dumps(pool)}\n" for pool in pools))
        assert code != 0 and f"of IPAddressPool twina{number}" in text, text


def test_range_of_a_deleted_pool_is_reusable_immediately(registered, cleanup):
    """A deleted pool never causes an overlap error."""
    for number in range(20):
        pool = manifest("IPAddressPool", f"next{number}", {"spec": {"addresses": ["198.18.77.0/24"]}})
        registered.api.create(pool)
        registered.api.delete("IPAddressPool", f"next{number}", SYSTEM)


def test_missing_references_warn(registered, cleanup):
    """Referenced objects may be created later, so the write is accepted with a warning."""
    peer = manifest(
        "BGPPeer",
        "early",
        {"spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "bfdProfile": "later"}},
    )
    # Admission resolves an advertisement's references only if it has communities, and stops at an unknown alias.
    advert = manifest("BGPAdvertisement", "early", {"spec": {"ipAddressPools": ["later"], "peers": ["other"], "communities": ["64512:1"]}})
    aliased = manifest("BGPAdvertisement", "aliased", {"spec": {"communities": ["vpn"]}})
    for obj, words in ((peer, ["BFDProfile later"]), (advert, ["IPAddressPool later", "BGPPeer other"]), (aliased, ["vpn"])):
        code, text = apply_try(registered, json.dumps(obj))
        assert code == 0, text
        cleanup.append(obj)
        warnings = " ".join(line for line in text.splitlines() if line.startswith("Warning:"))
        assert all(word in warnings for word in words), text


@pytest.mark.parametrize(("count", "message"), [(5000, "spec.addresses: 5000 entries"), (60000, "too many elements")])
def test_too_many_addresses(registered, count, message):
    """A pool that is too large to validate quickly is rejected with an explanation."""
    ranges = [f"198.{18 + number // 65536}.{number // 256 % 256}.{number % 256}/32" for number in range(count)]
    pool = manifest("IPAddressPool", "large", {"spec": {"addresses": ranges}})
    code, text = kubectl_try(registered, "create", "-f", "-", stdin=json.dumps(pool))
    assert code != 0 and message in text and "split it" in text, text[:1000]


def test_pool_in_use_warns(lab, registered):
    """A change that takes IPs away from Services is allowed with a warning."""
    wide = registered.plan.pool4(900, 20)
    lab.pool("used", [wide])
    for number in range(12):
        lab.service(f"svc{number}")
    lab.api.patch("Service", "svc0", {"metadata": {"labels": {"tier": "edge"}}}, lab.namespace)
    for number in range(12):
        lab.wait_addresses(f"svc{number}")
    time.sleep(0.5)
    other = manifest("IPAddressPool", "used", {"spec": {"addresses": [registered.plan.pool4(950, 5)]}})
    code, text = apply_try(registered, json.dumps(other), "--dry-run=server")
    assert code == 0, text
    assert "12 Services lose their addresses" in text and text.count(f"{lab.namespace}/svc") == 10
    spec = {"addresses": [wide], "serviceAllocation": {"serviceSelectors": [{"matchLabels": {"tier": "edge"}}]}}
    code, text = apply_try(registered, json.dumps(manifest("IPAddressPool", "used", {"spec": spec})), "--dry-run=server")
    assert code == 0 and "11 Services lose their addresses" in text, text
    code, text = kubectl_try(registered, "delete", "ipaddresspool", "used", "-n", SYSTEM)
    assert code == 0 and "12 Services lose their addresses" in text, text


@pytest.mark.full
def test_warning_names_exactly_the_services_that_lose_their_ips(lab, registered):
    """An invalid pool takes over the range of a deleted pool."""
    addresses = [registered.plan.pool4(900, 4)]
    lab.pool("first", addresses)
    lab.service("any")
    lab.service("named", {"metallb.universe.tf/address-pool": "first"})
    kept = lab.wait_addresses("any")
    lab.wait_addresses("named")
    lab.service("foreign", loadBalancerClass="example.org/other")
    status = {"status": {"loadBalancer": {"ingress": [{"ip": addresses[0].partition("-")[2]}]}}}
    lab.api.patch("Service", "foreign", status, lab.namespace, "status")

    def named():
        code, text = kubectl_try(registered, "delete", "ipaddresspool", "first", "-n", SYSTEM, "--dry-run=server")
        assert code == 0, text
        return set(re.findall(rf"{lab.namespace}/(\w+)", text))

    lab.wait(lambda: named() == {"any", "named"}, 20, "a warning about both Services")
    # The webhook admits any update of a terminating object, even an overlap.
    spec = {"addresses": [registered.plan.pool4(950, 4)], "autoAssign": False}
    lab.api.create(manifest("IPAddressPool", "second", {"spec": spec}, {"finalizers": ["example.org/test"]}))
    try:
        lab.api.delete("IPAddressPool", "second", SYSTEM)
        lab.api.patch("IPAddressPool", "second", {"spec": {"addresses": addresses}}, SYSTEM)
        lab.wait(lambda: named() == {"named"}, 20, "a warning about one Service")
        lab.api.delete("IPAddressPool", "first", SYSTEM)
        lab.wait(lambda: not lab.addresses("named"), 20, "the Service to lose its IP")
        assert lab.addresses("any") == kept
    finally:
        lab.api.patch("IPAddressPool", "second", {"metadata": {"finalizers": None}}, SYSTEM)


@pytest.mark.full
def test_overlaps_follow_the_spec_across_helm_revisions(lab, registered):
    """The webhook skips the rebuild for a pool that only has a new revision label."""
    old, new = ([registered.plan.pool4(start, 4)] for start in (900, 950))

    def revise(revision, addresses):
        patch = {"metadata": {"labels": {"metallb.io/revision": revision}}, "spec": {"addresses": addresses}}
        lab.api.patch("IPAddressPool", "first", patch, SYSTEM)

    def overlaps(addresses):
        code, text = apply_try(registered, json.dumps(manifest("IPAddressPool", "second", {"spec": {"addresses": addresses}})), "--dry-run=server")
        assert code == 0 or "overlaps" in text, text
        return code != 0

    lab.pool("first", old)
    for revision, addresses, free in (("a", old, new), ("b", old, new), ("c", new, old)):
        revise(revision, addresses)
        lab.wait(lambda used=addresses, free=free: overlaps(used) and not overlaps(free), 20, f"the ranges of revision {revision}")
