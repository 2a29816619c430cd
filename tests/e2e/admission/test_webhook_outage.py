# SPDX-License-Identifier: Apache-2.0
"""Admission while the webhook's watches are interrupted. MetalLB validates against the live objects, so the cache must not
change the result.
"""

import json

import pytest

from tests.e2e.admission.webhook import apply_try, kubectl_try, wait_registered
from tests.e2e.cli.plugin import pool
from tests.e2e.lab import SYSTEM

STALE = "cache may be out of date"


def is_watching(cluster, pod):
    """Returns whether a webhook replica has established all of its watches of the configuration."""
    url = f"https://{pod['status']['podIP']}:9443/validate-metallb-io-v1beta1-ipaddresspool"
    request = {"uid": "u", "dryRun": True, "operation": "CREATE", "object": pool("probe", "198.18.200.0/24")}
    body = json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request})
    reply = cluster.control.run(["curl", "-sk", "--noproxy", "*", "-m", "15", "--json", body, url], check=False).stdout
    return '"allowed":true' in reply and STALE not in reply


def inject(lab, resource, **response):
    """Makes the lists and watches of one resource fail, while all other watches work.

    The proxy cuts every watch when it starts to inspect requests. On a busy machine, they take longer to recover than a write waits.
    """
    lab.cluster.faults.set({})
    for pod in lab.cluster.pods(SYSTEM, component="webhook-server"):
        lab.wait(lambda: is_watching(lab.cluster, pod), 60, "the webhook's watches")
    lab.cluster.faults.update({"match": {"method": "GET", "path": rf"/{resource}\?"}, "respond": response})


def fail_pool_watches(lab, **response):
    """Injects an error into lists and watches of IPAddressPools, and waits until each webhook replica has received it."""
    reason = f"outage in {lab.namespace}"
    inject(lab, "ipaddresspools", reason=reason, **response)

    def has_reached_every_replica():
        logs = lab.cluster.log(SYSTEM, "webhook-server").values()
        return sum(reason in log for log in logs) == len(lab.cluster.pods(SYSTEM, component="webhook-server"))

    lab.wait(has_reached_every_replica, 20, "the watches to fail")


def apply_pool(lab, name, addresses):
    """Returns kubectl's exit status and output."""
    return apply_try(lab.cluster, json.dumps(pool(name, addresses)))


@pytest.fixture(autouse=True)
def existing_pool(lab):
    wait_registered(lab.cluster)
    lab.pool("old", ["198.18.1.0/24"])


def assert_validates_live_objects(lab):
    code, text = apply_pool(lab, "new", "198.18.1.0/24")
    assert code == 0 and STALE not in text, text
    code, text = apply_pool(lab, "twin", "198.18.1.0/30")
    assert code != 0 and "of IPAddressPool new" in text, text


def test_api_server_restart(lab):
    """The API server accepts writes several seconds before all of its clients have reconnected."""
    lab.cluster.restart_api(down_s=10, crash=True)
    lab.api.delete("IPAddressPool", "old", SYSTEM)
    assert_validates_live_objects(lab)


def test_watch_must_retry_later(lab):
    """A starting API server responds with 503 and Retry-After."""
    fail_pool_watches(lab, status=503, retry_after=5)
    lab.api.delete("IPAddressPool", "old", SYSTEM)
    lab.cluster.faults.update()
    assert_validates_live_objects(lab)


def test_watch_keeps_failing(lab):
    """The webhook falls back to its cache and says so. After the outage, a write does not wait for the watch's backoff to end."""
    fail_pool_watches(lab, status=500)
    code, text = apply_pool(lab, "twin", "198.18.1.0/30")
    assert code != 0 and "of IPAddressPool old" in text and STALE in text, text
    code, text = apply_pool(lab, "other", "198.18.2.0/24")
    assert code == 0 and STALE in text, text
    lab.api.delete("IPAddressPool", "old", SYSTEM)
    lab.cluster.faults.update()
    assert_validates_live_objects(lab)


@pytest.mark.parametrize(("resource", "status"), [("namespaces", 429), ("nodes", 500), ("communities", 404)])
def test_watches_that_writes_do_not_wait_for(lab, resource, status):
    """Only the configuration must be current, and a kind without a CRD has no objects."""
    inject(lab, resource, status=status)
    lab.api.delete("IPAddressPool", "old", SYSTEM)
    assert_validates_live_objects(lab)


def test_writes_that_do_not_wait(lab):
    """Invalid objects are still denied, metadata stays editable, and a profile in use stays protected."""
    lab.custom("BFDProfile", "fast", {})
    peer = {"myASN": 64500, "peerASN": 64501, "peerAddress": "198.18.9.1", "bfdProfile": "fast",
            "nodeSelectors": [{"matchLabels": {"no": "node"}}]}
    lab.custom("BGPPeer", "router", peer, "v1beta2")
    fail_pool_watches(lab, status=500)
    code, text = apply_pool(lab, "new", "invalid")
    assert code != 0 and "neither a CIDR nor an IP range" in text, text
    lab.cluster.kubectl("-n", SYSTEM, "annotate", "ipaddresspool", "old", "example.com/note=kept")
    code, text = kubectl_try(lab.cluster, "-n", SYSTEM, "delete", "bfdprofile", "fast")
    assert code != 0 and "router" in text, text
