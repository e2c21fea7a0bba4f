"""Find the recorded applies of a playbook."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events import Event, decode
from preflight.history.target_history import playbook_name
from preflight.records.run_folders import PastRun, list_runs
from preflight.request import load_request
from preflight.run.rollout.outcome import PastApply


def past_applies(project: Path, playbook: Path) -> Iterator[PastApply]:
    """Yield them, the newest first. Their events are read on demand."""
    name = playbook_name(project, playbook.absolute())
    for run in list_runs(project):
        if run.started is None or run.started.mode != "apply":
            continue
        path, has_tags = Path(run.started.path), False
        with suppress(ConfigError):
            request = load_request(run.folder)
            path = Path(request.folder or "", request.playbook)
            has_tags = bool(request.tags or request.skip_tags)
        if playbook_name(project, path) == name:
            status = run.finished.status if run.finished else ""
            yield PastApply(run.started, status, has_tags, _events(run))


def _events(run: PastRun) -> Iterator[Event]:
    with suppress(OSError), run.record.open("rb") as lines:
        for line in lines:
            if not line.startswith(b'{"type":"task_output"') and (event := decode(line)):
                yield event
