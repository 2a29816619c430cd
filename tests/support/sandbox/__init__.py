# SPDX-License-Identifier: Apache-2.0
"""Runs attack code inside the real programs, with probe.c in LD_PRELOAD."""

import re

from tests.cluster.images import build_directory

NET_ADMIN, NET_RAW = 1 << 12, 1 << 13
ATTACKS = 26  # in attacks.c
ATTACKS_ON_PACKET_SOCKETS = 2


def probe_library():
    return build_directory() / "tests/support/sandbox/libsandbox_probe.so"


def probe_finished(log):
    return "sandbox probe: finished" in log


def assert_attacks_denied(log, has_packet_socket):
    results = dict(re.findall(r"sandbox probe: (.+): (\w+)$", log, re.MULTILINE))
    assert [name for name, result in results.items() if result != "denied"] == []
    assert len(results) == ATTACKS - (0 if has_packet_socket else ATTACKS_ON_PACKET_SOCKETS), log


def capabilities(status):
    """Returns all capabilities that a process has or could enable, from the text of /proc/PID/status."""
    masks = [int(mask, 16) for mask in re.findall(r"^Cap(?:Inh|Prm|Eff|Amb):\s+(\w+)", status, re.MULTILINE)]
    assert len(masks) == 4, status
    return masks[0] | masks[1] | masks[2] | masks[3]
