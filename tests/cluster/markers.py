# SPDX-License-Identifier: Apache-2.0
"""Markers that select tests. tests/conftest.py applies them.

    @pytest.mark.full            runs only in `hack/test full`, or when named on the command line
    @pytest.mark.cpu_hog         in tests/e2e: keeps a core busy, so it runs alone, and only in the full run
    @pytest.mark.spoils_cluster  leaves damage behind, such as a node that is off, so the next test gets a new cluster
    @requires(check)             check() returns None, or the reason why this machine cannot run the test

A test whose requirement is not met is listed as not run, with the reason. If the variable CI is set, it fails.
"""

import os

import pytest


def requires(check):
    return pytest.mark.requires.with_args(check)


# For tests that need root for something other than a network namespace; see Netns.create().
requires_root = requires(lambda: None if os.geteuid() == 0 else "requires root")
