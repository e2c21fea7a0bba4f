"""Work out what an apply would change on each target, without contacting it.

Say that Monday's check found a config file correct. ``status`` may repeat that on Tuesday only if
nobody has edited the task, and no other task has written to the file since. This file decides that.

It reads the target's *ledger*, which sums up the recorded runs (``history/evidence.py``):

- *Evidence* is what a run found for one task.
- Its *basis* is what the task was made of then: digests of its definition, source files and
  variables, and of the target's address.
- An *attempt* is a playbook's latest run on the target, whether or not it reached any task.
- A *write* is the latest change to one thing on the target, such as a path.
- Each has a ``step``, a counter that tells which came later.

Each task of the target's playbooks (``playbooks.py``) gets a verdict: up to date, *pending* (an
apply would change it), or uncertain for some :class:`Cause`. Begin reading at ``_Assessor._judge``,
which takes these steps:

1. Compute the basis again, and look for evidence with the same one. If there is none, the task is
   uncertain, and :func:`_why_no_evidence` says what has changed.
2. If the evidence says that the task differs, it is pending. If the task was not completed, it is
   uncertain.
3. Otherwise it was up to date then. It still is, unless one of :data:`_EXPIRY_RULES` applies.

Two kinds of task skip these steps. One with ``on_change`` is pending exactly while it is due, and
so is any task that the target's state file lists as *owed*: due, or half applied.

As in ``watch``, two things leave nothing pending: an ignored failure, and a *routine* task once it
has run. That is a command that runs in every apply, or a task that follows from one.

A target has nothing pending only if it has a playbook and every task is up to date. Besides, its
playbooks and state must load, no playbook's latest run was refused, its last login did not fail,
and no restart is due. The *state* ``up to date`` (``state.py``) also needs contact and health.

A ``one_off`` playbook has no tasks that must be up to date. Only what it has left unfinished
counts: see ``_Assessor.add_one_off``.

No rule contacts the target, so a change that was made there by hand shows after the next check.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from msgspec.structs import replace

from preflight import __version__
from preflight.errors import ConfigError, PreflightError, Problem, Reason
from preflight.events import Basis, LastChange, NewerCommit
from preflight.events.from_text.messages import is_waiting
from preflight.history.evidence import (
    Attempt,
    Evidence,
    Ledger,
    Write,
    identity_without_basis,
    with_plugin,
)
from preflight.history.findings import EDITS, Assessment, Cause, PendingTask, Uncertainty
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import PluginSearch
from preflight.project.actions import BUILTIN_PREFIX
from preflight.project.checkout import Checkout, read_checkout
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.records.run_folders import runs_folder
from preflight.run.inputs.state_digests import due_indexes
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.link.protocol import is_listening
from preflight.run.state.files import VERSION, read_state
from preflight.run.state.model import PlaybookState
from preflight.status.playbooks import LoadedPlaybook, Playbooks, always_changes, masked_scopes
from preflight.status.shared_health import superseded_health
from preflight.status.state_diff import builtin_action_name, may_run, owed_items, owed_tasks
from preflight.status.targets import TargetStatus
from preflight.templating.scope import Scope
from preflight.templating.template import render

_RANKS = {cause: rank for rank, cause in enumerate(Cause)}
_SHORT_HASH = 7
_STOPPED_EARLY = "its last dry run stopped before the end, and an apply would run the rest"
# These still matter when the target has a newer commit than this checkout.
_TRUE_OF_ANY_COMMIT = (Cause.INVALID, Cause.NO_LOGIN, Cause.RESTART)
# These only say that this checkout has not run today's task. A colleague may have.
_NOT_RUN_FROM_HERE = (Cause.EDITED, Cause.SOURCES, Cause.VARIABLES, Cause.UNCHECKED)
_REFUSALS: dict[str, str] = {
    Reason.NOT_RESUMABLE: "could not be retried: use apply",
    Reason.STALE_RETRY: "was changed from another checkout: update this one",
    Reason.NOT_AS_REVIEWED: "was not as reviewed: check it again",
}


async def assess(
    project: Project, targets: Sequence[TargetStatus], plugins: PluginSearch
) -> dict[str, Assessment]:
    """Assess each target. This loads all playbooks and hashes their sources."""
    try:
        playbooks = Playbooks(project, plugins)
    except OSError as exc:
        unreadable = Uncertainty(Cause.INVALID, detail=f"{exc.filename}: {exc.strerror or exc}")
        return {status.host.name: Assessment(uncertainties=[unreadable]) for status in targets}
    return await assess_against(playbooks, project, targets)


async def assess_against(
    playbooks: Playbooks, project: Project, targets: Sequence[TargetStatus]
) -> dict[str, Assessment]:
    """Like :func:`assess`, for a caller that has the playbooks already."""

    @cache
    def is_live(run_id: str) -> bool:
        return is_listening(runs_folder(project.folder) / run_id)

    @cache
    def is_own(run_id: str) -> bool:
        return os.path.exists(runs_folder(project.folder) / run_id)

    @cache
    def checkout() -> Checkout:
        return read_checkout(project.folder, "")

    assessments: dict[str, Assessment] = {}
    for status in targets:
        ledger, sighting, history = status.history.read_ledger(), status.sighting, status.history
        run_ids = [*ledger.displaced_applies, *(each.run_id for each in ledger.attempts.values())]
        assessor = _Assessor(status, ledger, live=set(filter(is_live, run_ids)))
        loaded: list[LoadedPlaybook] = []
        for playbook in playbooks.meant_for(status, ledger):
            if isinstance(playbook, LoadedPlaybook):
                loaded.append(playbook)
                await assessor.add_playbook(playbook)
            else:
                assessor.add_problem(playbook.name, playbook.problem)
        one_offs = playbooks.one_offs_run_on(status.host.name, ledger)
        for playbook in one_offs:
            assessor.add_one_off(playbook)
        if status.contact == "no_login":
            assessor.add(Uncertainty(Cause.NO_LOGIN, at=sighting.checked_at, detail=sighting.error))
        if task := history.restart_cause:
            assessor.add(Uncertainty(Cause.RESTART, at=history.restart_at, detail=task))
        superseded = await superseded_health(status.host.name, history, loaded)
        # Nothing repeats the health checks of a one-off playbook, so only a failure still counts.
        for playbook in one_offs:
            health = history.health.get(playbook.name)
            if health is not None and health.verdict != "unhealthy":
                superseded = [*superseded, playbook.name]
        assessment = replace(
            assessor.result(), superseded_health=superseded, folder=str(project.folder)
        )

        # Allow for applies from other checkouts, of which this checkout has no records.
        change = sighting.last_change
        if change and not is_own(change.run_id):
            assessment = _after_colleagues_apply(assessment, change, checkout)
        newer = sighting.newer_commit
        if newer and _is_still_missing(newer, checkout(), loaded, is_own=is_own(newer.run_id)):
            assessment = _with_newer_commit(assessment, newer)
        assessments[status.host.name] = assessment
    return assessments


async def judge_tasks(status: TargetStatus, playbook: LoadedPlaybook) -> Mapping[str, _Verdict]:
    """Return the verdict on each task of one playbook, by its key."""
    return await _Assessor(status, status.history.read_ledger(), live=()).add_playbook(playbook)


def _after_colleagues_apply(
    assessment: Assessment, change: LastChange, checkout: Callable[[], Checkout]
) -> Assessment:
    """Say "applied elsewhere" in place of "edited" if a colleague has applied this very commit.

    After a pull, the tasks differ from this checkout's evidence, although the target already has
    them. The commit proves that only if neither checkout has uncommitted edits.
    """
    kept = [
        each
        for each in assessment.uncertainties
        if each.playbook != change.playbook or each.cause not in _NOT_RUN_FROM_HERE
    ]
    if not change.commit or change.has_edits or len(kept) == len(assessment.uncertainties):
        return assessment
    if checkout().commit != change.commit or checkout().has_edits:
        return assessment
    kept.append(Uncertainty(Cause.APPLIED_ELSEWHERE, change.playbook, detail=change.user))
    return replace(assessment, uncertainties=sorted(kept, key=lambda each: _RANKS[each.cause]))


def _is_still_missing(
    newer: NewerCommit, checkout: Checkout, playbooks: Sequence[LoadedPlaybook], *, is_own: bool
) -> bool:
    """Return whether the ``newer_commit`` guard would stop one of the target's ``playbooks``."""
    if checkout.is_behind(newer.commit, newer.committed_at):
        return True
    if is_own or all(playbook.name != newer.playbook for playbook in playbooks):
        return False
    return checkout.has_missed(newer.branch, newer.authorship, newer.twins)


