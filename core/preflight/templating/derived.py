"""Mask what filters make from a secret."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple, cast

from preflight.events.masking.forms import MIN_SECRET_CHARS
from preflight.parsing.nested import as_dict, as_list
from preflight.templating.scope import FindSecret


class TakenApart(NamedTuple):
    """A filter's input and its pieces. A secret that spans two is recognised in neither."""

    text: str
    pieces: tuple[str, ...]


class DerivedSecrets:
    """Remembers the secrets that templates read, to recognise them as the input of a filter."""

    def __init__(self, find: FindSecret, hide: Callable[[str], None]) -> None:
        self._find = find
        self._hide = hide
        self._values: set[str] = set()

    def find(self, name: str) -> str | bytes | None:
        """Decrypt a secret and remember its value."""
        value = self._find(name)
        if isinstance(value, str):
            self._values.add(value.strip())
        return value

    def add(self, secret: str) -> None:
        """Mask a secret that is not the project's, and remember it."""
        if secret.strip():  # an empty one would be found in every filter's input
            self._values.add(secret.strip())
            self._hide(secret)

    def mask_derived(self, source: object, result: object) -> None:
        """Mask the strings and numbers in ``result`` that a filter has made from a secret."""
        if not self._values:
            return
        for text in self._made_from_secret(source, result):
            # A single character, as from `list`, would turn unrelated values into secrets.
            if len(text.strip()) > 1 and text.strip() not in self._values:
                self._values.add(text.strip())
                self._hide(text)

    def _made_from_secret(self, source: object, result: object) -> list[str]:
        if self._is_secret(source):
            return list(_texts_and_numbers(result))
        if not isinstance(source, str):
            return []
        # The input has public parts too, as in 'user:' ~ password. Those stay readable, and so does
        # a result in which the secrets are still recognised.
        inside = [each for each in self._values if len(each) >= MIN_SECRET_CHARS and each in source]
        texts = list(_texts_and_numbers(result)) if inside else []
        if all(any(secret in text for text in texts) for secret in inside):
            return []
        for secret in sorted(inside, key=len, reverse=True):
            source = source.replace(secret, "\0")
        return [text for text in texts if text not in source]

    def _is_secret(self, source: object) -> bool:
        if isinstance(source, TakenApart):
            return self._is_secret(source.text) or any(
                value in source.text and not any(value in piece for piece in source.pieces)
                for value in self._values
            )
        if type(source) in (int, float):  # a short one may be any number by chance
            return len(str(source)) >= MIN_SECRET_CHARS and str(source) in self._values
        return isinstance(source, str) and source.strip() in self._values


def _texts_and_numbers(value: object) -> Iterator[str]:
    items = [*as_dict(value).values(), *as_list(value)]
    if isinstance(value, tuple):
        items += cast("tuple[object, ...]", value)
    elif isinstance(value, str | int | float) and not isinstance(value, bool):
        yield str(value)
    for item in items:
        yield from _texts_and_numbers(item)
