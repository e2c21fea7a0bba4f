"""Convert the ``history.json`` of an earlier release to today's form when it is loaded.

The file outlives the records that it was made from, so it cannot be rebuilt instead.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

import msgspec
from msgspec.structs import replace

from preflight.events.from_text.failures import health_fields, is_awaited
from preflight.history.evidence import Attempt, Evidence, Ledger, identity_without_basis


class _History(Protocol):
    """A ``TargetHistory``, whose module imports this one."""

    health: dict[str, Any]

    def read_ledger(self) -> Ledger: ...
    def write_ledger(self, ledger: Ledger) -> None: ...


class _Drift(msgspec.Struct):
    """The names of a playbook's pending tasks, by key, as stored before there was a ledger."""

    at: str
    pending: dict[str, str] = {}


class _Target(msgspec.Struct):
    drift: dict[str, _Drift] = {}


class _File(msgspec.Struct):
    targets: dict[str, _Target] = {}


def upgrade_histories(histories: Mapping[str, _History], stored: bytes, *, has_facts: bool) -> None:
    """Complete the histories that were decoded from ``stored``. Raises ``DecodeError``."""
    if not has_facts:
        for history in histories.values():
            _fill_verdicts(history)
    for name, target in msgspec.json.decode(stored, type=_File).targets.items():
        if target.drift:
            _add_drift(histories[name], target.drift)


def _fill_verdicts(history: _History) -> None:
    for playbook, old in history.health.items():
        fields = health_fields(old.verdict, old.reason, old.failed_check)
        history.health[playbook] = replace(old, is_awaited=is_awaited(old.reason), **fields)


def _add_drift(history: _History, by_playbook: Mapping[str, _Drift]) -> None:
    ledger = history.read_ledger()
    for playbook, drift in by_playbook.items():
        ledger.attempts.setdefault(playbook, Attempt(drift.at))
        for key, name in drift.pending.items():
            entry = Evidence(playbook, key, name, drift.at, differs=True)
            ledger.evidence[identity_without_basis(playbook, key)] = entry
    history.write_ledger(ledger)
