"""Undo the wrapping of lines, so that a secret is found across a padded line break.

A program may add spaces around a break, or break at a space of the secret and drop it. So wrapped
text is compared with all padding removed (*squeezed*). That is too slow for all output, so the fast
path removes the padding only at the breaks (*unwrapped*).
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import product

PADDING = " \t\r\n|"  # PowerShell 7 begins each line of an error with a bar
_GAP = re.compile(f"([{PADDING}]+)")


def squeeze(text: str) -> str:
    for char in PADDING:  # several times faster than a regex
        text = text.replace(char, "")
    return text


def unwrap(lines: Iterable[str]) -> str:
    text = "".join([line.strip(PADDING) for line in lines])
    return unwrap(text.split("\n")) if "\n" in text else text


def unwrapped_variants(anchor: str) -> set[str]:
    """Return all that :func:`unwrap` can leave of ``anchor``, wherever the breaks are."""
    parts = _GAP.split(anchor.strip(PADDING))
    choices = ((part, "") if index % 2 else (part,) for index, part in enumerate(parts))
    return set(map("".join, product(*choices)))
