# SPDX-License-Identifier: Apache-2.0
"""A new speaker whose host ports are still held, as by MetalLB's exiting speaker. The speaker runs without an API server."""

import contextlib
import re
import socket

import pytest

from tests.cluster import netns, pki, procs
from tests.cluster.images import build_directory, find_program
from tests.support import crashes

PORTS = [(7946, socket.SOCK_DGRAM), (7946, socket.SOCK_STREAM), (9120, socket.SOCK_STREAM), (17472, socket.SOCK_STREAM)]


@contextlib.contextmanager
def blocked_speaker(directory, port, kind):
    """Yields a speaker that has started, and the socket that holds its port."""
    certificates = pki.Pki(directory / "pki")
    certificates.issue("admin", "admin")
    certificates.kubeconfig(directory / "kubeconfig", "https://127.0.0.1:6443", "admin")
    argv = [find_program(build_directory(), "speaker"), f"--kubeconfig={directory}/kubeconfig", "--namespace=metallb-system", "--node-name=node",
            "--ml-labels=component=speaker", "--ml-bindaddr=127.0.0.1"]
    with contextlib.closing(netns.Netns.create("node")) as ns, ns.call(lambda: socket.socket(type=kind)) as holder:
        holder.bind(("", port))
        if kind == socket.SOCK_STREAM:
            holder.listen()
        speaker = procs.Process("speaker", argv, ns=ns, log=directory / "speaker.log").start()
        try:
            procs.wait_until(lambda: "waiting for a port" in speaker.tail() or not speaker.alive(), 30, "the speaker to find the port")
            yield speaker, holder
        finally:
            speaker.kill()


@pytest.mark.parametrize("port, kind", PORTS)
def test_waits_for_a_port(tmp_path, port, kind):
    with blocked_speaker(tmp_path, port, kind) as (speaker, holder):
        holder.close()

        def is_healthy():
            speaker.check()
            return speaker.ns.run(["curl", "-sfm1", "http://127.0.0.1:17472/healthz"], check=False).returncode == 0

        procs.wait_until(is_healthy, 30, "the speaker to run")


@pytest.mark.parametrize("port, kind", PORTS[1:])
def test_names_a_port_that_stays_in_use(tmp_path, port, kind):
    with blocked_speaker(tmp_path, port, kind) as (speaker, _):
        crashes.expect(speaker.pid, 1)
        procs.wait_until(lambda: not speaker.alive(), 30, "the speaker to exit")
        assert re.search(f"port {port}\\b.*: Address already in use", speaker.tail())


def test_stops_while_it_waits(tmp_path):
    with blocked_speaker(tmp_path, *PORTS[1]) as (speaker, _):
        speaker.stop(grace=30)
        assert '"stopping"' in speaker.tail() and "failed to start" not in speaker.tail()
