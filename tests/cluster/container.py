# SPDX-License-Identifier: Apache-2.0
"""One container of a pod: process, restarts, probes and status."""

import asyncio
import contextlib
import datetime
import json
import logging
import os
import pathlib
import signal
import sys
import time

from tests.support import crashes, evidence

from . import fields, probes, procs

LOG = logging.getLogger("container")
LAUNCHER = pathlib.Path(__file__).with_name("launch.py")
# The default capabilities of container runtimes.
DEFAULT_CAPABILITIES = (
    "CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT "
    "MKNOD AUDIT_WRITE SETFCAP"
).split()
BACKOFF_FIRST_S, BACKOFF_MAX_S, BACKOFF_RESET_S = 1.0, 30.0, 60.0
LOG_END_S = 1.0


def timestamp():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def capabilities(context):
    """Returns the capabilities of a container: the defaults, adjusted by its securityContext `context`."""
    from .launch import CAPABILITIES

    requested = context.get("capabilities") or {}
    add = {name.upper().removeprefix("CAP_") for name in requested.get("add") or []}
    drop = {name.upper().removeprefix("CAP_") for name in requested.get("drop") or []}
    if context.get("privileged") or "ALL" in add:
        return list(CAPABILITIES)
    base = set() if "ALL" in drop else set(DEFAULT_CAPABILITIES) - drop
    return sorted(base | add)


