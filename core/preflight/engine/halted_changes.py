"""Describe the change that halted a rollout, and recognise it in a later run.

A :class:`Halt` names the tasks that changed the broken machine, and has a digest of them as they
were written. The change is the same for as long as today's playbook gives that digest. The rollout
leaves this entry in the note of every waiting machine, where it has two readers:

- A check or a plain apply decides from it about that machine alone: see ``halt_rules.py``.
- The next rollout normally learns from the broken machine which change is bad. If that machine is
  silent, the entries stand in for it.

The checkout that ran the rollout can derive the same entry from its record.

The terms of this file:

- The *broken* machine is the one that failed with the change. A *waiting* machine was queued for
  the same change, but the rollout halted first.
- A machine's *note* is its pending-work file (``notes/storage.py``), and an *entry* is one
  :class:`Halt` in that file. The *record* is the event log of a run on this controller.
- The *suspects* of an entry are the tasks that may have caused the failure.
- An *absent* machine has given this rollout no note: it is *silent* (offline or refused), or it was
  not selected.

An entry has two digests of the same tasks. ``digest`` uses the broken machine's variables, and
``own_digest`` uses those of the waiting machine that stores the entry. ``digest`` is a hash, or
else ``_ALREADY_EDITED`` or ``_OF_OTHER_RELEASE``. ``own_digest`` is empty if ``digest`` is, and in
entries from releases before 0.9.

For example, a task sets a kiosk's URL from a variable. It breaks ``a`` while ``b`` and ``c`` wait.
``b`` was to get the same URL as ``a``, so its two digests are equal. ``c`` has a URL of its own.

===================  ===========  ===========
the user then edits  for ``b``    for ``c``
===================  ===========  ===========
nothing              still held   still held
the task             edited       edited
only the URL of a    still held   edited
only the URL of b    edited       still held
===================  ===========  ===========

``lifecycle.py`` creates one :class:`HaltedChanges` for each run. A rollout calls ``blame_absent``
after its first check and ``tell_waiting_targets`` at its end. Checks and plain applies use
``recorded`` and ``are_edited``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from msgspec.structs import replace

from preflight import __version__
from preflight.control import Stopped
from preflight.engine.change_digests import ChangeDigests, offline_inputs
from preflight.engine.note_settings import recorded_origin
from preflight.engine.preparation import Prepared, plan_request
from preflight.errors import PreflightError
from preflight.events import Basis, RunStarted
from preflight.events.warning_gate import warning_event
from preflight.history.past_applies import last_changes, past_applies
from preflight.notes.answers import Blame, EarlierRollouts
from preflight.notes.halts import MAX_HALTS, with_halts, with_repairs
from preflight.notes.keeper import NoteKeeper
from preflight.notes.storage import Halt, Note, Origin, Run
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.records.run_folders import list_runs
from preflight.run.context import RunContext
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.rollout.halt_rules import entries_about, goes_first, open_entries
from preflight.run.rollout.outcome import RolloutOutcome, follow_rollout
from preflight.run.rollout.planning import halt_not_noted
from preflight.run.sudo.asker import postpone_timeout
from preflight.system.open_files import connections_that_fit

_VISIT_TIMEOUT_S = 15.0

# Two values stand in for a hash in ``Halt.digest``. Neither matches any playbook.
# The tasks were edited after they ran, so today's playbook cannot give the digest of what ran.
_ALREADY_EDITED = ""
# Another release wrote the record, and only the steps of built-in actions differ. The cause may be
# the upgrade or an edit. Only ``_of_record`` returns such entries.
_OF_OTHER_RELEASE = "unknown"


class HaltedChanges:
    """The halts that one run meets or causes. It lives in the main process."""

    def __init__(self, prepared: Prepared, bases: BasisDigests | None) -> None:
        self._prepared = prepared
        # Hashes tasks with this checkout's key, to compare them with this checkout's records.
        self._bases = bases
        # The plans by machine. ``_plan`` adds those of unselected machines on demand.
        self._plans = {plan.host.name: plan for plan in prepared.plans}
        # Tells which tasks are steps of built-in actions.
        self._steps = BuiltinSteps.of(prepared.playbook.main_tasks)
        # Hashes tasks without a key, so that every checkout gets the same digest for an entry.
        self._digests = ChangeDigests(prepared, self._steps)

        # Only ``_remember_notes`` sets the next two, when a rollout calls ``blame_absent``. They
        # stay empty in a check, in a plain apply, and in a rollout that ends before that call.
        # Every reader must therefore take "empty" to mean "no earlier halt is known".
        self._notes: Mapping[str, EarlierRollouts] = {}  # by machine, as the first check found them
        self._held_entries: list[Halt] = []  # the entries in those notes that still hold a change

    async def are_edited(self, name: str, halts: list[Halt]) -> list[bool | None]:
        """Tell for each entry of the machine ``name`` whether today's change is another one.

        ``_is_edited`` explains the three answers.
        """
        return [await self._is_edited(name, halt) for halt in halts]

    async def blame_absent(
        self, silent: list[str], notes: Mapping[str, EarlierRollouts], needs: Mapping[str, set[str]]
    ) -> Blame:
        """Return the tasks that a rollout must hold back, by the absent machine that they broke.

        For the machines that are ``silent``, the answer comes from the records. The machines that
        have answered provide their ``notes``, and the keys of the tasks that each one ``needs``.
        Their notes may also mention machines that this run has not selected.

        Whether an absent machine is *awaited* depends only on the suspects, whether or not the
        digest still matches.

        This also keeps the notes, which ``tell_waiting_targets`` needs at the end of the rollout.
        """
        prepared = self._prepared
        await self._remember_notes(notes, needs)

        hosts = (*(plan.host for plan in prepared.plans), *prepared.unselected_hosts)
        absent = {host.name for host in hosts} - notes.keys()
        halts = [halt for halt in self._held_entries if halt.target in absent]
        noted = {halt.key for note in notes.values() for halt in note.halts}
        for name, run, outcome in last_changes(prepared.project.folder, prepared.playbook, silent):
            for halt in await self._of_record(run, outcome):
                may_be_unedited = halt.digest != _ALREADY_EDITED
                # Where the record cannot be compared, the notes know better.
                notes_decide = halt.digest == _OF_OTHER_RELEASE and halt.key in noted
                if halt.target == name and may_be_unedited and not notes_decide:
                    halts.append(halt)

        awaited = [halt for halt in open_entries(notes) if halt.target in absent]
        return Blame(
            unedited=_suspects_by_target(halts),
            awaited=_suspects_by_target(awaited),
            stopped=self._still_stopped({*silent, *prepared.broken_but_left_out()}),
        )

    async def _remember_notes(
        self, notes: Mapping[str, EarlierRollouts], needs: Mapping[str, set[str]]
    ) -> None:
        """Keep the notes of the first check, and find the entries that still hold a change."""
        self._notes = notes
        self._held_entries = []
        for name, note in notes.items():
            for halt in note.halts:
                # The machine must still need a suspect. If an edit is uncertain, the entry holds.
                if halt.suspects & needs[name] and await self._is_edited(name, halt) is not True:
                    self._held_entries.append(halt)

    def _still_stopped(self, names: set[str]) -> set[str]:
        """Leave out the machines whose recorded halt has ended, as the others' notes show."""
        entries = (halt for note in self._notes.values() for halt in note.halts)
        ended = {(h.target, h.run.id) for h in entries if h.has_gone_on or h.is_repaired}
        recorded = last_changes(self._prepared.project.folder, self._prepared.playbook, names)
        return names - {name for name, run, _ in recorded if (name, run.run_id) in ended}

    async def recorded(self) -> dict[str, tuple[Halt, ...]]:
        """Return the entries that the record has for each target, in case it has no note.

        A later rollout that ran to its end has settled the matter for the machines that it had.
        """
        prepared, folder = self._prepared, self._prepared.project.folder
        if not any(run.finished and run.finished.is_halted for run in list_runs(folder)):
            return {}
        entries: dict[str, list[Halt]] = {plan.host.name: [] for plan in prepared.plans}
        settled = set[str]()
        for past in past_applies(folder, prepared.playbook.path):  # newest first
            unsettled = entries.keys() - settled
            if not (past.started.rollout and past.finished and unsettled):
                continue
            if past.finished.is_halted:
                halts = await self._of_record(past.started, follow_rollout(past.events))
                open_halts = [halt for halt in halts if halt.target not in settled]
                for name in unsettled:
                    entries[name] = open_halts + entries[name]
            elif past.finished.status != "cancelled" and not past.is_partial:
                settled.update(past.started.targets)
        return {name: tuple(halts[-MAX_HALTS:]) for name, halts in entries.items() if halts}

    async def tell_waiting_targets(
        self, plans: Sequence[TargetPlan], context: RunContext, outcome: RolloutOutcome
    ) -> None:
        """Tell the waiting machines of a halt, or of the end of one. A cancel ends it.

        This logs in to each waiting machine once more, within ``--concurrency``, and adds an entry
        to its pending-work file. A warning lists the machines that did not store the entry.

        The entry has a digest of all tasks that changed the broken machine. Its *suspects* are
        those of the tasks that no other machine has passed with the same values, or all of them if
        that leaves none. A handler is never a suspect.

        - If the rollout halts at a machine that was already broken, the new entry also has the
          tasks and suspects of the earlier entries.
        - If the rollout halts while a change is held, the waiting machines that do not have that
          change's entry get it.
        - If the rollout leaves the broken machine healthy without changing the others, as a revert
          does, it logs in to the others to end their wait.
        """
        if not (context.notes and (outcome.halt or self._notes)):
            return
        run = Run(context.notes.run_id, context.notes.started_at)
        passed = outcome.changed - outcome.unproven
        waiting = {name for name in outcome.queued - passed if not outcome.has_broken(name)}
        limit = self._prepared.settings.concurrency or len(plans)
        slots = asyncio.Semaphore(connections_that_fit(limit))
        untold, can_end_halts = set[str](), context.notes.can_end_halts

        async def visit(plan: TargetPlan, halts: list[Halt]) -> None:
            if entries := await self._entries_for(plan.host.name, halts, outcome):
                untold.add(plan.host.name)
                async with slots:
                    if await _tell(plan, context, partial(with_halts, entries)):
                        untold.remove(plan.host.name)

        async def tell_of_repairs(plan: TargetPlan) -> None:
            if entries := self._repaired(plan.host.name, outcome, can_end_halts=can_end_halts):
                async with slots:
                    await _tell(plan, context, partial(with_repairs, entries))

        with suppress(Stopped):
            async with context.control.scope(""):
                if not outcome.halt:
                    await asyncio.gather(*map(tell_of_repairs, plans))
                    return
                # The waiting machines get three kinds of entry: the halts that this run has caused,
                # those of interrupted soaks that have failed now, and those that were already held.
                new = await self._halts(run, context.notes.origin, outcome)
                new = [halt for halt in new if self._has_known_sources(halt.target, outcome)]
                late = await self._of_interrupted_soaks(context.notes.origin, outcome)
                waiting -= {halt.target for halt in late}
                earlier_by_key = {halt.key: halt for halt in (*late, *self._held_entries)}
                halts = [*earlier_by_key.values(), *new]
                await asyncio.gather(*(visit(p, halts) for p in plans if p.host.name in waiting))
        if untold:
            context.emit(warning_event(halt_not_noted(untold)))

    async def _of_interrupted_soaks(self, origin: Origin, outcome: RolloutOutcome) -> list[Halt]:
        """Return a halt for each machine that went first to finish a soak, and failed.

        The interrupted run made that change, so only the machine's note has its tasks.
        """
        handlers = {task.key for task in self._prepared.playbook.tasks if task.on_change}
        halts: list[Halt] = []
        for name, note in self._notes.items():
            run, tasks = note.unproven_run, note.unproven_tasks
            if not (run and outcome.has_left_failing(name) and goes_first(name, self._notes)):
                continue
            # The tasks that have changed it again are in this run's own entry.
            if suspects := tasks.difference(handlers, outcome.applied.get(name, ())):
                tasks = self._digests.with_file_readers(self._plans[name], tasks)
                digest = await self._digest_to_store(name, tasks)
                halt = Halt(run=run, target=name, tasks=tasks, digest=digest, suspects=suspects)
                halts.append(replace(halt, origin=origin))
        return halts

    def _repaired(self, name: str, outcome: RolloutOutcome, *, can_end_halts: bool) -> list[Halt]:
        """Return the entries by which ``name`` still waits for a machine that is healthy again.

        A revert changes only the broken machine. Unless the others are told, they would wait for
        it whenever it is off, even months later.
        """
        repaired: list[Halt] = []
        for halt in open_entries({name: self._notes.get(name, EarlierRollouts())}):
            note_of_broken = self._notes.get(halt.target)
            if note_of_broken is None or not outcome.has_left_healthy(halt.target):
                continue
            has_open_halt = note_of_broken.broken_at or note_of_broken.unproven_at
            # A machine on which this run applied a suspect has gone on, and no longer waits.
            still_waits = halt.suspects.isdisjoint(outcome.applied.get(name, ()))
            if still_waits and (can_end_halts or not has_open_halt):
                repaired.append(halt)
        return repaired

    async def _entries_for(
        self, name: str, halts: list[Halt], outcome: RolloutOutcome
    ) -> list[Halt]:
        """Return those of ``halts`` that the note of the waiting machine ``name`` is missing."""
        known = {halt.key for halt in self._notes.get(name, EarlierRollouts()).halts}
        entries: list[Halt] = []
        for halt in halts:
            suspects = halt.suspects.difference(outcome.applied.get(name, ()))
            if suspects and halt.key not in known:
                own = await self._own_digest(name, halt)
                entries.append(replace(halt, suspects=suspects, own_digest=own, has_gone_on=False))
        return entries

    async def _own_digest(self, name: str, halt: Halt) -> str:
        """Return the digest of the halt's tasks with the variables of the machine ``name``.

        Invariant: if the machine was to get the broken machine's values, the result equals
        ``halt.digest``, because ``_differs`` recognises that case by comparing the two strings.
        """
        if halt.digest == _ALREADY_EDITED:
            return _ALREADY_EDITED
        own_digest = await self._digest_to_store(name, halt.tasks)
        # An older release hashed the steps of a built-in action, which this release cannot repeat.
        if self._digests.depends_on_release(halt.digest, halt.tasks):
            return halt.digest
        # The values are the same, but an older release may have hashed them in another form.
        if await self._matches(halt.digest, name, halt.tasks):
            return halt.digest
        return own_digest

    async def _of_record(self, started: RunStarted, outcome: RolloutOutcome) -> list[Halt]:
        """Return the halts of a recorded run. Other builds of its plugins count as an edit."""
        run, origin = Run(started.run_id, started.ts), recorded_origin(self._prepared, started)
        halts = await self._halts(run, origin, outcome, started.version)
        if halts and started.plugin_digests != self._digests.native_builds:
            return [replace(halt, digest=_ALREADY_EDITED) for halt in halts]
        return halts

    async def _halts(
        self, run: Run, origin: Origin | None, outcome: RolloutOutcome, version: str = __version__
    ) -> list[Halt]:
        """Return a halt for each machine that ``run`` broke.

        ``run`` is the current run or a recorded one, and ``version`` is the release that ran it.
        """
        handlers = {task.key for task in self._prepared.playbook.tasks if task.on_change}
        halts: list[Halt] = []
        for name, applied in outcome.applied.items():
            if not (outcome.has_broken(name) and self._bases):
                continue
            plan = self._plan(name)
            if not plan:  # the machine has left the inventory
                continue
            tasks = frozenset(applied)
            suspects = frozenset(outcome.tasks_to_blame(name, handlers))

            # If the machine was not healthy before this rollout, what broke it earlier is still on
            # it, and may well be the cause again.
            if name in self._notes and name not in outcome.healthy_before:
                earlier_entries = entries_about(name, self._notes)
                # Its own note is the second choice, since it also lists unrelated later tasks.
                if not earlier_entries:
                    tasks |= self._notes[name].breaking_tasks
                for earlier in earlier_entries:
                    tasks |= earlier.tasks
                    suspects |= earlier.suspects - plan.skipped_by_tag
            if not suspects:
                continue
            tasks = self._digests.with_file_readers(plan, tasks)
            suspects = self._steps.today(suspects) - handlers

            # Invariant: a hash describes what really ran. It is computed from today's playbook, so
            # it is used only if the applied tasks are unedited. Otherwise it could hold the fix.
            if not await is_edited(self._prepared, plan, self._bases, applied):
                digest = await self._digest_to_store(name, tasks)
            # With another ``version``, this second comparison leaves out the built-in steps.
            elif await is_edited(self._prepared, plan, self._bases, applied, version):
                digest = _ALREADY_EDITED
            else:
                digest = _OF_OTHER_RELEASE
            halt = Halt(run=run, target=name, tasks=tasks, digest=digest, suspects=suspects)
            halts.append(replace(halt, origin=origin))
        return halts

    async def _is_edited(self, name: str, halt: Halt) -> bool | None:
        """Return whether the change in an entry of the machine ``name`` has been edited since.

        - ``False``: it is the same change, so it is held.
        - ``True``: it is another change, so it is not held.
        - ``None``: the digests differ, but an upgrade of preflight may be the only cause. The
          change is held as for ``False``, but ``halt_guard.py`` tells the operator of the doubt.
        """
        if not await self._differs(name, halt):
            return False
        has_ended = halt.is_repaired or halt.has_gone_on
        if not has_ended and self._digests.depends_on_release(halt.digest, halt.tasks):
            return None
        return True

    async def _differs(self, name: str, halt: Halt) -> bool:
        """Return whether today's playbook would give the waiting machine ``name`` another change.

        Invariant: a variable that repairs only the broken machine never releases a machine that
        would still get the values that broke it. The file's docstring has an example.
        """
        if halt.own_digest:
            if not await self._matches(halt.own_digest, name, halt.tasks):
                return True  # the tasks or this machine's variables were edited
            if halt.own_digest == halt.digest:
                return False  # it would still get exactly what broke the other machine

        # Otherwise, an edit to the broken machine's variables counts too.
        if self._plan(halt.target):
            return not await self._matches(halt.digest, halt.target, halt.tasks)

        # The broken machine has left the inventory, so only this machine's variables are known.
        if halt.own_digest:
            return False  # they matched above
        return not await self._matches(halt.digest, name, halt.tasks)

    async def _matches(self, digest: str, name: str, tasks: frozenset[str]) -> bool:
        return await self._digests.matches(digest, self._plans[name], tasks)

    async def _digest_to_store(self, name: str, tasks: frozenset[str]) -> str:
        return await self._digests.to_store(self._plans[name], tasks)

    def _has_known_sources(self, name: str, outcome: RolloutOutcome) -> bool:
        """Return whether all source files of the applied tasks can be found without the machine.

        The digest leaves out a source whose name depends on the machine, so it would not notice a
        fix to that source.
        """
        applied = outcome.applied[name]
        for key, inputs in offline_inputs(self._prepared, self._plans[name], applied):
            # A basis lacks the files of a config that were written during its run. It has the
            # logins if a cluster's worker could not ask Git.
            config = inputs.config_sources(with_logins=True)
            if inputs.param_sources() | config != applied[key].files | config:
                return False
        return True

    def _plan(self, name: str) -> TargetPlan | None:
        """Return a machine's plan even if it is not selected, unless it has left the inventory."""
        prepared, project = self._prepared, self._prepared.project
        if name not in self._plans and (hosts := [h for h in project.hosts if h.name == name]):
            plans, _ = plan_request(
                prepared.request, prepared.playbook, project, hosts, prepared.discovery
            )
            self._plans.update((plan.host.name, plan) for plan in plans)
        return self._plans.get(name)


