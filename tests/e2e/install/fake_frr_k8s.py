# SPDX-License-Identifier: Apache-2.0
"""Fakes for MetalLB's frr-k8s mode, with the behavior and the delays of frr-k8s v0.0.25: fake_frr_k8s.py daemon|webhook|writer|sidecar

daemon   Runs BIRD with the BGP and BFD sessions of the node's FRRConfigurations. Holds the BFD ports even without sessions.
         If another process has them at startup, it runs no BFD and never becomes ready.
webhook  Admits every FRRConfiguration, but starts late.
writer   The part of MetalLB's speaker that creates the node's FRRConfiguration, from $SPECS.
sidecar  For the other modes: runs BIRD with the sessions in $SPECS.
"""

import http.server
import json
import os
import pathlib
import signal
import socket
import socketserver
import ssl
import subprocess
import sys
import time
import urllib.request

ACCOUNT = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")
NODE = os.environ["NODE"]
BFD_PORTS = 3784, 4784
RELOAD_S, WEBHOOK_START_S, WRITE_DELAY_S = 5, 55, 3


def request(body=None):
    """Lists the FRRConfigurations of the pod's namespace, or creates `body`. Returns the response, or None after an error."""
    url = (f"https://{os.environ['KUBERNETES_SERVICE_HOST']}:{os.environ['KUBERNETES_SERVICE_PORT']}"
           f"/apis/frrk8s.metallb.io/v1beta1/namespaces/{(ACCOUNT / 'namespace').read_text()}/frrconfigurations")
    headers = {"Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}", "Content-Type": "application/json", "User-Agent": "speaker"}
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body and json.dumps(body).encode(), headers), timeout=15,
                                    context=ssl.create_default_context(cafile=ACCOUNT / "ca.crt")) as response:
            return json.load(response)
    except OSError as error:
        print(time.strftime("%T"), error, flush=True)
        return None


def bird_config(configurations, bfd):
    """Merges the FRRConfigurations that select this node."""
    specs = [item["spec"] for item in configurations]
    routers = [router for spec in specs for router in spec["bgp"]["routers"]
               if spec["nodeSelector"]["matchLabels"]["kubernetes.io/hostname"] == NODE]
    routes = "".join(sorted({f"route {prefix} blackhole; " for router in routers for prefix in router.get("prefixes", [])}))
    lines = ["log stderr all;", f"router id {os.environ['HOST']};", "protocol device {}", f"protocol static {{ ipv4; {routes}}}"]
    if bfd:
        lines.append('protocol bfd { interface "*" { interval 1 s; }; }')
    for asn, address, peer_asn in sorted({(router["asn"], n["address"], n["asn"]) for router in routers for n in router["neighbors"]}):
        lines.append(f"protocol bgp '{address}' {{ local port 1790 as {asn}; neighbor {address} as {peer_asn}; bfd {'on' if bfd else 'off'};"
                     " connect delay time 1; connect retry time 2; error wait time 1, 2; graceful restart off; ipv4 { import none; export all; }; }")
    return "\n".join(lines)


def is_free(port):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        try:
            sock.bind(("", port))
        except OSError:
            return False
    return True


def daemon():
    bfd, config = all(map(is_free, BFD_PORTS)), pathlib.Path("/tmp/bird.conf")
    config.write_text(bird_config([], bfd))
    bird = subprocess.Popen(["/usr/sbin/bird", "-f", "-c", config, "-s", "/tmp/bird.ctl"])
    if bfd:
        pathlib.Path("/tmp/ready").touch()
    while bird.poll() is None:
        if (found := request()) and (text := bird_config(found["items"], bfd)) != config.read_text():
            time.sleep(RELOAD_S)
            config.write_text(text)
            bird.send_signal(signal.SIGHUP)
        time.sleep(1)
    sys.exit("BIRD has exited")


class Admit(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": True}
        body = json.dumps(review).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def webhook():
    time.sleep(WEBHOOK_START_S)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("/cert/tls.crt", "/cert/tls.key")
    server = socketserver.ThreadingTCPServer(("", 9443), Admit)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    pathlib.Path("/tmp/ready").touch()
    server.serve_forever()


def writer():
    name, spec = f"metallb-{NODE}", json.loads(os.environ["SPECS"])[NODE]
    while True:
        time.sleep(WRITE_DELAY_S)
        if (found := request()) and name not in [item["metadata"]["name"] for item in found["items"]]:
            request({"apiVersion": "frrk8s.metallb.io/v1beta1", "kind": "FRRConfiguration", "metadata": {"name": name}, "spec": spec})


def sidecar():
    pathlib.Path("/tmp/bird.conf").write_text(bird_config([{"spec": json.loads(os.environ["SPECS"])[NODE]}], False))
    os.execv("/usr/sbin/bird", ["bird", "-f", "-c", "/tmp/bird.conf", "-s", "/tmp/bird.ctl"])


if __name__ == "__main__":
    {"daemon": daemon, "webhook": webhook, "writer": writer, "sidecar": sidecar}[sys.argv[1]]()
