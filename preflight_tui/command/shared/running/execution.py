"""Prepare and run a request in this process, for every command that starts a run."""

from __future__ import annotations

import contextlib
import gc
import os
import sys
from argparse import Namespace
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import Prepared
from preflight.engine.validation import masked_override_values
from preflight.errors import EXIT_CANCELLED, EXIT_FAILED
from preflight.events import Event, TaskOutput
from preflight.events.bus import Sink
from preflight.history.past_runs import project_runs, remember_run
from preflight.records.run_folders import RECORD_NAME
from preflight.request import Request
from preflight.run.sudo.link import Consoles
from preflight.run.sudo.questions import Keyring, Questions
from preflight.validation.secrets import passwords_in_record
from preflight.warnings import NamedWarning
from preflight_tui.command.shared.credentials.prompts import launcher_channel
from preflight_tui.command.shared.credentials.secret_vars import (
    hiding_plain_secrets,
)
from preflight_tui.command.shared.credentials.sudo_prompt import TerminalPrompt, has_terminal
from preflight_tui.command.shared.formats.event_output import sink_for
from preflight_tui.command.shared.running.fetching import show_notice
from preflight_tui.command.shared.running.plugin_validation import TwoStepValidation
from preflight_tui.command.shared.running.preparation import prepare_request
from preflight_tui.command.shared.signals import abort, counted_signals, run_interruptibly
from preflight_tui.command.shared.terminal.live_lines import LiveLines
from preflight_tui.command.shared.terminal.printing import print_error, print_warning
from preflight_tui.command.shared.terminal.stdout import NonBlockingWriter
from preflight_tui.command.shared.terminal.streams import silence
from preflight_tui.views.text.command_line import Invocation, typed

_CANCEL_DRAIN_S = 2.0  # time for stdout's reader to catch up after a cancel


Observer = Callable[[Engine], None]


def run_request(
    request: Request,
    args: Namespace,
    *,
    observer: Observer | None = None,
    warnings: Sequence[NamedWarning] = (),
) -> int:
    """Run a request and return its exit code.

    ``observer`` may add sinks before it starts. ``warnings`` are about the command line.
    """
    gc.freeze()
    gc.set_threshold(50_000)  # most objects of a task then die before a collection scans them
    original_cwd = Path.cwd()  # a retry changes to the folder of the original run
    validation = TwoStepValidation(partial(show_notice, args))
    prepared = prepare_request(request, args, validation.before_claim, fetch=True)
    masked = masked_override_values(prepared)  # these are neither printed nor stored
    given = (text for text in getattr(args, "var", []) if text in prepared.request.overrides)
    plain = [text for text in given if text.partition("=")[2] not in masked]
    warnings = [*warnings, *passwords_in_record(plain)]
    warnings += prepared.service_warnings()
    prepared = replace(prepared, retry_warnings=[*prepared.retry_warnings, *warnings])

    def on_start(folder: Path) -> None:
        nonlocal record
        record = folder / RECORD_NAME
        for cwd in {original_cwd, Path.cwd()}:
            remember_run(folder, cwd)
        if args.engine_ready_fd >= 0:
            with launcher_channel(args.engine_ready_fd) as launcher:
                launcher.sendall(os.fsencode(folder) + b"\n")

    record: Path | None = None
    try:
        if request.retry is not None and not prepared.plans:
            for warning in warnings:
                print_warning(prepared.warning_policy, warning)
            scope = ", ".join(filter(None, request.retry.paths)) or f"run {request.retry.run_id}"
            print_error(f"nothing is left to retry in {scope}")
            _name_unfinished_run(original_cwd)
            return 0
        ask_plugins = validation.after_claim(prepared)
        work = _run(prepared, args, original_cwd, on_start, observer, ask_plugins)
        return run_interruptibly(work)
    finally:
        if request.bundle:
            from preflight_tui.command.shared.running.bundle_run import finish_bundle_run

            finish_bundle_run(prepared, record)


def _name_unfinished_run(folder: Path) -> None:
    """If a run of the folder's project still has unfinished tasks, say how to continue it."""
    from preflight.history.unfinished import unfinished_apply

    if found := unfinished_apply(project_runs(folder)):
        run, targets = found
        is_whole = run.started is None or len(targets) == len(run.started.targets)
        command = f"preflight retry {run.run_id}" + ("" if is_whole else f" -t {','.join(targets)}")
        if run.started is not None and run.started.rollout is not None:
            command = "repeat its apply"
        print_error(f"run {run.run_id} is unfinished; to continue where it stopped: {command}")


