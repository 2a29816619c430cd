# SPDX-License-Identifier: Apache-2.0
"""Configures VIPs on hosts outside the cluster."""

import contextlib
import socket

from tests.cluster import traffic


@contextlib.contextmanager
def configured_on(client, *addresses):
    """Configures the addresses on a host for the duration of the block."""
    for address in addresses:
        client.ns.ip(f"-6 addr add {address}/128 dev eth0 nodad" if ":" in address else f"addr add {address}/32 dev eth0")
    try:
        yield
    finally:
        for address in addresses:
            client.ns.ip(f"-6 addr del {address}/128 dev eth0" if ":" in address else f"addr del {address}/32 dev eth0")


def interface_mac(client):
    return client.ns.call(lambda: _mac_of_eth0())


def _mac_of_eth0():
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
        sock.bind(("eth0", 0))
        return traffic.mac_text(sock.getsockname()[4])
