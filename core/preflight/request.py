"""The request for a run, stored next to its record so that the run can be retried.

The file contains ``-e`` values in plain text and is readable only by its owner. For a secret
variable it stores only the name and source file, so a retry reads or prompts again. An ``-e``
whose value reaches a plugin's masked param is *withheld*: it is stored as ``NAME``, without ``=``.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Literal

import msgspec

from preflight.errors import ConfigError
from preflight.events import decode
from preflight.parsing.text_file import read_limited
from preflight.plan.completed_tasks import (
    Retry,
    changed_items,
    completed_targets,
    done_tasks,
    intersect_paths,
    planned_tasks,
    readings_before_changes,
    restarted_targets,
    task_bases,
    task_statuses,
    unfinished_tasks,
)
from preflight.plan.review import Review
from preflight.plan.review_formats import VERSION
from preflight.plugins.discovery import PluginSearch
from preflight.project.playbook.ad_hoc import NOT_KEPT
from preflight.project.rollout import RolloutOptions
from preflight.project.root import project_folder
from preflight.records.run_folders import PastRun
from preflight.run.rollout.outcome import follow_rollout
from preflight.system.atomic import atomic_write
from preflight.system.patterns import lazy_pattern

_MAX_REVIEW_BYTES = 256 * 1024 * 1024
REQUEST_NAME = "request.json"

_PROGRESS_EVENT = lazy_pattern(
    rb'\{"type":"(run_started|target_started|task_started|task_finished|item_finished'
    rb'|target_finished|health_checked|target_judged|wave_changed|rollout_planned|rollout_changed)"'
)

IfBusy = Literal["go", "wait", "leave"]
"""The response to a concurrent run: continue, wait for it, or exit."""


class Request(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The options of a run, before any file is read.

    ``settings`` override the project's, by their names in ``Settings``. Relative paths start at
    ``folder``. With ``bundle``, ``playbook`` is a bundle, ``signers`` lists who may have signed it,
    and ``identity`` is the key or key file for its secrets. ``cluster`` is the address of a dask
    scheduler. ``secret_vars`` maps names to ``@FILE``, or to an empty string to prompt.
    With ``pending_is_4``, a dry run that finds changes exits with code 4. An apply evaluates the
    playbook's health checks, and so does a dry run with ``health``: ``also`` or ``only`` them.
    With ``allow_offline``, targets that never answer do not affect the exit code. ``withheld``
    names the ``overrides`` that the continued run or the review has withheld, and is never stored.
    """

    playbook: Path
    dry_run: bool = False
    pending_is_4: bool = False
    allow_offline: bool = False
    health: Literal["auto", "also", "only"] = "auto"
    targets: Sequence[str] = ()
    overrides: Sequence[str] = ()
    secret_vars: Mapping[str, str] = {}
    withheld: Sequence[str] = ()
    tags: Sequence[str] = ()
    skip_tags: Sequence[str] = ()
    ignored_warnings: Sequence[str] = ()
    plugins: PluginSearch = PluginSearch()
    settings: Mapping[str, float | int | bool] = {}
    run_id: str = ""
    trace_wire: Path | None = None
    folder: Path | None = None
    state_file: Path | None = None
    if_busy: IfBusy | None = None  # by default, only an apply waits, and only for another apply
    cluster: str = ""
    bundle: bool = False
    signers: Path | None = None
    identity: str = ""
    retry: Retry | None = None
    review: Review | None = None
    rollout: RolloutOptions = RolloutOptions()
    stdin: bytes | None = None  # of `exec --stdin`; a stored request has it empty


def without_values(request: Request, names: Collection[str]) -> Request:
    """Withhold the values of the ``-e`` with these names."""
    pairs = ((text.partition("=")[0], text) for text in request.overrides)
    overrides = [name if name in names else text for name, text in pairs]
    return msgspec.structs.replace(request, overrides=overrides, withheld=()) if names else request


