# SPDX-License-Identifier: Apache-2.0
"""Network namespaces, links between them, and commands inside them.

Namespaces are anonymous and held by a file descriptor, so the kernel removes them and their links when the last user
exits. Commands enter with `nsenter --net=/proc/PID/fd/N`. Requires CAP_SYS_ADMIN and CAP_NET_ADMIN.
"""

import ctypes
import os
import subprocess
import threading
import unittest
from errno import EPERM

from . import procs

CLONE_NEWNET = 0x40000000
REQUIREMENT = "network namespaces require root and, in a container, --privileged"

_libc = ctypes.CDLL(None, use_errno=True)


class NetnsError(RuntimeError):
    """A namespace operation failed. The message has the command and its error."""


def is_unavailable():
    """Returns whether `isolated` in hack/lib.sh has found that network namespaces cannot be created or configured."""
    return "METALLB_NO_NAMESPACES" in os.environ


def _check(result, what):
    if result != 0:
        errno = ctypes.get_errno()
        raise NetnsError(f"{what}: {os.strerror(errno)}")


def _in_thread(function):
    """Runs `function` in a new thread, whose namespace it may change, and returns its result."""
    outcome = {}

    def body():
        try:
            outcome["value"] = function()
        except BaseException as error:  # re-raised in the caller's thread
            outcome["error"] = error

    thread = threading.Thread(target=body)
    thread.start()
    thread.join()
    if "error" in outcome:
        raise outcome["error"]
    return outcome["value"]


class Netns:
    """A network namespace. `name` is only used in messages."""

    def __init__(self, name, fd):
        self.name = name
        self._fd = fd

    @classmethod
    def create(cls, name):
        """Without the permission to create a namespace, the calling test is listed as not run."""

        def body():
            if is_unavailable():
                raise unittest.SkipTest(REQUIREMENT)
            result = _libc.unshare(CLONE_NEWNET)
            if result != 0 and ctypes.get_errno() == EPERM:
                raise unittest.SkipTest(REQUIREMENT)
            _check(result, f"unshare(CLONE_NEWNET) for {name}")
            return os.open("/proc/thread-self/ns/net", os.O_RDONLY | os.O_CLOEXEC)

        ns = cls(name, _in_thread(body))
        ns.ip("link set lo up")
        return ns

    @classmethod
    def current(cls, name="host"):
        return cls(name, os.open("/proc/self/ns/net", os.O_RDONLY | os.O_CLOEXEC))

    @property
    def path(self):
        """A path through which other processes can enter the namespace while this process lives."""
        return f"/proc/{os.getpid()}/fd/{self._fd}"

    def enter(self):
        """Moves the calling thread into this namespace permanently."""
        _check(_libc.setns(self._fd, CLONE_NEWNET), f"setns to {self.name}")

    def call(self, function):
        """Runs function in a thread inside this namespace and returns its value."""

        def body():
            self.enter()
            return function()

        return _in_thread(body)

    def prefix(self):
        """Returns the command prefix that enters this namespace."""
        return ["nsenter", f"--net={self.path}", "--"]

    def run(self, argv, check=True, timeout=60, **kwargs):
        """Calls subprocess.run() in this namespace, capturing text output by default."""
        kwargs.setdefault("capture_output", True)
        kwargs.setdefault("text", True)
        kwargs["env"] = procs.environment(kwargs.get("env"))
        result = subprocess.run(self.prefix() + list(argv), timeout=timeout, check=False, **kwargs)
        if check and result.returncode != 0:
            raise NetnsError(
                f"{self.name}: {' '.join(argv)}: exit {result.returncode}: "
                f"{(result.stderr or '').strip() or (result.stdout or '').strip()}"
            )
        return result

    def ip(self, *commands):
        """Runs ip(8) commands, one per string, in batch mode. Commands that begin with -6 run last, in a second batch."""
        plain = [command for command in commands if not command.startswith("-6 ")]
        ipv6 = [command[3:] for command in commands if command.startswith("-6 ")]
        for options, lines in ([], plain), (["-6"], ipv6):
            if lines:
                self.run(["ip", *options, "-batch", "-"], input="\n".join(lines) + "\n")

    def link_local(self, ifname):
        """The interface's link-local address."""
        text = self.run(["ip", "-6", "-br", "address", "show", "dev", ifname, "scope", "link"]).stdout
        return next(word for word in text.split() if word.startswith("fe80")).split("/")[0]

    def sysctl(self, **settings):
        """Sets net.* keys; `__` stands for the dot: net__ipv4__ip_forward=1."""
        self.sysctls({key.replace("__", "."): value for key, value in settings.items()})

    def sysctls(self, settings):
        def body():
            for key, value in settings.items():
                with open("/proc/sys/" + key.replace(".", "/"), "w", encoding="ascii") as file:
                    file.write(str(value))

        self.call(body)

    def close(self):
        if self._fd is not None:
            os.close(self._fd)
            self._fd = None


class Bridge:
    """A switch in its own namespace, to which other namespaces connect."""

    def __init__(self, name, mac_prefix):
        self.ns = Netns.create(name)
        self.ns.ip(
            "link add br0 type bridge forward_delay 0 mcast_snooping 0",
            "link set br0 up",
        )
        self._mac_prefix = mac_prefix
        self._ports = 0

    def plug(self, ns, ifname="eth0", addresses=(), mac=None):
        """Gives ns an interface on this bridge; returns the name of the bridge's port."""
        self._ports += 1
        port = f"port{self._ports}"
        mac = mac or f"{self._mac_prefix}:{self._ports >> 8:02x}:{self._ports & 255:02x}"
        self.ns.ip(f"link add {port} type veth peer name {ifname} address {mac} netns {ns.path}")
        self.ns.ip(f"link set {port} master br0", f"link set {port} up")
        # Skip DAD so that the addresses are usable immediately.
        ns.ip(
            *(f"address add {address} dev {ifname} nodad" for address in addresses if ":" in address),
            *(f"address add {address} dev {ifname}" for address in addresses if ":" not in address),
            f"link set {ifname} up",
        )
        return port

    def port_set(self, port, up):
        """Sets a port up or down. The attached host sees the carrier change."""
        self.ns.ip(f"link set {port} {'up' if up else 'down'}")

    def port_block(self, port, blocked):
        """Blocks all traffic on a port without dropping the carrier."""
        self.ns.run(["bridge", "link", "set", "dev", port, "state", "0" if blocked else "3"])

    def port_isolate(self, port, isolated):
        """Sets port isolation. Isolated ports cannot reach each other."""
        self.ns.run(["bridge", "link", "set", "dev", port, "isolated", "on" if isolated else "off"])

    def unplug(self, port):
        self.ns.ip(f"link delete {port}")

    def close(self):
        self.ns.close()
