"""Show a run on a terminal: a few live lines while it lasts, and then its report.

Failures are among the live lines from the moment they happen, and so are the warnings that more
targets may come to share. The report takes their place, so that each stays on the screen once.
"""

from __future__ import annotations

import time
from typing import TextIO

from preflight.events import (
    Diagnostic,
    Event,
    PluginWarning,
    RunFinished,
    RunStarted,
    TaskOutput,
    WaveChanged,
)
from preflight_tui.command.shared.report.text import problem_lines, report_lines, warning_lines
from preflight_tui.command.shared.terminal.live_lines import LiveLines, after_prompt, terminal_size
from preflight_tui.views.results.activity import QUEUED, Activity, Work
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.problems import NOTICES
from preflight_tui.views.results.warnings import RunWarning
from preflight_tui.views.tasks.silence import Silence, Silences
from preflight_tui.views.text.cells import aligned, cell_width, fit_width, padded
from preflight_tui.views.text.clock import format_stopwatch, parse_timestamp
from preflight_tui.views.text.command_line import Invocation
from preflight_tui.views.text.layout import INDENT, Layout
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines, plain_output
from preflight_tui.views.text.wording import pluralize

_MAX_ROWS = 4
_MAX_PROBLEMS = 3
_MAX_WARNINGS = 2

_Silent = dict[tuple[str, str], Silence]  # by target and task


def _silence_parts(silence: Silence | None) -> Parts:
    return [(f"  {silence.describe()}", "warning")] if silence else []


