"""What docs/how-to/migration.md says to do when a step of the rollback to MetalLB fails."""

from tests.e2e.cli.migration_guide import carry_over_settings, documented, run_with_release_files
from tests.e2e.install.bare import addresses, bare_fixture, preassigned_ips, service  # noqa: F401
from tests.e2e.install.metallb_objects import install_metallb, speakers
from tests.e2e.lab import SYSTEM


def assert_new_service_works(cluster, name):
    cluster.wait_for(lambda: len(speakers(cluster, "metallb-c")) == len(cluster.nodes), 120, "our speakers")
    service(cluster, name)
    address = cluster.wait_for(lambda: addresses(cluster, name), 60, "an IP for a new Service")[0]
    cluster.wait_for(lambda: cluster.client().curl(address, timeout=1), 60, "a response")


def test_recover_from_a_failed_rollback(bare):
    files = install_metallb(bare, preassigned_ips(bare, 2))
    bare.wait_for(lambda: len(speakers(bare, "metallb/speaker")) == len(bare.nodes), 120, "MetalLB's speakers")
    carry_over_settings(bare)
    run_with_release_files(bare, documented("Replace MetalLB", 1, 3, 4))

    run_with_release_files(bare, [*documented("Roll back to MetalLB", 1), "kubectl apply -f metallb-c.yaml"])
    assert_new_service_works(bare, "after-step-1")

    # A quota rejects MetalLB's controller, but not its DaemonSet.
    run_with_release_files(bare, documented("Roll back to MetalLB", 1))
    bare.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=count/deployments.apps=0")
    run_with_release_files(bare, ["! " + documented("Roll back to MetalLB", 3)[0]], files)
    bare.kubectl("-n", SYSTEM, "delete", "quota", "none")
    bare.wait_for(lambda: speakers(bare, "metallb/speaker"), 120, "a speaker of MetalLB")
    run_with_release_files(bare, documented("Replace MetalLB", 1, 3, 4))
    assert_new_service_works(bare, "after-step-3")
