"""Open and close halts. A run reads them from this checkout's records, and a rollout writes them.

``docs/guides/waves.md`` has the rule, and ``notes/__init__.py`` defines the terms. At its
end, a rollout stores each halt that it has opened or closed in two places: in the note of every
machine that answered, for other checkouts, and in its ``run_finished`` event, for this checkout.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial

from msgspec.structs import replace

from preflight.control import Stopped
from preflight.engine.note_settings import origin_of, recorded_origin
from preflight.engine.preparation import Prepared
from preflight.errors import PreflightError
from preflight.events import HaltNotice, RolloutPlan
from preflight.events.warning_gate import warning_event
from preflight.history.past_applies import past_applies
from preflight.notes.halts import with_halts
from preflight.notes.keeper import NoteKeeper
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Origin, Run
from preflight.plan.planner import TargetPlan
from preflight.project.rollout import REST, parse_waves
from preflight.records.run_folders import PastRun, list_runs, runs_folder
from preflight.run.context import RunContext
from preflight.run.link.protocol import is_listening
from preflight.run.rollout.halt_rules import RolloutHalts
from preflight.run.rollout.outcome import RolloutOutcome, follow_rollout
from preflight.run.rollout.planning import halt_not_noted
from preflight.run.sudo.asker import postpone_timeout
from preflight.run.target.halt_guard import halt_notice, halt_of_notice
from preflight.system.open_files import connections_that_fit

_VISIT_TIMEOUT_S = 15.0


def with_halt_settings(
    prepared: Prepared, notes: NoteSettings, rollout: RolloutPlan | None
) -> NoteSettings:
    """Add how the run treats halts, and which halts this checkout has recorded."""
    flags, playbook = prepared.request.rollout, prepared.playbook
    waves = flags.over(playbook.rollout).waves
    is_at_once = bool(rollout and not rollout.soak_ms and parse_waves(waves or REST) == [REST])
    hosts = (*(plan.host for plan in prepared.plans), *prepared.unselected_hosts)
    return replace(
        notes,
        is_at_once=is_at_once,
        is_bypass=is_at_once and flags.waves is not None and flags.soak is not None,
        playbook_origin=origin_of(playbook.rollout),
        awaitable=frozenset(host.name for host in hosts),
        skipped_tasks=frozenset[str]().union(*(plan.skipped_by_tag for plan in prepared.plans)),
        recorded_halts=_recorded_halts(prepared, notes),
    )


def _recorded_halts(prepared: Prepared, notes: NoteSettings) -> tuple[Halt, ...]:
    """Return the open and the closed halts of this checkout's rollouts, the oldest first."""
    folder = prepared.project.folder
    if not any(map(_may_concern_halts, list_runs(folder))):
        return ()
    halts: dict[tuple[str, str], Halt] = {}
    closed_runs = set[str]()
    for past in past_applies(folder, prepared.playbook.path):  # newest first
        started, end = past.started, past.finished
        if started.rollout is None:
            continue
        if end and end.open_halts is not None:
            found = [replace(halt_of_notice(each), is_repaired=True) for each in end.closed_halts]
            closed_runs.update(halt.run.id for halt in found)
            found += map(halt_of_notice, end.open_halts)
        elif end and not end.is_halted and end.status in ("ok", "failed", "refused"):
            if past.is_partial:
                continue
            break  # an earlier release has completed a rollout, which ended the older halts
        elif started.run_id in closed_runs:
            continue
        elif not end and is_listening(runs_folder(folder) / started.run_id):
            continue  # the rollout is still running
        else:  # the run was killed, or an earlier release has recorded it
            run, origin = Run(started.run_id, started.ts), recorded_origin(prepared, started)
            found = _new_halts(follow_rollout(past.events), run, origin, notes.handlers)
        for halt in found:
            halts.setdefault((halt.run.id, halt.target), halt)
    # The records may also be those of another inventory.
    names = {host.name for host in prepared.project.hosts}
    return tuple(halt for halt in reversed(halts.values()) if halt.target in names)


def _may_concern_halts(run: PastRun) -> bool:
    if not (run.started and run.started.rollout):
        return False
    end = run.finished
    if end and end.open_halts is not None:
        return bool(end.open_halts or end.closed_halts)
    return not end or end.is_halted or end.status in ("cancelled", "crashed")


def _new_halts(
    outcome: RolloutOutcome, run: Run, origin: Origin | None, handlers: Collection[str]
) -> list[Halt]:
    """Return a halt for each machine at which a rollout has stopped.

    A handler is a suspect only if nothing else has changed the machine, since tags that select a
    harmless task usually select its handler too.
    """
    halts: list[Halt] = []
    for name in sorted(outcome.stopped_at):
        tasks = frozenset(outcome.applied[name])
        suspects = tasks.difference(handlers) or tasks
        halts.append(
            Halt(run=run, target=name, tasks=tasks, digest="", suspects=suspects, origin=origin)
        )
    return halts


async def settle_halts(
    prepared: Prepared,
    plans: Sequence[TargetPlan],
    context: RunContext,
    outcome: RolloutOutcome,
    halts: RolloutHalts,
) -> None:
    """At the end of a rollout, close the halts that are over, and open those that it has caused.

    This logs in once more to each machine whose note must change. A cancel ends these logins.
    """
    if not (context.notes and context.notes.run_id):
        return
    settings = context.notes
    halts.close(outcome.not_approved)
    halts.add(_new_halts(outcome, settings.run, settings.origin, settings.handlers))

    names = {task.key: task.name for task in prepared.playbook.main_tasks}

    def notice(halt: Halt) -> HaltNotice:
        kind = "unproven" if halt.target in outcome.in_soak else "broken"
        return halt_notice(halt, kind, names, settings)

    halts.open_notices = [*map(notice, halts.open)]
    halts.closed_notices = [notice(replace(halt, suspects=frozenset())) for halt in halts.closed]

    slots = asyncio.Semaphore(connections_that_fit(prepared.settings.concurrency or len(plans)))
    edit = partial(with_halts, halts.open if outcome.halt else [], halts.closed)
    untold = set[str]()

    async def visit(plan: TargetPlan) -> None:
        name = plan.host.name
        if name not in halts.notes or outcome.went_silent(name):
            return
        note = Note(halts=halts.notes[name].halts)
        if edit(note) != note:
            untold.add(name)
            async with slots:
                if await _edit_note(plan, context, edit):
                    untold.remove(name)

    with suppress(Stopped):
        async with context.control.scope(""):
            await asyncio.gather(*map(visit, plans))
    untold.difference_update(halt.target for halt in halts.open)
    if untold and halts.open and outcome.halt:
        context.emit(warning_event(halt_not_noted(untold)))


async def _edit_note(plan: TargetPlan, context: RunContext, edit: Callable[[Note], Note]) -> bool:
    """Log in to a machine and ``edit`` its note. Return whether the note was stored."""
    with suppress(PreflightError, TimeoutError):
        from preflight.run.target.sharing import share_notes  # few runs need it

        note = NoteKeeper(context.notes)
        target = note.attach(context.make_target(plan.host))
        try:
            async with asyncio.timeout(_VISIT_TIMEOUT_S) as limit:
                with context.sudo.postponing(target.name, partial(postpone_timeout, limit)):
                    await target.__aenter__()
                    await share_notes(target, plan, context)
                note.open(target)
                return await note.store(edit)
        finally:
            await target.__aexit__(None, None, None)
    return False
