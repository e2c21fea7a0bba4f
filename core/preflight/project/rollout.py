"""The options of a rollout in waves, as a playbook or the command line states them."""

from __future__ import annotations

import re
from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.project.settings import parse_duration

REST = "rest"
DEFAULT_SOAK = "30s"
_AMOUNT = re.compile(r"([0-9]{1,9})(%?)")
_LIKE_A_NUMBER = re.compile(r"[-+]?[0-9.]*\s*%?")


class RolloutOptions(
    msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """A playbook's ``rollout`` section, or the flags that override it."""

    waves: (
        Annotated[list[int | str], Meta(description="sizes and groups, such as [1, 25%, rest]")]
        | int
        | str
        | None
    ) = None
    soak: int | str | None = None
    max_failed: int | str | None = None

    def over(self, defaults: RolloutOptions) -> RolloutOptions:
        """Return these options, with ``defaults`` for those that are not set."""
        given = msgspec.structs.asdict(self)
        return msgspec.structs.replace(
            defaults, **{key: value for key, value in given.items() if value is not None}
        )

    def with_default_soak(self, *, has_health: bool) -> RolloutOptions:
        """Return these options with the soak that waves get unless they say otherwise.

        Without it, a change that takes a few seconds to crash the app would reach every target.
        """
        if self.waves is None or not has_health:
            return self
        return self.over(RolloutOptions(soak=DEFAULT_SOAK))


def parse_waves(value: object) -> list[str]:
    """Return the entries of a list, or of a text like ``1,25%,rest``. Raises ``ValueError``."""
    items: list[object] = value if isinstance(value, list) else [value]  # pyright: ignore
    entries = [entry.strip() for item in items for entry in str(item).split(",")]
    entries = [REST if entry == "all" else entry for entry in entries]
    if not entries or not all(entries):
        raise ValueError("a wave is empty: write sizes and groups, such as 1,25%,rest")
    for position, entry in enumerate(entries):
        is_size = bool(_LIKE_A_NUMBER.fullmatch(entry))
        if is_size and not amount(entry, 100):
            raise ValueError(f"{entry!r} is not a size: write 1 or more, or 1% to 100%")
        if (is_size or entry == REST) and REST in entries[:position]:
            fix = f"remove it, or put {REST!r} after it"
            raise ValueError(f"no target is left for {entry!r} after {REST!r}: {fix}")
        if not is_size and entry in entries[:position]:
            raise ValueError(f"{entry!r} is named twice: a target is in only one wave")
    return entries


def parse_soak(value: object) -> float:
    """Return a soak time in seconds; ``0`` means none. Raises ``ValueError``."""
    return 0.0 if str(value) in ("0", "0s", "0m") else parse_duration(str(value))


def parse_max_failed(value: object, total: int = 0) -> int:
    """Return how many of ``total`` targets may fail. Raises ``ValueError``."""
    count = amount(str(value), total)
    if count is None:
        raise ValueError(f"{value!r} is not a number of targets, such as 0, 3 or 5%")
    return count


def amount(text: str, total: int) -> int | None:
    """Return a count, or a percentage of ``total`` rounded down; ``None`` if it is neither."""
    match = _AMOUNT.fullmatch(text)
    if match is None or (match[2] and int(match[1]) > 100):
        return None
    return int(match[1]) * total // 100 if match[2] else int(match[1])


PARSERS = {"waves": parse_waves, "soak": parse_soak, "max_failed": parse_max_failed}
