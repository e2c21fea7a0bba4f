"""What the in-memory target remembers about the scripts that it did not simulate.

The effect of such a script, a reload for example, shows in no file. Two runs are therefore also
compared by the scripts that ran, and by the files that had been written when each last ran.
"""

from __future__ import annotations

from typing import NamedTuple

Writes = frozenset[tuple[str, bytes | None]]
"""The paths that differ from the initial files, each with its content, or None if it is gone."""


class _Run(NamedTuple):
    match: str
    writes: Writes


class ScriptLog:
    """The scripts since the target's last reset."""

    def __init__(self) -> None:
        self.unanswered: set[str] = set()
        self._last_runs: dict[str, _Run] = {}

    def add_answered(self, script: str, match: str, writes: Writes) -> None:
        """Record a script that may have an effect, and the ``match`` of its answer."""
        self._last_runs[script] = _Run(match, writes)

    def finished(self, final_writes: Writes) -> ScriptLog:
        """Return a copy without the writes that did not last, such as a lock file."""
        log = ScriptLog()
        for script, run in self._last_runs.items():
            log.add_answered(script, run.match, run.writes & final_writes)
        return log

    def first_lost(self, baseline: ScriptLog) -> str:
        """Return a script of the baseline that did not run here after the same writes, or ""."""
        # A script with a random part, such as a temporary name, is recognized by its answer.
        variants = [run for text, run in self._last_runs.items() if text not in baseline._last_runs]
        for script, wanted in baseline._last_runs.items():
            runs = [self._last_runs[script], *variants] if script in self._last_runs else variants
            if not any(run.match == wanted.match and run.writes >= wanted.writes for run in runs):
                return script
        return ""
