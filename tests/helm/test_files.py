"""The chart's generated files match their sources."""

import re

import yaml

from tests.helm.chart import CHART, ROOT, by_name, kustomized, objects


def test_files_match_config():
    for part in ("default", "monitoring"):
        have = objects((CHART / "files" / f"{part}.yaml").read_text())
        assert by_name(have) == by_name(kustomized(part)), f"config/{part} has changed: run hack/chart"


def test_copies_are_current():
    sources = {name: ROOT / f"operator/install/manifests/{name}.yaml" for name in ("speaker", "network_policy")}
    for name, source in {**sources, "defaults": CHART / "values.yaml"}.items():
        assert objects((CHART / f"files/{name}.yaml").read_text()) == objects(source.read_text()), "run hack/chart"


def test_flags_match_speaker_settings():
    header = (ROOT / "include/metallb/speaker_settings.h").read_text().partition("#define SPEAKER_SETTINGS_OF_CONFIG")[2]
    flags = dict(re.findall(r'X\(\w+, "(\w+)", "([\w-]+)"', header))
    assert yaml.safe_load((CHART / "files/flags.yaml").read_text()) == flags, "run hack/chart"


def test_version_matches_project():
    version = re.search(r"^project\(.* VERSION ([0-9.]+)", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE)[1]
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert (chart["version"], chart["appVersion"]) == (version, version), "run hack/chart"
