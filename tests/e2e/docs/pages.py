# SPDX-License-Identifier: Apache-2.0
"""Reads the pages of the documentation."""

import functools
import pathlib
import re

from tests.cluster.images import PROJECT

ROOT = pathlib.Path(PROJECT)


class Page:
    """A parsed Markdown page. `prose` holds the lines outside code blocks, and `spans` the inline code. `blocks` holds
    (language, lines, prose of the enclosing section) for each code block. An indented block has the language "sh".
    """

    def __init__(self, path, text):
        self.path, self.text = path, text
        self.prose, self.blocks, section, code, fence = [], [], [], None, None
        for line in text.splitlines():
            if fence is not None and line.strip() == "```":
                fence = code = None
            elif fence is not None:
                code.append(line[fence:])
            elif begin := re.match(r"( *)```(\w*)$", line):
                fence, code = len(begin[1]), []
                self.blocks.append((begin[2], code, section))
            elif line.startswith("    ") and (code is not None or not self.prose[-1]):
                if code is None:
                    code = []
                    self.blocks.append(("sh", code, section))
                code.append(line)
            else:
                code = code if not line else None
                section = [] if line.startswith("#") else section
                section.append(line)
                self.prose.append(line)
        self.spans = re.findall(r"`([^`]+)`", "\n".join(self.prose))

    def commands(self):
        """Yields each line of the shell code blocks, paired with the prose lines of the enclosing section."""
        for language, lines, section in self.blocks:
            if language in ("", "sh"):
                yield from ((line.strip().removeprefix("$ "), section) for line in lines)

    def manifests(self):
        for language, lines, section in self.blocks:
            text = "\n".join(lines)
            if language == "yaml" or re.search(r"^ *apiVersion: ", text, re.MULTILINE):
                yield text, section

    def code(self):
        return [*self.spans, *(line for line, _ in self.commands())]

    def anchors(self):
        found = set(re.findall(r'<a id="([\w-]+)"></a>', self.text))
        for title in re.findall(r"^#+ (.*)$", "\n".join(self.prose), re.MULTILINE):
            slug = re.sub(r"[^\w\- ]", "", re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", title).lower()).strip().replace(" ", "-")
            found.add(slug if slug not in found else f"{slug}-1")
        return found


@functools.cache
def read(path):
    return Page(path, path.read_text())
