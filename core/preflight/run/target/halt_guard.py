"""Tell one target's check or plain apply of the halts in its note, and keep held changes from it.

Only a change that may be held is worth a silent check of all tasks before the first runs. An edited
change stops nothing, so its warning waits until its task has found something to do.

An entry in the note has the digest of the halted change, and lists its *suspects*, the tasks that
may have broken a machine (``engine/halted_changes.py``). In a plain apply:

- If the digest matches, all tasks are checked silently first. A suspect that would change the
  machine, or cannot be checked yet, is held.
- If a held change turns up only during the apply, the warning ``rollout_stopped`` comes just before
  that task. If the warning is treated as an error, it fails the task.
- If the digest differs, there is no silent check. The warning comes just before the first suspect
  that makes a change.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence

from preflight.advice import Advice
from preflight.events import HaltNotice, LastChange, NotedHalts
from preflight.events.warning_gate import WarningError, warning_event
from preflight.interfaces.module import ItemResult
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Origin, Run
from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.rollout.halt_rules import Decision, decide
from preflight.run.target.target_report import display_name
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning, Warn
from preflight.warnings.policy import error_text

_MAX_NAMES = 3


class HaltGuard:
    """``changes`` are always the keys of the tasks that would change the target."""

    def __init__(self, plan: TargetPlan, context: TargetContext) -> None:
        self._plan = plan
        self._name = plan.host.name
        self._context = context
        self._settings = context.notes or NoteSettings()
        self._policy = context.run.warning_gate.policy
        self._is_edited: dict[Halt, bool | None] = {}
        self._has_advised = self._has_objected = False

    async def load(self) -> None:
        """Compare the target's entries with today's playbook."""
        halts = [halt for halt in self._context.note.halts if halt.suspects]
        if halts and self._context.are_edited:
            answers = await self._context.are_edited(self._name, halts)
            self._is_edited = dict(zip(halts, answers, strict=True))

    @property
    def has_entries(self) -> bool:
        return bool(self._is_edited)

    @property
    def must_check_first(self) -> bool:
        """Whether a task of this apply could turn out to make a held change."""
        if self._context.dry_run or self._policy.is_ignored(Warn.ROLLOUT_STOPPED):
            return False
        tasks = {task.key for task in self._plan.tasks} - self._plan.skipped_by_tag
        return any(decision.kind == "held" for _, decision in self._decisions(tasks))

    def changes(self, statuses: Mapping[str, str]) -> set[str]:
        """Return the changes of a check. A task that it could not check yet may be one."""
        context = self._context
        return {
            task.key
            for task in self._plan.tasks
            if statuses.get(task.key) == "changed"
            or (statuses.get(task.key) == "ignored" and not task.tolerates_failure)
            if context.review is None or context.approval(task.key) is not None
        }

    def warn(self, changes: Collection[str]) -> WarningError | None:
        """Warn of these changes. Return the error if they must not be made."""
        decisions = [each for each in self._decisions(changes) if each[1].response != "none"]
        held = [each for each in decisions if each[1].kind == "held"]
        if held:
            return self._object(*held[-1], changes)
        if decisions:
            self._advise(decisions[-1][0].target)
        elif self._settings.has_fleet and not self._settings.has_waves and self._own_notice():
            self._advise(self._name)
        return None

    async def before_change(self, inputs: TaskInputs, results: Sequence[ItemResult]) -> bool:
        """The ``on_checked`` of an apply. Raises for a held change that no check could foresee."""
        is_needed = any(each.needs_change for each in results)
        if is_needed and (error := self.warn(self.changes({inputs.spec.key: "changed"}))):
            raise error
        return False

    async def release_needless(self, statuses: Mapping[str, str]) -> None:
        """After a rollout's tasks, drop the suspects of its own change that had nothing to do.

        If no check can foresee that, they would otherwise refuse every later plain apply.
        """
        await self.load()
        done = {task for task, status in statuses.items() if status in ("ok", "skipped")}
        if self._context.review is not None:  # it skips what was not approved
            done = {task for task in done if statuses[task] == "ok"}
        same = [halt for halt, is_edited in self._is_edited.items() if is_edited is False]
        await self._context.note.lift_hold(same, done - self._plan.skipped_by_tag)

    def notices(self, changes: Collection[str]) -> list[HaltNotice]:
        notices = [
            HaltNotice(
                kind=decision.kind,
                broke=halt.target,
                tasks=self._names(halt.suspects.intersection(changes)),
                applied=self._applied(halt.run, halt.origin),
                flags=self._flags(halt.origin),
            )
            for halt, decision in self._decisions(changes)
        ]
        return [*notices, own] if (own := self._own_notice()) else notices

    def still_broken(self, notices: Sequence[HaltNotice]) -> list[HaltNotice]:
        """Return which notices of a rollout's first check remain after the target's tasks."""
        return [each for each in notices if each.kind == "broken" and self._context.note.own_stop]

    def noted_halts(self, changes: Collection[str]) -> NotedHalts | None:
        """Summarize the note, for readers that compare those of several targets."""
        earlier = self._context.note.earlier_rollouts
        broken_at = {halt.target: halt.run.started_at for halt, _ in self._decisions(changes)}
        if earlier.broken_at:
            broken_at[self._name] = earlier.broken_at
        waits = {halt.run for halt in earlier.halts if not halt.has_gone_on}
        noted = NotedHalts(
            broken_at=broken_at,
            passed_at=earlier.passed_at,
            has_later_apply=earlier.has_later_apply,
            gone_on={halt.run.id: halt.run not in waits for halt in earlier.halts},
        )
        return None if noted == NotedHalts() else noted

    def _decisions(self, changes: Collection[str]) -> Iterator[tuple[Halt, Decision]]:
        has_waves, has_fleet = self._settings.has_waves, self._settings.has_fleet
        for halt, is_edited in self._is_edited.items():
            if decision := decide(
                halt, changes, is_edited=bool(is_edited), has_waves=has_waves, has_fleet=has_fleet
            ):
                yield halt, decision

    def _object(
        self, halt: Halt, decision: Decision, changes: Collection[str]
    ) -> WarningError | None:
        names = self._names(halt.suspects.intersection(changes)).values()
        tasks = first_few([f"'{name}'" for name in dict.fromkeys(names)], _MAX_NAMES)
        text = f"the change {tasks} is held, because its rollout stopped at {halt.target}"
        if self._is_edited[halt] is None:
            text += (
                " under another release of preflight, and this release cannot tell whether it is "
                "fixed: apply the fix or the revert in waves"
            )
        else:
            text += ": fix or revert it; if it was not the cause, apply in waves"
        name, is_advisory = Warn.ROLLOUT_STOPPED, decision.response == "advise"
        if not self._has_objected:
            self._emit(NamedWarning(name, text, is_advisory=is_advisory))
        self._has_advised = self._has_objected = True
        if is_advisory or not self._policy.is_error(name):
            return None
        return WarningError(name.value, error_text(text, name))

    def _advise(self, broken: str) -> None:
        if not self._has_advised:
            self._has_advised = True
            text = f"the last rollout stopped at {broken}: {Advice.WITHOUT_WAVES}, so use waves"
            self._emit(NamedWarning(Warn.ROLLOUT_STOPPED, text, is_advisory=True))

    def _emit(self, warning: NamedWarning) -> None:
        """An error fails a check as a whole. Its target stays fit for a review, and the status."""
        context = self._context
        if event := context.run.warning_gate.decide(
            warning_event(warning, self._name), stops=False
        ):
            context.emit(event)

    def _own_notice(self) -> HaltNotice | None:
        if (stop := self._context.note.own_stop) is None:
            return None
        return HaltNotice(
            kind="broken" if stop.is_broken else "unproven",
            broke=self._name,
            tasks=self._names(stop.tasks.difference(self._settings.handlers) or stop.tasks),
            applied=self._applied(stop.run, stop.origin),
            flags=self._flags(stop.origin),
        )

    def _names(self, keys: Collection[str]) -> dict[str, str]:
        """Name a step of a built-in action after that action, which is what the user wrote."""
        names: dict[str, str] = {}
        for task in self._plan.tasks:
            if task.key in keys:
                builtins = [each for each in task.actions if each.ref.startswith(BUILTIN_PREFIX)]
                names[task.key] = display_name(builtins[-1] if builtins else task, self._plan)
        return names

    def _applied(self, run: Run, origin: Origin | None) -> LastChange:
        origin = origin or Origin()
        return LastChange(
            commit=origin.commit,
            has_edits=origin.has_edits,
            user=origin.user,
            at=run.started_at,
            playbook=self._settings.playbook,
            run_id=run.id,
        )

    def _flags(self, origin: Origin | None) -> list[str] | None:
        if origin is None:
            return None
        today = self._settings.origin
        options = [
            ("--waves", origin.waves, today.waves),
            ("--soak", origin.soak, today.soak),
            ("--max-failed", origin.max_failed, today.max_failed),
        ]
        return [word for flag, was, now in options if was not in ("", now) for word in (flag, was)]
