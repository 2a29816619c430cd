# SPDX-License-Identifier: Apache-2.0
"""Compares docs/reference/stable-api.txt with the product, so that no stable name is removed or renamed."""

import functools
import re
import subprocess

import yaml

from tests.cluster.images import build_directory, find_program
from tests.e2e.docs.pages import ROOT

LIST = ROOT / "docs/reference/stable-api.txt"
# Fields of a standard Kubernetes type, whose own fields are not listed.
STANDARD = re.compile(r"(?<!preferredNode)Selectors$|Tolerations$|^(affinity|resources|conditions|preference)$")
# A comment, a character or a string literal of C. The group has the contents of a string literal.
TOKENS = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])'|"((?:\\.|[^"\\])*)\"""", re.DOTALL)


@functools.cache
def stable():
    """Returns the list as {section: set of entries}."""
    sections = {}
    for line in LIST.read_text().splitlines():
        if heading := re.fullmatch(r"\[(.*)\]", line):
            entries = sections.setdefault(heading[1], set())
        elif line and not line.startswith("#"):
            entries.add(line)
    return sections


# ---- the names in the product ----


def walk(schema, path):
    """Yields (path, schema) for each field."""
    for name, field in schema.get("items", schema).get("properties", {}).items():
        if path or name in ("spec", "status"):
            yield f"{path}{name}", field
            if not STANDARD.search(name):
                yield from walk(field, f"{path}{name}.")


@functools.cache
def versions():
    """Returns {"plural/version Kind": {field path: schema}} for each served version of each CRD."""
    found = {}
    for path in sorted((ROOT / "crds").glob("metallb.io_*.yaml")):
        spec = yaml.safe_load(path.read_text())["spec"]
        for version in spec["versions"]:
            if version["served"]:
                name = f"{spec['names']['plural']}/{version['name']} {spec['names']['kind']}"
                found[name] = dict(walk(version["schema"]["openAPIV3Schema"], ""))
    return found


def field_entries(path, field):
    yield f"{path}: {field['type']}"
    yield from (f"{path} = {value}" for value in field.get("enum", []))
    if "default" in field:
        yield f"{path} defaults to {str(field['default']).lower()}"


def helm_values():
    def paths(values, prefix):
        for key, value in values.items():
            yield from paths(value, f"{prefix}{key}.") if value and isinstance(value, dict) else [prefix + key]

    template = (ROOT / "config/helm/templates/_speaker.tpl").read_text()
    settings = re.findall(r"^(\w+): [a-z0-9-]+$", template, re.MULTILINE) + re.findall(r"\.speaker\.settings\.(\w+) }}", template)
    return {*paths(yaml.safe_load((ROOT / "config/helm/values.yaml").read_text()), ""), *(f"speaker.settings.{name}" for name in settings)}


def help_entries(program):
    """Returns the flags and commands that --help defines."""
    text = subprocess.run([find_program(build_directory(), program), "--help"], capture_output=True, text=True, check=True).stdout
    commands = re.search(r"^commands:\n(.*?)^$", text, re.MULTILINE | re.DOTALL)
    return {
        *re.findall(r"^  (?:-\w, )?(--[\w-]+)", text, re.MULTILINE),
        *re.findall(r"^  (-\w), ", text, re.MULTILINE),
        *re.findall(r"^  (\w+)", commands[1] if commands else "", re.MULTILINE),
    }


@functools.cache
def sources(*paths):
    """Returns the text of each C file in these paths. A path that starts with "!" is omitted."""
    files = set()
    for path in paths:
        top = ROOT / path.removeprefix("!")
        found = {file for file in (top, *top.rglob("*")) if file.suffix in (".c", ".h")}
        files = files - found if path.startswith("!") else files | found
    return [file.read_text() for file in files]


def literals(*paths):
    return {literal for text in sources(*paths) for literal in TOKENS.findall(text)}


def metric_labels(text):
    """Yields (metric, labels) for a C file. A definition lists its labels, names their array, or else uses the array `labels`."""
    # In reverse, so that the first array of each name wins.
    arrays = dict(reversed(re.findall(r"(\w+)\[\] = \{(.*?)\}", text, re.DOTALL)))
    for name, rest in re.findall(r'"(metallb_\w+)",\s*(?:"[^"]*"\s*)+[,\s]*(\{.*?\}|\w*)', text):
        labels = rest if rest.startswith("{") or rest == "NULL" else arrays.get(rest) or arrays.get("labels", "")
        yield name, set(re.findall(r'"(\w+)"', labels))


def metrics(section, *paths):
    """Returns the section's entries, "name label...", whose metric has all the labels."""
    defined = {name: {name, *labels} for text in sources(*paths) for name, labels in metric_labels(text)}
    return {entry for entry in stable()[section] if set(entry.split()) <= defined.get(entry.split()[0], set())}


def product():
    """Returns {section: set of entries} with at least the product's stable names."""
    found = {name: {entry for item in fields.items() for entry in field_entries(*item)} for name, fields in versions().items()}
    for program in "operator", "speaker":
        found[program] = help_entries(program) | {f"${name}" for name in literals(f"{program}/options/options.c") if name.isupper()}
    # Code that only reads a name, or uses the same word for something else, must not hide a change.
    operator = ("operator", "!operator/cli", "!operator/webhook")
    everywhere = " ".join(literals(*operator, "speaker", "lib/kube", "include"))
    return found | {
        "kubectl-metallb": help_entries("kubectl-metallb"),
        "Helm values": helm_values(),
        "control plane VIP configuration": literals("lib/config/static_config.c"),
        "annotations and labels": set(re.findall(r"metallb\.io/[\w-]+|metallb\.universe\.tf\b", everywhere)),
        "operator Events and conditions": literals(*operator, "include"),
        "speaker Events and conditions": literals("speaker", "!speaker/static", "include/metallb/config_errors.h"),
        "ConfigurationState reasons": literals("lib/kube/write/config_state.c"),
        "operator metrics": metrics("operator metrics", *operator, "lib/kube"),
        "speaker metrics": metrics("speaker metrics", "speaker", "lib/kube"),
        "alerts": set(re.findall(r"- alert: (\w+)", (ROOT / "config/monitoring/prometheus_rule.yaml").read_text())),
    }


# ---- the tests ----


def test_no_stable_name_is_missing():
    found = product()
    missing = [f"[{section}] {entry}" for section, entries in stable().items() for entry in sorted(entries - found.get(section, set()))]
    assert not missing, "stable names must be deprecated first; see docs/reference/stability.md:\n" + "\n".join(missing)


def test_every_other_field_says_that_it_is_experimental():
    unmarked = []
    for name, fields in versions().items():
        marked = tuple(f"{path}." for path, field in fields.items() if field.get("description", "").startswith("Experimental."))
        for path, field in fields.items():
            if not f"{path}.".startswith(marked):
                unmarked += [f"[{name}] {entry}" for entry in field_entries(path, field) if entry not in stable().get(name, ())]
    assert not unmarked, f'add these to {LIST.name}, or start the description with "Experimental.":\n' + "\n".join(unmarked)
