# SPDX-License-Identifier: Apache-2.0
"""Debian's kernels, and a root file system for a foreign guest. The packages are unpacked once in build/kernel, and not
installed.
"""

import contextlib
import pathlib
import re
import subprocess
import tempfile

from tests.cluster.images import PROJECT

CACHE = PROJECT / "build/kernel"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
GUEST_PACKAGES = "busybox-static coreutils dash iproute2 kmod mount nftables procps util-linux".split()


def output(*argv, **options):
    return subprocess.run(argv, stdout=subprocess.PIPE, text=True, check=True, **options).stdout


@contextlib.contextmanager
def _building(root):
    """Yields a directory for downloads. Afterward, `root` contains the files of the packages in that directory."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as name:
        work = pathlib.Path(name)
        yield work
        files = work / "files"
        for directory in ("bin", "sbin", "lib"):
            (files / "usr" / directory).mkdir(parents=True)
            (files / directory).symlink_to(f"usr/{directory}")
        for package in work.rglob("*.deb"):
            script = 'dpkg-deb --fsys-tarfile "$1" | tar -x -C "$2" --keep-directory-symlink --exclude="*/drivers/gpu"'
            output("bash", "-o", "pipefail", "-c", script, "bash", package, files)
        for modules in files.glob("lib/modules/*"):
            output("depmod", "-b", files, modules.name)
        files.rename(root)


def _private_apt(work, suite, arch):
    """Returns a function that runs an apt program for another release or architecture, with the host's mirror."""
    mirror = output("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages", "Label: Debian").split()[0]
    (work / "sources.list").write_text(f"deb [signed-by={KEYRING}] {mirror} {suite} main\n")
    (work / "status").touch()
    for name in ("lists", "archives"):
        (work / name / "partial").mkdir(parents=True)
    settings = {
        "APT::Architecture": arch, "APT::Architectures": arch, "APT::Sandbox::User": "root", "APT::Install-Recommends": 0,
        "Dir::Cache": work, "Dir::State::lists": work / "lists", "Dir::State::status": work / "status",
        "Dir::Etc::sourcelist": work / "sources.list", "Dir::Etc::sourceparts": "/dev/null",
        "Dir::Etc::preferencesparts": "/dev/null", "Acquire::Languages": "none", "Debug::NoLocking": 1,
    }

    def apt(program, *words):
        return output(program, *(f"-o{key}={value}" for key, value in settings.items()), *words, cwd=work)

    apt("apt-get", "--error-on=any", "update")
    return apt


def _kernel_package(apt, arch):
    return re.search(r"linux-image-\d\S+", apt("apt-cache", "depends", f"linux-image-{arch}"))[0]


def current_kernel():
    """Returns the directory with the latest amd64 kernel of the host's Debian release."""
    package = _kernel_package(output, "amd64")
    root = CACHE / package
    if not root.exists():
        with _building(root) as work:
            output("apt-get", "download", package, cwd=work)
    return root


def system(suite, arch):
    """Returns the directory with the kernel of a Debian release and, unless `arch` is amd64, GUEST_PACKAGES."""
    root = CACHE / f"{suite}-{arch}"
    if not root.exists():
        with _building(root) as work:
            apt = _private_apt(work, suite, arch)
            apt("apt-get", "download", _kernel_package(apt, arch))
            if arch != "amd64":
                apt("apt-get", "-y", "--download-only", "install", *GUEST_PACKAGES)
    return root
