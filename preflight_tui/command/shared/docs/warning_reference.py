"""Build the entries of the page on warnings from the declarations in ``Warn``."""

from __future__ import annotations

import re

from preflight.warnings import Warn
from preflight.warnings.names import Default, Topic
from preflight_tui.command.shared.docs.docstrings import attribute_docstrings

_WRAP = re.compile(r"(?<!\n)\n(?!\n|- ) *")
"""Matches a line break inside a paragraph or a list item."""


def descriptions() -> dict[Warn, str]:
    """Return the Markdown of each warning that has a docstring, with one line per paragraph."""
    docstrings = attribute_docstrings(Warn)
    return {Warn[member]: _WRAP.sub(" ", text) for member, text in docstrings.items()}


def warning_entries() -> str:
    """Return a section for each topic, with an entry for each of its warnings."""
    described = descriptions()
    parts: list[str] = []
    for topic in Topic:
        parts.append(f"## Warnings about {topic.value}")
        for warning in sorted(each for each in described if each.topic is topic):
            level = "Warning" if warning.default is Default.WARN else "Error"
            parts.append(f"### `{warning}`\n\n**{level}.** {described[warning]}")
    return "\n\n".join(parts)
