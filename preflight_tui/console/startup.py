"""Start a console process: its arguments, its signals and its terminal."""

from __future__ import annotations

import argparse
import os
import signal
import sys
import threading
from pathlib import Path

from preflight.system.signals import HANG_UP, block_sigint
from preflight.system.terminal import encoding, flush_input, wait_for_hangup
from preflight_tui.console.base_app import BaseApp


def run_app(app: BaseApp, args: argparse.Namespace) -> int | None:
    """Run an application and return its exit code, or report its crash and return None."""
    for number in (signal.SIGTERM, HANG_UP):
        signal.signal(number, lambda number, _frame: app.exit_on_signal(number))
    signal.signal(signal.SIGINT, lambda _number, _frame: app.interrupt_on_signal())
    block_sigint(False)  # blocked by the launcher until now
    launcher = args.launcher or os.getppid()
    threading.Thread(target=_exit_on_hangup, args=(app, launcher), daemon=True).start()
    app.gc_scheduler.install()
    flush_input()  # discard type-ahead: a blind "cc" would cancel a task
    try:
        code = app.run(mouse=not args.no_mouse)
    finally:
        sys.stdout.flush()
    if code is None:
        where = f": {app.crash_report}" if app.crash_report is not None else ""
        # the UI has closed
        print(f"the console crashed with an internal error{where}", file=sys.stderr)  # noqa: T201
    return code


def _exit_on_hangup(app: BaseApp, launcher: int) -> None:
    """Exit when the launcher or terminal goes away. Runs in a thread: the loop may be blocked."""
    wait_for_hangup(launcher)
    app.exit_on_signal(HANG_UP)


def parse_arguments(argv: list[str] | None = None) -> argparse.Namespace:
    """Parse the launcher's arguments and apply ``--no-color``."""
    parser = argparse.ArgumentParser(prog="preflight-tui console", add_help=False)
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--scene")
    parser.add_argument("--launcher", type=int, default=0, metavar="PID")
    parser.add_argument("--result-fd", type=int, default=-1)
    parser.add_argument("--ascii", action="store_true")
    parser.add_argument("--theme", default="")
    parser.add_argument("--no-color", action="store_true")
    parser.add_argument("--review", action="store_true")
    parser.add_argument("--speed", type=float, default=0.0)
    parser.add_argument("--no-mouse", action="store_true")
    parser.add_argument("--executable-folder", type=Path, default=Path())
    args = parser.parse_args(argv)
    if args.no_color:
        os.environ["NO_COLOR"] = "1"
    return args


def ascii_mode(requested: bool) -> tuple[bool, bool]:
    """Return whether to use ASCII symbols, and whether non-ASCII letters can be displayed.

    ASCII is used on request, in non-UTF-8 locales, and on the Linux console, whose fonts have
    letters but lack the symbols.
    """
    codec = encoding().lower().replace("-", "")
    ascii_only = requested or codec not in ("utf8", "utf8sig")
    return ascii_only or os.environ.get("TERM") == "linux", not ascii_only
