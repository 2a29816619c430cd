# SPDX-License-Identifier: Apache-2.0
"""The second node of one cluster boots an old kernel, and then an arm64 kernel without IPv6. Each boot costs time, so
the guests run few tests and no kube-proxy.
"""

import contextlib
import socket
import subprocess
import sys

import pytest

from tests.cluster.images import PROJECT
from tests.cluster.markers import requires
from tests.e2e.bgp.bgp_lab import MY_ASN, peer
from tests.e2e.data_plane.dataplane import pings
from tests.e2e.lab import SYSTEM
from tests.kernel import debian, vm
from tests.kernel.checks import (  # noqa: F401
    BGP_VIP, VLAN_VIP, VRF_VIP, announce_from, assert_keeps_connections, check_vlan, check_vrf, lab_fixture, lan_vips, only,
    wait_served,
)
from tests.kernel.node import NICS, GuestNode
from tests.support.bgp.routers import Frr

pytestmark = [pytest.mark.full, requires(vm.unavailable)]

# Writes to a directory of its own, because other tests may be running the image that hack/image has built.
BUILD_IMAGE = """
import pathlib, sys, packing
with packing.build_lock():
    packing.make_root("arm64", packing.compile_programs("arm64"), pathlib.Path(sys.argv[1]))
"""


@contextlib.contextmanager
def booted(lab, root, options="", image=None):
    cluster = lab.cluster
    (pod,) = cluster.pods(lab.namespace, app="web")
    with vm.boot(cluster.lan.ns, cluster.state, NICS, root, options) as machine:
        print("guest kernel:", machine.run("uname -rm"))
        guest = GuestNode(cluster, machine, ipv6="ipv6.disable=1" not in options)
        guest.join(image)
        vips = [*lab.addresses("lan"), VLAN_VIP, BGP_VIP, VRF_VIP]
        guest.use_static_rules(vips, [item["ip"] for item in pod["status"]["podIPs"]])
        cluster.wait_for(lambda: "initial reconciliation complete" in guest.log(), vm.TIMEOUT_S, "the guest's speaker", interval=1)
        yield guest


def assert_data_plane_works(lab, guest):
    assert_keeps_connections(lab, guest)
    announce_from(lab, guest, guest)
    guest.wait(lambda: all(pings(lab.cluster.client(), vip) for vip in lan_vips(lab, guest)), "echo replies")


class TestLinux510:
    @pytest.fixture(scope="class")
    def guest(self, lab):
        with booted(lab, debian.system("bullseye", "amd64")) as node:
            yield node

    def test_vlan(self, lab, guest):
        check_vlan(lab, guest)

    def test_data_plane(self, lab, guest):
        assert_data_plane_works(lab, guest)

    def test_vrf(self, lab, guest):
        check_vrf(lab, guest)


class TestArm64WithoutIpv6:
    @pytest.fixture(scope="class")
    def guest(self, lab, tmp_path_factory):
        image = tmp_path_factory.mktemp("arm64") / "image"
        subprocess.run([sys.executable, "-B", "-c", BUILD_IMAGE, image], cwd=PROJECT / "hack", check=True)
        with booted(lab, debian.system("bookworm", "arm64"), "ipv6.disable=1", image) as node:
            yield node

    def test_data_plane(self, lab, guest):
        assert_data_plane_works(lab, guest)

    def test_ipv6_vip_moves_to_the_other_node(self, lab, guest):
        native, client = lab.cluster.nodes[0], lab.cluster.client()
        (vip,) = set(lab.addresses("lan")) - set(lan_vips(lab, guest))
        announce_from(lab, guest, guest)
        lab.api.patch("L2Advertisement", "lan", {"spec": {"nodeSelectors": None}}, SYSTEM)
        wait_served(guest, client, vip, native)

    def test_bgp(self, lab, guest):
        router = lab.cluster.client("md5")
        neighbor = {"address": guest.plan.ip4, "local": router.ip4, "asn": MY_ASN, "families": "4", "hold": 90, "password": "secret"}
        with contextlib.closing(Frr(router.ns, [neighbor])) as frr:
            frr.start()
            peer(lab, router.ip4, "md5", password="secret", nodeSelectors=only(guest))
            lab.custom("BGPAdvertisement", "md5", {"ipAddressPools": ["bgp"]})
            assert guest.wait(lambda: frr.route(f"{BGP_VIP}/32"), "the route")["next_hops"] == {guest.plan.ip4}

    def test_all_programs_run_with_seccomp(self, lab, guest):
        def reply(port, request):
            with contextlib.suppress(OSError):
                with lab.cluster.client().ns.call(lambda: socket.create_connection((guest.plan.ip4, port), 10)) as connection:
                    connection.sendall(request)
                    return connection.recv(4096)
            return b""

        operator = guest.start_program("operator", "--port=0", "--health-probe-port=17473", "--webhook-mode=disabled")
        pids = [operator, guest.start_program("metallb-canary")]
        guest.wait(lambda: reply(7949, b"echo"), "a reply from the canary")
        guest.wait(lambda: b" 200 " in reply(17473, b"GET /healthz HTTP/1.0\r\n\r\n"), "the operator to be live")
        pids += [guest.speaker_pid, *guest.run(f"pgrep -P {guest.speaker_pid}").split()]
        assert ["Seccomp:\t2" in guest.run(f"cat /proc/{pid}/status") for pid in pids] == [True] * 5

    def test_missing_ipv6_is_logged_once(self, guest):
        assert guest.log().count("IPv6 is disabled") == 1
        assert "Address family not supported" not in guest.log()
