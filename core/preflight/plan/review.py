"""A review: the changes that an operator saw and approved, each identified by a fingerprint."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence, Set
from typing import NamedTuple

import msgspec

from preflight.plan.review_formats import VERSION, Format
from preflight.system.patterns import lazy_pattern

_FINGERPRINT = lazy_pattern(
    r"(\w*)\.(\w+)\.(\w+)\.([0-9a-f]+)(?:\.v(\d+))?(w?)(b?)(?::([\w-]*):([\w-]*):?(\w*))?"
    r"(?::([0-9a-f]+))?((?:\+\w+=\w+)*)"
)


class Fingerprint(NamedTuple):
    """Digests of a task's ``inputs`` and of the ``diff`` that its check found.

    ``key_id`` identifies the key of both digests, and is empty if no secret is involved.
    ``unchecked`` has the indexes of the items that were not checked. ``waits`` means that the
    review showed the task's result as not yet known, and ``builds`` that its diff assumed the
    changes of earlier tasks. The *clues* are short digests of single inputs and files. They decide
    nothing, but let a refusal name what differs. ``prunable`` is a digest of the paths from which a
    later result picks what the task deletes, if there are any. ``changing`` has the indexes of
    the items that were shown as changes; versions before 7 did not record them. ``config``
    maps each path in a plugin's config that counts to its content, both as digests.
    """

    key_id: str
    inputs: str
    diff: str
    unchecked: set[int]
    version: int = VERSION
    waits: bool = False
    builds: bool = False
    input_clues: str = ""
    target_clues: str = ""
    prunable: str = ""
    changing: Set[int] = frozenset()
    config: Mapping[str, str] = {}

    @property
    def format(self) -> Format:
        return Format.of(self.version)

    @property
    def showed_change(self) -> bool:
        """Whether the task was approved as a change, and not just in case it is needed."""
        return bool(self.changing) or not (self.waits or self.builds)

    def __str__(self) -> str:
        digests = f"{self.key_id}.{self.inputs}.{self.diff}"
        flags = ("w" if self.waits else "") + ("b" if self.builds else "")
        clues = f"{self.input_clues}:{self.target_clues}"
        unchecked, changing = _to_bits(self.unchecked), _to_bits(self.changing)
        text = f"{digests}.{unchecked}.v{self.version}{flags}:{clues}:{self.prunable}:{changing}"
        return text + "".join(f"+{path}={content}" for path, content in self.config.items())

    @classmethod
    def parse(cls, text: str) -> Fingerprint | None:
        """Parse a fingerprint. Return ``None`` for one of version 1."""
        match = _FINGERPRINT.fullmatch(text)
        if match is None:
            return None
        key_id, inputs, diff, unchecked, version, waits, builds, *rest = match.groups("")
        input_clues, target_clues, prunable, changing, config = rest
        return cls(
            key_id,
            inputs,
            diff,
            _from_bits(unchecked),
            int(version or 2),
            bool(waits),
            bool(builds),
            input_clues,
            target_clues,
            prunable,
            _from_bits(changing),
            dict(re.findall(r"(\w+)=(\w+)", config)),
        )


def _to_bits(indexes: Set[int]) -> str:
    return f"{sum(1 << index for index in indexes):x}"


def _from_bits(text: str) -> set[int]:
    digits = reversed(f"{int(text or '0', 16):b}")
    return {index for index, digit in enumerate(digits) if digit == "1"}


class Review(msgspec.Struct, frozen=True, kw_only=True):
    """The operator's decisions about the check ``run_id``.

    ``approved`` maps target names to task keys to fingerprints. ``seen`` lists the keys of all
    tasks shown for each target, ticked or not; it is ``None`` if that was not recorded.
    ``health`` has the fingerprint of each target's health checks, or is ``None`` likewise.
    ``unreachable`` lists the targets that the check did not reach. ``encrypted_key`` is the key
    of the fingerprints, age-encrypted to the project's recipients, in base64.
    """

    run_id: str
    approved: Mapping[str, Mapping[str, str]]
    seen: Mapping[str, Sequence[str]] | None = None
    health: Mapping[str, str] | None = None
    version: int = 1
    unreachable: Sequence[str] = []
    encrypted_key: str = ""
    checked_at: str = ""  # the timestamp of the check's first result
    release: str = ""  # of preflight, at the check; not stored up to 0.13.0

    def approval(self, target: str, task: str) -> str | None:
        """Return the text of a task's fingerprint, or ``None`` if it was not approved."""
        return self.approved.get(target, {}).get(task)

    def was_seen(self, target: str, task: str) -> bool:
        """Return whether the operator may have been shown a change for this task."""
        return self.seen is None or task in self.seen.get(target, ())

    @property
    def oldest_format(self) -> Format:
        """The format of the review, or of the check behind it if that is older."""
        texts = (text for tasks in self.approved.values() for text in tasks.values() if text)
        parsed = map(Fingerprint.parse, texts)
        return Format.of(min([self.version, *(found.version if found else 1 for found in parsed)]))
