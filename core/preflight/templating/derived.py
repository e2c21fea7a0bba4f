"""Mask what filters such as ``from_json`` and ``b64decode`` make from a secret."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from preflight.parsing.nested import texts_in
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
        """Mask every string in ``result`` if ``source`` is a secret."""
        if self._is_secret(source):
            for text in texts_in(result):
                if text.strip() and text.strip() not in self._values:
                    self._values.add(text.strip())
                    self._hide(text)

    def _is_secret(self, source: object) -> bool:
        if isinstance(source, TakenApart):
            return self._is_secret(source.text) or any(
                value in source.text and not any(value in piece for piece in source.pieces)
                for value in self._values
            )
        return isinstance(source, str) and source.strip() in self._values
