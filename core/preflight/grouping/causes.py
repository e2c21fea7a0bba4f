"""Group machines by the cause of their failure, for the console, the reports and the alerts.

Two errors have the same cause if they differ only in incidental parts (``incidentals.py``), and in
each machine's own name or address (``own_names.py``).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from itertools import takewhile

from preflight.grouping.incidentals import split_at_incidentals, without_incidentals
from preflight.grouping.own_names import OwnNames, Pattern

_DIFFERS = "…"
_SPACE = re.compile(r"(\s+)")
_TOKEN = re.compile(r"\w+|\W")


def group_by_cause(
    errors: Sequence[tuple[str, str]], names: OwnNames, *, is_about_login: bool = False
) -> list[list[int]]:
    """Given machines with their errors, return the indexes of each group, the largest first.

    In an error that ``is_about_login``, a port is a part of the machine's own address.
    """
    blanked = without_incidentals({text for _, text in errors}, with_ports=is_about_login)
    texts = [(machine, [blanked[text]]) for machine, text in errors]
    groups: dict[Pattern, list[int]] = {}
    for index, (pattern,) in enumerate(names.patterns(texts)):
        groups.setdefault(pattern, []).append(index)
    return sorted(
        groups.values(), key=lambda group: (-len(group), min(errors[index][0] for index in group))
    )


def common_text(texts: Iterable[str]) -> str:
    """Return what the texts of a group have in common, with "…" wherever they differ."""
    distinct = list(dict.fromkeys(texts))
    if len(distinct) == 1:
        return distinct[0]
    split = [split_at_incidentals(text) for text in distinct]
    if len(set(map(len, split))) > 1:
        return _common_words(distinct)
    return "".join(
        _DIFFERS if index % 2 and len(set(pieces)) > 1 else _common_words(pieces)
        for index, pieces in enumerate(zip(*split, strict=True))
    )


def _common_words(texts: Sequence[str]) -> str:
    split = [_SPACE.split(text) for text in set(texts)]
    if len(set(map(len, split))) > 1:
        return _common_ends(texts)
    return "".join(map(_common_ends, zip(*split, strict=True)))


def _common_ends(texts: Sequence[str]) -> str:
    """Keep the beginning and the end that all texts share, without cutting a word or a number."""
    if len(set(texts)) == 1:
        return texts[0]
    tokens: list[list[str]] = [_TOKEN.findall(text) for text in set(texts)]
    start = _common_start(tokens)
    end = _common_start([each[len(start) :][::-1] for each in tokens])
    return "".join([*start, _DIFFERS, *reversed(end)])


def _common_start(lists: Sequence[list[str]]) -> list[str]:
    columns = zip(*lists, strict=False)
    return [column[0] for column in takewhile(lambda column: len(set(column)) == 1, columns)]
