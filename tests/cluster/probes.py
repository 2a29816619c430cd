# SPDX-License-Identifier: Apache-2.0
"""Liveness, readiness and startup probes of one container."""

import asyncio

import aiohttp

# The first readiness probes use a short period, so that a new container need not wait periodSeconds to become ready.
FAST_PERIOD_S, FAST_PROBES = 0.1, 30


def resolve_port(container, port):
    """Returns the port number for `port`, which is a number or the name of one of the container's ports."""
    if isinstance(port, int):
        return port
    for item in container.get("ports") or []:
        if item.get("name") == port:
            return item["containerPort"]
    return int(port)


class Prober:
    """Probes one container. run(argv) executes an exec probe and returns its exit code."""

    def __init__(self, container, pod_ip, session, run):
        self._container = container
        self._pod_ip = pod_ip
        self._session = session
        self._run = run

    async def check(self, probe):
        """Runs the probe once. Returns None on success, or the reason for the failure."""
        timeout = probe.get("timeoutSeconds") or 1
        try:
            return await asyncio.wait_for(self._check(probe), timeout)
        except asyncio.TimeoutError:
            return f"no response within {timeout} s"
        except (aiohttp.ClientError, OSError) as error:
            return str(error)

    async def _check(self, probe):
        if "httpGet" in probe:
            return await self._http(probe["httpGet"])
        if "tcpSocket" in probe:
            target = probe["tcpSocket"]
            port = resolve_port(self._container, target["port"])
            _, writer = await asyncio.open_connection(target.get("host") or self._pod_ip, port)
            writer.close()
            return None
        if "exec" in probe:
            code = await self._run(probe["exec"]["command"])
            return None if code == 0 else f"command exited with {code}"
        return f"this node agent does not support the probe {', '.join(probe)}"

    async def _http(self, target):
        host = target.get("host") or self._pod_ip
        host = f"[{host}]" if ":" in host else host
        port = resolve_port(self._container, target["port"])
        scheme = (target.get("scheme") or "HTTP").lower()
        headers = {item["name"]: item["value"] for item in target.get("httpHeaders") or []}
        url = f"{scheme}://{host}:{port}{target.get('path') or '/'}"
        async with self._session.get(url, headers=headers, ssl=False, allow_redirects=False) as response:
            return None if 200 <= response.status < 400 else f"HTTP status {response.status}"


async def watch(prober, probe, on_result, initial, fast_probes=0):
    """Probes forever and calls on_result(ok, reason) when the result changes, starting from `initial`.

    Until the first success, up to `fast_probes` probes use a short period.
    """
    healthy, successes, failures = initial, 0, 0
    await asyncio.sleep(probe.get("initialDelaySeconds") or 0)
    while True:
        reason = await prober.check(probe)
        successes, failures = (successes + 1, 0) if reason is None else (0, failures + 1)
        if reason is None and not healthy and successes >= (probe.get("successThreshold") or 1):
            healthy = True
            on_result(True, "")
        if reason is not None and failures >= (probe.get("failureThreshold") or 3):
            # Report every time the failure threshold is reached, because a container that was restarted after a failed
            # liveness probe may fail again.
            healthy, failures = False, 0
            on_result(False, reason)
        fast_probes = 0 if healthy else max(0, fast_probes - 1)
        await asyncio.sleep(FAST_PERIOD_S if fast_probes else probe.get("periodSeconds") or 10)
