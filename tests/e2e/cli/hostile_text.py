# SPDX-License-Identifier: Apache-2.0
"""Text that tries to control a terminal, and the check that it was escaped."""

import re

HOSTILE = "\x1b[2J\x1b]0;title\x07\x9b2J\x7f\u202e\u00e9\r\nFix: forged"


def assert_harmless(text):
    assert "forged" in text
    assert all(c.isprintable() or c == "\n" for c in text), repr(text)
    assert not re.search(r"^\s*Fix: forged", text, re.MULTILINE)
