# SPDX-License-Identifier: Apache-2.0
"""Extracts commands and examples from docs/, so that the tests run what readers see."""

import re

from tests.cluster.images import PROJECT


def section(page, heading):
    """Returns the text between a heading of docs/PAGE.md and the next heading of any level."""
    text = (PROJECT / "docs" / f"{page}.md").read_text()
    found = re.search(rf"^#+ (?:\d\. )?{re.escape(heading)}\n(.*?)(?=^##|\Z)", text, re.MULTILINE | re.DOTALL)
    assert found, f'docs/{page}.md has no section "{heading}"'
    return found[1]


def commands(page, heading):
    """Returns the lines of a section's indented code blocks, with continuation lines joined."""
    prose = re.sub(r"```.*?```", "", section(page, heading), flags=re.DOTALL)
    found = re.findall(r"^    (\S.*)", re.sub(r"\\\n +", "", prose), re.MULTILINE)
    assert found, f'docs/{page}.md has no commands in "{heading}"'
    return found


def steps(page, heading):
    """Returns {number: commands} for the numbered steps of a section. The commands before the first step have number 0.

    A command continues on the lines that are indented further, and on a line that is only "done".
    """
    parts = re.split(r"^\d\. ", re.sub(r"```.*?```", "", section(page, heading), flags=re.DOTALL), flags=re.MULTILINE)
    return {number: re.findall(r"^ {4,7}(\S.*(?:\n {8,}\S.*|\n +done$)*)", part, re.MULTILINE) for number, part in enumerate(parts)}


def yaml_example(page, heading):
    """Returns a section's first YAML block."""
    return re.search(r"```yaml\n(.*?)```", section(page, heading), re.DOTALL)[1]
