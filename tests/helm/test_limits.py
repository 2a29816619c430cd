# SPDX-License-Identifier: Apache-2.0
"""The chart renders no setting with which a speaker cannot start."""

import json
import re
import subprocess

import pytest

from tests.cluster.images import build_directory, find_program
from tests.helm.chart import ROOT, ChartError, both_helms, container, render, requires_helm
from tests.helm.inputs import nest, validate

pytestmark = requires_helm()

HEADER = (ROOT / "include/metallb/speaker_settings.h").read_text()
# The values that are not under speaker.settings, by the field in the header.
PATHS = {"timeout": "nodeChecks.timeout"}
SECONDS = "speakerGratuitousARPInterval"  # a number in the chart; the speaker clamps it


def header_rows(types):
    rows = re.findall(rf'X\(\w+, "(\w+)", "([\w-]+)", [^,]+, "[^"]*", ({types}), (\d+), (\d+),', HEADER)
    assert len(rows) == len(re.findall(rf'", (?:{types}), ', HEADER)) > 0
    return [pytest.param(PATHS.get(field, f"speaker.settings.{field}"), flag, kind, int(least), int(most), id=field)
            for field, flag, kind, least, most in rows if field != SECONDS]


def speaker_args(flat, helm="helm"):
    return container(render(nest({"crds.enabled": False, **flat}), helm=helm), "speaker")["args"]


def speaker_accepts(*args):
    """With --version, the speaker exits after it has parsed its flags."""
    return subprocess.run([find_program(build_directory(), "speaker"), *args, "--version"], capture_output=True, check=False).returncode == 0


def assert_rejected(flat, message, helm="helm"):
    with pytest.raises(ChartError, match=re.escape(message)):
        speaker_args(flat, helm)


def assert_agrees_with_the_speaker(path, flag, cases, helm):
    """`cases` has (value, whether it is valid)."""
    for value, is_valid in cases:
        assert speaker_accepts(f"--{flag}={value}") == is_valid, value
        if is_valid:
            args = speaker_args({path: value}, helm)
            assert f"--{flag}={value}" in args and speaker_accepts(*args)
        else:
            assert_rejected({path: value}, f"{path}: ", helm)


@both_helms
@pytest.mark.parametrize("path, flag, kind, least, most", header_rows("TIME|NONZERO_TIME"))
def test_limits_of_durations(path, flag, kind, least, most, helm):
    cases = [(f"{least}ms", True), (f"{most}ms", True), (f"{least * 1000 - 1}us", False), (f"{most}.001ms", False), (0, kind == "TIME")]
    assert_agrees_with_the_speaker(path, flag, cases, helm)


@pytest.mark.full
@both_helms
def test_syntax_of_durations(helm):
    cases = [(value, True) for value in ("0s", "1m30s", "1.5s", "0.1h")]
    cases += [(value, False) for value in (2, "", "2 s", "-2s", "1.2.3s", "s", "2S", "1d", True, ["2s"], "9999999999h")]
    assert_agrees_with_the_speaker("speaker.settings.l2GracefulRestartTime", "l2-graceful-restart-time", cases, helm)


@both_helms
@pytest.mark.parametrize("path, flag, _kind, _least, _most", header_rows("PORT"))
def test_limits_of_ports(path, flag, _kind, _least, _most, helm):
    bgp, least = (int(re.search(rf"#define {name} +(\d+)", HEADER)[1]) for name in ("PORT_BGP", "PORT_UNPRIVILEGED_MIN"))
    cases = [(0, True), (least, True), (65535, True), (bgp, "bgp" in flag), (least - 1, False), (65536, False), (2000.5, False), ("udp", False)]
    assert_agrees_with_the_speaker(path, flag, cases, helm)


TLS12 = {"tls.minVersion": "VersionTLS12"}
TUNNEL_PORT = int(re.search(r"#define TUNNEL_PORT (\d+)", (ROOT / "speaker/dataplane/protocol/tunnel.h").read_text())[1])
PATTERNS_MAX = int(re.search(r"#define EXCLUDE_PATTERNS_MAX (\d+)", (ROOT / "speaker/net/exclude.h").read_text())[1])


