#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A small HTTP backend that reports its hostname and the client's address. Also echoes UDP on the same port.

GET /          "HOSTNAME CLIENT-ADDRESS CLIENT-PORT"
GET /echo      a line with HOSTNAME, then everything that the client sends (no HTTP header)
GET /fill      an endless stream of data
GET /download  8 KiB at 1 KiB per second (no HTTP header)
GET /flow/MODE a line "HOSTNAME CLIENT-ADDRESS", then as /echo or /fill. The mode "sink" sends a datagram to the "ADDRESS PORT" in each line.
GET /unready   makes /healthz return 503 until GET /ready

A datagram "session ..." gets the reply "HOSTNAME CLIENT-ADDRESS", but only from an address and port that has sent "session join".
With GREETING in the environment, the reply to / is that text and the pod's name.
With DRAIN_SECONDS, SIGTERM closes the listener, and open connections are served for that long.
"""

import asyncio
import os
import signal
import socket
import sys

healthy = True


def response(status, text):
    body = text.encode()
    head = f"HTTP/1.1 {status}\r\nContent-Type: text/plain\r\nContent-Length: {len(body)}\r\n"
    return head.encode() + b"Connection: close\r\n\r\n" + body


def respond(path, peer):
    global healthy
    if path == "/healthz":
        return response("200 OK", "ok\n") if healthy else response("503 Service Unavailable", "not now\n")
    if path in ("/ready", "/unready"):
        healthy = path == "/ready"
    if "GREETING" in os.environ:
        return response("200 OK", f"{os.environ['GREETING']} {socket.gethostname()}\n")
    return response("200 OK", f"{socket.gethostname()} {peer[0]} {peer[1]}\n")


async def echo(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()


async def sink(reader, _writer):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as receipts:
        async for line in reader:
            address, port = line.decode().split()
            receipts.sendto(b".", (address, int(port)))


async def fill(_reader, writer):
    while True:
        writer.write(bytes(65536))
        await writer.drain()


async def download(writer):
    for _ in range(8):
        writer.write(bytes(1024))
        await writer.drain()
        await asyncio.sleep(1)


async def serve(reader, writer):
    try:
        request = await reader.readuntil(b"\r\n\r\n")
        path = request.split(b" ")[1].decode()
        if path.startswith("/flow/"):
            writer.write(f"{socket.gethostname()} {writer.get_extra_info('peername')[0]}\n".encode())
            handler = {"echo": echo, "fill": fill, "sink": sink}[path.removeprefix("/flow/")]
            await handler(reader, writer)
            return
        if path == "/echo":
            writer.write(f"{socket.gethostname()}\n".encode())
            await echo(reader, writer)
            return
        if path == "/download":
            await download(writer)
            return
        if path == "/fill":
            await fill(reader, writer)
        writer.write(respond(path, writer.get_extra_info("peername")))
        await writer.drain()
    except (ConnectionError, asyncio.IncompleteReadError, asyncio.LimitOverrunError, IndexError) as error:
        print(f"client {writer.get_extra_info('peername')}: {error!r}", file=sys.stderr)
    finally:
        writer.close()


class Echo(asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self.transport, self.sessions = transport, set()

    def datagram_received(self, data, addr):
        if data == b"session join":
            self.sessions.add(addr)
        if not data.startswith(b"session "):
            self.transport.sendto(socket.gethostname().encode() + b" " + data, addr)
        elif addr in self.sessions:
            self.transport.sendto(f"{socket.gethostname()} {addr[0]}".encode(), addr)


async def main():
    port = int(os.environ.get("PORT", "8080"))
    sock = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=1024)
    server = await asyncio.start_server(serve, sock=sock)
    for family, host in ((socket.AF_INET, "0.0.0.0"), (socket.AF_INET6, "::")):
        udp = socket.socket(family, socket.SOCK_DGRAM)
        if family == socket.AF_INET6:
            udp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        udp.bind((host, port))
        await asyncio.get_running_loop().create_datagram_endpoint(Echo, sock=udp)
    print(f"serving on port {port}", flush=True)
    terminated = asyncio.Event()
    if "DRAIN_SECONDS" in os.environ:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    await terminated.wait()
    server.close()
    await asyncio.sleep(float(os.environ["DRAIN_SECONDS"]))


asyncio.run(main())
