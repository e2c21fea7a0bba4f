"""Report configuration errors in each output format."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Literal

from preflight.errors import Problem
from preflight.text import escape_controls
from preflight.warnings import NamedWarning
from preflight.warnings.names import with_name
from preflight_tui.command.shared.terminal.printing import print_error, print_json, show_warning


def report_problems(
    problems: Sequence[Problem], output: str | None, warnings: Sequence[Problem] = ()
) -> None:
    """Print errors and warnings to stderr, and also to stdout for a machine-readable ``output``."""
    labelled = [with_name(each) if isinstance(each, NamedWarning) else each for each in warnings]
    if output == "json":
        report = {"errors": [problem_json(problem) for problem in problems]}
        if warnings:
            report["warnings"] = [problem_json(warning) for warning in warnings]
        print_json(report, compact=True)
    elif output == "github":
        for problem in problems:
            print(annotation(problem, "error"))
        for warning in labelled:
            print(annotation(warning, "warning"))
    elif output == "junit":
        from preflight_tui.command.shared.formats.junit import error_report

        print(error_report(problems), end="")
    elif output == "markdown":
        from preflight_tui.views.review.markdown import not_checked_report

        print(not_checked_report([str(problem) for problem in problems]))
    for problem in problems:
        print_error(str(problem))
    for warning in warnings:
        show_warning(warning)


def problem_json(problem: Problem) -> dict[str, object]:
    """Return a problem's location and message, and for a warning its name as ``code``."""
    names = ("file", "line", "column", "pointer", "message")
    fields: dict[str, object] = {name: getattr(problem, name) for name in names}
    return {**fields, "code": problem.name.value} if isinstance(problem, NamedWarning) else fields


def annotation(problem: Problem, level: Literal["error", "warning"]) -> str:
    """Format a problem as a GitHub Actions annotation."""
    file = problem.file and _annotation_path(problem.file)
    location = {"file": file, "line": problem.line, "col": problem.column}
    properties = ",".join(
        f"{name}={_escape_property(str(value))}" for name, value in location.items() if value
    )
    return f"::{level} {properties}".rstrip() + f"::{_escape_data(problem.message)}"


def _annotation_path(file: str) -> str:
    """Return the path from GitHub's workspace, or elsewhere from the current folder."""
    try:
        return os.path.relpath(file, os.environ.get("GITHUB_WORKSPACE") or os.curdir)
    except ValueError:  # on another drive
        return file


def _escape_data(text: str) -> str:
    return escape_controls(text).replace("%", "%25")


def _escape_property(text: str) -> str:
    return _escape_data(text).replace(":", "%3A").replace(",", "%2C")
