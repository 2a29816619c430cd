# SPDX-License-Identifier: Apache-2.0
"""A minimal asyncio Kubernetes client for the node agent: requests and informers."""

import asyncio
import itertools
import json
import logging
import ssl

import aiohttp

LOG = logging.getLogger("kube")
MERGE_PATCH = "application/merge-patch+json"
# Server-side timeout, after which the watch is restarted.
WATCH_SECONDS = 300
# client-go's limit.
MAX_RETRIES = 10


class ApiError(Exception):
    """An error response from the API server."""

    def __init__(self, status, text):
        super().__init__(f"{status}: {text[:300]}")
        self.status = status


def retry_delay(status, headers, retries):
    """Returns the seconds after which to repeat a request that was repeated `retries` times, or None if the response is final.

    Like client-go, honors Retry-After on 429 and 5xx. The API server answers so while it fills a watch cache.
    """
    seconds = headers.get("Retry-After", "")
    return int(seconds) if (status == 429 or status >= 500) and seconds.isdecimal() and retries < MAX_RETRIES else None


def object_key(obj):
    meta = obj["metadata"]
    return meta.get("namespace", ""), meta["name"]


class Client:
    """An API client that authenticates with a client certificate. Use it as an async context manager."""

    def __init__(self, server, ca, cert, key):
        self.server = server
        self._ssl = ssl.create_default_context(cafile=ca)
        self._ssl.load_cert_chain(cert, key)
        self._session = None

    async def __aenter__(self):
        connector = aiohttp.TCPConnector(ssl=self._ssl, limit=0)
        timeout = aiohttp.ClientTimeout(total=None, connect=5, sock_connect=5)
        self._session = aiohttp.ClientSession(connector=connector, timeout=timeout, read_bufsize=1 << 20)
        return self

    async def __aexit__(self, *exc):
        await self._session.close()

    async def request(self, method, path, body=None, content_type="application/json", params=None):
        data = None if body is None else json.dumps(body)
        headers = {"Content-Type": content_type} if data is not None else {}
        timeout = aiohttp.ClientTimeout(total=10)
        for retries in itertools.count():
            async with self._session.request(
                method, self.server + path, data=data, headers=headers, params=params, timeout=timeout
            ) as response:
                text = await response.text()
            if (delay := retry_delay(response.status, response.headers, retries)) is None:
                break
            await asyncio.sleep(delay)
        if response.status >= 300:
            raise ApiError(response.status, text)
        return json.loads(text) if text else {}

    async def get(self, path, params=None):
        return await self.request("GET", path, params=params)

    async def merge(self, path, patch):
        return await self.request("PATCH", path, patch, content_type=MERGE_PATCH)

    async def watch(self, path, params):
        """Yields the events of one watch request, until the server ends it."""
        params = dict(params, watch="true", allowWatchBookmarks="true", timeoutSeconds=str(WATCH_SECONDS))
        timeout = aiohttp.ClientTimeout(total=None, sock_connect=5, sock_read=WATCH_SECONDS + 30)
        async with self._session.get(self.server + path, params=params, timeout=timeout) as response:
            if response.status >= 300:
                raise ApiError(response.status, await response.text())
            pending = b""
            async for chunk in response.content.iter_any():
                *lines, pending = (pending + chunk).split(b"\n")
                for line in lines:
                    if line:
                        yield json.loads(line)


class Informer:
    """Keeps `objects`, {(namespace, name): object}, in sync with the server.

    Calls on_change(event, obj) for each change; event is "set" or "delete".
    """

    def __init__(self, client, path, on_change, params=None):
        self.client = client
        self.path = path
        self.objects = {}
        self.synced = asyncio.Event()
        self._on_change = on_change
        self._params = params or {}

    async def run(self):
        """Runs until canceled. Relists whenever the watch cannot be resumed."""
        version = None
        while True:
            try:
                if version is None:
                    version = await self._list()
                version = await self._watch(version)
            except (aiohttp.ClientError, asyncio.TimeoutError, OSError, ValueError) as error:
                LOG.info("watch of %s: %r", self.path, error)
                await asyncio.sleep(0.5)
            except ApiError as error:
                LOG.info("watch of %s: %s", self.path, error)
                version = None if error.status in (404, 410) else version
                await asyncio.sleep(0.5)

    async def _list(self):
        listed = await self.client.get(self.path, params=self._params)
        seen = set()
        for obj in listed.get("items") or []:
            seen.add(object_key(obj))
            self._set(obj)
        for key in [key for key in self.objects if key not in seen]:
            self._on_change("delete", self.objects.pop(key))
        self.synced.set()
        return listed["metadata"]["resourceVersion"]

    async def _watch(self, version):
        async for event in self.client.watch(self.path, dict(self._params, resourceVersion=version)):
            obj = event["object"]
            if event["type"] == "ERROR":
                LOG.info("watch of %s: %s", self.path, obj.get("message"))
                return None
            version = obj["metadata"]["resourceVersion"]
            if event["type"] in ("ADDED", "MODIFIED"):
                self._set(obj)
            elif event["type"] == "DELETED":
                self.objects.pop(object_key(obj), None)
                self._on_change("delete", obj)
        return version

    def _set(self, obj):
        key = object_key(obj)
        known = self.objects.get(key)
        self.objects[key] = obj
        if known is None or known["metadata"]["resourceVersion"] != obj["metadata"]["resourceVersion"]:
            self._on_change("set", obj)
