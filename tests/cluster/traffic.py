# SPDX-License-Identifier: Apache-2.0
"""Traffic generators and probes: threads that run in a network namespace and record results.

Each is a context manager whose results can be read during or after the block. Times are time.monotonic() seconds.
"""

import asyncio
import contextlib
import dataclasses
import itertools
import os
import select
import socket
import struct
import threading
import time

from tests.support import evidence

ETH_P_ALL, ETH_P_ARP, ETH_P_IPV6 = 0x0003, 0x0806, 0x86DD
ICMP6, SOLICIT, ADVERTISE = 58, 135, 136
TARGET_MAC = 2  # the Target Link-Layer Address option
RTMGRP_IPV4_ROUTE = 0x40
BROADCAST = b"\xff" * 6


def mac_text(raw):
    return ":".join(f"{byte:02x}" for byte in raw)


def readable(sock, seconds):
    """Waits up to `seconds` for input. Uses poll() because select() is limited to 1,024 descriptors."""
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


class Worker:
    """A thread in a namespace. Subclasses implement body(), which returns when self.stopping is set."""

    niceness = -10  # A client is another machine, which the clusters' load does not delay. One that never waits sets 0.

    def __init__(self, ns):
        self._ns = ns
        self._error = None
        self._ready = threading.Event()
        self.stopping = threading.Event()
        self._thread = threading.Thread(target=self._main, daemon=True)

    def _main(self):
        try:
            self._ns.enter()
            with contextlib.suppress(PermissionError):
                os.nice(self.niceness)  # On Linux, this applies only to the thread.
            self.body()
        except BaseException as error:  # re-raised by __exit__
            self._error = error
        finally:
            self._ready.set()

    def ready(self):
        """Called by body() when its setup is complete."""
        self._ready.set()

    def observations(self):
        """Returns [(time, text)] for the file traffic.log of a failed test."""
        return []

    def __enter__(self):
        evidence.observe(self._ns.name, self.observations)
        self._thread.start()
        self._ready.wait(10)
        return self

    def __exit__(self, *exc):
        self.stopping.set()
        self._thread.join(30)
        if self._error is not None and exc[0] is None:
            raise self._error


@dataclasses.dataclass
class Request:
    """One request on a new connection: start time, duration, and the backend or error."""

    at: float
    seconds: float
    backend: str
    error: str

    @property
    def ok(self):
        return not self.error