@pytest.mark.full
@pytest.mark.parametrize("values, message", [
    *(({path: port}, f"{path}: ") for path in ("prometheus.metricsPort", "speaker.livenessProbe.port", "speaker.memberlist.mlBindPort")
      for port in (443, 65536, "08080")),
    ({"speaker.memberlist.mlBindPort": 0}, "mlBindPort: 0 is invalid"),
    ({"speaker.livenessProbe.port": 0}, "livenessProbe.port: 0 is invalid"),
    ({"prometheus.metricsPort": 17472}, "use different ports"),
    ({"prometheus.metricsPort": 7946}, "use different ports"),
    ({"speaker.settings.bgpListenPort": 9120}, "use different ports"),
    ({"speaker.memberlist.mlBindPort": TUNNEL_PORT, "dataPlane.enabled": True, "dataPlane.keepConnections": True}, "use different ports"),
    ({"speaker.memberlist.mlBindAddrOverride": "eth0"}, '"eth0" is not an IP address'),
    ({"speaker.gratuitousARPInterval": 1e30}, "put the number in quotes"),
    ({"speaker.securityContext.runAsNonRoot": True}, "runAsNonRoot"),
    ({"speaker.settings.excludeInterfaces": "^wg"}, "must be a list"),
    ({"speaker.settings.excludeInterfaces": ["a"] * (PATTERNS_MAX + 1)}, f"at most {PATTERNS_MAX}"),
    ({"speaker.settings.excludeInterfaces": ["a", 1]}, "[1]: 1 must be of type string"),
    ({"tls.minVersion": 1.3}, "tls.minVersion: "),
    ({"controller.tlsMinVersion": "VersionTLS14"}, "tls.minVersion: "),
    ({"tls.cipherSuites": "TLS_CHACHA20_POLY1305"}, "tls.cipherSuites: "),
    *(({**TLS12, "tls.cipherSuites": text}, "tls.cipherSuites: ") for text in
      ("ECDHE-RSA-AES128-GCM-SHA256", "TLS_RSA_WITH_RC4_128_MD5", "TLS_AES_128_GCM_SHA256,", ["TLS_AES_128_GCM_SHA256"])),
    *(({"tls.curvePreferences": text}, "tls.curvePreferences: ") for text in ("X25519", "29,29", "4590", 30, [29])),
], ids=lambda value: json.dumps(value)[:80])
def test_other_invalid_values(values, message):
    assert_rejected(values, message)


@both_helms
def test_other_valid_values(helm):
    suites = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_AES_256_GCM_SHA384"
    args = speaker_args({**TLS12, "tls.cipherSuites": suites, "tls.curvePreferences": "4588, 29,23", "prometheus.metricsPort": "7947",
                         "speaker.memberlist.mlBindAddrOverride": "::", "speaker.gratuitousARPInterval": 10**9, "speaker.livenessProbe.port": 0,
                         "speaker.livenessProbe.enabled": False, "speaker.readinessProbe.enabled": False}, helm)
    assert f"--tls-cipher-suites={suites}" in args and speaker_accepts(*args)


# The names that MetalLB accepts: those of Go's crypto/tls, and two short names from Kubernetes.
GO_SUITES = ",".join([
    "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    *(f"TLS_ECDHE_{key}_WITH_CHACHA20_POLY1305{digest}" for key in ("RSA", "ECDSA") for digest in ("", "_SHA256")),
    *(f"TLS_{exchange}_WITH_{cipher}" for exchange in ("RSA", "ECDHE_RSA", "ECDHE_ECDSA")
      for cipher in ("RC4_128_SHA", "AES_128_CBC_SHA", "AES_256_CBC_SHA", "AES_128_CBC_SHA256", "AES_128_GCM_SHA256", "AES_256_GCM_SHA384")),
])


@pytest.mark.parametrize("version, curves", [("", "4588"), ("VersionTLS10", "4587,4589"), ("VersionTLS11", "29"), ("VersionTLS12", "4588,23")])
def test_tls_settings_of_metallb(version, curves):
    args = speaker_args({"tls.minVersion": version, "tls.cipherSuites": GO_SUITES, "tls.curvePreferences": curves})
    assert f"--tls-cipher-suites={GO_SUITES}" in args


def pcre2_accepts(patterns):
    """`validate` compiles the patterns of a MetalLB resource as the speaker does."""
    return not validate({"apiVersion": "metallb.io/v1beta1", "kind": "MetalLB", "metadata": {"name": "metallb", "namespace": "metallb-system"},
                         "spec": {"speakerConfig": {"excludeInterfaces": patterns}}})


@both_helms
def test_valid_patterns(helm):
    """The chart's default list is among them, because a user who extends it must repeat it."""
    def excluded(values):
        text = render(nest({"crds.enabled": False, **values}), helm=helm)["ConfigMap", "metallb-excludel2"]["data"]["excludel2.yaml"]
        return json.loads(text.partition(": ")[2])

    patterns = excluded({}) + r"^wg[0-9]+$ ^(?!eth0$) (?i)^TAP\d{1,3} ^eth\d-a\.\d+? [[:alpha:]_.-]+ [^a-z-_] [\w.-] (?:a|b)*\b".split()
    assert excluded({"speaker.settings.excludeInterfaces": patterns}) == patterns and pcre2_accepts(patterns)


@pytest.mark.full
@pytest.mark.parametrize("pattern", r"*wg wg( wg) wg[ wg\ [z-a] a{2,1} ^* \b+ [\w-.] [:alpha:] [.a.] [[:foo:]] \x{d800} (?P<1>a) (?<=a+)b".split())
def test_invalid_patterns(pattern):
    assert not pcre2_accepts([pattern])
    assert_rejected({"speaker.settings.excludeInterfaces": ["^lo$", pattern]}, "speaker.settings.excludeInterfaces[1]: ")
