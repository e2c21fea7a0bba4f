"""Turn YAML parser errors into messages that explain the fix.

``source.py`` calls these functions when parsing fails. The parser reports where it gave up, which
is often after the mistake. :func:`syntax_problem` therefore recognizes the usual mistakes from the
parser's message and the nearby lines, and the first match wins. If nothing matches, the parser's
own message is shown.

A parser's *mark* counts lines and columns from 0, and a problem counts them from 1. *Flow* is
YAML's word for a list or map in brackets.
"""

from __future__ import annotations

import re

import yaml

from preflight.errors import Problem
from preflight.parsing.text_file import BACKSLASH_HINT, COMMENT_HINT, paste_error_hint
from preflight.system.patterns import lazy_pattern

MAX_DEPTH = 200
TOO_DEEP = f"nested too deeply; the limit is {MAX_DEPTH} levels"

_BARE_TEMPLATE = re.compile(r":\s+\{\{|^\s*-\s+\{\{")
_COMMENT = lazy_pattern(r":\s+#[^\s#]")
_ALIGN_ITEM = "indent this line like the other list items"
# (fragment of libyaml's message, pattern for the line, hint). The first match wins.
_HINTS: tuple[tuple[str, str, str], ...] = (
    ("cannot start any token", r"^\s*\t", "tabs cannot be used for indentation: use spaces"),
    ("maximum nesting depth", r"", TOO_DEEP),
    ("violates indentation", r"", "tabs cannot be used for indentation: use spaces"),
    ("cannot start any token", r"", "a value that begins with @, ` or % must be in quotes"),
    ("", _BARE_TEMPLATE.pattern, 'a template must be in quotes, "{{ … }}"'),
    ("alias", r"", "a value that begins with * must be in quotes"),
    ("anchor", r"", "a value that begins with & must be in quotes"),
    ("mapping values are not allowed", r"", "a value that contains ': ' must be in quotes"),
    ("unknown escape", r"", BACKSLASH_HINT),
    ("expected hexdecimal", r"", BACKSLASH_HINT),
    ("did not find expected key", r"", "check the indentation and the quotes here"),
    ("expected '-' indicator", r"^\s*\w+:", "indent this line like the other keys of its item"),
    ("expected '-' indicator", r"", _ALIGN_ITEM),
)
_MERGE = lazy_pattern(r"^<{7} .*\n(?s:.*?)^>{7} ", re.MULTILINE)
_FIRST_KEY = lazy_pattern(r"\s*(- +)?[^\s:]+\s*")
# Malformed keys, which the parser only notices on the following line.
_MALFORMED_KEYS = (
    (re.compile(r"\s*-[A-Za-z_]\w*:(\s|$)"), "add a space after the -"),
    (re.compile(r"\s*(- +)?[A-Za-z_]\w*:[^\s:/\\]"), "add a space after the colon"),
    # An absolute path follows the key. A drive such as C:/ and a URL do not count.
    (re.compile(r"\s*(- +)?[A-Za-z_]\w+:/(?!/)"), "add a space after the colon"),
    (re.compile(r"\s*(- +)?[A-Za-z_]\w*\s*=\s"), "use a colon instead of ="),
)


