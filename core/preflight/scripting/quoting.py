"""Find out in which kind of quotes a text stands in a script, and whether it survives there."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import repeat
from typing import Literal, TypeAlias

from preflight.system.patterns import lazy_pattern

Place: TypeAlias = Literal["bare", "single", "double", "expanded", "literal"]
"""``expanded`` and ``literal`` are the two kinds of here-document. A comment is ``literal`` too."""

STAND_IN = "zq'xj"
"""Replaces a secret. The filter ``quote`` escapes its apostrophe for either shell."""

_SH_DOCUMENT = lazy_pattern(r"""<<-?[ \t]*(['"\\]?)([A-Za-z_][\w.-]*)['"]?""")
_POWERSHELL_DOCUMENT = lazy_pattern(r"""(?s)@(['"])[ \t]*\r?\n.*?\n\1@""")
_EXPANSION = r"`|\$[\w{(@*#?$!-]"
_SPECIAL_IN_SH: dict[Place, str] = {
    "bare": rf"""[\s|&;<>()\\"']|^[#~]|{_EXPANSION}""",
    "single": "'",
    "double": rf'"|\\([$"\\\n]|$)|{_EXPANSION}',
    "expanded": rf"\\([$\\\n]|$)|{_EXPANSION}",
}
_POWERSHELL_EXPANSION = r"\$[\w{(?$^:]"
# These starts make a word a comment, a splat or a redirection, or split it into two arguments.
_POWERSHELL_START = r"^([#@<\]]|[1-6*]?>|\.\$|-[^\W\d].*[.\[])"
_SPECIAL_IN_POWERSHELL: dict[Place, str] = {
    "bare": rf"""[\s|&;(){{}},`"'\u2018-\u201e]|{_POWERSHELL_START}|{_POWERSHELL_EXPANSION}""",
    "single": r"['\u2018-\u201b]",
    "double": rf'[`"\u201c-\u201e]|{_POWERSHELL_EXPANSION}',
    "expanded": f"`|{_POWERSHELL_EXPANSION}",
}


def survives(text: str, place: Place, *, powershell: bool) -> bool:
    """Return whether the shell passes ``text`` on unchanged."""
    special = (_SPECIAL_IN_POWERSHELL if powershell else _SPECIAL_IN_SH).get(place)
    return not (special and re.search(special, text))


def occurrences(text: str, script: str, *, powershell: bool) -> Iterator[tuple[int, Place]]:
    """Yield where each occurrence of ``text`` starts."""
    if starts := [found.start() for found in re.finditer(re.escape(text), script)]:
        places = places_of(script, powershell=powershell)
        for start in starts:
            yield start, places[start]


_QUOTES: dict[str, Place] = {"'": "single", '"': "double"}


def places_of(script: str, *, powershell: bool) -> list[Place]:
    """Return the place of each character. An opening quote is still outside its quotes."""
    places: list[Place] = []
    opened: list[str] = []  # the quotes, parentheses and backticks that have yet to be closed
    documents: list[re.Match[str]] = []  # the here-documents that begin in the next line
    while (at := len(places)) < len(script):
        char, inside, length = script[at], "".join(opened[-1:]), 1
        place = _QUOTES.get(inside, "bare")
        if char == (")" if inside == "(" else inside):
            opened.pop()
        elif place == "single":
            pass
        elif char == ("`" if powershell else "\\"):
            length = 2
        elif script.startswith("$(", at):
            opened.append("(")
            length = 2
        elif char == "`" or (place == "bare" and char in "'\"("):
            opened.append(char)
        elif place == "double":
            pass
        elif char == "#" and not script[at - 1 : at].strip():
            place, length = "literal", _length_until(r"(?m)$", script, at)
        elif powershell and script.startswith("<#", at):
            place, length = "literal", _length_until("#>", script, at)
        elif powershell and (found := _POWERSHELL_DOCUMENT.match(script, at)):
            place, length = "literal" if found[1] == "'" else "expanded", len(found[0])
        elif not powershell and script.startswith("<<<", at):
            length = 3
        elif not powershell and (found := _SH_DOCUMENT.match(script, at)):
            documents.append(found)
            length = len(found[0])
        elif char == "\n" and documents:
            quote, word = documents.pop(0).groups()
            place = "literal" if quote else "expanded"
            length = _length_until(rf"(?m)^\t*{re.escape(word)}$", script, at)
        places.extend(repeat(place, length))
    return places


def _length_until(end: str, script: str, start: int) -> int:
    found = re.compile(end).search(script, start)
    return (found.end() if found else len(script)) - start