def _with_newer_commit(assessment: Assessment, newer: NewerCommit) -> Assessment:
    """Report that the target has a newer commit, instead of how it differs from this checkout.

    Applying those differences would undo the newer commit.
    """
    detail = f"{newer.user or 'somebody'} has applied commit {newer.commit[:_SHORT_HASH]}"
    kept = [
        each
        for each in assessment.uncertainties
        if each.is_failure or each.cause in _TRUE_OF_ANY_COMMIT
    ]
    uncertainties = [Uncertainty(Cause.NEWER_COMMIT, newer.playbook, detail=detail), *kept]
    return replace(assessment, pending=[], awaited=[], uncertainties=uncertainties)


class _Verdict(NamedTuple):
    """One task on one target. It is up to date if it is neither pending nor uncertain.

    ``identity`` is the same in every playbook that imports the task, so that it counts once.
    """

    identity: object
    evidence: Evidence | None = None
    is_pending: bool = False
    uncertainty: Uncertainty | None = None
    later_writes: Sequence[Write] = ()  # which may have changed the result that it registered
    is_routine: bool = False
    ignored: Uncertainty | None = None  # a failure that the playbook tolerates

    def uncertain(self, cause: Cause, run: Evidence | Attempt) -> _Verdict:
        return self._replace(uncertainty=_because(cause, run))