async def _run(
    prepared: Prepared,
    args: Namespace,
    cwd: Path,
    on_start: Callable[[Path], None],
    observer: Observer | None,
    ask_plugins: Callable[[], Awaitable[None]] | None,
) -> int:
    """Run to completion and return the exit code.

    ``on_start`` receives the run's folder once a console can attach. The first signal cancels, the
    second kills and the third exits. A slow reader of stdout delays only the exit, and not beyond
    a cancel or a signal.
    """
    writer = NonBlockingWriter(sys.stdout.fileno())
    sudo_questions = Questions(Keyring(), TerminalPrompt())
    signalled = draining = False

    def on_signal(count: int) -> None:
        nonlocal signalled
        signalled = True  # it may be too late to cancel the run, but it must still end the drain
        if draining:
            writer.discard_backlog()
        elif count >= 3:
            if isinstance(live := getattr(sink, "live", None), LiveLines):
                live.erase()
            abort()
        else:
            engine.control.cancel("", "signal", kill=count == 2)
            sudo_questions.stop()

    with contextlib.ExitStack() as signal_handlers:
        async with Engine(prepared, owns_process=True, validate_plugins=ask_plugins) as engine:
            review_file = getattr(args, "save", None) or getattr(args, "reviewed", None)
            advised = prepared.request
            if advised.dry_run:
                advised = replace(advised, rollout=prepared.stopped_rollout_flags())
            invocation = Invocation(advised, cwd, engine.bus.mask, review_file, engine.withheld)
            sink = sink_for(args, writer.text(sys.stdout.encoding), invocation=invocation)
            overrides = () if args.output == "json" else prepared.request.overrides
            printer = _EventPrinter(hiding_plain_secrets(sink, overrides), writer)
            engine.add_sink(printer)
            if observer is not None:
                observer(engine)
            signal_handlers.enter_context(counted_signals(on_signal))
            if args.engine_ready_fd >= 0:
                engine.control.expect_console()
                engine.ask_for_sudo(Consoles(args.engine_logins.splitlines()))
            elif has_terminal():
                engine.ask_for_sudo(sudo_questions)
            on_start(engine.folder)
            code = await engine.run()
        draining = True
        cancelled = signalled or code == EXIT_CANCELLED
        drained = await writer.drain(within_s=_CANCEL_DRAIN_S if cancelled else None)
    printer.report_losses(drained, engine.folder)
    if printer.is_broken and code == EXIT_CANCELLED:  # Ctrl-C has also ended a reader such as tee
        with contextlib.suppress(OSError):
            print_error(f"cancelled; for the report: {typed(['replay', engine.folder.name])}")
    report_lost = printer.write_failed and args.output not in (None, "text")
    output_was_lost = report_lost or not drained
    if code == 0 and output_was_lost:
        return EXIT_FAILED
    return code


class _EventPrinter:
    """A sink wrapper that lets the run continue when stdout is slow or broken."""

    def __init__(self, sink: Sink, writer: NonBlockingWriter) -> None:
        self._sink = sink
        self._writer = writer
        self.is_broken = False
        self.write_failed = False
        """Whether a write failed for a reason other than a closed pipe."""
        self._dropped_lines = 0

    def __call__(self, event: Event) -> None:
        if self.is_broken:
            return
        if self._writer.is_backlogged and isinstance(event, TaskOutput):
            self._dropped_lines += len(event.lines)
            return
        try:
            self._sink(event)
        except OSError as exc:
            self.is_broken = True
            silence(sys.stdout)
            if not isinstance(exc, BrokenPipeError):
                self.write_failed = True
                print_error(f"cannot write to stdout: {exc.strerror or exc}; the run continues")

    def report_losses(self, drained: bool, folder: Path) -> None:
        """Report on stderr any output that did not reach stdout."""
        record = f"the full output is in {folder / RECORD_NAME}"
        if self._dropped_lines:
            print_error(
                f"{self._dropped_lines} lines of output were dropped for a slow reader; {record}"
            )
        if not drained and not os.path.samestat(os.fstat(1), os.fstat(2)):
            print_error(f"the reader of stdout stopped reading; {record}")
