# SPDX-License-Identifier: Apache-2.0
"""A fault injection proxy between the pods and the API server.

    python3 -m tests.cluster.faults CONFIG.json

Without rules it is a transparent TCP proxy. With rules it terminates TLS,
speaks HTTP/1.1, and applies to each request the first rule that matches. A change of the rules cuts all
connections, or on request only those that a new rule matches.
Clients must authenticate with a token: client certificates are not forwarded.

A rule: {"match": {"method", "path", "user_agent": regular expressions, "watch": bool}, "count": how often it
applies (absent: always), "skip": let that many pass first} and one action:
  "respond": {"status", "retry_after", "reason"}  returns this error instead of forwarding
  "hang_up": true                                closes the connection without a response
  "delay": seconds                               delays the request
  "without": field                               removes this field from the request's status, as old servers do
  "cut_after": seconds                           aborts the response after this time
  "gone_after": seconds                          ends a watch with an ERROR event of code 410
  "stall_after": seconds                         stops forwarding but keeps the connection open
  "slow": bytes per second                       throttles the response
  "garbage": text                                200 with this as the body
"""

import asyncio
import json
import re
import ssl
import sys
import time

import aiohttp
from aiohttp import web

HOP_HEADERS = {"connection", "keep-alive", "transfer-encoding", "te", "upgrade", "content-length", "host"}
REASONS = {401: "Unauthorized", 403: "Forbidden", 404: "NotFound", 409: "Conflict", 410: "Expired",
           429: "TooManyRequests", 500: "InternalError", 503: "ServiceUnavailable", 504: "Timeout"}


def status_object(code, reason=None):
    """Returns the Status object of an API error."""
    reason = reason or REASONS.get(code, "Unknown")
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": f"{reason} (injected by the fault proxy)",
        "reason": reason,
        "code": code,
    }


class Rule:
    """A fault injection rule, with counters of how often it has been applied and may still be applied."""

    def __init__(self, spec):
        self.spec = spec
        self.skip = spec.get("skip", 0)
        self.remaining = spec.get("count")
        self.applied = 0

    def matches(self, request):
        match = self.spec.get("match") or {}
        watch = request.query.get("watch") in ("true", "1")
        if "watch" in match and match["watch"] != watch:
            return False
        texts = {
            "method": request.method,
            "path": request.path_qs,
            "user_agent": request.headers.get("User-Agent", ""),
        }
        return all(re.search(match[key], text) for key, text in texts.items() if key in match)

    def applies(self, request):
        if not self.matches(request):
            return False
        if self.skip > 0:
            self.skip -= 1
            return False
        if self.remaining == 0:
            return False
        if self.remaining is not None:
            self.remaining -= 1
        self.applied += 1
        return True