class _Task(NamedTuple):
    """A task, with all that the rules look at. ``earlier`` has the verdicts on those before it."""

    playbook: LoadedPlaybook
    inputs: TaskInputs
    ledger: Ledger
    last_write_step: int
    last_dead_apply_step: int
    earlier: Mapping[str, _Verdict]

    @property
    def attempt(self) -> Attempt | None:
        """The playbook's latest run on the target."""
        return self.ledger.attempts.get(self.playbook.name)

    @property
    def results_read(self) -> list[_Verdict]:
        """The verdicts on the tasks whose registered results this one uses."""
        return [self.earlier[key] for key in self.inputs.spec.reads if key in self.earlier]

    @property
    def reads_own_steps(self) -> bool:
        """Whether all those tasks are steps of its built-in action, which one apply settles."""
        spec = self.inputs.spec
        own = tuple(f"{each.key}/" for each in spec.actions if each.ref.startswith(BUILTIN_PREFIX))
        return all(key.startswith(own) for key in spec.reads)


def _a_later_apply_died(task: _Task, found: _Verdict, entry: Evidence) -> _Verdict | None:
    """An apply of any playbook may have changed anything, since a power cut loses its record."""
    attempt = task.attempt
    if attempt is not None and attempt.is_unfinished_apply and entry.step < attempt.step:
        return found.uncertain(Cause.DIED, attempt)  # reported as running while it is
    if entry.step < task.last_dead_apply_step:
        return found.uncertain(Cause.UNVERIFIED, entry)
    return None


def _it_used_other_results(task: _Task, found: _Verdict, entry: Evidence) -> _Verdict | None:
    """The task read a registered result that a check today might not give it.

    That is so if the registering task has run again since, or if it made a change: next time it
    will report "unchanged", and this task may then do something else.

    The steps of a built-in action are trusted to settle in one apply.
    """
    for source in (verdict.evidence for verdict in task.results_read if not verdict.is_routine):
        if source is None:
            continue
        if source.run_id != entry.run_id or (source.was_applied and not task.reads_own_steps):
            return found.uncertain(Cause.UNVERIFIED, entry)
    return None


