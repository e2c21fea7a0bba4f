"""Find the parts of an error that differ each time the same thing goes wrong.

A part is *incidental* only if its form or its label shows that it is a time, a process ID or a
generated name. A bare number never is, because it may be a status, an error code or a port.
Wrongly splitting a group costs the operator a line, but wrongly joining two hides a cause.

There are three rules:

1. A part has a known form, such as ``12:00:01`` or ``pid 812``. The forms are listed in
   ``incidental_forms.py``.
2. A name in a temporary folder does not read like one that a person chose: ``/tmp/x8Kq2Z``.
3. A name in any folder ends in random characters: ``./stage.5QJfut``.

The first two rules look at one text, in :func:`split_at_incidentals`. The third compares several
texts, so only :func:`without_incidentals` applies it.

Every repeat is bounded or starts at a word's beginning, so that a search takes linear time.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from functools import cache
from typing import NamedTuple

from preflight.grouping import incidental_forms as forms

_BLANK = "\0"  # stands for an incidental part


def without_incidentals(texts: Collection[str], *, with_ports: bool = False) -> dict[str, str]:
    """Return each text in a form that is equal for texts that differ only in incidental parts."""
    generated_shapes = _find_generated_shapes(texts)
    blanked: dict[str, str] = {}
    for text in texts:
        without_suffixes = _blank_suffixes(text, generated_shapes)
        pieces = split_at_incidentals(without_suffixes, with_ports=with_ports)
        lasting_pieces = pieces[::2]
        blanked[text] = _BLANK.join(lasting_pieces)
    return blanked


def split_at_incidentals(text: str, *, with_ports: bool = False) -> list[str]:
    """Split a text so that every second piece is incidental. The first and the last are not."""
    pieces: list[str] = []
    done = 0
    for start, end in _incidental_spans(text, with_ports):
        pieces += [text[done:start], text[start:end]]
        done = end
    return [*pieces, text[done:]]


# Rule 1: known forms


def _incidental_spans(text: str, with_ports: bool) -> Iterator[tuple[int, int]]:
    for match in _any_form(with_ports).finditer(text):
        if match["temporary"]:
            yield from _generated_spans(text, *match.span("temporary"))
        elif match["pids"]:
            yield match.span("pids")  # without their label
        else:
            yield match.span()


@cache
def _any_form(with_ports: bool) -> re.Pattern[str]:
    """Return one pattern for all forms. If several match at the same place, the first wins."""
    alternatives = [*forms.TIMES, *forms.PROCESS_IDS, *forms.GENERATED]
    if with_ports:
        alternatives.append(forms.PORT)
    alternatives += [*forms.PROCESS_IDS_IN_NAMES, _NAME_IN_TEMPORARY_FOLDER]
    return re.compile("|".join(alternatives))


@cache
def _stamp() -> re.Pattern[str]:
    """Return the pattern of a *stamp*: a part that shows a whole name to be generated."""
    return re.compile("|".join([*forms.TIMES, *forms.PROCESS_IDS, *forms.GENERATED]))


# Rule 2: names in a temporary folder

_TEMPORARY_FOLDER = r"(?:/tmp/|(?i:\\temp\\{1,2})|/T/)"  # on Linux, Windows and macOS
_TEMPORARY_FOLDER_MAX_CHARS = 8
_NAME_IN_TEMPORARY_FOLDER = rf"{_TEMPORARY_FOLDER}(?P<temporary>[\w.-]+)"
_WORD = re.compile(r"\w+")
_MADE_BY_A_TOOL = re.compile(r"tmp\w{6,}|pip-[\w-]+")

# A person chooses words such as video, MyVideo, README or v, each with up to two digits after it,
# and joins them with underscores.
_LETTERS_OF_A_WORD = r"(?:[A-Z]?[a-z]{2,}(?:[A-Z][a-z]{2,})*|[A-Z]+|[a-z])"
_CHOSEN_BY_A_PERSON = re.compile(rf"(?:{_LETTERS_OF_A_WORD}?\d{{0,2}}(?:_|$))+")


def _generated_spans(text: str, start: int, end: int) -> Iterator[tuple[int, int]]:
    """Yield what is generated of the temporary name ``text[start:end]``: all, or some words."""
    name = text[start:end]
    if _MADE_BY_A_TOOL.fullmatch(name) or _stamp().search(name):
        yield start, end
        return
    for word in _WORD.finditer(text, start, end):
        if _MADE_BY_A_TOOL.fullmatch(word[0]) or not _CHOSEN_BY_A_PERSON.fullmatch(word[0]):
            yield word.span()


# Rule 3: random suffixes
#
# mktemp and Python's mkdtemp append random characters to a *stem*, such as "stage.". By chance, the
# characters sometimes read like a word, so one name alone does not tell. But the same command gives
# names of the same *shape* on every machine: the same stem, and a suffix of the same length. If any
# name of a shape is clearly random, all names of that shape therefore count as generated.

_PYTHON_STEM = "tmp"  # the default of mkdtemp, and the only stem that ends without a separator
_SUFFIXED_NAME = re.compile(
    r"(?<![\w.-])"  # the beginning of a name
    r"(?P<stem>tmp(?=[a-z0-9_]{8}\b)|[\w.-]{1,64}?[._-])"
    r"(?P<suffix>[a-z0-9_]{8}|[A-Za-z0-9]{6,10})"  # from mkdtemp, or from mktemp
    r"(?=\.tmp\b|(?![\w-]|\.\w))"  # the end of the name, with no extension other than .tmp
)
_MIXED_CASE = re.compile(r"(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9]+")
# Mixed case that is not random: Galaxy, iPhone, SSLError.
_CAMEL_CASE = re.compile(r"(?:[a-z]?[A-Z]*[a-z]{3,}|[A-Z][a-z])(?:[A-Z][a-z]{2,}|[A-Z]{2,}|\d)*")
# Lower case is random only with a digit between two letters, or with a final underscore.
_RANDOM_LOWER_CASE = re.compile(r"(?=.*(?:[a-z]\d[a-z]|_$))[a-z0-9_]{8}")


class _Shape(NamedTuple):
    stem: str
    suffix_length: int


def _shape_of(name: re.Match[str]) -> _Shape:
    return _Shape(name["stem"], len(name["suffix"]))


def _find_generated_shapes(texts: Collection[str]) -> set[_Shape]:
    shapes: set[_Shape] = set()
    for text in texts:
        for name in _SUFFIXED_NAME.finditer(text):
            if not _is_left_to_other_rules(name[0]) and _has_random_suffix(text, name):
                shapes.add(_shape_of(name))
    return shapes


def _is_left_to_other_rules(name: str) -> bool:
    """Return whether rule 1 or 2 covers a name. They would miss it if its suffix were blank."""
    return bool(_stamp().search(name)) or name.startswith("pip-")


def _has_random_suffix(text: str, name: re.Match[str]) -> bool:
    suffix = name["suffix"]
    if _MIXED_CASE.fullmatch(suffix) and not _CAMEL_CASE.fullmatch(suffix):
        return True
    if _RANDOM_LOWER_CASE.fullmatch(suffix):
        return True
    # In a temporary folder, less evidence is enough, as in rule 2.
    before = text[max(0, name.start() - _TEMPORARY_FOLDER_MAX_CHARS) : name.start()]
    is_temporary = re.search(rf"{_TEMPORARY_FOLDER}$", before) is not None
    return is_temporary and not _CHOSEN_BY_A_PERSON.fullmatch(suffix)


def _blank_suffixes(text: str, generated_shapes: Collection[_Shape]) -> str:
    def blank(name: re.Match[str]) -> str:
        if _shape_of(name) not in generated_shapes:
            return name[0]
        if name["stem"] == _PYTHON_STEM:
            return _BLANK  # rule 2 blanks such a name whole, and both must give the same text
        return name["stem"] + _BLANK

    return _SUFFIXED_NAME.sub(blank, text)
