#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measures BFD detection time and the cost of many sessions.

usage: tests/bench/bfd.py [--cuts N] [--sessions N] [--seconds S]

Detection: three sessions with FRR at 3x50, 3x100 and 3x300 ms. A packet filter cuts the link N times. The result is the
time from the cut to the engine's Down event; the last packet arrives up to one interval before the cut.
Flood: one process sends well-formed packets with a wrong discriminator as fast as it can.
Cost: N sessions with FRR at 3x100 ms for S seconds.
"""

import argparse
import json
import os
import pathlib
import random
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.support.bfd.wire import BfdLab
from tests.support.bgp.probe import ROOT, wait_for
from tests.support.usage import memory_mib

INTERVALS_MS = (50, 100, 300)


def report(metric, unit, values, total=None):
    value = statistics.median(values) if total is None else total
    print(json.dumps({"bench": "bfd", "metric": metric, "unit": unit, "value": value, "runs": len(values),
                      "min": min(values), "max": max(values)}), flush=True)


def endpoints(number):
    return f"10.88.{2 + number // 200}.{1 + number % 200}", f"10.89.{2 + number // 200}.{1 + number % 200}"


def setup(intervals):
    """Returns a lab with one established session per interval."""
    lab = BfdLab()
    text, sessions = "", []
    for number, ms in enumerate(intervals):
        local, remote = endpoints(number)
        lab.local_ns.ip(f"address add {local}/32 dev w", f"route add {remote}/32 dev w src {local}")
        lab.remote_ns.ip(f"address add {remote}/32 dev w", f"route add {local}/32 dev w src {remote}")
        text += f" peer {local} local-address {remote} interface w\n"
        text += f"  receive-interval {ms}\n  transmit-interval {ms}\n !\n"
        sessions.append({"remote": remote, "local": local, "tx_ms": ms, "rx_ms": ms})
    lab.frr(text)
    lab.probe.sessions(*sessions)

    wait_up(lab, intervals)
    return lab


def wait_up(lab, intervals):
    """Waits until all sessions are up at the negotiated intervals."""

    def all_up():
        got = lab.probe.status()["peers"]
        return all(p["state"] == "up" and p["detection_us"] == 3000 * ms for p, ms in zip(got, intervals))

    wait_for("all sessions up", all_up, 60, every=0.2)


def detection(cuts):
    lab = setup(INTERVALS_MS)
    found = {endpoints(number)[1]: [] for number in range(len(INTERVALS_MS))}
    try:
        for _ in range(cuts):
            time.sleep(0.5 + random.random() / 3)
            seen = len(lab.probe.events)
            restore = lab.drop(lab.local_ns, "udp dport 3784")
            start = time.monotonic()
            wait_for("down", lambda: len(lab.probe.events) >= seen + len(found), every=0.2)
            for event in lab.probe.events[seen:]:
                assert event["event"] == "down", event
                found[event["peer"]].append(event["at_us"] / 1000 - start * 1000)
            restore()
            wait_up(lab, INTERVALS_MS)
    finally:
        lab.close()
    for ms, values in zip(INTERVALS_MS, found.values()):
        report(f"detection time, 3x{ms} ms ({3 * ms} ms from the last packet)", "ms", [round(v, 1) for v in values])


def cost(sessions, seconds):
    lab = setup([100] * sessions)
    try:
        before, start = lab.probe.status(), time.monotonic()
        time.sleep(seconds)
        after, elapsed = lab.probe.status(), time.monotonic() - start
        memory = memory_mib(lab.probe.process.pid)
    finally:
        lab.close()
    cpu = (after["cpu_us"] - before["cpu_us"]) / elapsed / 1e4
    packets = sum(p["sent"] + p["received"] for p in after["peers"]) - sum(
        p["sent"] + p["received"] for p in before["peers"])
    report(f"{sessions} sessions at 3x100 ms, CPU", "%", [round(cpu, 2)])
    report(f"{sessions} sessions, packets in and out", "1/s", [round(packets / elapsed)])
    report(f"{sessions} sessions, RSS", "MiB", [round(memory, 1)])
    downs = [p["down"] for p in after["peers"]]
    report(f"{sessions} sessions, flaps in {seconds} s", "", downs, sum(downs))


FLOOD = """
import socket, sys, time
target, end, sent = (sys.argv[1], 3784), time.monotonic() + float(sys.argv[2]), 0
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 255)
data = bytes([0x20, 0x40, 3, 24, 0, 0, 0, 9, 0, 0, 0, 5] + [0, 1, 0, 0] * 3)
while time.monotonic() < end:
    for _ in range(100):
        s.sendto(data, target)
    sent += 100
print(sent)
"""


def flood(seconds):
    lab = setup([100])
    local, _ = endpoints(0)
    try:
        sent = int(lab.remote_ns.run(["/usr/bin/python3", "-c", FLOOD, local, str(seconds)]).stdout)
        time.sleep(0.5)
        got = lab.probe.status()
    finally:
        lab.close()
    report("flood against one session at 3x100 ms, packet rate", "1/s", [round(sent / seconds)])
    report(f"flood, session flaps in {seconds} s", "", [got["peers"][0]["down"]])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--cuts", type=int, default=50)
    parser.add_argument("--sessions", type=int, default=200)
    parser.add_argument("--seconds", type=int, default=30)
    args = parser.parse_args()
    os.environ.setdefault("METALLB_PROBE_BUILD", str(ROOT / "build" / "release"))
    if args.cuts:
        detection(args.cuts)
    flood(10)
    if args.sessions:
        cost(args.sessions, args.seconds)


if __name__ == "__main__":
    main()
