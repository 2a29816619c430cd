# SPDX-License-Identifier: Apache-2.0
"""The implementation of hack/demo: python3 -m tests.cluster.demo [--check]

Prints each step with its commands and duration.
"""

import argparse
import contextlib
import os
import pathlib
import shlex
import signal
import sys
import time

import yaml

from tests.e2e.lab import SYSTEM, Lab, component_ready, ingress_of, wait_admission, wait_installed
from tests.support import evidence
from tests.support.bgp.routers import ASN, Bird

from . import Cluster, netns, traffic, workloads
from .images import PROJECT, build_directory, find_program
from .kube import ApiError
from .loopback import LoopbackCluster
from .real import assets_directory

MY_ASN = 64512
ROUTED = "198.51.100.0/24"
ROUTED_VIP = "198.51.100.10"
NEW_IMAGE = "metallb-c:next"
EXPOSE = ("expose", "deployment", "web", "--type=LoadBalancer", "--port=80", "--target-port=8080")


class StepFailed(Exception):
    """A demo step had an unexpected result."""


class Console:
    """Prints steps, commands and results."""

    def __init__(self):
        self._began = self._last = time.monotonic()
        bold = sys.stdout.isatty()
        self._on, self._off = ("\033[1m", "\033[0m") if bold else ("", "")
        self._number = 0

    def step(self, text):
        self._number += 1
        self._last = time.monotonic()
        print(f"\n{self._on}{self._number}. {text}{self._off}", flush=True)

    @staticmethod
    def note(text):
        print(f"   {text}", flush=True)

    def done(self, text):
        self.note(f"{text} ({time.monotonic() - self._last:.1f} s)")

    def command(self, line, output=""):
        self.note(f"$ {line}")
        for row in filter(str.strip, output.splitlines()):
            self.note(f"  {row.rstrip()}")

    def total(self):
        return time.monotonic() - self._began


def resource(kind, name, **spec):
    version = "v1beta2" if kind == "BGPPeer" else "v1beta1"
    return {"apiVersion": f"metallb.io/{version}", "kind": kind, "metadata": {"name": name, "namespace": SYSTEM}, "spec": spec}


def summary(obj):
    """Returns an object's kind, name and spec on one line."""
    spec = yaml.safe_dump(obj["spec"], default_flow_style=True, sort_keys=False, width=1000)
    return f"{obj['kind']} {obj['metadata']['name']} {spec}"


class Steps:
    """What both demos share. Each step raises StepFailed, RuntimeError or TimeoutError on failure."""

    def __init__(self, cluster, console):
        self.cluster = cluster
        self.console = console

    def kubectl(self, *args):
        self.cluster.kubectl(*args)
        self.console.command("kubectl " + shlex.join(args))

    def apply(self, *objects):
        self.console.command("kubectl apply -f -", "".join(map(summary, objects)))
        self.cluster.apply(*objects)

    def deny_pool(self):
        self.console.step("A pool with a mistake is denied")
        try:
            self.apply(resource("IPAddressPool", "typo", addresses=["192.0.2.20-192.0.2.10"]))
        except RuntimeError as error:
            _, denied, reason = str(error).partition("denied the request: ")
            if not denied:
                raise
            self.console.note(f"  denied: {reason}")
        else:
            raise StepFailed("the bad pool was accepted")

    def wait_vip(self, name):
        (vip,) = self.cluster.wait_for(lambda: ingress_of(self.cluster.get("Service", name, "default")), 30, f"the IP of {name}")
        return vip


