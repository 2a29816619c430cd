# SPDX-License-Identifier: Apache-2.0
"""docs/how-to/speaker-only.md with the release's files, where the real container runtime applies the image's entrypoint and user."""

import pytest

from tests.cluster.images import PROJECT
from tests.cluster.markers import requires
from tests.e2e.install.speaker_only import CHART, THEIRS, UPSTREAM, Site
from tests.e2e.lab import SYSTEM
from tests.support import crashes
from tests.support.gossip.peers import build_mlpeer

from . import images
from .cluster import unavailable

pytestmark = [requires(unavailable), pytest.mark.full]


def metallb_images(directory):
    controller = THEIRS.replace("speaker", "controller")
    if UPSTREAM:
        return [images.pack(directory, image, {f"/{name}": UPSTREAM.directory / name}, Entrypoint=[f"/{name}"])
                for name, image in (("controller", controller), ("speaker", THEIRS))]
    speaker = PROJECT / "tests/e2e/install/fake_metallb_speaker.py"
    return [images.pack_busybox(directory, controller, "sleep", "2000000000"),
            images.pack_python(directory, THEIRS, speaker, {"/mlpeer": build_mlpeer()})]


def assert_missing_image_is_diagnosed(site):
    """The kubelet alternates between ErrImagePull and CrashLoopBackOff for a pod whose new image is missing."""
    name = site.speakers()[site.env["NODE"]]["metadata"]["name"]
    crashes.expect(name, *crashes.STOPPED)
    site.cluster.kubectl("-n", SYSTEM, "set", "image", f"pod/{name}", "speaker=metallb-c:missing")
    site.cluster.wait_for(lambda: f"pod {name} on node" in site.plugin("doctor")[1], 90, "doctor's finding", interval=2)
    for command in "status", "doctor":
        status, output = site.plugin(command)
        assert status == 1 and f"describe pod {name}" in output, output
    site.cluster.kubectl("-n", SYSTEM, "delete", "pod", name)
    site.wait_for(THEIRS)


def test_there_and_back(admin):
    cluster = admin.cluster
    for archive in metallb_images(admin.home):
        cluster.import_image(archive)
    # Let the control plane node announce VIPs too.
    cluster.api.patch("Node", "node1", {"metadata": {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": None}}, "spec": {"taints": None}})
    env = cluster.environment() | {"PATH": f"{admin.bin}:{cluster.environment()['PATH']}"}
    site = Site(cluster, CHART, admin.directory, env, layer2=[f"192.168.1.{240 + i}" for i in range(6)],
                node_ips=[node.ip4 for node in cluster.nodes], bgp_ips=[node.bgp_ip4 for node in cluster.nodes],
                machine=cluster.router, peer_ip="192.0.2.1", ns=cluster.client().ns)
    site.env |= {"IMAGE": "metallb-c", "VERSION": admin.release.version}
    with site.installed("nginx:stable"):
        site.prepare()
        assert_missing_image_is_diagnosed(site)
        crashes.expect(site.speakers()[site.env["NODE"]]["metadata"]["name"], *crashes.STOPPED)  # The kubelet restarts it with the new image.
        with site.traffic("one pod"):
            site.replace_one()
        with site.traffic("there"):
            site.replace_all()
            site.wait_for(site.image)
        site.assert_healthy()
        with site.traffic("back"):
            site.go_back()
            site.wait_for(THEIRS)
