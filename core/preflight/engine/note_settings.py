"""Decide whether a run reads and writes the notes on its targets."""

from __future__ import annotations

from preflight.engine.preparation import Prepared
from preflight.events.types import timestamp
from preflight.notes.keeper import NoteSettings
from preflight.records.run_folders import runs_folder


def note_settings(prepared: Prepared, run_id: str, *, in_waves: bool) -> NoteSettings:
    """Only handlers and rollouts need a note. A bundle's state is on its target anyway."""
    request, playbook = prepared.request, prepared.playbook
    handlers = {task.key: [*task.on_change] for task in playbook.main_tasks if task.on_change}
    is_needed = bool(handlers) or (in_waves and playbook.has_health)
    if not is_needed or request.bundle or request.health == "only":
        return NoteSettings()
    recorded = frozenset(run.name for run in runs_folder(prepared.project.folder).glob("*"))
    return NoteSettings(
        project=prepared.project.project,
        playbook=prepared.playbook_name,
        run_id=run_id,
        started_at=timestamp(),
        reviewed_at=request.review.checked_at if request.review else "",
        known_runs=recorded - {run_id},
        handlers=handlers,
        may_read=True,
        may_write=not request.dry_run,
    )
