"""Copy files from targets, as the command ``fetch`` does."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from preflight.errors import EXIT_CANCELLED
from preflight_tui.console.home.launch import describe_targets
from preflight_tui.console.home.log_viewer import LogViewer
from preflight_tui.console.home.session import Session
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Prompt, TextDialog
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain_output

_JOB = "fetch files"
_MAX_QUESTION_LINES = 5  # a longer report has to scroll


def ask_path(home: Session, names: Sequence[str]) -> None:
    """Prompt for a path, and copy it from the targets in the background."""
    if _JOB in home.jobs.activities:
        home.jobs.say_busy("Files are being fetched.")
        return

    def submitted(text: str | None) -> None:
        if path := (text or "").strip().strip("\"'"):  # Explorer copies a path with quotes
            _start(home, names, path)

    prompt = Prompt(f"fetch from {describe_targets(names)}", "a file, a folder or a pattern")
    home.app.push_screen(prompt, submitted)


def _start(home: Session, names: Sequence[str], path: str, *flags: str) -> None:
    subject = describe_targets(names)
    files: dict[str, str] = {}  # the target of each copy
    needs_root = False

    def show_progress(text: str) -> None:
        nonlocal needs_root
        if text.startswith("{"):  # the command's last notice
            notice = json.loads(text)
            files.update(notice["files"])
            needs_root = notice["needs_root"]
        else:
            home.jobs.describe(_JOB, text)

    def view(paths: list[str] | None) -> None:
        for file in paths or ():
            home.app.push_screen(LogViewer(home, files[file], file))

    def choose() -> None:
        if len(files) == 1:
            view(list(files))
        else:
            choices = [Choice(file, f"{on} {Path(file).name}", file) for file, on in files.items()]
            home.app.push_screen(Picker("Open a fetched file", choices), view)

    async def fetch() -> None:
        command = ["fetch", *home.target_args(names), *flags, "--", path]
        result = await home.jobs.run_command(command, show_progress, asks_for_sudo=True)
        if result.code == EXIT_CANCELLED:
            return
        output = result.output.strip().splitlines()
        lines: list[Parts] = [[(plain_output(line), "")] for line in output]
        title = f"Fetch from {subject}: {'failed' if result.code else 'done'}"
        if needs_root:
            again = Answer(
                "dialog.yes", "Fetch as root", lambda: _start(home, names, path, "--become")
            )
            ChoiceDialog(title, lines, again).unasked().open(home.app)
        elif not files:
            home.jobs.show_report(title, lines)
        elif len(lines) > _MAX_QUESTION_LINES:
            home.app.push_screen(TextDialog(title, lines).unasked(), lambda _: choose())
        else:
            answer = Answer("dialog.yes", "Open it" if len(files) == 1 else "Open one", choose)
            dialog = ChoiceDialog(title, lines, answer, decline="Close", recommended=True)
            dialog.unasked().open(home.app)

    home.jobs.start(_JOB, f"fetching from {subject}", fetch)
