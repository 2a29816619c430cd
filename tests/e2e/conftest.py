# SPDX-License-Identifier: Apache-2.0
"""Fixtures: one cluster per session, and one namespace per test that is cleaned up afterward.

METALLB_BUILD selects the build directory; the default is the most recent build (hack/test uses build/release).
"""

import pytest

from tests.cluster import Cluster
from tests.cluster.images import PROJECT, build_directory, helper_images, product_image, stuck_image
from tests.e2e.failover.testbed import create as create_testbed
from tests.e2e.lab import Lab, clean_up, install
from tests.support import sanitizers

# Only `hack/test sanitizers` runs this file, by naming it.
collect_ignore = ["failover/test_random_faults.py"]
# The extended run covers the main path of each feature. The other files get the pytest marker "full".
EXTENDED_RUN = {
    "test_alerts.py", "test_bgp_speaker.py", "test_cli_output.py", "test_keep_connections.py", "test_docs_pages.py",
    "test_failover.py", "test_ipam_cli.py", "test_ipam_plan.py", "test_ipam_tenants.py", "test_layer2_connections.py",
    "test_layer2_failover.py", "test_cli_convert.py", "test_manifests.py", "test_demo.py", "test_hardening.py",
    "test_rbac.py", "test_cli_status.py", "test_ipam_allocation.py", "test_dual_stack.py", "test_data_plane.py",
    "test_samples.py", "test_layer2_arp.py", "test_webhook_rules.py", "test_crash_detection.py",
    "test_static_mode.py", "test_failover_no_move.py", "test_sandbox.py", "test_stable_api.py", "test_docs_shells.py",
    "test_config_mistakes.py", "test_flow_properties.py", "test_default_bypass.py", "test_default_forwarding.py",
    "test_cli_manifests.py", "test_matrix.py",
}
# Files that take more than a minute, longest first. They start early, so that the workers finish together.
LONG = [f"test_{name}.py" for name in """
    random_faults matrix bgp_upgrade speaker_only migration_traffic migration_frr_k8s shared_writes switches admission_policies
    version_skew cli_probe node_checks failover_no_move failover
    failover_data_plane cli_rollouts reinstall long_uptime return_gateway lost_speaker default_forwarding chart_cluster keep_connections api_faults webhook_lifecycle
    layer2_keys layer2_split_brain layer2_firewall bgp_engine_conflicts bgp_conflicts layer2_connections lifecycle_settings bgp_frrk8s
    lifecycle_migration cli_diagnostics layer2_failover ipam_tenants layer2_gossip cli_outages lifecycle_resource bfd_speaker
    config_mistakes bgp_peers bgp_drain migration_preflight network_policies bfd_engine layer2_traffic bgp_speaker layer2_arp
    cli_connection migration_operator net_admin data_plane default_bypass demo
""".split()]


def _start_order(item):
    """Returns a sort key. Tests that do not use the shared cluster come first, so that the cluster does not sit idle
    while they run.
    """
    shared = "cluster" in item.fixturenames and "bare" not in item.fixturenames
    return shared, LONG.index(item.path.name) if item.path.name in LONG else len(LONG)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    for item in items:
        if item.get_closest_marker("cpu_hog") or (item.path.parent.parent.name == "e2e" and item.path.name not in EXTENDED_RUN):
            item.add_marker(pytest.mark.full)
    items.sort(key=_start_order)


@pytest.fixture(scope="session")
def cluster():
    """A three-node cluster with config/default installed and all pods Ready."""
    images = {"metallb-c": product_image(), "metallb-c-stuck": stuck_image(), **helper_images()}
    with Cluster(nodes=3, images=images) as instance:
        install(instance)
        yield instance


@pytest.fixture
def lab(cluster):
    """A namespace for the test, with helpers that create pools, Services and backends."""
    instance = Lab(cluster)
    try:
        yield instance
    finally:
        clean_up(cluster, instance)


@pytest.fixture(scope="module")
def unsanitized():
    """Makes one file use build/release instead of a sanitized build, which has neither the hardening flags nor the sandbox."""
    with pytest.MonkeyPatch.context() as patch:
        if sanitizers.is_used(build_directory()):
            patch.setenv("METALLB_BUILD", str(PROJECT / "build/release"))
        yield


@pytest.fixture(scope="module")
def testbed():
    """A cluster for the failover tests of one file; see testbed.py."""
    with create_testbed() as instance:
        yield instance


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    helper = item.funcargs.get("lab") or item.funcargs.get("testbed")
    cluster = item.funcargs.get("cluster") or item.funcargs.get("bare") or getattr(helper, "cluster", None)
    if report.failed and cluster is not None and cluster.state is not None and cluster.state.exists():
        for title, text in _diagnostics(cluster):
            report.sections.append((title, text))


def _diagnostics(cluster):
    """Yields the report sections for a failed test: objects and Events."""
    yield "cluster", cluster.kubectl("get", "all,events", "-A", "-o", "wide", check=False)
    yield "configuration", cluster.kubectl("get", "ipaddresspools,l2advertisements", "-A", "-o", "yaml", check=False)
