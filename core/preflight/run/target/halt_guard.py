"""Keep an apply without waves from changing a target while a halt is open, and report the halt.

Each target decides alone, from its own note and this checkout's records, so that no target waits
for another one's login.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal

from msgspec.structs import replace

from preflight.events import HaltNotice, LastChange, NotedHalts
from preflight.events.warning_gate import WarningError, warning_event
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Origin, Run
from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.project.rollout import REST, parse_soak, parse_waves
from preflight.run.context import TargetContext
from preflight.run.rollout.halt_rules import is_bypassed, known_halts
from preflight.run.target.target_report import display_name
from preflight.system.listing import first_few
from preflight.warnings import Warn
from preflight.warnings.policy import error_text

_MAX_NAMES = 3


class HaltGuard:
    """The halts that concern one target."""

    def __init__(self, plan: TargetPlan, context: TargetContext) -> None:
        self._plan = plan
        self._name = plan.host.name
        self._context = context
        self._settings = context.notes or NoteSettings()
        self._policy = context.run.warning_gate.policy
        self._earlier = context.note.earlier_rollouts
        self._known = known_halts([self._earlier], self._settings.recorded_halts)
        self._open = [halt for halt in self._known if halt.is_open]

    @property
    def waits_for(self) -> list[str]:
        """The machines whose halts forbid this run to change the target.

        A rollout has its own rule. A target that is broken itself may always try a fix.
        """
        settings = self._settings
        if settings.is_rollout or self._policy.is_ignored(Warn.ROLLOUT_STOPPED):
            return []
        if self._earlier.broken_at or any(halt.target == self._name for halt in self._open):
            return []
        return sorted({halt.target for halt in self._open if not is_bypassed(halt, settings)})

    def object_to_change(self) -> WarningError | None:
        """Warn if the target must not be changed. Return the error, if the warning is one.

        In a check, the error fails the run as a whole. The target stays fit for a review.
        """
        if not (names := self.waits_for):
            return None
        name, context = Warn.ROLLOUT_STOPPED, self._context
        text = (
            f"a halt is open at {first_few(names, _MAX_NAMES)}, so only a rollout may change the "
            "other machines: fix or revert the change, and apply in waves"
        )
        warning = warning_event(name.saying(text), self._name)
        if event := context.run.warning_gate.decide(warning, stops=False):
            context.emit(event)
        if not self._policy.is_error(name):
            return None
        return WarningError(name.value, error_text(text, name))

    def notices(self) -> list[HaltNotice]:
        """Return the latest open halt at each machine, and whether a rollout broke this one."""
        latest, stop = {halt.target: halt for halt in self._open}, self._context.note.own_stop
        if not (latest or stop):
            return []
        names, settings = self._names(), self._settings
        own_kind = "broken" if stop and stop.is_broken else "unproven"
        notices = [
            halt_notice(halt, own_kind if name == self._name else "held", names, settings)
            for name, halt in latest.items()
        ]
        if stop and self._name not in latest:
            tasks = stop.tasks.difference(settings.handlers) or stop.tasks
            own = Halt(run=stop.run, target=self._name, tasks=tasks, digest="", suspects=tasks)
            notice = halt_notice(replace(own, origin=stop.origin), own_kind, names, settings)
            notices.append(replace(notice, is_open=False))
        return notices

    def noted_halts(self) -> NotedHalts | None:
        """Summarize the note, for readers that compare those of several targets."""
        earlier = self._earlier
        broken_at = {halt.target: halt.run.started_at for halt in self._open}
        if earlier.broken_at:
            broken_at[self._name] = earlier.broken_at
        waits = {halt.run.id for halt in self._known if not halt.is_closed}
        noted = NotedHalts(
            broken_at=broken_at,
            passed_at=earlier.last_pass,
            has_later_apply=earlier.has_later_apply,
            gone_on={halt.run.id: halt.run.id not in waits for halt in earlier.halts},
        )
        return None if noted == NotedHalts() else noted

    def _names(self) -> dict[str, str]:
        """Name a step of a built-in action after that action, which is what the user wrote."""
        names: dict[str, str] = {}
        for task in self._plan.tasks:
            builtins = [each for each in task.actions if each.ref.startswith(BUILTIN_PREFIX)]
            names[task.key] = display_name(builtins[-1] if builtins else task, self._plan)
        return names


def halt_notice(
    halt: Halt,
    kind: Literal["held", "broken", "unproven"],
    names: Mapping[str, str],
    settings: NoteSettings,
) -> HaltNotice:
    """Describe a halt for the events. A suspect that is not among ``names`` has an empty name."""
    origin = halt.origin or Origin()
    tasks = {key: name for key, name in names.items() if key in halt.suspects}
    return HaltNotice(
        kind=kind,
        broke=halt.target,
        tasks=tasks | dict.fromkeys(sorted(halt.suspects - tasks.keys()), ""),
        applied=LastChange(
            commit=origin.commit,
            has_edits=origin.has_edits,
            user=origin.user,
            at=halt.run.started_at,
            playbook=settings.playbook,
            run_id=halt.run.id,
        ),
        flags=halt.origin and _flags(halt.origin, settings.playbook_origin),
    )


def halt_of_notice(notice: HaltNotice) -> Halt:
    """Return the halt that a recorded event describes."""
    applied, tasks, origin = notice.applied, frozenset(notice.tasks), None
    if notice.flags is not None:
        flags = dict(zip(notice.flags[::2], notice.flags[1::2], strict=False))
        origin = Origin(
            user=applied.user,
            commit=applied.commit,
            has_edits=applied.has_edits,
            waves=flags.get("--waves", ""),
            soak=flags.get("--soak", ""),
            max_failed=flags.get("--max-failed", ""),
        )
    run = Run(applied.run_id, applied.at)
    return Halt(run=run, target=notice.broke, tasks=tasks, digest="", suspects=tasks, origin=origin)


def _flags(halted: Origin, playbook: Origin) -> list[str]:
    """Return the flags that repeat a halted rollout, but never those of an apply all at once."""
    waves, soak = halted.waves or playbook.waves, halted.soak or playbook.soak
    try:
        is_at_once = parse_waves(waves or REST) == [REST] and not parse_soak(soak or 0)
    except ValueError:  # the run reports a mistake in the playbook, and a note may be damaged
        is_at_once = True
    if is_at_once:
        halted = replace(halted, waves=f"1,{REST}", soak="")
    options = [
        ("--waves", halted.waves, playbook.waves),
        ("--soak", halted.soak, playbook.soak),
        ("--max-failed", halted.max_failed, playbook.max_failed),
    ]
    return [word for flag, was, now in options if was not in ("", now) for word in (flag, was)]
