# SPDX-License-Identifier: Apache-2.0
"""Checks that everything that README.md, docs/ and .github/ refer to exists in the programs or the source.

Covers links, anchors, manifests, flags, fields, environment variables, annotations, Events, metrics and paths.
A page with instructions that cannot be checked (other distributions and CNI plugins) must link to the support matrix.
"""

import functools
import re
import subprocess

import pytest
import yaml

from tests.bench.compare import report
from tests.cluster.images import build_directory, find_program
from tests.e2e.docs.pages import ROOT, Page, read

PAGES = sorted([ROOT / "README.md", ROOT / "config/helm/README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob(".github/**/*.md")])
SOURCES = ("speaker", "operator", "lib", "include", "crds", "config", "hack")
PROGRAMS = ("speaker", "operator", "kubectl-metallb")
FOREIGN_COMMANDS = ("k3s", "calicoctl", "cilium")
KUBESPRAY_SETTING = "metallb_enabled: false"  # looks like a metric
HELM_FLAGS = {"atomic", "force-conflicts", "include-crds", "no-hooks", "revision", "rollback-on-failure", "server-side", "set",
              "reset-then-reuse-values", "reuse-values", "skip-crds", "take-ownership", "timeout", "values", "wait"}
DOCKER_FLAGS = {"entrypoint", "rm", "user"}
KUBERNETES_GROUPS = ("", "apps", "batch", "kubeadm.k8s.io", "kustomize.config.k8s.io", "rbac.authorization.k8s.io")
# Service, Node, HelmRelease and kuberc fields that the pages mention.
KUBERNETES_FIELDS = {
    "ipMode", "spec.loadBalancerClass", "spec.loadBalancerIP", "spec.ipFamilyPolicy", "spec.externalTrafficPolicy", "spec.type",
    "spec.loadBalancerSourceRanges", "spec.selector", "spec.externalIPs", "status.addresses", "status.conditions", "credentialPluginPolicy",
    "spec.upgrade.remediation",
}


# ---- names defined by the product ----


@functools.cache
def source():
    """Returns the concatenated text of all files in SOURCES."""
    files = [path for top in SOURCES for path in (ROOT / top).rglob("*") if path.is_file()]
    return "\n".join(path.read_text(errors="replace") for path in files)


@functools.cache
def words():
    return set(re.findall(r"\w+", source()))


@functools.cache
def metrics():
    found = re.findall(r'"(?:# HELP )?((?:metallb|rest_client|process)_[a-z0-9_]+)', source())
    return {name for name in found if f'"{name}"' in source() or f"# TYPE {name} " in source()}


@functools.cache
def flags(program, *command):
    path = find_program(build_directory(), program)
    text = subprocess.run([path, *command, "--help"], capture_output=True, text=True, check=True).stdout
    return set(re.findall(r"(?<![\w-])--([a-z0-9][a-z0-9-]*)", text))


@functools.cache
def definitions():
    """Returns the CRD schemas as {kind: [schema of each version]}."""
    found = {}
    for path in (ROOT / "crds").glob("metallb.io_*.yaml"):
        spec = yaml.safe_load(path.read_text())["spec"]
        found[spec["names"]["kind"]] = [version["schema"]["openAPIV3Schema"] for version in spec["versions"]]
    return found


def has_field(schema, path):
    for name in path.split("."):
        schema = schema.get("items", schema).get("properties", {}).get(name)
        if schema is None:
            return False
    return True


# ---- page parsing ----


def links_to_support_matrix(page):
    return "reference/support.md#" in page.text


# ---- checks: each yields the errors in a page ----


def links(page):
    for target in re.findall(r"\]\(([^)\s]+)\)", "\n".join(page.prose)):
        name, _, anchor = target.partition("#")
        file = (page.path.parent / name).resolve() if name else page.path
        if re.match(r"[a-z]+:", target):
            continue
        if not file.exists():
            yield f"{target}: there is no such file"
        elif anchor and anchor not in (page if file == page.path else read(file)).anchors():
            yield f"{target}: there is no such heading"


def manifests(page):
    tool = find_program(build_directory(), "kubectl-metallb")
    for text, _ in page.manifests():
        try:
            objects = [obj for obj in yaml.safe_load_all(text) if isinstance(obj, dict)]
        except yaml.YAMLError as error:
            yield f"{error}\n{text}"
            continue
        groups = {obj.get("apiVersion", "").rpartition("/")[0] for obj in objects}
        if "metallb.io" in groups:
            result = subprocess.run([tool, "validate", "-"], input=text, capture_output=True, text=True, check=False)
            if result.returncode != 0:
                yield f"{result.stdout}{result.stderr}\n{text}"
        if groups - {"metallb.io", "argoproj.io", *KUBERNETES_GROUPS} and not links_to_support_matrix(page):
            yield f"link to what the support matrix says about this:\n{text}"


def foreign_commands(page):
    for line, _ in page.commands():
        if line.removeprefix("sudo ").split(" ")[0] in FOREIGN_COMMANDS and not links_to_support_matrix(page):
            yield f"link to what the support matrix says about this: {line}"


def ambiguous_resources(page):
    for code in page.code():
        if re.search(r"kubectl .*[ ,]bgppeers?(?![\w.])", code):
            yield f"`{code}`: write bgppeers.metallb.io, or kubectl selects Calico's resource of the same name"


def known_flags(code):
    """Returns the valid flags for a code snippet, or None if it runs another project's program."""
    if script := re.match(r"(?:sudo )?(hack/[\w-]+)", code):
        return script_flags(script[1])
    if tool := re.search(r"kubectl[- ]metallb(?: ([a-z][a-z-]*))?", code):
        docker = DOCKER_FLAGS if code.startswith("docker run ") else set()
        return flags("kubectl-metallb", *([tool[1]] if tool[1] else [])) | docker
    if code.startswith("-"):
        scripts = (script_flags(path) for path in (ROOT / "hack").iterdir() if path.is_file())
        return HELM_FLAGS.union(*(flags(program) for program in PROGRAMS), *scripts)
    return None


def script_flags(path):
    text = (ROOT / path).read_text()
    shared = {"help"} if '\n. "$(dirname "$0")/lib.sh"\n' in text else set()
    return shared.union(re.findall(r"--([a-z0-9][a-z0-9-]*)", text))


def named_flags(page):
    for code in page.code():
        known = known_flags(code)
        for name, star in re.findall(r"(?<![\w-])--([a-z0-9][a-z0-9-]*)(\*?)", code) if known is not None else []:
            if name not in known and not (star and any(flag.startswith(name) for flag in known)):
                yield f"`{code}`: there is no flag --{name}"


def paths(page):
    tops = "|".join([*SOURCES, "docs", "tests"])
    for code in page.code():
        for path in re.findall(rf"(?<![\w/.:-])((?:{tops})/[\w./*-]*)", code):
            path = path.strip("/.")
            if not [*ROOT.glob(path), *ROOT.glob(f"{path}.*")]:
                yield f"`{code}`: there is no {path}"


def names(page):
    """Checks environment variables, annotations, metrics and camelCase names (fields and Event reasons)."""
    for code in page.code():
        for name in re.findall(r"\bMETALLB_[A-Z0-9_]+", code):
            if name not in words():
                yield f"no program reads {name}"
        for name in re.findall(r"(?<!s\.)metallb\.io/[\w-]*\w", code):
            if name not in source():
                yield f"unknown annotation {name}"
        for name, star in re.findall(r"\b(metallb_[a-z0-9_]+)(\*?)", code):
            plain = re.sub(r"_(bucket|sum|count)$", "", name)
            if code != KUBESPRAY_SETTING and not any(metric in (name, plain) or (star and metric.startswith(name)) for metric in metrics()):
                yield f"there is no metric {name}"
    for span in page.spans:
        if re.fullmatch(r"[a-z]+[A-Z]\w+", span) and span not in words() | KUBERNETES_FIELDS:
            yield f"unknown name {span}"


def fields(page):
    for kind, path in re.findall(r"`(?:(\w+)\.)?((?:spec|status)(?:\.\w+)+)`", "\n".join(page.prose)):
        schemas = definitions().get(kind, []) if kind else [schema for each in definitions().values() for schema in each]
        if path not in KUBERNETES_FIELDS and not any(has_field(schema, path) for schema in schemas):
            yield f"there is no field {kind} {path}"
    # Field tables are under a heading that names their kind.
    for kind, part in re.findall(r"^## (\w+)\n(.*?)(?=^## |\Z)", page.text, re.MULTILINE | re.DOTALL):
        for table in re.findall(r"^\| Field of `spec` .*?(?=^$|\Z)", part, re.MULTILINE | re.DOTALL):
            for name in re.findall(r"`(\w+)`", " ".join(re.findall(r"^\| (`.*?) \|", table, re.MULTILINE))):
                if not any(has_field(schema, f"spec.{name}") for schema in definitions()[kind]):
                    yield f"{kind} has no field spec.{name}"


CHECKS = (links, manifests, foreign_commands, ambiguous_resources, named_flags, paths, names, fields)


# ---- the tests ----


@pytest.mark.parametrize("path", PAGES, ids=lambda path: str(path.relative_to(ROOT)))
def test_page(path):
    errors = [finding for check in CHECKS for finding in check(read(path))]
    assert not errors, "\n".join(errors)


@pytest.mark.parametrize("check, text", [
    (links, "see [usage](no_such_page.md)"),
    (links, "see [usage](getting-started.md#no-such-heading)"),
    (links, "see [below](#no-such-heading)"),
    (manifests, "```yaml\na: [\n```"),
    (manifests, "```yaml\napiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: a}\nspec: {adresses: [192.0.2.0/24]}\n```"),
    (manifests, "    apiVersion: cilium.io/v2\n    kind: Any"),
    (foreign_commands, "Type:\n\n    k3s ctr images ls"),
    (ambiguous_resources, "run `kubectl get bgppeers`"),
    (ambiguous_resources, "Type:\n\n    kubectl describe communities,bgppeer,bfdprofiles"),
    (named_flags, "the flag `--l2-kept`"),
    (named_flags, "Type:\n\n    kubectl metallb plan --bevore a b"),
    (named_flags, "Type:\n\n    hack/image --arc amd64"),
    (paths, "run `hack/demonstration`"),
    (paths, "Type:\n\n    kubectl apply -f config/samples/layer3.yaml"),
    (names, "set `METALLB_L2_KEPT`"),
    (names, "the annotation `metallb.io/adress-pool`"),
    (names, "the metric `metallb_bgp_session_upp`"),
    (names, "the event `nodeAsigned`"),
    (fields, "the field `spec.peerAdress`"),
    (fields, "the field `IPAddressPool.spec.peerAddress`"),
    (fields, "## BGPPeer\n\n| Field of `spec` | type |\n|---|---|\n| `myAsn` | integer |\n"),
])
def test_checks_detect_mistakes(check, text):
    assert len(list(check(Page(ROOT / "docs/page.md", f"# Page\n\n{text}\n")))) == 1


@pytest.mark.parametrize("name", ["migration-frr-k8s.md", "migration-rollback.md"])
def test_references_to_steps_link_to_those_steps(name):
    page = read(ROOT / "docs/how-to" / name)
    text, link = "\n".join(page.prose), r"\[[Ss]tep (\d)[^]]*\]\(([^)#]*)#([^)]+)\)"
    assert not re.findall(r".*\b[Ss]teps? \d.*", re.sub(link, "", text))
    for number, file, anchor in re.findall(link, text):
        assert f'\n{number}. <a id="{anchor}"></a>' in read(page.path.parent / (file or name)).text, anchor


def test_every_metric_is_listed():
    listed = read(ROOT / "docs/reference/metrics.md").text
    assert not [name for name in sorted(metrics()) if f"`{name}`" not in listed]


def test_the_index_lists_every_page():
    """hack/site builds the navigation from the index."""
    index = ROOT / "docs/README.md"
    listed = {index.parent / name for name in re.findall(r"\]\((.*?)\)", read(index).text)}
    assert set(ROOT.glob("docs/**/*.md")) - listed == {index}


def test_the_chart_and_the_tables_show_the_recorded_comparison():
    subprocess.run([ROOT / "hack/plot", "--check"], check=True)


@pytest.mark.parametrize("ours, theirs, cells", [
    ([1, 2, 3], [4, 5, 6], "| **2** | 5 |"),
    ([4, 5, 6], [1, 2, 3], "| 5 | **2** |"),
    ([14, 16, 17], [15, 17, 17], "| 16 | 17 |"),
    ([1, 2, 3], [3, 5, 6], "| 2 | 5 |"),
    ([1, 1, 9], [4, 5, 6], "| 1 | 5 |"),
    ([20.1, 20.1], [20.2, 20.2], "| 20 | 20 |"),
    ([1], [5], "| 1 | 5 |"),
], ids=["win", "loss", "overlap", "touching", "outlier", "rounded", "one run"])
def test_the_readme_marks_no_win_within_the_noise(ours, theirs, cells):
    data = {"versions": {report.THEIRS: "1.0"}, "results": {"connections": {report.OURS: ours, report.THEIRS: theirs}}}
    assert report.readme_table(data).endswith(f" {cells}\n")
