# SPDX-License-Identifier: Apache-2.0
"""A wrapper around the bgp_probe process: commands, replies and events."""

import json
import os
import pathlib
import queue
import subprocess
import threading

from tests.cluster import procs

ROOT = pathlib.Path(__file__).resolve().parents[3]


def probe_path(program):
    build = os.environ.get("METALLB_PROBE_BUILD", str(ROOT / "build" / "dev"))
    return os.path.join(build, "tests", "support", program)


def wait_for(what, check, timeout=15, every=0.05):
    """Polls check() until it returns a true value. Raises AssertionError on timeout."""
    try:
        return procs.wait_until(check, timeout, what, every)
    except TimeoutError as error:
        raise AssertionError(str(error)) from None


class Probe:
    program = "bgp/bgp_probe"

    def __init__(self, ns, *args):
        self.process = subprocess.Popen(
            ns.prefix() + [probe_path(self.program), *args],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.events = []
        self._replies = queue.Queue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            reply = json.loads(line)
            if "event" in reply:
                self.events.append(reply)
            elif "reply" in reply:
                self._replies.put(reply)

    def command(self, cmd, **fields):
        self.process.stdin.write(json.dumps({"cmd": cmd, **fields}) + "\n")
        self.process.stdin.flush()
        return self._replies.get(timeout=20)

    def request(self, cmd, **fields):
        reply = self.command(cmd, **fields)
        assert reply.get("ok"), reply
        return reply

    def peers(self, *peers, backend="frr"):
        return self.request("peers", backend=backend, peers=list(peers))

    def routes(self, peer, *routes):
        return self.request("routes", peer=peer, routes=list(routes))

    def status(self, name=None):
        reply = self.command("status")
        if name is None:
            return reply
        return next(peer for peer in reply["peers"] if peer["name"] == name)

    def wait_state(self, name, state="Established", timeout=15):
        try:
            wait_for(name, lambda: self.status(name)["state"] == state, timeout)
        except AssertionError:
            raise AssertionError(f"{name} is not {state}: {self.status(name)}, {self.events[-5:]}") from None

    def wait_event(self, kind, name, contains="", timeout=15):
        def found():
            return next(
                (
                    e
                    for e in list(self.events)
                    if e["event"] == kind and e["peer"] == name and contains in e["text"]
                ),
                None,
            )

        try:
            return wait_for("event", found, timeout)
        except AssertionError:
            raise AssertionError(f"no event {kind} of {name} with {contains!r}: {self.events}") from None

    def kill(self):
        """Simulates a crash with SIGKILL."""
        self.process.kill()
        self.process.wait()

    def close(self):
        """Stops the process by closing its stdin. Fails if the exit code indicates an error, such as a sanitizer report."""
        if self.process.poll() is None:
            self.process.stdin.close()
            self.process.wait(timeout=20)
        self._reader.join(timeout=5)
        assert self.process.returncode in (0, -9), f"{self.program} exited with {self.process.returncode}"
