"""The steps before and after running a bundle: selecting it, cleaning up, copying the record."""

from __future__ import annotations

import os
import shutil
import sys
from argparse import Namespace
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from preflight.bundles.selection import NoMatchError, find_bundle
from preflight.engine.bundle_preparation import prepare_bundle
from preflight.engine.preparation import Prepared
from preflight.errors import Reason
from preflight.events import ItemFinished, RunFinished, TaskFinished, decode
from preflight.history.past_runs import bundles_folder
from preflight.request import Request
from preflight.system.atomic import atomic_open
from preflight.system.terminal import stdin_is_terminal
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.terminal.printing import print_error
from preflight_tui.views.text.sanitize import plain


def prepare_bundle_run(request: Request, args: Namespace) -> Prepared:
    """Select, verify, unpack and plan the requested bundle. Raises :class:`ConfigError`.

    A double-click passes no arguments, so ``preflight.pyz`` on a terminal prompts for them.
    """
    interactive = "PREFLIGHT_BUNDLES" in os.environ and stdin_is_terminal() and os.isatty(1)
    try:
        path = find_bundle(request.playbook.absolute(), request.targets)
    except NoMatchError as exc:
        if not interactive or request.targets or not exc.candidates:
            raise
        path, target = _choose(exc)
        request = replace(request, targets=[target])
    request = replace(request, playbook=path, folder=request.folder or Path.cwd())
    return prepare_bundle(request, bundles_folder(), make_prompter(args), interactive=interactive)


def _choose(error: NoMatchError) -> tuple[Path, str]:
    """Ask which bundle to run. Raises ``error`` unless the answer is a listed number."""
    choices = {str(number): pair for number, pair in enumerate(error.candidates.items(), 1)}
    print_error("Cannot choose a bundle by this machine's name:")
    for number, (path, target) in choices.items():
        print_error(plain(f"{number:>3}  {target}  ({path.name})"))
    print_error("Type the number of the bundle for this machine, or press Enter to cancel.")
    if choice := choices.get(sys.stdin.readline().strip()):
        return choice
    raise error


def finish_bundle_run(prepared: Prepared, record: Path | None) -> None:
    """Remove the unpacked files. If the run started, copy its record and report a due restart."""
    if prepared.unpacked is not None:
        shutil.rmtree(prepared.unpacked, ignore_errors=True)
    if record is None:
        return
    _copy_record(record, prepared.request.playbook)
    if not prepared.request.dry_run:
        with suppress(OSError):
            _report_restart(prepared, record)


def _copy_record(record: Path, bundle: Path) -> None:
    directory = bundle.parent / "runs" / record.parent.name
    failure = "cannot copy the run's record to the bundle's folder"
    if not bundle.exists():  # the mount point of a removed stick may still exist
        print_error(f"{failure}: {bundle} is gone; the record is in {record}")
        return
    try:
        directory.mkdir(parents=True)
        with (
            record.open("rb") as source,
            atomic_open(directory / record.name, mode=0o644, durable=True) as copy,
        ):
            shutil.copyfileobj(source, copy)
    except OSError as exc:
        with suppress(OSError):
            directory.rmdir()
        print_error(f"{failure}: {exc.strerror or exc}; the record is in {record}")
    else:
        print_error(f"copied the record; to view it: preflight-tui replay {directory}")


def _report_restart(prepared: Prepared, record: Path) -> None:
    """Print a notice if a restart is due. Clear the reboot journal after a complete run."""
    stopped = needs_restart = succeeded = False
    with record.open("rb") as lines:
        for event in map(decode, lines):
            if isinstance(event, TaskFinished | ItemFinished):
                needs_restart |= bool(event.needs_restart)
            stopped |= isinstance(event, TaskFinished) and event.reason == Reason.REBOOT_REQUIRED
            succeeded |= isinstance(event, RunFinished) and event.exit_code == 0
    if stopped or needs_restart:
        purpose = "finish the remaining tasks" if stopped else "confirm the result"
        print_error("")
        print_error("RESTART REQUIRED")
        print_error(f"Restart this machine, then start the same command again to {purpose}.")
    partial = any(plan.left_out_by_flags for plan in prepared.plans)
    if succeeded and not stopped and not partial and prepared.reboot_journal is not None:
        prepared.reboot_journal.unlink(missing_ok=True)
