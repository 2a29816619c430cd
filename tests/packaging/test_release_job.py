# SPDX-License-Identifier: Apache-2.0
"""Rehearses the job "release" up to its first upload, in a minimal Debian 13 with only what the job installs.

test_publish.py runs the uploads.
"""

import subprocess

import pytest
import yaml

from tests.cluster.images import PROJECT
from tests.cluster.markers import requires_root

pytestmark = [pytest.mark.full, requires_root]

VERSION = "0.1.0"
ENVIRONMENT = f"""
export DEBIAN_FRONTEND=noninteractive RUNNER_TEMP=/tmp GITHUB_REF_NAME=v{VERSION}
export GITHUB_SERVER_URL=https://git.example.org GITHUB_REPOSITORY=someone/metallb-c
"""
# The system has a copy of the working tree, without its history.
CHECKOUT = "git init -q && git add -A && git -c user.name=test -c user.email=test@example.org commit -qm checkout"
CHECKS = f"""
(cd /tmp/release && sha256sum -c SHA256SUMS && test -s metallb-c-image-{VERSION}.tar -a -s /tmp/site/index.html)
skopeo inspect --raw oci-archive:/tmp/release/metallb-c-image-{VERSION}.tar:ghcr.io/someone/metallb-c:{VERSION} | grep arm64
gh --version && curl --version && hack/sign --help
"""


def test_release_job_builds_the_files():
    job = yaml.safe_load((PROJECT / ".github/workflows/release.yaml").read_text())["jobs"]["release"]
    steps = [step["run"] if "run" in step else CHECKOUT for step in job["steps"]]
    *prepare, build = steps[:steps.index("hack/publish image")]
    # A mirror may lack the source of a package that has just been updated.
    script = "\n".join([ENVIRONMENT, *prepare, f"{build} --no-debian-sources", CHECKS]).replace(" && ", "\n")
    subprocess.run([PROJECT / "hack/test-debian", job["container"].removeprefix("debian:"), "bash", "-exc", script], check=True)
