# SPDX-License-Identifier: Apache-2.0
"""Generates the documentation's screenshots. Run by hack/screenshots."""

import html
import pathlib
import subprocess
import tempfile

from tests.cluster import Cluster
from tests.cluster.images import PROJECT, helper_images, product_image
from tests.e2e.bgp.bgp_lab import peer, router_fixture, wait_sessions
from tests.e2e.cli.dashboard_server import dashboard
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.lab import Lab, install
from tests.support.browser.chromium import Chromium

DOCS = PROJECT / "docs"
SERVICES = {"shop": ("cart", "search", "web"), "media": ("images", "streams"), "office": ("printers", "wiki")}
TERMINAL = """<!doctype html><meta charset="utf-8"><style>
body {{ margin: 0; padding: 18px 22px; background: #0e131a; color: #dfe5ee; width: max-content;
       font: 14px/1.45 "DejaVu Sans Mono", monospace; white-space: pre; }}
b {{ color: #f2b24c; }} i {{ color: #2fc4b2; font-style: normal; }}</style><body>{}"""


class NamedLab(Lab):
    """A Lab (the end-to-end tests' helper for one namespace) whose namespace has a fixed, readable name."""

    def __init__(self, cluster, name):
        self.cluster, self.api, self.namespace = cluster, cluster.api, name
        self.api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})


def populate(cluster):
    """Creates layer 2, BGP and pending Services. Returns the first namespace's Lab."""
    tenants = [NamedLab(cluster, name) for name in SERVICES]
    lab = tenants[0]
    lab.pool("campus", [str(cluster.plan.pool4())], avoidBuggyIPs=True)
    lab.pool("public", ["198.51.100.0/29"], autoAssign=False, avoidBuggyIPs=True)
    lab.l2("campus", ipAddressPools=["campus"])
    lab.custom("BGPAdvertisement", "public", {"ipAddressPools": ["public"]})
    for tenant in tenants:
        for name in SERVICES[tenant.namespace]:
            tenant.backend(name, replicas=1, wait=False)
            public = {"metallb.io/address-pool": "public"} if name in ("web", "streams") else {}
            tenant.service(name, annotations=public)
    lab.service("checkout", annotations={"metallb.io/address-pool": "publik"})
    for tenant in tenants:
        for name in SERVICES[tenant.namespace]:
            tenant.wait_addresses(name)
    return lab


def capture_dashboard(cluster, path):
    cards = "document.querySelectorAll('.service.announced').length"
    with dashboard(cluster.kubeconfig) as url, Chromium(width=1280, height=520) as browser:
        browser.open(url)
        browser.wait(f"{cards} === 7")
        browser.wait("document.getAnimations().length === 0")
        browser.screenshot(path)


def capture_status(cluster, path):
    argv = [PROGRAM, "status", "--kubeconfig", cluster.kubeconfig]
    text = html.escape(subprocess.run(argv, capture_output=True, text=True, check=False).stdout, quote=False)
    text = "<i>$</i> kubectl metallb status\n" + text.replace("WARN ", "<b>WARN</b> ")
    with tempfile.NamedTemporaryFile("w", suffix=".html") as page, Chromium() as browser:
        page.write(TERMINAL.format(text))
        page.flush()
        browser.open(f"file://{page.name}")
        browser.wait("document.body?.innerText.includes('kubectl')")
        width, height = browser.run("[document.body.offsetWidth, document.body.offsetHeight]")
        browser.set_viewport(width, height)
        browser.screenshot(path)


def main():
    images = {"metallb-c": product_image(), **helper_images()}
    with Cluster(nodes=3, images=images, faults=False) as cluster:
        install(cluster)
        lab = populate(cluster)
        start = router_fixture.__wrapped__(lab)
        frr = next(start)(families="4")
        peer(lab, frr.machine.ip4)
        wait_sessions(lab, frr)
        capture_dashboard(cluster, DOCS / "dashboard.png")
        capture_status(cluster, DOCS / "status.png")
        next(start, None)
    for name in ("dashboard.png", "status.png"):
        print(f"docs/{name}: {pathlib.Path(DOCS, name).stat().st_size // 1024} KiB")


if __name__ == "__main__":
    main()
