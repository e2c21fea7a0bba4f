"""Truthiness, comparison and string conversion of template values."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import partial
from operator import eq, ge, gt, le, lt, ne
from typing import Any, NoReturn, cast

from jinja2.exceptions import TemplateError, UndefinedError
from jinja2.runtime import StrictUndefined, Undefined

from preflight.parsing.booleans import parse_boolean
from preflight.parsing.number_keys import as_key
from preflight.parsing.suggest import did_you_mean
from preflight.templating.ansible_names import hint_for
from preflight.templating.printed_list import PrintedList
from preflight.templating.scope import secret_hint

MAX_TEXT = 16 * 1024 * 1024
"""The maximum length of a rendered string, in characters."""

ITEM_COST = 64  # characters charged per item, which allows about 260,000 items

_SCALARS = (int, float, bytes, type(None))  # bool is a subclass of int
_FALSE_WORDS = {"", "false", "no", "off", "0"}
_SWITCHES = {"yes": True, "on": True, "no": False, "off": False}
_COMPARISONS: dict[str, Any] = {"eq": eq, "ne": ne, "lt": lt, "lteq": le, "gt": gt, "gteq": ge}


class Missing(StrictUndefined):
    """An undefined value that remembers its ``path`` for the error message.

    ``candidates`` are names to suggest instead. ``cause`` replaces the message for a variable that
    exists but refers to an undefined one. ``advice`` follows the message if no name is close.
    The positional arguments are those that Jinja passes.
    """

    __slots__ = ("advice", "candidates", "cause", "path")

    def __init__(
        self,
        hint: str | None = None,
        obj: object = None,
        name: str | None = None,
        exc: type[Exception] = UndefinedError,
        *,
        path: str = "",
        candidates: Iterable[str] = (),
        cause: str = "",
        advice: str = "",
    ) -> None:
        self.path = path or str(name)
        self.candidates = candidates
        self.cause = cause
        self.advice = advice
        # Suggestions are slow and `default` never needs them, so build the error only on failure.
        make_error = partial(_undefined_error, self.path, candidates, cause, advice)
        super().__init__(hint, obj, name, cast("type[UndefinedError]", make_error))

    def child(self, key: object) -> Missing:
        """Return the undefined result of looking up ``key`` in this value."""
        if self.cause or self.path.startswith("env."):  # the key would add nothing to the message
            return self
        is_name = " " not in self.path  # as opposed to 'item 3 of a list of 2'
        path = f"{self.path}.{key}" if is_name else f"{key!r} of {self.path}"
        return Missing(path=path, candidates=self.candidates, advice=self.advice)

    def fail(self) -> NoReturn:
        """Raise the error that names the undefined value."""
        raise _undefined_error(self.path, self.candidates, self.cause, self.advice)


class Implied:
    """A value that a template can read, but that counts as undefined for a test or a fallback."""

    __slots__ = ()

    @property
    def value(self) -> str | int:
        return int(self) if isinstance(self, int) else str(self)


class _ImpliedText(Implied, str):
    __slots__ = ()


class _ImpliedNumber(Implied, int):
    __slots__ = ()


def implied(value: object) -> object:
    """Return a string or a number as an :class:`Implied` value."""
    return _ImpliedNumber(value) if isinstance(value, int) else _ImpliedText(value)


def _undefined_error(
    path: str, candidates: Iterable[str], cause: str, advice: str, *_: object
) -> UndefinedError:
    hint = did_you_mean(path.rpartition(".")[2], candidates) or advice
    hint = secret_hint(path.removeprefix("vars.")) or hint
    if not hint and path.startswith("vars."):
        hint = hint_for(path.split(".")[1:])
    if not hint and path.startswith("env."):
        hint = f": write {path} | default('') where it may be missing"
    return UndefinedError(cause or f"{path} is not defined{hint}")


def require_unicode(text: str) -> str:
    """Return ``text``, rejecting lone surrogates, which an escape sequence can produce."""
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError as exc:
            surrogate = ascii(text[exc.start])
            raise TemplateError(
                f"produces a lone surrogate, {surrogate}, which is not valid Unicode"
            ) from None
    return text


def truth(value: object) -> bool:
    """Return a value's truth. Empty text, ``false``, ``no``, ``off`` and ``0`` are false."""
    value = _unset_env_as_empty(value)
    if isinstance(value, str):
        return value.strip().lower() not in _FALSE_WORDS
    return bool(value)  # raises UndefinedError for an undefined value


def python_truth(value: object) -> bool:
    """Return a value's truth as in Ansible, where the only false text is the empty one."""
    return bool(_unset_env_as_empty(value))


def or_else(value: object, other: object, is_written: bool) -> object:
    """Return ``value or other`` for a false ``value``, outside a condition.

    A word such as ``no`` is a value too, and is kept unless ``other`` is a switch. A text that
    ``is_written`` out never is one, or ``allow or 'yes'`` could only ever give ``yes``.
    """
    is_switch = isinstance(other, bool) or (
        not is_written and isinstance(other, str) and other.strip().lower() in ("true", "yes")
    )
    is_word = isinstance(value, str) and value != ""
    return value if is_word and not is_switch and not isinstance(other, Undefined) else other