def withheld_names(request: Request) -> list[str]:
    """Return the names of the ``-e`` whose values a stored request does not have."""
    return list(dict.fromkeys(text for text in request.overrides if "=" not in text))


def save_request(request: Request, run_folder: Path) -> None:
    """Save a request in its run's folder. On failure the run continues but cannot be retried."""
    stored = msgspec.structs.replace(request, folder=request.folder or Path.cwd())
    if request.stdin:
        stored = msgspec.structs.replace(stored, stdin=b"")
    # JSON cannot represent a path that is not valid Unicode.
    with contextlib.suppress(OSError, UnicodeEncodeError):
        atomic_write(run_folder / REQUEST_NAME, _encode(stored))


def forget_request(run_folder: Path) -> None:
    """Remove a run's request, so that it cannot be retried. That works on a full disk too."""
    with contextlib.suppress(OSError):
        (run_folder / REQUEST_NAME).unlink()


def load_request(run_folder: Path) -> Request:
    """Load the request of a past run. Raises :class:`ConfigError` if it cannot be retried."""
    path = run_folder / REQUEST_NAME
    prefix = f"run {run_folder.name} can't be retried"
    hint = "perhaps because the disk was full: apply the playbook again"
    try:
        request = msgspec.json.decode(path.read_bytes(), type=Request, dec_hook=_decode_path)
    except FileNotFoundError:
        raise ConfigError(f"{prefix}: {REQUEST_NAME} is missing, {hint}") from None
    except OSError as exc:
        raise ConfigError(f"{prefix}: {path}: {exc.strerror or exc}") from exc
    except (msgspec.ValidationError, UnicodeDecodeError) as exc:
        raise ConfigError(f"{prefix}: {path}: {exc}") from exc
    except msgspec.DecodeError:
        raise ConfigError(f"{prefix}: {path} is truncated, {hint}") from None
    folder = request.folder or run_folder
    if not folder.is_dir():
        raise ConfigError(f"{prefix}: its working directory {folder} no longer exists")
    if not (folder / request.playbook).is_file():
        raise ConfigError(f"{prefix}: its playbook {folder / request.playbook} no longer exists")
    return request


def stored_overrides(run_folder: Path) -> Sequence[str]:
    """Return the ``-e`` arguments of a past run, even if it can no longer be retried."""
    request = stored_request(run_folder)
    return request.overrides if request else ()


def stored_request(run_folder: Path) -> Request | None:
    """Return the request of a past run if it is readable, even if its playbook is gone."""
    try:
        stored = (run_folder / REQUEST_NAME).read_bytes()
        return msgspec.json.decode(stored, type=Request, dec_hook=_decode_path)
    except (OSError, UnicodeDecodeError, msgspec.DecodeError):
        return None


def reviewed_request(request: Request, review: Review) -> Request:
    """Turn the request of a check into one that applies the approved changes."""
    return msgspec.structs.replace(
        request, dry_run=False, pending_is_4=False, run_id="", trace_wire=None, review=review
    )


def write_reviewed(request: Request, path: Path) -> None:
    """Write a review file for ``apply --reviewed``. Raises ``OSError``."""
    atomic_write(path, _encode(request))


def read_reviewed(path: Path) -> Request:
    """Read a review file. Raises :class:`ConfigError`."""
    try:
        request = msgspec.json.decode(
            read_limited(path, _MAX_REVIEW_BYTES), type=Request, dec_hook=_decode_path
        )
    except OSError as exc:
        raise ConfigError(
            f"--reviewed {path}: {exc.strerror or exc}; pass the file that check --save has written"
        ) from exc
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as exc:
        raise ConfigError(
            f"--reviewed {path} is not a review file from check --save: {exc}"
        ) from exc
    if request.review is None:
        raise ConfigError(
            f"--reviewed {path} is not a review file from check --save: it has no approvals"
        )
    if request.review.version > VERSION:
        raise ConfigError(f"--reviewed {path} has a newer format: upgrade preflight-tui")
    if request.folder is None:
        request = msgspec.structs.replace(request, playbook=_find_playbook(request.playbook, path))
    if request.review and request.review.seen is None and request.folder is None:
        # Only the console sets the folder, and `check --save` approves everything it shows.
        seen = {target: list(tasks) for target, tasks in request.review.approved.items()}
        review = msgspec.structs.replace(request.review, seen=seen)
        return msgspec.structs.replace(request, review=review)
    return request


