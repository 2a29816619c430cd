# SPDX-License-Identifier: Apache-2.0
"""Programs that misbehave, for the failover tests. They run in pods and client namespaces until they are killed.

    overloaded RATE                      an HTTP server that accepts RATE connections per second
    forge CLIENT,... IP:PORT,...         forges TCP handshakes and resets between the clients and the servers
    flood IP PORT                        holds thousands of connections open and keeps opening more
"""

import collections
import contextlib
import itertools
import random
import resource
import socket
import struct
import sys
import threading
import time

SYN, RST, ACK = 0x02, 0x04, 0x10
FLOOD_CONNECTIONS = 4000


def overloaded(rate):
    def serve(connection):
        with connection, contextlib.suppress(ConnectionError), connection.makefile("rb") as reader:
            echo = b"/echo" in b"".join(itertools.takewhile(bytes.strip, reader))
            connection.sendall((b"" if echo else b"HTTP/1.1 200 OK\r\n\r\n") + socket.gethostname().encode() + b"\n")
            for line in reader if echo else ():
                connection.sendall(line)

    server = socket.create_server(("", 8080), backlog=16)
    while True:
        threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
        time.sleep(1 / int(rate))


def _segment(source, destination, sequence, acknowledged, flags):
    """Returns an IPv4 packet with a TCP header. The kernel fills in the IP header's length and checksum."""
    ips = socket.inet_aton(source[0]) + socket.inet_aton(destination[0])
    head = struct.pack("!HHIIBBH", source[1], destination[1], sequence, acknowledged, 0x50, flags, 65535)
    checksum = -sum(struct.unpack("!14H", ips + struct.pack("!HH", socket.IPPROTO_TCP, 20) + head)) % 0xFFFF
    return struct.pack("!BBHIBBH", 0x45, 0, 0, 0, 64, socket.IPPROTO_TCP, 0) + ips + head + struct.pack("!HH", checksum, 0)


def forge(clients, servers):
    raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
    servers = [(ip, int(port)) for ip, port in (server.split(":") for server in servers.split(","))]
    for ip, server in itertools.cycle(itertools.product(clients.split(","), servers)):
        client, sequence = (ip, random.randrange(32768, 65536)), random.getrandbits(31)
        # The SYN creates the conntrack entry that admits the forged replies.
        raw.sendto(_segment(client, server, sequence, 0, SYN), (server[0], 0))
        for flags in SYN | ACK, RST | ACK:
            raw.sendto(_segment(server, client, 1, sequence + 1, flags), (ip, 0))
        time.sleep(0.002)


def flood(ip, port):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    held = collections.deque()
    while True:
        for _ in range(10):
            held.append(socket.socket())
            held[-1].setblocking(False)
            held[-1].connect_ex((ip, int(port)))
        # Some connections stay idle, and the others send data without reading the echo.
        with contextlib.suppress(OSError):
            random.choice(held).send(bytes(16384))
        while len(held) > FLOOD_CONNECTIONS:
            held.popleft().close()
        time.sleep(0.005)


if __name__ == "__main__":
    {"overloaded": overloaded, "forge": forge, "flood": flood}[sys.argv[1]](*sys.argv[2:])
