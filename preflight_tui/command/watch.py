"""``watch``: check reachability, health and drift, once or repeatedly, and send alerts."""

from __future__ import annotations

import asyncio
import gc
import sys
import time
from argparse import ArgumentParser, Namespace
from collections import Counter
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.errors import EXIT_CANCELLED, EXIT_FAILED, EXIT_OK, ConfigError
from preflight_tui.command.shared.flag_options import Group
from preflight_tui.command.shared.flags import (
    add_concurrency_flag,
    add_output_flags,
    add_plugin_flags,
    add_target_flag,
    duration,
    settings,
)
from preflight_tui.command.shared.signals import abort, counted_signals, run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_line

if TYPE_CHECKING:
    from preflight.watch.watcher import PassReport, Watcher

_REMARKS = {
    "checking": "its check is slow, so the result comes in a later polling cycle",
    "up": "it has no playbook, so only the login is watched: apply one",
    "not_set_up": "it has never answered and has no playbook, so it raises no alert",
}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.epilog = (
        "Exit codes without --every: 0 all is well; 1 a target has a problem, or a message was not "
        "delivered; 2 usage or configuration error; 4 only drift, or this checkout is "
        "behind; 130 stopped."
    )
    add = parser.add_argument
    add(
        "playbooks",
        type=Path,
        nargs="*",
        metavar="PLAYBOOK",
        help="check these playbooks (default: each target's own)",
    )
    add_target_flag(parser, "only these targets and groups, comma-separated; repeatable")
    add("--every", type=duration, metavar="TIME", help="repeat at this interval, such as 5m")
    add(
        "--target-timeout",
        type=duration,
        default="10m",
        metavar="TIME",
        help="give up on a target's check after TIME (default: 10m)",
        group=Group.LIMITS,
    )
    add("--test-alerts", action="store_true", help="only send a test message to each destination")
    add("-q", "--quiet", action="store_true", help="print only errors of watch itself")
    add_concurrency_flag(parser)
    add_plugin_flags(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Make one pass and return its exit code, or repeat until a signal arrives."""
    from preflight.watch.watcher import Watcher, WatchRequest  # slow imports
    from preflight_tui.command.shared.credentials.prompts import make_prompter
    from preflight_tui.command.shared.running.preparation import plugin_search

    gc.freeze()
    gc.set_threshold(700)  # imports are done, so restore the default
    request = WatchRequest(
        playbooks=args.playbooks,
        targets=args.target,
        plugins=plugin_search(args),
        settings=settings(args),
        timeout_s=args.target_timeout,
        every_s=args.every,
    )
    watcher = Watcher(request, make_prompter(args))
    if args.test_alerts:
        return _test_alerts(watcher, args)
    watcher.start()
    return asyncio.run(_watch(watcher, args))


def _test_alerts(watcher: Watcher, args: Namespace) -> int:
    errors = run_until_signal(watcher.send_tests())
    if not errors:
        raise ConfigError("there is no destination: add one under watch.alerts in preflight.yml")
    if args.output == "json":
        print_json([{"name": name, "error": error or None} for name, error in errors.items()])
    else:
        for name, error in errors.items():
            print_line(f"{name}: {error or 'sent'}")
    return EXIT_FAILED if any(errors.values()) else EXIT_OK


async def _watch(watcher: Watcher, args: Namespace) -> int:
    """The first signal cancels the checks, but lets a message finish. The second exits."""
    stopped = asyncio.Event()

    def on_signal(count: int) -> None:
        if count > 1:
            abort()
        stopped.set()
        watcher.stop()

    with counted_signals(on_signal):
        while not stopped.is_set():
            start = time.monotonic()
            if (report := await watcher.make_pass()) is None:
                break
            with suppress(OSError):  # its log may be on a full disk, and the alerts must go on
                _print(report, args)
            if args.every is None:
                return report.exit_code
            gc.collect()  # a run's cycles would otherwise pile up for many passes
            waiting = asyncio.create_task(stopped.wait())
            await asyncio.wait([waiting], timeout=max(0, start + args.every - time.monotonic()))
            waiting.cancel()
        await watcher.close()
    return EXIT_CANCELLED


def _word(status: str) -> str:
    from preflight.watch.watcher import STATES  # slow import

    state = STATES[status]
    return status if state is None else state.word


def _print(report: PassReport, args: Namespace) -> None:
    from preflight_tui.views.rollout.waves import list_names  # slow import

    for error in report.errors:
        print_error(error)
    if args.output == "json":
        print_json(report, compact=True)
    elif not args.quiet:
        if report.behind:
            print_line(f"this checkout is behind: {report.behind}")
        for target in report.targets:
            for problem in target.problems:
                print_line(f"{target.name}: {_word(problem.kind)}: {problem.detail}")
        for status, remark in _REMARKS.items():
            if names := [target.name for target in report.targets if target.status == status]:
                print_line(f"{list_names(names)}: {_word(status)}: {remark}")
        counts = Counter(_word(target.status) for target in report.targets)
        summary = ", ".join(f"{count} {word}" for word, count in counts.items())
        sent = f"; sent to {', '.join(dict.fromkeys(report.sent))}" if report.sent else ""
        print_line(
            f"{datetime.fromisoformat(report.at).astimezone():%Y-%m-%d %H:%M:%S} {summary}{sent}"
        )
    sys.stdout.flush()
