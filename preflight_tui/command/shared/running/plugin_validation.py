"""Validate a run in two steps, so that no plugin starts before the run has claimed its targets.

A plugin can take seconds to start, for example while its dependencies are installed. Without a
claim, a run with ``--if-busy leave`` would not see our run meanwhile, and both would change the
same machine. So whatever needs an answer from a plugin waits until the engine has made the claim.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor

from preflight.engine.first_schemas import cached_path_errors, early_starts, start_early
from preflight.engine.preparation import Prepared
from preflight.engine.validation import PluginStartNeededError, blocking_errors
from preflight.engine.warning_scope import refusal_of_run
from preflight.errors import Problem, sort_problems
from preflight.system.processes import kill_all
from preflight_tui.command.shared.signals import cancel_on_signal


class TwoStepValidation:
    """The validation of one run. ``notify`` is told when a plugin is slow to start."""

    def __init__(self, notify: Callable[[str], None]) -> None:
        self._notify = notify
        self._is_postponed = False

    def before_claim(self, prepared: Prepared) -> list[Problem]:
        """Return the errors that prevent the run, or none if finding them needs a plugin."""
        paths = cached_path_errors(prepared)
        try:
            return [*blocking_errors(prepared, may_start_plugins=False), *paths]
        except PluginStartNeededError:
            self._is_postponed = True
            return paths

    def after_claim(self, prepared: Prepared) -> Callable[[], Awaitable[None]] | None:
        """Return the second step, if the run needs one. The step raises :class:`ConfigError`."""
        if not self._is_postponed and not early_starts(prepared):
            return None
        return lambda: cancel_on_signal(self._ask_plugins(prepared))

    async def _ask_plugins(self, prepared: Prepared) -> None:
        if self._is_postponed and (problems := await _blocking_errors_in_thread(prepared)):
            raise refusal_of_run(prepared, sort_problems(problems))
        if paths := cached_path_errors(prepared):  # the step above may have cached some schemas
            raise refusal_of_run(prepared, paths)
        if starts := early_starts(prepared):
            await start_early(prepared, starts, self._notify)


async def _blocking_errors_in_thread(prepared: Prepared) -> list[Problem]:
    """Validate while the loop serves signals, and the runs that wait for this one."""
    # The thread must have ended afterwards, or the run's workers could not be forked.
    with ThreadPoolExecutor(1) as thread:
        try:
            return await asyncio.wrap_future(thread.submit(blocking_errors, prepared))
        except asyncio.CancelledError:
            kill_all()  # the thread is waiting for a plugin
            raise
