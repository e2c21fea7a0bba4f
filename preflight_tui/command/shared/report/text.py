"""Word the report of a run: its changes, its problems, the totals and the next command.

The report ends a run on a terminal (``formats/terminal_text.py``) and in a log
(``formats/event_text.py``). Its parts come in this order:

1. the warnings that the operator must read first;
2. the changes (``views/changes/change_text.py``), or a command's answers;
3. the other warnings, the problems, and why a rollout halted;
4. the totals, and the command to run next.
"""

from __future__ import annotations

from collections.abc import Sequence

from preflight.events import RunFinished
from preflight_tui.command.shared.report.next_command import next_step
from preflight_tui.views.changes.change_text import ChangeText
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.outcomes import FAILED, UNHEALTHY, UP_TO_DATE
from preflight_tui.views.results.problems import NOTICES, Cause, Kind, Problem
from preflight_tui.views.results.warnings import RunWarning, folded
from preflight_tui.views.rollout.halts import CLOSED_HALT_HEADING, OPEN_HALT_HEADING
from preflight_tui.views.text.clock import format_duration
from preflight_tui.views.text.command_line import Invocation, typed
from preflight_tui.views.text.layout import INDENT, Layout
from preflight_tui.views.text.parts import Parts, text_of
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines, plain_output
from preflight_tui.views.text.wording import pluralize

_MAX_CAUSES = 4  # of one problem
_MAX_CAUSE_LINES = 24
_MAX_OUTPUTS = 2  # of one cause
_MAX_NAMES = 30
_FLEET_CHANGE_ROWS = 12  # of the report of one change on many machines, without its problems
_CANCELS = {"timeout": "Timed out", "fail_fast": "Stopped at the first failure"}


def report_lines(
    results: Results,
    end: RunFinished,
    invocation: Invocation | None,
    *,
    width: int = 0,
    warnings: Sequence[RunWarning] = (),
) -> list[Parts]:
    """Return the report. Without ``width`` it is part of a log.

    The log has the output of tasks, and its last line has the counts.
    """
    layout = Layout(results.run.targets, width, in_full=results.in_full)
    for_review = results.is_check and invocation is not None and invocation.review_file is not None
    changes = ChangeText(results.differences, layout, for_review=for_review)
    shows_output = bool(width) and not results.is_command
    details = "add -v" if results.is_check else typed(["replay", end.run_id, "-v"])
    opening: list[Parts] = []
    trouble: list[Parts] = []
    for warning in folded(warnings):
        (opening if warning.comes_first else trouble).extend(warning_lines(warning, layout))
    for problem in results.problems.all():
        trouble += problem_lines(problem, layout, shows_output=shows_output, details=details)
        trouble += _left_out(problem, results, layout)
    for error in results.loose_errors.lines():
        trouble += layout.wrap(f"! {plain(error)}", "failed", indent="")
    for old in results.waves.earlier_troubles():
        trouble += layout.heading([(f"! {old.heading}", "warning")], old.targets, _MAX_NAMES)
        trouble += layout.wrap(old.advice)
    trouble += _open_halts(results, layout) + _halt(results, layout)

    # Totals that are too long for one line are split before the count of machines.
    halves = _totals(results, end, with_counts=bool(width))
    totals = _joined(halves)
    closing: list[Parts] = []
    for text in halves if 0 < width < len(totals) and results.outcomes() else [totals]:
        closing += layout.wrap(text, "bold", indent="") if text else []
    if closed := results.problems.halts.closed_at:
        closing += layout.heading([(CLOSED_HALT_HEADING, "")], closed, _MAX_NAMES)
    if uploads := results.uploads.describe(is_check=results.is_check):
        closing += layout.wrap(uploads, indent="")
    if end.error:
        closing += layout.wrap(f"! {plain(end.error)}", "failed", indent="")
    step = next_step(results, end, invocation)
    advice: list[Parts] = [[(f"{step.label}: ", ""), (step.command, "command")]] if step else []
    if step and step.caveat:
        advice[:0] = layout.wrap(step.caveat, "muted", indent="")

    # The changes are worded last, because one change on a large fleet must fit into the rows that
    # the totals and the advice leave.
    if results.is_command:
        changed = _answers(results, layout)
    elif width and changes.is_one_for_a_fleet and not for_review:
        others = layout.rows(closing + advice) + 2  # an empty line, and "Details"
        changed = changes.lines_within(_FLEET_CHANGE_ROWS - others)
    else:
        changed = changes.lines()
    lines: list[Parts] = []
    for section in (opening, changed, trouble):
        lines += [*section, []] if section else []
    lines += closing
    if layout.is_shortened or (shows_output and results.problems.hides_output):
        lines.append([(f"Details: {details}", "muted")])
    return lines + advice