def _find_playbook(playbook: Path, review_file: Path) -> Path:
    """Find a review's playbook, even if its path was typed in another folder or checkout."""
    projects = project_folder(Path.cwd()), project_folder(review_file.resolve().parent)
    parts = playbook.parts
    endings = (each.joinpath(*parts[start:]) for each in projects for start in range(len(parts)))
    return next(filter(os.path.isfile, (playbook, *endings)), playbook)


def retry_request(run: PastRun, paths: Sequence[str]) -> Request:
    """Return a request for the unfinished tasks of ``run`` within ``paths``, or all if empty.

    ``--trace-wire`` and ``--allow-offline`` are not inherited. Raises :class:`ConfigError`.
    """
    request = load_request(run.folder)
    if run.is_script and is_erased((request.folder or run.folder) / request.playbook):
        problem = "its command contained a secret, and was not kept: enter it again"
        raise ConfigError(f"run {run.run_id} can't be retried: {problem}")
    if request.stdin is not None:
        problem = "its standard input was not kept: run the exec command again with that input"
        raise ConfigError(f"run {run.run_id} can't be retried: {problem}")
    selected: Sequence[str] = list(paths) or [""]
    with run.record.open("rb") as lines:
        decoded = [decode(line) for line in lines if _PROGRESS_EVENT.match(line)]
    events = [event for event in decoded if event is not None]
    done, planned = done_tasks(events), planned_tasks(events)
    if (previous := request.retry) is not None:
        planned = list(dict.fromkeys([*previous.planned, *planned]))
        for target, keys in previous.done.items():
            done[target] = [*keys, *done.get(target, ())]
        for path in selected:
            if not intersect_paths([path], previous.paths):
                raise ConfigError(f"--only {path}: run {run.run_id} did not include it")
        selected = intersect_paths(selected, previous.paths)
    restarted = restarted_targets(events, done)
    rollout = follow_rollout(events, previous.unproven if previous else ())
    restarted |= rollout.unhealthy  # even after a failed task, the fix may be in an earlier one
    if rollout.halt and (rollout.halt.by_operator or restarted & rollout.unproven):
        restarted |= rollout.unproven  # they have the same bad change, and need the same fix
    done = {target: keys for target, keys in done.items() if target not in restarted}
    targets = completed_targets(events, done, previous)
    resumed = {target for target in done if not targets.get(target)} | rollout.unproven
    changed = rollout.changed.union(previous.passed if previous else ())
    bases, readings = task_bases(events, previous), readings_before_changes(events, previous)
    retry = Retry(
        run_id=run.run_id,
        paths=selected,
        done=done,
        planned=planned,
        unfinished=unfinished_tasks(events, request.retry),
        statuses=task_statuses(events, request.retry),
        targets=targets,
        bases={target: bases[target] for target in resumed & bases.keys()},
        readings={target: readings[target] for target in resumed & readings.keys()},
        changed_items=changed_items(events, previous),
        unproven=sorted(rollout.unproven),
        passed=sorted(changed - rollout.unproven),
    )
    return msgspec.structs.replace(
        request, run_id="", trace_wire=None, allow_offline=False, retry=retry
    )


def is_erased(playbook: Path) -> bool:
    with contextlib.suppress(OSError):  # loading the playbook reports it
        return playbook.read_bytes() == NOT_KEPT
    return False


def _encode(request: Request) -> bytes:
    return msgspec.json.format(msgspec.json.encode(request, enc_hook=str)) + b"\n"


def _decode_path(kind: type, value: object) -> object:
    if kind is Path and isinstance(value, str):
        return Path(value)
    raise NotImplementedError(kind)
