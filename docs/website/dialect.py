"""Translate the manual's GitHub Markdown for Python-Markdown, which Zensical uses."""

from __future__ import annotations

import re
from collections.abc import Callable

from markdown_it import MarkdownIt

_PARSER = MarkdownIt("commonmark", {"inline_definitions": True}).enable("table").disable("inline")
_CODE_OR_LINK = re.compile(r"(`+)(?s:.+?)\1|(?<=\]\()(?P<path>[^)\s#:]+)(?=[#)\s])")
_DEFINED_PATH = re.compile(r"(?<=\]: )[^\s#:]+(?=[#\s]|$)")
_KEYWORDS = re.compile(r"<!-- help: (.+) -->")


def translate(markdown: str, relink: Callable[[str], str]) -> str:
    """Return the translated page, with the path of each local link passed through ``relink``."""
    lines = markdown.splitlines()
    indents = [0] * len(lines)
    block_starts: set[int] = set()
    for token in _PARSER.parse(markdown):
        if token.map is None:
            continue
        first, end = token.map
        if token.type == "fence":  # an attribute such as file=NAME would turn the code into prose
            lines[first] = re.sub(r"(```\w+) .*", r"\1", lines[first])
        elif token.type == "list_item_open":  # its content needs four spaces, whatever the marker
            marker_width = len(f"{token.info}{token.markup} ")
            for number in range(first + 1, end):
                indents[number] += 4 - marker_width
            block_starts.add(first)
        elif token.type == "html_block":  # the search finds only what is on the page
            lines[first] = _KEYWORDS.sub(r"<small>Keywords: \1</small>\n", lines[first])
        elif token.type == "definition":  # [name]: path
            lines[first] = _DEFINED_PATH.sub(lambda path: relink(path[0]), lines[first])
        elif token.type in ("heading_open", "paragraph_open", "tr_open"):
            text = "\n".join(lines[first:end])
            lines[first:end] = _inline(text, relink, is_row=token.type == "tr_open").split("\n")
    return "\n".join(
        ("\n" if number in block_starts else "") + " " * indents[number] + line
        for number, line in enumerate(lines)
    )


def _inline(text: str, relink: Callable[[str], str], *, is_row: bool) -> str:
    def replace(match: re.Match[str]) -> str:
        if match["path"]:
            return relink(match["path"])
        # Only GitHub needs an escape for a pipe in a table's code.
        return match[0].replace("\\|", "|") if is_row else match[0]

    return _CODE_OR_LINK.sub(replace, text)