def _it_used_an_outdated_reading(task: _Task, found: _Verdict, entry: Evidence) -> _Verdict | None:
    """Another task has changed the target since the reading whose result it used."""
    for verdict in task.results_read:
        for write in verdict.later_writes:
            is_expected = write.name == entry.name or task.reads_own_steps
            if write.run_id != entry.run_id or not is_expected:
                reader = verdict.evidence.name if verdict.evidence else ""
                writer = _writer(write, task.playbook.name)
                detail = (
                    f"it uses the result of {reader!r}, and {writer} has changed the machine since"
                )
                outdated = replace(_because(Cause.UNVERIFIED, entry), detail=detail)
                return found._replace(uncertainty=outdated)
    return None


def _it_was_overwritten(task: _Task, found: _Verdict, entry: Evidence) -> _Verdict | None:
    """Another task has since set another value for the same thing, or changed a related path."""
    if entry.basis is None or entry.is_disabled or entry.step >= task.last_write_step:
        return None
    bases, inputs = task.playbook.bases, task.inputs
    watched = () if inputs.spec.read_only else bases.watched(inputs)
    # What the task relies on, with the value that it sets there, or None if it sets none.
    values = bases.claims(inputs, entry.basis) | dict.fromkeys(watched)
    for marks in bases.copied_files(inputs):
        values |= dict.fromkeys(sorted(marks.intersection(task.ledger.writes)))
    shared_files = bases.shared_files(inputs)
    for claim in (*values, *shared_files):
        write = task.ledger.writes.get(claim)
        if write is None or write.step <= entry.step or bases.allows(inputs, claim, write.value):
            continue
        # The edits of one run are meant to go together.
        is_foreign_edit = claim in shared_files and write.run_id != entry.run_id
        if is_foreign_edit or write.value != values.get(claim, write.value):
            overwritten = Uncertainty(
                Cause.OVERWRITTEN,
                at=write.at,
                run_id=write.run_id,
                detail=_writer(write, task.playbook.name),
            )
            return found._replace(uncertainty=overwritten)
    return None


def _writer(write: Write, playbook: str) -> str:
    """Name the task that made a write. Its name alone says little if it is in another playbook."""
    is_elsewhere = write.playbook not in ("", playbook)
    return f"{write.playbook} (task {write.name!r})" if is_elsewhere else write.name


# Why a task that a run found up to date may no longer be. The first rule that applies decides.
_EXPIRY_RULES: Sequence[Callable[[_Task, _Verdict, Evidence], _Verdict | None]] = (
    _a_later_apply_died,
    _it_used_other_results,
    _it_used_an_outdated_reading,
    _it_was_overwritten,
)


def _apply_expiry_rules(task: _Task, found: _Verdict, entry: Evidence) -> _Verdict:
    verdicts = (rule(task, found, entry) for rule in _EXPIRY_RULES)
    return next(filter(None, verdicts), found)


def _is_routine(task: _Task, entry: Evidence | None) -> bool:
    """Return whether no check can find the task settled, even right after an apply.

    A command without a guard is pending again after an edit or a failure, and so are the tasks that
    use its result. A ``when`` that reads a result counts as a guard. A plugin whose check
    cannot predict its apply is like such a command.
    """
    spec = task.inputs.spec
    causes = spec.on_change or spec.reads
    if any(task.earlier[key].is_routine for key in causes if key in task.earlier):
        return True
    # A "when" that may read a result can keep a command from running, as "unless" does.
    is_guarded = spec.reads and any(each.when is not None for each in (spec, *spec.actions))
    if spec.on_change or spec.read_only:
        return False
    if entry is not None and entry.cannot_predict:
        return True
    return not is_guarded and always_changes(task.inputs)


def _follows_ignored_failure(task: _Task) -> bool:
    """Return whether the latest apply gave up the task's action, which has ``ignore_errors``."""
    prefixes = tuple(f"{each.key}/" for each in task.inputs.spec.actions if each.ignore_errors)
    attempt = task.attempt
    if not prefixes or attempt is None or attempt.mode != "apply":
        return False
    return any(
        key.startswith(prefixes) and verdict.ignored and verdict.ignored.run_id == attempt.run_id
        for key, verdict in task.earlier.items()
    )