class FaultProxy:
    """The proxy server. `config` has the keys listen and upstream ([host, port]), cert, key and ca (TLS files), socket
    (Unix socket of the control API) and inner (Unix socket of the HTTPS server that applies the rules).
    """

    def __init__(self, config):
        self.config = config
        self.rules = []
        self.requests = 0
        self._writers = set()
        self._forwarding = {}  # the open requests, by id()
        self._session = None

    # TCP layer.

    async def _accept(self, reader, writer):
        self._writers.add(writer)  # before the first await, so that a change of the rules cuts this connection too
        try:
            if self.rules:
                upstream = await asyncio.open_unix_connection(self.config["inner"])
            else:
                upstream = await asyncio.open_connection(*self.config["upstream"])
        except OSError:
            self._writers.remove(writer)
            writer.transport.abort()
            return
        pair = {writer, upstream[1]}
        self._writers |= pair
        await asyncio.gather(self._splice(reader, upstream[1]), self._splice(upstream[0], writer))
        self._writers -= pair

    @staticmethod
    async def _splice(reader, writer):
        try:
            while data := await reader.read(65536):
                writer.write(data)
                await writer.drain()
            writer.close()
        except OSError:
            writer.transport.abort()

    def _cut_all(self):
        for writer in self._writers:
            writer.transport.abort()

    # HTTP layer.

    async def _handle(self, request):
        self.requests += 1
        rule = next((rule for rule in self.rules if rule.applies(request)), None)
        action = rule.spec if rule else {}
        if action.get("hang_up"):
            request.transport.abort()
            return web.Response()
        if "respond" in action:
            return self._error_response(action["respond"])
        if "garbage" in action:
            return web.Response(text=action["garbage"], content_type="application/json")
        await asyncio.sleep(action.get("delay", 0))
        self._forwarding[id(request)] = request
        try:
            return await self._forward(request, action)
        finally:
            del self._forwarding[id(request)]

    @staticmethod
    def _error_response(response):
        headers = {}
        if "retry_after" in response:
            headers["Retry-After"] = str(response["retry_after"])
        body = status_object(response["status"], response.get("reason"))
        return web.json_response(body, status=response["status"], headers=headers)

    @staticmethod
    def _strip_status_field(body, field):
        if not field:
            return body
        sent = json.loads(body)
        sent["status"].pop(field, None)
        return json.dumps(sent).encode()

    async def _forward(self, request, action):
        headers = {k: v for k, v in request.headers.items() if k.lower() not in HOP_HEADERS | {"accept-encoding"}}
        host, port = self.config["upstream"]
        url = f"https://{host}:{port}{request.raw_path}"
        body = self._strip_status_field(await request.read(), action.get("without"))
        async with self._session.request(
            request.method, url, data=body, headers=headers, allow_redirects=False, skip_auto_headers=["Content-Type"]
        ) as upstream:
            response_headers = {k: v for k, v in upstream.headers.items() if k.lower() not in HOP_HEADERS}
            response = web.StreamResponse(status=upstream.status, reason=upstream.reason, headers=response_headers)
            await response.prepare(request)
            await self._pump(request, upstream, response, action)
        return response

    async def _pump(self, request, upstream, response, action):
        """Forwards the response body until it ends or the rule's cut_after, gone_after or stall_after time elapses."""
        limits = [action[key] for key in ("cut_after", "gone_after", "stall_after") if key in action]
        deadline = time.monotonic() + limits[0] if limits else None
        chunks = upstream.content.iter_any().__aiter__()
        while True:
            left = None if deadline is None else deadline - time.monotonic()
            try:
                if left is not None and left <= 0:
                    raise asyncio.TimeoutError
                chunk = await asyncio.wait_for(chunks.__anext__(), left)
            except StopAsyncIteration:
                await response.write_eof()
                return
            except asyncio.TimeoutError:
                await self._end(request, response, action)
                return
            await self._write(response, chunk, action.get("slow"))

    @staticmethod
    async def _write(response, chunk, slow):
        if not slow:
            await response.write(chunk)
            return
        step = max(1, slow // 10)
        for start in range(0, len(chunk), step):
            await response.write(chunk[start : start + step])
            await asyncio.sleep(0.1)

    @staticmethod
    async def _end(request, response, action):
        if "gone_after" in action:
            event = {"type": "ERROR", "object": status_object(410)}
            await response.write(json.dumps(event).encode() + b"\n")
            await response.write_eof()
        elif "stall_after" in action:
            while request.transport is not None:
                await asyncio.sleep(0.2)
        elif request.transport is not None:
            request.transport.abort()

    # The control API, through which tests set rules and read counters.

    async def _set_rules(self, request):
        """PUT /rules: replaces the rules. An empty list restores transparent forwarding."""
        before, self.rules = self.rules, [Rule(spec) for spec in await request.json()]
        if before or self.rules:
            self._cut_all()
        return web.json_response({})

    async def _update_rules(self, request):
        """PATCH /rules: replaces the rules, and cuts only the requests that they match. Keeps inspecting all others."""
        rules = [Rule(spec) for spec in await request.json()]
        self.rules = [*rules, Rule({})]
        for other in self._forwarding.values():
            if other.transport and any(rule.matches(other) for rule in rules):
                other.transport.abort()
        return web.json_response({})

    async def _get_state(self, _request):
        applied = [rule.applied for rule in self.rules]
        return web.json_response({"requests": self.requests, "applied": applied, "connections": len(self._writers) // 2})

    async def _cut(self, _request):
        self._cut_all()
        return web.json_response({})

    async def run(self):
        config = self.config
        trust = ssl.create_default_context(cafile=config["ca"])
        timeout = aiohttp.ClientTimeout(total=None, sock_connect=5)
        connector = aiohttp.TCPConnector(ssl=trust, limit=0)
        self._session = aiohttp.ClientSession(connector=connector, timeout=timeout, auto_decompress=False)
        inner = web.Application(client_max_size=1 << 26)
        inner.router.add_route("*", "/{path:.*}", self._handle)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(config["cert"], config["key"])
        context.set_alpn_protocols(["http/1.1"])
        inner_runner = web.AppRunner(inner, access_log=None)
        await inner_runner.setup()
        await web.UnixSite(inner_runner, config["inner"], ssl_context=context, backlog=1024).start()
        admin = web.Application()
        admin.router.add_put("/rules", self._set_rules)
        admin.router.add_patch("/rules", self._update_rules)
        admin.router.add_get("/state", self._get_state)
        admin.router.add_post("/cut", self._cut)
        admin_runner = web.AppRunner(admin, access_log=None)
        await admin_runner.setup()
        server = await asyncio.start_server(self._accept, *config["listen"], backlog=1024)
        await web.UnixSite(admin_runner, config["socket"]).start()
        await server.serve_forever()


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        config = json.load(file)
    asyncio.run(FaultProxy(config).run())


if __name__ == "__main__":
    main()
