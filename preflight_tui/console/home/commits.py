"""The commits that applies were run from: their subjects, and the dialog that shows one."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import ClassVar

from textual.binding import BindingType

from preflight.events.masking import Secrets
from preflight.history.changes.rows import Apply
from preflight.project.git_state import read_commit, read_subjects
from preflight.secrets.readable import project_secrets
from preflight.system.git import NoAnswerError
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.screens.dialogs import TextDialog
from preflight_tui.views.changes.commit_text import commit_lines, masked
from preflight_tui.views.text.commits import short_commit
from preflight_tui.views.text.parts import Part, Parts
from preflight_tui.views.text.sanitize import plain


def look_up_subjects(home: Session, commits: Collection[str]) -> dict[str, str | None]:
    """Return each subject, or ``None`` for a missing commit. Git may not answer. Blocks."""
    try:
        found = read_subjects(home.folder, commits)
    except NoAnswerError:
        return {}
    secrets = project_secrets(home.overview.project, home.jobs.answers) if found else Secrets()
    return dict.fromkeys(commits) | {each: masked(text, secrets) for each, text in found.items()}


def describe_commit(home: Session, apply: Apply) -> list[Parts]:
    """Return the commit of an apply, or why it cannot be shown. Blocks."""
    lines: list[Parts] = []
    if apply.has_edits:
        lines += [[("This apply also had uncommitted edits, which are not shown.", "warning")], []]
    try:
        commit = read_commit(home.folder, apply.commit)
    except NoAnswerError as exc:
        return [[(f"Git cannot read this checkout: {plain(str(exc))}", "error")]]
    if commit is None:
        return [
            [("This checkout does not have that commit.", "warning")],
            [("If its author has pushed it, 'git fetch' gets it.", "")],
        ]
    secrets = project_secrets(home.overview.project, home.jobs.answers)
    return lines + commit_lines(commit, secrets, home.app.options.zone)


class CommitDialog(TextDialog):
    """Shows the commit of an apply, with a key that opens what the apply has changed."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("changes", only="home.run_diff")

    def __init__(
        self, apply: Apply, lines: list[Parts], hints: list[Part], open_diff: Callable[[], None]
    ) -> None:
        title = f"Commit {plain(short_commit(apply.commit, has_edits=False))}"
        super().__init__(title, lines, hints=hints)
        self._open_diff = open_diff

    def hints(self) -> list[Key]:
        return [by_id("home.run_diff"), *super().hints()]

    def action_run_diff(self) -> None:
        self.dismiss()
        self.app.call_next(self._open_diff)  # pyright: ignore[reportUnknownMemberType]