def unserved(requests):
    """Returns the failed requests, ignoring a few resets of connections that were open during a path change.

    Conntrack state is per node, so a connection that moves to another node is reset. Connections that were open at
    the same instant count once, because their number depends on the machine's speed. Resets beyond 1% are failures.
    """
    failed, resets = [], []
    for request in sorted((request for request in requests if not request.ok), key=lambda request: request.at):
        if not request.error.startswith("ConnectionResetError"):
            failed.append(request)
        elif not resets or request.at > resets[-1].at + resets[-1].seconds:
            resets.append(request)
    return failed + resets[1 + len(requests) // 100 :]


class Load(Worker):
    """Sends `rate` HTTP requests per second, each on a new connection, round-robin to the (address, port) targets.

    A request fails unless it gets a 200 within `timeout` seconds; longest_gap() measures shorter outages. With
    retry_reset=True, a request is retried once after a reset, as in browsers, because packets can briefly take two
    paths while a VIP moves. `padding` adds that many bytes to each request. `source_ports` is an iterator of source
    ports; by default, the kernel chooses them.
    """

    def __init__(self, client, targets, rate=50, timeout=10.0, retry_reset=False, padding=0, source_ports=None):
        super().__init__(client.ns)
        self._source_ports = source_ports
        self._padding = b"x" * padding
        self._targets = list(targets)
        self._rate = rate
        self._timeout = timeout
        self._retry_reset = retry_reset
        self.resets = 0  # number of requests that were retried after a TCP reset
        self.requests = []  # in order of completion

    def body(self):
        asyncio.run(self._run())

    async def _run(self):
        self.ready()
        running = set()
        due, number = time.monotonic(), 0
        while not self.stopping.is_set():
            task = asyncio.create_task(self._connect(self._targets[number % len(self._targets)]))
            running.add(task)
            task.add_done_callback(running.discard)
            number += 1
            due += 1 / self._rate
            await asyncio.sleep(max(0, due - time.monotonic()))
        await asyncio.gather(*running)

    async def _connect(self, target):
        start = time.monotonic()
        backend, error = "", ""
        try:
            backend = await asyncio.wait_for(self._get_with_retry(target), self._timeout)
        except asyncio.TimeoutError:
            error = "timeout"
        except (OSError, ValueError) as caught:
            error = repr(caught)
        self.requests.append(Request(start, time.monotonic() - start, backend, error))

    async def _get_with_retry(self, target):
        try:
            return await self._get(target)
        except ConnectionResetError:
            if not self._retry_reset:
                raise
        self.resets += 1
        return await self._get(target)

    async def _get(self, target):
        source = self._source_ports and ("::" if ":" in target[0] else "0.0.0.0", next(self._source_ports))
        reader, writer = await asyncio.open_connection(*target, local_addr=source)
        try:
            writer.write(b"GET / HTTP/1.1\r\nHost: test%s\r\nConnection: close\r\n\r\n" % self._padding)
            response = await reader.read()
        finally:
            writer.close()
        head, _, text = response.partition(b"\r\n\r\n")
        if not head.startswith(b"HTTP/1.1 200 "):
            raise ValueError(f"no 200: {head[:60]!r}")
        return text.decode().split(" ")[0]

    def observations(self):
        targets = " or ".join(address for address, _ in self._targets[:4])
        return [(item.at, f"request to {targets}, {item.seconds:.3f} s: {item.backend or 'FAILED ' + item.error}") for item in list(self.requests)]

    def failed(self):
        return [request for request in self.requests if not request.ok]

    def longest_gap(self):
        """Returns the longest time between two successful responses, in seconds."""
        times = sorted(request.at + request.seconds for request in self.requests if request.ok)
        return max((later - earlier for earlier, later in zip(times, times[1:])), default=float("inf"))


class Streams(Worker):
    """Long-lived connections to the backend image, distributed over the given (address, port) pairs.

    Every `interval` seconds a connection sends a numbered line of at least `size` bytes and waits for its echo. It is
    broken if it is reset or closed, or if the echo is wrong or takes more than `timeout` seconds. `broken` is
    conclusive only after verify(), which runs when the `with` block ends.
    """

    # How long verify() keeps testing the connections, in seconds. After a VIP move, the speaker's flow forwarding
    # resets a connection that no node has in conntrack, but only after a retransmission. One round trip therefore does
    # not prove that a connection has survived.
    VERIFY_S = 2.0

    def __init__(self, client, targets, count=60, timeout=10.0, interval=0.1, size=0):
        super().__init__(client.ns)
        self._targets = list(targets)
        self._count = count
        self._timeout = timeout
        self._interval = interval
        self._size = size
        self._echoed = [0.0] * count  # per connection: when the last echoed line was sent
        self.backends = {}  # connection number -> Pod name
        self.broken = {}  # connection number -> (time, reason)

    def __enter__(self):
        super().__enter__()
        self._wait_echoes(time.monotonic())
        if self.broken:
            super().__exit__(None)
            raise ConnectionError(f"connections failed before the test began: {self.broken}")
        return self

    def __exit__(self, *exc):
        if exc[0] is None:
            self.verify()
        super().__exit__(*exc)

    def verify(self):
        """Waits until every connection has exchanged data for another VERIFY_S seconds or is broken; returns `broken`."""
        self._wait_echoes(time.monotonic() + self.VERIFY_S)
        return self.broken

    def observations(self):
        return [(at, f"connection to {self._targets[number % len(self._targets)][0]} FAILED: {reason}")
                for number, (at, reason) in list(self.broken.items())]

    def _wait_echoes(self, since):
        def pending():
            return any(sent < since and number not in self.broken for number, sent in enumerate(self._echoed))

        while pending():
            if not self._thread.is_alive() and pending():
                raise RuntimeError("the connections are no longer running") from self._error
            time.sleep(0.05)

    def body(self):
        self.ready()
        asyncio.run(self._run())

    async def _run(self):
        await asyncio.gather(*map(self._connect, range(self._count)))

    async def _connect(self, number):
        try:
            connecting = asyncio.open_connection(*self._targets[number % len(self._targets)])
            reader, writer = await asyncio.wait_for(connecting, self._timeout)
            with contextlib.closing(writer):
                await self._exchange(number, reader, writer)
        except asyncio.TimeoutError:
            self.broken[number] = (time.monotonic(), f"no reply for {self._timeout} s")
        except (OSError, asyncio.IncompleteReadError) as caught:
            self.broken[number] = (time.monotonic(), repr(caught))

    async def _exchange(self, number, reader, writer):
        def read_line():
            return asyncio.wait_for(reader.readuntil(b"\n"), self._timeout)

        writer.write(b"GET /echo HTTP/1.1\r\nHost: test\r\n\r\n")
        self.backends[number] = (await read_line()).decode().strip()
        for sequence in itertools.count():
            sent, line = time.monotonic(), f"{sequence}\n".rjust(self._size).encode()
            writer.write(line)
            if await read_line() != line:
                raise ConnectionError(f"wrong echo of line {sequence}")
            self._echoed[number] = sent
            await asyncio.sleep(self._interval)
            if self.stopping.is_set():
                return


class Downloads(Worker):
    """Starts one of the backend image's 8-second downloads per second. `started` counts all of them, and `broken` those that began but did not finish."""

    SIZE = 8192
    PATIENCE_S = 20  # without data; shorter than the wait at the end of the `with` block

    def __init__(self, client, target):
        super().__init__(client.ns)
        self._target = target
        self.started = self.broken = 0

    def body(self):
        self.ready()
        asyncio.run(self._run())

    async def _run(self):
        tasks = []
        while not self.stopping.is_set():
            tasks.append(asyncio.create_task(self._download()))
            self.started += 1
            await asyncio.sleep(1)
        await asyncio.gather(*tasks)

    async def _download(self):
        received = 0
        with contextlib.suppress(OSError, asyncio.TimeoutError):
            reader, writer = await asyncio.wait_for(asyncio.open_connection(*self._target), 5)
            with contextlib.closing(writer):
                writer.write(b"GET /download HTTP/1.1\r\nHost: test\r\n\r\n")
                while data := await asyncio.wait_for(reader.read(self.SIZE), self.PATIENCE_S):
                    received += len(data)
        self.broken += 0 < received < self.SIZE


def next_hops(router, address):
    """Returns the set of gateway IPs of the router's host route to `address`."""
    words = router.run(["ip", "route", "show", address]).stdout.split()
    return {word for before, word in zip(words, words[1:]) if before == "via"}


class RouteMonitor(Worker):
    """Records the next hops of a router's IPv4 host routes after every change: seen[address] = [set of gateway IPs]."""

    # FRR replaces a route in several steps, which take a few milliseconds.
    SETTLE_S = 0.05

    def __init__(self, router, addresses):
        super().__init__(router.ns)
        self._router = router
        self.seen = {address: [] for address in addresses}
        self._times = []

    def body(self):
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as sock:
            sock.bind((0, RTMGRP_IPV4_ROUTE))
            self._record()
            self.ready()
            while not self.stopping.is_set():
                if readable(sock, 0.1):
                    while readable(sock, self.SETTLE_S):
                        sock.recv(65536)
                    self._record()

    def observations(self):
        return [(at, f"route to {address} via {sorted(hops)}") for address, seen in self.seen.items() for at, hops in zip(self._times, seen)]

    def rehashed(self, address, request):
        """Reports whether the request was reset while the address's next hops changed. A change is recorded up to 0.5 s late."""
        seen = self.seen[address]
        changes = [at for at, old, new in zip(self._times[1:], seen, seen[1:]) if old != new]
        return request.error.startswith("ConnectionResetError") and any(request.at < at < request.at + request.seconds + 0.5 for at in changes)

    def _record(self):
        self._times.append(time.monotonic())
        for address, seen in self.seen.items():
            seen.append(next_hops(self._router, address))


def arp_frame(source_mac, source_ip, target_ip):
    """Returns an Ethernet frame with a broadcast ARP request for `target_ip`."""
    ethernet = BROADCAST + source_mac + struct.pack("!H", ETH_P_ARP)
    addresses = source_mac + socket.inet_aton(source_ip) + bytes(6) + socket.inet_aton(target_ip)
    return ethernet + struct.pack("!HHBBH", 1, 0x0800, 6, 4, 1) + addresses


@dataclasses.dataclass
class ArpFrame:
    """An ARP frame as seen on the wire."""

    at: float
    source: str
    destination: str
    operation: int
    sender_mac: str
    sender_ip: str
    target_mac: str
    target_ip: str

    @property
    def gratuitous(self):
        return self.sender_ip == self.target_ip


def parse_arp(frame, at):
    """Parses a frame captured at time `at` into an ArpFrame. Returns None unless it is ARP for IPv4 over Ethernet."""
    if len(frame) < 42 or frame[12:14] != b"\x08\x06" or frame[14:20] != b"\x00\x01\x08\x00\x06\x04":
        return None
    return ArpFrame(
        at,
        mac_text(frame[6:12]),
        mac_text(frame[0:6]),
        struct.unpack("!H", frame[20:22])[0],
        mac_text(frame[22:28]),
        socket.inet_ntoa(frame[28:32]),
        mac_text(frame[32:38]),
        socket.inet_ntoa(frame[38:42]),
    )


class Sniffer(Worker):
    """Captures an interface's frames as (time, bytes)."""

    def __init__(self, ns, ifname="eth0", protocol=ETH_P_ALL):
        super().__init__(ns)
        self._ifname = ifname
        self._protocol = protocol
        self.frames = []

    def body(self):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(self._protocol)) as sock:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
            sock.bind((self._ifname, self._protocol))
            self.ready()
            while not self.stopping.is_set():
                if readable(sock, 0.05):
                    frame = sock.recv(65536)
                    self.frames.append((time.monotonic(), frame))

    def observations(self):
        return [(at, f"frame on {self._ifname}: {parse_arp(frame, at) or frame[:128].hex()}") for at, frame in list(self.frames)]

    def arp(self, address=None):
        """Returns the captured ARP frames. If `address` is given, returns only the frames with that sender IP."""
        parsed = (parse_arp(frame, at) for at, frame in list(self.frames))
        return [item for item in parsed if item and (address is None or item.sender_ip == address)]


