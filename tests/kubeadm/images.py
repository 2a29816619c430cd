# SPDX-License-Identifier: Apache-2.0
"""Container images assembled from programs on this machine, because the cluster has no registry.

Besides Kubernetes' own images, every node has:

    busybox:stable   a shell and basic tools
    nginx:stable     not nginx, but tests/cluster/images/backend.py on port 80, under the name that the docs use
    ingress:stable   the same program, stopped with SIGTERM instead of SIGKILL
"""

import hashlib
import io
import json
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile

from tests.cluster.images import PROJECT

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
BIN = "/usr/local/bin"


def _output(*argv, check=True):
    return subprocess.run(argv, capture_output=True, text=True, check=check).stdout


def _programs(*names):
    return {f"{BIN}/{pathlib.Path(name).name}": shutil.which(name) for name in names}


def _libraries(files):
    binaries = [source for path, source in files.items() if path.startswith(BIN) or path.endswith(".so")]
    # ldd fails on a static program, yet some Go programs that it calls static need the dynamic loader. Passing
    # /bin/true as well ensures that the loader is listed.
    return {path: path for path in re.findall(r"(/\S+) \(0x", _output("ldd", "/bin/true", *binaries, check=False))}


def pack(directory, name, files, links=(), **config):
    """Writes the image `name` as a Docker archive in `directory` and returns the archive's path.

    `files` is {path in the image: path here}; their shared libraries are added. `links` holds symbolic links as
    (path, target). `config` holds fields of the OCI image configuration.
    """
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True, format=tarfile.GNU_FORMAT) as archive:
        for path, source in {**_libraries(files), **files}.items():
            archive.add(source, path)
        for path, target in links:
            member = tarfile.TarInfo(path.lstrip("/"))
            member.type, member.linkname = tarfile.SYMTYPE, target
            archive.addfile(member)
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}"]}
    members = {
        "layer.tar": layer.getvalue(),
        "config.json": json.dumps({"architecture": ARCH, "os": "linux", "config": config, "rootfs": rootfs}).encode(),
        "manifest.json": json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode(),
    }
    file = directory / f"{name.rpartition('/')[2]}.tar"
    with tarfile.open(file, "w") as archive:
        for path, data in members.items():
            member = tarfile.TarInfo(path)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return file


def pack_busybox(directory, name, *command):
    """Like pack(), for an image that runs one command of BusyBox."""
    return pack(directory, name, _programs("busybox"), Cmd=[f"{BIN}/busybox", *command])


def pack_python(directory, name, script, files=(), env=(), **config):
    """Like pack(), for an image that runs a Python script, with the modules that the script imports."""
    imports = re.findall(r"^(?:import|from) .*", script.read_text(), re.MULTILINE)
    report = "for m in list(sys.modules.values()): print(getattr(m, '__file__', ''), getattr(m, '__cached__', ''))"
    modules = _output(sys.executable, "-ISc", "\n".join([*imports, "import sys, encodings.idna", report])).split()
    modules.append(f"{sysconfig.get_path('stdlib')}/os.py")  # Python locates its library by this file.
    files = {**dict(files), **{path: path for path in modules if pathlib.Path(path).is_file()}}
    files.update({f"{BIN}/python3": sys.executable, f"/{script.stem}": script})
    return pack(directory, name, files, Entrypoint=["python3", "-S", f"/{script.stem}"],
                Env=[*env, f"PATH={BIN}", f"PYTHONHOME={sys.base_prefix}"], **config)


def _backends(directory):
    return [pack_python(directory, name, PROJECT / "tests/cluster/images/backend.py", env=["PORT=80"], StopSignal=signal)
            for name, signal in (("nginx:stable", "SIGKILL"), ("ingress:stable", "SIGTERM"))]


def for_all_nodes(directory, assets, version):
    """Returns the archives that every node needs."""
    # The name of the sandbox image, and of the setting for it, depends on containerd's version.
    pause = re.search(r"[\w./]+/pause:[\w.]+", _output("containerd", "config", "default"))[0]
    applets = [(f"/bin/{name}", f"{BIN}/busybox") for name in _output("busybox", "--list").split()]
    iptables = [f"{family}tables{suffix}" for family in ("ip", "ip6") for suffix in ("", "-save", "-restore")]
    proxy = _programs(assets / "kube-proxy", "nft", "conntrack", *iptables)
    proxy.update({str(path): path for path in pathlib.Path("/usr/lib").glob("*/xtables/*.so")})
    return [
        pack_busybox(directory, pause, "sleep", "2000000000"),
        pack(directory, "busybox:stable", _programs("busybox"), applets, Cmd=["/bin/sh"]),
        pack(directory, f"registry.k8s.io/kube-proxy:{version}", proxy),
        *_backends(directory),
    ]


def for_control_plane(directory, assets, version):
    """Returns the archives of kubeadm's static pods."""
    return [pack(directory, f"registry.k8s.io/{name}:{version}", _programs(assets / name)) for name in CONTROL_PLANE]
