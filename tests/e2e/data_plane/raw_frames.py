# SPDX-License-Identifier: Apache-2.0
"""Enables keepConnections, and builds the frames that test it."""

import struct

import pytest

from tests.e2e.data_plane.dataplane import set_keep_connections, wait_rules


@pytest.fixture(name="keep_connections", scope="module")
def keep_connections_fixture(cluster):
    """Enables keepConnections, and checks that no nftables table exists afterward."""
    set_keep_connections(cluster, True)
    wait_rules(cluster)
    yield
    set_keep_connections(cluster, False)
    for node in cluster.nodes:
        assert "metallb" not in node.ns.run(["nft", "list", "tables"]).stdout


def frame(to, source_mac, data):
    return bytes.fromhex(to.mac.replace(":", "")) + source_mac + b"\x08\x00" + data


def checksum(data):
    total = sum(struct.unpack(f">{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


SEND_IP = """
import socket, sys
sock = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
for line in sys.stdin:
    data = bytes.fromhex(line)
    sock.sendto(data, (socket.inet_ntoa(data[16:20]), 0))
"""
