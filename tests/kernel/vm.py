# SPDX-License-Identifier: Apache-2.0
"""A QEMU virtual machine that boots a Debian kernel and runs shell commands. An amd64 guest uses the host's programs."""

import contextlib
import lzma
import os
import pathlib
import platform
import re
import shutil
import signal
import socket
import tempfile
import time

from tests.cluster import procs, traffic
from tests.kernel.debian import output

QEMU = {"amd64": "qemu-system-x86_64", "arm64": "qemu-system-aarch64"}
CONSOLE = {"amd64": "ttyS0", "arm64": "ttyAMA0"}
BOOT_MODULES = "virtio_pci", "virtio_net", "virtio_console", "virtio_rng", "9pnet_virtio", "9p", "overlay"
# The options from mitigations=off onward only speed up the emulated guest.
KERNEL_OPTIONS = (
    "loglevel=4 panic=-1 bonding.max_bonds=0 "
    "mitigations=off tsc=reliable no_timer_check cryptomgr.notests init_on_alloc=0"
)
TIMEOUT_S = 600  # timeout for any operation in the guest, where emulated programs run about 35 times slower


def unavailable():
    """Returns why this machine cannot run the virtual machine, or None."""
    if platform.machine() != "x86_64":
        return "the virtual machine runs the host's programs and is x86-64 only"
    if not os.access("/dev/net/tun", os.W_OK):
        return "/dev/net/tun is not available"
    missing = [name for name in (*QEMU.values(), "apt-get", "busybox", "depmod", "ipset", "ipvsadm") if not shutil.which(name)]
    return f"{', '.join(missing)} not installed (hack/deps full)" if missing else None


def _machine(arch):
    """Selects QEMU's CPU and accelerator. KVM needs hardware support: a paravirtualized /dev/kvm (PVM) creates a machine but
    cannot boot a stock kernel.
    """
    if arch == "arm64":
        return ["-machine", "virt", "-cpu", "cortex-a57"]
    hardware = {"vmx", "svm"} & set(pathlib.Path("/proc/cpuinfo").read_text().split())
    return [*(["-accel", "kvm"] if hardware else []), "-accel", "tcg", "-cpu", "Westmere"]


def _write_initrd(path, root, version, busybox):
    listing = output("modprobe", "-d", root, "-S", version, "-a", "--show-depends", *BOOT_MODULES)
    with tempfile.TemporaryDirectory() as work:
        for number, module in enumerate(dict.fromkeys(re.findall(r"^insmod (\S+)", listing, re.M))):
            data = pathlib.Path(module).read_bytes()
            pathlib.Path(work, f"{number:02}.ko").write_bytes(lzma.decompress(data) if module.endswith(".xz") else data)
        shutil.copy(busybox, work)
        shutil.copy(pathlib.Path(__file__).with_name("init.sh"), f"{work}/init")
        output("busybox", "cpio", "-o", "-H", "newc", "-F", path, cwd=work, input="\n".join(os.listdir(work)))


class VirtualMachine:
    """A running guest; see boot()."""

    def __init__(self, qemu, control):
        self._qemu = qemu
        self._control = control

    def run(self, *commands):
        """Runs one-line shell commands as root and returns their output. Raises ProcessError if one fails."""
        line = "; ".join(commands)
        self._control.sendall(f"{line}\n".encode())
        reply = b""
        while not re.search(rb"\0\d+\n$", reply):
            try:
                data = self._control.recv(65536)
            except ConnectionResetError:
                data = b""
            if not data:
                raise procs.ProcessError(f"the virtual machine has stopped:\n{self._qemu.tail(40)}")
            reply += data
        output, _, status = reply.decode(errors="replace").rpartition("\0")
        if int(status) != 0:
            raise procs.ProcessError(f"{line}: exit {int(status)}: {output}")
        return output

    def stall(self, seconds):
        """Suspends the guest, including its kernel, as an overloaded hypervisor does. Returns after it resumes."""
        self._qemu.signal(signal.SIGSTOP)
        try:
            time.sleep(seconds)
        finally:
            self._qemu.signal(signal.SIGCONT)


@contextlib.contextmanager
def boot(ns, share, nics, root, options=""):
    """Yields a VirtualMachine, which may still be booting. `root` is from debian.py, and `options` are for the kernel.

    The guest's ethN is connected to tapN in the namespace `ns`, for N below `nics`. Only the guest's writes to the
    directory `share` reach the host.
    """
    (kernel,) = root.glob("boot/vmlinuz-*")
    version = kernel.name.removeprefix("vmlinuz-")
    arch = version.rpartition("-")[2]
    programs = pathlib.Path("/") if arch == "amd64" else root
    _write_initrd(share / "initrd", root, version, programs / "bin/busybox")
    (share / "vm.sock").unlink(missing_ok=True)
    export = "local,security_model=none,multidevs=remap"
    argv = [
        QEMU[arch], *_machine(arch), "-m", "1G", "-nodefaults", "-display", "none", "-no-reboot", "-serial", "stdio",
        "-kernel", kernel, "-initrd", share / "initrd",
        "-append", f'console={CONSOLE[arch]} {KERNEL_OPTIONS} {options} SHARE="{share}"',
        "-virtfs", f"{export},path={programs},mount_tag=host,readonly=on",
        "-virtfs", f"{export},path={root}/lib/modules,mount_tag=modules,readonly=on",
        "-virtfs", f"{export},path={share},mount_tag=share", "-device", "virtio-rng-pci",
        "-chardev", f"socket,id=control,path={share}/vm.sock",
        "-device", "virtio-serial-pci", "-device", "virtserialport,chardev=control",
    ]
    for i in range(nics):
        argv += ["-netdev", f"tap,id=net{i},ifname=tap{i},script=no,downscript=no"]
        argv += ["-device", f"virtio-net-pci,netdev=net{i},romfile="]
    with socket.create_server(str(share / "vm.sock"), family=socket.AF_UNIX) as listener:
        qemu = procs.Process("QEMU", argv, ns=ns, log=share / "console.log").start()
        try:
            procs.wait_until(lambda: qemu.check() or traffic.readable(listener, 0), 60, "QEMU's control connection")
            with listener.accept()[0] as control:
                control.settimeout(TIMEOUT_S)
                yield VirtualMachine(qemu, control)
        finally:
            qemu.kill()
