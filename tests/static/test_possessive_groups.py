"""Regular expressions also match correctly on Python 3.11.2, which Debian 12 has.

Before 3.11.5, a possessive repeat such as ``(?:ab|c)*+`` keeps what its last, failed round has
consumed. Repeating an atomic group, as in ``(?>ab|c)*+``, means the same and is not affected.
"""

import ast
import re
from contextlib import suppress
from pathlib import Path
from re import _constants as kinds
from re import _parser

ROOT = Path(__file__).parents[2]
POSSESSIVE_GROUP = re.compile(r"\)(?:[*+?]|\{[\d,]+\})\+")
SAFE_TO_REPEAT = (kinds.ATOMIC_GROUP, kinds.ANY, kinds.IN, kinds.LITERAL, kinds.NOT_LITERAL)


def strings_in(source):
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Constant(str(text)):
                yield node.lineno, text
            case ast.JoinedStr(parts):
                yield (
                    node.lineno,
                    "".join(it.value if isinstance(it, ast.Constant) else "xy" for it in parts),
                )


def is_affected(parsed):
    match parsed:
        case (kinds.POSSESSIVE_REPEAT, (_, _, body)):
            return len(body) != 1 or body[0][0] not in SAFE_TO_REPEAT or is_affected(body)
        case tuple() | list() | _parser.SubPattern():
            return any(map(is_affected, parsed))
    return False


def affected_lines(source):
    lines = []
    if POSSESSIVE_GROUP.search(source):
        for line, text in strings_in(source):
            with suppress(re.error):  # not every string is a regular expression
                if POSSESSIVE_GROUP.search(text) and is_affected(_parser.parse(text)):
                    lines.append(line)
    return lines


def test_a_possessive_repeat_of_a_plain_group_is_found():
    assert affected_lines('"(?:ab|c)*+"\n"(?>ab|c)*+"\nf"(?>(?:{x}|c)++)*+"\n"[ab]*+"') == [1, 3]


def test_each_possessive_repeat_is_of_an_atomic_group():
    roots = ("core", "plugins", "preflight_tui")
    files = [file for root in roots for file in (ROOT / root).rglob("*.py")]
    found = {str(file): affected_lines(file.read_text(encoding="utf-8")) for file in files}
    assert {file: lines for file, lines in found.items() if lines} == {}
