"""Ansible's filters and tests for lists and maps, and Jinja's that need a size limit."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from functools import reduce
from random import Random
from typing import cast

from jinja2 import Environment, pass_environment
from jinja2.exceptions import TemplateError
from jinja2.filters import do_batch, sync_do_slice, sync_do_unique

from preflight.parsing.number_keys import with_numbers
from preflight.templating.limits import bounded, check_length
from preflight.templating.values import ITEM_COST, as_map, plain

_LIST_MERGES: Mapping[str, Callable[[list[object], list[object]], list[object]]] = {
    "replace": lambda _old, new: new,
    "keep": lambda old, _new: old,
    "append": lambda old, new: old + new,
    "prepend": lambda old, new: new + old,
    "append_rp": lambda old, new: [item for item in old if item not in new] + new,
    "prepend_rp": lambda old, new: new + [item for item in old if item not in new],
}


def listed(value: object) -> object:
    """Turn the result of a filter such as ``map`` into a list, which can be counted and indexed.

    An error in an item is only raised when that item is read: ``first`` may not get so far.
    """
    if not isinstance(value, Iterator):
        return value
    items: list[object] = []
    try:
        items.extend(cast("Iterator[object]", value))  # keeps the items before an error
    except Exception as exc:
        return _FailingList(items, exc)
    return items


class _FailingList:
    """The first items of a list, and the error that the next one raised."""

    def __init__(self, items: list[object], error: Exception) -> None:
        self._items = items
        self._error = error

    def __iter__(self) -> Iterator[object]:
        yield from self._items
        raise self._error

    def __len__(self) -> int:
        raise self._error

    def __bool__(self) -> bool:
        return any(True for _ in self)

    def __str__(self) -> str:
        raise self._error


def _data(value: object) -> object:
    """Return a value as plain data, in which the keys that are numbers stay numbers."""
    return with_numbers(plain(value))


def as_list(name: str, value: object) -> list[object]:
    """Return the input of the filter ``name`` as a plain list."""
    items = _data(value)
    if not isinstance(items, list):
        raise TemplateError(f"{name} expects a list")
    return cast("list[object]", items)


def _flatten(value: object, levels: int | None = None, skip_nulls: bool = True) -> list[object]:
    def members(items: list[object], depth: int) -> Iterator[object]:
        for item in items:
            if isinstance(item, list) and (levels is None or depth < levels):
                yield from members(cast("list[object]", item), depth + 1)
            elif item is not None or not skip_nulls:
                yield item

    return list(members(as_list("flatten", value), 0))


def _keys_if_map(value: object) -> object:
    fields = as_map(value)
    return value if fields is None else list(fields)


def _hashable(value: object) -> object:
    """Return a stand-in for plain data that is equal whenever the data is equal."""
    if isinstance(value, list):
        return tuple(map(_hashable, cast("list[object]", value)))
    fields = as_map(value)
    return value if fields is None else frozenset((key, _hashable(fields[key])) for key in fields)


def _distinct(items: list[object]) -> dict[object, object]:
    """Return the first of all equal items, by their stand-ins."""
    distinct: dict[object, object] = {}
    for item in items:
        distinct.setdefault(_hashable(item), item)
    return distinct


@pass_environment
def _unique(
    dialect: Environment,
    value: Iterable[object],
    case_sensitive: bool | None = None,
    attribute: str | int | None = None,
) -> list[object]:
    """As in Ansible, the case of strings matters if one of the items is a list or a map."""
    items = list(value)
    try:
        return list(sync_do_unique(dialect, items, bool(case_sensitive), attribute))
    except TypeError:
        if case_sensitive is False or attribute is not None:
            raise TemplateError("unique cannot compare lists or maps with arguments") from None
        return list(_distinct(as_list("unique", items)).values())


def _set_filter(name: str, keeps: Callable[[bool, bool], bool]) -> Callable[..., list[object]]:
    """Return a filter that ``keeps`` distinct items by which of two lists have them, in order."""

    def by_content(items: object) -> dict[object, object]:
        return _distinct(as_list(name, _keys_if_map(items)))

    def apply(value: object, other: object) -> list[object]:
        left, right = by_content(value), by_content(other)
        both = left | {key: item for key, item in right.items() if key not in left}
        return [item for key, item in both.items() if keeps(key in left, key in right)]

    return apply


def _zip(value: object, *others: object) -> list[object]:
    lists = [as_list("zip", items) for items in (value, *others)]
    return [list(row) for row in zip(*lists, strict=False)]


def _product(value: object, *others: object) -> object:
    lists = [as_list("product", items) for items in (value, *others)]
    check_length(math.prod(map(len, lists)) * len(lists) * ITEM_COST, "product")
    return bounded([list(row) for row in itertools.product(*lists)])


def _batch(value: object, linecount: int, fill_with: object = None) -> object:
    check_length(linecount * ITEM_COST, "batch")
    return bounded(list(do_batch(as_list("batch", value), linecount, fill_with)))


def _slice(value: object, slices: int, fill_with: object = None) -> object:
    check_length(slices * ITEM_COST, "slice")
    return bounded(list(sync_do_slice(as_list("slice", value), slices, fill_with)))


def needs_seed(name: str) -> str:
    """Return the error for ``random`` or ``shuffle`` without a seed."""
    return f"{name} would cause a change in every run: write {name}(seed=target.name)"


def _seeded(name: str, seed: object) -> Random:
    if (seed := plain(seed)) is None:
        raise TemplateError(needs_seed(name))
    return Random(cast("str", seed))


def _random(value: object, start: int = 0, step: int = 1, seed: object = None) -> object:
    choices = _data(value)
    if isinstance(choices, int):
        return _seeded("random", seed).randrange(start, choices, step)
    return _seeded("random", seed).choice(as_list("random", choices))


def _shuffle(value: object, seed: object = None) -> list[object]:
    items = as_list("shuffle", value)
    _seeded("shuffle", seed).shuffle(items)
    return items


def _dict2items(value: object, key_name: str = "key", value_name: str = "value") -> list[object]:
    fields = as_map(_data(value))
    if fields is None:
        raise TemplateError("dict2items expects a map")
    return [{key_name: key, value_name: item} for key, item in fields.items()]


def _items2dict(
    value: object, key_name: str = "key", value_name: str = "value"
) -> dict[object, object]:
    result: dict[object, object] = {}
    for fields in map(as_map, as_list("items2dict", value)):
        if fields is None or key_name not in fields or value_name not in fields:
            raise TemplateError(f"items2dict expects maps with {key_name!r} and {value_name!r}")
        result[fields[key_name]] = fields[value_name]
    return result


@pass_environment
def _extract(
    dialect: Environment, key: object, container: object, morekeys: object = None
) -> object:
    further = cast("list[object]", morekeys) if isinstance(morekeys, list) else [morekeys]
    keys = [plain(key), *([] if morekeys is None else further)]
    return reduce(dialect.getitem, keys, container)


def _combine(
    *values: object, recursive: bool = False, list_merge: str = "replace"
) -> dict[str, object]:
    if list_merge not in _LIST_MERGES:
        raise TemplateError(f"combine expects a list_merge of {', '.join(_LIST_MERGES)}")

    def merged(old: object, new: object) -> object:
        if recursive and as_map(old) is not None and as_map(new) is not None:
            return _combine(old, new, recursive=True, list_merge=list_merge)
        if isinstance(old, list) and isinstance(new, list):
            return _LIST_MERGES[list_merge](cast("list[object]", old), cast("list[object]", new))
        return new

    combined: dict[str, object] = {}
    for value in map(_data, values):
        entries = cast("list[object]", value) if isinstance(value, list) else [value]
        for entry in entries:
            fields = as_map(entry)
            if fields is None:
                raise TemplateError("combine expects maps, or lists of maps")
            for key, new in fields.items():
                combined[key] = merged(combined.get(key), new)
    return cast("dict[str, object]", _data(combined))


def _all(value: Iterable[object]) -> bool:
    return all(value)


def _any(value: Iterable[object]) -> bool:
    return any(value)


def _contains(value: Container[object], member: object) -> bool:
    return member in value


def _is_subset(value: object, other: object) -> bool:
    return not _difference(as_list("subset", value), as_list("subset", other))


def _is_superset(value: object, other: object) -> bool:
    return not _difference(as_list("superset", other), as_list("superset", value))


_difference = _set_filter("difference", lambda left, right: left and not right)
LIST_FILTERS: Mapping[str, object] = {
    "batch": _batch,
    "combine": _combine,
    "dict2items": _dict2items,
    "difference": _difference,
    "extract": _extract,
    "flatten": _flatten,
    "intersect": _set_filter("intersect", lambda left, right: left and right),
    "items2dict": _items2dict,
    "product": _product,
    "random": _random,
    "shuffle": _shuffle,
    "slice": _slice,
    "symmetric_difference": _set_filter("symmetric_difference", lambda left, right: left != right),
    "union": _set_filter("union", lambda left, right: left or right),
    "unique": _unique,
    "zip": _zip,
}
LIST_TESTS: Mapping[str, object] = {
    "all": _all,
    "any": _any,
    "contains": _contains,
    "subset": _is_subset,
    "superset": _is_superset,
}
