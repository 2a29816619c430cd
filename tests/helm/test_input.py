# SPDX-License-Identifier: Apache-2.0
"""Values as users type them, many pools, and the sources that docs/how-to/gitops.md describes."""

import json
import re
import shlex
import shutil
import subprocess

import pytest
import yaml

from tests.e2e.docs.steps import step
from tests.helm.chart import CHART, ROOT, ChartError, both_helms, objects, render, requires_helm, run
from tests.helm.inputs import nest, resources, tenants
from tests.kubeadm import docs

pytestmark = requires_helm()

NUMBER = 20240131
POOLS = "metallb.io/revision-pools"
STRING_MAPS = """speaker.labels speaker.podAnnotations speaker.nodeSelector speaker.serviceAccount.annotations ipAddressPools.lan.labels
    ipAddressPools.lan.annotations prometheus.podMonitor.annotations prometheus.podMonitor.additionalLabels
    prometheus.prometheusRule.annotations prometheus.prometheusRule.noLeader.labels""".split()


@both_helms
@pytest.mark.parametrize("fields", [
    {"password": NUMBER}, {"password": [f"x{NUMBER}"]}, {"passwordSecret": f"x{NUMBER}"}, {"peerAddress": {"password": f"x{NUMBER}"}},
    {"peerASN": f"64513 password:{NUMBER}"},
])
def test_errors_omit_passwords(fields, helm):
    with pytest.raises(ChartError, match=f"BGPPeer tor: spec.{next(iter(fields))}: the value must be of type") as error:
        resources({"bgpPeers": {"tor": {"myASN": 64512, **fields}}}, helm=helm)
    assert "0240131" not in str(error.value)


def render_maps(value, scalars, helm):
    """Renders the chart with `value` in `scalars`, and under the key keyN in each of STRING_MAPS."""
    values = {f"{path}.key{i}": value for i, path in enumerate(STRING_MAPS)} | dict.fromkeys(scalars, value)
    values |= {"ipAddressPools.lan.addresses": ["192.0.2.0/28"], "prometheus.podMonitor.enabled": True, "prometheus.prometheusRule.enabled": True}
    return run(values=nest(values), helm=helm)


@both_helms
def test_empty_values_stay_empty(helm):
    text = render_maps(None, [], helm)
    assert "<nil>" not in text
    for i, path in enumerate(STRING_MAPS):
        assert set(re.findall(rf'key{i}"?: (.*)', text)) == {'""'}, path


@both_helms
def test_integers_stay_integers(helm):
    scalars = "image.tag loadBalancerClass speaker.secretName speaker.priorityClassName speaker.serviceAccount.name".split()
    text = render_maps(NUMBER, scalars, helm)
    assert "e+07" not in text and f'"metallb-c:{NUMBER}"' in text
    for i, path in enumerate(STRING_MAPS):
        assert set(re.findall(rf'key{i}"?: (.*)', text)) == {f'"{NUMBER}"'}, path
    with pytest.raises(ChartError, match="put the number in quotes"):
        render({"speaker": {"podAnnotations": {"key": 2**53 + 1}}}, helm=helm)


@pytest.mark.full
@both_helms
def test_size_grows_linearly(helm):
    none, few, many = (len(run(values=tenants(count), helm=helm)) for count in (0, 100, 1000))
    assert many - none < 10.5 * (few - none)


def test_many_pools_keep_the_ranges_that_the_webhook_needs():
    """A pool that shrinks gives addresses to an adjacent pool, and an advertisement can name a renamed pool."""
    values = tenants(40)
    values["l2Advertisements"]["all"] = {"ipAddressPools": list(values["ipAddressPools"])}
    found = render(values)

    def ranges(*names):
        return {f"{name}={text}" for name in names for text in values["ipAddressPools"][name]["addresses"]}

    def annotation(kind, name):
        return found[kind, name]["metadata"]["annotations"][POOLS]

    assert set(annotation("IPAddressPool", "tenant-0007").split()) == ranges("tenant-0006", "tenant-0008")
    assert set(annotation("L2Advertisement", "tenant-0007").split()) == ranges("tenant-0007")
    assert 2000 < len(annotation("L2Advertisement", "all")) <= 2048
    assert set(annotation("L2Advertisement", "all").split()) < ranges(*values["ipAddressPools"])


def test_whitespace_in_a_range_does_not_reach_the_webhook():
    found = resources({"ipAddressPools": {"lan": {"addresses": ["192.0.2.1\u00a0- 192.0.2.9"]}}})
    assert found["lan"]["metadata"]["annotations"][POOLS] == "lan=192.0.2.1-192.0.2.9"


@both_helms
@pytest.mark.parametrize("as_text", [False, True], ids=["omitted", "checked out as text"])
def test_chart_without_symbolic_links(tmp_path, as_text, helm):
    source = shutil.copytree(CHART, tmp_path / "metallb", symlinks=True)
    for link in [path for path in source.rglob("*") if path.is_symlink()]:
        target = link.readlink()
        link.unlink()
        if as_text:
            link.write_text(str(target))
    with pytest.raises(ChartError, match='symbolic links.* are missing.*"(.*)" in docs/how-to/gitops.md') as error:
        render(chart=source, helm=helm)
    assert docs.section("how-to/gitops", re.search('see "(.*?)"', str(error.value))[1])


def test_renumbering_with_helm_equals_the_kubectl_steps():
    values = {}
    for command, number in zip(docs.commands("how-to/pools", "Renumber a pool with Helm"), (1, 5), strict=True):
        words = shlex.split(command)
        spec = render(values, *words[words.index("--set"):])["IPAddressPool", "local"]["spec"]
        patch = json.loads(shlex.split(step("how-to/pools", "Renumber a pool", number))[-1])["spec"]
        assert spec == {field: value for field, value in patch.items() if value is not None}
        values = {"ipAddressPools": {"local": spec}}


def test_kustomization_with_a_git_url(tmp_path):
    """The guide's kustomization, with a repository that has this checkout's files in place of the example URL."""
    example = docs.yaml_example("how-to/gitops", "Install from a Git URL")
    url, tag = re.search(r"(https://\S+?)//config/default\?ref=(\S+)", example).groups()
    repository = tmp_path / "metallb-c"
    for name in "config", "crds":
        shutil.copytree(ROOT / name, repository / name, ignore=shutil.ignore_patterns("helm"))
    for words in ["init"], ["add", "."], ["commit", "-m", "release"], ["tag", tag]:
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words], cwd=repository, capture_output=True, check=True)
    (tmp_path / "site").mkdir()
    (tmp_path / "site/kustomization.yaml").write_text(example.replace(url, repository.as_uri()))
    text = subprocess.run(["kubectl", "kustomize", tmp_path / "site"], capture_output=True, text=True, check=True).stdout
    (image,) = yaml.safe_load(example)["images"]
    deployments = [obj["spec"]["template"]["spec"] for obj in objects(text) if obj["kind"] == "Deployment"]
    assert {each["image"] for pod in deployments for each in pod["containers"]} == {f"{image['newName']}:{image['newTag']}"}
    assert "metallb-c:latest" not in text
