# SPDX-License-Identifier: Apache-2.0
"""The manifests in config/samples, against a real API server."""

import pathlib

import pytest
import yaml

from tests.cluster.images import PROJECT

SAMPLES = sorted(pathlib.Path(PROJECT, "config", "samples").glob("*.yaml"))


@pytest.mark.parametrize("path", SAMPLES, ids=lambda p: p.stem)
def test_sample_applies(cluster, path):
    cluster.kubectl("apply", "--dry-run=server", "-f", path)


def test_bgp_sample_uses_bfd():
    """The peer refers to the BFDProfile in the same file."""
    objects = list(yaml.safe_load_all(pathlib.Path(PROJECT, "config", "samples", "bgp.yaml").read_text()))
    (peer,) = [obj for obj in objects if obj["kind"] == "BGPPeer"]
    assert peer["spec"]["bfdProfile"] in [obj["metadata"]["name"] for obj in objects if obj["kind"] == "BFDProfile"]
