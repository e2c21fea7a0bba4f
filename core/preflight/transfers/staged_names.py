"""Let several checkouts share a staging folder, without losing each other's uploads.

What a checkout stages starts with its *tag*, so any listing tells whose it is. An update leaves
what has another tag, unless it needs that very content, and then continues the upload. Entries
without a tag come from a source outside Git, or from an earlier release. They count as one's own.

An upload that is left alone may still be running, with a plan that is now out of date. So an update
that changes the folder leaves a *trace* beside it: an empty folder with a random name. Whoever
finds a new trace after an upload must compare the folder again.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterable

from preflight.transfers.tree import STAGING_NAME, Tree, parent_of

ABANDONED_S = 7 * 24 * 3600
"""Another checkout's upload may be removed once it has received nothing for this long."""

_TAG_CHARS = 4  # paths must stay short for tar and Windows, and equal tags lose only an upload
_TAG = re.compile(rf"[0-9a-f]{{{_TAG_CHARS}}}-")
_TRACE_PREFIX = "updated-"
_REJECTED = re.compile(r"rejected-([0-9a-f]+)-(.+)")


class StagedNames:
    """The names in the staging folder of ``dest``, for a ``checkout``, whose ID may be empty."""

    def __init__(self, checkout: str = "", dest: Tree | None = None) -> None:
        self._tag = _tag_of(f"{checkout[:_TAG_CHARS]}-")
        entries = dest.entries if dest and STAGING_NAME in dest.entries else ()
        self.listed = {n.rpartition("/")[2] for n in entries if parent_of(n) == STAGING_NAME}
        self._begun = {untagged(name): name for name in sorted(self.listed, key=self._is_ours)}

    def has_begun(self, name: str) -> bool:
        """Return whether any checkout has staged something under this untagged name."""
        return name in self._begun

    def choose(self, name: str) -> str:
        """Return where to stage the content that has this untagged name."""
        return self._begun.get(name) or self._tag + name

    def of_others(self, names: Iterable[str]) -> set[str]:
        """Return those of the names that other checkouts have staged."""
        return {name for name in names if not self._is_ours(name)}

    def awaited(self, staged: Tree) -> set[str]:
        """Return the entries of a staging folder for which other checkouts may come back."""
        others = self.of_others(staged.entries)
        active = {_tag_of(name) for name in others if staged.idle_s(name) < ABANDONED_S}
        return {name for name in others if _tag_of(name) in active}

    def has_new_trace(self, staged: Tree) -> bool:
        """Return whether another update has changed ``dest`` since it was listed."""
        return any(is_trace(name) and name not in self.listed for name in staged.entries)

    def _is_ours(self, name: str) -> bool:
        return _tag_of(name) in ("", self._tag)


def untagged(name: str) -> str:
    return name.removeprefix(_tag_of(name))


def top_of(name: str) -> str:
    """Return the group of a staged file, or else its own name."""
    return name.partition("/")[0]


def new_trace() -> str:
    return _TRACE_PREFIX + secrets.token_hex(4)


def is_trace(name: str) -> bool:
    return name.startswith(_TRACE_PREFIX)


def rejected_name(key: str, verdict: str) -> str:
    """Return the name for an upload that has failed its trial: see ``action_checks.py``."""
    return f"rejected-{key}-{verdict}"


def is_rejected(name: str) -> bool:
    return bool(_REJECTED.fullmatch(name))


def verdicts_among(names: Iterable[str]) -> dict[str, str]:
    """Return the verdicts on the rejected uploads, by their keys."""
    return {found[1]: found[2] for name in names if (found := _REJECTED.fullmatch(name))}


def _tag_of(name: str) -> str:
    return found[0] if (found := _TAG.match(name)) else ""
