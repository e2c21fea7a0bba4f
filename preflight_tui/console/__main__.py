"""Entry point of the console process.

The launcher sends the secrets typed so far as a line of JSON. The console replies with a line of
JSON for each run that it displays, ``null`` for the home screen, and finally its exit code.
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path

from preflight.errors import EXIT_BUG
from preflight.records.run_folders import RECORD_NAME
from preflight.system.duplex import inherited
from preflight.system.paths import user_folder
from preflight.system.signals import HANG_UP, block_sigint
from preflight.system.terminal import encoding, flush_input, wait_for_hangup
from preflight_tui.console import gc_scheduler
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.base_app import BaseApp
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import MemoryFeed, PacedFeed
from preflight_tui.console.feed.source import RunSource, open_folder
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.user_keys import load_user_keys
from preflight_tui.console.launcher import REPORT_NAME
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import ascii_symbols
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.sanitize import plain


def run_app(app: BaseApp, args: argparse.Namespace) -> int | None:
    """Run an application and return its exit code, or report its crash and return None."""
    for number in (signal.SIGTERM, HANG_UP):
        signal.signal(number, lambda number, _frame: app.exit_on_signal(number))
    signal.signal(signal.SIGINT, lambda _number, _frame: app.interrupt_on_signal())
    block_sigint(False)  # blocked by the launcher until now
    launcher = args.launcher or os.getppid()
    threading.Thread(target=_exit_on_hangup, args=(app, launcher), daemon=True).start()
    gc_scheduler.install()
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
    parser.add_argument("--tour", action="store_true")
    parser.add_argument("--launcher", type=int, default=0, metavar="PID")
    parser.add_argument("--result-fd", type=int, default=-1)
    parser.add_argument("--ascii", action="store_true")
    parser.add_argument("--verbose", action="store_true")
    parser.add_argument("--theme", default="")
    parser.add_argument("--no-color", action="store_true")
    parser.add_argument("--review", action="store_true")
    parser.add_argument("--speed", type=float, default=0.0)
    parser.add_argument("--no-mouse", action="store_true")
    parser.add_argument("--executable-location", type=Path, default=Path())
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


def main(argv: list[str] | None = None) -> int:
    """Open the console on a run directory, a demo scene or the project, and return the code."""
    args = parse_arguments(argv)
    with ExitStack() as stack:
        launcher, answers = None, dict[str, str]()
        if args.result_fd >= 0:
            launcher = stack.enter_context(inherited(args.result_fd))
            with launcher.makefile("rb") as lines:
                answers = json.loads(lines.readline() or "{}")

        def report(message: Path | int | None) -> None:
            if launcher is not None:
                with suppress(OSError):  # the launcher was killed
                    launcher.sendall(json.dumps(message, default=str).encode() + b"\n")

        app = _create_app(args, answers, report)
        answers.clear()
        if (code := run_app(app, args)) is None:
            return EXIT_BUG
        for line in app.closing_lines():
            text = ascii_symbols(line) if app.options.ascii else line
            print(plain(text), flush=True)  # noqa: T201  # the UI has closed
        report(code)
    return code


def _create_app(
    args: argparse.Namespace, answers: Mapping[str, str], on_open: Callable[[Path | None], None]
) -> ConsoleApp:
    uses_ascii, has_letters = ascii_mode(args.ascii)
    options = Options(
        ascii=uses_ascii,
        letters=has_letters,
        theme=args.theme,
        verbose=args.verbose,
        adapt_colours=True,
        report=user_folder("XDG_STATE_HOME", ".local", "state") / REPORT_NAME,
        executable_location=args.executable_location,
    )
    source = None
    if args.scene:
        scene = SCENES[args.scene]()
        feed = MemoryFeed(scene.lines, live=True)
        source = RunSource(
            Bridge(Store(EngineClock()), feed, feed.record),
            lambda: "A recorded scenario is not a real run and cannot be retried.",
        )
        options = options._replace(run_id=scene.run_id)
    elif args.folder:
        source = open_folder(args.folder, args.speed)
        options = options._replace(
            zone=None,
            run_id=args.folder.name,
            record=str(args.folder / RECORD_NAME),
            replay=isinstance(source.bridge.feed, PacedFeed),
            review=args.review,
        )
    else:
        options = options._replace(zone=None)
    app = ConsoleApp(source, options, user_keys=load_user_keys(), answers=answers, on_open=on_open)
    if args.folder:
        app.crash_report = args.folder / REPORT_NAME
    elif args.tour:
        from preflight.history.past_runs import demo_fleet_folder
        from preflight_tui.console.home.demo_tour import open_demo  # a run opens without these

        os.chdir(demo_fleet_folder())
        app.call_later(open_demo, app.home, is_installed=True)
    elif source is None:
        _ = app.home  # loaded before the collector is frozen and the terminal is switched
    return app


if __name__ == "__main__":
    sys.exit(main())