class NeighborProbe(Worker):
    """Resolves addresses every `interval` seconds and records the replies: replies[address] = [(time, mac)].

    Subclasses define protocol, build_request() and parse_reply().
    """

    protocol = None

    def __init__(self, client, addresses, interval=0.01, ifname="eth0"):
        super().__init__(client.ns)
        self.client = client
        self._interval = interval
        self._ifname = ifname
        self.replies = {address: [] for address in addresses}

    def build_request(self, own_mac, address):
        raise NotImplementedError

    def parse_reply(self, frame, at):
        """Returns (address, MAC address) of a reply, or None for other frames."""
        raise NotImplementedError

    def body(self):
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(self.protocol)) as sock:
            sock.bind((self._ifname, self.protocol))
            own = sock.getsockname()[4]
            frames = [self.build_request(own, address) for address in self.replies]
            self.ready()
            due = time.monotonic()
            while not self.stopping.is_set():
                for frame in frames:
                    sock.send(frame)
                due += self._interval
                self._listen(sock, due)

    def _listen(self, sock, until):
        while (left := until - time.monotonic()) > 0:
            if not readable(sock, left):
                return
            at = time.monotonic()
            seen = self.parse_reply(sock.recv(2048), at)
            if seen and seen[0] in self.replies:
                self.replies[seen[0]].append((at, seen[1]))

    def observations(self):
        return [(at, f"{address} is at {mac}") for address, replies in self.replies.items() for at, mac in list(replies)]

    def owner(self, address, within=0.2):
        """Returns the set of MAC addresses that replied in the last `within` seconds."""
        since = time.monotonic() - within
        return {mac for at, mac in list(self.replies[address]) if at >= since}

    def first_reply_after(self, address, since, other_than=None):
        """Returns the time of the first reply after `since`, ignoring the MAC address `other_than`, or None."""
        times = [at for at, mac in list(self.replies[address]) if at > since and mac != other_than]
        return min(times, default=None)

    def longest_gap(self, address):
        times = [at for at, _ in self.replies[address]]
        return max((later - earlier for earlier, later in zip(times, times[1:])), default=float("inf"))

    def longest_overlap(self, address, since=0.0):
        """Returns the longest period after `since` with interleaved replies from different nodes, in seconds."""
        longest, start, last, before = 0.0, None, None, None
        for at, mac in self.replies[address]:
            if at <= since:
                continue
            if before not in (None, mac):
                if last is None or at - last > 10 * self._interval:
                    start = at
                last = at
                longest = max(longest, last - start)
            before = mac
        return longest


