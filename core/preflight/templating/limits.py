"""Bound the memory that one rendering may use."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator
from types import GeneratorType
from typing import cast

from jinja2 import pass_context
from jinja2.exceptions import TemplateError
from jinja2.runtime import Context, Undefined

from preflight.templating.values import ITEM_COST, MAX_TEXT

BUDGET = "the budget"  # a context key that templates cannot name
MAX_PARTS = 1_000_000
"""The number of characters, words or lines into which a text may be split."""

_MAX_LOOPS = 100_000
_MAX_BYTES = 128 * 2**20
_SEPARATOR = re.compile(r"\W")


class Budget:
    """The loop iterations, and the bytes of intermediate values, that a rendering has left."""

    def __init__(self) -> None:
        self.loops = _MAX_LOOPS
        self.bytes = _MAX_BYTES


@pass_context
def counted(context: Context, items: Iterable[object]) -> Iterator[object]:
    """Yield the items of a loop, and charge each iteration."""
    if isinstance(items, Undefined):
        bool(items)  # raises UndefinedError
    for item in items:
        count_iteration(context)
        yield item


def count_iteration(context: Context) -> None:
    """Charge one iteration of a loop, or one call of a macro."""
    budget = cast("Budget", context[BUDGET])
    budget.loops -= 1
    if budget.loops < 0:
        raise TemplateError(f"loops exceed the limit of {_MAX_LOOPS:,} iterations")


@pass_context
def metered(context: Context, value: object) -> object:
    """Charge an intermediate value, or each one that a generator yields."""
    if isinstance(value, GeneratorType):
        return (metered(context, item) for item in cast("Iterable[object]", value))
    if isinstance(value, str):
        check_length(len(value))
    budget = cast("Budget", context[BUDGET])
    budget.bytes -= sys.getsizeof(value)
    if budget.bytes < 0:
        raise TemplateError(f"needs more than {_MAX_BYTES // 2**20} MiB for intermediate values")
    return value


def check_length(length: int, name: str = "") -> None:
    """Raise if a text is too long. ``name`` is the filter that would produce it."""
    if length > MAX_TEXT:
        raise TemplateError(f"{name} produces more than {MAX_TEXT} characters".lstrip())


def joined(name: str, texts: Iterable[str], separator: str = "") -> str:
    """Join the texts for the filter ``name``, and stop as soon as the result is too long."""
    kept: list[str] = []
    size = 0
    for text in texts:
        size += len(text) + len(separator)
        check_length(size, name)
        kept.append(text)
    return separator.join(kept)


def bounded(value: object) -> object:
    """Return ``value`` unless it is too large, counting shared items each time they occur."""
    size, pending = 0, [value]
    while pending:
        item = pending.pop()
        if isinstance(item, str):
            size += len(item)
        elif isinstance(item, list | tuple | dict):
            parts = cast("list[object]", item)
            size += ITEM_COST * len(parts)
            pending += cast("dict[str, object]", item).items() if isinstance(item, dict) else parts
        check_length(size)
    return value


def check_parts(count: int, limit: int = MAX_PARTS) -> None:
    """Raise if a text would be split into too many parts."""
    if count > limit:
        raise TemplateError(f"splits a string into more than {limit:,} parts")


def check_words(text: str, limit: int = MAX_PARTS) -> str:
    """Return ``text`` unless splitting it at spaces and punctuation gives too many parts."""
    if len(text) > limit:
        check_parts(_SEPARATOR.subn("", text, limit + 1)[1], limit)
    return text
