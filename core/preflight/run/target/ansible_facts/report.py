"""The output of the scripts that gather Ansible's facts."""

from __future__ import annotations

from preflight.errors import Reason
from preflight.templating.results import Unavailable


class Report:
    """Lines of the form ``key=value``. A key is repeated for each line of a longer text."""

    def __init__(self, text: str) -> None:
        self._lines: dict[str, list[str]] = {}
        for line in text.splitlines():
            key, _, value = line.partition("=")
            self._lines.setdefault(key, []).append(value)

    def __contains__(self, key: str) -> bool:
        return key in self._lines

    def lines(self, key: str) -> list[str]:
        return self._lines.get(key, [])

    def first(self, key: str) -> str:
        return next(iter(self.lines(key)), "")


def unknown(cause: str) -> Unavailable:
    """Return the stand-in for a fact whose value in Ansible we cannot tell."""
    return Unavailable(Reason.TEMPLATE_ERROR, f"is not known, since {cause}")
