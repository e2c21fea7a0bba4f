"""Decide whether a run reads and writes the notes on its targets."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from datetime import UTC, datetime
from functools import partial

from msgspec.structs import replace

from preflight.engine.concurrent_runs import if_locked
from preflight.engine.preparation import Prepared
from preflight.engine.read_files import ReadFiles
from preflight.engine.run_config import task_definitions
from preflight.errors import ConfigError
from preflight.events import Basis, RunStarted, TaskFinished
from preflight.events.types import timestamp
from preflight.history.past_applies import last_changes, past_applies
from preflight.history.target_history import summarize_runs
from preflight.notes.answers import Stop
from preflight.notes.changes import ChangeNote, ChangeSettings
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import JournalEntry, Origin, Run
from preflight.project.checkout import read_checkout
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.project.rollout import RolloutOptions
from preflight.records.run_folders import is_script_in, list_runs, runs_folder
from preflight.request import load_request
from preflight.run.rollout.outcome import PastApply, RolloutOutcome
from preflight.run.state.digests import Digests
from preflight.system.threads import run_in_thread


def note_settings(
    prepared: Prepared, run_id: str, halted_at: Collection[str], *, has_waves: bool
) -> NoteSettings:
    """``halted_at`` is what the record says. A bundle's state is on its target anyway."""
    request, playbook = prepared.request, prepared.playbook
    if request.bundle or request.health == "only":
        return NoteSettings()
    handlers = {task.key: [*task.on_change] for task in playbook.main_tasks if task.on_change}
    # No key is common to all checkouts. Only the login that runs these tasks gets their digests.
    definitions = task_definitions(prepared, Digests(b"")) if handlers else {}
    retried = retried_apply(prepared) if handlers or has_waves else None
    halted = last_changes(prepared.project.folder, playbook, halted_at)
    retried_run = Run(retried.started.run_id, retried.started.ts) if retried else None
    return NoteSettings(
        project=prepared.project.project,
        playbook=prepared.playbook_name,
        run_id=run_id,
        started_at=timestamp(),
        reviewed_at=request.review.checked_at if request.review else "",
        known_runs=_recorded_runs(prepared) - {run_id},
        retried=dict.fromkeys((p.host.name for p in prepared.plans if p.tasks), retried_run),
        retried_bases=_common_bases(retried) if retried else {},
        recorded_stops={name: _stop(prepared, name, run, outcome) for name, run, outcome in halted},
        unchecked=frozenset(plan.host.name for plan in prepared.plans if not plan.checks),
        trusted_checks=_trusted_checks(prepared) if has_waves else {},
        origin=origin_of(request.rollout.over(playbook.rollout)),
        has_tags=bool(request.tags or request.skip_tags),
        changing_tasks=frozenset(task.key for task in playbook.main_tasks if not task.read_only),
        handlers=handlers,
        definitions={key: definitions[key] for key in handlers},
        builtin_steps=BuiltinSteps.of(playbook.main_tasks),
        has_waves=has_waves,
        may_write=prepared.may_change,
    )


def _trusted_checks(prepared: Prepared) -> dict[str, frozenset[str]]:
    if not any(plan.checks for plan in prepared.plans):
        return {}
    folder, playbook = prepared.project.folder, prepared.playbook_name
    return {
        name: frozenset(history.trusted_checks.get(playbook, {}).values())
        for name, history in summarize_runs(folder, list_runs(folder)).items()
    }


def recorded_origin(prepared: Prepared, started: RunStarted) -> Origin | None:
    """Return who began a recorded rollout and how, unless its request is gone."""
    try:
        request = load_request(runs_folder(prepared.project.folder) / started.run_id)
    except ConfigError:
        return None
    user = started.by.rpartition("@")[0]
    origin = origin_of(request.rollout)
    return replace(origin, user=user, commit=started.commit, has_edits=started.has_edits)


def origin_of(options: RolloutOptions) -> Origin:
    """Return a rollout's options as they would be typed."""
    waves = ",".join(map(str, options.waves)) if isinstance(options.waves, list) else options.waves
    waves, soak, limit = (
        "" if v is None else str(v) for v in (waves, options.soak, options.max_failed)
    )
    return Origin(waves=waves, soak=soak, max_failed=limit)


