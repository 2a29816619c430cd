# SPDX-License-Identifier: Apache-2.0
"""Speaker settings in the MetalLB resource."""

import socket

from tests.cluster.netns import NetnsError
from tests.e2e.admission.webhook import kubectl_try
from tests.e2e.bgp.bgp_lab import peer
from tests.e2e.cli.doctor import doctor_findings
from tests.e2e.install.metallb_resource import (  # noqa: F401
    installed_fixture, patch, speaker_daemonset, speaker_spec, speakers_rolled_out,
)
from tests.e2e.lab import SYSTEM, wait_installed
from tests.e2e.layer2.announcements import announce_service, label_node


def test_ignore_exclude_label(lab, installed):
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


def test_settings_work_in_the_sandbox(lab, installed):
    """The speakers run with a value other than the default for each setting. On one node, both ports are in use at
    first, which doctor reports.
    """
    router, busy = installed.client(), installed.nodes[0]
    settings = {
        "bgpGracefulShutdownTime": "1s", "bgpListenPort": 179, "heartbeatPort": 7950, "heartbeatTimeout": "3s",
        "l2GracefulRestartTime": "30s", "wanConfig": True,
    }

    def errors():
        return " ".join(message for rows in doctor_findings(installed)[1].values() for _, message in rows)

    def sends_open(node):
        try:
            with router.ns.call(lambda: socket.create_connection((node.plan.ip4, 179), 5)) as connection:
                return connection.recv(19)[18:] == b"\1"
        except ConnectionError:
            return False

    peer(lab, router.ip4)
    with busy.ns.call(lambda: socket.create_server(("", 179))), busy.ns.call(lambda: socket.socket(type=socket.SOCK_DGRAM)) as udp:
        udp.bind(("", 7950))
        patch(installed, {"speakerGratuitousARPInterval": "10s", "speakerConfig": settings})
        installed.wait_for(lambda: "--bgp-listen-port=179" in speaker_spec(installed)["containers"][0]["args"], 10, "the flag")
        installed.wait_for(lambda: speakers_rolled_out(installed), 180, "speakers with the settings")
        found = errors()
        assert "bgpListenPort: cannot listen on TCP port 179: Address already in use" in found
        assert f"heartbeatPort: cannot bind {busy.plan.ip4} port 7950: Address already in use" in found
    installed.wait_for(lambda: "already in use" not in errors(), 60, "both ports to be open", interval=2)
    for node in installed.nodes:
        installed.wait_for(lambda: sends_open(node), 30, f"an OPEN from {node.name}")
        installed.wait_for(lambda: {item["state"] for item in lab.peer_health(node).values()} == {"Up"}, 60, "heartbeats")
    announce_service(lab)


def test_invalid_value_is_rejected(installed):
    """The error names the field and the valid range, and the DaemonSet is unchanged."""
    before = speaker_daemonset(installed)["metadata"]["generation"]
    result = kubectl_try(
        installed, "-n", SYSTEM, "patch", "metallb", "metallb", "--type=merge",
        "-p", '{"spec":{"speakerConfig":{"heartbeatTimeout":"30ms"}}}',
    )  # fmt: skip
    assert result[0] == 1, result
    assert 'spec.speakerConfig.heartbeatTimeout: "30ms" is invalid; allowed values: 60ms to' in str(result)
    assert speaker_daemonset(installed)["metadata"]["generation"] == before


def test_exclude_interfaces(lab, installed):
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
