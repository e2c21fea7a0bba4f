"""The value that ``register`` makes available to templates."""

from __future__ import annotations

from collections import ChainMap, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import NamedTuple, cast

from preflight.errors import PreflightError, Reason

STATUS_FIELDS = ("changed", "failed", "skipped")
OUTPUT_FIELDS = ("rc", "stdout", "stderr", "stdout_lines", "stderr_lines")


class Unavailable(NamedTuple):
    """A field that raises when read. Unlike an undefined one, ``default`` cannot replace it."""

    reason: Reason
    explanation: str


UNKNOWN = Unavailable(Reason.UNKNOWN_VALUE, "is unknown until the playbook is applied")


class Result(Mapping[str, object]):
    """A task's result, registered as ``path``. Its fields are data, never templates.

    ``secrets`` are the names of those secrets that the task used and that its output contains.
    Reading the output passes them to ``on_secrets``.
    """

    def __init__(
        self,
        path: str,
        fields: Mapping[str, object],
        secrets: Collection[str] = (),
        on_secrets: Callable[[Collection[str]], None] = lambda _names: None,
    ) -> None:
        self.path = path
        self.secrets = secrets
        self._fields = fields
        self._on_secrets = on_secrets

    @classmethod
    def unknown(cls, name: str) -> Result:
        """Return the result of a task whose outcome cannot be predicted."""
        return cls(name, defaultdict(lambda: UNKNOWN, dict.fromkeys(STATUS_FIELDS, UNKNOWN)))

    def replace(self, **fields: object) -> Result:
        """Return a copy with other values for some fields."""
        merged = ChainMap(fields, cast("dict[str, object]", self._fields))
        return Result(self.path, merged, self.secrets)

    def tracking_secrets(self, on_secrets: Callable[[Collection[str]], None]) -> Result:
        """Return a copy for one reader, which learns when it has read a secret."""
        return Result(self.path, self._fields, self.secrets, on_secrets)

    def __getitem__(self, key: str) -> object:
        value = self._fields[key]
        if isinstance(value, Unavailable):
            raise PreflightError(value.reason, f"{self.path}.{key} {value.explanation}")
        if self.secrets and key not in (*STATUS_FIELDS, "rc"):
            self._on_secrets(self.secrets)
        return value

    def __iter__(self) -> Iterator[str]:
        return iter(self._fields)

    def __len__(self) -> int:
        return len(self._fields)

    def __repr__(self) -> str:
        """Return JSON, which ``~`` and string filters use as the result's text."""
        from preflight.templating.values import as_text  # deferred: imports Jinja

        return str(as_text(self))
