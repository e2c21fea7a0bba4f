"""Mask what filters such as ``from_json`` and ``b64decode`` make from a secret."""

from __future__ import annotations

from collections.abc import Callable

from preflight.parsing.nested import texts_in
from preflight.templating.scope import FindSecret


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

    def mask_derived(self, source: object, result: object) -> None:
        """Mask every string in ``result`` if ``source`` is a secret."""
        if isinstance(source, str) and source.strip() in self._values:
            for text in texts_in(result):
                if text.strip() and text.strip() not in self._values:
                    self._values.add(text.strip())
                    self._hide(text)
