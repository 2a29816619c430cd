# SPDX-License-Identifier: Apache-2.0
"""hack/site builds the documentation site in MkDocs's strict mode."""

import re
import subprocess
import urllib.parse

import pytest

from tests.cluster.images import PROJECT as ROOT
from tests.e2e.docs.pages import read


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("site")
    subprocess.run([ROOT / "hack/site", "--source", "https://example.org/metallb-c", directory], check=True)
    return directory


def test_links_and_anchors_exist(site):
    """MkDocs checks neither anchors nor the theme's files, and derives anchors differently from GitHub."""
    pages = {path: path.read_text() for path in site.rglob("*.html") if path.name != "404.html"}
    anchors = {path: {"", *re.findall(r' id="([^"]*)"', text)} for path, text in pages.items()}
    assert site / "how-to/bgp.html" in pages
    broken = set()
    for path, text in pages.items():
        for url in map(urllib.parse.urlsplit, re.findall(r'<\w[^>]* (?:href|src)="([^"]*)"', text)):
            target = (path.parent / url.path).resolve() if url.path else path
            if not url.scheme and not (target.exists() and url.fragment in anchors.get(target, {""})):
                broken.add(f"{path.relative_to(site)}: {url.geturl()}")
    assert not broken


def test_tables_and_code_blocks_are_rendered(site):
    for path in set((ROOT / "docs").rglob("*.md")) - {ROOT / "docs/README.md"}:
        html = (site / path.relative_to(ROOT / "docs").with_suffix(".html")).read_text()
        tables = [line for line in read(path).prose if re.match(r" *\|---", line)]
        assert (html.count("<table>"), html.count("<pre>")) == (len(tables), len(read(path).blocks)), path
