# SPDX-License-Identifier: Apache-2.0
"""The command blocks of the guides mean the same when they are pasted into Bash and into zsh."""

import re
import subprocess

import pytest

from tests.e2e.docs.pages import ROOT, Page, read

GUIDES = sorted([ROOT / "README.md", ROOT / "config/helm/README.md", ROOT / "docs/getting-started.md", *ROOT.glob("docs/how-to/*.md")])
QUOTED = r"""\\.|'[^']*'|"(?:\\.|[^"\\])*\""""
# Patterns for the text outside of quotes.
UNQUOTED_MISTAKES = {
    r"(^|\s)#": "an interactive zsh has no comments",
    r"[*?\[\]]": "zsh fails if a glob matches no file",
    r"\{[^}]*,": "the shell expands the braces",
    r"<[\w.-][^<>\n]*>": "the shell takes the placeholder for redirections",
    r"\s=\S": "zsh replaces =word with the path of a program",
}
# Patterns for the text outside of single quotes.
EXPANDED_MISTAKES = {
    r"\$\w+(:[a-zA-Z]|\[)": "zsh takes the text after the variable for a modifier or a subscript",
    r"![^\s=]": "the shell expands its history",
}


def mistakes(script):
    """Yields the reasons why a script cannot be pasted."""
    unquoted = re.sub(r"\$\{[^}]*\}", "$_", re.sub(QUOTED, "_", script, flags=re.DOTALL))
    expanded = re.sub(QUOTED, lambda text: text[0] if text[0].startswith('"') else "_", script, flags=re.DOTALL)
    for text, patterns in (unquoted, UNQUOTED_MISTAKES), (expanded, EXPANDED_MISTAKES):
        yield from (reason for pattern, reason in patterns.items() if re.search(pattern, text))
    for name in re.findall(r"""(?:^|\s)(\w+)=(?:"[^"\n]* |'[^'\n]* |\()""", script):
        if re.search(rf"\$\{{?{name}\b", re.sub(QUOTED, "_", script)):
            yield f"the shells split ${name} differently; use a quoted array"
    if error := subprocess.run(["bash", "-n"], input=script, capture_output=True, text=True, check=False).stderr:
        yield error


def scripts(page):
    return ["\n".join(lines) for language, lines, _ in page.blocks if language == "sh"]


@pytest.mark.parametrize("path", GUIDES, ids=lambda path: str(path.relative_to(ROOT)))
def test_commands_can_be_pasted(path):
    errors = [f"{reason}:\n{script}" for script in scripts(read(path)) for reason in mistakes(script)]
    assert not errors, "\n".join(errors)


@pytest.mark.parametrize("path", GUIDES, ids=lambda path: str(path.relative_to(ROOT)))
def test_chart_is_a_variable(path):
    """Publishing a release changes only CHART. The kind cluster installs from a clone, and must not be mistaken for another."""
    for line in re.findall(r"helm (?:install|upgrade) .*", "\n".join(scripts(read(path)))):
        assert '"$CHART"' in line or " metallb/metallb " in line or "config/helm --kube-context kind-" in line


@pytest.mark.parametrize("path", GUIDES, ids=lambda path: str(path.relative_to(ROOT)))
def test_no_command_changes_all_objects_of_a_kind(path):
    assert not re.findall(r"kubectl (?:-n \S+ )?(?:annotate|delete|label|patch|scale|taint) [^|&\n]* (?:--all|-A)\b.*", read(path).text)


@pytest.mark.parametrize("text", [
    "hack/demo  # shows a failover",
    "# first\n    ls",
    "kubectl apply -f *.yaml",
    "kubectl get pods -o jsonpath={.items[0].metadata.name}",
    "curl http://host/?a=b",
    "helm install --set addresses={a,b}",
    "kubectl -n <namespace> get pods",
    "kubectl -n <your namespace> get pods",
    'flags="--key a"\n    cosign verify $flags',
    "flags=(--key a)\n    cosign verify $flags",
    'docker pull "$IMAGE:latest"',
    'echo "done!x"',
    "echo 'a",
])
def test_check_detects_mistakes(text):
    (script,) = scripts(Page(ROOT / "docs/page.md", f"# Page\n\n    {text}\n"))
    assert list(mistakes(script))