class LoopbackDemo(Steps):
    """The steps that need no network namespace."""

    def run(self):
        self.deny_pool()
        self.advertise(self.allocate())

    def allocate(self):
        self.console.step("A Service gets an IP")
        self.apply(resource("IPAddressPool", "routed", addresses=[f"{ROUTED_VIP}-198.51.100.19"]))
        self.cluster.create_service("web")
        vip = self.wait_vip("web")
        self.console.command("kubectl get service web", self.cluster.kubectl("get", "service", "web"))
        self.console.done(f"The operator has assigned {vip} to the new Service.")
        return vip

    def advertise(self, vip):
        self.console.step("BIRD learns the route by BGP")
        self.apply(resource("BGPAdvertisement", "routed", ipAddressPools=["routed"]), resource("BGPPeer", "bird", **self.cluster.peer))
        route = self.cluster.wait_for(lambda: self.cluster.route(vip), 60, f"a route to {vip}")
        self.console.command(f"birdc show route {vip}/32 all | grep -F BGP.", route)
        self.console.done(f"The speaker advertises {vip}.")


class Demo(Steps):
    """All steps, on three nodes."""

    def __init__(self, cluster, console):
        super().__init__(cluster, console)
        self.lab = Lab(cluster)
        self.client = cluster.client()
        self.gateway = cluster.client("router")
        neighbors = [{"address": node.plan.ip4, "local": self.gateway.ip4, "asn": MY_ASN, "families": "4"} for node in cluster.nodes]
        self.router = Bird(self.gateway.ns, neighbors)
        self.router.install_routes = True
        self.vips = {}  # by Service name

    def close(self):
        self.router.close()

    def run(self):
        self.install()
        self.deny_pool()
        self.serve_by_arp()
        self.serve_by_bgp()
        self.upgrade()
        self.diagnose(self.power_off())

    def wait_upgraded(self):
        """Waits until every node has a Ready speaker with the new image."""
        def updated():
            pods = self.cluster.pods(SYSTEM, component="speaker")
            return all(pod["spec"]["containers"][0]["image"] == NEW_IMAGE for pod in pods) and component_ready(
                self.cluster, "speaker", len(self.cluster.nodes))

        self.cluster.wait_for(updated, 180, "the updated speakers", interval=0.2)

    def install(self):
        self.console.step("Install metallb-c with default settings, and three web servers")
        self.cluster.kubectl("apply", "-k", PROJECT / "config/default")
        self.console.command("kubectl apply -k config/default")
        web = workloads.deployment("web")
        one_per_node = {"topologyKey": "kubernetes.io/hostname", "labelSelector": web["spec"]["selector"]}
        web["spec"]["template"]["spec"]["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [one_per_node]}}
        web["spec"]["template"]["spec"]["containers"][0]["env"] = [{"name": "GREETING", "value": "Hello from pod"}]
        self.cluster.api.create(web)
        self.cluster.wait_for(lambda: self.cluster.get("MetalLB", "metallb", SYSTEM), 60, "the MetalLB resource")
        wait_installed(self.cluster)
        workloads.wait_ready(self.cluster, "web", 3, timeout=60)
        wait_admission(self.cluster)
        self.console.done("The operator, a speaker on each node and the Deployment web are ready.")

    def expose(self, name, *flags):
        """Creates a Service for the web servers, and waits until every node forwards its VIP."""
        self.kubectl(*EXPOSE, f"--name={name}", *flags)
        vip = self.vips[name] = self.wait_vip(name)
        self.lab.wait_forwarded(vip)
        return vip

    def curl(self, vip):
        text = self.cluster.wait_for(lambda: self.client.curl(vip, timeout=1), 30, f"an HTTP response from {vip}")
        self.console.command(f"curl http://{vip}/", text)

    def owner(self):
        """Returns the node that replies to ARP for the layer 2 VIP."""
        macs = set(self.client.arping(self.vips["web-arp"]))
        if len(macs) != 1:
            raise StepFailed(f"expected one node to reply to ARP, got {sorted(macs)}")
        return self.cluster.node_of_mac(macs.pop())

    def serve_by_arp(self):
        self.console.step("Reach a Service by ARP")
        self.apply(
            resource("IPAddressPool", "lan", addresses=[self.cluster.plan.pool4(10, 10)]),
            resource("L2Advertisement", "lan", ipAddressPools=["lan"]),
        )
        vip = self.expose("web-arp")
        self.curl(vip)
        self.console.done(f"{self.owner().name} replies to ARP for {vip}.")

    def next_hops(self):
        """Returns the nodes through which the router's kernel forwards the routed VIP."""
        gateways = traffic.next_hops(self.gateway, ROUTED_VIP)
        return [node for node in self.cluster.nodes if node.plan.ip4 in gateways]

    def wait_sessions(self):
        """Waits until the router has a BGP session and a route for each node."""
        def converged():
            nodes = self.cluster.nodes
            return self.router.birdc("show", "protocols").count("Established") == len(nodes) and self.next_hops() == nodes

        self.cluster.wait_for(converged, 60, "a BGP session and a route for each node", interval=0.2)

    def serve_by_bgp(self):
        self.console.step("Reach a Service by BGP, through a router that runs BIRD")
        self.gateway.ns.sysctls({"net.ipv4.ip_forward": 1})
        self.client.ns.ip(f"route add {ROUTED} via {self.gateway.ip4}")
        self.router.start()
        # A short hold time replaces BFD, with which BIRD 2.0 removes the routes of a restarting speaker.
        peer = {"myASN": MY_ASN, "peerASN": ASN, "peerAddress": self.gateway.ip4, "holdTime": "3s", "enableGracefulRestart": True}
        self.apply(
            resource("IPAddressPool", "routed", addresses=[ROUTED]),
            resource("BGPAdvertisement", "routed", ipAddressPools=["routed"]),
            resource("BGPPeer", "bird", **peer),
        )
        vip = self.expose("web-bgp", f"--load-balancer-ip={ROUTED_VIP}")
        self.wait_sessions()
        self.curl(vip)
        self.console.done(f"The router has a route to {vip} through each of the three nodes.")

    @contextlib.contextmanager
    def requests(self):
        """Sends 20 requests per second to each Service during the block, and then prints the results. Yields the Loads."""
        with contextlib.ExitStack() as stack:
            loads = {name: stack.enter_context(traffic.Load(self.client, [(vip, 80)], rate=20)) for name, vip in self.vips.items()}
            time.sleep(1)
            yield loads.values()
        for name, load in loads.items():
            slowest = max(request.seconds for request in load.requests if request.ok)
            self.console.note(f"{name}: {len(load.requests)} requests, {len(load.failed())} failed, the slowest took {slowest:.2f} s")

    def upgrade(self):
        self.console.step("Upgrade under traffic (to the same build with another tag)")
        with self.requests() as loads, traffic.RouteMonitor(self.gateway, [ROUTED_VIP]) as routes:
            self.kubectl("-n", SYSTEM, "set", "image", "deployment/controller", f"controller={NEW_IMAGE}")
            self.wait_upgraded()
            self.wait_sessions()
        if any(len(hops) < len(self.cluster.nodes) for hops in routes.seen[ROUTED_VIP]):
            raise StepFailed(f"the router removed a route to {ROUTED_VIP} during the upgrade")
        for name, load in zip(self.vips, loads):
            if failed := load.failed():
                raise StepFailed(f"{len(failed)} requests to {name} failed during the upgrade: {failed[0].error}")
        self.console.done("The operator has replaced the speakers, one node at a time, and the router has kept every route.")

    def power_off(self):
        """Powers off the owner of the layer 2 VIP, and returns that node."""
        owner, vip = self.owner(), self.vips["web-arp"]
        mac = owner.mac
        self.console.step(f"{owner.name} loses power")
        with self.requests() as loads, traffic.ArpProbe(self.client, [vip]) as probe:
            died = time.monotonic()
            owner.kill()
            self.cluster.wait_for(lambda: owner not in self.next_hops(), 30, f"the router to remove the route through {owner.name}")
            rerouted = time.monotonic()
            replied = self.cluster.wait_for(lambda: probe.first_reply_after(vip, died, other_than=mac), 30, "an ARP reply from another node")
            time.sleep(3)
            self.console.note(f"{self.owner().name} replies to ARP after {replied - died:.2f} s, "
                              f"and the router removes its route through {owner.name} after {rerouted - died:.2f} s.")
        if any(request.at > max(replied, rerouted) + 1 for load in loads for request in load.failed()):
            raise StepFailed("requests failed after the failover")
        self.console.done("The speakers bypass the dead node's pod, which Kubernetes lists as ready for about 50 s.")
        return owner

    def diagnose(self, dead):
        self.console.step("Ask the kubectl plugin what is wrong")
        # The exit status is 1, because the plugin finds a problem.
        output = self.cluster.kubectl("metallb", "status", check=False)
        self.console.command("kubectl metallb status", output)
        if not any(line.startswith("BAD") and dead.name in line for line in output.splitlines()):
            raise StepFailed(f"the plugin does not report {dead.name}")


def wait_for_interrupt(demo):
    """Prints a command that opens a shell on the client, and waits for Ctrl-C."""
    enter = ["nsenter", f"--net={demo.client.ns.path}"]
    if pathlib.Path("/proc/self/uid_map").read_text().split()[2] == "1":
        enter += [f"--user=/proc/{os.getpid()}/ns/user", "--preserve-credentials"]
    path = ":".join(os.environ["PATH"].split(":")[:2])
    print("\nThe cluster stays up until Ctrl-C. For a shell on the client, with kubectl and the plugin, run in another terminal:")
    print(f"   {shlex.join(enter)} env KUBECONFIG={demo.cluster.kubeconfig} PATH={shlex.quote(path)}:$PATH bash", flush=True)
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


def run_on_loopback(console):
    """Returns the stopped cluster."""
    print("\nNo network namespace can be set up here, so this is the short demo, on the loopback interface.")
    console.step("Start etcd, the API server, the operator, a speaker and the BIRD router")
    with LoopbackCluster() as cluster:
        console.done("All five are the real programs.")
        LoopbackDemo(cluster, console).run()
    print(f"\nFinished in {console.total():.1f} s. Left out: HTTP requests by ARP and BGP, an upgrade under traffic, a node failure and its diagnosis.")
    print("Those steps need network namespaces: start the container with --privileged or, outside a container, use sudo.")
    return cluster


def run_in_namespaces(console, wait):
    """Returns the stopped cluster."""
    console.step("Start a cluster: three nodes, a client and a router, each a network namespace")
    with Cluster(nodes=3, faults=False) as cluster, contextlib.closing(Demo(cluster, console)) as demo:
        console.done("The control plane and kube-proxy are real; a small agent stands in for the kubelet.")
        demo.run()
        print(f"\nFinished in {console.total():.1f} s.", flush=True)
        if wait:
            wait_for_interrupt(demo)
    return cluster


def main():
    parser = argparse.ArgumentParser(prog="hack/demo")
    parser.add_argument("--check", action="store_true", help="do not wait at the end")
    wait = not parser.parse_args().check and sys.stdin.isatty() and sys.stdout.isatty()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    plugin = find_program(build_directory(), "kubectl-metallb")
    os.environ["PATH"] = f"{plugin.parent}:{assets_directory()}:{os.environ['PATH']}"
    try:
        with evidence.Recording("demo"):
            cluster = run_on_loopback(Console()) if netns.is_unavailable() else run_in_namespaces(Console(), wait)
    except (StepFailed, OSError, RuntimeError, AssertionError, ApiError) as error:
        sys.exit(f"hack/demo: FAILED: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    left = leftovers(cluster.state)
    if left:
        sys.exit("hack/demo: FAILED: left behind: " + "; ".join(left))


if __name__ == "__main__":
    main()
