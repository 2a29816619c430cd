# SPDX-License-Identifier: Apache-2.0
"""Runs on each node, and writes the exit journal of our containers; see tests/support/crashes.py.

It follows containerd's events, because the API server shows neither the exits of a deleted pod nor those during an outage.
It also keeps each container's log, which the kubelet deletes with the pod.
"""

import dataclasses
import json
import pathlib
import socket
import subprocess
import time

from tests.support import crashes, evidence

CTR = "ctr", "--namespace", "k8s.io"
LOGS = pathlib.Path("/var/log")


@dataclasses.dataclass
class Container:
    pod: str
    program: str
    log: pathlib.Path


def inspect(container_id):
    """Returns a Container that has just started, or None if it does not run one of our programs."""
    info = json.loads(subprocess.check_output([*CTR, "containers", "info", container_id]))
    program = info["Spec"]["process"]["args"][0]
    if not crashes.is_daemon(program):
        return None
    namespace, pod, uid = (info["Labels"][f"io.kubernetes.pod.{key}"] for key in ("namespace", "name", "uid"))
    directory = pathlib.Path(f"{namespace}_{pod}_{uid}", info["Labels"]["io.kubernetes.container.name"])
    log = max((LOGS / "pods" / directory).glob("*.log"), key=lambda path: int(path.stem))
    kept = LOGS / "kept" / directory / f"{log.stem}-{container_id[:8]}.log"
    kept.parent.mkdir(parents=True, exist_ok=True)
    kept.hardlink_to(log)
    return Container(pod, pathlib.Path(program).name, kept)


def exit_of(container, event):
    node = socket.gethostname()
    requested = rf'StopContainer for \"{event["container_id"]}' in (LOGS / "containerd.log").read_text(errors="replace")
    return crashes.Exit(f"{container.program} in pod {container.pod} on {node}", event.get("exit_status", 0), f"{node}/{event['pid']}",
                        container.pod, requested, log=evidence.tail(container.log))


def main():
    running, stopped = {}, {}
    events = subprocess.Popen([*CTR, "events"], stdout=subprocess.PIPE, text=True)
    for line in events.stdout:
        head, brace, body = line.partition("{")
        topic, event = head.split()[-1], json.loads(brace + body or "{}")
        if topic == "/tasks/start" and (container := inspect(event["container_id"])):
            running[event["container_id"]] = container
            # The kubelet restarts a container that it has stopped only after a failure, such as that of a liveness probe.
            if ended := stopped.pop(container.log.parent, None):
                dataclasses.replace(ended, requested=False, cause="and was restarted by the kubelet").append_to(LOGS)
        elif topic == "/tasks/exit" and (container := running.pop(event["id"], None)):
            ended = exit_of(container, event)
            ended.append_to(LOGS)
            if ended.requested:
                stopped[container.log.parent] = ended
    time.sleep(1)  # A power-off kills containerd just before this process.
    raise RuntimeError("containerd has closed the event stream")


if __name__ == "__main__":
    main()