def _answers(results: Results, layout: Layout) -> list[Parts]:
    """Compare a command's answers. That of a single machine stands right above the report."""
    if len(results.run.targets) < 2:
        return []
    from preflight_tui.views.results.answer_text import SHORT_LINES, answer_lines  # rarely needed

    return answer_lines(results.answers(), layout, SHORT_LINES)


def quiet_answer_lines(results: Results) -> list[Parts]:
    """Return a command's answers for ``-q``, which has printed no output so far."""
    if not (answers := results.answers()):
        return []
    from preflight_tui.views.results.answer_text import ALL_KEPT_LINES, answer_lines, are_whole

    layout = Layout(results.run.targets, 0, in_full=False)
    lines = answer_lines(answers, layout, ALL_KEPT_LINES)
    if layout.is_shortened or not are_whole(answers, ALL_KEPT_LINES):
        lines.append([(f"Details: {typed(['replay', results.run.run_id, '-v'])}", "muted")])
    return lines


def warning_lines(warning: RunWarning, layout: Layout) -> list[Parts]:
    label, indent = "warning", "  "
    first, *more = layout.wrap(f"{label}: {plain(warning.describe())}", indent=indent)
    text = text_of(first)[len(indent + label) :]
    detail = [line for each in plain_lines(warning.detail) for line in layout.wrap(each)]
    return [[(label, "warning"), (text, "")], *more, *detail]


def problem_lines(
    problem: Problem, layout: Layout, *, shows_output: bool = False, details: str = ""
) -> list[Parts]:
    """Return a problem's headline with its machines, and then each of its causes.

    ``details`` says how to see the causes that are left out.
    """
    style = "warning" if problem.kind in NOTICES else "failed"
    targets = problem.targets
    lines = layout.heading([(f"! {plain(problem.headline)}", style)], targets, _MAX_NAMES)
    causes = problem.causes
    count = layout.allowed(len(causes), _MAX_CAUSES)
    for cause in causes[:count]:
        names = sorted(cause.texts)
        body = [line for text in plain_lines(cause.texts[names[0]]) for line in layout.wrap(text)]
        body = layout.cut(body, _MAX_CAUSE_LINES)
        if names != targets:
            whose = f"; as worded on {plain(names[0])}" if cause.note else ""
            body = layout.with_note(body, f"on {layout.names(names, 5)}{whose}")
        elif cause.note:
            body = layout.with_note(body, cause.note)
        lines += body
        if shows_output:
            lines += _output_lines(cause, layout)
    if count < len(causes):
        others = layout.names(sorted({name for each in causes[count:] for name in each.texts}), 12)
        lines += layout.wrap(f"and {len(causes) - count} other causes on {others}", "muted")
        if details:
            lines.append([(f"{INDENT}To see them: {details}", "muted")])
    return lines


def _output_lines(cause: Cause, layout: Layout) -> list[Parts]:
    outputs = sorted(cause.outputs.items(), key=lambda each: (-len(each[1]), min(each[1])))
    count = layout.allowed(len(outputs), _MAX_OUTPUTS)
    lines: list[Parts] = []
    for output, targets in outputs[:count]:
        if len(targets) < len(cause.texts):
            lines += layout.wrap(f"on {layout.names(sorted(targets), 3)}:", "muted")
        lines += [[(f"{INDENT}| {plain_output(line)}", "muted")] for line in output]
    if others := sorted(target for _, targets in outputs[count:] for target in targets):
        lines += layout.wrap(f"and other output on {layout.names(others, 5)}", "muted")
    return lines


def _left_out(problem: Problem, results: Results, layout: Layout) -> list[Parts]:
    if problem.kind not in (Kind.FAILED, Kind.CANCELLED):
        return []
    left_out = results.problems.left_out
    names = {name: None for each in problem.targets for name in left_out.get(each, {}).values()}
    label = "not checked" if results.is_check else "not run"
    return layout.wrap(f"{label}: {layout.names(list(names), 4)}", "muted") if names else []


