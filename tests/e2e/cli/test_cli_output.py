# SPDX-License-Identifier: Apache-2.0
"""Output of kubectl-metallb for unusual input. No cluster is needed."""

import json
import re

import pytest
import yaml

from tests.e2e.cli.hostile_text import HOSTILE, assert_harmless
from tests.e2e.cli.plugin import ROOT, findings, node, obj, pool, run, service, slice_of, stream


def peer(**spec):
    return obj("BGPPeer", "tor", {"myASN": 1, "peerASN": 2, "peerAddress": "192.0.2.1", **spec}, "metallb.io/v1beta2")


@pytest.mark.parametrize("annotation", ["metallb.io/address-pool", "metallb.io/loadBalancerIPs"])
def test_plan_escapes_annotations(annotation):
    web = service("web")
    web["metadata"]["annotations"] = {annotation: HOSTILE}
    manifests = stream(pool("p", "10.0.0.0/24"), web)
    assert_harmless(run("plan", "-", stdin=manifests)[1])
    for output, parse in (("json", json.loads), ("yaml", yaml.safe_load)):
        out = run("plan", "-o", output, "-", stdin=manifests)[1]
        assert_harmless(out)
        assert json.loads(re.search('".*"', parse(out)["services"][0]["reason"])[0]) == HOSTILE


def test_findings_and_errors_are_escaped():
    assert_harmless(run("validate", "-", stdin=stream(pool("p", HOSTILE)))[1])
    assert_harmless(run("validate", HOSTILE + "\udc9b")[2])  # a file name with invalid UTF-8


def test_no_command_bypasses_the_escaping():
    raw = re.compile(r"\b(v?f?printf|f?puts|putchar)\(")
    assert [path.name for path in (ROOT / "operator/cli").rglob("*.c") if raw.search(path.read_text())] == ["terminal.c"]


def test_a_duplicate_key_is_a_warning_and_the_last_value_wins():
    twice = stream(pool("twice", "invalid")) + "  addresses: [10.0.0.0/24]\n"
    status, out, _ = run("validate", "-", stdin=twice + "---\n" + stream(pool("next", "10.0.1.0/24")))
    (warning,) = [line for line in out.splitlines() if "warning" in line]
    assert status == 0 and '/twice: duplicate key "addresses" on line 9' in warning


def test_a_newline_in_a_password_is_a_warning_where_it_matters():
    assert findings(peer(password="sesame\n")) == (0, [("warning", "BGPPeer", "tor", "spec.password")])
    assert findings(peer(password="sesame\n"), args=("--backend", "frr")) == (0, [])


@pytest.mark.parametrize("dual_stack", [False, True])
def test_plan_lists_only_the_address_families_of_a_session(dual_stack):
    manifests = stream(pool("p", "10.0.0.1/32"), obj("BGPAdvertisement", "all", {}), node("n1"), service("web"), slice_of("web", "n1"),
                       peer(peerAddress="2001:db8::1", dualStackAddressFamily=dual_stack))
    out = run("plan", "-", stdin=manifests)[1]
    assert ("10.0.0.1/32 to tor" in out, "dualStackAddressFamily" in out) == (dual_stack, not dual_stack)


@pytest.mark.parametrize("args, error", [
    (("wait", "--kubeconfig", "/nonexistent"), "/nonexistent"),
    (("completion", "--cluster"), "missing operand"),
    (("why", "--cluster"), "missing operand"),
    *(((*command.split(), "-o", "json", "--kubeconfig", "/nonexistent"), "does not support --output")
      for command in ("wait", "remove", "rebalance", "dashboard", "vip key", "completion bash", "doctor --fix strict-arp")),
])
def test_invalid_arguments_are_explained(args, error):
    status, _, err = run(*args)
    assert status > 0 and error in err
