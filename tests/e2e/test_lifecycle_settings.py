"""Speaker settings in the MetalLB resource."""

from tests.cluster.netns import NetnsError
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.test_layer2_moves import EXCLUDE, announce_service, label_node
from tests.e2e.test_lifecycle_resource import (  # noqa: F401
    installed,
    speakers_rolled_out,
    patch,
    speaker_daemonset,
    speaker_spec,
)
from tests.e2e.webhook import kubectl_try


def test_ignore_exclude_label(lab, installed):  # noqa: F811
    """kubeadm sets the exclude-from-external-load-balancers label on control plane nodes. With ignoreExcludeLB, such
    nodes still announce VIPs.
    """
    for node in lab.cluster.nodes:
        label_node(lab, node.name, "")
    try:
        patch(installed, {"speakerConfig": {"ignoreExcludeLB": True, "l2GracefulRestartTime": "120s"}})
        installed.wait_for(
            lambda: "--ignore-exclude-lb=true" in speaker_spec(installed)["containers"][0]["args"], 10, "the flag"
        )
        installed.wait_for(lambda: speakers_rolled_out(installed), 120, "speakers with the flag")
        announce_service(lab)
    finally:
        for node in lab.cluster.nodes:
            label_node(lab, node.name, None)
    assert EXCLUDE not in str(lab.api.list("Node"))


def test_invalid_value_is_rejected(installed):  # noqa: F811
    """The error names the field and the valid range, and the DaemonSet is unchanged."""
    before = speaker_daemonset(installed)["metadata"]["generation"]
    result = kubectl_try(
        installed, "-n", SYSTEM, "patch", "metallb", "metallb", "--type=merge",
        "-p", '{"spec":{"speakerConfig":{"heartbeatTimeout":"30ms"}}}',
    )  # fmt: skip
    assert 'spec.speakerConfig.heartbeatTimeout: "30ms" is invalid; allowed values: 60ms to' in str(result)
    assert speaker_daemonset(installed)["metadata"]["generation"] == before


def test_exclude_interfaces(lab, installed):  # noqa: F811
    """A change to the list of excluded interfaces is rolled out to the speakers."""
    patch(installed, {"speakerConfig": {"excludeInterfaces": ["^eth0$"]}})
    installed.wait_for(lambda: "^eth0$" in str(installed.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"]), 10, "the list")

    def unused():
        try:
            found = [lab.speaker_status(node)["interfaces"] for node in lab.cluster.nodes]
        except NetnsError:
            return False  # a speaker is being replaced
        return not any(item["name"] == "eth0" for names in found for item in names)

    installed.wait_for(lambda: speakers_rolled_out(installed), 120, "speakers with the list")
    wait_installed(installed)
    installed.wait_for(unused, 90, "eth0 not used")