def _excuse_expected(task: _Task, found: _Verdict) -> _Verdict:
    """Drop what the playbook expects: an ignored failure, and the next run of a routine task."""
    found, entry = found._replace(is_routine=_is_routine(task, found.evidence)), found.evidence
    settled = found._replace(is_pending=False, uncertainty=None)
    if entry is not None and entry.is_tolerated and task.inputs.spec.tolerates_failure:
        return settled._replace(ignored=found.uncertainty)
    if entry is not None and found.is_routine and entry.has_run:
        if entry.stopped_early and entry.incomplete is None:
            stopped = replace(_because(Cause.UNVERIFIED, entry), detail=_STOPPED_EARLY)
            return settled._replace(uncertainty=stopped)
        return settled if entry.incomplete is None or entry.is_tolerated else found
    return settled if _follows_ignored_failure(task) else found


def _what_changed(then: Basis, today: Basis) -> Cause:
    if today.login != then.login:
        return Cause.ADDRESS
    return Cause.SOURCES if today.sources != then.sources else Cause.VARIABLES


def _why_no_evidence(task: _Task, *, key_has_evidence: bool) -> Uncertainty:
    """Explain a task that no run has examined as it is written today."""
    attempt = task.attempt
    if attempt is None:
        return Uncertainty(Cause.UNCHECKED)
    if attempt.keys_checksum is None:  # the run was made by a release that recorded no bases
        return _because(Cause.UNVERIFIED, attempt)
    if key_has_evidence or attempt.keys_checksum != task.playbook.keys_checksum:
        return Uncertainty(Cause.EDITED)
    return Uncertainty(Cause.UNCHECKED)  # the runs left it out, for example with --tags


def _writes_since_reading(task: _Task, entry: Evidence | None) -> list[Write]:
    """Return the writes since a task read the target.

    If we know what the task reads, only writes to that count. Otherwise all writes count for a
    user's command, which may have read anything. None count for a built-in action's command,
    which only decides whether the action's other steps run.
    """
    if entry is None or entry.is_disabled or entry.step > task.last_write_step:
        return []
    writes, inputs = task.ledger.writes, task.inputs
    is_builtin = any(action.ref.startswith(BUILTIN_PREFIX) for action in inputs.spec.actions)
    keys = task.playbook.bases.watched(inputs) or (() if is_builtin else writes)
    return [writes[key] for key in keys if key in writes and writes[key].step > entry.step]


def _handler_verdict(spec: TaskSpec, found: _Verdict, *, is_due: bool) -> _Verdict:
    """A task with ``on_change`` needs no evidence: it is pending exactly if it is due."""
    entry = found.evidence
    if not is_due or (entry is not None and entry.is_disabled and not spec.reads):
        return _Verdict(found.identity, is_routine=found.is_routine)
    return found._replace(is_pending=True, uncertainty=found.uncertainty if entry else None)


def _because(cause: Cause, run: Evidence | Attempt) -> Uncertainty:
    return Uncertainty(cause, at=run.at, run_id=run.run_id)


def _recorded_verdict(entry: Evidence) -> _Verdict:
    verdict = _Verdict(entry.step, entry, is_pending=entry.differs)
    if entry.incomplete is None:
        return verdict
    waits = is_waiting(entry.error) if entry.waits is None else entry.waits
    uncertainty = replace(_because(entry.incomplete, entry), waits=waits)
    return verdict._replace(
        uncertainty=replace(uncertainty, detail=entry.error, is_tolerated=entry.is_tolerated)
    )