class TerminalView:
    """An event sink, for use in an event loop."""

    def __init__(
        self, out: TextIO, *, colour: bool, fail_lines: int | None, invocation: Invocation | None
    ) -> None:
        self.live = LiveLines(out, self._live_lines, colour=colour)
        self._invocation = invocation
        self._results = Results(fail_lines=fail_lines, task_name=self._task_name)
        self._activity = Activity(self._results)
        self._silences = Silences()
        self._held_warnings: list[RunWarning] = []
        self._name_width = 0
        self._has_printed = False
        self._remarks: set[str] = set()

    def __call__(self, event: Event) -> None:
        for shown in self._results.add(event):
            self._activity(shown)
            self._silences(shown)
            self._show(shown)

    def _task_name(self, event: Event) -> str:
        key, name = self._results.differences.user_task(event.task)
        return self._results.plans.task_name(event) if key == event.task else name

    def _show(self, event: Event) -> None:
        match event:
            case RunStarted():
                self._name_width = max((cell_width(plain(n)) for n in event.targets), default=0)
                self.live.start()
            case TaskOutput() if self._results.script is not None:
                prefix = self._prefix(event)
                self._print([[*prefix, (plain_output(line.text), "")] for line in event.lines])
            case Diagnostic(level="warning") | PluginWarning():
                self._warn(event)
            case Diagnostic(level="error") if event.code:
                pass  # the report has it
            case Diagnostic(level="info") if event.code:  # once for all targets
                if event.summary not in self._remarks:
                    self._remarks.add(event.summary)
                    self._print(self._layout(terminal_size()[0]).wrap(plain(event.summary)))
            case Diagnostic():
                label = [("error: ", "failed")] if event.level == "error" else []
                first = [*self._prefix(event), *label, (plain(event.summary), "")]
                lines = [first, *([(INDENT + line, "")] for line in plain_lines(event.detail))]
                if event.level == "info":  # such as another machine's new host key
                    after_prompt(lambda: self._print(lines))
                else:
                    self._print(lines)
            case WaveChanged() if event.split:
                text = f"wave {event.wave} is split: {plain(event.split)}"
                self._print(self._layout(terminal_size()[0]).wrap(text, indent=""))
            case RunFinished():
                self.live.stop()
                report = report_lines(
                    self._results,
                    event,
                    self._invocation,
                    width=terminal_size()[0],
                    warnings=self._held_warnings,
                )
                self._print([[], *report] if self._has_printed else report)
            case _:
                pass

    def _prefix(self, event: Event) -> Parts:
        name = padded(plain(event.target), self._name_width)
        return [(f"{name} | ", "muted")] if event.target else []

    def _print(self, lines: list[Parts]) -> None:
        self._has_printed = True
        self.live.print(lines)

    def _warn(self, event: Event) -> None:
        if (warning := self._results.new_warning) is None:
            return
        if warning.repeats or (event.target and len(self._results.run.targets) > 1):
            self._held_warnings.append(warning)
        else:
            self._print(warning_lines(warning, self._layout(terminal_size()[0])))

    def _layout(self, width: int) -> Layout:
        return Layout(self._results.run.targets, width, in_full=False)

    def _live_lines(self, width: int) -> list[Parts]:
        now, layout = time.time(), self._layout(width)
        silent = {(each.target, each.task): each for each in self._silences.all(now)}
        progress = self._progress(now)
        if silent:
            progress.append((f", {len({target for target, _ in silent})} silent", "warning"))
        lines = [progress, *self._running(now, width, silent)]
        if (status := self._results.waves.status).state in ("paused", "asking"):
            reason = one_line(status.reason) or "The rollout is paused"
            text = f"{reason}. To decide: preflight-tui attach {plain(status.run_id)}"
            lines += layout.wrap(text, "warning", indent="  ")
        for warning in self._held_warnings[-_MAX_WARNINGS:]:
            lines += warning_lines(warning, layout)[:2]
        problems = [each for each in self._results.problems.all() if each.kind not in NOTICES]
        # Among equally large groups, the gravest kind wins, because the sort is stable.
        by_size = sorted(problems, key=lambda problem: len(problem.causes[0].texts))
        for problem in reversed(by_size[-_MAX_PROBLEMS:]):
            lines += problem_lines(problem, layout)[:3]
        if (more := len(problems) - _MAX_PROBLEMS) > 0:
            lines.append([(f"! and {pluralize(more, 'other problem')}", "failed")])
        return lines

    def _progress(self, now: float) -> Parts:
        results, run = self._results, self._results.run
        verb = "Running" if results.is_command else "Applying"
        if results.is_check:
            verb = "Checking"
        facts = [f"{len(results.statuses)} of {pluralize(len(run.targets), 'machine')} done"]
        if results.cancelled_by:
            verb = "Cancelling"
            facts += ["Ctrl-C again kills"] if results.cancelled_by == "signal" else []
        elif wave := text_of(results.waves.label(now)):
            facts.append(wave)
        age = format_stopwatch(now - parse_timestamp(run.ts))
        return [(f"{age} ", "muted"), (verb, "command"), (f": {', '.join(facts)}", "")]

    def _running(self, now: float, width: int, silent: _Silent) -> list[Parts]:
        """Return a row for each task, with the target that has been at it longest.

        The targets on which a task is silent get a row of their own, above the others.
        """
        quiet: list[list[Work]] = []
        busy: list[list[Work]] = []
        for group in self._activity.by_name().values():
            if works := [work for work in group if (work.target, work.task) in silent]:
                works.sort(key=lambda work: -silent[work.target, work.task].seconds)
                quiet.append(works)
            if works := [work for work in group if (work.target, work.task) not in silent]:
                busy.append(works)
        groups = quiet + sorted(busy, key=lambda group: (group[0].name == QUEUED, group[0].since))
        shown = groups[:_MAX_ROWS]
        titles = [plain(self._title(group[0])) for group in shown]
        room = min(max(map(cell_width, titles), default=0), width * 2 // 5)
        places = [
            plain(first.target) + (f" +{len(rest)}" if rest else "") for first, *rest in shown
        ]
        lines: list[Parts] = [
            [
                (f"{format_stopwatch(now - parse_timestamp(work.since))}   ", "muted"),
                (f"{fit_width(title, room)}  {place}", ""),
                *_silence_parts(silent.get((work.target, work.task))),
                (f"  {self._news(work)}".rstrip(), "muted"),
            ]
            for (work, *_), title, place in zip(shown, titles, aligned(places, 20), strict=True)
        ]
        if more := len(groups) - len(shown):
            lines.append([(f"        and {pluralize(more, 'more task')}", "muted")])
        return lines

    def _news(self, work: Work) -> str:
        """Return the latest output or progress, after the step of a built-in action."""
        if wait := self._silences.wait_of(work.target, work.task):
            return wait
        news, step = plain_output(work.news[-1000:]).strip(), work.started
        if step is None or self._results.differences.user_task(work.task)[0] == work.task:
            return news
        is_telling = news and step.phase == "apply"  # a check prints raw readings
        return f"{plain(step.name)}: {news}" if is_telling else plain(step.name)

    def _title(self, work: Work) -> str:
        """Return the name of some work, after its place among the user's tasks."""
        user_task = self._results.differences.user_task
        keys = list({user_task(key)[0]: None for key in self._results.plans.of(work.target).tasks})
        key = user_task(work.task)[0]
        is_counted = key in keys and len(keys) > 1
        return f"{keys.index(key) + 1}/{len(keys)} {work.name}" if is_counted else work.name