class ArpProbe(NeighborProbe):
    """Probes with ARP requests."""

    protocol = ETH_P_ARP

    def build_request(self, own_mac, address):
        return arp_frame(own_mac, self.client.ip4, address)

    def parse_reply(self, frame, at):
        seen = parse_arp(frame, at)
        if not seen or seen.operation != 2 or seen.gratuitous:
            return None
        return seen.sender_ip, seen.sender_mac


def _ndp_frame(source_mac, source_ip, group, head, body):
    """Returns a multicast NDP frame. `head` holds the type, code, zero checksum and flags."""
    source = socket.inet_pton(socket.AF_INET6, source_ip)
    pseudo = source + group + struct.pack("!II", len(head) + len(body), ICMP6)
    total = sum(struct.unpack(f"!{(len(pseudo) + len(head) + len(body)) // 2}H", pseudo + head + body))
    total = (total & 0xFFFF) + (total >> 16)
    total = (total & 0xFFFF) + (total >> 16)
    icmp = head[:2] + struct.pack("!H", ~total & 0xFFFF) + head[4:] + body
    ethernet = b"\x33\x33" + group[12:] + source_mac + struct.pack("!H", ETH_P_IPV6)
    return ethernet + struct.pack("!IHBB", 6 << 28, len(icmp), ICMP6, 255) + source + group + icmp