def _open_halts(results: Results, layout: Layout) -> list[Parts]:
    halts = results.problems.halts
    if not (names := halts.stopped_at):
        return []
    heading = layout.heading([(f"! {OPEN_HALT_HEADING}", "warning")], names, _MAX_NAMES)
    return heading + [line for text in halts.lines() for line in layout.wrap(text)]


def _was_cut_short(results: Results) -> bool:
    """Return whether a rollout halted, unless it did so for health with nobody left to change."""
    waves, outcomes = results.waves, results.outcomes()
    if not waves.is_halted:
        return False
    if waves.status.by_operator or waves.status.needs_apply or waves.untouched:
        return True
    return UNHEALTHY.word not in outcomes or waves.has_stopped_tasks


def _halt(results: Results, layout: Layout) -> list[Parts]:
    waves = results.waves
    if not _was_cut_short(results):
        return []
    reason = results.problems.without_causes(one_line(waves.status.reason))
    is_told = any(error.startswith(reason) for error in results.loose_errors.lines())
    texts = waves.left_lines() if is_told else [reason, *waves.left_lines()]
    details = [line for text in texts for line in layout.wrap(text)]
    return [[(f"! The rollout halted {waves.halt_place}", "failed")], *details]


def totals_text(results: Results, end: RunFinished) -> str:
    """Say how the run has ended, and count the changes, and the machines by their outcome."""
    return _joined(_totals(results, end, with_counts=True))


def _totals(results: Results, end: RunFinished, *, with_counts: bool) -> tuple[str, str]:
    """Return the totals in two halves, of which the second begins with the machines."""
    outcomes = results.outcomes()
    # Only the first count has the noun, as in "3 machines changed, 2 up to date".
    counts = [
        f"{len(targets) if index else pluralize(len(targets), 'machine')} {word}"
        for index, (word, targets) in enumerate(outcomes.items())
    ]
    machines = ", ".join(counts) or "no machines"
    first, second = [_ending(results, end)], [f"{machines}."] if with_counts else []
    if list(outcomes) == [UP_TO_DATE.word] and end.status == "ok":
        has_ignored = any(problem.kind is Kind.IGNORED for problem in results.problems.all())
        idle = "Nothing else to do" if has_ignored else "Nothing to do"
        if results.has_tags:
            idle += " in the selected tasks"
        first.append(f"{idle}:" if with_counts else f"{idle}.")
    else:
        if with_counts:
            first.append(_changes(results, end))
        if results.is_check and not results.run.health_only:
            second.append("Nothing was changed.")
    if with_counts and results.healthy and not results.run.health_only:
        is_all = len(results.healthy) == len(results.statuses)
        second.append("Health checks pass" + ("." if is_all else f" on {len(results.healthy)}."))
    return _joined(first), _joined(second)


def _joined(phrases: Sequence[str]) -> str:
    return " ".join(filter(None, phrases))


def _changes(results: Results, end: RunFinished) -> str:
    """Count the changes, but never as 0: a failed or stopped task may have changed something."""
    if results.is_command or not (count := results.change_count()):
        return ""
    took = format_duration(end.elapsed_ms / 1000)
    return f"{pluralize(count, 'change')} {'to make' if results.is_check else f'made in {took}'}:"


def _ending(results: Results, end: RunFinished) -> str:
    """Say what has ended the run early, or that a rollout is done but not all is well."""
    if end.status == "crashed":
        return "An internal error ended the run."
    if _was_cut_short(results):
        return "Halted."
    if end.status == "cancelled" or results.cancelled_by in _CANCELS:
        return f"{_CANCELS.get(results.cancelled_by, 'Cancelled')}."
    if end.error:
        return "Failed."
    if results.has_only_loose_errors:
        return "Failed on a warning that is an error."
    if results.waves.plan is None:
        return ""
    outcomes = results.outcomes()
    troubles: list[str] = []
    if count := len(outcomes.get(FAILED.word, ())):
        troubles.append(f"{count} failed")
    if count := len(outcomes.get(UNHEALTHY.word, ())):
        troubles.append(f"{count} {'is' if count == 1 else 'are'} unhealthy")
    return f"Done, but {' and '.join(troubles)}." if troubles else ""
