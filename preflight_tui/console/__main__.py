"""Entry point of the console process: display a run and report the outcome to the launcher."""

from __future__ import annotations

import argparse
import json
import sys
import time
from functools import cache
from pathlib import Path

from preflight.errors import EXIT_BUG, ConfigError
from preflight.events.history import RECORD_NAME, read_run
from preflight.modules import BUILTINS
from preflight.request import load_request
from preflight.system.clocks import monotonic_s
from preflight.system.duplex import inherited
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import (
    FileFeed,
    FileRecord,
    LinkFeed,
    MemoryFeed,
    PacedFeed,
)
from preflight_tui.console.feed.history import partly_retried_run, typical_duration_s
from preflight_tui.console.interface import Options
from preflight_tui.console.keys.user_keys import load_user_keys
from preflight_tui.console.launcher import HOME, SHOW
from preflight_tui.console.startup import REPORT_NAME, ascii_mode, parse_arguments, run_app
from preflight_tui.demo.scenes import SCENES
from preflight_tui.views import unfinished
from preflight_tui.views.clock import EngineClock
from preflight_tui.views.sanitize import plain
from preflight_tui.views.store import Store
from preflight_tui.views.summary import exit_summary


def main(argv: list[str] | None = None) -> int:
    """Open the console on a run directory or a demo scene and return the exit code."""
    args = parse_arguments(argv)
    app = _create_scene_app(args) if args.scene else _create_app(args)
    code = run_app(app, args)
    if code is None:
        return EXIT_BUG
    is_past = not app.bridge.feed.live
    if is_past and app.store.grid.finished is None:
        past = read_run(args.folder).finished  # closed early, so read the result from the record
        code = past.exit_code if past else EXIT_BUG
    follows = app.next_command is not None
    if app.next_command is None or app.next_command[0] not in (SHOW, HOME):
        for line in exit_summary(
            app.store,
            app.options.record_display_path,
            app.options.run_id,
            disconnected=app.bridge.ended,
            replay=is_past,
            cancelled="" in app.pending,
            has_next_run=follows,
            partly_retried=app.partly_retried_run(),
        ):
            print(plain(line))  # noqa: T201  # the UI has closed
        if follows:  # this can take a while on a slow machine
            print("starting the next run; its console will open shortly")  # noqa: T201
    if args.result_fd >= 0:
        with inherited(args.result_fd) as result:
            outcome = code, app.next_command, unfinished.password_rejected(app.store)
            result.sendall(json.dumps(outcome).encode() + b"\n")
    return code


def _create_app(args: argparse.Namespace) -> ConsoleApp:
    folder: Path = args.folder
    path = folder / RECORD_NAME
    feed = LinkFeed(folder)
    past = PacedFeed(path, args.speed) if args.speed else FileFeed(path)
    source = feed if feed.live else past
    clock = EngineClock(monotonic_s, time.time()) if feed.live else EngineClock()
    store = Store(clock, builtins=frozenset(BUILTINS))
    ascii, letters = ascii_mode(args.ascii)
    options = Options(
        ascii=ascii,
        letters=letters,
        zone=None,
        theme=args.theme,
        report=folder / REPORT_NAME,
        run_id=folder.name,
        record=str(path),
        replay=source is past and bool(args.speed),
        review=args.review,
        target=args.target,
        from_home=args.from_home,
    )
    return ConsoleApp(
        Bridge(store, source, FileRecord(path)),
        options,
        user_keys=load_user_keys(),
        note=args.note,
        retry_error=lambda: retry_error(folder),
        estimate_duration=lambda: typical_duration_s(folder) if feed.live else 0.0,
        partly_retried_run=cache(lambda: partly_retried_run(folder)),
    )


def retry_error(folder: Path) -> str:
    """Return the reason why a run cannot be retried, or "" if it can."""
    try:
        load_request(folder)
    except ConfigError as exc:
        return plain(str(exc))
    return ""


def _create_scene_app(args: argparse.Namespace) -> ConsoleApp:
    scene = SCENES[args.scene]()
    feed = MemoryFeed(scene.lines, live=True)
    ascii, letters = ascii_mode(args.ascii)
    options = Options(ascii, letters, theme=args.theme, run_id=scene.run_id)
    return ConsoleApp(
        Bridge(Store(EngineClock()), feed, feed.record),
        options,
        user_keys=load_user_keys(),
        retry_error=lambda: "A recorded scenario is not a real run and cannot be retried.",
    )


if __name__ == "__main__":
    sys.exit(main())