def _suspects_by_target(halts: list[Halt]) -> dict[str, set[str]]:
    suspects: dict[str, set[str]] = {}
    for halt in halts:
        suspects.setdefault(halt.target, set()).update(halt.suspects)
    return suspects


async def _tell(plan: TargetPlan, context: RunContext, edit: Callable[[Note], Note]) -> bool:
    """Log in to a machine and ``edit`` its note. Return whether the note was stored."""
    with suppress(PreflightError, TimeoutError):
        note = NoteKeeper(context.notes)
        target = note.attach(context.make_target(plan.host))
        try:
            async with asyncio.timeout(_VISIT_TIMEOUT_S) as limit:
                with context.sudo.postponing(target.name, partial(postpone_timeout, limit)):
                    await target.__aenter__()
                note.open(target)
                return await note.store(edit)
        finally:
            await target.__aexit__(None, None, None)
    return False


async def is_edited(
    prepared: Prepared,
    plan: TargetPlan,
    bases: BasisDigests,
    applied: Mapping[str, Basis],
    version: str = __version__,
) -> bool:
    """Return whether a task, or what it reads, differs from when a recorded run ``applied`` it.

    If that run had another ``version``, the steps of built-in actions are left out.
    """
    if version != __version__:
        steps = BuiltinSteps.of(prepared.playbook.tasks)
        applied = {key: basis for key, basis in applied.items() if not steps.action_of(key)}
    today: dict[str, Basis] = {}
    for key, inputs in offline_inputs(prepared, plan, applied):
        basis = await bases.to_compare(inputs, plan.host, applied[key])
        today[key] = replace(basis, login=applied[key].login)  # a new address fixes nothing
    return today != applied
