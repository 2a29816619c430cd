# SPDX-License-Identifier: Apache-2.0
"""Whichever list fails, a program names the kind in a warning, and either serves the VIPs or is not ready.

A throttled or hanging list costs 30 s, so all cases of a program run at once. Each is a process in its own network
namespace, behind a proxy that passes reads to the API server and keeps the processes from seeing each other's writes.
"""

import asyncio
import contextlib
import functools
import http.client
import json
import re
import resource
import socket
import threading
from urllib.parse import unquote

import pytest
from aiohttp import web

from tests.cluster import netns, procs
from tests.cluster.faults import status_object
from tests.cluster.images import build_directory, find_program
from tests.cluster.kube import ApiError
from tests.e2e.lab import SYSTEM

FAULTS = {"forbidden": 403, "not served": 404, "throttled": 429, "hanging": None}
CLASS = "example.com/failing-lists"  # The cluster's own programs ignore it.
ETH_P_ARP = 0x806

# The faults with which the program must stay unready. With any other, it must serve.
REQUIRED = set(FAULTS)
OPTIONAL = set()
CONFIGURATION = dict.fromkeys(
    ["ipaddresspools", "l2advertisements", "bgpadvertisements", "bgppeers", "bfdprofiles", "communities"], REQUIRED)
# The operator needs these lists only to install the speakers and the webhooks, so it still allocates IPs without them.
INSTALLATION = [f"{SYSTEM}/configmaps", f"{SYSTEM}/pods", "metallbs", "bgppeers", "secrets", "deployments", "daemonsets",
                "networkpolicies", "serviceaccounts", "clusterrolebindings", "customresourcedefinitions", "validatingwebhookconfigurations"]

# Every list of each program. A key is a resource, or a pattern for the end of a path and its query. The first match counts.
# None marks the lists that the same program's first table covers.
LISTS = {
    "speaker": {
        **CONFIGURATION,
        rf"{SYSTEM}/services": OPTIONAL,  # the canary's
        r"nodes\?labelSelector": OPTIONAL,
        r"nodes\?fieldSelector=metadata.name!": REQUIRED,
        **dict.fromkeys(["services", "endpointslices", "nodes", "pods", "secrets", "configmaps"], REQUIRED),
        **dict.fromkeys(["daemonsets", "servicel2statuses", "servicebgpstatuses", "bgpsessions", "configurationstates"], OPTIONAL),
    },
    "speaker with frr-k8s": {"frrconfigurations": OPTIONAL, ".*": None},
    "operator": {
        "kube-system/pods": REQUIRED - {"forbidden"},  # They name the control plane's VIP.
        "v1/services": REQUIRED,
        **dict.fromkeys(["nodes", "namespaces", "ipaddresspools", "communities"], REQUIRED),
        r"\w+\?fieldSelector=metadata.name=canary": OPTIONAL,
        **dict.fromkeys(INSTALLATION, REQUIRED),
        **dict.fromkeys(["bgpsessions", "configurationstates", "configmaps", "endpointslices", "validatingadmissionpolicybindings",
                         "podmonitors"], OPTIONAL),
    },
    "operator with a Lease and ServiceMonitors": {"leases": OPTIONAL, "servicemonitors": OPTIONAL, ".*": None},
    "webhook server": {
        **CONFIGURATION,
        **dict.fromkeys(["services", "nodes", "namespaces", "secrets"], REQUIRED),
        **dict.fromkeys(["configurationstates", "metallbs"], OPTIONAL),
    },
}


def row_of(program, target):
    """Returns the key in LISTS for a list request, or None."""
    return next((row for row in LISTS[program] if re.search(rf"/{row}(?![\w/])", target)), None)


