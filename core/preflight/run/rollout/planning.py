"""Divide a run's targets into waves, before any of them is checked."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from itertools import chain, repeat

from msgspec.structs import replace

from preflight.errors import ConfigError, Problem
from preflight.events import PlannedWave, RolloutPlan
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project, select
from preflight.project.rollout import (
    REST,
    RolloutOptions,
    amount,
    parse_max_failed,
    parse_soak,
    parse_waves,
)
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning, Warn

_MAX_NAMES = 8


def plan_waves(
    options: RolloutOptions,
    project: Project,
    targets: Sequence[str],
    unproven: Collection[str],
    passed: Collection[str] = (),
    *,
    has_health: bool = False,
) -> RolloutPlan | None:
    """Return the rollout, or ``None`` if no option asks for one. Raises :class:`ConfigError`.

    The ``unproven`` targets of an earlier run form a wave of their own, before the others, together
    with those that have ``passed`` a wave of it. If the first entry has no target, it stands for
    one target, so that someone always goes first.
    """
    if options == RolloutOptions():
        return None
    try:
        entries = parse_waves(REST if options.waves is None else options.waves)
        soak_s = parse_soak(options.with_default_soak(has_health=has_health).soak or 0)
        max_failed = parse_max_failed(options.max_failed or 0, len(targets))
    except ValueError as exc:
        raise ConfigError(f"rollout: {exc}") from exc
    changed = {*unproven, *passed}
    resumed = [name for name in targets if name in changed]
    watched = [name for name in resumed if name not in unproven]
    first = PlannedWave(name="resumed", kind="resumed", targets=resumed, passed=watched)
    others = [name for name in targets if name not in changed]
    waves = _divide(others, [_entry(project, name) for name in entries], len(targets))
    return RolloutPlan(
        waves=[first, *waves] if resumed else waves,
        soak_ms=round(soak_s * 1000),
        soaks_last=options.soak is not None or not soak_s,
        max_failed=max_failed,
    )


def _entry(project: Project, name: str) -> PlannedWave:
    if name == REST:
        return PlannedWave(name=name, kind="rest", targets=[])
    if amount(name, 0) is not None:
        return PlannedWave(name=name, kind="size", targets=[])
    return PlannedWave(name=name, kind="group", targets=_members(project, name))


def _divide(names: Sequence[str], entries: Sequence[PlannedWave], total: int) -> list[PlannedWave]:
    """Return the waves as they would be if all targets were healthy and needed a change."""
    from preflight.run.rollout.waves import fill_wave, repeated_entry  # many runs have no waves

    waves: list[PlannedWave] = []
    for position, entry in enumerate(chain(entries, repeat(repeated_entry(entries)))):
        if not names:
            break
        wave = fill_wave(entry, names, entries, total)
        if position == 0 and not wave.targets:
            wave = fill_wave(replace(entry, kind="size", targets=[]), names, entries, total)
        if wave.targets or wave.size:  # an empty size takes its targets from a later group
            waves.append(wave)
        taken = set(wave.targets)
        names = [name for name in names if name not in taken]
    return waves


def rollout_warnings(plan: RolloutPlan) -> list[NamedWarning]:
    """Return what makes a rollout go otherwise than its options suggest."""
    if any(wave.kind == "resumed" for wave in plan.waves):  # so others go first anyway
        return []
    return [
        Warn.TARGET_LEFT_OUT.saying(
            f"the wave {wave.name!r} has no target in this run, so one other target goes first: "
            "to choose which, begin the waves with a selected target or group"
        )
        for wave in plan.waves
        if wave.kind == "size" and amount(wave.name, 0) is None
    ]


def untested_handlers(plans: Sequence[TargetPlan]) -> list[NamedWarning]:
    """Warn of the on_change tasks that tags leave out, although their causes run."""
    handlers = {
        task.key: task
        for plan in plans
        for task in plan.tasks
        if task.key in plan.left_out_by_flags
        and not plan.skipped_by_tag.issuperset(task.on_change)
        and not OfflineRenderer(plan.vars, plan.names()).is_disabled(task)
    }
    return [task.warning(_untested_handler(task.name)) for task in handlers.values()]


def _untested_handler(name: str) -> NamedWarning:
    return Warn.ON_CHANGE_NOT_RUN.saying(
        f"the tags leave out {name!r}, which should run after a change, "
        "so the soak may not test that change: apply without the tags"
    )


def left_behind(passed: Collection[str]) -> NamedWarning:
    names = first_few(sorted(passed), _MAX_NAMES)
    return Warn.RETRY_DIFFERS.saying(
        f"a retry leaves the version from before your edit on {names}, where the rollout has "
        "passed: to update every target, repeat the apply with the same waves and soak"
    )


def broken_target_absent(names: Collection[str], advice: str, *, waits: bool) -> NamedWarning:
    result = "and this run cannot try the change there first, so it may break another machine"
    if waits:
        result = "so the others wait until a rollout has passed there"
    text = f"a halt is open at {first_few(sorted(names), _MAX_NAMES)}, {result}"
    return Warn.BROKEN_TARGET_ABSENT.saying(f"{text}: {advice}")


def halt_not_noted(waiting: Collection[str]) -> NamedWarning:
    text = (
        f"could not record the halt on {first_few(sorted(waiting), _MAX_NAMES)}, so an apply "
        "without waves may still make the change there: fix or revert it before anyone applies"
    )
    return NamedWarning(Warn.ROLLOUT_STOPPED, text, is_advisory=True)


def _members(project: Project, name: str) -> list[str]:
    try:
        return [host.name for host in select(project, [name], allow_empty=True)]
    except ConfigError as exc:
        raise ConfigError(
            [Problem(f"wave {name!r}: {problem.message}") for problem in exc.problems]
        ) from exc
