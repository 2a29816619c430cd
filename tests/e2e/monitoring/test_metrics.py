# SPDX-License-Identifier: Apache-2.0
"""The metrics endpoint: HTTPS, authorization through the API server, and the Prometheus exposition format."""

import subprocess

import pytest

from tests.e2e.lab import SYSTEM
from tests.e2e.monitoring.scraping import accounts_fixture, bearer, scrape  # noqa: F401


def token_reviews(cluster):
    """Returns the number of TokenReviews that the API server has served."""
    lines = cluster.kubectl("get", "--raw", "/metrics").splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("apiserver_request_total") and '"tokenreviews"' in line)


@pytest.mark.parametrize("component", ["controller", "speaker", "webhook-server"])
def test_only_with_permission(accounts, component):
    cluster = accounts.cluster
    (pod, *_) = cluster.pods(SYSTEM, app="metallb", component=component)
    address = pod["status"]["podIP"]
    assert scrape(cluster, address)[0] == 401
    assert scrape(cluster, address, "-H", "Authorization: Bearer nonsense")[0] == 401
    assert scrape(cluster, address, *bearer(accounts, "nobody"))[0] == 403
    auth = bearer(accounts, "scraper")
    status, body = scrape(cluster, address, *auth)
    assert status == 200, body
    checked = subprocess.run(["promtool", "check", "metrics"], input=body, text=True, capture_output=True, check=False)
    # Exit status 3 means lint warnings, which MetalLB's metric names cause.
    assert checked.returncode in (0, 3), checked.stderr
    assert "metallb_k8s_client_updates_total" in body
    # Authorization results are cached, so scrapes do not each call the API server.
    before = token_reviews(cluster)
    assert all(scrape(cluster, address, *auth)[0] == 200 for _ in range(20))
    assert before > 0 and token_reviews(cluster) - before <= 2


def test_speakers_listen_only_on_pod_ips_and_loopback(lab):
    """The speaker serves metrics on its IPv4 and IPv6 pod IPs and on loopback. Other addresses of the node refuse
    connections.
    """
    cluster, node = lab.cluster, lab.cluster.nodes[0]
    (pod,) = [p for p in cluster.pods(SYSTEM, component="speaker") if p["spec"]["nodeName"] == node.name]
    addresses = [item["ip"] for item in pod["status"]["podIPs"]]
    assert len(addresses) == 2
    for address in [*addresses, "127.0.0.1"]:
        assert scrape(cluster, f"[{address}]" if ":" in address else address)[0] == 401
    node.ns.ip("addr add 198.51.100.7/32 dev lo")
    try:
        refused = 7
        assert node.ns.run(["curl", "-sk", "https://198.51.100.7:9120/metrics"], check=False).returncode == refused
    finally:
        node.ns.ip("addr del 198.51.100.7/32 dev lo")
