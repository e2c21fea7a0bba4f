"""Ask sshd whether it uses the lines that a target's tasks have set for all logins.

The question comes after the last task, because a later task may add an ``Include`` or correct a
drop-in. Tasks that were up to date count too, so that a second apply does not hide the problem.
"""

from __future__ import annotations

import posixpath
from collections.abc import Sequence
from typing import NamedTuple

from preflight.interfaces.module import CheckResult, SshdLine, TaskContext
from preflight.run.task.sshd import scripts
from preflight.warnings import NamedWarning, Warn

_NAME = Warn.SETTING_WITHOUT_EFFECT


class Findings(NamedTuple):
    """The lines that sshd ignores, and whether any line has yet to reach its file."""

    warnings: list[NamedWarning]
    has_missing_line: bool


class SshdSettings:
    """The lines of one pass over a target."""

    def __init__(self) -> None:
        self._lines: dict[str, dict[str, SshdLine]] = {}  # by main file, and by what they set
        self._contexts: dict[str, TaskContext] = {}  # of a task that can read the main file

    def record(self, check: CheckResult, ctx: TaskContext) -> None:
        """Note the lines of a check. A later value for a keyword replaces an earlier one."""
        if ctx.target.info.runtime_kind != "posix-shell":
            return
        if _NAME in ctx.ignored_warnings or ctx.run.warning_gate.policy.is_ignored(_NAME):
            return
        for line in check.sshd_lines:
            if main := scripts.main_file_of(line.path):
                subject = line.text if line.adds_up else line.keyword.lower()
                lines = self._lines.setdefault(main, {})
                if not line.is_advisory or subject not in lines or lines[subject].is_advisory:
                    lines[subject] = line
                self._contexts[main] = ctx

    @property
    def has_lines(self) -> bool:
        return bool(self._lines)

    async def ask(self) -> Findings:
        """Ask about the lines that were recorded since the last call."""
        warnings: list[NamedWarning] = []
        has_missing_line = False
        for main in list(self._lines):
            lines, ctx = list(self._lines.pop(main).values()), self._contexts[main]
            script = scripts.compare_script(main, lines)
            result = await ctx.target.exec(script, become=ctx.become, short=True)
            answers: dict[tuple[str, str], list[str]] = {}
            for answer in result.stdout.decode(errors="backslashreplace").splitlines():
                index, _, rest = answer.partition(" ")
                kind, _, detail = rest.partition(" ")
                answers.setdefault((index, kind), []).append(detail)
            for index, line in enumerate(lines):
                has_missing_line |= (str(index), "missing") in answers
                if used := answers.get((str(index), "ignored")):
                    rivals = answers.get((str(index), "rival"), [])
                    warnings.append(_ignored(line, main, used[0], rivals))
        return Findings(warnings, has_missing_line)


def _ignored(line: SshdLine, main: str, used: str, rivals: Sequence[str]) -> NamedWarning:
    problem = f"{line.path}: sshd ignores this {line.keyword}"
    if used:
        problem += f", and uses {used!r}"
    fixes: list[str] = []
    if rivals and used:
        fixes.append(f"change or remove {' and '.join(rivals)}")
    if posixpath.normpath(line.path) != main:
        fixes.append(f"make sure that an Include at the top of {main} matches this file")
    fix = ", or ".join(fixes) or "look for an earlier value in the files that it includes"
    return _NAME.saying(f"{problem}: {fix}", is_advisory=line.is_advisory)
