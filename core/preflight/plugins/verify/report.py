"""Format verdicts as text, JSON or JUnit XML."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from xml.sax.saxutils import escape, quoteattr

from preflight.events.masking import MASK
from preflight.events.masking.excerpts import excerpt
from preflight.plugins.verify.requirements import BASELINE_ID, GROUPS
from preflight.plugins.verify.runner import Status, Verdict
from preflight.text import escape_controls

_NO_OPERATIONS = (
    "check and apply used no handle operation, so any file that they opened and any program that "
    "they started was on the controller"
)
_NOT_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def count(verdicts: Sequence[Verdict], status: Status, group: str = "") -> int:
    """Count the verdicts with a status, optionally within one group."""
    return sum(
        verdict.status == status for verdict in verdicts if group in ("", verdict.requirement.group)
    )


def all_passed(verdicts: Sequence[Verdict]) -> bool:
    """Return whether no requirement failed."""
    return not count(verdicts, "failed")


def incomplete_reason(verdicts: Sequence[Verdict]) -> str:
    """Return why the verdicts cannot count as a success even if none failed, or an empty string."""
    for verdict in verdicts:
        if verdict.has_failed_script:
            return verdict.seen.strip()
    is_tested = any(verdict.status != "n/a" for verdict in verdicts)
    return "" if is_tested else "no requirement could be tested"


def as_text(verdicts: Sequence[Verdict]) -> list[str]:
    """Return the report lines: group scores, failures with frames, then skipped requirements."""
    lines: list[str] = []
    for group in GROUPS.values():
        passed, failed, skipped = _totals(verdicts, group).values()
        score = f"{passed}/{passed + failed}" if passed + failed else "n/a"
        note = f"  ({skipped} not applicable)" if skipped and passed + failed else ""
        lines.append(f"{'FAILED' if failed else '':<7}{group:<26}{score:>6}{note}".rstrip())
    for verdict in verdicts:
        if verdict.status == "failed":
            seen = f"seen: {verdict.seen}".splitlines()
            lines += ["", f"FAILED {_title(verdict)}"]
            lines += [f"       {line}" for line in seen + verdict.frames]
    inapplicable = [verdict for verdict in verdicts if verdict.status == "n/a"]
    if inapplicable:
        lines += ["", "not applicable:"]
        for reason in dict.fromkeys(verdict.seen for verdict in inapplicable):
            ids = " ".join(
                verdict.requirement.id for verdict in inapplicable if verdict.seen == reason
            )
            lines += [f"  {reason}", f"    {ids}"]
    notes = [verdict.seen for verdict in verdicts if verdict.status == "passed" and verdict.seen]
    for paragraph in (notes, _answer_lines(verdicts), [summary(verdicts)]):
        lines += ["", *paragraph] if paragraph else []
    return lines


def _unanswered_scripts(verdicts: Sequence[Verdict]) -> list[str]:
    """Return the longest script first, since the first answer that occurs in a script applies."""
    scripts = {script for verdict in verdicts for script in verdict.unanswered_scripts}
    return sorted(scripts, key=lambda script: (-len(script), script))


def _answer_lines(verdicts: Sequence[Verdict]) -> list[str]:
    """Return the lines for the file of ``--answers`` that are missing, with an explanation."""
    scripts = _unanswered_scripts(verdicts)
    if not scripts:
        return []
    matches = (max(script.split(MASK), key=len) for script in scripts)  # a mask would not match
    return [
        "These scripts did not run, and got an empty output and exit code 0. Put the lines into a",
        "file for --answers, each with the script's real result:",
        *(
            f'- {{"match": {json.dumps(match, ensure_ascii=False)}, "stdout": "", "exit_code": 0}}'
            for match in matches
        ),
    ]


def summary(verdicts: Sequence[Verdict]) -> str:
    """Return a one-line summary, noting if the effect on the target was not tested."""
    passed, failed = count(verdicts, "passed"), count(verdicts, "failed")
    message = f"{passed} of {passed + failed} applicable requirements passed"
    message += f", {count(verdicts, 'n/a')} do not apply"
    reason = _unjudged_reason(verdicts)
    return f"{message}; its effect on the target was not tested: {reason}" if reason else message


def _unjudged_reason(verdicts: Sequence[Verdict]) -> str:
    """Like :func:`untested_reason`, but with the reason that must not fail ``--strict``.

    A plugin that never uses the handle may be correct: it may only call a network API.
    """
    is_unobserved = any(verdict.is_unobserved for verdict in verdicts)
    return untested_reason(verdicts) or (_NO_OPERATIONS if is_unobserved else "")


def untested_reason(verdicts: Sequence[Verdict]) -> str:
    """Return why the plugin's effect on the target was not tested.

    Return an empty string if it was tested, or if a prerequisite failed.
    """
    for verdict in verdicts:
        if verdict.is_inconclusive or (
            verdict.requirement.id == BASELINE_ID and verdict.status == "n/a"
        ):
            return "" if verdict.blocked_by else verdict.seen
    if scripts := _unanswered_scripts(verdicts):
        others = f" and {len(scripts) - 1} more" if len(scripts) > 1 else ""
        return f"no answer for {excerpt(scripts[0])!r}{others}: use --answers, -t or --local"
    return ""


def as_data(verdicts: Sequence[Verdict]) -> dict[str, object]:
    """Return the report as JSON-compatible data."""
    return {
        **_totals(verdicts),
        "work_not_judged": _unjudged_reason(verdicts),
        "unanswered_scripts": _unanswered_scripts(verdicts),
        "groups": {group: _totals(verdicts, group) for group in GROUPS.values()},
        "requirements": [
            {
                "id": verdict.requirement.id,
                "group": verdict.requirement.group,
                "text": verdict.requirement.text,
                "source": f"docs/plugins/protocol.md section {verdict.requirement.source}",
                "status": verdict.status,
                "seen": verdict.seen,
                "frames": verdict.frames,
            }
            for verdict in verdicts
        ],
    }


def as_junit(verdicts: Sequence[Verdict], name: str) -> str:
    """Return the report as JUnit XML, with one test case per requirement."""
    failed, skipped = count(verdicts, "failed"), count(verdicts, "n/a")
    lines = [
        '<?xml version="1.0" encoding="UTF-8"?>',
        f"<testsuite name={_attribute(f'plugin verify {name}')} tests={_attribute(len(verdicts))} "
        f'failures={_attribute(failed)} errors="0" skipped={_attribute(skipped)}>',
    ]
    for verdict in verdicts:
        case = (
            f"name={_attribute(_title(verdict))} classname={_attribute(verdict.requirement.group)}"
        )
        match verdict.status:
            case "passed":
                lines.append(f"  <testcase {case}/>")
            case "n/a":
                skip = f"<skipped message={_attribute(verdict.seen)}/>"
                lines.append(f"  <testcase {case}>{skip}</testcase>")
            case "failed":
                frames = _content(verdict.frames)
                failure = f"<failure message={_attribute(verdict.seen)}>{frames}</failure>"
                lines.append(f"  <testcase {case}>{failure}</testcase>")
    if answer_lines := _answer_lines(verdicts):
        lines.append(f"  <system-out>{_content(answer_lines)}</system-out>")
    return "\n".join([*lines, "</testsuite>"])


def _totals(verdicts: Sequence[Verdict], group: str = "") -> dict[str, int]:
    return {
        "passed": count(verdicts, "passed", group),
        "failed": count(verdicts, "failed", group),
        "not_applicable": count(verdicts, "n/a", group),
    }


def _title(verdict: Verdict) -> str:
    return f"{verdict.requirement.id}  {verdict.requirement.text} [{verdict.requirement.source}]"


def _content(lines: Sequence[str]) -> str:
    return escape(_NOT_XML.sub("\ufffd", "\n".join(map(escape_controls, lines))))


def _attribute(value: object) -> str:
    return quoteattr(_NOT_XML.sub("\ufffd", escape_controls(str(value))))
