"""Group the targets' reports of one problem by their cause, and by their last output."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from preflight.grouping.own_names import OwnNames

_LATER = "; later: "


class Report(NamedTuple):
    """One target's text for a problem, and the last lines that its task printed."""

    target: str
    text: str
    output: tuple[str, ...]
    complaint: str = ""
    """The output's last complaint after the line that the text quotes."""


def by_cause(
    reports: Sequence[Report], names: OwnNames, *, is_about_login: bool
) -> list[list[Report]]:
    """Return the reports of each cause, the largest group first.

    An error may quote a line that the command tolerated. So a group is divided if its commands
    went on to different complaints, and its texts then name these.
    """
    from preflight.grouping.causes import group_by_cause  # most runs have no problem

    errors = [(report.target, report.text) for report in reports]
    groups: list[list[Report]] = []
    for indexes in group_by_cause(errors, names, is_about_login=is_about_login):
        alike = [reports[index] for index in indexes]
        parts = group_by_cause([(report.target, report.complaint) for report in alike], names)
        if len(parts) > 1:
            alike = [_with_complaint(report) for report in alike]
        groups += [[alike[index] for index in part] for part in parts]
    return sorted(groups, key=lambda group: (-len(group), min(each.target for each in group)))


def later_part(text: str) -> str:
    """Return what :func:`by_cause` has added to a report's text, or ""."""
    _, separator, complaint = text.partition("\n")[0].rpartition(_LATER)
    return separator + complaint if separator else ""


def _with_complaint(report: Report) -> Report:
    if not report.complaint:
        return report
    first, separator, rest = report.text.partition("\n")
    return report._replace(text=f"{first}{_LATER}{report.complaint}{separator}{rest}")


def shared_outputs(reports: Sequence[Report], names: OwnNames) -> dict[tuple[str, ...], list[str]]:
    """Pair each distinct output with its targets. It has "…" where only incidentals differ."""
    from preflight.grouping.causes import common_text, group_by_cause

    printed = [report for report in reports if report.output]
    texts = [(report.target, "\n".join(report.output)) for report in printed]
    outputs: dict[tuple[str, ...], list[str]] = {}
    for group in group_by_cause(texts, names):
        alike = [printed[index] for index in group]
        lines = zip(*(report.output for report in alike), strict=False)
        targets = outputs.setdefault(tuple(map(common_text, lines)), [])
        targets.extend(report.target for report in alike)
    return outputs