def _stop(prepared: Prepared, name: str, started: RunStarted, outcome: RolloutOutcome) -> Stop:
    return Stop(
        run=Run(started.run_id, started.ts),
        origin=recorded_origin(prepared, started),
        tasks=frozenset(outcome.applied[name]),
        is_broken=outcome.has_broken(name),
    )


async def change_settings(prepared: Prepared, run_id: str, user: str) -> ChangeSettings | None:
    """Return ``None`` for a one-off command or a health check, which depend on no commit."""
    request, project, name = prepared.request, prepared.project, prepared.playbook_name
    is_script = is_script_in(runs_folder(project.folder), prepared.playbook.path)
    if is_script or request.health == "only":
        return None
    checkout = prepared.staged_from or await run_in_thread(
        partial(read_checkout, project.folder, name, ReadFiles(prepared).include),
        before_fork=True,  # of the workers
    )
    if prepared.staged_from:  # its own note, since the playbook's has more that can be compared
        name = f"a bundle of {prepared.playbook.path.name}"
    note = ChangeNote(
        project=project.project,
        playbook=name,
        run=run_id,
        user=user,
        at=datetime.now(UTC),
        commit=checkout.commit,
        branch=checkout.branch,
        has_edits=checkout.has_edits,
        first_edit=checkout.first_edit,
        editor=checkout.editor,
        owner=checkout.owner,
        committed_at=checkout.committed_at,
        authorship=checkout.authorship,
        twins=checkout.twins.get(checkout.authorship, 0),
        folder=checkout.folder,
        roots=checkout.roots,
        files_at=checkout.files_at,
        variant=checkout.variant,
        may_have_extra_vars=bool(request.overrides or request.secret_vars or request.bundle),
    )
    tasks = prepared.playbook.main_tasks
    changing = [task for task in tasks if not (task.read_only or task.changed_when is False)]
    return ChangeSettings(
        note=note,
        checkout=checkout,
        certain_tasks=frozenset(task.key for task in changing if task.changed_when is None),
        uncertain_tasks=frozenset(task.key for task in changing if task.changed_when is not None),
        playbook_files=frozenset(prepared.name_in_project(f.path) for f in prepared.playbook.files),
        own_runs=_recorded_runs(prepared),
        runs_all_tasks=not (request.tags or request.skip_tags or request.retry),
        if_locked=if_locked(prepared),
        retried_run=request.retry.run_id if request.retry else "",
        is_bundle=request.bundle,
        only_checks=request.dry_run and not prepared.saves_review,
        project_folder=str(project.folder) if checkout.committed_at and not request.bundle else "",
    )


def journal_entry(
    prepared: Prepared, run_id: str, user: str, changes: ChangeSettings | None
) -> JournalEntry | None:
    """Return what the journals of all targets say about this run, if it can change anything."""
    if not prepared.may_change or prepared.request.health == "only":
        return None
    now, playbook = datetime.now(UTC), prepared.playbook
    entry = JournalEntry(at=now, written_at=now, run=run_id, user=user)
    if changes is None:  # a one-off command
        return entry
    note = changes.note
    name = note.playbook if changes.is_bundle else playbook.name or playbook.path.name
    return replace(entry, at=note.at, playbook=name, commit=note.commit, has_edits=note.has_edits)


def _recorded_runs(prepared: Prepared) -> frozenset[str]:
    return frozenset(run.name for run in runs_folder(prepared.project.folder).glob("*"))


def retried_apply(prepared: Prepared) -> PastApply | None:
    """Return the apply that a retry continues, through any retries in between."""
    applies = [*retried_applies(prepared)]
    return applies[-1] if applies else None


def retried_applies(prepared: Prepared) -> Iterator[PastApply]:
    """Yield the runs that a retry continues, the newest first."""
    if prepared.request.retry is None:
        return
    wanted = prepared.request.retry.run_id
    for past in past_applies(prepared.project.folder, prepared.playbook.path):
        if past.started.run_id == wanted:
            wanted = past.started.retry_of
            yield past
        if not wanted:
            break


def _common_bases(past: PastApply) -> dict[str, Basis]:
    """Return what each task's bases had in common, which holds for an unreached target too."""
    bases: dict[str, Basis] = {}
    for event in past.events:
        if isinstance(event, TaskFinished) and (basis := event.basis):
            common = bases.get(event.task, basis)
            bases[event.task] = replace(
                common,
                variables=basis.variables if basis.variables == common.variables else "",
                sources=basis.sources if basis.sources == common.sources else "",
            )
    return bases
