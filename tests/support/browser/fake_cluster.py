# SPDX-License-Identifier: Apache-2.0
"""Serves the dashboard with synthetic data: python3 -m tests.support.browser.fake_cluster [NODES SERVICES]."""

import contextlib
import http.server
import json
import pathlib
import queue
import random
import sys
import threading
import time

PAGE = pathlib.Path(__file__).parents[3] / "operator" / "cli" / "dashboard" / "page"
TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}
NAMESPACES = ("default", "shop", "payments", "identity", "media", "analytics", "edge", "platform-monitoring")
WORDS = ("api", "web", "cart", "search", "queue", "cache", "login", "images", "mail", "proxy", "metrics", "ledger")


def timestamp(ago):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - ago))


def service(rng, number, nodes, peers):
    node, state = rng.choice(nodes)["name"], "announced"
    if number % 97 == 5:
        state = "unannounced"
    elif number % 61 == 7:
        state = "noReadyPod"
    elif number % 211 == 9:
        state = "pending"
    announcers = [{"node": node, "protocol": "layer2", "since": timestamp(rng.randrange(9, 900000)), "interfaces": ["eth0"]}]
    if peers and number % 4 == 0:
        announcers = [{"node": item["name"], "protocol": "bgp", "since": timestamp(70000), "peers": ["tor-a", "tor-b"], "peersDown": []}
              for item in nodes]
    return {
        "namespace": NAMESPACES[number * number % len(NAMESPACES)], "name": f"{WORDS[number % len(WORDS)]}-{number}",
        "addresses": [] if state == "pending" else [f"198.51.{100 + number // 250}.{number % 250 + 1}"],
        "state": state, "announcedBy": announcers if state == "announced" else [],
    }


def model(n_nodes=50, n_services=1000, seed=1, peers=True):
    rng = random.Random(seed)
    nodes = [{"name": f"node-{i + 1}", "ready": i != 16, "speaker": i != 16} for i in range(n_nodes)]
    alive = [node for node in nodes if node["ready"]]
    sessions = [{"node": node["name"], "up": True} for node in alive]
    broken = [{**item, "up": False, "error": "connection refused by 192.0.2.2 port 179"} if i == 3 else item
              for i, item in enumerate(sessions)]
    services = [service(rng, i, alive, peers) for i in range(n_services)]
    layer2 = [item for item in services if item["announcedBy"] and item["announcedBy"][0]["protocol"] == "layer2"]
    moves = [{"at": timestamp(4000 - i * 90), "namespace": item["namespace"], "name": item["name"], "from": "node-17",
              "to": item["announcedBy"][0]["node"], "why": "node-17 stopped answering"} for i, item in enumerate(layer2[:14])]
    moves.append({"at": timestamp(30), "peer": "tor-b", "node": "node-4", "up": False, "why": "connection refused by 192.0.2.2 port 179"})
    return {
        "complete": True, "speakers": {"ready": len(alive), "total": n_nodes},
        "findings": [
            {"check": "bgp-sessions", "severity": "bad", "objects": {"peers": ["tor-b"], "nodes": ["node-4"]},
             "message": "BGPPeer tor-b: session down on node-4: connection refused by 192.0.2.2 port 179",
             "fix": "start BGP on the router, allow TCP port 179 from the nodes, or correct spec.peerAddress"},
            {"check": "announced", "severity": "bad", "objects": {"services": ["shop/search-199"]},
             "message": "shop/search-199 (198.51.100.200) is not announced: its nodes have the label "
             "node.kubernetes.io/exclude-from-external-load-balancers",
             **dict.fromkeys(("fix", "command"), "kubectl label node node-17 node.kubernetes.io/exclude-from-external-load-balancers-")}],
        "leader": "controller-7c9d5-x2x7k", "version": "0.1.0", "server": "https://10.0.0.1:6443", "problem": None, "unread": {}, "ageMs": 0,
        "pools": [{"name": "production", "usedIPv4": 890, "freeIPv4": 110, "usedIPv6": 12, "freeIPv6": 2**48},
                  {"name": "edge", "usedIPv4": 64, "freeIPv4": 0, "usedIPv6": 0, "freeIPv6": 0},
                  {"name": "testing", "usedIPv4": 46, "freeIPv4": 210, "usedIPv6": 0, "freeIPv6": 0}],
        "nodes": nodes, "services": services, "moves": moves,
        "peers": [{"name": "tor-a", "address": "192.0.2.1", "asn": 64512, "sessions": sessions},
                  {"name": "tor-b", "address": "192.0.2.2", "asn": 64512, "sessions": broken}] if peers else [],
    }


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def stream(self):
        update = self.server.model
        with contextlib.suppress(ConnectionError):
            while not self.server.ending.is_set():
                if not self.server.is_silent:
                    self.wfile.write(f"data: {json.dumps(update)}\n\n".encode())
                try:
                    update = self.server.deltas.get(timeout=1)
                except queue.Empty:
                    update = {}

    def do_GET(self):
        name = self.path.split("?")[0].strip("/") or "page.html"
        if name == "events":
            self.send_response(200)
            self.send_header("Content-Type", "text/event-stream")
            self.end_headers()
            self.stream()
            return
        body = (PAGE / name).read_bytes() if (PAGE / name).is_file() else json.dumps(self.server.why).encode()
        self.send_response(self.server.why_status if name == "why" else 200)
        self.send_header("Content-Type", TYPES.get(pathlib.Path(name).suffix, "application/json"))
        self.end_headers()
        self.wfile.write(body)


def serve(data):
    """Starts and returns a dashboard server, reachable at server.url. It sends what is put into server.deltas, and
    explains every Service with server.why.
    """
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    server.model, server.ending = data, threading.Event()
    server.deltas, server.is_silent, server.why, server.why_status = queue.Queue(), False, None, 200
    server.url = f"http://127.0.0.1:{server.server_port}/"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


if __name__ == "__main__":
    running = serve(model(*map(int, sys.argv[1:3])))
    print(running.url)
    running.ending.wait()
