# SPDX-License-Identifier: Apache-2.0
"""A fake MetalLB speaker for migration tests: Go memberlist (mlpeer) and an ARP responder.

The fake gossips with MetalLB's key and replies for each VIP in $ADDRESSES for which its node wins MetalLB's election.
If $PADS_KEY is set, it derives the key like MetalLB 0.16.1 instead of 0.16.2.
On SIGTERM it leaves the memberlist cluster and exits, like the real speaker.
"""

import contextlib
import hashlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading

NODE = os.environ["METALLB_NODE_NAME"]
HOST = os.environ["METALLB_HOST"]
ADDRESSES = os.environ["ADDRESSES"].split(",")
INTERFACE = "eth0"

members = {NODE}
lock = threading.Lock()


def owner(address):
    with lock:
        return min(members, key=lambda name: hashlib.sha256(f"{name}#{address}".encode()).digest())


def start_gossip():
    secret = pathlib.Path("/etc/ml_secret_key/secretkey").read_bytes()
    key = (secret + hashlib.sha256(b"").digest())[:32] if os.environ.get("PADS_KEY") else hashlib.sha256(secret).digest()
    keyfile = pathlib.Path("/tmp", f"key-{NODE}")
    keyfile.parent.mkdir(exist_ok=True)
    keyfile.write_text(f"hex:{key.hex()}\n")
    peers = ",".join(f"{ip}:7946" for ip in os.environ["PEERS"].split(",") if ip != HOST)
    argv = ["/mlpeer", "-name", NODE, "-bind", HOST, "-keyfile", str(keyfile), "-join", peers, "-join-retry"]
    return subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def track_members(process):
    for line in process.stdout:
        event = json.loads(line)
        if event["event"] not in ("join", "leave"):
            continue
        with lock:
            (members.add if event["event"] == "join" else members.discard)(event["name"])
        print(line, end="", flush=True)
    os._exit(0)


def respond_to_arp():
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0806))
    sock.bind((INTERFACE, 0))
    mac = sock.getsockname()[4]
    while True:
        frame = sock.recv(128)
        if len(frame) < 42 or frame[20:22] != b"\0\1":
            continue
        address = socket.inet_ntoa(frame[38:42])
        if address in ADDRESSES and owner(address) == NODE:
            sock.send(frame[6:12] + mac + frame[12:20] + b"\0\2" + mac + frame[38:42] + frame[22:32])


def respond_to_probes():
    with socket.create_server(("127.0.0.1", 17472)) as server:
        while True:
            with contextlib.suppress(ConnectionError), server.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")


def main():
    process = start_gossip()

    def leave(*_):
        process.stdin.write("leave\n")
        process.stdin.flush()
        process.stdin.write("quit\n")
        process.stdin.flush()

    signal.signal(signal.SIGTERM, leave)
    threading.Thread(target=track_members, args=(process,), daemon=True).start()
    threading.Thread(target=respond_to_arp, daemon=True).start()
    threading.Thread(target=respond_to_probes, daemon=True).start()
    while True:
        signal.pause()


if __name__ == "__main__":
    sys.exit(main())
