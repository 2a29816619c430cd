# SPDX-License-Identifier: Apache-2.0
"""The arguments of hack/compare, whose header describes them. Running this module checks them, and needs only Python's standard library."""

import argparse
import pathlib
import sys

from tests.matrix.events import EVENTS
from tests.support.upstream import Upstream, UpstreamError

from .report import ROWS

COSTS = list(dict.fromkeys(row.scenario for row in ROWS.values() if not row.cell))
GROUPS = {"matrix": list(EVENTS), "costs": COSTS}


def parse():
    """Returns the options, or exits with one sentence."""
    parser = argparse.ArgumentParser("hack/compare")
    parser.add_argument("directory", metavar="DIR", nargs="?")
    parser.add_argument("--only", action="append", choices=[*GROUPS, *EVENTS, *COSTS])
    parser.add_argument("--runs", type=int, default=1, metavar="N")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE")
    options = parser.parse_args()
    options.only = list(dict.fromkeys(name for given in options.only or GROUPS for name in GROUPS.get(given, [given])))
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: {options.json.parent} is not a directory")
    try:
        options.upstream = Upstream(options.directory)
    except UpstreamError as error:
        sys.exit(f"hack/compare: {error}")
    return options


if __name__ == "__main__":
    parse()
