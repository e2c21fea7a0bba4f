"""Print the events of a live or recorded run in the format that ``--output`` selects."""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator
from typing import TextIO

from preflight.errors import EXIT_BUG
from preflight.events import Event, RunFinished, decode, encode
from preflight.events.bus import Sink
from preflight.events.codec import decode_as_stored
from preflight.events.old_records import RecordUpgrade
from preflight.records.run_folders import PastRun
from preflight.request import stored_overrides
from preflight.system.terminal import supports_fullscreen
from preflight_tui.command.shared.credentials.secret_vars import hiding_plain_secrets
from preflight_tui.command.shared.formats.event_text import TextView
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error
from preflight_tui.views.text.command_line import Invocation

_HEARTBEAT_S = 30.0  # silence after which a "still running" line is printed


def json_sink(out: TextIO) -> Sink:
    """Return a sink that writes each event as a line of JSON."""

    def write(event: Event) -> None:
        out.buffer.write(encode(event))
        out.buffer.flush()

    return write


def text_sink(
    out: TextIO,
    *,
    colour: bool,
    verbose: bool,
    quiet: bool = False,
    fail_lines: int | None = None,
    full_report: bool = False,
    folds_steps: bool = False,
    invocation: Invocation | None = None,
) -> Sink:
    """Return a sink that writes events as text, with a heartbeat during long silences."""

    def write(line: str) -> None:
        out.write(line + "\n")

    view = TextView(
        write,
        colour=colour,
        verbose=verbose,
        quiet=quiet,
        fail_lines=fail_lines,
        zone=None,
        full_report=full_report,
        folds_steps=folds_steps,
        invocation=invocation,
    )
    heartbeat = _Heartbeat(out, view.activity.describe)

    def show(event: Event) -> None:
        view(event)
        out.flush()
        if not quiet:
            heartbeat.beat(event)

    return show


def sink_for(
    args: Namespace, out: TextIO, *, is_replay: bool = False, invocation: Invocation | None = None
) -> Sink:
    """Return the sink that the flags and the kind of stdout select. A replay is always a log."""
    if args.output == "json":
        return json_sink(out)
    if args.output == "markdown":
        from preflight_tui.command.shared.formats.review import markdown_sink

        return markdown_sink(out, in_full=args.verbose)
    if args.output == "junit":
        from preflight_tui.command.shared.formats.junit import junit_sink

        return junit_sink(out)
    if args.output == "csv":
        from preflight_tui.command.shared.formats.answer_table import AnswerTable

        return AnswerTable(out)
    colour, quiet = use_colour(sys.stdout, args.color), getattr(args, "quiet", False)
    lines: int | None = getattr(args, "max_fail_lines", None)
    if not (quiet or args.verbose or args.debug or is_replay) and _is_watched():
        from preflight_tui.command.shared.formats.terminal_text import TerminalView

        return TerminalView(out, colour=colour, fail_lines=lines, invocation=invocation)
    shows_output = args.verbose or is_replay or getattr(args, "shows_output", False)
    return text_sink(
        out,
        colour=colour,
        verbose=shows_output and not quiet,
        quiet=quiet,
        fail_lines=lines,
        full_report=args.verbose and not quiet,
        folds_steps=is_replay and not args.verbose and _is_watched(),
        invocation=invocation,
    )


def _is_watched() -> bool:
    """Return whether stdout is a terminal that can redraw lines, and not the log of a CI job."""
    can_redraw = supports_fullscreen(os.environ.get("TERM", ""))
    return sys.stdout.isatty() and can_redraw and not os.environ.get("CI")


def print_record(lines: Iterable[bytes], args: Namespace, run: PastRun | None = None) -> int:
    """Print the events of a run record, skipping lines that cannot be decoded."""
    sink = _sink_for_record(run, args, is_replay=True)
    for event in _events(lines, args):
        sink(event)
    return 0


def follow(run: PastRun, args: Namespace) -> int:
    """Print a run from its start. Return its exit code, or 70 if its engine died.

    A signal stops the printing, not the run. A finished run is printed from its record.
    """
    return run_until_signal(_follow(run, args))


async def _follow(run: PastRun, args: Namespace) -> int:
    from preflight.run.link.client import LinkClient, LinkError

    sink = _sink_for_record(run, args, is_replay=False)
    try:
        link = await LinkClient.connect(run.folder)
    except LinkError:
        with run.record.open("rb") as lines:
            for event in _events(lines, args):
                sink(event)
        if run.finished is not None:
            return run.finished.exit_code
        print_error("the record ends here: the run's engine has exited")
        return EXIT_BUG
    try:
        async for batch in link.batches():
            for event in _events(batch, args):
                sink(event)
                if isinstance(event, RunFinished):
                    return event.exit_code
    finally:
        await link.close()
    print_error("the run's engine has exited")
    return EXIT_BUG


def _sink_for_record(run: PastRun | None, args: Namespace, *, is_replay: bool) -> Sink:
    """Return a sink that hides what the run's own output hid, and upgrades an old record."""
    sink = sink_for(args, sys.stdout, is_replay=is_replay)
    if args.output == "json":
        return sink
    if run is not None:
        sink = hiding_plain_secrets(sink, stored_overrides(run.folder))
    upgrade = RecordUpgrade()
    return lambda event: sink(upgrade(event))


def _events(lines: Iterable[bytes], args: Namespace) -> Iterator[Event]:
    read = decode_as_stored if args.output == "json" else decode
    return (event for event in map(read, lines) if event is not None)


class _Heartbeat:
    """Prints a "still running" line after every 30 seconds without an event.

    ``describe`` says what is running.
    """

    def __init__(self, out: TextIO, describe: Callable[[], str]) -> None:
        self._out = out
        self._describe = describe
        self._start = time.monotonic()
        self._last_event_at = 0.0
        self._timer: asyncio.TimerHandle | None = None

    def beat(self, event: Event) -> None:
        """Reset the silence interval, or stop at the run's last event."""
        self._last_event_at = time.monotonic()
        if type(event) is RunFinished:
            self._end()
        elif self._timer is None:
            self._arm(_HEARTBEAT_S)

    def _arm(self, seconds: float) -> None:
        with contextlib.suppress(RuntimeError):  # a replay has no event loop
            self._timer = asyncio.get_running_loop().call_later(seconds, self._on_timer)

    def _on_timer(self) -> None:
        # Rearming one timer is cheaper than replacing it on every event.
        remaining = self._last_event_at + _HEARTBEAT_S - time.monotonic()
        if remaining <= 0:
            line = f"still running after {time.monotonic() - self._start:.0f} s"
            if work := self._describe():
                line += f": {work}"
            with contextlib.suppress(OSError):
                self._out.write(f"{line}\n")
                self._out.flush()
            remaining = _HEARTBEAT_S
        self._arm(remaining)

    def _end(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None


def use_colour(out: TextIO, choice: str) -> bool:
    """Return whether to use colour, from ``--color``, the environment and the terminal."""
    if choice != "auto":
        return choice == "always"
    if os.environ.get("NO_COLOR"):  # an empty value counts as unset; see no-color.org
        return False
    is_forced = bool(os.environ.get("FORCE_COLOR"))  # see force-color.org
    return is_forced or (out.isatty() and os.environ.get("TERM") != "dumb")
