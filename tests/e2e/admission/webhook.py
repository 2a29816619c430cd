# SPDX-License-Identifier: Apache-2.0
"""Helpers for the webhook tests."""

import pathlib
import subprocess
import threading
import time

from tests.cluster.cluster import APPLY
from tests.cluster.images import PROJECT

CONFIGURATION = "metallb-webhook-configuration"


def kubectl_try(cluster, *args, stdin=None):
    """Runs kubectl. Returns the exit status and the combined output."""
    argv = [cluster.kubectl_path, *map(str, args)]
    result = subprocess.run(
        argv, input=stdin, text=True, capture_output=True, timeout=60, env=cluster.kubectl_env(), check=False
    )
    return result.returncode, result.stderr + result.stdout


def apply_try(cluster, text, *args):
    return kubectl_try(cluster, *APPLY, *args, stdin=text)


def policies(cluster):
    configuration = cluster.get("ValidatingWebhookConfiguration", CONFIGURATION) or {}
    return [item["failurePolicy"] for item in configuration.get("webhooks", [])]


def is_registered(cluster):
    """Returns whether validation fails closed."""
    return "Fail" in policies(cluster)


def wait_registered(cluster, timeout=60):
    cluster.wait_for(lambda: is_registered(cluster), timeout, "the webhooks registered")


class ApplyLoop:
    """Applies a changing IPAddressPool in a background loop and records failures."""

    def __init__(self, cluster, name="looped"):
        self.cluster, self.name = cluster, name
        self.count, self.failures = 0, []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exc):
        self._stop.set()
        self._thread.join()
        self.cluster.api.delete("IPAddressPool", self.name, "metallb-system")

    def _run(self):
        while not self._stop.is_set():
            text = (
                "apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\n"
                f"metadata: {{name: {self.name}, namespace: metallb-system}}\n"
                f"spec: {{addresses: [198.18.{self.count % 250}.0/24]}}\n"
            )
            code, output = apply_try(self.cluster, text)
            self.count += 1
            if code != 0:
                self.failures.append(f"apply {self.count}: {output.strip()}")

    def run_for(self, count, timeout=60):
        """Waits until the loop has run `kubectl apply` at least `count` more times."""
        until, limit = self.count + count, time.monotonic() + timeout
        while self.count < until:
            assert time.monotonic() < limit, f"only {self.count} applies in {timeout} s"
            time.sleep(0.05)


DEFAULT = pathlib.Path(PROJECT, "config", "default")