def solicitation(source_mac, source_ip, target_ip):
    """Returns an Ethernet frame with a neighbor solicitation to the solicited-node multicast group of `target_ip`."""
    target = socket.inet_pton(socket.AF_INET6, target_ip)
    group = bytes.fromhex("ff0200000000000000000001ff") + target[13:]
    head = struct.pack("!BBHI", SOLICIT, 0, 0, 0)
    return _ndp_frame(source_mac, source_ip, group, head, target + b"\x01\x01" + source_mac)


def unsolicited(source_mac, source_ip, target_ip):
    """Returns an unsolicited neighbor advertisement with the Override flag."""
    target = socket.inet_pton(socket.AF_INET6, target_ip)
    group = bytes.fromhex("ff020000000000000000000000000001")
    head = struct.pack("!BBHI", ADVERTISE, 0, 0, 0x20000000)
    return _ndp_frame(source_mac, source_ip, group, head, target + b"\x02\x01" + source_mac)


def advertisement(frame):
    """Returns (destination, target, target MAC address) of a neighbor advertisement, or None for other frames."""
    if len(frame) < 78 or frame[12:14] != b"\x86\xdd" or frame[20] != ICMP6 or frame[54] != ADVERTISE:
        return None
    mac = frame[80:86] if len(frame) >= 86 and frame[78] == TARGET_MAC else frame[6:12]
    return frame[38:54], socket.inet_ntop(socket.AF_INET6, frame[62:78]), mac_text(mac)


class NdpProbe(NeighborProbe):
    """Probes with neighbor solicitations."""

    protocol = ETH_P_IPV6

    def build_request(self, own_mac, address):
        return solicitation(own_mac, self.client.ip6, address)

    def parse_reply(self, frame, at):
        seen = advertisement(frame)
        if not seen or seen[0] != socket.inet_pton(socket.AF_INET6, self.client.ip6):
            return None
        return seen[1:]
