# SPDX-License-Identifier: Apache-2.0
"""What docs/how-to/migration-rollback.md says to do when a step of the rollback to MetalLB fails."""

from tests.cluster import workloads
from tests.e2e.cli.migration_guide import INSTALL, REVOKE, STOP, carry_over_settings, documented, run_with_release_files, sections
from tests.e2e.install.bare import addresses, bare_fixture, preassigned_ips  # noqa: F401
from tests.e2e.install.metallb_objects import install_metallb, speakers
from tests.e2e.lab import SYSTEM

CLASS = "example.org/lan"


def assert_restored(cluster, name, settings):
    """Follows the guide's advice, and asserts that metallb-c runs with its settings and serves a new Service."""
    run_with_release_files(cluster, sections(STOP, INSTALL))
    cluster.wait_for(lambda: len(speakers(cluster, "metallb-c")) == len(cluster.nodes), 120, "our speakers")
    assert cluster.get("MetalLB", "metallb", SYSTEM)["spec"] == settings
    cluster.apply(workloads.service(name, selector={"app": "web"}, loadBalancerClass=CLASS))
    address = cluster.wait_for(lambda: addresses(cluster, name), 60, "an IP for a new Service")[0]
    cluster.wait_for(lambda: cluster.client().curl(address, timeout=1), 60, "a response")


def test_recover_from_a_failed_rollback(bare):
    files = install_metallb(bare, preassigned_ips(bare, 2))
    bare.wait_for(lambda: len(speakers(bare, "metallb/speaker")) == len(bare.nodes), 120, "MetalLB's speakers")
    carry_over_settings(bare)
    settings = bare.api.patch("MetalLB", "metallb", {"spec": {"loadBalancerClass": CLASS}}, SYSTEM)["spec"]
    run_with_release_files(bare, sections(STOP, INSTALL, REVOKE))

    # Step 1 ends with the DaemonSet in place, and then between its deletion and the last command.
    step = documented("Roll back to MetalLB's manifests", 1)
    for missing in 2, 1:
        run_with_release_files(bare, step[:-missing])
        assert_restored(bare, f"without-{missing}", settings)

    # A quota rejects MetalLB's controller, but not its DaemonSet.
    run_with_release_files(bare, step)
    bare.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=count/deployments.apps=0")
    run_with_release_files(bare, ["! " + documented("Roll back to MetalLB's manifests", 3)[0]], files)
    bare.kubectl("-n", SYSTEM, "delete", "quota", "none")
    bare.wait_for(lambda: speakers(bare, "metallb/speaker"), 120, "a speaker of MetalLB")
    assert_restored(bare, "after-step-3", settings)
    run_with_release_files(bare, sections(REVOKE))

    # A reader may repeat any step.
    run_with_release_files(bare, documented("Roll back to MetalLB's manifests", 1, 1, 3, 3, 4, 4, 5, 5), files)
    assert not bare.get("MetalLB", "metallb", SYSTEM) and len(speakers(bare, "metallb/speaker")) == len(bare.nodes)
