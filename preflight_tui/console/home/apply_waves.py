"""Decide in which waves the Apply dialog offers to apply a playbook.

An apply follows the playbook's own ``rollout``, and flags override that. The dialog passes the
flags of a rollout that has halted on these machines, unless the operator switches the waves.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.history.target_history import playbook_name
from preflight.project.rollout import REST, RolloutOptions, parse_waves
from preflight.records.run_folders import runs_folder
from preflight.request import load_request
from preflight.run.rollout.planning import plan_waves
from preflight.run.rollout.waves import is_all_at_once
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.validation import Report
from preflight_tui.views.rollout.halts import noted_rollout
from preflight_tui.views.rollout.waves import describe_entries
from preflight_tui.views.text.command_line import rollout_flags
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line

_NO_FLAGS = RolloutOptions()
_IN_WAVES = RolloutOptions(waves="1,25%,rest", soak="1m")
_AT_ONCE = RolloutOptions(waves="rest", soak="0")


class ApplyWaves:
    """The waves of one apply. If it ``is_switched``, they are the opposite of the usual ones."""

    def __init__(
        self, home: Session, playbook: str, names: Sequence[str], *, is_switched: bool
    ) -> None:
        self._project, self._names = home.overview.project, names
        self._report = home.reports.get(playbook, Report())
        self._flags = _flags_of_halted_rollout(home, playbook, names)
        if is_switched:
            self._flags = _IN_WAVES if self.is_at_once else _AT_ONCE

    @property
    def _rollout(self) -> RolloutOptions:
        return self._flags.over(self._report.rollout)

    @property
    def is_at_once(self) -> bool:
        """Whether the apply has neither waves nor a soak."""
        rollout = self._rollout.with_default_soak(has_health=self._report.has_health)
        return rollout.waves in (None, "rest", ["rest"]) and rollout.soak in (None, 0, "0", "0s")

    def flags(self) -> list[str]:
        """Return what the command line needs for these waves."""
        return list(rollout_flags(self._flags))

    def lines(self) -> list[Parts]:
        """Describe the waves, or the mistake in them."""
        rollout, names, has_health = self._rollout, self._names, self._report.has_health
        try:
            plan = plan_waves(rollout, self._project, names, unproven=(), has_health=has_health)
        except ConfigError as exc:
            return [[(one_line(str(exc)), "error")]]
        if plan is not None and not is_all_at_once(plan):
            entries = parse_waves(REST if rollout.waves is None else rollout.waves)
            return [[(f"In {describe_entries(plan, entries)}.", "")]]
        return [[("All at once, without waves.", "")]] if len(names) > 1 else []


def _flags_of_halted_rollout(home: Session, playbook: str, names: Sequence[str]) -> RolloutOptions:
    """Return the flags of a rollout that has halted, from the last check or else its own record."""
    name, statuses = playbook_name(home.folder, Path(playbook)), home.statuses(names)
    halts = [halt for status in statuses for halt in status.history.halts.get(name, ())]
    if (noted := noted_rollout(halts)) is not None:
        return noted
    for status in statuses:
        is_awaited = status.assessment and name in status.assessment.awaited
        if is_awaited and (attempt := status.history.read_ledger().attempts.get(name)):
            with suppress(ConfigError):  # the record is gone
                return load_request(runs_folder(home.folder) / attempt.run_id).rollout
    has_own_waves = home.reports.get(playbook, Report()).rollout != RolloutOptions()
    return _IN_WAVES if halts and not has_own_waves else _NO_FLAGS
