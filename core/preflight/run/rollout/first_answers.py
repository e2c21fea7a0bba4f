"""Spare a target's turn the questions of its first check, if both are on one login.

Only the target's *answers* are kept, by task and request. Each check runs again in its turn, so its
events, warnings and result are those of the turn, and a request that differs is sent as usual.

The answers of the tasks that were up to date hold until one of these happens:

- The target waits for the rollout, or logs in again. A wait for the lock ends with a new login.
- A task changes something, fails, or may have waited or run a user's command.
- A minute has passed.

One change spares some answers. The ``sync`` of a built-in action swaps the action's own folder and
restarts its app, which affects only those steps of that action whose requests name either. It also
begins with the listing of the first check, because it lists the folder again before the swap.
"""

from __future__ import annotations

import re
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import NamedTuple, TypeVar, cast

from msgspec.structs import replace

from preflight.interfaces.module import ItemResult
from preflight.interfaces.target import Become
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.task.check_batching import can_batch

T = TypeVar("T")

MAX_AGE_S = 60.0


class _Request(NamedTuple):
    task: str
    become: Become | None
    text: str


class FirstAnswers:
    """What a target has answered in the first check of one login."""

    def __init__(self, plan: TargetPlan) -> None:
        self._plan = plan
        self._answers: dict[_Request, object] = {}
        self._asked_at = time.monotonic()
        self._is_recording = True

    def recording(self, context: TargetContext) -> TargetContext:
        """Return the context for the first check."""
        return replace(context, run=replace(context.run, ask=self._record))

    def replaying(self, context: TargetContext) -> TargetContext:
        """Return the context for the turn."""
        return replace(context, run=replace(context.run, ask=self._replay))

    async def _record(
        self, task: str, become: Become | None, text: str, send: Callable[[], Awaitable[T]]
    ) -> T:
        answer = await send()
        if self._is_recording and answer is not None:
            self._answers[_Request(task, become, text)] = answer
        return answer

    async def _replay(
        self, task: str, become: Become | None, text: str, send: Callable[[], Awaitable[T]]
    ) -> T:
        request = _Request(task, become, text)
        if request in self._answers and time.monotonic() - self._asked_at < MAX_AGE_S:
            return cast("T", self._answers[request])
        return await send()

    def end_first_check(self, context: TargetContext, statuses: Mapping[str, str]) -> None:
        """Keep what the turn may use. A task that has something to change must look again."""
        tasks = self._plan.tasks
        if context.review or any(spec.in_background for spec in tasks):
            self.discard()
        usable: set[str] = set()
        for spec in (each for each in tasks if only_reads(each, context)):
            status = statuses.get(spec.key)
            # The check of a skipped task may have been fetched ahead, as it will be in the turn.
            is_settled = status in ("ok", "skipped")
            if is_settled or (status == "changed" and spec.swaps_own_folder):
                usable.add(spec.key)
        self._keep(lambda request: request.task in usable)

    def task_checked(self, inputs: TaskInputs, results: Sequence[ItemResult]) -> None:
        """Discard the task's own answers, and those that its change can affect."""
        spec = inputs.spec
        self._keep(lambda request: request.task != spec.key)
        if not any(each.needs_change for each in results):
            return
        effects = inputs.effects(inputs.items.args(0)) if spec.swaps_own_folder else None
        if effects is None or not effects.restarts_app:
            self.discard()
            return
        steps = {each.key for each in self._plan.tasks if each.shares_builtin_action(spec)}
        folder = re.escape(effects.touches[0].path.rstrip("/"))
        app = re.escape(effects.restarts_app)
        names_either = re.compile(rf"{folder}|(?<![\w.-]){app}(?![\w.-])").search
        self._keep(lambda request: request.task in steps and not names_either(request.text))

    def discard(self) -> None:
        self._is_recording = False
        self._answers = {}

    def _keep(self, is_valid: Callable[[_Request], bool]) -> None:
        self._answers = {each: answer for each, answer in self._answers.items() if is_valid(each)}


def only_reads(spec: TaskSpec, context: TargetContext) -> bool:
    """Return whether a task's check neither waits nor runs anything but our own scripts."""
    if can_batch(spec, context):
        return True
    is_built_in = not context.modules.is_plugin(spec.module)
    return is_built_in and not spec.retries and context.modules.requires(spec.module).replayable
