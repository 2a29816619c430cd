# SPDX-License-Identifier: Apache-2.0
"""Routers that run the configurations from the BGP guide."""

import re

from tests.cluster.images import PROJECT
from tests.support.bgp.routers import Bird, Frr

PAGE = (PROJECT / "docs/how-to/bgp.md").read_text()


class DocumentedFrr(Frr):
    """FRR that starts unconfigured and then loads the router configuration from the documentation text in `page`."""

    page = PAGE

    def config(self):
        return "hostname router\n"

    def start(self):
        super().start()
        (self.dir / "page.conf").write_text(re.search(r"```frr\n(.*?)```", self.page, re.DOTALL)[1])
        self.ns.run(["vtysh", "--vty_socket", str(self.dir), "-f", str(self.dir / "page.conf")])


class DocumentedBird(Bird):
    def config(self):
        return re.search(r"```bird\n(.*?)```", PAGE, re.DOTALL)[1]
