"""Find the files in each machine's ``media_folder`` whose format never plays."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ModuleError
from preflight.modules.folders.media import MEDIA_DEST, format_warning
from preflight.plan.action_calls import calls_of_each
from preflight.plan.kiosk_mistakes import is_present
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import KIOSK, resolve_source
from preflight.transfers.excludes import Excludes
from preflight.transfers.source_folder import walk_source
from preflight.warnings import NamedWarning


def media_warnings(playbook: Path, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Only for ``validate``. In a run the task itself warns, so an error stops no other machine."""
    uses = {
        (task.key, str(given.value)): (call.action, task)
        for _, calls in calls_of_each(plans)
        for call in calls
        if call.action.ref == KIOSK and is_present(call)
        if (given := call.given.get("media_folder")) and given.is_known and given.value
        for task in call.tasks
        if task.params.get("dest") == MEDIA_DEST
    }
    for (_, folder), (action, task) in uses.items():
        root = resolve_source(folder, task.folders(playbook))
        with suppress(OSError, ModuleError):  # a missing or unreadable folder has its own message
            entries = walk_source(str(root), Excludes([]), is_build=False)
            names = (name for name, _, _ in entries if (root / name).is_file())
            if warning := format_warning(folder, names):
                yield action.warning(warning)
