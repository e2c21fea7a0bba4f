"""Fetch remote actions with progress on stderr, or on the launcher's terminal."""

from __future__ import annotations

import json
import os
import sys
from argparse import Namespace
from functools import partial
from pathlib import Path

from preflight.project.actions import Remotes
from preflight.project.actions.lock import Kind
from preflight_tui.command.shared.credentials.prompts import launcher_channel
from preflight_tui.command.shared.signals import interrupt_on_termination
from preflight_tui.views.text.sanitize import plain

_CLEAR = "\r\x1b[K"
_WIDTH = 79


def make_fetcher(args: Namespace, *, update: bool = False, kind: Kind = "action") -> Remotes:
    """Return a function that fetches what is missing, or everything with ``update``."""

    def fetch(ref: str, project: Path) -> Path:
        from preflight.project.actions import fetching  # rarely needed

        interrupt_on_termination()  # unwind on SIGTERM too, which stops Git and removes its files
        return fetching.fetch(ref, project, progress, update=update, kind=kind)

    fd: int = args.engine_ready_fd
    progress = partial(_show_progress, fd, in_place=fd >= 0 or _can_overwrite_lines())
    return fetch


def show_notice(args: Namespace, message: str) -> None:
    """Print a line about a step before the run."""
    _show_progress(args.engine_ready_fd, message, True, in_place=False)


def _can_overwrite_lines() -> bool:
    return sys.stderr.isatty() and os.environ.get("TERM", "dumb") != "dumb"


def _show_progress(fd: int, message: str, persistent: bool, *, in_place: bool) -> None:
    text = f"{plain(message)}\n" if persistent else plain(message)[:_WIDTH]
    if not persistent and not in_place:
        return
    text = f"{_CLEAR}{text}" if in_place else text
    if fd >= 0:
        launcher_channel(fd).sendall(f"!{json.dumps(text)}\n".encode())
    else:
        sys.stderr.write(text)
        sys.stderr.flush()
