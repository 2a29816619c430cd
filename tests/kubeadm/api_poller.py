# SPDX-License-Identifier: Apache-2.0
"""Polls the API server through a VIP and records what a client sees."""

import concurrent.futures
import http.client
import itertools
import pathlib
import re
import ssl
import threading
import time

INTERVAL = 0.1  # seconds between requests
ETCD_READ = "/api/v1/namespaces/default"


class ApiPoller:
    """A context manager that sends authenticated requests at a fixed rate, each on a new TLS connection, without retries.

    Afterwards, `errors` describes the failed requests, `outage` is the longest time in seconds without a successful
    response, and `moves` counts the changes of the VIP's MAC address. A request fails after `timeout` seconds of silence.
    """

    def __init__(self, cluster, vip, path=ETCD_READ, timeout=2):
        self.errors = []
        self.requests = self.outage = self.moves = 0
        self._ns, self._vip, self._path, self._timeout = cluster.client().ns, vip, path, timeout
        self._tls = ssl.create_default_context(cafile=cluster.state / "ca.crt")
        self._tls.load_cert_chain(cluster.state / "admin.crt", cluster.state / "admin.key")
        self._stop = threading.Event()
        self._successes, self._macs = [], []
        self._pool = concurrent.futures.ThreadPoolExecutor(int(2 * timeout / INTERVAL), initializer=self._ns.enter)

    def __enter__(self):
        self._began = time.monotonic()
        self._sender = self._pool.submit(self._send_all)
        return self

    def __exit__(self, *exc):
        ended = time.monotonic()
        self._stop.set()
        with self._pool:
            self.requests = len([request.result() for request in self._sender.result()])
        times = [self._began, *sorted(at for at in self._successes if at < ended), ended]
        self.outage = max(later - earlier for earlier, later in itertools.pairwise(times))
        self.moves = sum(old != new for old, new in itertools.pairwise(self._macs))

    def _send_all(self):
        requests = []
        while not self._stop.wait(INTERVAL):
            requests.append(self._pool.submit(self._send))
            table = pathlib.Path("/proc/thread-self/net/arp").read_text()
            self._macs += re.findall(rf"^{re.escape(self._vip)} +0x1 +0x2 +(\S+)", table, re.MULTILINE)
        return requests

    def _send(self):
        began = time.monotonic() - self._began
        connection = http.client.HTTPSConnection(self._vip, 6443, timeout=self._timeout, context=self._tls)
        try:
            connection.request("GET", self._path)
            response = connection.getresponse()
            response.read()
            if response.status != 200:
                raise http.client.HTTPException(f"status {response.status}")
            self._successes.append(time.monotonic())
        except (OSError, http.client.HTTPException) as error:
            self.errors.append(f"at {began:.2f} s: {error!r}")
        finally:
            connection.close()
