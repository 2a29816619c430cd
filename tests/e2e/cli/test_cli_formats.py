# SPDX-License-Identifier: Apache-2.0
"""With -o json or -o yaml, stdout has only that format."""

import json
import subprocess

import pytest
import yaml

from tests.e2e.cli.plugin import PROGRAM, why


@pytest.mark.parametrize("output, parse", [("json", json.loads), ("yaml", yaml.safe_load)])
def test_why_without_a_managed_service(lab, output, parse):
    lab.service("internal", type="ClusterIP")
    lab.service("foreign", loadBalancerClass="example.org/lb")
    for name, reason in ("internal", "of type ClusterIP"), ("foreign", "without a loadBalancerClass"):
        result = why(lab, f"{lab.namespace}/{name}", "--probe", "-o", output)
        report = parse(result.stdout)
        assert result.returncode == 1 and report["ignored"] and report["name"] == name and reason in report["reason"]
    result = why(lab, f"{lab.namespace}/missing", "-o", output)
    assert result.returncode == 2 and result.stdout == "" and "missing" in result.stderr


def test_watch_prints_a_yaml_stream(lab):
    argv = ["timeout", "60", PROGRAM, "status", "-w", "-o", "yaml", "--kubeconfig", lab.cluster.kubeconfig]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as watch:
        text = watch.stdout.readline()
        lab.service("web")
        text += watch.stdout.readline()
        watch.terminate()
    assert ["services" in document for document in yaml.safe_load_all(text)] == [True, True]