def compare(left: object, operator: str, right: object) -> bool:
    """Compare two values, converting a string if the other side is a number or a boolean."""
    if isinstance(left, str) is not isinstance(right, str):
        left, right = _coerce_like(left, right), _coerce_like(right, left)
    return python_compare(left, operator, right)


def python_compare(left: object, operator: str, right: object) -> bool:
    """Compare two values as in Ansible, where a text never equals a number."""
    if operator in ("eq", "ne"):  # ordering an unset variable stays an error
        left, right = _unset_env_as_empty(left), _unset_env_as_empty(right)
    return _COMPARISONS[operator](left, right)


def _unset_env_as_empty(value: object) -> object:
    """Replace an unset environment variable with an empty string, for conditions."""
    return "" if isinstance(value, Missing) and value.path.startswith("env.") else value


def _coerce_like(value: object, other: object) -> object:
    """Parse a string as the type of ``other`` if that is a number or a boolean."""
    if not isinstance(value, str):
        return value
    if isinstance(other, bool):
        boolean = _SWITCHES.get(value.strip().lower(), parse_boolean(value))
        return value if boolean is None else boolean
    if isinstance(other, int | float):
        try:
            return float(value) if not value.strip().lstrip("-").isdigit() else int(value)
        except ValueError:
            return value
    return value


def as_text(value: object) -> str | Undefined:
    """Format a value for interpolation: null is empty, and other non-strings are JSON."""
    if isinstance(value, (str, Undefined)):
        return value
    if value is None:
        return ""
    if type(value) is int:  # same result as JSON, but faster
        return str(value)
    return json.dumps(plain(value), ensure_ascii=False, default=_refuse_bytes)


def printed(value: object) -> str | Undefined:
    """Format the value of one ``{{ }}`` like :func:`as_text`, and remember if it is a list."""
    text = as_text(value)
    if isinstance(value, list | tuple):
        return PrintedList(cast("str", text), list(cast("Iterable[object]", value)))
    return text


def python_text(value: object) -> str:
    """Format a value as Ansible does, with ``True`` and ``['a']``."""
    if isinstance(value, bytes):
        _refuse_bytes(value)
    return str(value if isinstance(value, Undefined) else plain(value, keep_keys=True))


def _refuse_bytes(_: object) -> NoReturn:
    raise TemplateError("a binary secret cannot be inserted into text: use it as the whole value")


def plain(value: object, *, keep_keys: bool = False) -> object:
    """Convert a value to plain dicts and lists, rejecting undefined and oversized values.

    Lists can share items, so a value that is small in memory can expand enormously. Keys
    become text, unless ``keep_keys`` is set.
    """
    return _PlainConverter(keep_keys=keep_keys).convert(value)


def final(value: object, *, is_entry: bool) -> object:
    """Convert a param like :func:`plain`. A printed list that is a list's entry stays a list."""
    converter = _PlainConverter(keep_keys=False, restores_lists=True)
    return converter.entry(value) if is_entry else converter.convert(value)


class _PlainConverter:
    def __init__(self, *, keep_keys: bool, restores_lists: bool = False) -> None:
        self._restores_lists = restores_lists
        self._remaining = MAX_TEXT
        self._keep_keys = keep_keys

    def _key(self, key: object) -> object:
        if isinstance(key, Implied):
            key = key.value
        elif isinstance(key, PrintedList):
            key = key[:]
        return (
            key if self._keep_keys and isinstance(key, _SCALARS) else require_unicode(as_key(key))
        )

    def entry(self, value: object) -> object:
        if self._restores_lists and isinstance(value, PrintedList):
            value = value.entries
        return self.convert(value)

    def convert(self, value: object) -> object:
        if isinstance(value, Implied):
            value = value.value
        elif isinstance(value, PrintedList):
            value = value[:]  # an ordinary string
        is_text = isinstance(value, str)
        self._remaining -= ITEM_COST + len(value) if is_text else ITEM_COST
        if self._remaining < 0:
            limit = f"{MAX_TEXT} characters or {MAX_TEXT // ITEM_COST} items"
            raise TemplateError(f"produces more than {limit}")
        if is_text:
            return require_unicode(value)
        if isinstance(value, _SCALARS):
            return value
        if isinstance(value, Missing):
            value.fail()
        fields = as_map(value)
        if fields is not None:
            return {self._key(key): self.convert(item) for key, item in fields.items()}
        if hasattr(value, "__iter__"):
            return [self.entry(item) for item in cast("Iterable[object]", value)]
        raise TemplateError(
            f"the result is a {type(value).__name__}, not a value: add () to call it"
        )


def as_map(value: object) -> Mapping[str, object] | None:
    """Return ``value`` if it is a mapping, else ``None``."""
    return cast("Mapping[str, object]", value) if isinstance(value, Mapping) else None