class Container:
    """Runs and restarts one container. Calls on_change() of the Pod `owner` after every state change."""

    def __init__(self, owner, spec, is_init):
        self.owner = owner
        self.spec = spec
        self.name = spec["name"]
        self.is_init = is_init
        self.restarts = 0
        self.ready = False
        self.started = False
        self.state = {"waiting": {"reason": "ContainerCreating"}}
        self.last_state = {}
        self.pid = None
        self.has_sanitizers = False
        self.log_reader = None
        self._process = None
        self._stopping = False
        self._replaced = False  # by another image
        self._failed_probe = ""
        self._suspended = False  # by a test, which therefore expects the probes to fail
        self._probe_tasks = []
        self._task = None
        self._ended = asyncio.Event()

    def start(self):
        self._task = asyncio.create_task(self._run())

    def set_image(self, image):
        """Restarts the container if the image has changed."""
        if image != self.spec["image"]:
            self.spec = {**self.spec, "image": image}
            self._replaced = True
            asyncio.create_task(self._terminate(self.owner.grace()))

    async def wait(self):
        """Waits until the container has terminated and will not be restarted."""
        await self._task

    @property
    def exit_code(self):
        return self.state.get("terminated", {}).get("exitCode")

    def _set_state(self, kind, **details):
        if "terminated" in self.state:
            self.last_state = self.state
        self.state = {kind: details}
        self.owner.on_change()

    async def _run(self):
        backoff = BACKOFF_FIRST_S
        while not self._stopping:
            start = time.monotonic()
            try:
                spec = self._launch_spec()
                await self._spawn(spec)
            except fields.FieldError as error:
                self._set_state("waiting", reason="CreateContainerConfigError", message=str(error))
                await asyncio.sleep(1)
                continue
            except LookupError as error:
                self._set_state("waiting", reason="ErrImagePull", message=str(error))
                await asyncio.sleep(2)
                continue
            self.has_sanitizers = "ASAN_OPTIONS" in spec["env"]
            code = await self._supervise(spec["argv"][0])
            if self._stopping or not self._should_restart(code):
                return
            if time.monotonic() - start > BACKOFF_RESET_S:
                backoff = BACKOFF_FIRST_S
            terminated = self.state
            await asyncio.sleep(0.05)
            self._set_state("waiting", reason="CrashLoopBackOff", message=f"back-off {backoff:g}s restarting")
            self.last_state = terminated
            await asyncio.sleep(backoff)
            backoff = min(backoff * 2, BACKOFF_MAX_S)
            self.restarts += 1

    def _should_restart(self, code):
        policy = self.owner.pod["spec"].get("restartPolicy", "Always")
        if self.is_init:
            return code != 0 and policy != "Never"
        return policy == "Always" or (policy == "OnFailure" and code != 0)

    def _launch_spec(self):
        pod = self.owner.pod
        image = self.owner.agent.image(self.spec["image"])
        base = procs.environment({"PATH": fields.DEFAULT_PATH, "HOSTNAME": self.owner.hostname(), "HOME": "/"})
        env = self.owner.environment({**base, **image.get("env", {})}).build(self.spec)
        command = self.spec.get("command") or image.get("entrypoint") or []
        arguments = self.spec.get("args") or ([] if self.spec.get("command") else image.get("cmd") or [])
        argv = [fields.expand(word, env) for word in [*command, *arguments]]
        if not argv:
            raise LookupError(f"image {self.spec['image']} has no command, and the container names none")
        context = {**(pod["spec"].get("securityContext") or {}), **(self.spec.get("securityContext") or {})}
        groups = list(context.get("supplementalGroups") or [])
        if context.get("fsGroup") is not None:
            groups.append(context["fsGroup"])
        uid = context.get("runAsUser")
        uid = image.get("user", 0) if uid is None else uid
        if context.get("runAsNonRoot") and uid == 0:
            raise fields.FieldError("container has runAsNonRoot and image will run as root")
        return {
            "root": str(self.owner.root_directory()),
            "rootfs": image.get("rootfs"),
            "files": image.get("files", {}),
            "bootId": str(self.owner.agent.boot_id_file),
            "volumes": [*self.owner.volumes.mounts(self.spec),
                        *({"source": path, "target": path, "readOnly": False} for path in image.get("shared", []))],
            "argv": argv,
            "env": env,
            "cwd": self.spec.get("workingDir") or "/",
            "uid": uid,
            "gid": context.get("runAsGroup") or 0,
            "groups": groups,
            "capabilities": capabilities(context),
            "noNewPrivileges": context.get("allowPrivilegeEscalation") is False,
            "readOnlyRoot": bool(context.get("readOnlyRootFilesystem")),
            "netns": self.owner.netns_path(),
            "hostname": self.owner.hostname(),
        }

    async def _spawn(self, spec):
        path = self.owner.directory / f"{self.name}.json"
        path.write_text(json.dumps(spec), encoding="utf-8")
        read_fd, write_fd = os.pipe()
        log = await self._start_log()
        try:
            self._process = await asyncio.create_subprocess_exec(
                *[sys.executable, "-I", "-S", str(LAUNCHER), str(path), str(write_fd)],
                stdin=asyncio.subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                process_group=0,
                pass_fds=[write_fd],
            )
        finally:
            os.close(write_fd)
            os.close(log)
        try:
            with open(read_fd, "rb") as pipe:
                launch_error = await asyncio.to_thread(pipe.read)
        except asyncio.CancelledError:  # the pod is terminating, and stop() does not know the PID yet
            self.pid = self._process.pid
            self._signal_group(signal.SIGKILL)
            raise
        if launch_error:
            await self._process.wait()
            raise fields.FieldError(f"cannot start {spec['argv'][0]}: {launch_error.decode()}")
        self.pid = self._process.pid
        self._set_state("running", startedAt=timestamp())

    async def _start_log(self):
        """Starts a process that copies a pipe to the container's log file, and returns the pipe's write end."""
        read_fd, write_fd = os.pipe()
        try:
            with open(self.log_path(), "ab") as log:
                self.log_reader = await asyncio.create_subprocess_exec(
                    "cat", stdin=read_fd, stdout=log, process_group=0
                )
        except OSError:
            os.close(write_fd)
            raise
        finally:
            os.close(read_fd)
        return write_fd

    async def _flush_log(self):
        """Waits for the log to be flushed. Times out if the reader is stopped or the pipe has another writer."""
        try:
            await asyncio.wait_for(self.log_reader.wait(), LOG_END_S)
        except asyncio.TimeoutError:
            LOG.info("%s/%s: timed out flushing the log", self.owner.name, self.name)

    def log_path(self):
        return self.owner.log_directory / f"{self.name}.log"

    async def _supervise(self, program):
        """Runs the probes until the process exits, and returns the container's exit code."""
        start = timestamp()
        self._ended.clear()
        self._failed_probe, self._suspended, self._replaced = "", False, False
        foreign = self.owner.agent.image(self.spec["image"]).get("foreign")
        self._start_probes()
        code = await self._process.wait()
        for task in self._probe_tasks:
            task.cancel()
        self._signal_group(signal.SIGKILL)
        self.pid = None
        self.ready = self.started = False
        requested = self._stopping or self._suspended or self._replaced
        try:
            await self._flush_log()
        finally:  # stop() cancels this task
            if crashes.is_daemon(program) and not foreign:
                self._journal(program, crashes.status_of(code), requested)
        details = {"exitCode": crashes.status_of(code), "startedAt": start, "finishedAt": timestamp()}
        details["reason"] = "Completed" if code == 0 else "Error"
        if code < 0:
            details["signal"] = -code
        self._set_state("terminated", **details)
        self._ended.set()
        return details["exitCode"]

    def _journal(self, program, status, requested):
        agent, pod = self.owner.agent, self.owner.pod["metadata"]["name"]
        name = f"{os.path.basename(program)} in pod {pod} on {agent.node['name']}"
        crashes.Exit(name, status, str(self._process.pid), pod, requested, self._failed_probe, evidence.tail(self.log_path())).append_to(agent.state)

    def _start_probes(self):
        prober = probes.Prober(self.spec, self.owner.pod_ip(), self.owner.agent.session, self.run_inside)
        self._probe_tasks = []
        startup = self.spec.get("startupProbe")
        if startup:
            self._probe(prober, startup, lambda ok, reason: self._on_startup(prober, ok, reason), False)
        else:
            self._on_startup(prober, True, "")

    def _probe(self, prober, probe, on_result, initial, fast_probes=0):
        task = asyncio.create_task(probes.watch(prober, probe, on_result, initial, fast_probes))
        self._probe_tasks.append(task)

    def _on_startup(self, prober, ok, reason):
        if not ok:
            self._unhealthy("Startup", reason)
            return
        self.started = True
        if self.spec.get("readinessProbe"):
            self._probe(prober, self.spec["readinessProbe"], self._on_ready, False, probes.FAST_PROBES)
        else:
            self.ready = True
        if self.spec.get("livenessProbe"):
            self._probe(prober, self.spec["livenessProbe"], self._on_live, True)
        self.owner.on_change()

    def _on_ready(self, ok, reason):
        if ok != self.ready:
            LOG.info("%s/%s ready=%s %s", self.owner.name, self.name, ok, reason)
        self.ready = ok
        self.owner.on_change()

    def _on_live(self, ok, reason):
        if not ok:
            self._unhealthy("Liveness", reason)

    def _unhealthy(self, kind, reason):
        LOG.warning("%s/%s: %s probe failed: %s; restarting it", self.owner.name, self.name, kind, reason)
        self._failed_probe = f"after its {kind.lower()} probe failed: {reason}"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # already exited
            self._suspended |= procs.is_stopped(self.pid)
        asyncio.create_task(self._terminate(self.owner.grace()))

    async def run_inside(self, argv):
        """Runs a command in the container's namespaces; returns its exit code."""
        process = await asyncio.create_subprocess_exec(
            *["nsenter", "-t", str(self.pid), "-m", "-n", "--root", "--wd", "--", *argv],
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.DEVNULL,
        )
        try:
            return await process.wait()
        finally:
            if process.returncode is None:
                process.kill()

    def _signal_group(self, number):
        if self.pid is not None:
            try:
                os.killpg(self.pid, number)
            except ProcessLookupError:
                pass  # already exited

    async def _terminate(self, grace):
        """Sends SIGTERM to the main process, and SIGKILL to the process group after the grace period."""
        if self.pid is None or self._process.returncode is not None:
            return
        self._process.send_signal(signal.SIGTERM)
        try:
            await asyncio.wait_for(asyncio.shield(self._ended.wait()), grace)
        except asyncio.TimeoutError:
            self._signal_group(signal.SIGKILL)

    async def stop(self, grace):
        self._stopping = True
        if self._task is None:
            return
        if self.pid is None:
            self._task.cancel()
        elif hook := (self.spec.get("lifecycle") or {}).get("preStop", {}).get("sleep"):  # the only supported kind of hook
            await asyncio.sleep(min(hook["seconds"], grace))
            grace = max(2, grace - hook["seconds"])
        await self._terminate(grace)
        await asyncio.gather(self._task, return_exceptions=True)

    def status(self):
        """The container's entry in the Pod's containerStatuses."""
        return {
            "name": self.name,
            "image": self.spec["image"],
            "imageID": "local/" + self.spec["image"],
            "containerID": f"process://{self.pid or 0}",
            "ready": self.exit_code == 0 if self.is_init else self.ready,
            "started": self.started,
            "restartCount": self.restarts,
            "state": self.state,
            "lastState": self.last_state,
        }
