"""Find the runs that were recorded in a project or started from it.

A run is recorded in its playbook's project. If it was started elsewhere, a symlink in the user's
state folder records that, so nothing is written to an unrelated folder.

The symlinks are in ``~/.local/state/preflight-tui``, or under ``$XDG_STATE_HOME``.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Callable
from pathlib import Path

from msgspec import structs

from preflight.advice import Advice
from preflight.errors import ConfigError
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.records.run_folders import (
    RECORD_NAME,
    PastRun,
    is_pass,
    list_runs,
    read_run,
    runs_folder,
)
from preflight.system.listing import first_few
from preflight.system.paths import user_folder

LAST = "last"
"""The alias for the newest run, unless a run has this id."""

_MAX_LISTED = 5  # candidates of an ambiguous name
GENERATED_ID = re.compile(r"\d{8}-\d{6}-[0-9a-f]{4}")


def state_folder() -> Path:
    return user_folder("XDG_STATE_HOME", ".local", "state")


def bundles_folder() -> Path:
    """Return the folder that has a project folder for each machine whose bundles ran here."""
    return state_folder() / "bundles"


def demo_folder() -> Path:
    """Return the demo's project folder, which persists so that a second demo changes nothing.

    The demo is not reset while one of its runs is in progress.
    """
    return state_folder() / "demo"


def demo_fleet_folder() -> Path:
    """Return the project folder of the console's demo, which is replaced each time."""
    return state_folder() / "demo-fleet"


def project_runs(folder: Path) -> list[PastRun]:
    """Return the runs recorded in or started from a folder's project, newest first.

    A demo that was started from a project's folder is not one of that project's runs.
    """
    project = project_folder(folder)
    matches = list_runs(project, _links_folder(project))
    runs = [structs.replace(run, folder=run.folder.resolve()) for run in matches]
    if is_own_project(project):
        return [run for run in runs if not _is_demo(run)]
    return runs


def is_own_project(folder: Path) -> bool:
    """Return whether a folder is the root of a project other than the demo."""
    return (folder / CONFIG_NAME).exists() and folder.resolve() != demo_folder().resolve()


def _is_demo(run: PastRun) -> bool:
    return run.folder.parent == runs_folder(demo_folder().resolve())


def find_run(name: str, *, priority: Callable[[PastRun], int] = lambda run: 0) -> PastRun:
    """Find a run by its folder, its record, its id, or a prefix or suffix of its id.

    ``""`` and ``last`` select the newest of the project's runs with the highest ``priority``. Demo
    runs are found by id from any folder, and passes of ``watch`` only by id. Raises
    :class:`ConfigError`.
    """
    as_path = Path(name)
    folder = as_path.parent if as_path.name == RECORD_NAME else as_path
    if name and (folder / RECORD_NAME).is_file():
        return read_run(folder.absolute())
    cwd = Path.cwd()
    runs, project = project_runs(cwd), project_folder(cwd)
    demos = list_runs(demo_folder(), demo_fleet_folder()) if name else []
    exact = [run for run in [*runs, *demos] if name and run.run_id == name]
    if exact:
        return exact[0]
    if name in ("", LAST):
        runs = [run for run in runs if not is_pass(run.folder)]
        if newest := _newest(sorted(runs, key=priority, reverse=True)):
            return newest
        raise ConfigError(
            f"no runs were found for {project}: run a playbook first, change to your project's "
            "folder, or specify a run id or folder"
        )
    matches = _partial_matches(name, runs) or _partial_matches(name, demos)
    if not matches and as_path.suffix in (".yml", ".yaml"):
        raise ConfigError(f"{name} is a playbook, not a run: leave it out, or pass a run's id")
    if not matches:
        raise ConfigError(
            f"run {name!r} was not found in {project}: the command 'runs' lists those that "
            f"are kept{Advice.KEEP_MORE_RUNS}"
        )
    if len(matches) > 1:
        listed = first_few([run.run_id for run in matches], _MAX_LISTED)
        raise ConfigError(f"{name!r} matches several runs; use a full id: {listed}")
    return matches[0]


def _partial_matches(name: str, runs: list[PastRun]) -> list[PastRun]:
    return [run for run in runs if abbreviates(name, run.run_id)]


def abbreviates(name: str, run_id: str) -> bool:
    """Return whether ``name`` is the start or the end of an id.

    A number in an id that the user chose must be whole: job 100 is not short for job 1001.
    """
    if GENERATED_ID.fullmatch(run_id):
        return run_id.startswith(name) or run_id.endswith(name)
    cuts = [len(name)] if run_id.startswith(name) else []
    if run_id.endswith(name):
        cuts.append(len(run_id) - len(name))
    return any(not run_id[cut - 1 : cut + 1].isdigit() for cut in cuts)


def _newest(runs: list[PastRun]) -> PastRun | None:
    """Return the first run. Demo runs count only if there are no others."""
    own = [run for run in runs if not _is_demo(run)]
    return next(iter(own or runs), None)


def remember_run(run: Path, started_in: Path) -> None:
    """Record the folder that a run was started from, ignoring write errors."""
    project = project_folder(started_in)
    if run.parent == runs_folder(project):
        return
    links = runs_folder(_links_folder(project))
    with contextlib.suppress(OSError):
        links.mkdir(parents=True, exist_ok=True)
        for link in links.iterdir():
            if link.name == run.name or not link.exists():  # its run was pruned
                link.unlink(missing_ok=True)
        (links / run.name).symlink_to(run)


def _links_folder(project: Path) -> Path:
    """Return the folder for a project's symlinks, which is laid out like a project."""
    return state_folder() / "started" / project.relative_to(project.anchor)
