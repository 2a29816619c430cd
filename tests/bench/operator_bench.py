# SPDX-License-Identifier: Apache-2.0
"""Measures the operator's IP allocation latency on a control plane without nodes.

    python3 -m tests.bench.operator_bench [--singles N] [--runs N]

KUBEBUILDER_ASSETS selects the control plane and METALLB_BUILD the build (default: build/release). Prints one JSON
object per result: {"bench", "metric", "unit", "value", "runs", "min", "max"}.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import ssl
import sys
import threading
import time

from tests.cluster import Cluster, procs
from tests.cluster.images import PROJECT, find_program
from tests.e2e.lab import SYSTEM, ingress_of
from tests.results import print_result


def report(metric, unit, values):
    print_result("operator", metric, unit, values)


class Watcher:
    """Watches Services and records when each gets its first IP.

    Under load, kube-apiserver 1.20.2 stops sending events on an open watch, so a silent watch is reopened at the same
    resourceVersion. The delayed events inflate a result's maximum.
    """

    SILENCE_S = 5

    def __init__(self, cluster, namespace="default"):
        pki, self._plan = cluster.pki, cluster.plan
        self._context = ssl.create_default_context(cafile=pki.path("ca.crt"))
        self._context.load_cert_chain(pki.path("admin.crt"), pki.path("admin.key"))
        self._path = f"/api/v1/namespaces/{namespace}/services"
        self._version = cluster.api.request("GET", self._path, params={"limit": 1})["metadata"]["resourceVersion"]
        self._seen = {}
        self._ended = None
        self._changed = threading.Condition()
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        try:
            while True:
                with contextlib.suppress(TimeoutError):
                    self._read()
        except (OSError, http.client.HTTPException, KeyError, ValueError) as error:
            self._ended = error

    def _read(self):
        host, port = self._plan.control4, self._plan.api_port
        connection = http.client.HTTPSConnection(host, port, context=self._context, timeout=self.SILENCE_S)
        with contextlib.closing(connection):
            connection.request("GET", f"{self._path}?watch=true&resourceVersion={self._version}")
            for line in connection.getresponse():
                now, item = time.monotonic(), json.loads(line)["object"]
                self._version = item["metadata"]["resourceVersion"]
                with self._changed:
                    if ingress_of(item):
                        self._seen.setdefault(item["metadata"]["name"], now)
                        self._changed.notify()

    def reset(self):
        with self._changed:
            self._seen.clear()

    def wait(self, names, timeout=120):
        """Waits until all named Services have an IP and returns the allocation times in order."""
        with self._changed:
            if not self._changed.wait_for(lambda: self._seen.keys() >= set(names), timeout):
                ended = f", and the watch has ended: {self._ended!r}" if self._ended else ""
                raise TimeoutError(f"{len(self._seen)} of {len(names)} Services were seen with an address{ended}")
            return [self._seen[name] for name in names]


class Operator:
    """A standalone operator process. The default kubeconfig is the administrator's."""

    def __init__(self, cluster, kubeconfig=None, flags=(), env=()):
        build = os.environ.get("METALLB_BUILD", pathlib.Path(PROJECT, "build", "release"))
        argv = [find_program(build, "operator"), f"--kubeconfig={kubeconfig or cluster.kubeconfig}", f"--namespace={SYSTEM}"]
        argv += ["--port=0", "--health-probe-port=0", "--webhook-mode=disabled", *flags]
        log = cluster.state / f"operator-{time.monotonic_ns()}.log"
        self.process = procs.Process("operator", argv, log=log, env={**os.environ, **dict(env)}).start()

    def __enter__(self):
        return self

    def __exit__(self, kind, *exc):
        self.process.stop(10)
        if kind:
            print(self.process.tail(100), file=sys.stderr)

    def log_text(self):
        return self.process.log.read_text()


def pool(cluster, addresses="10.200.0.0/16", name="bench"):
    meta = {"name": name, "namespace": SYSTEM}
    spec = {"addresses": [addresses]}
    cluster.api.create({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": meta, "spec": spec})


def service(name):
    spec = {"type": "LoadBalancer", "ports": [{"port": 80}], "selector": {"app": name}}
    spec["allocateLoadBalancerNodePorts"] = False
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def make_services(cluster, names, make=service):
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        list(threads.map(lambda name: cluster.api.create(make(name)), names))


def delete_services(cluster):
    names = [item["metadata"]["name"] for item in cluster.api.list("Service", "default")]
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        list(threads.map(lambda n: n == "kubernetes" or cluster.api.delete("Service", n, "default"), names))


def percentiles(what, durations):
    durations = sorted(value * 1000 for value in durations)
    count = len(durations)
    report(f"{what}, p50 of {count}", "ms", [durations[count // 2]])
    report(f"{what}, p99 of {count}", "ms", [durations[count * 99 // 100]])


def bench_single(cluster, watcher, count):
    """Measures the time from the create request to the watch event with the Service's IP."""
    durations = []
    with Operator(cluster):
        make_services(cluster, ["warm"])
        watcher.wait(["warm"])
        for number in range(count):
            watcher.reset()
            start = time.monotonic()
            cluster.api.create(service(f"one{number}"))
            durations.append(watcher.wait([f"one{number}"])[0] - start)
    percentiles("allocation latency", durations)
    delete_services(cluster)


def bench_killed(cluster, watcher, runs):
    """Measures the time from a restart after SIGKILL, in the same pod, to the allocation for a pending Service."""
    pod = {"METALLB_POD_NAME": "controller-0", "METALLB_POD_UID": "11111111-2222-3333-4444-555555555555"}
    durations = []
    for number in range(runs):
        watcher.reset()
        with Operator(cluster, env=pod) as operator:
            make_services(cluster, [f"before{number}"])
            watcher.wait([f"before{number}"])
            operator.process.kill()
        make_services(cluster, [f"after{number}"])
        start = time.monotonic()
        with Operator(cluster, env=pod):
            durations.append(watcher.wait([f"after{number}"])[0] - start)
    report("restart after SIGKILL to first allocation", "s", durations)
    delete_services(cluster)


def bench_baseline(cluster, watcher, count):
    """Measures the baseline without an operator: the client writes the status itself."""
    durations = []
    for number in range(count):
        watcher.reset()
        name = f"floor{number}"
        start = time.monotonic()
        cluster.api.create(service(name))
        status = {"status": {"loadBalancer": {"ingress": [{"ip": "10.200.0.1"}]}}}
        cluster.api.patch("Service", name, status, "default", "status")
        durations.append(watcher.wait([name])[0] - start)
    percentiles("baseline (client writes the status)", durations)
    delete_services(cluster)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--singles", type=int, default=200)
    parser.add_argument("--runs", type=int, default=3)
    args = parser.parse_args()
    with Cluster(nodes=0, faults=False, images={}) as cluster:
        cluster.kubectl("apply", "-k", pathlib.Path(PROJECT, "crds"))
        cluster.kubectl("create", "namespace", SYSTEM)
        cluster.wait_for(lambda: cluster.api.list("IPAddressPool") is not None, 10, "the CRDs to be served")
        pool(cluster)
        watcher = Watcher(cluster)
        bench_baseline(cluster, watcher, args.singles)
        bench_single(cluster, watcher, args.singles)
        bench_killed(cluster, watcher, args.runs)


if __name__ == "__main__":
    main()
