# SPDX-License-Identifier: Apache-2.0
"""The clients of the matrix. The backend image (tests/cluster/images/backend.py) is their server."""

import collections
import contextlib
import functools
import itertools
import math
import socket
import struct
import time

from tests.cluster import traffic

from .cells import Cell

FLOWS = 18  # of each kind, for each Service
PATIENCE_S = 20  # A flow that waits this long for a reply or a reset hangs.
TICK_S = 0.1
PORT = 80

# No source port is used twice, because conntrack could still translate it to a dead pod.
_ports = itertools.cycle(range(2000, 32000))


class Flow:
    """A connection that sends a line every `interval` seconds, and reads its echo. Create it in the client's namespace.

    `path` is the pod's name and the client's IP as the pod sees it, which names the node that has masqueraded the flow.
    """

    kind, request = socket.SOCK_STREAM, b"GET /flow/echo HTTP/1.1\r\n\r\n"

    def __init__(self, vip, interval):
        self.sock = socket.socket(socket.AF_INET, self.kind)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sock.bind(("", next(_ports)))
        self.sock.settimeout(PATIENCE_S)
        self.sock.connect((vip, PORT))
        self.sock.sendall(self.request)
        self.path = tuple(self.sock.recv(4096).partition(b"\n")[0].decode().split())
        self.sock.setblocking(False)
        self.interval, self.ended, self.hung = interval, None, False
        self.heard = self.due = time.monotonic()

    def close(self):
        self.sock.close()

    def send(self):
        self.sock.send(b"line\n")

    def receive(self):
        """Returns if the pod has made progress. Raises BlockingIOError if it has not, and another OSError if the flow has ended."""
        if not self.sock.recv(4096):
            raise ConnectionAbortedError

    def step(self, now):
        try:
            if now >= self.due:
                self.due += self.interval
                self.send()
            self.receive()
            self.heard = now
        except BlockingIOError:
            self.hung = now > self.heard + self.interval + PATIENCE_S
        except OSError:
            self.ended = now


class Download(Flow):
    """Reads an endless stream at 40 KiB per second, so the pod always has data queued."""

    request = b"GET /flow/fill HTTP/1.1\r\n\r\n"

    def send(self):
        """The client sends only TCP's acknowledgments."""


class Sender(Flow):
    """Never reads. A hung pod's kernel acknowledges data too, so the pod reports each line in a datagram, which bypasses the VIP."""

    request = b"GET /flow/sink HTTP/1.1\r\n\r\n"

    def __init__(self, vip, interval):
        self.receipts = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.receipts.bind(("", next(_ports)))
        super().__init__(vip, interval)

    def close(self):
        super().close()
        self.receipts.close()

    def send(self):
        self.sock.send(f"{self.sock.getsockname()[0]} {self.receipts.getsockname()[1]}\n".encode())

    def receive(self):
        self.sock.send(b"")  # reports a reset
        self.receipts.recv(1)


class Session(Flow):
    """A UDP session. The pod replies only to an IP and port that has joined."""

    kind, request = socket.SOCK_DGRAM, b"session join"

    def send(self):
        self.sock.send(b"session ping")

    def step(self, now):
        super().step(now)
        self.ended = None  # An ICMP error ends no session.


class Flows(traffic.Worker):
    """FLOWS flows of one class, with equally many on each path through the cluster, so that chance does not decide a cell."""

    def __init__(self, flow, interval, client, service):
        super().__init__(client.ns)
        self._create, self._paths = functools.partial(flow, service.vip, interval), service.paths
        self.flows = []

    def _open(self, stack):
        counts = collections.Counter()
        for _ in range(20 * FLOWS):
            flow = self._create()
            stack.callback(flow.close)
            counts[flow.path] += 1
            if counts[flow.path] > FLOWS // self._paths:
                flow.close()
                continue
            self.flows.append(flow)
            if len(self.flows) == FLOWS:
                return
        raise ConnectionError(f"expected {self._paths} paths, but found {dict(counts)}")

    def body(self):
        with contextlib.ExitStack() as stack:
            self._open(stack)
            for number, flow in enumerate(self.flows):
                flow.due = time.monotonic() + flow.interval * number / FLOWS
            self.ready()
            while not self.stopping.wait(TICK_S):
                for flow in self.flows:
                    if not flow.ended and not flow.hung:
                        flow.step(time.monotonic())

    def observations(self):
        return [(flow.ended or flow.heard, f"{type(flow).__name__} via {flow.path} {'ended' if flow.ended else 'hangs'}")
                for flow in self.flows if flow.ended or flow.hung]

    def is_settled(self, since):
        """Reports whether each flow has made progress after `since`, has ended or hangs."""
        return not self._thread.is_alive() or len(self.flows) == FLOWS and all(flow.ended or flow.hung or flow.heard > since for flow in self.flows)

    def cell(self, exits):
        """A connection has survived if it has worked until its pod exited, and has then ended. A session needs to last only until SIGTERM,
        because kube-proxy moves it when the pod stops serving. `exits` maps pods to those two times.
        """
        def outlived(flow):
            terminated, exited = exits.get(flow.path[0], (math.inf, math.inf))
            return flow.heard + flow.interval + 1 > (terminated if isinstance(flow, Session) else exited)

        hung = [flow for flow in self.flows if flow.hung and not (isinstance(flow, Session) and outlived(flow))]
        ended = [flow for flow in self.flows if flow.ended]
        wait = max([0, *(flow.ended - flow.heard - flow.interval for flow in ended)])
        return Cell(FLOWS, len(hung), sum(not outlived(flow) for flow in ended), round(wait, 1))


class Requests(traffic.Load):
    """Ten requests per second, each on a new connection and with a timeout of 5 s. One that loses its SYN takes a second, and is slow."""

    def __init__(self, client, service):
        super().__init__(client, [(service.vip, PORT)], 10, 5, source_ports=_ports)

    def is_settled(self, _since):
        return True

    def cell(self, _exits):
        return Cell(len(self.requests), len(self.failed()), sum(request.ok and request.seconds >= 1 for request in self.requests))


class NewDownloads(traffic.Downloads):
    """Each second, starts a download that lasts 8 s. Unlike the flows, these also begin during the event."""

    def __init__(self, client, service):
        super().__init__(client, (service.vip, PORT))

    def is_settled(self, _since):
        return True

    def cell(self, _exits):
        return Cell(self.started, self.broken, 0)


# Each value takes a client machine and a Service.
CLIENTS = {
    "requests": Requests,
    "new downloads": NewDownloads,
    "busy connections": functools.partial(Flows, Flow, 0.2),
    "keep-alive connections": functools.partial(Flows, Flow, 3),
    "slow downloads": functools.partial(Flows, Download, TICK_S),
    "senders": functools.partial(Flows, Sender, 3),
    "UDP sessions": functools.partial(Flows, Session, 0.2),
}