class _Assessor:
    """Collects the verdicts on one target. ``live`` holds the IDs of the runs that are going on."""

    def __init__(self, status: TargetStatus, ledger: Ledger, live: Collection[str]) -> None:
        self._target = status.host.name
        self._health = status.history.health
        self._ledger = ledger
        self._live = live
        self._by_definition: dict[str, list[tuple[Basis, Evidence]]] = {}  # newest first
        for entry in reversed(ledger.evidence.values()):
            if entry.basis is not None:
                self._by_definition.setdefault(entry.basis.task, []).append((entry.basis, entry))
        self._latest = {(entry.playbook, entry.key): entry for entry in ledger.evidence.values()}
        self._last_write_step = max((write.step for write in ledger.writes.values()), default=0)
        dead = [step for run_id, step in ledger.unfinished_applies().items() if run_id not in live]
        self._last_dead_apply_step = max(dead, default=0)
        self._playbooks: dict[str, str] = {}
        self._pending: dict[object, PendingTask] = {}
        self._uncertainties: dict[tuple[Cause, str], Uncertainty] = {}
        self._uncertain_tasks: set[object] = set()
        self._new_health_checks: dict[str, str] = {}
        self._was_left_out = False
        self._awaited: list[str] = []
        self._in_rollout: dict[str, bool] = {}
        self._ignored: dict[object, Uncertainty] = {}

    def result(self) -> Assessment:
        return Assessment(
            playbooks=self._playbooks,
            pending=list(self._pending.values()),
            uncertainties=sorted(self._uncertainties.values(), key=lambda each: _RANKS[each.cause]),
            new_health_checks=self._new_health_checks,
            was_left_out=self._was_left_out,
            in_rollout=self._in_rollout,
            awaited=self._awaited,
            ignored=list(self._ignored.values()),
        )

    def add(self, uncertainty: Uncertainty) -> Uncertainty:
        """Keep one uncertainty for each cause and playbook, and return it."""
        key = uncertainty.cause, uncertainty.playbook
        known = self._uncertainties.setdefault(key, replace(uncertainty, tasks={}, actions={}))
        if known.is_tolerated and not uncertainty.is_tolerated:  # a real failure matters more
            known = replace(uncertainty, tasks=known.tasks, actions=known.actions)
            self._uncertainties[key] = known
        return known

    def add_problem(self, playbook: str, problem: Problem) -> None:
        self._playbooks.setdefault(playbook, "")
        self.add(Uncertainty(Cause.INVALID, playbook, detail=str(problem)))

    async def add_playbook(self, playbook: LoadedPlaybook) -> dict[str, _Verdict]:
        """Judge the tasks in order, since a verdict can depend on those before it."""
        plan, attempt = playbook.plans[self._target], self._ledger.attempts.get(playbook.name)
        scopes, state = masked_scopes(plan), self._state(playbook)
        owed, due_items = owed_tasks(state, playbook.handlers), owed_items(state, playbook.handlers)
        verdicts: dict[str, _Verdict] = {}
        for spec in plan.tasks:
            if spec.key in plan.dormant:
                continue
            inputs = playbook.inputs(spec, scopes.of(spec))
            task = _Task(
                playbook=playbook,
                inputs=inputs,
                ledger=self._ledger,
                last_write_step=self._last_write_step,
                last_dead_apply_step=self._last_dead_apply_step,
                earlier=verdicts,
            )
            has_due_item = bool(due_indexes(inputs, playbook.digests, due_items[spec.key]))
            is_owed = spec.key in owed or has_due_item
            verdicts[spec.key] = await self._judge(task, plan, is_owed=is_owed)
            self._report(task, verdicts[spec.key], scopes)
        entries = [each.evidence for each in verdicts.values() if each.evidence is not None]
        oldest = min(entries, key=lambda entry: entry.step, default=None)
        self._playbooks[playbook.name] = oldest.at if oldest else ""
        if attempt is not None:
            self._add_latest_run(playbook.name, attempt, oldest)
        self._add_new_health_check(playbook.name, plan)
        return verdicts

    def add_one_off(self, playbook: LoadedPlaybook) -> None:
        """Add the failures of a one-off playbook, and the tasks that it owes, such as restarts.

        A failure lasts until its task runs again, even if the task has been edited since.
        """
        name, plan = playbook.name, playbook.plans[self._target]
        attempt, state = self._ledger.attempts[name], self._state(playbook)
        owed, due_items = owed_tasks(state, playbook.handlers), owed_items(state, playbook.handlers)
        known = len(self._pending), len(self._uncertainties)
        for spec in plan.tasks:
            entry = self._latest.get((name, spec.key))
            found = _recorded_verdict(entry).uncertainty if entry else None
            if entry and found and (found.is_failure or found.cause is Cause.CANCELLED):
                self.add(replace(found, playbook=name)).tasks[spec.key] = entry.name
            if spec.key in owed or due_items[spec.key]:
                task = PendingTask(name, spec.key, entry.name if entry else spec.name)
                self._pending[name, spec.key] = task
        if attempt.is_unfinished_apply and attempt.run_id not in self._live:
            self.add(replace(_because(Cause.DIED, attempt), playbook=name))
        self._add_refusal(name, attempt)
        if (len(self._pending), len(self._uncertainties)) != known:
            self._playbooks[name] = attempt.at

    def _add_latest_run(self, playbook: str, attempt: Attempt, oldest: Evidence | None) -> None:
        """Record how the playbook's latest run went. ``oldest`` is its tasks' oldest evidence."""
        if attempt.status == "not_started":
            has_older_evidence = oldest is not None and oldest.step < attempt.step
            self._was_left_out |= has_older_evidence
            # A rollout had a change for this target, but stopped before the target's wave.
            if attempt.is_in_wave and (has_older_evidence or oldest is None):
                self._awaited.append(playbook)
        if attempt.is_in_wave and attempt.run_id in self._live:
            run_ids = (entry.run_id for entry in self._ledger.evidence.values())
            has_reached_target = attempt.run_id in run_ids
            self._in_rollout[playbook] = has_reached_target
        self._add_refusal(playbook, attempt)

    def _add_refusal(self, playbook: str, attempt: Attempt) -> None:
        if attempt.status == "refused":
            detail = _REFUSALS.get(attempt.reason, "cannot run here")
            self.add(replace(_because(Cause.REFUSED, attempt), playbook=playbook, detail=detail))

    def _add_new_health_check(self, playbook: str, plan: TargetPlan) -> None:
        """Record the first health check that was added since the playbook's latest verdict."""
        health = self._health.get(playbook)
        if health is not None and health.check_keys is not None:
            for check in plan.health:
                if check.key not in health.check_keys and check.key not in plan.dormant:
                    self._new_health_checks.setdefault(playbook, check.name)

    def _state(self, playbook: LoadedPlaybook) -> PlaybookState:
        path = playbook.prepared.state_paths.of(self._target, playbook.name)
        try:
            return read_state(path, self._target, playbook.digests)
        except ConfigError as exc:
            self.add_problem(playbook.name, exc.problems[0])
            return PlaybookState(version=VERSION, target=self._target)

    async def _judge(self, task: _Task, plan: TargetPlan, *, is_owed: bool) -> _Verdict:
        """Return the verdict on one task, by the steps in the docstring of this file."""
        spec = task.inputs.spec
        recorded = await self._look_up(task, plan)
        verdict = _excuse_expected(task, recorded)
        if spec.on_change:
            triggers = [task.earlier[key] for key in spec.on_change if key in task.earlier]
            is_due = is_owed or any(trigger.is_pending for trigger in triggers)
            if is_due:
                without_secrets = Scopes(Scope(vars=plan.vars, target=plan.names()))
                is_due = may_run(spec, plan, without_secrets)
            verdict = _handler_verdict(spec, verdict, is_due=is_due)
        elif is_owed:
            verdict = verdict._replace(is_pending=True)
        elif verdict.evidence and not verdict.is_pending and verdict.uncertainty is None:
            verdict = _apply_expiry_rules(task, verdict, verdict.evidence)
        if spec.register and spec.read_only:
            return verdict._replace(later_writes=_writes_since_reading(task, verdict.evidence))
        return verdict

    async def _look_up(self, task: _Task, plan: TargetPlan) -> _Verdict:
        """Return what a run found on today's basis, or else why there is no such evidence."""
        playbook, inputs, key = task.playbook, task.inputs, task.inputs.spec.key
        definition = playbook.bases.definition(inputs)
        playbook.share_sources(inputs)
        # Look for evidence of a task with the same definition, from any playbook.
        outdated: Uncertainty | None = None
        for basis, entry in self._by_definition.get(definition, ()):
            today = await playbook.bases.to_compare(inputs, plan.host, basis)
            today = with_plugin(today, playbook.plugin_digests.get(inputs.spec.module, ""))
            if today == basis:
                if await playbook.bases.of_files(inputs, entry.files_read) == entry.files_read:
                    return _recorded_verdict(entry)
                return _Verdict(entry.step, uncertainty=_because(Cause.SOURCES, entry))
            if task.attempt is not None:  # or else only other playbooks have run this task
                outdated = outdated or _because(_what_changed(basis, today), entry)
        # No evidence matches. Records without a basis only tell which tasks were pending.
        identity = definition, playbook.locations[key]
        if without_basis := self._ledger.evidence.get(identity_without_basis(playbook.name, key)):
            return _Verdict(identity, without_basis, is_pending=True)
        key_has_evidence = (playbook.name, key) in self._latest
        uncertainty = outdated or _why_no_evidence(task, key_has_evidence=key_has_evidence)
        if uncertainty.cause in EDITS and (entry := self._from_before_upgrade(task)):
            detail = "it last ran with another release of preflight"
            uncertainty = replace(_because(Cause.UNVERIFIED, entry), detail=detail)
        return _Verdict(identity, uncertainty=uncertainty)

    def _from_before_upgrade(self, task: _Task) -> Evidence | None:
        """Return another release's evidence, if its built-in steps may be all that differs."""
        name, spec = task.playbook.name, task.inputs.spec
        if entry := self._latest.get((name, spec.key)):
            return entry if spec.builtin_action and entry.version != __version__ else None
        # A task without evidence counts as an edit if the keys have changed, as by a new step.
        steps = (each for each in task.playbook.plans[self._target].tasks if each.builtin_action)
        entries = filter(None, (self._latest.get((name, step.key)) for step in steps))
        entry = max(entries, key=lambda each: each.step, default=None)
        return entry if entry and entry.version != __version__ else None

    def _with_latest_run(self, verdict: _Verdict, attempt: Attempt | None) -> Uncertainty | None:
        """Return the uncertainty of a task that is not up to date.

        If the playbook's latest run should have settled the task but never got there, say that.
        """
        uncertainty, entry = verdict.uncertainty, verdict.evidence
        if attempt is not None and (entry is None or entry.step < attempt.step):
            is_apply = attempt.mode == "apply"
            if attempt.status == "unfinished" and (is_apply or uncertainty is not None):
                uncertainty = _because(Cause.DIED, attempt)
            elif attempt.is_missed_apply:
                uncertainty = _because(Cause.MISSED, attempt)
        if uncertainty and uncertainty.cause is Cause.DIED and uncertainty.run_id in self._live:
            return replace(uncertainty, cause=Cause.RUNNING)
        return uncertainty

    def _report(self, task: _Task, verdict: _Verdict, scopes: Scopes) -> None:
        """Add a task to the lists of ignored, pending and uncertain tasks. It can be in several."""
        is_settled = not verdict.is_pending and verdict.uncertainty is None
        if is_settled and verdict.ignored is None:
            return
        spec, entry, playbook = task.inputs.spec, verdict.evidence, task.playbook.name
        name = entry.name if entry is not None and entry.key == spec.key else spec.name
        with suppress(PreflightError):
            name = str(render(spec.name, task.inputs.scope))
        action = builtin_action_name(spec, scopes)
        if verdict.ignored is not None:
            ignored = replace(
                verdict.ignored, playbook=playbook, tasks={spec.key: name}, action=action
            )
            self._ignored.setdefault(verdict.identity, ignored)
        if is_settled:
            return
        if verdict.is_pending:
            pending = PendingTask(playbook, spec.key, name, action=action)
            if entry is not None:
                pending = replace(pending, at=entry.at, run_id=entry.run_id, run_key=entry.key)
            self._pending.setdefault(verdict.identity, pending)
        uncertainty = self._with_latest_run(verdict, task.attempt)
        if uncertainty is not None and verdict.identity not in self._uncertain_tasks:
            self._uncertain_tasks.add(verdict.identity)
            uncertainty = replace(uncertainty, playbook=playbook, action=action)
            known = self.add(uncertainty)
            known.tasks[spec.key] = name
            if action:
                known.actions[spec.key] = action
