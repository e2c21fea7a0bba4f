"""Say in Markdown where a rollout has halted, and how it goes on."""

from __future__ import annotations

from preflight.events import RunFinished
from preflight_tui.command.shared.report.next_command import next_step
from preflight_tui.views.results.model import Results
from preflight_tui.views.review.markdown import escape
from preflight_tui.views.rollout.halts import CLOSED_HALT_HEADING, OPEN_HALT_HEADING
from preflight_tui.views.rollout.waves import list_names
from preflight_tui.views.text.command_line import rollout_flags

_MAX_REASON_CHARS = 2000  # the comment has to fit, whatever a health check has printed


def rollout_markdown(results: Results, end: RunFinished) -> str:
    """Return the paragraphs that follow the totals, or "" if there is nothing to tell."""
    waves, halts = results.waves, results.problems.halts
    paragraphs = [
        f"**{words}** {escape(list_names(names))}. {advice}"
        for words, names, advice in waves.earlier_troubles()
    ]
    if halts.closed_at:
        paragraphs.append(f"**{CLOSED_HALT_HEADING}** {escape(list_names(halts.closed_at))}")
    if halts.stopped_at:
        paragraphs.append(f"**{OPEN_HALT_HEADING}** {escape(list_names(halts.stopped_at))}")
    if described := halts.lines():
        paragraphs.append(escape("; ".join(described)[:_MAX_REASON_CHARS]))
    if halts.notices and (flags := " ".join(rollout_flags(halts.rollout()))):
        advice = "Fix or revert the change, unless the halt had another cause. Then apply with"
        if results.are_halted_machines_healthy:
            advice = "To close the halt, apply with"
        paragraphs.append(f"{advice} {escape(flags)}")
    if lines := waves.halt_lines():
        paragraphs.append(f"**The rollout halted** {escape(lines[0][:_MAX_REASON_CHARS])}")
    if waves.plan is not None and (step := next_step(results, end, None)):
        paragraphs.append(f"{step.label}: {escape(step.command)}")
    return "".join(f"\n\n{paragraph}" for paragraph in paragraphs)
