"""Edit the task under the cursor, show what has changed, and continue the run.

An edit of a variables file, made in the same visit to the editor, counts too.

The edit is in the user's own files, which the console only reads. Declining to continue therefore
loses nothing: the key for a retry does the same later.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events import Change, TaskSource
from preflight.events.masking.credentials import has_credential
from preflight.parsing.source import read_source, read_text
from preflight.project.root import CONFIG_NAME
from preflight.request import Request, load_request
from preflight_tui.console.actions import retry
from preflight_tui.console.actions.task_source import open_editor, source_warning
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.interface import Console, display_path
from preflight_tui.console.keys.table import key_name
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, open_unasked
from preflight_tui.views.changes.diff import diff_lines
from preflight_tui.views.run_screens.task_params import own_source_of
from preflight_tui.views.text.parts import Parts, clickable
from preflight_tui.views.text.sanitize import plain, plain_lines
from preflight_tui.views.text.wording import pluralize

_DIALOG_LINES = 12  # what the frame, the notes and the answers need


class FixDialog(ChoiceDialog):
    """A question that is wide enough for the lines of a playbook."""

    DEFAULT_CSS = "FixDialog #box { width: 88; }"


def edit(app: Console) -> None:
    """Open the user's line for the task under the cursor in ``$VISUAL`` or ``$EDITOR``."""
    source = own_source_of(app.store, app.subject[1])
    if source is None:
        known = 0 <= app.subject[1] < len(app.store.grid.columns)
        problem = "The task's source location was not recorded for this run."
        app.notify(problem if known else "No task is under the cursor.")
    elif is_bundle(app):
        app.notify("This run used a bundle. Edit its project, and stage the bundle again.")
    elif not Path(source.file).exists():
        app.notify(f"{source.file} {source_warning(app, source)}", severity="error")
    else:
        _Fix(app, source).edit()


def is_bundle(app: Console) -> bool:
    """Return whether the open run came from a bundle, whose files are only copies."""
    with suppress(ConfigError):
        return load_request(app.options.run_folder).bundle
    return False


class _Fix:
    """One attempt to fix a run, which can take several visits to the editor."""

    def __init__(self, app: Console, source: TaskSource) -> None:
        self._app = app
        self._source = source
        self._before: dict[str, str] = {}
        """The text of each file before it was first opened."""
        self._variables = {file: _text(file) for file in _variable_files(app)}
        self._was_edited_earlier = bool(source_warning(app, source))

    def edit(self, place: TaskSource | None = None) -> None:
        """Open the task, or the ``place`` of an error."""
        place = place or self._source
        self._before.setdefault(place.file, _text(place.file))
        if not open_editor(self._app, place):
            return
        try:
            read_source(Path(place.file))
        except ConfigError as exc:
            line = exc.problems[0].line or place.line
            place = TaskSource(key="", file=place.file, line=line)
            error = str(exc).replace(place.file, display_path(place.file))
            self._offer_to_edit("The file has an error", error, place)
        else:
            self._app.run_worker(self._offer_to_continue, group="fix", exclusive=True)

    def _offer_to_edit(self, title: str, error: str, place: TaskSource) -> None:
        lines: list[Parts] = [[(line, "error")] for line in plain_lines(error.strip())]
        lines = [*self._fitted(lines), [], [("Your edit is saved. Nothing has run.", "muted")]]
        again = self._edit_again(lambda: self.edit(place))
        FixDialog(title, lines, again, recommended=True).open(self._app)

    async def _offer_to_continue(self) -> None:
        app, changes = self._app, self._changes()
        notes, answers = await retry.ways_on(app, self._did_not_start)
        if not answers:
            self._notify(changes)
            return
        again = self._edit_again(self.edit)
        if changes:
            lines = [*self._fitted(diff_lines(changes)[:-1]), *notes]
            title = "Continue with this edit?"
            FixDialog(title, lines, *answers, again, recommended=True).unasked().open(app)
            return
        text = f"{plain(display_path(self._source.file))} is as it was before you opened it."
        if self._was_edited_earlier:
            text += " It has an earlier edit, which this run did not have."
        lines: list[Parts] = [[(text, "")], *notes]
        FixDialog("Nothing was changed", lines, again, *answers, recommended=True).unasked().open(
            app
        )

    def _notify(self, changes: list[Change]) -> None:
        """Say what became of an edit that the run cannot take up now."""
        app = self._app
        if not changes:
            app.notify("Nothing was changed.")
        elif app.active:
            key = key_name("run.retry", app.key_overrides)
            hint = clickable(f"a retry ({key}) has your edit.", "", "run.retry")
            app.toast([("Saved. This run keeps the old tasks; ", ""), hint])
        else:
            app.notify("Saved. The next run has your edit.")

    def _did_not_start(self, failure: ChildExit) -> None:
        """Offer to edit where the engine has found the first error."""
        places = (
            TaskSource(key="", file=str(Path(file).absolute()), line=line)
            for file, line in failure.error_places
            if file.endswith((".yml", ".yaml")) and Path(file).is_file()
        )
        place = next(places, self._source)
        title = "The run did not start"
        open_unasked(self._app, lambda: self._offer_to_edit(title, failure.output, place))

    def _edit_again(self, action: Callable[[], None]) -> Answer:
        # The dialog has to be gone before the editor takes the terminal.
        def later() -> None:
            self._app.call_later(action)

        return Answer("task.edit", "Edit again", later)

    def _changes(self) -> list[Change]:
        changes = [
            Change(path=display_path(file), before=before, after=after)
            for file, before in self._before.items()
            if (after := _text(file)) != before
        ]
        opened = set(map(os.path.realpath, self._before))
        for file in sorted({*self._variables, *_variable_files(self._app)} - opened):
            before, after = self._variables.get(file, ""), _text(file)
            if before == after:
                continue
            change = Change(path=display_path(file), before=before, after=after)
            if has_credential(before) or has_credential(after):
                reason = "the file may contain a password"
                change = Change(path=change.path, before="", after="", why_no_lines=reason)
            changes.append(change)
        return changes

    def _fitted(self, lines: list[Parts]) -> list[Parts]:
        """Shorten a text so that the answers stay on the screen."""
        room = max(3, self._app.size.height - _DIALOG_LINES)
        if len(lines) <= room:
            return lines
        rest = pluralize(len(lines) - room + 1, "more line")
        return [*lines[: room - 1], [(f"and {rest}", "muted")]]


def _variable_files(app: Console) -> set[str]:
    """Return the real paths of the files that can set the open run's variables."""
    from preflight.engine.preparation import try_prepare  # slow import

    try:
        request = load_request(app.options.run_folder)
    except ConfigError:
        return set()
    playbook = Path(request.folder or "", request.playbook)
    prepared, _ = try_prepare(Request(playbook=playbook, targets=request.targets))
    if prepared is None:
        return set()
    paths = [prepared.project.folder / CONFIG_NAME, *prepared.project.paths]
    paths += [file.path for file in prepared.playbook.files]
    paths += [Path(source.file) for source in prepared.playbook.role_sources]
    return {os.path.realpath(path) for path in paths if os.path.isfile(path)}


def _text(file: str) -> str:
    try:
        return read_text(Path(file))
    except ConfigError:  # reported when the file is parsed
        return ""