class Case:
    """One process, whose lists of one row get one fault."""

    def __init__(self, program, row, fault, number):
        self.program, self.row, self.fault = program, row, fault
        self.link, self.ip, self.peer_ip = f"case{number}", f"10.0.{number}.2", f"10.0.{number}.1"
        self.lists, self.failed_resource, self.allocated, self.installed = set(), None, False, False
        self.ns = self.process = self.arp = None

    def start(self, stack, proxy, argv, directory):
        self.ns = stack.enter_context(contextlib.closing(netns.Netns.create(self.link)))
        proxy.ns.ip(f"link add {self.link} type veth peer name eth0 netns {self.ns.path}",
                    f"address add {self.peer_ip}/24 dev {self.link}", f"link set {self.link} up")
        self.ns.ip(f"address add {self.ip}/24 dev eth0", "link set eth0 up")
        self.arp = stack.enter_context(proxy.ns.call(lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)))
        self.arp.bind((self.link, ETH_P_ARP))
        config = directory / f"{self.link}.json"
        config.write_text(json.dumps({
            "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"http://{self.peer_ip}"}}], "users": [{"name": "test", "user": {}}]}))
        argv = [*argv, f"--kubeconfig={config}", f"--namespace={SYSTEM}", "--port=0"]
        self.process = procs.Process(self.link, argv, self.ns, directory / f"{self.link}.log", {"METALLB_ML_BIND_ADDR": self.ip}).start()
        stack.callback(self.process.kill)

    def is_ready(self):
        """Returns the result of the readiness probe, or None without a response."""
        def get():
            with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", 17472, timeout=5)) as connection:
                connection.request("GET", "/readyz")
                return connection.getresponse().status == 200
            return None

        return self.ns.call(get)

    def replies_to_arp(self, vip):
        """Sends an ARP request, and returns whether an earlier one got a reply."""
        mac, target, replied = self.arp.getsockname()[4], socket.inet_aton(vip), False
        with contextlib.suppress(BlockingIOError):
            while frame := self.arp.recv(100, socket.MSG_DONTWAIT):
                replied |= frame[21] == 2 and frame[28:32] == target
        self.arp.send(b"\xff" * 6 + mac + bytes.fromhex("08060001080006040001") + mac + socket.inet_aton(self.peer_ip) + bytes(6) + target)
        return replied

    def has_warned(self):
        return any('"warn"' in line and f'"{self.failed_resource}"' in line for line in self.process.log.read_text().splitlines())

    def problem(self, vip):
        """Returns what is still wrong, or None."""
        self.process.check()
        if self.row and not self.failed_resource:
            return "the program does not list this"
        if self.row and not self.has_warned():
            return "no warning names the kind"
        unready = self.row and self.fault in LISTS[self.program][self.row]
        if self.program.startswith("operator") and (not unready or self.row in INSTALLATION) and not self.allocated:
            return "no IP is allocated"
        if unready:
            return None if self.is_ready() is False else "it is ready"
        if self.program == "operator" and not self.installed:
            return "the speakers are not installed"
        if self.program.startswith("speaker") and not self.replies_to_arp(vip):
            return "no ARP reply"
        return None if self.program == "speaker with frr-k8s" or self.is_ready() else "it is not ready"


class Proxy:
    """The API server of all cases, which it tells apart by their IPs. Watches stay silent, and writes are only echoed."""

    def __init__(self, api, cases):
        self.cases = {case.ip: case for case in cases}
        self.ns = netns.Netns.create("proxy")
        self._read = functools.cache(functools.partial(self._read_from, api))
        self._closed = threading.Event()
        self._thread = threading.Thread(target=asyncio.run, args=[self._serve(self.ns.call(lambda: socket.create_server(("", 80))))])
        self._thread.start()

    def close(self):
        self._closed.set()
        self._thread.join()
        self.ns.close()

    async def _serve(self, listener):
        server = await asyncio.get_running_loop().create_server(web.Server(self._handle, access_log=None), sock=listener, backlog=4096)
        await asyncio.to_thread(self._closed.wait)
        server.close()
        while tasks := asyncio.all_tasks() - {asyncio.current_task()}:  # A queued request still starts a task.
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    @staticmethod
    def _read_from(api, target):
        try:
            return 200, json.dumps(api.request("GET", target))
        except ApiError as error:
            return error.status, json.dumps(status_object(error.status))

    async def _handle(self, request):
        case, target = self.cases[request.remote], unquote(request.raw_path)
        if request.method != "GET":
            body = await request.text()
            case.allocated |= request.path.endswith("/services/pending/status") and '"ip"' in body
            case.installed |= request.path.endswith("/daemonsets/speaker") and CLASS in body
            obj = json.loads(body) if body.startswith("{") else {}
            obj.setdefault("metadata", {})["resourceVersion"] = "1"
            return web.json_response(obj)
        if "watch" in request.query:
            response = web.StreamResponse()
            with contextlib.suppress(ConnectionResetError):  # The case has ended.
                await response.prepare(request)
            return await asyncio.sleep(int(request.query["timeoutSeconds"]), response)
        if "/leases/" in request.path:  # Each operator creates the Lease and leads.
            return web.json_response(status_object(404), status=404)
        if "limit" in request.query:
            case.lists.add(target)
            if case.row and row_of(case.program, target) == case.row:
                case.failed_resource = request.path.rpartition("/")[2]
                if not (status := FAULTS[case.fault]):
                    await asyncio.Future()
                return web.json_response(status_object(status), status=status, headers={"Retry-After": "1"} if status == 429 else {})
        status, text = self._read(request.raw_path)
        return web.json_response(text=text, status=status)


def command(program, lab, directory):
    """Returns the program's command line, with every feature that lists something."""
    (directory / "secretkey").write_text("0123456789abcdef")
    speaker = [find_program(build_directory(), "speaker"), f"--lb-class={CLASS}", f"--node-name={lab.cluster.nodes[0].name}",
               "--pod-name=alone", "--ml-labels=app=alone", f"--ml-secret-key-path={directory}", "--canary-service=canary"]
    operator = [find_program(build_directory(), "operator"), "--webhook-deployment=webhook-server"]
    leader = [*operator, f"--lb-class={CLASS}", "--deployment=controller", "--speaker-image=speaker", "--ml-secret-name=memberlist"]
    return {
        "speaker": speaker,
        "speaker with frr-k8s": ["env", "METALLB_BGP_TYPE=frr-k8s", *speaker],
        # The proxy could be too slow to renew a hundred Leases in time.
        "operator": [*leader, "--leader-elect=false", "--mark-pods-not-ready", "--deploy-podmonitors"],
        "operator with a Lease and ServiceMonitors": [*leader, "--deploy-servicemonitors"],
        "webhook server": [*operator, "--webhook-mode=onlywebhook"],
    }[program]


@pytest.fixture(name="vip")
def vip_fixture(lab):
    """The VIP of a Service with an endpoint. Another Service waits for its IP."""
    vip = lab.cluster.plan.pool4().partition("-")[0]
    lab.pool()
    lab.l2()
    lab.backend("web", replicas=1)
    lab.service("pending", loadBalancerClass=CLASS)
    lab.service("web", loadBalancerClass=CLASS)
    lab.api.patch("Service", "web", {"status": {"loadBalancer": {"ingress": [{"ip": vip}]}}}, lab.namespace, "status")
    lab.wait_served(vip)
    return vip


@pytest.mark.parametrize("program", LISTS)
@pytest.mark.cpu_hog
def test_no_list_causes_a_silent_wait(lab, vip, program, tmp_path):
    faults = [(row, fault) for row, unready in LISTS[program].items() if unready is not None for fault in FAULTS]
    cases = [Case(program, row, fault, number) for number, (row, fault) in enumerate([(None, None), *faults])]
    problems = dict.fromkeys(cases)

    def all_are_right():
        for case in list(problems):
            problems[case] = case.problem(vip)
            if not problems[case]:
                del problems[case]
        return not problems

    with contextlib.ExitStack() as stack:
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)  # Each list and watch has its own connection.
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        proxy = stack.enter_context(contextlib.closing(Proxy(lab.api, cases)))
        argv = command(program, lab, tmp_path)
        for case in cases:
            case.start(stack, proxy, argv, tmp_path)
        with contextlib.suppress(TimeoutError):
            lab.cluster.wait_for(all_are_right, 60, "all cases", 1)
    assert not [target for target in cases[0].lists if not row_of(program, target)], "LISTS lacks these lists"
    assert not problems, "\n".join(f"{case.row}, {case.fault}: {text}; see {case.process.log}" for case, text in problems.items())
