# SPDX-License-Identifier: Apache-2.0
"""Renders the chart with Helm, without a cluster."""

import functools
import json
import os
import pathlib
import subprocess

import pytest
import yaml

from tests.cluster.markers import requires
from tests.cluster.real import assets_directory

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "config" / "helm"
VALUES = pathlib.Path(__file__).with_name("values")


class ChartError(Exception):
    """Helm failed; the message is its standard error."""


@functools.cache
def binary(name):
    return assets_directory() / name


def requires_helm(name="helm"):
    """Marks a test that needs `helm` (version 4) or `helm3`."""
    return requires(lambda: None if binary(name).exists() else f"{name} is not among the binaries of hack/kube-assets")


both_helms = pytest.mark.parametrize("helm", ["helm", pytest.param("helm3", marks=[pytest.mark.full, requires_helm("helm3")])])


def run(*args, values=None, chart=CHART, release="metallb", command="template", helm="helm"):
    """Returns the output of a Helm command. `values` is a dictionary."""
    argv = [binary(helm), command, release, chart, "--namespace=metallb-system", "--values=-", *args]
    done = subprocess.run(argv, input=json.dumps(values or {}), capture_output=True, text=True, check=False,
                          env={**os.environ, "KUBECONFIG": os.devnull})
    if done.returncode != 0:
        raise ChartError(done.stderr)
    return done.stdout


def objects(text):
    return [item for item in yaml.load_all(text, yaml.CSafeLoader) if item]


def by_name(found):
    keyed = {(item["kind"], item["metadata"]["name"]): item for item in found}
    assert len(keyed) == len(found), "two objects have the same name"
    return keyed


def render(values=None, *args, **options):
    """Returns the objects of the chart by (kind, name). Takes the arguments of run()."""
    return by_name(objects(run(*args, values=values, **options)))


def warnings(values=None):
    """Returns the warnings in the release notes as {path of the value: text}."""
    notes = run("--dry-run=client", command="install", values=values).split("\nNOTES:\n")[1]
    return dict(line.strip().split(": ", 1) for line in notes.partition("WARNING")[2].splitlines()[1:] if line)


def kustomized(part):
    """Returns the objects of config/PART."""
    done = subprocess.run(["kubectl", "kustomize", ROOT / "config" / part], capture_output=True, text=True, check=True)
    return objects(done.stdout)


def pod_template(chart, component):
    return chart["DaemonSet" if component in ("speaker", "canary") else "Deployment", f"metallb-{component}"]["spec"]["template"]


def pod(chart, component="controller"):
    return pod_template(chart, component)["spec"]


def container(chart, component="controller"):
    return pod(chart, component)["containers"][0]