def syntax_problem(file: str, text: str, exc: yaml.MarkedYAMLError) -> Problem:
    """Describe a syntax error. An unclosed construct is reported where it starts."""
    if unfinished := unfinished_merge(file, text):
        return unfinished
    message = " ".join(part for part in (exc.context, exc.problem) if part)
    # `mark` is where the parser gave up, and `start` is where the unfinished construct begins.
    mark, start = exc.problem_mark or exc.context_mark, exc.context_mark
    if mark is None:
        return Problem(f"invalid YAML: {message}", file=file)
    lines = text.splitlines()
    line = lines[mark.line] if mark.line < len(lines) else ""
    for number in range(mark.line, max(-1, mark.line - 3), -1):  # the cause may be a few lines up
        if number < len(lines) and (cause := paste_error_hint(lines[number])):
            return Problem(f"invalid YAML: {cause}", file=file, line=number + 1, column=1)

    if start is not None and "quoted scalar" in message and "end of stream" in message:
        mark, message = start, "the quote that begins here is never closed"
    elif start is not None and "could not find expected ':'" in message:
        mark = start
        message = "this line is missing a colon, or belongs to the value above: indent it more"
    elif "parsing a flow node" in message and not _BARE_TEMPLATE.search(line):
        message = "a value is missing here, or an earlier [ or { is not closed"
    elif "parsing a flow" in message and line.startswith("{{", mark.column):
        message = 'a value that contains a template must be in quotes, "… {{ … }}"'
    elif start is not None and "parsing a flow" in message and not _BARE_TEMPLATE.search(line):
        # An unquoted value such as #ff0000 starts a comment, which hides the rest of its line.
        for number in range(start.line, mark.line):
            if match := _COMMENT.search(lines[number]):
                message = f"invalid YAML: {COMMENT_HINT}"
                return Problem(message, file=file, line=number + 1, column=match.end() - 1)
        bracket = "[" if "sequence" in message else "{"
        unclosed = f"the {bracket} on line {start.line + 1} is not closed"
        message = f"a comma or quotes are missing here, or {unclosed}"
    elif "expected key" in message and line[: mark.column].rstrip()[-1:] in ("'", '"'):
        message = "text follows the closing quote: wrap the whole value in the other kind of quotes"
    elif "expected key" in message and line.startswith("- ", mark.column):
        message = _ALIGN_ITEM
    elif "expected '-' indicator" in message and start and start.column == mark.column:
        # The line is aligned with the dashes of the list, but has no dash.
        message = "add '- ' if this line starts a new list item, or else correct its indentation"
    elif "mapping values" in message and _FIRST_KEY.fullmatch(line, 0, mark.column):
        # The line above was read as the start of a string, perhaps because its key is malformed.
        above = lines[mark.line - 1] if mark.line else ""
        for pattern, hint in _MALFORMED_KEYS:
            if match := pattern.match(above):
                message = f"invalid YAML: {hint}"
                return Problem(message, file=file, line=mark.line, column=match.end())
        message = (
            "this line continues the value above it: indent it like the line above, "
            "or end that one with a colon"
        )
    else:
        message = _hint(message, line) or message
    return Problem(
        f"invalid YAML: {message}", file=file, line=mark.line + 1, column=mark.column + 1
    )


def second_document_problem(file: str, text: str, start_line: int) -> Problem:
    """Return a problem located at the ``---`` of the document whose content has this line index."""
    lines = text.splitlines()[: start_line + 1]
    line = max((n for n, line in enumerate(lines, 1) if line.startswith("---")), default=1)
    message = "invalid YAML: only one document per file is allowed: remove the ---"
    return Problem(message, file=file, line=line, column=1)


def unfinished_merge(file: str, text: str) -> Problem | None:
    """Return a problem located at the first Git conflict marker, if there is one."""
    merge = _MERGE.search(text)
    if merge is None:
        return None
    hint = "keep the correct version and remove the lines <<<<<<<, ======= and >>>>>>>"
    message = f"unresolved Git merge conflict: {hint}"
    return Problem(message, file=file, line=text.count("\n", 0, merge.start()) + 1, column=1)


def control_character_problem(file: str, text: str, character: str) -> Problem:
    """Return a problem located at the first occurrence of a character that YAML forbids."""
    before = re.split(r"\r\n|[\r\n]", text.partition(character)[0])
    message = f"invalid YAML: invisible control character {ord(character):#04x}: remove it"
    return Problem(message, file=file, line=len(before), column=len(before[-1]) + 1)


def _hint(message: str, line: str) -> str:
    for fragment, pattern, hint in _HINTS:
        if fragment in message and re.search(pattern, line):
            return hint
    return ""
