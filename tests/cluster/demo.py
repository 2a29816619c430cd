"""The implementation of hack/demo: python3 -m tests.cluster.demo [--check]

Prints each step with its commands and duration.
"""

import argparse
import os
import pathlib
import shlex
import signal
import sys
import time

from . import Cluster, traffic
from .images import PROJECT
from .workloads import ready

DATA_PLANE = '{"spec":{"dataPlane":{"enabled":true}}}'

POOL = """\
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {{name: demo, namespace: metallb-system}}
spec:
  addresses:
  - {addresses}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {{name: demo, namespace: metallb-system}}
"""

WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: backend
        readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
"""


class StepFailed(Exception):
    """A demo step had an unexpected result."""


class Console:
    """Prints steps, commands and durations."""

    def __init__(self):
        self._began = self._last = time.monotonic()
        bold = sys.stdout.isatty()
        self._on, self._off = ("\033[1m", "\033[0m") if bold else ("", "")
        self._number = 0

    def step(self, text):
        self._number += 1
        self._last = time.monotonic()
        print(f"\n{self._on}{self._number}. {text}{self._off}", flush=True)

    def done(self, text):
        now = time.monotonic()
        print(f"   {text} ({now - self._last:.2f} s)", flush=True)

    @staticmethod
    def command(line, output=""):
        print(f"   $ {line}")
        for row in output.splitlines():
            print(f"     {row}")
        sys.stdout.flush()

    def total(self):
        return time.monotonic() - self._began


class Demo:
    """The demo steps in order. Each raises StepFailed or TimeoutError on failure."""

    def __init__(self, cluster, console):
        self.cluster = cluster
        self.console = console
        self.address = None

    def kubectl(self, *args, stdin=None):
        output = self.cluster.kubectl(*args, stdin=stdin)
        self.console.command("kubectl " + shlex.join(map(str, args)), output)
        return output

    def run(self):
        self.install()
        self.enable_data_plane()
        self.configure()
        self.serve()
        owner = self.send_requests()
        self.fail_over(owner)

    def install(self):
        self.console.step("Install metallb-c from config/default")
        output = self.cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "config", "default"))
        self.console.command("kubectl apply -k config/default", f"{len(output.splitlines())} objects")
        self.cluster.wait_for(lambda: self.cluster.get("DaemonSet", "speaker", "metallb-system"), 60, "the speaker DaemonSet")
        for workload in ("deployment/controller", "daemonset/speaker"):
            self.cluster.kubectl("-n", "metallb-system", "rollout", "status", workload, "--timeout=60s", timeout=70)
        self.kubectl("-n", "metallb-system", "get", "pods", "-o", "wide")
        self.console.done("operator and speakers are ready")

    def enable_data_plane(self):
        self.console.step("Enable the data plane, which bypasses the pods on dead nodes")
        self.kubectl("-n", "metallb-system", "patch", "metallb", "metallb", "--type=merge", "-p", DATA_PLANE)

        def updated():
            pods = filter(ready, self.cluster.pods("metallb-system", component="speaker"))
            return sum("--data-plane=true" in pod["spec"]["containers"][0]["args"] for pod in pods) == len(self.cluster.nodes)

        self.cluster.wait_for(updated, 90, "the updated speakers")
        self.console.done("the operator has replaced the speakers")

    def configure(self):
        addresses = self.cluster.plan.pool4()
        self.console.step(f"Create the address pool {addresses} and advertise it in layer 2 mode")
        manifest = POOL.format(addresses=addresses)
        self.console.command("kubectl apply -f -", manifest)
        self.cluster.kubectl("apply", "-f", "-", stdin=manifest)

    def serve(self):
        self.console.step("Deploy three web servers behind a Service of type LoadBalancer")
        self.console.command("kubectl apply -f -", WEB)
        self.cluster.kubectl("apply", "-f", "-", stdin=WEB)
        start = time.monotonic()
        self.address = self.cluster.wait_for(self._external_ip, 10, "an external IP for Service web")
        self.console.done(f"the Service got its external IP {time.monotonic() - start:.3f} s after it was created")
        self.cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s", timeout=70)
        self.kubectl("get", "service", "web")

    def _external_ip(self):
        service = self.cluster.get("Service", "web", "default")
        ingress = (service["status"].get("loadBalancer") or {}).get("ingress") or [{}]
        return ingress[0].get("ip")

    def send_requests(self):
        self.console.step(f"Reach {self.address} from a client on the same network")
        client = self.cluster.client()
        self.cluster.wait_for(lambda: client.curl(self.address, timeout=1), 15, "an HTTP response")
        arping = client.run(["arping", "-c", "2", "-W", "0.2", "-I", "eth0", self.address], check=False).stdout
        self.console.command(f"arping -c 2 {self.address}", arping)
        macs = set(client.arping(self.address))
        owner = self.cluster.node_of_mac(macs.pop()) if len(macs) == 1 else None
        if owner is None:
            raise StepFailed(f"expected exactly one node to reply to ARP for {self.address}")
        for _ in range(3):
            text = client.curl(self.address)
            if not text:
                raise StepFailed(f"no HTTP response from {self.address}")
            self.console.command(f"curl http://{self.address}/", text)
        self.console.done(f"{owner.name} announces the IP")
        return owner

    def fail_over(self, owner):
        self.console.step(f"Power off {owner.name}")
        client, mac = self.cluster.client(), owner.mac
        load = traffic.Load(client, [(self.address, 80)], rate=20, timeout=5)
        with load, traffic.ArpProbe(client, [self.address]) as probe:
            time.sleep(1)
            died = time.monotonic()
            owner.kill()
            failed_over = self.cluster.wait_for(
                lambda: probe.first_reply_after(self.address, died, other_than=mac), 30, "an ARP reply from another node"
            )
            time.sleep(3)
        successor = self.cluster.node_of_mac(probe.replies[self.address][-1][1])
        print(f"   another node replies to ARP {failed_over - died:.2f} s after the power-off", flush=True)
        self.report(load, died, owner)
        self.console.done(f"{successor.name} now announces {self.address}")

    def report(self, load, died, node):
        """Prints the requests around the power-off, by the second in which they started."""
        print("   second   requests   failed   slowest")
        for second in range(-1, 4):
            if started := [request for request in load.requests if second <= request.at - died < second + 1]:
                failed, slowest = sum(not request.ok for request in started), max(request.seconds for request in started)
                print(f"   {second:>+6} {len(started):>10} {failed:>8} {slowest:>7.2f} s")
        if any(request.at > died + 1 for request in load.failed()):
            raise StepFailed("requests failed after the failover")
        listed = [pod for pod in self.cluster.pods("default", app="web") if pod["spec"]["nodeName"] == node.name and ready(pod)]
        print(f"   Kubernetes still lists {len(listed)} web pod(s) on {node.name} as ready: its node grace period is 50 s.")
        print("   Without the data plane, their share of the requests would fail for that long.")


def wait_for_interrupt(cluster, vip):
    prefix = " ".join(cluster.client().prefix)
    print("\nThe cluster stays up until Ctrl-C. To use it from another terminal:")
    print(f"   export KUBECONFIG={cluster.kubeconfig}")
    print(f"   kubectl get pods -A; {prefix} curl http://{vip}/", flush=True)
    try:
        signal.pause()
    except KeyboardInterrupt:
        print("\nShutting down.")


def leftovers(state):
    """Returns the state directory and processes that a stopped cluster has leaked."""
    found = [str(state)] if state.exists() else []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            args = path.read_bytes().decode(errors="replace").split("\0")
        except OSError:
            continue  # already exited
        if any(str(state) in word for word in args):
            found.append(f"process {path.parent.name}: {' '.join(args)}")
    return found


def main():
    parser = argparse.ArgumentParser(prog="hack/demo")
    parser.add_argument("--check", action="store_true", help="do not wait at the end")
    check = parser.parse_args().check
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    console = Console()
    console.step("Start a cluster: three nodes and a client, each a network namespace")
    cluster = Cluster(nodes=3, faults=False, fake_api=not os.environ.get("KUBEBUILDER_ASSETS"))
    try:
        with cluster:
            console.done("the nodes are Ready")
            demo = Demo(cluster, console)
            try:
                demo.run()
            except (StepFailed, TimeoutError, RuntimeError):
                for name, text in cluster.log("metallb-system", "").items():
                    print(f"--- last log lines of {name}", *text.splitlines()[-15:], sep="\n", file=sys.stderr)
                raise
            print(f"\nFinished in {console.total():.1f} s.", flush=True)
            if not check and sys.stdin.isatty() and sys.stdout.isatty():
                wait_for_interrupt(cluster, demo.address)
    except (StepFailed, TimeoutError, RuntimeError) as error:
        sys.exit(f"hack/demo: FAILED: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    left = leftovers(cluster.state)
    if left:
        sys.exit("hack/demo: FAILED: left behind: " + "; ".join(left))


if __name__ == "__main__":
    main()
