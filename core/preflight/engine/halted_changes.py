"""Keep the change that halted a rollout from the next machine, while the broken one is silent.

Normally the next rollout learns from the broken machine itself which change is bad. But the change
may have cut it off, or staff may have switched a dark screen off. A :class:`Halt` then stands in
for it. It names the tasks that broke the machine, and has a digest of them as they were written.
They are held back for as long as today's playbook gives the same digest.

The checkout that ran the rollout derives a ``Halt`` from its record. For all other checkouts, the
rollout has left the same ``Halt`` in the notes of a few machines that it did not reach.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress

from msgspec.structs import replace

from preflight.control import Stopped
from preflight.engine.preparation import Prepared, plan_request
from preflight.engine.run_config import basis_digests, module_inputs, plugin_digests
from preflight.errors import PreflightError
from preflight.events import Basis
from preflight.history.past_applies import last_changes
from preflight.notes.keeper import NoteKeeper
from preflight.notes.storage import Halt, Run
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.scopes import Scopes
from preflight.project.templating.scope import Scope
from preflight.run.context import RunContext
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.rollout.outcome import RolloutOutcome
from preflight.run.state.digests import Digests

_MAX_TARGETS_TO_TELL = 8  # visiting a whole fleet again would delay the news of the halt
_VISIT_TIMEOUT_S = 15.0


async def halted_changes(
    prepared: Prepared, bases: BasisDigests | None, silent: list[str], noted: list[Halt]
) -> dict[str, set[str]]:
    """Return the tasks to hold back, by the machine that they broke.

    The record is asked about the machines that are ``silent``. The halts that are ``noted`` may
    also be about machines that this run has not selected.
    """
    plans, halts = _plans_of(prepared, {halt.target for halt in noted}), [*noted]
    for name, started, outcome in last_changes(prepared.project.folder, prepared.playbook, silent):
        if bases and started.plugin_digests == plugin_digests(prepared):
            run = Run(started.run_id, started.ts)
            halts += await _halts(prepared, bases, [plans[name]], run, outcome)
    held: dict[str, set[str]] = {}
    for halt in halts:
        plan = plans.get(halt.target)
        if plan and halt.suspects and halt.digest == await _digest(prepared, plan, halt.tasks):
            held.setdefault(halt.target, set()).update(halt.suspects)
    return held


async def note_halt_on_waiting_targets(
    prepared: Prepared, plans: Sequence[TargetPlan], context: RunContext, outcome: RolloutOutcome
) -> None:
    """Tell a few machines that are still waiting what has broken others. A cancel skips this."""
    waiting = [plan for plan in plans if plan.host.name in outcome.queued - outcome.changed]
    if not (waiting and outcome.halt and context.notes and context.bases):
        return
    # An apply to one group reads only the notes of that group, so each group gets one first.
    firsts = {group: plan.host.name for plan in reversed(waiting) for group in plan.host.groups}
    waiting.sort(key=lambda plan: plan.host.name not in firsts.values())
    changed = [plan for plan in prepared.plans if _has_known_sources(prepared, plan, outcome)]
    run = Run(context.notes.run_id, context.notes.started_at)
    with suppress(Stopped):
        async with context.control.scope(""):
            if halts := await _halts(prepared, context.bases, changed, run, outcome):
                to_tell = waiting[:_MAX_TARGETS_TO_TELL]
                await asyncio.gather(*(_tell(plan, context, halts) for plan in to_tell))


async def _tell(plan: TargetPlan, context: RunContext, halts: list[Halt]) -> None:
    with suppress(PreflightError, TimeoutError):
        note = NoteKeeper(context.notes)
        target = note.attach(context.make_target(plan.host))
        try:
            async with asyncio.timeout(_VISIT_TIMEOUT_S):
                await target.__aenter__()
                note.open(target)
                await note.note_halts(halts)
        finally:
            await target.__aexit__(None, None, None)


async def _halts(
    prepared: Prepared,
    bases: BasisDigests,
    plans: Sequence[TargetPlan],
    run: Run,
    outcome: RolloutOutcome,
) -> list[Halt]:
    """Return a halt for each machine that ``run`` broke, unless its changes were edited since."""
    handlers = {task.key for task in prepared.playbook.tasks if task.on_change}
    halts: list[Halt] = []
    for plan in plans:
        name, applied = plan.host.name, outcome.applied.get(plan.host.name, {})
        suspects = frozenset(outcome.tasks_to_blame(name) - handlers)
        if suspects and not await is_edited(prepared, plan, bases, applied):
            tasks, digest = frozenset(applied), await _digest(prepared, plan, applied)
            halts.append(Halt(run=run, target=name, tasks=tasks, digest=digest, suspects=suspects))
    return halts


async def is_edited(
    prepared: Prepared, plan: TargetPlan, bases: BasisDigests, applied: Mapping[str, Basis]
) -> bool:
    """Return whether a task, or what it reads, differs from when a recorded run ``applied`` it."""
    today: dict[str, Basis] = {}
    for key, inputs in _offline_inputs(prepared, plan, applied):
        basis = await bases.of(inputs, plan.host, applied[key].files)
        today[key] = replace(basis, login=applied[key].login)  # a new address fixes nothing
    return today != applied


async def _digest(prepared: Prepared, plan: TargetPlan, tasks: Collection[str]) -> str:
    """Return a digest of tasks that is the same in every checkout, whatever its key and folder."""
    digests = Digests(b"")
    bases, parts = basis_digests(prepared, digests), list[str]()
    for _, inputs in _offline_inputs(prepared, plan, tasks):
        basis = await bases.of(inputs, plan.host, inputs.source_names())
        parts += [basis.task, basis.variables, basis.sources]
    return digests.of_value([parts, plugin_digests(prepared)])


def _has_known_sources(prepared: Prepared, plan: TargetPlan, outcome: RolloutOutcome) -> bool:
    """The digest misses a source whose name needs the machine, and so would miss a fix in it."""
    applied = outcome.applied.get(plan.host.name, {})
    tasks = _offline_inputs(prepared, plan, applied)
    return all(inputs.source_names() == applied[key].files for key, inputs in tasks)


def _plans_of(prepared: Prepared, names: Collection[str]) -> dict[str, TargetPlan]:
    """Return the run's plans, and those that the unselected among ``names`` would have."""
    plans = prepared.plans
    if hosts := [host for host in prepared.unselected_hosts if host.name in names]:
        others, _ = plan_request(
            prepared.request, prepared.playbook, prepared.project, hosts, prepared.discovery
        )
        plans = [*plans, *others]
    return {plan.host.name: plan for plan in plans}


def _offline_inputs(
    prepared: Prepared, plan: TargetPlan, keys: Collection[str]
) -> Iterator[tuple[str, TaskInputs]]:
    playbook, scopes = prepared.playbook, Scopes(Scope(vars=plan.vars, target=plan.host.names()))
    for task in playbook.tasks:
        if task.key in keys:
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            yield task.key, TaskInputs(task, scopes.of(task), module, playbook.path)
