# SPDX-License-Identifier: Apache-2.0
"""Privilege separation and the sandbox, in a cluster and in static mode."""

import contextlib
import os
import pathlib
import signal
import subprocess

import pytest

from tests.cluster import Cluster
from tests.cluster.images import PROGRAMS, helper_images, host_image
from tests.cluster.procs import wait_until
from tests.e2e.data_plane.dataplane import pings, set_data_plane
from tests.e2e.install.metallb_resource import patch, wait_available
from tests.e2e.lab import SYSTEM, Lab, install, set_node_checks, wait_installed
from tests.e2e.static_mode.static_lab import TIMEOUT, VIPS, StaticLab, connect, get
from tests.support import crashes
from tests.support.sandbox import NET_ADMIN, NET_RAW, assert_attacks_denied, capabilities, probe_finished, probe_library

pytestmark = pytest.mark.usefixtures("unsanitized")


def proc(pid, name):
    return pathlib.Path(f"/proc/{pid}/{name}").read_text()


def helpers(speaker):
    """Returns the PIDs of a speaker's helpers by role."""
    children = subprocess.run(["pgrep", "-P", str(speaker)], capture_output=True, text=True, check=False).stdout
    return {proc(pid, "cmdline").split("\0")[1]: int(pid) for pid in children.split()}


def capabilities_by_role(speaker):
    return {role: capabilities(proc(pid, "status")) for role, pid in {"speaker": speaker, **helpers(speaker)}.items()}


def has_exited(pid):
    try:
        return "\nState:\tZ" in proc(pid, "status")
    except (FileNotFoundError, ProcessLookupError):
        return True


def test_only_the_helper_links_libnftnl():
    files = host_image()["files"]
    needed = {name: subprocess.check_output(["readelf", "-d", files[f"/{name}"]], text=True) for name in PROGRAMS}
    assert [name for name in PROGRAMS if "libnftnl" in needed[name]] == ["metallb-helper"]
    assert not any(library in needed["metallb-helper"] for library in ("libcrypto", "libcurl", "libjson", "libwebsockets"))


@pytest.fixture(name="lab", scope="module")
def _lab():
    image = host_image()
    image["files"]["/probe.so"] = str(probe_library())
    image["env"]["LD_PRELOAD"] = "/probe.so"
    with Cluster(nodes=2, faults=False, images={"metallb-c": image, **helper_images()}) as cluster:
        install(cluster)
        set_node_checks(cluster, True)
        set_data_plane(cluster, True)
        lab = Lab(cluster)
        lab.pool()
        lab.l2()
        lab.backend("web")
        lab.service("web")
        (lab.vip,) = lab.wait_addresses("web")
        lab.wait_served(lab.vip)
        yield lab


@pytest.mark.parametrize("component", ["speaker", "controller", "webhook-server", "canary"])
def test_attacks_fail(lab, component):
    logs = lab.cluster.log(SYSTEM, f"{component}-")
    assert logs
    for log in logs.values():
        assert_attacks_denied(log, has_packet_socket=component == "speaker")


def test_only_the_helpers_have_capabilities(lab):
    speaker = lab.speaker(lab.cluster.nodes[0].name)["pid"]
    assert capabilities_by_role(speaker) == {"speaker": 0, "sockets": NET_RAW, "data-plane": NET_RAW | NET_ADMIN}


@pytest.mark.parametrize("role", ["sockets", "data-plane"])
def test_speaker_restarts_when_a_helper_dies(lab, role):
    client, owner = lab.cluster.client(), lab.wait_single_owner(lab.vip)
    lab.wait(lambda: pings(client, lab.vip), TIMEOUT, "an echo reply")
    speaker = lab.speaker(owner.name)["pid"]
    processes = helpers(speaker)
    crashes.expect(speaker, 1)
    os.kill(processes[role], signal.SIGKILL)
    lab.wait(lambda: all(map(has_exited, [speaker, *processes.values()])), TIMEOUT, "the speaker to exit")
    assert "metallb-vips" in owner.ns.run(["nft", "list", "tables"]).stdout
    lab.wait(lambda: (lab.speaker(owner.name) or {}).get("pid", speaker) != speaker, TIMEOUT, "a new speaker")
    wait_installed(lab.cluster)
    lab.wait_served(lab.vip)
    assert lab.wait_single_owner(lab.vip) is owner


@pytest.mark.parametrize("enabled, helper", [(None, {"bypass": NET_RAW | NET_ADMIN}), (False, {})], ids=["unset", "false"])
def test_helpers_without_the_full_data_plane(lab, enabled, helper):
    patch(lab.cluster, {"dataPlane": {"enabled": enabled}})
    try:
        wait_available(lab.cluster, 120)
        for node in lab.cluster.nodes:
            assert capabilities_by_role(lab.speaker(node.name)["pid"]) == {"speaker": 0, "sockets": NET_RAW, **helper}
    finally:
        set_data_plane(lab.cluster, True)


@pytest.fixture
def net(tmp_path):
    with contextlib.closing(StaticLab(tmp_path)) as static:
        yield static


def test_static_mode_is_confined(net):
    cp1 = net.members[0]
    at = cp1.speaker.argv.index("--") + 1
    cp1.speaker.argv[at:at] = ["env", f"LD_PRELOAD={probe_library()}"]
    net.start(only_first_ready=True)
    wait_until(lambda: probe_finished(cp1.speaker.log.read_text()), TIMEOUT, "the probe")
    assert_attacks_denied(cp1.speaker.log.read_text(), has_packet_socket=True)
    assert capabilities_by_role(cp1.speaker.pid) == {"speaker": 0, "static": NET_RAW | NET_ADMIN}
    net.wait_served(cp1)


@pytest.mark.parametrize("victim", ["speaker", "static"])
def test_static_mode_keeps_connections_when_a_process_dies(net, victim):
    cp1, cp2, _ = net.start(only_first_ready=True)
    net.wait_served(cp1)
    connections = [connect(net.client, vip) for vip in VIPS]
    processes = {"speaker": cp1.speaker.pid, **helpers(cp1.speaker.pid)}
    crashes.expect(cp1.speaker.pid, crashes.KILLED if victim == "speaker" else 1)
    os.kill(processes[victim], signal.SIGKILL)
    wait_until(lambda: all(map(has_exited, processes.values())), TIMEOUT, "both processes to exit")
    cp2.wait_status("vips", "state", ["Proxy", "Proxy"])
    cp1.speaker.kill()
    cp1.speaker.start()
    cp1.wait_status("vips", "state", ["Owner", "Owner"])
    assert {get(connection) for connection in connections} == {"cp1"}
