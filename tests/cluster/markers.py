"""Markers that select tests. tests/conftest.py applies them.

    @pytest.mark.full        runs only in `hack/test full`, or when named on the command line
    @requires(check)         check() returns None, or the reason why this machine cannot run the test
    @requires_link("vrf")    needs a kernel that supports this link type

A test whose requirement is not met is listed as not run, with the reason.
"""

import functools

import pytest

from .netns import Netns, NetnsError


def requires(check):
    return pytest.mark.requires.with_args(check)


def requires_link(link_type):
    return requires(lambda: None if kernel_has(link_type) else f"the kernel has no {link_type} links")


@functools.cache
def kernel_has(link_type):
    """Returns whether the kernel supports a link type, by creating such a link in a new namespace."""
    ns = Netns.create("kernel")
    try:
        ns.ip(f"link add probe type {link_type}" + (" table 10" if link_type == "vrf" else ""))
        return True
    except NetnsError as error:
        if "Unknown device type" not in str(error) and "not supported" not in str(error):
            raise
        return False
    finally:
        ns.close()
